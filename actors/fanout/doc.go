// Package fanout is for Parlor's own use: it sends one log of rendered frames to many streams.
//
// A Log is an append-only sequence of frames. A stream is a file descriptor and a position in a
// log. While a stream has got everything, it needs nothing else: no goroutine, no channel, no
// buffer. The queue of a slow stream is the distance between its position and the end of the log.
//
// On Linux, plain TCP streams are detached from the Go runtime. One goroutine per core (a shard)
// writes them, with one non-blocking system call for everything that a stream has not got yet. Only
// its shard writes and closes a stream; other goroutines send commands to the shard. Other
// connections, such as TLS, use the portable path: one goroutine per stream, and a second one only
// while there is something to write. Engine and Stream are the same for both.
//
// A frame takes this way: Log.Append (log.go) wakes each group of streams that follows the log
// (loop.go), and the group's shard flushes it (shard_linux.go).
//
// The package knows nothing about rooms. Of HTTP it knows only how a body is sent in chunks.
package fanout
