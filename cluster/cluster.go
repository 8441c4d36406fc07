package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/gossip"
	"github.com/parlor-sse/parlor/cluster/internal/control"
	"github.com/parlor-sse/parlor/cluster/internal/form"
)

// Cluster is this node's part of the cluster. Its methods may be called from any goroutine.
type Cluster struct {
	// Static after Open.
	cfg       Config
	hosts     hosts // this node's addresses
	log       *slog.Logger
	metrics   *metrics
	record    *form.Record
	net       network
	node      *agree.Node
	gossip    *gossip.Gossip
	tracker   *tracker
	published *published
	opened    chan struct{} // closed when Open has set all fields
	ctx       context.Context
	cancel    context.CancelFunc
	work      sync.WaitGroup
	failed    chan error // has the error of Failed

	// The jobs of a node.
	joiner   joiner
	contact  leaderContact
	detector crashDetector
	reporter reporter
	leader   leader

	readiness readiness
	leaving   atomic.Bool
	slow      atomic.Bool            // see watchPace
	strained  atomic.Bool            // likewise
	trouble   atomic.Pointer[string] // why this node can't own rooms at the moment; may be nil
	counted   atomic.Pointer[Tally]  // see SetTally; may be nil
	updating  sync.Mutex             // locked by updateMeta, so that older metadata never replaces newer
	closing   sync.Once
	closed    error // the result of Close
}

// Names of the files in Config.Dir.
const (
	folder     = "raft"
	recordFile = "standing.json" // which cluster the node belongs to
	ringFile   = "ring.json"     // the newest published document
)

// leaveTimeout is how long Close waits until the other nodes know that this one leaves.
const leaveTimeout = 500 * time.Millisecond

// Open starts gossip and Raft, and returns at once, usually before a ring is known. Only after a
// restart is the last known ring the first View.
func Open(cfg Config) (*Cluster, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open cluster: %w", err)
	}
	cfg = cfg.withDefaults()
	c := &Cluster{
		cfg:     cfg,
		log:     cfg.Logger,
		opened:  make(chan struct{}),
		tracker: newTracker(time.Now()),
		failed:  make(chan error, 1),
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.metrics = newMetrics(c)
	c.net = network{ctx: c.ctx, log: c.log, metrics: c.metrics}
	c.net.directory.Store(&directory{})
	if err := c.open(); err != nil {
		c.Close()
		return nil, fmt.Errorf("open cluster: %w", err)
	}
	return c, nil
}

// open reads the files before it uses the network. After an error, Close closes what it has opened.
func (c *Cluster) open() (err error) {
	dir := filepath.Join(c.cfg.Dir, folder)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if c.hosts, err = findHosts(c.ctx, c.cfg); err != nil {
		return err
	}
	if c.record, err = form.OpenRecord(filepath.Join(dir, recordFile), c.cfg.Node); err != nil {
		return err
	}
	if c.published, err = openPublished(filepath.Join(dir, ringFile)); err != nil {
		return err
	}
	if err := c.checkSettings(c.published.document(), true); err != nil {
		return err
	}
	c.net.port, err = control.Open(control.Config{
		Node: c.cfg.Node, Bind: c.hosts.control, TLS: c.cfg.TLS, Logger: c.log, Handlers: c.handlers(),
		Refused: func(reason string) { c.metrics.control.WithLabelValues(reason).Inc() },
	})
	if err != nil {
		return err
	}
	c.node, err = agree.Open(agree.Config{
		Name: c.cfg.Node, Dir: dir, Port: c.net.port, Address: c.net.controlOf, Broken: c.fail, Logger: c.log,
	})
	if err != nil {
		return err
	}
	c.makeJobs()
	if err := c.metrics.set.Register(c.cfg.Registerer); err != nil {
		return err
	}
	c.gossip, err = gossip.Open(gossip.Config{
		Name: c.cfg.Node, Bind: c.hosts.gossip, Advertise: c.hosts.advertised, Join: c.cfg.Join, Past: c.past(),
		Label: c.cfg.Name, Keys: c.cfg.Keys, Meta: c.meta(), Admit: c.joiner.admit,
		Logger: c.log, Registerer: c.cfg.Registerer,
	})
	if err != nil {
		return err
	}
	c.joiner.gossip = c.gossip
	c.refresh()
	close(c.opened)
	joined := func() {
		c.updateMeta()
		c.refresh()
	}
	c.work.Go(func() { c.joiner.form(c.ctx, joined) })
	c.work.Go(func() { c.joiner.introduce(c.ctx, c.contact.isConfirmed) })
	for _, run := range []func(context.Context){
		c.follow, c.publish, c.watchName, c.logWaiting, c.logAbsent, c.watchPace,
		c.contact.confirm, c.contact.askOthers,
		c.detector.confirmCrashes, c.detector.recheckCrashes, c.detector.holdConnections,
		c.reporter.report,
		c.leader.lead, c.leader.checkServers, c.leader.watchDisk, c.leader.space.ask,
	} {
		c.work.Go(func() { run(c.ctx) })
	}
	return nil
}

