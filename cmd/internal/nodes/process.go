package nodes

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// ReadyFD is the file descriptor on which a process reports that it is ready for connections.
const ReadyFD = "3"

// ErrEnded reports that a process has ended too early.
var ErrEnded = errors.New("the process has ended")

// Process is a process that runs or has ended. It is safe for concurrent use.
type Process struct {
	Cmd            *exec.Cmd // its ProcessState is set when the process has ended
	Stdout, Stderr Output    // output of the process, unless Cmd sends it elsewhere

	ended chan struct{} // closed when the process has ended
}

// Command returns a command that is killed when ctx ends. On Linux it is also stopped when this
// process ends. It gets the environment of this process without the variables of Parlor.
func Command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(kv string) bool { return strings.HasPrefix(kv, "PARLOR_") })
	// By default, the race detector delays the end of a program.
	cmd.Env = append(cmd.Env, "GORACE=atexit_sleep_ms=0")
	cmd.WaitDelay = 2 * time.Second // a grandchild may keep the output open
	endWithParent(cmd)
	return cmd
}

// Run runs command lines one after the other, and stops at the first one that fails.
func Run(ctx context.Context, lines ...[]string) error {
	for _, args := range lines {
		if out, err := Command(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(out))
		}
	}
	return nil
}

// Start starts a process.
func Start(cmd *exec.Cmd) (*Process, error) {
	p := &Process{Cmd: cmd, ended: make(chan struct{})}
	if cmd.Stdout == nil {
		cmd.Stdout = &p.Stdout
	}
	if cmd.Stderr == nil {
		cmd.Stderr = &p.Stderr
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", cmd.Path, err)
	}
	go func() {
		defer close(p.ended)
		_ = cmd.Wait() // the result is in ProcessState
	}()
	return p, nil
}

// StartReady starts a process and waits until it reports on ReadyFD that it is ready. It returns
// the line that the process writes there. If the process fails to do so, StartReady kills it, and
// returns it with the error.
func StartReady(ctx context.Context, cmd *exec.Cmd) (p *Process, line string, err error) {
	ready, writer, err := os.Pipe()
	if err != nil {
		return nil, "", err
	}
	defer ready.Close()
	cmd.ExtraFiles = []*os.File{writer}
	p, err = Start(cmd)
	_ = writer.Close() // the pipe must close when the process ends
	if err != nil {
		return nil, "", err
	}
	defer context.AfterFunc(ctx, func() { _ = ready.SetReadDeadline(time.Now()) })()
	if line, err = bufio.NewReader(ready).ReadString('\n'); err == nil {
		return p, line, nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	} else {
		err = ErrEnded
	}
	p.Kill()
	return p, "", fmt.Errorf("%s does not get ready: %w; it wrote: %s", cmd.Path, err, p.Printed())
}

// Printed returns everything that the process has written so far: first its standard output, then its
// standard error.
func (p *Process) Printed() string { return p.Stdout.String() + p.Stderr.String() }

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.ended:
		return true
	default:
		return false
	}
}

// Eventually is like wait.Poll, but it stops waiting when the process has ended. Then
// the error is ErrEnded.
func (p *Process) Eventually(ctx context.Context, step string, check func() error) error {
	ended := false
	err := wait.Poll(ctx, step, func() error {
		over := p.Ended() // before check: a process may do the step and then end
		err := check()
		ended = err != nil && over
		if ended {
			return nil
		}
		return err
	})
	if ended {
		err = ErrEnded
	}
	if err != nil {
		return fmt.Errorf("%s: %s: %w; it wrote: %s", p.Cmd.Path, step, err, p.Printed())
	}
	return nil
}

// Wait waits until the process has ended, and returns its exit code. It is -1 if a signal has ended
// the process.
func (p *Process) Wait(ctx context.Context) (int, error) {
	select {
	case <-p.ended:
		return p.Cmd.ProcessState.ExitCode(), nil
	case <-ctx.Done():
		return 0, fmt.Errorf("%s does not end: %w", p.Cmd.Path, context.Cause(ctx))
	}
}

// Signal sends a signal to the process. The process must not have ended.
func (p *Process) Signal(s os.Signal) error {
	if err := p.Cmd.Process.Signal(s); err != nil {
		return fmt.Errorf("signal %v to %s: %w", s, p.Cmd.Path, err)
	}
	return nil
}

// Kill kills the process like kill -9, and waits until it has ended. It does nothing if the process
// has already ended.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill()
	<-p.ended
}

// End sends a signal that asks the process to stop, and waits until it has ended. An exit code
// other than 0 is an error.
func (p *Process) End(ctx context.Context, s os.Signal) error {
	if err := p.Signal(s); err != nil {
		return err
	}
	code, err := p.Wait(ctx)
	if err == nil && code != 0 {
		err = fmt.Errorf("%s ended with exit code %d, want 0", p.Cmd.Path, code)
	}
	return err
}

// Output stores everything that is written to it. It is safe for concurrent use, and the zero value
// is ready.
type Output struct {
	mu sync.Mutex
	b  bytes.Buffer // guarded by mu
}

// Write implements io.Writer.
func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

// String returns everything that was written so far.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.String()
}

// Lines returns all complete lines.
func (o *Output) Lines() []string {
	text := o.String()
	text = text[:strings.LastIndexByte(text, '\n')+1]
	return strings.Split(text, "\n")[:strings.Count(text, "\n")]
}
