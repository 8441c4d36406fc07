package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"runtime/debug"
	"slices"
	"syscall"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/httpfront/ticket"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// openReadyFD is the first step: later, the node itself could have opened a file with this number.
func (n *Node) openReadyFD(context.Context) error {
	ready, err := openReady(n.cfg.readyFD)
	if err != nil || ready == nil {
		return err
	}
	n.onClose(func() { _ = ready.Close() })
	n.ready = ready
	return nil
}

// acquire opens what other processes may be using: the addresses and the data directory. The error
// reports the problems of both, so that people can fix them together.
func (n *Node) acquire(ctx context.Context) error {
	if err := n.listen(ctx); err != nil {
		return errors.Join(err, n.checkStore())
	}
	return n.openStore(ctx)
}

// checkStore returns the error that opening the data directory would return. It changes nothing
// there.
func (n *Node) checkStore() error {
	store, err := pebblestore.OpenReadOnly(n.cfg.data, pebblestore.Config{Logger: slog.New(slog.DiscardHandler), Fatal: n.die})
	switch {
	case err == nil:
		return store.Close()
	case errors.Is(err, fs.ErrNotExist):
		return nil // openStore would create it
	}
	return n.dataError(err)
}

// openStore opens the data directory and the committer.
func (n *Node) openStore(ctx context.Context) error {
	store, err := pebblestore.Open(n.cfg.data, pebblestore.Config{
		History: n.cfg.history, Histories: actors.Histories(n.program.Kinds), Sync: n.cfg.durability == fsync || n.cfg.durability == quorumFsync,
		CacheBytes: n.memory.cache, MemTableBytes: n.memory.table,
		Leaving: actors.StillToDeliver, Logger: n.log, Registerer: n.registry, Fatal: n.die,
	})
	if err != nil {
		return n.dataError(err)
	}
	closed := make(chan struct{})
	n.onClose(func() { close(closed) }) // closed last, because the disk may hang while the store closes
	context.AfterFunc(ctx, store.Hurry)
	n.disk = store.Trouble
	go n.watchDisk(closed)
	go n.watchSpace(store, closed)
	n.onClose(func() {
		if err := store.Close(); err != nil {
			n.log.Error("store not closed cleanly", "err", err)
		}
	})
	cfg := persistence.CommitterConfig{QueueBytes: n.memory.commits, Failed: n.die, Registerer: n.registry}
	if n.cfg.cluster != "" {
		cfg.Gather = 3 * time.Millisecond
	}
	timed := &timedStore{Store: store, opened: time.Now()}
	n.committing = timed.hangs
	committer, err := persistence.OpenCommitter(timed, cfg)
	if err != nil {
		return err
	}
	n.onClose(func() { _ = committer.Close() })
	n.store, n.committer = store, committer
	return nil
}

// dataError says what to do about a data directory that can't be used. If another directory or
// program is needed, it returns an error about the setting.
func (n *Node) dataError(err error) error {
	if errors.Is(err, persistence.ErrCorrupt) {
		return fmt.Errorf("%s is damaged: %s (%w)", n.cfg.data, n.damageRemedy(), err)
	}
	for _, sort := range []struct {
		err    error
		remedy string
	}{
		{persistence.ErrLocked, "another server uses it: stop that server, or choose another directory with --data"},
		{persistence.ErrFormat, "use the version of the program that wrote it, or a later one"},
		{pebblestore.ErrUnfinished, "if parlor recover was interrupted, run it again; otherwise empty the directory and run parlor restore again"},
		{fs.ErrPermission, "allow this user to write there, or choose another directory with --data"},
		{syscall.EROFS, "choose another directory with --data"},
		{syscall.ENOTDIR, "choose another directory with --data"},
		{fs.ErrNotExist, "choose another directory with --data"},
	} {
		if errors.Is(err, sort.err) {
			return refuse("data", "can't use %s: %s (%v)", n.cfg.data, sort.remedy, err)
		}
	}
	return err
}

// configure makes the configurations of rooms and server. The program changes them last.
func (n *Node) configure(context.Context) error {
	n.roomsConfig, n.httpConfig = n.configureRooms(), n.configureHTTP()
	if n.program.Tune != nil {
		n.program.Tune(&n.httpConfig, &n.roomsConfig)
	}
	return nil
}

