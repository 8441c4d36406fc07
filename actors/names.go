package actors

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

// MaxNameLen is the longest name of a room, in bytes.
const MaxNameLen = 128

// DefaultRoom is the room of requests that name none.
const DefaultRoom = "global"

// ParseRoom returns the key of the room with this name and the default kind. Names have 1 to
// MaxNameLen of the characters A-Z a-z 0-9 . _ : ~ @ and -. For any other the error is ErrBadRoom;
// RoomFor makes a name of any text.
func ParseRoom(name string) (persistence.RoomKey, error) {
	if len(name) == 0 || len(name) > MaxNameLen {
		return persistence.RoomKey{}, fmt.Errorf("%w: 1 to %d bytes", ErrBadRoom, MaxNameLen)
	}
	for i := range len(name) {
		if !sse.NameByte(name[i]) {
			return persistence.RoomKey{}, fmt.Errorf("%w: byte %d is not one of A-Z a-z 0-9 . _ : ~ @ -", ErrBadRoom, i)
		}
	}
	return persistence.RoomKey{Kind: DefaultKind, Name: name}, nil
}

// RoomFor returns the name of the room for any text: a title, an address, a path. A text always
// has the same room, and two texts never share one.
//
// Letters A-Z and a-z, digits and . _ : @ - stay as they are, and every other byte is written as ~
// and two hexadecimal digits: the room for "Team 7" is Team~207. If that is longer than MaxNameLen,
// the name ends in "~." and the SHA-256 of the text.
//
// In a URL, room=Team%207 means the same room.
func RoomFor(text string) string {
	// These have the form of a name, but mean something else in a URL.
	other := text == "undefined" || text == "null" || text == "NaN" || text == "None" ||
		len(text) == 2*sha256.Size && strings.Trim(text, "0123456789abcdefABCDEF") == "" // an object id
	var name []byte
	for i := 0; i < len(text) && len(name) <= MaxNameLen; i++ {
		if c := text[i]; sse.NameByte(c) && c != '~' && !(other && i == 0) {
			name = append(name, c)
		} else {
			name = fmt.Appendf(name, "~%02X", c)
		}
	}
	switch {
	case len(name) == 0:
		return "~"
	case len(name) > MaxNameLen:
		end := fmt.Sprintf("~.%x", sha256.Sum256([]byte(text)))
		return string(name[:MaxNameLen-len(end)]) + end
	}
	return string(name)
}
