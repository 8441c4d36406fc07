package proctest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Output collects what is written to it.
type Output = nodes.Output

// Process is a child process that is killed when its test ends. If a method fails, it ends the test.
type Process struct {
	*nodes.Process
	t *testing.T
}

// Command prepares a process that never outlives the test, not even when the test
// runs out of time or is killed. It has the test's environment, without Parlor's
// variables.
func Command(t *testing.T, program string, args ...string) *exec.Cmd {
	ctx := context.Background()
	if deadline, ok := t.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-2*time.Second))
		t.Cleanup(cancel)
	}
	return nodes.Command(ctx, program, args...)
}

// LookPath returns the path of a program from a Debian package. It skips the test if the program is
// not installed.
func LookPath(t *testing.T, program, from string) string {
	t.Helper()
	for _, place := range []string{program, filepath.Join("/usr/sbin", program)} {
		if path, err := exec.LookPath(place); err == nil {
			return path
		}
	}
	t.Skipf("%s is missing: install the package %s", program, from)
	return ""
}

// Start starts a process.
func Start(t *testing.T, cmd *exec.Cmd) *Process {
	t.Helper()
	p, err := nodes.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	return Adopt(t, p)
}

// Adopt makes a process part of the test. It is killed when the test ends, and the test fails if
// its output shows a panic or a race.
func Adopt(t *testing.T, started *nodes.Process) *Process {
	p := &Process{Process: started, t: t}
	t.Cleanup(func() {
		p.Process.Kill()
		printed := p.Printed()
		for _, sign := range []string{"WARNING: DATA RACE", "panic:", "fatal error:", "panicked"} {
			if strings.Contains(printed, sign) {
				t.Errorf("%s wrote %q", p.Cmd.Path, sign)
			}
		}
		if t.Failed() {
			t.Logf("%s wrote:\n%s", strings.Join(p.Cmd.Args, " "), printed)
		}
	})
	return p
}

// Run runs a program that must end with exit code 0, and returns its standard output.
func Run(t *testing.T, program string, args ...string) string {
	t.Helper()
	return Start(t, Command(t, program, args...)).WantSuccess()
}

// StartListening starts a process that listens at an address, and returns when it
// can be connected to.
func StartListening(t *testing.T, network, address string, cmd *exec.Cmd) *Process {
	t.Helper()
	p := Start(t, cmd)
	p.eventually("listens at "+address, func() error {
		conn, err := net.Dial(network, address)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return p
}

// WaitForOutput waits until the standard output of the process matches a regular
// expression, and returns what its first group matches.
func (p *Process) WaitForOutput(pattern string) string {
	p.t.Helper()
	re := regexp.MustCompile(pattern)
	var found []string
	p.eventually("prints "+pattern, func() error {
		if found = re.FindStringSubmatch(p.Stdout.String()); found == nil {
			return fmt.Errorf("it has printed %q", p.Printed())
		}
		return nil
	})
	return found[1]
}

func (p *Process) eventually(what string, check func() error) {
	p.t.Helper()
	if err := p.Process.Eventually(wait.Context(p.t), what, check); err != nil {
		p.t.Fatal(err)
	}
}

// Wait waits for the end of the process, at most for wait.Timeout, and returns its state.
func (p *Process) Wait() *os.ProcessState {
	p.t.Helper()
	if _, err := p.Process.Wait(wait.Context(p.t)); err != nil {
		p.t.Fatal(err)
	}
	return p.Cmd.ProcessState
}

// WantSuccess waits for the end of the process, checks that the exit code is 0, and returns its
// standard output.
func (p *Process) WantSuccess() string {
	p.t.Helper()
	if state := p.Wait(); !state.Success() {
		p.t.Fatalf("%q ended with %v, want exit code 0", p.Cmd.Args, state)
	}
	return p.Stdout.String()
}

// Signal sends a signal to the process, which must not have ended.
func (p *Process) Signal(s os.Signal) {
	p.t.Helper()
	if err := p.Process.Signal(s); err != nil {
		p.t.Fatal(err)
	}
}

// End sends a signal, waits for the end of the process, and checks that the exit code is 0.
func (p *Process) End(s os.Signal) {
	p.t.Helper()
	if err := p.Process.End(wait.Context(p.t), s); err != nil {
		p.t.Fatal(err)
	}
}
