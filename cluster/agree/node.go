package agree

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Config configures a Node.
type Config struct {
	Name string // name of the node
	Dir  string // a folder only for this package, created if missing
	Port Port   // closed by Close

	// Address returns the current host:port of a node's Raft. It is called from many goroutines
	// and must not block.
	Address func(node string) (hostport string, ok bool)

	// Broken is called from any goroutine when the store fails. Then the node must stop.
	Broken func(error)

	Logger *slog.Logger

	// Heartbeat is the time without a leader after which a follower starts an election. Zero:
	// 600 ms, which also works on a busy machine with two cores.
	Heartbeat time.Duration
}

// Times and sizes of Raft.
const (
	defaultHeartbeat     = 600 * time.Millisecond
	commitInterval       = 250 * time.Millisecond // when followers learn of the last commit if there is no other one
	ioTimeout            = time.Second
	applyTimeout         = 2 * time.Second
	changeTimeout        = 2 * time.Second
	defaultAnswerTimeout = 10 * time.Second
	snapshotInterval     = 30 * time.Second
	snapshotAfter        = 256 // entries
	trailingEntries      = 64
	keepSnapshots        = 2
	pooledConns          = 3 // for each server
)

// Node is this node's part of the Raft group. Its methods may be called from
// any goroutine.
type Node struct {
	// Static after construction.
	id            raft.ServerID
	answerTimeout time.Duration // for answers of Raft
	store         *store
	fsm           *fsm
	raft          *raft.Raft
	transport     *raft.NetworkTransport
	snapshots     raft.SnapshotStore
	stream        *stream
	log           *raftLog
	leaders       chan raft.Observation // has capacity 1

	// asking is locked for reading during each request to Raft. When Raft shuts down, it drops
	// requests in its channels, and their callers would wait forever.
	asking sync.RWMutex
	ended  bool // guarded by asking

	closing sync.Once
	err     error // the result of Close
}

// Open opens the store in cfg.Dir and starts Raft. With a new store, the node does nothing until a
// leader adds it or Bootstrap is called.
func Open(cfg Config) (*Node, error) {
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("open agreement: %w", err)
	}
	st, err := openStore(cfg.Dir, cfg.Broken)
	if err != nil {
		return nil, fmt.Errorf("open agreement: %w", err)
	}
	id := Server{Node: cfg.Name, Store: st.id}.id()
	n := &Node{
		id: id, answerTimeout: defaultAnswerTimeout,
		store: st, fsm: newFSM(), stream: newStream(cfg.Port, id), log: newRaftLog(cfg.Logger),
	}
	if err := n.start(cfg); err != nil {
		return nil, errors.Join(fmt.Errorf("open agreement: %w", err), st.Close())
	}
	return n, nil
}

func (n *Node) start(cfg Config) error {
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(cfg.Dir, keepSnapshots, n.log)
	if err != nil {
		return err
	}
	n.snapshots = snapshots
	n.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		ServerAddressProvider:   addresses(cfg.Address),
		Logger:                  n.log,
		Stream:                  n.stream,
		MaxPool:                 pooledConns,
		Timeout:                 ioTimeout,
		MsgpackUseNewTimeFormat: true,
	})
	c := n.config(cfg)
	paced := &pacedTransport{NetworkTransport: n.transport, interval: c.HeartbeatTimeout / 3}
	n.raft, err = raft.NewRaft(c, n.fsm, n.store, n.store, snapshots, paced)
	if err != nil {
		return errors.Join(err, n.transport.Close())
	}
	n.leaders = make(chan raft.Observation, 1)
	n.raft.RegisterObserver(raft.NewObserver(n.leaders, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	}))
	return nil
}

func (n *Node) config(cfg Config) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = n.id
	c.Logger = n.log
	c.HeartbeatTimeout = cmp.Or(cfg.Heartbeat, defaultHeartbeat)
	c.ElectionTimeout = c.HeartbeatTimeout
	c.LeaderLeaseTimeout = c.HeartbeatTimeout * 5 / 6 // shorter, so that an old leader stops before there is a new one
	c.CommitTimeout = commitInterval
	c.SnapshotInterval = snapshotInterval
	c.SnapshotThreshold = snapshotAfter
	c.TrailingLogs = trailingEntries
	c.ShutdownOnRemove = false // a removed node that comes back is added again
	c.NoLegacyTelemetry = true
	return c
}