// makeJobs gives each job the parts that it uses.
func (c *Cluster) makeJobs() {
	self, crashes, rules := c.cfg.Node, newCrashes(), agree.DefaultRules()
	rules.DeadAfter, rules.GoneAfter = c.cfg.DeadAfter, c.cfg.GoneAfter
	c.joiner = joiner{
		cfg: &c.cfg, log: c.log, metrics: c.metrics, record: c.record, node: c.node, published: c.published, net: &c.net, fail: c.fail,
	}
	c.contact = leaderContact{
		self: self, log: c.log, node: c.node, net: &c.net, tracker: c.tracker, published: c.published, confirmed: make(chan struct{}),
	}
	c.detector = crashDetector{
		self: self, log: c.log, metrics: c.metrics, node: c.node, net: &c.net, tracker: c.tracker, crashes: crashes, found: c.changed,
	}
	c.reporter = reporter{
		cfg: &c.cfg, node: c.node, net: &c.net, tracker: c.tracker, published: c.published, crashes: crashes,
		leader: &c.leader, wake: make(chan struct{}, 1),
	}
	c.leader = leader{
		self: self, rules: rules, log: c.log, metrics: c.metrics, record: c.record, node: c.node, net: &c.net, tracker: c.tracker,
		space: newSpaceCheck(&c.net, c.log), detector: &c.detector, trouble: c.Trouble, wake: make(chan struct{}, 1), reports: map[string]report{},
	}
}

// changed wakes the jobs that have to act after a new document or a crash.
func (c *Cluster) changed() {
	wake(c.reporter.wake)
	wake(c.leader.wake)
}

// Failed yields one error if the node has to stop: another node has the same name, the node belongs
// to another cluster or has other settings, or its disk is broken. The error is a sentence for an
// operator.
func (c *Cluster) Failed() <-chan error { return c.failed }

// fail reports the first error.
func (c *Cluster) fail(err error) {
	select {
	case c.failed <- err:
		c.log.Error("this node can't be part of the cluster", "error", err)
	default:
	}
}

// watchName fails the node when another node has its name.
func (c *Cluster) watchName(ctx context.Context) {
	select {
	case err := <-c.gossip.Conflict():
		c.metrics.refused.WithLabelValues("name").Inc()
		c.fail(err)
	case <-ctx.Done():
	}
}

// Close stops this node's part and waits for its goroutines. After Leave, it tells the other nodes
// first; otherwise they treat it as a crash. It does not change the ring itself.
func (c *Cluster) Close() error {
	c.closing.Do(func() {
		var errs []error
		if c.leaving.Load() && c.gossip != nil {
			if err := c.gossip.Leave(leaveTimeout); err != nil {
				// Nodes that did not get the message treat this as a crash.
				c.log.Debug("the other nodes may not know that this node leaves", "error", err)
			}
		}
		c.cancel()
		if c.node != nil { // closes the port as well
			errs = append(errs, c.node.Close())
		} else if c.net.port != nil {
			errs = append(errs, c.net.port.Close())
		}
		if c.gossip != nil {
			errs = append(errs, c.gossip.Close())
		}
		c.work.Wait()
		c.metrics.set.Unregister()
		c.closed = errors.Join(errs...)
	})
	return c.closed
}

// pause waits until the channel yields. It reports false if ctx ends first.
func pause[T any](ctx context.Context, until <-chan T) bool {
	select {
	case <-until:
		return true
	case <-ctx.Done():
		return false
	}
}

// wake puts a token into a channel, unless it has one.
func wake(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// SetKeys replaces the keys that encrypt gossip: the first one encrypts, all decrypt. To change the
// key, first add the new one as the second key on all nodes. Nodes without a common key can't see
// each other.
func (c *Cluster) SetKeys(keys [][]byte) error {
	if err := c.gossip.SetKeys(keys); err != nil {
		return fmt.Errorf("set gossip keys: %w", err)
	}
	return nil
}

// Errors of a Cluster.
var (
	// ErrLastHolder reports that no other node can take the rooms, because this is the last
	// node with the role room, or the others are stopping too.
	ErrLastHolder = errors.New("no other node can take the rooms")
	// ErrClosed reports that the Cluster was closed.
	ErrClosed = errors.New("cluster is closed")
)

// leaveEvery is how often Leave checks conditions for which there is no channel.
const leaveEvery = 50 * time.Millisecond

// Leave lets other nodes take this node's rooms. It returns when the ring has this change, all
// older rings are retired, and the node has no vote, so that it can stop without harm. It returns
// an error if ctx ends first, or ErrLastHolder. Only a restart undoes it.
func (c *Cluster) Leave(ctx context.Context) error {
	c.leaving.Store(true)
	c.updateMeta()
	if v := c.View(); v == nil || v.Ring().Member(c.cfg.Node) == nil {
		return nil
	}
	tick := time.NewTicker(leaveEvery)
	defer tick.Stop()
	for {
		v, changed := c.Watch()
		if c.released(v) {
			return nil
		}
		if !c.tracker.othersCanTakeRooms(c.cfg.Node) {
			return ErrLastHolder
		}
		select {
		case <-changed:
		case <-tick.C:
		case <-c.ctx.Done():
			return ErrClosed
		case <-ctx.Done():
			return fmt.Errorf("leave: %w", context.Cause(ctx))
		}
	}
}

// released reports whether the cluster no longer needs this node.
func (c *Cluster) released(v *View) bool {
	if me := v.Ring().Member(c.cfg.Node); me != nil && me.State != StateLeaving || len(v.Rings) > 1 {
		return false
	}
	return !c.node.HasVote(c.cfg.Node)
}
