// Package durable keeps Durable Streams: append-only streams of bytes or JSON messages that can be
// read from any position, for as long as they exist. The protocol is described at
// https://github.com/durable-streams/durable-streams; package httpfront speaks it with clients.
//
// Each stream is a room of the kind that Kind returns. The room answers requests of the protocol,
// and stores everything itself:
//
//	state       its type, its end, and whether it is closed
//	data        what was appended, under its position
//	producers   the last request of each idempotent producer
//	forks       which streams continue this one
//	followers   which subscriptions want to know about new data
//
// An append is one commit of the room, so it is on disk on most replicas before it is acknowledged.
// Then the room broadcasts a message, which wakes all who wait for new data.
//
// A fork stores only what was appended to it. What is before that is read from the room that it
// continues: the reply names the room, and the reader asks there (see Read).
//
// A subscription wakes a worker when there is new data in its streams. It is a room of the kind that
// Subscriptions returns:
//
//	append → the stream's alarm → notify the subscription → wake → webhook or wake stream
//	                                                         ↑ lease over, and still something pending
//
// Each arrow is stored before it is followed, so that it survives the death of a node. Some rooms are the
// directory of all streams, which lists them, and brings subscriptions with a pattern and new streams
// together. Manager turns a client's request into calls of these rooms.
package durable
