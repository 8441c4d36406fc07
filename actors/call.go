package actors

import (
	"net/http"
	"strings"

	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Call is a request for Fetch of a room. After the call has been made, its header and body must not
// change.
type Call struct {
	Room   persistence.RoomKey
	Method string      // of HTTP
	Target string      // path and query; begins with a slash; at most MaxTarget bytes
	Header http.Header // at most MaxHeader bytes
	Body   []byte      // at most MaxBody bytes
	Key    string      // Idempotency-Key: what is done under it is done once, and answered alike; empty for none

	KeyOwner string // whose Key it is, as in Publication
}

// Bounds on a Call, in bytes.
const (
	MaxTarget = 8 << 10
	MaxHeader = 16 << 10
	MaxBody   = 1 << 20
)

// Reply is the answer of a room to a Call. It must not be changed.
type Reply struct {
	Status    int
	Header    http.Header
	Body      []byte
	Duplicate bool // the key was known; the answer is the first call's
}

// message returns the call as it is sent to the room, or ErrBadCall if it is beyond a limit.
func (c *Call) message() (*rpc.Call, error) {
	switch {
	case c.Method == "" || strings.ContainsAny(c.Method, " \r\n\x00"),
		!strings.HasPrefix(c.Target, "/"), len(c.Target) > MaxTarget,
		room.HeaderSize(c.Header) > MaxHeader, len(c.Body) > MaxBody, len(c.Key) > MaxKeyLen, len(c.KeyOwner) > MaxKeyOwnerLen:
		return nil, ErrBadCall
	}
	return &rpc.Call{Method: c.Method, Target: c.Target, Header: room.FieldsOf(c.Header), Body: c.Body, Key: c.Key, KeyOwner: c.KeyOwner}, nil
}

func replyOf(m *rpc.Reply) Reply {
	return Reply{Status: int(m.GetStatus()), Header: room.Header(m.GetHeader()), Body: m.GetBody(), Duplicate: m.GetDuplicate()}
}
