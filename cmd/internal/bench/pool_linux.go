package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// perReader is the maximum number of streams of one process of readers. It is below the usual
// limit of 20,000 descriptors.
const perReader = 15_000

// readerProcess is a process of readers.
type readerProcess struct {
	process *nodes.Process
	in      *json.Encoder
	out     *json.Decoder
}

// pool is a group of processes of readers.
type pool []readerProcess

// grow starts processes until there are that many. They end with ctx. The command line self starts
// this program.
func (p *pool) grow(ctx context.Context, self []string, size int) error {
	for len(*p) < size {
		cmd := nodes.Command(ctx, self[0], slices.Concat(self[1:], []string{readersRole})...)
		in, err1 := cmd.StdinPipe()
		out, err2 := cmd.StdoutPipe()
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		process, err := nodes.Start(cmd)
		if err != nil {
			return err
		}
		*p = append(*p, readerProcess{process, json.NewEncoder(in), json.NewDecoder(out)})
	}
	return nil
}

// close ends all processes.
func (p *pool) close() {
	for _, r := range *p {
		r.process.Kill()
	}
	*p = nil
}

// ask sends the same request to all processes, and adds up their reports.
func (p pool) ask(req request) (report, error) {
	return p.askEach(func(int) request { return req })
}

// askEach sends each process its own request, and adds up their reports. The processes work at the
// same time.
func (p pool) askEach(requestOf func(i int) request) (total report, err error) {
	for i, r := range p {
		_ = r.in.Encode(requestOf(i)) // if the process has ended, Decode fails too
	}
	for _, r := range p {
		var one report
		if err := r.out.Decode(&one); err != nil {
			return total, fmt.Errorf("readers: %w; they wrote: %s", err, r.process.Stderr.String())
		}
		total.add(&one)
	}
	return total, nil
}

// sourceIP returns local address number i. One address has enough ports for about 28,000
// connections to a server.
func sourceIP(i int) string { return fmt.Sprintf("127.0.0.%d", 2+i%250) }
