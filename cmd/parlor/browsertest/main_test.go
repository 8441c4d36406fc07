package browsertest

import (
	"net/url"
	"os"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// binaries is the directory of the programs, which are only built if there is a browser.
var binaries string

func TestMain(m *testing.M) {
	os.Exit(proctest.Main(m, func(dir string) error { binaries = dir; return nil }))
}

var (
	buildParlor = sync.OnceValues(func() (string, error) { return proctest.BuildIn(binaries, "../../parlor") })
	buildChat   = sync.OnceValues(func() (string, error) { return proctest.BuildIn(binaries, "../../../examples/browser") })
)

// parlor returns the path of the program.
func parlor(t *testing.T) string {
	t.Helper()
	path, err := buildParlor()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// startServer starts a single node.
func startServer(t *testing.T, flags ...string) *nodetest.Node {
	t.Helper()
	return nodetest.Start(t, parlor(t), append([]string{"serve"}, flags...)...)
}

// publishEvent publishes an object with an event name, which may be empty, and returns its id.
func publishEvent(n *nodetest.Node, room, event, object string) string {
	n.T.Helper()
	var r nodetest.Receipt
	n.Post("/broadcast?"+url.Values{"room": {room}, "event": {event}}.Encode(), object, &r)
	return r.ID
}
