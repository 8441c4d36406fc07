package peers

import (
	"sync"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster/remoting"
	"github.com/parlor-sse/parlor/persistence"
)

// Each node with hubs opens one stream of the service "follow" to each node that owns some of their
// rooms. The hubs say which rooms they follow, and the owner sends the messages of these rooms.
// When the stream ends, both nodes know that the other may have missed something. The hubs then
// attach again, and the rooms remove the hubs.

// streamEnded is the reason in metrics for broken links, and for the refills that follow.
const streamEnded = "stream"

// hubStreams are the streams from hubs of other nodes.
type hubStreams struct {
	mu   sync.RWMutex
	last uint64              // guarded by mu; id of the newest one
	byID map[uint64]*fromHub // guarded by mu
}

func (p *Peers) openFollow(s *remoting.Stream) remoting.Receiver {
	if s.Opened() {
		return &fromOwner{peers: p, stream: s}
	}
	p.hubs.mu.Lock()
	defer p.hubs.mu.Unlock()
	p.hubs.last++
	h := &fromHub{peers: p, stream: s, id: p.hubs.last, rooms: make(map[persistence.RoomKey]struct{})}
	p.hubs.byID[h.id] = h
	return h
}

// SendToOwner sends a message from a hub here to a room at another node.
func (p *Peers) SendToOwner(owner string, room persistence.RoomKey, m any) {
	p.remote.To(owner, followService).Send(encode(0, hubMessage(room, m)))
}

// SendToHubs sends a message from a room here to hubs at other nodes. Each hub is given by the link
// in its Attach, and gets nothing if the link has ended.
func (p *Peers) SendToHubs(links []uint64, room persistence.RoomKey, m any) {
	message := encode(0, ownerMessage(room, m))
	for _, link := range links {
		p.hubs.mu.RLock()
		h := p.hubs.byID[link]
		p.hubs.mu.RUnlock()
		if h != nil {
			h.stream.Send(message)
		}
	}
}

// fromOwner receives messages from rooms, at the node with the hubs.
type fromOwner struct {
	peers  *Peers
	stream *remoting.Stream
}

// Receive implements remoting.Receiver.
func (o *fromOwner) Receive(m remoting.Message) bool {
	msg := new(rpc.FromOwner)
	if o.peers.decode(o.stream.Node(), m, msg) {
		o.peers.cfg.ToHub(o.stream.Node(), msg.Room.Key(), readOwner(o.peers.cfg.Node, msg))
	}
	return true
}

// Ended implements remoting.Receiver.
func (o *fromOwner) Ended() {
	o.peers.cfg.Metrics.LinkBreaks.WithLabelValues("up", streamEnded).Inc()
	o.peers.cfg.Metrics.Refills.WithLabelValues(streamEnded).Inc()
	o.peers.cfg.OwnerLost(o.stream.Node())
}

// fromHub receives messages from hubs, at the node that owns the rooms.
type fromHub struct {
	peers  *Peers
	stream *remoting.Stream
	id     uint64
	rooms  map[persistence.RoomKey]struct{} // that the hubs follow; only the stream uses it
}

// Receive implements remoting.Receiver.
func (h *fromHub) Receive(m remoting.Message) bool {
	msg := new(rpc.FromHub)
	if !h.peers.decode(h.stream.Node(), m, msg) {
		return true
	}
	room, message := msg.Room.Key(), readHub(h.stream.Node(), h.id, msg)
	if message == nil || room.Validate() != nil {
		return false
	}
	switch message.(type) {
	case hub.Attach:
		h.rooms[room] = struct{}{}
	case hub.Detach:
		delete(h.rooms, room)
	}
	h.peers.cfg.ToRoom(room, message)
	return true
}

// Ended implements remoting.Receiver.
func (h *fromHub) Ended() {
	h.peers.cfg.Metrics.LinkBreaks.WithLabelValues("down", streamEnded).Inc()
	h.peers.hubs.mu.Lock()
	delete(h.peers.hubs.byID, h.id)
	h.peers.hubs.mu.Unlock()
	for room := range h.rooms {
		h.peers.cfg.ToRoom(room, hub.Detach{Node: h.stream.Node(), Link: h.id})
	}
}
