// Package room runs rooms. Each room that is awake is an actor: a goroutine that handles one
// message after the other. Only the actor numbers the room's messages.
//
// Nothing in the actor blocks. The room's code runs on another goroutine (runner.go). One call,
// with all that it stores and sends, is a turn (turn.go). The room numbers it (commit.go) and
// writes it to one disk or to the replica set (writer.go). Only after the commit does the room send
// the turn's messages to the hubs, make its calls to other rooms, and answer the request
// (release.go). A message that no code looks at is a turn of its own (publish.go).
//
// A room that has nothing to do goes to sleep: its memory is freed, and the next message or its
// alarm wakes it. Streams stay open meanwhile, because the hubs hold them.
package room
