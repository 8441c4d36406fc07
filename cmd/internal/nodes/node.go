package nodes

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Node is a server program, with its addresses and its data. They stay the same when it is started
// again. No other method may be called while Start runs. Otherwise a Node is safe for concurrent
// use.
type Node struct {
	Client
	Name    string
	Program string
	Flags   []string // as on the command line; for parlor the first one is serve
	Public  string   // HOST:PORT for clients; if empty or with port 0, Start chooses a port
	Admin   string   // the same for operators, or "off"
	Cluster string   // address for other nodes; empty for a single node
	Data    string   // directory
	Log     string   // file for the output of the process; if empty, Process keeps the output
	// Certificate and Key are the files for HTTPS. They are empty for plain HTTP.
	Certificate, Key string
	// Wrap returns the command line that runs args in another place, such as a network namespace.
	// It may be nil.
	Wrap func(args []string) []string

	process *Process // the current or last one; nil before the first start
}

// Command returns the command line that starts the node.
func (n *Node) Command() []string {
	args := slices.Concat([]string{n.Program}, n.Flags, []string{
		"--listen", cmp.Or(n.Public, "127.0.0.1:0"), "--admin", cmp.Or(n.Admin, "127.0.0.1:0"), "--data", n.Data, "--ready-fd", ReadyFD,
	})
	if n.Name != "" {
		args = append(args, "--node", n.Name)
	}
	if n.Cluster != "" {
		args = append(args, "--cluster", n.Cluster)
	}
	if n.Certificate != "" {
		args = append(args, "--tls-cert", n.Certificate, "--tls-key", n.Key)
	}
	if n.Wrap != nil {
		return n.Wrap(args)
	}
	return args
}

// Start starts the program with the node's data, and returns when it accepts connections. The
// process does not end with ctx.
func (n *Node) Start(ctx context.Context) error {
	args := n.Command()
	cmd := Command(context.Background(), args[0], args[1:]...)
	if n.Log != "" {
		log, err := os.OpenFile(n.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return err
		}
		defer log.Close()
		fmt.Fprintf(log, "--- %q\n", args)
		cmd.Stdout, cmd.Stderr = log, log
	}
	p, line, err := StartReady(ctx, cmd)
	if p != nil {
		n.process = p
	}
	if err != nil {
		return fmt.Errorf("start %s: %w %s", n.Name, err, n.Log)
	}
	for field := range strings.FieldsSeq(line) {
		switch name, address, _ := strings.Cut(field, "="); {
		case name == "listen" && address != n.Public:
			n.Public = address
			scheme, _, _ := strings.Cut(cmp.Or(n.URL, "http:"), ":")
			n.URL = scheme + "://" + address
		case name == "admin":
			n.Admin = address
		}
	}
	return nil
}

// Ready waits until the node reports that it is ready. In a cluster this means that it holds rooms.
func (n *Node) Ready(ctx context.Context) error {
	return n.process.Eventually(ctx, n.Name+" is ready", func() error {
		a, err := n.Ask(ctx, http.MethodGet, "/ready", "", "")
		if err == nil && a.Status != http.StatusOK {
			err = fmt.Errorf("it answers %v", a)
		}
		return err
	})
}

// Restart starts the program and waits until it is ready.
func (n *Node) Restart(ctx context.Context) error {
	if err := n.Start(ctx); err != nil {
		return err
	}
	return n.Ready(ctx)
}

// Process returns the process that was started last, or nil before the first start.
func (n *Node) Process() *Process { return n.process }

// Running reports whether the process has been started and has not ended.
func (n *Node) Running() bool { p := n.Process(); return p != nil && !p.Ended() }

// Kill kills the process like kill -9, if there is one.
func (n *Node) Kill() {
	if p := n.Process(); p != nil {
		p.Kill()
	}
}

// End asks the process to stop, and waits until it has ended with exit code 0.
func (n *Node) End(ctx context.Context) error { return n.Process().End(ctx, syscall.SIGTERM) }
