package sse

import "time"

// MaxNameLen is the longest name of an event that ValidName allows, in bytes.
const MaxNameLen = 64

// Event is one frame of a stream.
type Event struct {
	// Name is the type of the event. If it is empty, the type is "message", for which an
	// EventSource calls onmessage.
	Name string
	// ID is the id in this frame. It is empty if the frame has no id or an empty one. LastEventID
	// returns the id that also applies to later frames.
	ID string
	// Data is the payload. LF separates its lines.
	Data []byte
	// Retry is the reconnection time in this frame, or 0. The stream has it in whole milliseconds.
	Retry time.Duration
}

// ValidName reports whether an event may have this name: 1 to MaxNameLen bytes of
// [A-Za-z0-9._:~@-].
func ValidName(name string) bool {
	if len(name) == 0 || len(name) > MaxNameLen {
		return false
	}
	for i := range len(name) {
		if !NameByte(name[i]) {
			return false
		}
	}
	return true
}

// NameByte reports whether names of events and rooms may contain c.
func NameByte(c byte) bool {
	switch {
	case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		return true
	}
	switch c {
	case '.', '_', ':', '~', '@', '-':
		return true
	}
	return false
}

// Reserved reports whether only the server may send events with this name. Clients can therefore
// trust such events.
func Reserved(name string) bool {
	switch name {
	case "gap", "reset", "unavailable", "update", "heartbeat",
		"token-expired", "token-expiring", "connected", "replaced", "presence", "refused", "erased":
		return true
	}
	return false
}
