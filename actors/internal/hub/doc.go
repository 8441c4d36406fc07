// Package hub serves the streams of a node. It has a hub for each room that streams of this node
// listen to.
//
// A hub attaches to the node that owns the room. From then on the owner sends it each message once,
// however many streams listen, and the hub renders the message once for each framing. It puts the
// result into feeds: logs that package fanout sends to streams. The hub keeps the room's newest
// messages, so that a stream can begin, or continue after an interruption, without a request to the
// owner. It tells the owner which streams open and end.
//
// When the ring changes, or the connection to the owner breaks, the hub attaches again and says
// which message it got last. Its streams stay open and miss nothing.
//
// The package depends neither on actors nor on the network. The messages between hubs and rooms are
// in message.go. Config.Send sends them, and Hubs.Receive receives them.
package hub
