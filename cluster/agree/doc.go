// Package agree is for Parlor's own use: it keeps one small document on which all nodes of a cluster
// agree: the rings in use, their members, and which members have handed over their rooms.
//
// Plan computes the next document from the current one and from what the leader observes. Node
// stores the document with Raft: each command replaces the whole document, if no other change came
// first. Autopilot decides which servers belong to the Raft group, and which of them vote. Plan and
// Autopilot are pure functions.
//
// Raft does not carry messages of rooms, and this package does not decide who owns a room.
package agree