func (n *Node) configureRooms() actors.Config {
	c, cfg := n.cfg, actors.DefaultConfig()
	cfg.Store, cfg.Committer = n.store, n.committer
	cfg.Node, cfg.Durability = c.node, c.durability
	if n.cluster == nil {
		cfg.Ring = cluster.Alone(c.node)
	} else {
		cfg.Cluster, cfg.Remote, cfg.Incarnation = n.cluster, n.remote(), n.incarnation
	}
	cfg.History, cfg.Update, cfg.Heartbeat, cfg.Idle = c.history, c.update, c.heartbeat, c.idle
	cfg.MaxMessage, cfg.QueueMessages, cfg.QueueBytes = c.maxMessage, c.queueMessages, c.queueBytes
	cfg.Lifetimes = make(map[string]time.Duration)
	for _, l := range c.lifetimes {
		cfg.Lifetimes[l.rooms] = l.duration
	}
	cfg.Memory, cfg.Guard = n.memory.rooms, n.memory.guard
	cfg.Kinds, cfg.NodeHandlers = n.program.Kinds, n.nodeHandlers()
	n.withSinks(&cfg)
	cfg.Logger, cfg.Registerer = n.log, n.registry
	for _, p := range []fanout.Policy{fanout.Close, fanout.Gap, fanout.Latest} {
		if p.String() == c.slow {
			cfg.Slow = p
		}
	}
	return cfg
}

func (n *Node) configureHTTP() httpfront.Config {
	cfg := httpfront.Default()
	info, _ := debug.ReadBuildInfo()
	cfg.Version, cfg.Node = cli.Version(info), n.cfg.node
	cfg.Origins, cfg.Hosts = n.cfg.corsOrigins, n.cfg.hosts
	cfg.MaxStreamsPerIP, cfg.MaxConnections = n.cfg.streamsPerIP, n.cfg.maxConnections
	n.cfg.access.apply(&cfg)
	cfg.DefaultKind, cfg.Guard = n.program.DefaultKind, n.memory.guard
	cfg.Kafka, cfg.Backup = n.kafkaStatus, n.backUp
	if n.cluster != nil {
		cfg.Absent = n.cluster
	}
	cfg.Storage = storage{n}
	cfg.Logger, cfg.Registry = n.log, n.registry
	return cfg
}

// openRooms opens the rooms.
func (n *Node) openRooms(context.Context) error {
	streams := durable.Limits{DiskFull: n.diskFull.Load, Upgraded: func() bool { return n.cluster == nil || n.cluster.View().Upgraded() }}
	// Every node needs this kind, even without tokens, because it may own such a room.
	n.roomsConfig.Kinds = append(slices.Clip(n.roomsConfig.Kinds), ticket.Kind(), streams.Kind(), durable.Subscriptions())
	rooms, err := actors.Open(n.roomsConfig)
	if err != nil {
		return err
	}
	n.onClose(rooms.Close)
	n.rooms = rooms
	n.opened.Store(rooms)
	return nil
}

// openHTTP creates the servers; run starts them.
func (n *Node) openHTTP(context.Context) error {
	if n.program.Routes != nil {
		routes, err := n.program.Routes(n)
		if err != nil {
			return err
		}
		n.httpConfig.Routes = slices.Concat(n.httpConfig.Routes, routes)
	}
	n.withTickets(&n.httpConfig)
	server, err := httpfront.New(n.httpConfig, front{n.rooms})
	if err != nil {
		return err
	}
	n.server = server
	server.SetReady(n.cluster == nil) // a node in a cluster waits for a ring
	if len(n.admin) > 0 {
		n.adminSrv = httpfront.NewAdmin(server, n.registry)
	}
	return nil
}

// front makes an actors.System a httpfront.Rooms.
type front struct{ *actors.System }

// Subscribe implements httpfront.Rooms.
func (f front) Subscribe(ctx context.Context, r actors.SubscribeRequest) (httpfront.Stream, error) {
	sub, err := f.System.Subscribe(ctx, r)
	if err != nil {
		return nil, err
	}
	return sub, nil
}
