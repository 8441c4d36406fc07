package actors

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/remoting"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/memory"
)

// Durability of a message, as receipts name it.
const (
	DurabilityFsync        = "fsync"         // on one disk: survives a crash of the process or machine
	DurabilityMemory       = "memory"        // in memory: may be lost with the process
	DurabilityQuorumFsync  = "quorum-fsync"  // on the disks of most replicas: survives the loss of any one machine
	DurabilityQuorumMemory = "quorum-memory" // in the memory of most replicas: survives a crash of any one process
)

// DefaultEvent is the name of an event if none is given.
const DefaultEvent = "broadcast"

// LargestMessage is the highest value of Config.MaxMessage. Many clients can't read the event of such
// a message, which is longer than 64 KiB.
const LargestMessage = 64 << 10

// Config configures a System. DefaultConfig sets all fields but Node, Ring or Cluster, Store,
// Committer and Logger.
type Config struct {
	Node       string                 // name of this node
	Ring       *cluster.Ring          // the ring of a node that is alone; nil with Cluster
	Store      persistence.Store      // what rooms have on disk; it must keep as many messages as History and Histories(Kinds) say
	Committer  *persistence.Committer // writes to Store
	Durability string                 // what Committer guarantees: one of the constants above

	Kinds []Kind // the kinds of rooms besides the default one; the same on all nodes

	Cluster     Membership       // the other nodes; nil for a node that is alone
	Remote      *remoting.Config // how this node talks to others; required with Cluster
	Incarnation uint64           // a number that no other process of the cluster has or had; required with Cluster

	Sink      Sink  // gets all messages of rooms whose kind is not private; may be nil
	Hooks     Sink  // gets a HookEvent, as JSON, when their streams come and go; may be nil
	HookJoins bool  // Hooks is told about each stream, not only about the first and the last of a room
	SinkBytes int64 // how much may wait for a sink on this node; beyond that the oldest messages of the rooms with most are dropped

	History   int           // how many messages a room keeps; 1 to 1000
	Update    time.Duration // interval between updates in rooms of the default kind; 0 for none
	Heartbeat time.Duration // how long a stream is silent before it gets a heartbeat
	Idle      time.Duration // how long a room has nothing to do before it sleeps
	Linger    time.Duration // how long a node follows a room after its last stream there has ended
	Mailbox   int           // how many requests may wait for one room
	Memory    int64         // how many bytes rooms and replicas may take in memory; beyond that rooms sleep sooner, and no more wake up; 0 for any number
	Guard     *memory.Guard // of the whole process; when memory is short, streams and requests are refused; nil for no limit

	// Lifetimes is Kind.Lifetime for rooms of the default kind. A key is a name, or the beginning of names
	// and "*". The longest key that matches counts. It should be the same on all nodes.
	Lifetimes map[string]time.Duration
	// KeepDeleted is how long the name of a deleted room stays on disk at least, so that clients that
	// reconnect learn of the deletion, and repeated requests are done once; 0 for 15 s.
	KeepDeleted time.Duration

	// MaxMessage is the size of the largest message, in bytes: 1024 to LargestMessage, or 0 for
	// MaxBroadcast. It should be the same on all nodes.
	MaxMessage int

	Slow          fanout.Policy // what happens to a slow stream
	QueueMessages int           // how many events a stream may be behind
	QueueBytes    int           // how many bytes a stream may be behind
	Engine        fanout.Config

	Logger     *slog.Logger          // required
	Registerer prometheus.Registerer // gets the metrics; may be nil

	// NodeHandlers answer AskNode, by name. It may be nil.
	NodeHandlers map[string]NodeHandler
}

// DefaultConfig returns a configuration with all defaults.
func DefaultConfig() Config {
	return Config{
		Durability: DurabilityFsync,
		History:    10, Update: 3 * time.Second, Heartbeat: 15 * time.Second,
		Idle: time.Minute, Linger: 5 * time.Second, Mailbox: 10_000,
		SinkBytes: 256 << 20,
		Slow:      fanout.Close, QueueMessages: 256, QueueBytes: 256 << 10,
		Engine: fanout.DefaultConfig(),
	}
}

// Validate returns everything that is wrong with the configuration. It calls New of each kind once.
func (c Config) Validate() error {
	c.Kinds = slices.Clone(c.Kinds)
	return c.inspect()
}

// inspect is Validate, and completes c.Kinds and c.MaxMessage.
func (c *Config) inspect() error {
	c.MaxMessage = cmp.Or(c.MaxMessage, MaxBroadcast)
	var errs []error
	check := func(ok bool, problem string) {
		if !ok {
			errs = append(errs, fmt.Errorf("actors: %s", problem))
		}
	}
	check(c.Node != "", "Node is required")
	check((c.Ring != nil) != (c.Cluster != nil), "either Ring or Cluster is required")
	check(c.Cluster == nil || c.Remote != nil && c.Incarnation != 0, "Cluster needs Remote and Incarnation")
	check(c.Store != nil && c.Committer != nil, "Store and Committer are required")
	check(c.Logger != nil, "Logger is required")
	kinds := []string{DurabilityFsync, DurabilityMemory}
	if c.Cluster != nil {
		kinds = []string{DurabilityQuorumFsync, DurabilityQuorumMemory}
	}
	check(slices.Contains(kinds, c.Durability), "Durability must be one of "+strings.Join(kinds, ", "))
	check(c.History >= 1 && c.History <= 1000, "History must be 1 to 1000")
	check(c.MaxMessage >= 1<<10 && c.MaxMessage <= LargestMessage, "MaxMessage must be 1024 to 65536")
	check(c.Update >= 0, "Update must not be negative")
	check(c.Heartbeat > 0, "Heartbeat must be positive")
	check(c.Idle > 0, "Idle must be positive")
	check(c.Linger >= 0, "Linger must not be negative")
	check(c.KeepDeleted >= 0, "KeepDeleted must not be negative")
	check(c.Mailbox >= 1, "Mailbox must be at least 1")
	check(c.Memory >= 0, "Memory must not be negative")
	check(c.SinkBytes >= 1<<20, "SinkBytes must be at least 1 MiB")
	check(c.QueueMessages >= 1, "QueueMessages must be at least 1")
	check(c.QueueBytes >= 1<<10, "QueueBytes must be at least 1024")
	for pattern, lifetime := range c.Lifetimes {
		if err := CheckLifetime(pattern, lifetime); err != nil {
			check(false, "Lifetimes: "+err.Error())
		}
	}
	seen := make(map[string]bool)
	for i := range c.Kinds {
		k := &c.Kinds[i]
		errs = append(errs, k.validate())
		check(!seen[k.Name], fmt.Sprintf("kind %q is there twice", k.Name))
		seen[k.Name] = true
	}
	errs = append(errs, c.Engine.Validate())
	return errors.Join(errs...)
}
