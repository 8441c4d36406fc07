package serve

import (
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/kafka"
	"github.com/parlor-sse/parlor/actors/webhook"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/metricset"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// Node is a running node. All methods may be called from any goroutine. After Run has returned, the
// rooms are closed.
type Node struct {
	// Static after newNode.
	program     Program
	cfg         config
	log         *slog.Logger
	registry    *prometheus.Registry
	incarnation uint64 // of this process
	memory      memoryShares

	// Opened one after the other; static when the program gets the node.
	ready       *os.File       // the addresses are written to it; may be nil
	public      []net.Listener // one, or one for each loopback address
	admin       []net.Listener // the same; none if --admin is off
	store       *pebblestore.Store
	committing  func() time.Duration // how long the present commit has taken
	committer   *persistence.Committer
	disk        func() pebblestore.DiskTrouble // of store
	diskFull    atomic.Bool                    // there is no space for durable streams
	cluster     *cluster.Cluster               // nil for a single node
	roomsConfig actors.Config
	httpConfig  httpfront.Config
	producer    *kafka.Producer // nil without a topic
	hooks       *webhook.Sink   // nil without a webhook
	rooms       *actors.System
	consumer    *kafka.Consumer // nil without a topic to consume
	server      *httpfront.Server
	adminSrv    *httpfront.Admin // nil if --admin is off
	closers     []func()

	opened atomic.Pointer[actors.System] // rooms, for requests of other nodes, which may come earlier

	tasks sync.WaitGroup // goroutines of run, without the servers and the program
}

// newNode returns a node that is not open yet.
func newNode(p Program, cfg config, stderr io.Writer) *Node {
	n := &Node{
		program: p, cfg: cfg, registry: prometheus.NewRegistry(),
		incarnation: uint64(time.Now().UnixNano()), memory: sharesOf(memoryLimit()),
	}
	n.log = newLogger(cfg, stderr, n.registry)
	n.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return n
}

// Rooms returns the rooms of the whole cluster.
func (n *Node) Rooms() *actors.System { return n.rooms }

// Logger returns the node's logger. Its lines have the program's name as the component.
func (n *Node) Logger() *slog.Logger { return n.log.With("component", n.program.name()) }

// Name returns the node's name, which is its name in the ring.
func (n *Node) Name() string { return n.cfg.node }

// Addr returns the public address. If the port was 0, it has the port that the system chose.
func (n *Node) Addr() net.Addr { return n.public[0].Addr() }

// Registry is for the program's own metrics. GET /metrics at the admin address shows them.
func (n *Node) Registry() prometheus.Registerer { return n.registry }

// serve runs the node until ctx ends, and then drains it.
func (n *Node) serve(ctx context.Context) error {
	// Each step needs the previous ones. They are closed in the reverse order, also after an
	// error.
	steps := []func(context.Context) error{
		n.registerMetrics, n.openReadyFD, n.acquire, n.openCluster, n.openSinks, n.configure, n.openRooms, n.openHTTP, n.openConsumer,
	}
	defer n.close()
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return n.run(ctx)
}

func (n *Node) onClose(f func()) { n.closers = append(n.closers, f) }

func (n *Node) close() {
	for i := len(n.closers) - 1; i >= 0; i-- {
		n.closers[i]()
	}
}

// registerMetrics registers the metrics of the process: its version, and when its certificates
// expire.
func (n *Node) registerMetrics(context.Context) error {
	info, _ := debug.ReadBuildInfo()
	build := metricset.NewLabelled("build", prometheus.Labels{"version": cli.Version(info)})
	build.Gauge("info", "1, with the version of this server.", func() float64 { return 1 })
	if id := n.cfg.identity; id != nil {
		build.Include(expiry("cluster", id.NotAfter))
	}
	if c := n.cfg.certificate; c != nil {
		build.Include(expiry("https", func() time.Time { return c.current.Load().Leaf.NotAfter }))
	}
	return build.Register(n.registry)
}

// expiry returns the metric of one certificate, which may be replaced while the node runs.
func expiry(use string, end func() time.Time) *metricset.Set {
	set := metricset.NewLabelled("certificate", prometheus.Labels{"use": use})
	set.Gauge("expiry_timestamp_seconds", "Unix time at which a certificate expires.", func() float64 { return float64(end().Unix()) })
	return set
}
