// Package peers exchanges messages about rooms with the other nodes of the cluster. Nodes open
// streams to each other, one for each service. Package remoting transports them, and package rpc
// has the messages.
package peers

import (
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
	Tidy   func() uint64        // version of the ring under which this node has no replicas but its own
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
	LinkBreaks   *prometheus.CounterVec // by end and reason
	Refills      *prometheus.CounterVec // by reason
	Undecoded    prometheus.Counter
	Unaddressed  prometheus.Counter
	LargeDropped prometheus.Counter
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
		replicaService: {Open: takes(p.receiveReplica)},
		largeService: {Open: takes(func(from string, m remoting.Message) {
			p.large.arrived(m)
			p.receiveReplica(from, m)
		})},
		contactService: {Open: takes(p.receiveHeartbeat), Direct: true},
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
	p.remote.To(node, service).Send(encode(0, m))
}

// encode returns a message as a stream sends it. The result must not be changed.
func encode(number uint64, m proto.Message) remoting.Message {
	return remoting.Message{Number: number, Payload: payloadOrPanic(rpc.Marshal(m))}
}

func payloadOrPanic(payload []byte, err error) []byte {
	if err != nil {
		panic("peers: message not encoded: " + err.Error()) // only possible above 2 GiB
	}
	return payload
}

// decode reads a message from another node, and reports whether that was possible.
func (p *Peers) decode(from string, m remoting.Message, into proto.Message) bool {
	err := rpc.Unmarshal(m.Payload, into)
	if err != nil {
		p.ReportUndecoded(from, err)
	}
	return err == nil
}

// ReportUndecoded counts and logs a message that this program does not understand.
func (p *Peers) ReportUndecoded(from string, err error) {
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
