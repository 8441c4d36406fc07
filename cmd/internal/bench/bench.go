// Package bench is the command parlor bench. It measures the speed of a server of event streams and
// the resources that it needs. It can also open streams on the nodes of a running cluster, as a
// load test.
//
// The server and the readers are separate processes, so that the CPU time and the memory of each
// can be measured separately. The function plan lists what is measured. Each measurement is a trial
// with a new server.
package bench

import (
	"context"
	"errors"
	"io"
	"runtime/debug"
	"strings"
)

// Program is the benchmark command.
type Program struct {
	Name      string   // name in the help
	Self      []string // command line that starts this program again, for the readers
	Parlor    string   // path of the parlor program
	Baselines []Peer   // servers that show the limit of the machine
}

// Peer is a type of server that can be measured.
type Peer struct {
	Name string // name in tables
	// Start starts a server that listens on loopback. It may store files in dir.
	Start func(ctx context.Context, dir string) (*Server, error)
}

// Server is a running server.
type Server struct {
	Streams   string                // URL of a stream, with {room} in place of the room
	Publish   []string              // URLs for publishing, one for each node, with {room}
	Admin     string                // URL of Parlor's admin address; may be empty
	Nodes     []string              // URLs of the admin addresses of all nodes, for profiles; may be empty
	Token     string                // sent with each request; may be empty
	Unordered bool                  // the ids don't show the order, so messages are only counted
	Durable   bool                  // the rooms are durable streams
	Pids      func() ([]int, error) // the server's processes; nil if they are not known
	Stop      func()
}

// Errors for problems that a measurement has found.
var (
	ErrWrongDeliveries = errors.New("some streams did not get every message once and in order; see the checks")
	ErrThresholds      = errors.New("the nodes missed a threshold")
)

// readersRole is the argument that makes this program run as a process of readers.
const readersRole = "--role=readers"

// Main runs the command with these arguments, without the name of the program. Results go to
// stdout, and the progress to stderr.
func (p Program) Main(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	// With a higher limit, the garbage collector uses less CPU time. The clients share the CPU with
	// the server, but there is enough memory.
	debug.SetGCPercent(1000)
	if len(args) == 1 && args[0] == readersRole {
		return serveReaders()
	}
	o, err := p.parse(args, stdout)
	if err != nil {
		return err
	}
	if len(o.nodes) > 0 {
		return p.loadTest(ctx, o, stdout)
	}
	return p.measure(ctx, o, stdout, stderr)
}

// perRoom replaces {room} in a URL.
func perRoom(url, room string) string { return strings.ReplaceAll(url, "{room}", room) }
