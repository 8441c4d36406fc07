package actors

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rebalance"
	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
)

// System has the rooms and streams of one node. Any goroutine may call its methods.
type System struct {
	// Static once it is open.
	cfg      Config
	log      *slog.Logger
	actors   *actor.ActorSystem
	kinds    map[string]*Kind
	place    *rebalance.Placement // who owns which room
	rooms    *room.Rooms          // that this node owns
	hubs     *hub.Hubs            // of the rooms that streams here listen to
	engine   *fanout.Engine       // of those streams
	sinks    *delivery.Sinks
	budget   *replica.Budget // of the memory that rooms and replicas take
	cluster  *clustered      // nil on a node of its own
	metrics  *metrics
	stop     chan struct{}  // closed by Close
	watching sync.WaitGroup // the goroutine of watchMemory

	streamIDs atomic.Uint64 // starts above the ids of earlier processes of this node
	draining  atomic.Bool
	closed    atomic.Bool
}

// Open starts the rooms and streams of a node. Close the store, the committer and the cluster after
// the system.
func Open(cfg Config) (*System, error) {
	cfg.Kinds = slices.Clone(cfg.Kinds)
	if err := cfg.inspect(); err != nil {
		return nil, err
	}
	for i := range cfg.Kinds {
		warnOfNames(cfg.Logger, &cfg.Kinds[i])
	}
	cfg.Engine.Keep, cfg.Engine.Notice = cfg.History, hub.ExpiryNotice
	engine, err := fanout.Open(cfg.Engine)
	if err != nil {
		return nil, fmt.Errorf("open streams: %w", err)
	}
	s := &System{
		cfg: cfg, log: cfg.Logger.With("component", "rooms"), engine: engine, kinds: allKinds(&cfg), stop: make(chan struct{}),
		actors: actor.NewActorSystem(
			// Timers of rooms that have ended send dead letters. They are not logged, and the
			// goroutine that counts them ends soon.
			actor.WithDeadLetterRequestLogging(false),
			actor.WithDeadLetterThrottleInterval(100*time.Millisecond),
			actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.NewTextHandler(io.Discard, nil)) }),
		),
	}
	s.streamIDs.Store(uint64(time.Now().UnixNano()))
	s.sinks = delivery.NewSinks(delivery.Config{
		Messages: cfg.Sink, Events: cfg.Hooks, MaxBytes: cfg.SinkBytes, Pause: pauseOf, Logger: s.log,
	})
	s.metrics = newMetrics(s)
	if err := s.open(); err != nil {
		s.engine.Close()
		s.actors.Shutdown()
		return nil, fmt.Errorf("open rooms: %w", err)
	}
	return s, nil
}

// open starts everything that needs the other parts of the system.
func (s *System) open() error {
	cfg := &s.cfg
	s.budget = replica.NewBudget(cfg.Memory, cfg.Guard)
	rooms := room.Config{
		Node: cfg.Node, Kinds: s.roomKinds(), Durability: cfg.Durability, Window: cfg.History,
		Mailbox: cfg.Mailbox, Idle: cfg.Idle, KeepDeleted: cmp.Or(cfg.KeepDeleted, defaultKeepDeleted), Limits: cfg.limits(),
		Actors: s.actors.Root, Store: cfg.Store, Committer: cfg.Committer, Budget: s.budget, Guard: cfg.Guard, Sinks: s.sinks,
		SendToHubs: s.sendToHubs, Ask: s.ask, MayForget: s.mayForget, Joins: cfg.HookJoins, Logger: s.log, Metrics: s.metrics.rooms,
	}
	if cfg.Hooks != nil {
		rooms.Event = hookEvent
	}
	if err := s.metrics.set.Register(cfg.Registerer); err != nil {
		return err
	}
	alone := cfg.Ring
	if cfg.Cluster != nil {
		alone, rooms.Window = nil, max(clusteredWindow, cfg.History)
	}
	s.place = rebalance.NewPlacement(cfg.Node, alone)
	rooms.Place = s.place
	if cfg.Cluster != nil {
		if err := s.openCluster(&rooms); err != nil {
			s.metrics.set.Unregister()
			return err
		}
	}
	s.rooms = room.New(rooms)
	s.hubs = hub.New(hub.Config{
		Node: cfg.Node, Engine: s.engine, Limits: fanout.Limits{Messages: cfg.QueueMessages, Bytes: cfg.QueueBytes}, Slow: cfg.Slow,
		Keep: s.keep, Heartbeat: cfg.Heartbeat, Linger: cfg.Linger, Clustered: cfg.Cluster != nil,
		Owner: s.place.Owner, Send: s.sendToOwner,
		Paced: s.metrics.paced, Gaps: s.metrics.gaps, Refills: s.metrics.refills, Resets: s.metrics.resets,
	})
	if s.cluster != nil {
		s.cluster.join()
	}
	s.rooms.Open()
	s.hubs.Open()
	s.watching.Go(s.watchMemory)
	return nil
}

// sendToHubs sends a message of a room on this node to hubs, here or at other nodes.
func (s *System) sendToHubs(hubs map[string]uint64, room persistence.RoomKey, m any) {
	var links []uint64
	for node, link := range hubs {
		if node == s.cfg.Node {
			s.hubs.Receive(node, room, m)
		} else {
			links = append(links, link)
		}
	}
	if len(links) > 0 && s.cluster != nil {
		s.cluster.peers.SendToHubs(links, room, m)
	}
}

// sendToOwner sends a message of a hub on this node to a room, here or at another node.
func (s *System) sendToOwner(owner string, room persistence.RoomKey, m any) {
	if owner == s.cfg.Node {
		s.rooms.FromHub(room, m)
	} else if s.cluster != nil {
		s.cluster.peers.SendToOwner(owner, room, m)
	}
}

// Restart ends a room that is awake on this node and starts it again, as if it had moved to another
// node. Calls that are under way fail, and fields are lost. Streams stay open, and what is stored
// does not change.
func (s *System) Restart(room persistence.RoomKey) { s.rooms.Restart(room) }

// Drain closes all streams, spread over the given time, and refuses new ones. Each client is told
// to come back after a random delay. Publishing goes on.
func (s *System) Drain(ctx context.Context, over time.Duration) {
	s.draining.Store(true)
	s.engine.Drain(ctx, over, hub.ReconnectHint)
}

// Resume accepts new streams again after Drain.
func (s *System) Resume() { s.draining.Store(s.closed.Load()) }

// Close ends all streams and rooms. Commits that have begun are finished and answered, if the
// committer is still open.
func (s *System) Close() {
	if s.closed.Swap(true) {
		return
	}
	s.draining.Store(true)
	close(s.stop)
	s.watching.Wait()
	s.engine.Close()
	s.hubs.Close()
	if s.cluster != nil {
		s.cluster.leave()
	}
	s.rooms.Close()
	if s.cluster != nil {
		s.cluster.replicas.Close()
	}
	s.metrics.set.Unregister()
	s.actors.Shutdown()
}
