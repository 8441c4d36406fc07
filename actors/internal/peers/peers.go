// Package peers exchanges messages about rooms with the other nodes of the cluster. Nodes open
// streams to each other, one for each service. Package remoting transports them, and package rpc
// has the messages.
package peers

import (
	"cmp"
	"log/slog"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/remoting"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// The services for which nodes open streams to each other.
const (
	roomService    = "rooms"    // requests to rooms, and their answers
	followService  = "follow"   // messages between hubs and the rooms that they follow
	replicaService = "replicas" // messages between the replicas of rooms
	largeService   = "large"    // the same, if they are too large for that stream
	contactService = "contact"  // heartbeats
)

// Config has what is needed to reach other nodes, and the functions that get their messages. None
// of the functions may block.
type Config struct {
	Node    string // name of this node
	Members interface {
		Address(node string) (string, bool)
		NodeAt(address string) (string, bool)
		Suspect(node string)
	}
	View   func() *cluster.View // the agreed view; nil while it is not known
	Kinds  []string             // that this program has; none if there are too many to send
	Remote remoting.Config

	// Request gets the requests from other nodes to rooms here. ToRoom gets messages from hubs
	// there to rooms here, and ToHub messages from rooms there to the hubs here. OwnerLost is
	// called when the last messages of an owner may not have arrived. Moved gets messages about rooms
	// that move between nodes.
	Request   func(room persistence.RoomKey, m *rpc.Request, answer func(*rpc.Answer))
	ToRoom    func(room persistence.RoomKey, m any)
	ToHub     func(owner string, room persistence.RoomKey, m any)
	OwnerLost func(owner string)
	Moved     func(from string, m *rpc.ToReplica)

	Logger  *slog.Logger
	Metrics Metrics
}

// Metrics count what happens between nodes.
type Metrics struct {
	LinkBreaks  *prometheus.CounterVec // by end and reason
	Refills     *prometheus.CounterVec // by reason
	Undecoded   prometheus.Counter
	Unaddressed prometheus.Counter
	CrowdedOut  prometheus.Counter
}

// Peers exchanges messages with the other nodes. Its methods may be called from any goroutine. Only
// Close blocks.
type Peers struct {
	cfg        Config
	remote     *remoting.Remote
	replicated func(from string, room persistence.RoomKey, m replication.Message) // set by Serve
	large      *largeSender
	hubs       hubStreams

	mu       sync.RWMutex
	contacts map[string]*contact // guarded by mu; by node
}

// Open begins to listen. Other nodes get answers only after Serve.
func Open(cfg Config, reg prometheus.Registerer) (*Peers, error) {
	p := &Peers{cfg: cfg, contacts: make(map[string]*contact)}
	p.hubs.byID = make(map[uint64]*fromHub)
	p.large = newLargeSender(p)
	cfg.Remote.Address, cfg.Remote.Node = cfg.Members.Address, cfg.Members.NodeAt
	takes := func(take func(from string, m remoting.Message)) func(*remoting.Stream) remoting.Receiver {
		return func(s *remoting.Stream) remoting.Receiver { return &inbox{stream: s, take: take} }
	}
	var err error
	p.remote, err = remoting.Open(cfg.Remote, map[string]remoting.Service{
		roomService:    {Open: p.openRequests},
		followService:  {Open: p.openFollow},
		replicaService: {Open: takes(p.takeReplica)},
		largeService: {Open: takes(func(from string, m remoting.Message) {
			p.large.arrived(m)
			p.takeReplica(from, m)
		})},
		contactService: {Open: takes(p.takeContact), Direct: true},
	})
	if err != nil {
		return nil, err
	}
	if err := p.large.metrics.set.Register(reg); err != nil {
		p.remote.Close()
		return nil, err
	}
	return p, nil
}

// Serve begins to answer other nodes. The function gets the messages from other replicas of a room to
// the one here, and must not block.
func (p *Peers) Serve(replicated func(from string, room persistence.RoomKey, m replication.Message)) {
	p.replicated = replicated
	p.remote.Serve()
}

// Address returns the host:port at which other nodes reach this one.
func (p *Peers) Address() string { return p.remote.Address() }

// Close ends all streams.
func (p *Peers) Close() {
	p.remote.Close()
	p.large.close()
}

// send sends a message that needs no answer to a node. The message may be lost. Messages from one
// goroutine to one service of a node stay in order.
func (p *Peers) send(node, service string, m proto.Message) {
	if _, known := p.cfg.Members.Address(node); !known {
		p.cfg.Metrics.Unaddressed.Inc()
		return
	}
	p.remote.To(node, service).Send(packed(0, m))
}

// packed encodes a message for a stream. The result must not be changed.
func packed(number uint64, m proto.Message) remoting.Message {
	payload, err := rpc.Marshal(m)
	if err != nil {
		panic("peers: message not packed: " + err.Error()) // only possible above 2 GiB
	}
	return remoting.Message{Number: number, Payload: payload}
}

// unpack decodes a message from another node, and reports whether that was possible.
func (p *Peers) unpack(from string, m remoting.Message, into proto.Message) bool {
	err := rpc.Unmarshal(m.Payload, into)
	if err != nil {
		p.Misunderstood(from, err)
	}
	return err == nil
}

// Misunderstood counts and logs a message that this program does not understand.
func (p *Peers) Misunderstood(from string, err error) {
	p.cfg.Metrics.Undecoded.Inc()
	p.cfg.Logger.Warn("message of another node not understood", "peer", from, "err", err)
}

// inbox receives messages that need no answer.
type inbox struct {
	stream *remoting.Stream
	take   func(from string, m remoting.Message)
}

// Receive implements remoting.Receiver.
func (i *inbox) Receive(m remoting.Message) bool {
	i.take(i.stream.Node(), m)
	return true
}

// Ended implements remoting.Receiver. The sender repeats what is important.
func (i *inbox) Ended() {}

// Request sends a request to a room at a node. If the stream to the node ends before the answer,
// the answer is nil. A caller that no longer waits for the answer calls forget.
func (p *Peers) Request(node string, m *rpc.Request, answer func(*rpc.Answer)) (forget func()) {
	r := p.remote.To(node, roomService).Receiver().(*requestsOut)
	r.mu.Lock()
	ended := r.waiting == nil
	if !ended {
		r.last++
		r.waiting[r.last] = answer
	}
	number := r.last
	r.mu.Unlock()
	if ended || !r.stream.Send(packed(number, m)) {
		answer(nil)
	}
	return func() { r.take(number) }
}

func (p *Peers) openRequests(s *remoting.Stream) remoting.Receiver {
	if s.Opened() {
		return &requestsOut{peers: p, stream: s, waiting: make(map[uint64]func(*rpc.Answer))}
	}
	return &requestsIn{peers: p, stream: s}
}

// requestsOut are the requests from this node to rooms at another node.
type requestsOut struct {
	peers  *Peers
	stream *remoting.Stream

	mu      sync.Mutex
	last    uint64                       // guarded by mu; number of the newest request
	waiting map[uint64]func(*rpc.Answer) // guarded by mu; by request number; nil after the end
}

// take removes and returns the function that waits for an answer. It is nil if nobody waits.
func (r *requestsOut) take(number uint64) func(*rpc.Answer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	answer := r.waiting[number]
	delete(r.waiting, number)
	return answer
}

// Receive implements remoting.Receiver. It passes on an answer.
func (r *requestsOut) Receive(m remoting.Message) bool {
	waits := r.take(m.Number)
	if waits == nil {
		return false
	}
	answer := new(rpc.Answer)
	if !r.peers.unpack(r.stream.Node(), m, answer) {
		answer = nil
	}
	waits(answer)
	return true
}

// Ended implements remoting.Receiver. All requests that still wait get the answer nil.
func (r *requestsOut) Ended() {
	r.mu.Lock()
	waiting := r.waiting
	r.waiting = nil
	r.mu.Unlock()
	for _, answer := range waiting {
		answer(nil)
	}
}

// requestsIn are the requests from another node to rooms here.
type requestsIn struct {
	peers  *Peers
	stream *remoting.Stream
}

// Receive implements remoting.Receiver.
func (r *requestsIn) Receive(m remoting.Message) bool {
	asked := new(rpc.Request)
	if !r.peers.unpack(r.stream.Node(), m, asked) {
		return true
	}
	room, invalid := asked.Room.Key(), error(nil)
	if asked.GetFind() == nil { // all other requests are for one room
		invalid = room.Validate()
	}
	if asked.Kind == nil || invalid != nil {
		r.peers.Misunderstood(r.stream.Node(), cmp.Or(invalid, rpc.ErrUnknown))
		return true
	}
	r.peers.cfg.Request(room, asked, func(a *rpc.Answer) { r.stream.Send(packed(m.Number, a)) })
	return true
}

// Ended implements remoting.Receiver. Answers that come later are dropped.
func (r *requestsIn) Ended() {}
