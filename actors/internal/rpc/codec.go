package rpc

import "google.golang.org/protobuf/proto"

// frequent is a message that every publish needs. It has generated methods that are faster than
// package proto, and have the same format.
type frequent interface {
	MarshalVT() ([]byte, error)
	UnmarshalVT([]byte) error
}

// Marshal encodes a message for another node.
func Marshal(m proto.Message) ([]byte, error) {
	// MarshalVT would encode a snapshot into a second buffer first, which doubles the memory.
	r, ok := m.(*ToReplica)
	mayBeLarge := ok && r.GetReplicate().GetAppend() == nil && r.GetReplicate().GetAck() == nil
	if f, ok := m.(frequent); ok && !mayBeLarge {
		return f.MarshalVT()
	}
	return proto.Marshal(m)
}

// Unmarshal decodes into an empty message. The result shares no memory with b.
func Unmarshal(b []byte, m proto.Message) error {
	if f, ok := m.(frequent); ok {
		return f.UnmarshalVT(b)
	}
	return proto.Unmarshal(b, m)
}
