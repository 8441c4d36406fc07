package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/internal/statefile"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// published is the newest document that the rest of the program has seen. It is saved to disk
// before it is published, so that the node never publishes an older one after a restart.
type published struct {
	path string // static after construction
	now  atomic.Pointer[publication]
}

// publication is one document with its View.
type publication struct {
	doc     agree.Document
	leader  string
	view    *View         // nil if doc is not formed
	changed chan struct{} // closed when there is a newer one

	unseen func() float64 // the share of all rooms that wait and have no replica here; nil without a view
}

func openPublished(path string) (*published, error) {
	doc, err := loadDocument(path)
	if err != nil {
		return nil, fmt.Errorf("read the ring: %w", err)
	}
	if err := doc.Validate(); err != nil {
		return nil, fmt.Errorf("read the ring: %w", err)
	}
	first, err := publicationOf(doc, "", &publication{})
	if err != nil {
		return nil, fmt.Errorf("read the ring: %w", err)
	}
	p := &published{path: path}
	p.now.Store(first)
	return p, nil
}

// savedDocument is the content of the ring's file. A document with a format is in Later. Releases
// without formats then find an invalid document, refuse to start, and show its Cluster.
type savedDocument struct {
	agree.Document
	Later *agree.Document `json:"later,omitempty"`
}

func saveDocument(path string, doc agree.Document) error {
	if doc.Format == 0 {
		return statefile.Save(path, doc)
	}
	notice := agree.Document{Number: doc.Number, Cluster: "runs a later release of Parlor: start this node with that release"}
	return statefile.Save(path, savedDocument{Document: notice, Later: &doc})
}

// loadDocument returns a document that is not formed if there is no file.
func loadDocument(path string) (agree.Document, error) {
	var saved savedDocument
	if err := statefile.Load(path, &saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return agree.Document{}, err
	}
	if saved.Later != nil {
		return *saved.Later, nil
	}
	return saved.Document, nil
}

// document returns the last published document. It is not formed if there is none.
func (p *published) document() agree.Document { return p.now.Load().doc }

// put publishes the document, unless it is older than the last one, and the name of the leader.
// Only one call may run at a time.
func (p *published) put(doc agree.Document, leader string) (bool, error) {
	before := p.now.Load()
	if doc.Number <= before.doc.Number {
		doc = before.doc
	}
	if doc.Number == before.doc.Number && leader == before.leader {
		return false, nil
	}
	next, err := publicationOf(doc, leader, before)
	if err != nil {
		return false, err
	}
	if doc.Number > before.doc.Number {
		if err := saveDocument(p.path, doc); err != nil {
			return false, err
		}
	}
	p.now.Store(next)
	close(before.changed)
	return true, nil
}

func publicationOf(doc agree.Document, leader string, before *publication) (*publication, error) {
	next := &publication{doc: doc, leader: leader, changed: make(chan struct{})}
	if !doc.Formed() {
		return next, nil
	}
	v := &View{
		Cluster: doc.Cluster, Leader: leader, Replicas: doc.Replicas, History: doc.History, Format: doc.Format,
		Handover: map[string]bool{},
	}
	var rings []*Ring
	for _, r := range slices.Concat(doc.Waiting, doc.Rings) {
		ring, err := ringOf(r, doc.ReplicasOf(r))
		if err != nil {
			return nil, err
		}
		rings = append(rings, before.reuse(ring))
	}
	v.Waiting, v.Rings = rings[:len(doc.Waiting)], rings[len(doc.Waiting):]
	next.unseen = sync.OnceValue(func() float64 { return v.unseenShare(func([]string) bool { return true }) })
	last := doc.Last()
	for _, m := range last.Members {
		v.Handover[m.Name] = doc.Done[m.Name].Version >= last.Version
	}
	next.view = v
	return next, nil
}

// reuse returns the published ring that is equal to r, or r if there is none. So users of a View can
// compare rings by their addresses.
func (p *publication) reuse(r *Ring) *Ring {
	if p.view == nil {
		return r
	}
	for _, known := range slices.Concat(p.view.Waiting, p.view.Rings) {
		if known.version == r.version && reflect.DeepEqual(known, r) {
			return known
		}
	}
	return r
}

func ringOf(r agree.Ring, replicas int) (*Ring, error) {
	var members []Member
	for _, m := range r.Members {
		members = append(members, Member{
			Name: m.Name, Address: m.Actors, Roles: rolesOf(m), Life: m.Life, State: State(m.State), Lost: m.Lost,
			Zone: m.Zone, standing: m.Standing,
		})
	}
	return Ring{version: r.Version, replicas: replicas, vacant: r.Vacant, settled: r.Settled}.with(members)
}

