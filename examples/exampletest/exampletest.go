// Package exampletest opens rooms of one kind in a test's own process.
//
// Deprecated: Use package actors/actorstest, which also has streams, crashes and a clock that does
// not wait.
package exampletest

import (
	"context"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

// Rooms are rooms of one kind, in memory.
//
// Deprecated: Use actorstest.Node.
type Rooms struct {
	System *actors.System

	node *actorstest.Node
	kind string
}

// OpenRooms opens rooms of a kind. They are closed when the test ends.
//
// Deprecated: Use actorstest.Open.
func OpenRooms(t testing.TB, kind actors.Kind) *Rooms {
	t.Helper()
	if kind.History == 0 { // package actorstest would keep more messages than a server does
		kind.History = actors.DefaultConfig().History
	}
	node := actorstest.Open(t, kind)
	return &Rooms{System: node.System, node: node, kind: kind.Name}
}

// Call sends a request without a body to the Fetch of a room.
func (r *Rooms) Call(room, method, target string) (actors.Reply, error) {
	return r.node.Room(r.kind, room).Call(method, target, "")
}

// Publish publishes a message to a room. The body is passed on as it is.
func (r *Rooms) Publish(room, event, body string) (actors.Receipt, error) {
	return r.System.Publish(context.Background(), actors.Publication{Room: r.node.Room(r.kind, room).Key, Event: event, Body: []byte(body)})
}
