package actors

import (
	"context"
	"errors"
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
	"github.com/parlor-sse/parlor/actors/internal/rpc"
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

	streamIDs atomic.Uint64 // begins where no earlier process of this node came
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
			// Timers of rooms that have ended send dead letters; they are of no interest, nor is a
			// goroutine that waits a second to count them.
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
		Mailbox: cfg.Mailbox, Idle: cfg.Idle, Limits: limits,
		Actors: s.actors.Root, Store: cfg.Store, Committer: cfg.Committer, Budget: s.budget, Guard: cfg.Guard, Sinks: s.sinks,
		SendToHubs: s.sendToHubs, Ask: s.ask, Joins: cfg.HookJoins, Logger: s.log, Metrics: s.metrics.rooms,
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
			s.hubs.Take(node, room, m)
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

// Publish publishes a message. When it returns without an error, the message is stored as the
// receipt says, and is being sent to all who listen. If the streams of this node are behind,
// Publish returns later.
//
// After ErrUnknownOutcome, publish the message again with the same Idempotency-Key to be sure.
// After any other error, such as a *Refusal, it has not been published.
func (s *System) Publish(ctx context.Context, p Publication) (Receipt, error) {
	switch {
	case len(p.User) > MaxUserLen || p.User != "" && p.Client != "" || max(len(p.Publisher), len(p.Address)) > MaxUserLen:
		return Receipt{}, ErrBadUser
	case len(p.Body) > MaxBroadcast:
		return Receipt{}, fmt.Errorf("%w: it is %d bytes long, and %d are allowed", ErrTooLarge, len(p.Body), MaxBroadcast)
	case p.Event == "":
		p.Event = DefaultEvent
	}
	answer, err := s.ask(ctx, &rpc.Request{Room: rpc.KeyOf(p.Room), Kind: &rpc.Request_Publish{Publish: &rpc.Publish{
		Event: p.Event, Body: p.Body, Stamped: p.Stamped, Key: p.Key, Client: p.Client, User: p.User,
		Source: p.Source, Offset: p.Offset, Publisher: p.Publisher, Address: p.Address,
	}}})
	if err != nil {
		return Receipt{}, publicError(err)
	}
	s.hubs.Pace(ctx, p.Room)
	r := answer.GetReceipt()
	return Receipt{
		ID: r.GetId().Position(), Data: r.GetData(), Answer: r.GetAnswer(), Dropped: r.GetDropped(), Duplicate: r.GetDuplicate(),
		Durability: r.GetDurability(), Copies: int(r.GetCopies()), Of: int(r.GetOf()), Subscribers: int(r.GetSubscribers()),
	}, nil
}

// Call has Fetch of a room answer a request. When it returns without an error, everything that the
// room did is committed, whatever the status of the answer. Errors are those of Publish, ErrNoKind,
// ErrNoFetch, ErrNotStarted, ErrFailed, ErrAnswerSize, ErrBadCall, and a *Refusal.
func (s *System) Call(ctx context.Context, c Call) (Reply, error) {
	m, err := c.message()
	if err != nil {
		return Reply{}, err
	}
	if err := s.CheckKind(c.Room.Kind); err != nil {
		return Reply{}, err
	}
	answer, err := s.ask(ctx, &rpc.Request{Room: rpc.KeyOf(c.Room), Kind: &rpc.Request_Call{Call: m}})
	if err != nil {
		return Reply{}, publicError(err)
	}
	return replyOf(answer.GetReply()), nil
}

// publicError returns an error of package rpc as programs get it.
func publicError(err error) error {
	if no, ok := errors.AsType[*rpc.Refusal](err); ok {
		return Refuse(int(no.Status), no.Reason, no.Message)
	}
	return err
}

// Info describes a room. If the room sleeps, it wakes up.
func (s *System) Info(ctx context.Context, key persistence.RoomKey) (RoomInfo, error) {
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Describe{Describe: &rpc.DescribeRoom{}}})
	if err != nil {
		return RoomInfo{}, err
	}
	return infoOf(key, answer.GetDescription()), nil
}

func infoOf(key persistence.RoomKey, d *rpc.Description) RoomInfo {
	info := RoomInfo{
		Room: key.Name, Kind: key.Kind, DurableObjectID: key.ObjectID(), Owner: d.GetOwner(),
		Epoch: d.GetEpoch(), Seq: d.GetSeq(), ID: d.GetId(), ConnectionCount: int(d.GetConnections()), History: int(d.GetHistory()),
		IdleSeconds: (time.Duration(d.GetIdleMillis()) * time.Millisecond).Seconds(),
		StoredItems: int(d.GetItems()), StoredBytes: int(d.GetBytes()),
	}
	if d.GetAlarm() != 0 {
		info.Alarm = Timestamp(time.UnixMilli(d.GetAlarm()))
	}
	return info
}

// History returns the messages that a room keeps, the oldest first. They must not be changed.
func (s *System) History(ctx context.Context, key persistence.RoomKey) ([]persistence.Record, error) {
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_History{History: &rpc.ReadHistory{}}})
	if err != nil {
		return nil, err
	}
	return rpc.Records(answer.GetHistory().GetRecords()), nil
}

// Subscribers returns who listens to a room, at all nodes, the oldest stream first, and the number
// of streams. The list ends after MaxSubscribers, or after about 1 MiB. If the room sleeps, it
// wakes up. Errors are ErrBadRoom, ErrNoKind, ErrOverloaded, ErrNotStarted and ErrUnavailable.
func (s *System) Subscribers(ctx context.Context, key persistence.RoomKey) (list []Subscriber, total int, err error) {
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Subscribers{Subscribers: &rpc.ListSubscribers{}}})
	if err != nil {
		return nil, 0, err
	}
	return subscribersOf(rpc.People(answer.GetSubscribers().GetSubscribers())), int(answer.GetSubscribers().GetTotal()), nil
}

// Disconnect ends the streams of a client on a room, at all nodes, and returns how many there were.
// An EventSource connects again. Errors are those of Subscribers.
func (s *System) Disconnect(ctx context.Context, key persistence.RoomKey, client string) (int, error) {
	if len(client) > persistence.MaxNameBytes {
		return 0, nil // nobody's
	}
	answer, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Disconnect{Disconnect: &rpc.Disconnect{Client: client}}})
	if err != nil {
		return 0, err
	}
	return int(answer.GetDisconnected().GetStreams()), nil
}

// Rooms lists the rooms that are awake on this node by name, up to limit of those after the given
// name. It also returns the name from which to continue, or "" at the end.
func (s *System) Rooms(after string, limit int) ([]RoomInfo, string) {
	page, next := s.rooms.List(after, limit)
	infos := make([]RoomInfo, len(page))
	for i, r := range page {
		infos[i] = infoOf(r.Key, r.Describe(s.cfg.Node))
	}
	return infos, next
}

// Stats counts what this node has.
func (s *System) Stats() Stats {
	rooms, _ := s.rooms.Count()
	return Stats{Streams: int(s.engine.Stats().Streams), Rooms: rooms, Outlets: s.hubs.Count()}
}

// Drain closes all streams, spread over the given time, and refuses new ones. Each client is told
// to come back after a time of its own. Publishing goes on.
func (s *System) Drain(ctx context.Context, over time.Duration) {
	s.draining.Store(true)
	s.engine.Drain(ctx, over, hub.Farewell)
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