// errUnanswered reports that Raft has not answered in time. The request may or may not take effect.
var errUnanswered = errors.New("raft does not answer")

// wait sends a request to Raft and waits for the answer. Usually the answer comes before the
// leader's lease ends. But if the leader continues without the voter that a verification waits for,
// there is no answer.
func (n *Node) wait(ask func() raft.Future) error {
	n.asking.RLock()
	defer n.asking.RUnlock()
	if n.ended {
		return raft.ErrRaftShutdown
	}
	answer := make(chan error, 1)
	f := ask()
	go func() { answer <- f.Error() }()
	select {
	case err := <-answer:
		return err
	case <-time.After(n.answerTimeout):
		return errUnanswered
	}
}

// Store returns the id of this node's Raft store. A new store has a new id.
func (n *Node) Store() string { return n.store.id }

// Document returns the newest agreed document, and a channel that is closed when there is a newer
// one. After a restart it may be older than before, for a short time.
func (n *Node) Document() (Document, <-chan struct{}) { return n.fsm.get() }

// Bootstrapped reports whether the store belongs to a Raft group.
func (n *Node) Bootstrapped() bool { return len(n.Servers()) > 0 || n.raft.LastIndex() > 0 }

// Bootstrap starts a Raft group with these servers as voters. Call it only once, on one of them,
// after all of them have agreed.
func (n *Node) Bootstrap(servers []Server) error {
	var c raft.Configuration
	for _, s := range servers {
		c.Servers = append(c.Servers, raft.Server{ID: s.id(), Address: s.address(), Suffrage: raft.Voter})
	}
	err := n.wait(func() raft.Future { return n.raft.BootstrapCluster(c) })
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("bootstrap: %w", err)
	}
	return nil
}

// Leading reports whether this node believes that it is the leader. Its lease ends within a
// heartbeat after it has lost the majority. It is cheap.
func (n *Node) Leading() bool { return n.raft.State() == raft.Leader && !n.stream.isSilent() }

// Hangs returns how long the current write to the store has taken, or 0. It never blocks.
func (n *Node) Hangs() time.Duration { return n.store.hangs() }

// Silence stops or restarts all Raft messages of this server. A leader whose disk hangs must be
// silent: Raft would wait for the disk before it checks whether it still leads, but would continue
// to send heartbeats.
func (n *Node) Silence(silent bool) {
	if n.stream.isSilent() != silent {
		n.stream.silence(silent)
	}
}

// Leader returns the name of the leader, or "".
func (n *Node) Leader() string {
	_, id := n.raft.LeaderWithID()
	node, _ := splitID(id)
	return node
}

// LeaderChanges yields a value after Leader has changed. Only one receiver gets it.
func (n *Node) LeaderChanges() <-chan raft.Observation { return n.leaders }

// InContact reports whether this node leads, or had contact with a leader within d. It is cheap.
func (n *Node) InContact(d time.Duration) bool {
	return n.Leading() || n.Leader() != "" && time.Since(n.raft.LastContact()) < d
}

// Leadership yields true when this node becomes the leader, and false when it stops leading. The
// caller must read it. If the node loses the lead only for a moment, the value may be missing.
func (n *Node) Leadership() <-chan bool { return n.raft.LeaderCh() }

// Verify asks the majority whether this node is still the leader.
func (n *Node) Verify() error { return n.wait(n.raft.VerifyLeader) }

// Barrier waits until the document contains all earlier changes. A new leader must call it before it
// proposes changes.
func (n *Node) Barrier() error {
	return n.wait(func() raft.Future { return n.raft.Barrier(applyTimeout) })
}

// Propose replaces the document by next, which was made from the previous one. It returns when the
// change is agreed, or ErrStale if another change came first. After any other error the change may
// still be agreed.
func (n *Node) Propose(next Document) error {
	b, err := json.Marshal(command{If: next.Number - 1, Next: next})
	if err != nil {
		return fmt.Errorf("propose document %d: %w", next.Number, err)
	}
	if len(b) > maxDocument {
		return fmt.Errorf("propose document %d: %d bytes: %w", next.Number, len(b), ErrInvalid)
	}
	var f raft.ApplyFuture
	if err := n.wait(func() raft.Future { f = n.raft.Apply(b, applyTimeout); return f }); err != nil {
		return fmt.Errorf("propose document %d: %w", next.Number, err)
	}
	if err, ok := f.Response().(error); ok {
		return fmt.Errorf("propose document %d: %w", next.Number, err)
	}
	// Followers learn only with the next entry that this one is agreed, so add one. Close waits
	// for it.
	go func() { _ = n.Barrier() }()
	return nil
}