// View returns the current view of this node, or nil before the first ring is known. It never
// blocks.
func (c *Cluster) View() *View { return c.published.now.Load().view }

// Watch returns the current view, which is nil before the first one, and a channel that is closed
// when there is a newer one. It never blocks.
func (c *Cluster) Watch() (*View, <-chan struct{}) {
	p := c.published.now.Load()
	return p.view, p.changed
}

// pollEvery is how often publish checks the news from other nodes, for which there is no channel.
const pollEvery = 200 * time.Millisecond

// publish publishes each new document.
func (c *Cluster) publish(ctx context.Context) {
	for {
		doc, changed := c.node.Document()
		if !c.publishOne(c.contact.newest(doc)) {
			return
		}
		select {
		case <-changed:
		case <-c.node.LeaderChanges():
		case <-tick.Next(pollEvery):
		case <-ctx.Done():
			return
		}
	}
}

// publishOne publishes the document. It reports false if the node has to stop.
func (c *Cluster) publishOne(doc agree.Document) bool {
	if doc.Formed() {
		// After a start, Raft repeats old documents, whose settings say nothing about the present.
		current := c.contact.isConfirmed() && doc.Number >= c.published.document().Number
		if err := c.checkSettings(doc, current); err != nil {
			c.fail(err)
			return false
		}
		if err := c.joinCluster(doc.Cluster); err != nil {
			c.fail(err)
			return false
		}
	}
	before := c.published.now.Load()
	news, err := c.published.put(doc, c.contact.leader())
	if err != nil {
		c.fail(fmt.Errorf("this node can't store the ring: %w", err))
		return false
	}
	if !news {
		return true
	}
	now := c.published.now.Load()
	if now.leader != before.leader && now.leader != "" {
		c.metrics.leaders.Inc()
		c.log.Info("the cluster has a new leader", "leader", now.leader)
	}
	if now.doc.Formed() && (!before.doc.Formed() || now.doc.Last().Version != before.doc.Last().Version) {
		c.log.Info("the members of the cluster changed", "ring", now.doc.Last().Version, "members", names(now.doc.Last()))
	}
	if len(now.doc.Rings) == 1 && len(now.doc.Waiting) == 0 && len(before.doc.Rings)+len(before.doc.Waiting) > 1 {
		c.log.Info("all rooms are handed over", "ring", now.doc.Last().Version)
	}
	c.updateDirectory()
	c.changed()
	return true
}

// joinCluster records that the node belongs to the cluster.
func (c *Cluster) joinCluster(cluster string) error {
	if c.record.Cluster() == cluster {
		return nil
	}
	ok, err := c.record.Join(cluster)
	if err != nil {
		return err
	}
	if !ok {
		return fmt.Errorf("this node belongs to cluster %s, but got a message from cluster %s", c.record.Cluster(), cluster)
	}
	c.updateMeta()
	return nil
}

func names(r agree.Ring) []string {
	var all []string
	for _, m := range r.Members {
		name := m.Name
		if m.State != agree.Full {
			name += " (" + string(m.State) + ")"
		}
		all = append(all, name)
	}
	return all
}

const sameUntilUpgraded = "all nodes need the same until all of them have run this release together"

// checkSettings returns an error if the node's settings or its release don't fit its cluster. It
// compares the settings only with a current document.
func (c *Cluster) checkSettings(doc agree.Document, current bool) error {
	switch {
	case !doc.Formed():
		return nil
	case doc.Format > agree.Format:
		return errors.New("the cluster runs a later release of Parlor: start this node with that release")
	case current && doc.Format == 0 && doc.Replicas != c.cfg.Replicas:
		return fmt.Errorf("this node is set to %d replicas, and its cluster to %d: %s", c.cfg.Replicas, doc.Replicas, sameUntilUpgraded)
	case current && doc.Format == 0 && doc.History != c.cfg.History:
		return fmt.Errorf("this node is set to a history of %d, and its cluster to %d: %s", c.cfg.History, doc.History, sameUntilUpgraded)
	case c.record.Cluster() != "" && c.record.Cluster() != doc.Cluster:
		return fmt.Errorf("this node belongs to cluster %s, but its ring to cluster %s", c.record.Cluster(), doc.Cluster)
	}
	return nil
}
