package rpc

import (
	"sync"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// envelope is a ToReplica with a Replicate in it, in one piece of memory. Each publish needs
// several of them, so they are used again.
type envelope struct {
	outer     ToReplica
	kind      ToReplica_Replicate
	replicate Replicate
	room      RoomKey
	ballot    Ballot
}

var envelopes = sync.Pool{New: func() any { return new(envelope) }}

// link connects the parts of an empty envelope, and returns it.
func (e *envelope) link() *envelope {
	e.outer.Kind, e.kind.Replicate = &e.kind, &e.replicate
	e.replicate.Room, e.replicate.Ballot = &e.room, &e.ballot
	return e
}

func (e *envelope) release() {
	*e = envelope{}
	envelopes.Put(e)
}

// MarshalReplicate encodes a message from one replica of a room to another, as a ToReplica.
func MarshalReplicate(room persistence.RoomKey, m replication.Message) ([]byte, error) {
	e := envelopes.Get().(*envelope).link()
	defer e.release()
	e.fill(room, m)
	return Marshal(&e.outer)
}

// UnmarshalReplicate decodes a ToReplica. If it has no Replicate in it, but another kind of message,
// then that is returned as other, and room and m are zero.
func UnmarshalReplicate(b []byte) (room persistence.RoomKey, m replication.Message, other *ToReplica, err error) {
	e := envelopes.Get().(*envelope).link()
	defer e.release()
	if err := Unmarshal(b, &e.outer); err != nil {
		return room, nil, nil, err
	}
	r := e.outer.GetReplicate()
	if r == nil {
		return room, nil, &ToReplica{Kind: e.outer.Kind}, nil
	}
	m, err = r.Message()
	return r.Room.Key(), m, nil, err
}
