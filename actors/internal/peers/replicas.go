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
	room    persistence.RoomKey
	message func() *rpc.ToReplica
}

// Replicate sends a message from one replica of a room to others. The message may be lost.
func (p *Peers) Replicate(nodes []string, room persistence.RoomKey, m replication.Message) {
	pack := func() *rpc.ToReplica { return rpc.ToReplicaOf(rpc.ReplicateOf(room, m)) }
	if storageIn(m).Bytes() > largeBytes { // it is encoded when it is sent
		p.sendLarge(nodes, aboutRoom{room, pack})
		return
	}
	p.sendReplicas(nodes, aboutRoom{room, pack})
}

// SendReplicas sends a message about replicas, which may be large. The message may be lost.
func (p *Peers) SendReplicas(node string, room persistence.RoomKey, m func() *rpc.ToReplica) {
	p.sendReplicas([]string{node}, aboutRoom{room, m})
}

func (p *Peers) sendReplicas(nodes []string, m aboutRoom) {
	small := encode(0, m.message())
	if len(small.Payload) > largeBytes {
		p.sendLarge(nodes, m)
		return
	}
	for _, node := range nodes {
		p.remote.To(node, replicaService).Send(small)
	}
}

func (p *Peers) sendLarge(nodes []string, m aboutRoom) {
	for _, node := range nodes {
		p.large.send(node, m)
	}
}

// SendToReplica sends a small message to a node with replicas. The message may be lost.
func (p *Peers) SendToReplica(node string, m *rpc.ToReplica) { p.send(node, replicaService, m) }

// receiveReplica receives a message for the replicas here.
func (p *Peers) receiveReplica(from string, m remoting.Message) {
	msg := new(rpc.ToReplica)
	if !p.decode(from, m, msg) {
		return
	}
	r := msg.GetReplicate()
	if r == nil {
		p.cfg.Moved(from, msg)
		return
	}
	room := r.Room.Key()
	message, err := r.Message()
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
