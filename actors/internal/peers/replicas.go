package peers

import (
	"cmp"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster/remoting"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// largeBytes is the maximum size of a message between replicas that does not use the stream for large
// messages.
const largeBytes = 256 << 10

// aboutRoom is a message about a room.
type aboutRoom struct {
	room   persistence.RoomKey
	encode func() remoting.Message
}

// Replicate sends a message from one replica of a room to others. The message may be lost.
func (p *Peers) Replicate(nodes []string, room persistence.RoomKey, m replication.Message) {
	// To encode a large storage takes long, so that is left to the sender of large messages.
	if storageIn(m).Bytes() <= largeBytes && p.sendIfSmall(nodes, encodeReplicate(room, m)) {
		return
	}
	for _, node := range nodes {
		p.large.send(node, aboutRoom{room, func() remoting.Message { return encodeReplicate(room, m) }})
	}
}

func encodeReplicate(room persistence.RoomKey, m replication.Message) remoting.Message {
	return remoting.Message{Payload: payloadOrPanic(rpc.MarshalReplicate(room, m))}
}

// SendReplicas sends a message about replicas, which may be large. The message may be lost.
func (p *Peers) SendReplicas(node string, room persistence.RoomKey, m func() *rpc.ToReplica) {
	about := aboutRoom{room, func() remoting.Message { return encode(0, m()) }}
	if !p.sendIfSmall([]string{node}, about.encode()) {
		p.large.send(node, about)
	}
}

// sendIfSmall sends a message to the nodes. It returns false if the message is too large for that.
func (p *Peers) sendIfSmall(nodes []string, m remoting.Message) bool {
	if len(m.Payload) > largeBytes {
		return false
	}
	for _, node := range nodes {
		p.remote.To(node, replicaService).Send(m)
	}
	return true
}

// SendToReplica sends a small message to a node with replicas. The message may be lost.
func (p *Peers) SendToReplica(node string, m *rpc.ToReplica) { p.send(node, replicaService, m) }

// receiveReplica receives a message for the replicas here.
func (p *Peers) receiveReplica(from string, m remoting.Message) {
	room, message, other, err := rpc.UnmarshalReplicate(m.Payload)
	if other != nil {
		p.cfg.Moved(from, other)
		return
	}
	if err = cmp.Or(err, room.Validate()); err != nil {
		p.ReportUndecoded(from, err)
		return
	}
	p.replicated(from, room, message)
}

// storageIn returns the storage in a message, or nil.
func storageIn(m replication.Message) *persistence.Storage {
	switch m := m.(type) {
	case replication.Sync:
		return m.Snapshot.Storage
	case replication.Fetched:
		return m.Snapshot.Storage
	case replication.Transfer:
		return m.Snapshot.Storage
	}
	return nil
}