// Applied returns the index of the newest entry in the document.
func (n *Node) Applied() uint64 { return n.raft.AppliedIndex() }

// Committed returns the index of the newest agreed entry that this node knows.
func (n *Node) Committed() uint64 { return n.raft.CommitIndex() }

// Servers returns the members of the Raft group that this node knows.
func (n *Node) Servers() []Server {
	var servers []Server
	for _, s := range n.raft.GetConfiguration().Configuration().Servers { // it neither waits nor fails
		servers = append(servers, fromRaft(s))
	}
	return servers
}

// Voters returns the Servers that have a vote.
func (n *Node) Voters() []Server {
	return slices.DeleteFunc(n.Servers(), func(s Server) bool { return !s.Voter })
}

// HasVote reports whether a node has a vote. Only an agreed change takes the vote away.
func (n *Node) HasVote(node string) bool {
	// Raft calls StoreConfiguration for each agreed entry, but not for a snapshot.
	if kept, err := n.snapshots.List(); err == nil && len(kept) > 0 {
		n.fsm.StoreConfiguration(kept[0].ConfigurationIndex, kept[0].Configuration)
	}
	servers, known := n.fsm.agreedServers()
	return !known || slices.ContainsFunc(servers, func(s raft.Server) bool {
		name, _ := splitID(s.ID)
		return name == node && s.Suffrage == raft.Voter
	})
}

// ChangeGroup makes one change of Autopilot. Only the leader can do it.
func (n *Node) ChangeGroup(s Step) error {
	var ask func() raft.Future
	switch s.Action {
	case AddServer:
		ask = func() raft.Future { return n.raft.AddNonvoter(s.Server.id(), s.Server.address(), 0, changeTimeout) }
	case AddVoter:
		ask = func() raft.Future { return n.raft.AddVoter(s.Server.id(), s.Server.address(), 0, changeTimeout) }
	case DemoteServer:
		ask = func() raft.Future { return n.raft.DemoteVoter(s.Server.id(), 0, changeTimeout) }
	case RemoveServer:
		ask = func() raft.Future { return n.raft.RemoveServer(s.Server.id(), 0, changeTimeout) }
	default:
		return nil
	}
	if err := n.wait(ask); err != nil {
		return fmt.Errorf("%s %s: %w", s.Action, s.Server.Node, err)
	}
	return nil
}

// TransferLeadership lets another server lead, if this one is the leader.
func (n *Node) TransferLeadership() error {
	if !n.Leading() {
		return nil
	}
	if err := n.wait(n.raft.LeadershipTransfer); err != nil {
		return fmt.Errorf("hand over leadership: %w", err)
	}
	return nil
}

// Elect lets this server ask for votes at once, and not only when it has heard no leader for the time
// of a heartbeat. Call it on one server when the leader has certainly ended.
func (n *Node) Elect() error {
	servers := n.Voters()
	i := slices.IndexFunc(servers, func(s Server) bool { return s.id() == n.id })
	if i < 0 || n.Leading() {
		return nil
	}
	// A leader that hands over sends this message to the next one.
	now := raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.id)}}
	if err := n.transport.TimeoutNow(n.id, servers[i].address(), &now, new(raft.TimeoutNowResponse)); err != nil {
		return fmt.Errorf("begin an election: %w", err)
	}
	return nil
}

// Close stops Raft, closes the port and the store, and waits for all goroutines.
func (n *Node) Close() error {
	n.closing.Do(func() {
		n.log.muted.Store(true)
		err := n.stream.Close() // first, so that nothing waits for a peer
		n.asking.Lock()
		n.ended = true
		n.asking.Unlock()
		err = errors.Join(err, n.raft.Shutdown().Error(), n.transport.Close())
		n.transport.CloseStreams()
		n.stream.wait()
		n.err = errors.Join(err, n.store.Close())
	})
	return n.err
}
