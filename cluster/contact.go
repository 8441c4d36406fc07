package cluster

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// leaderContact knows whether this node has contact with the leader, directly or through other nodes.
// It may be used from any goroutine.
type leaderContact struct {
	// Static after Open.
	self      string
	log       *slog.Logger
	node      *agree.Node
	net       *network
	tracker   *tracker
	published *published
	confirmed chan struct{} // closed when a leader has confirmed the view

	relayed atomic.Pointer[relayedNews] // the latest news from other nodes about the leader; may be nil
}

// isConfirmed reports whether a leader has confirmed the view since the start.
func (c *leaderContact) isConfirmed() bool { return isClosed(c.confirmed) }

// confirmEvery is how often a node asks which document is the newest.
const confirmEvery = 50 * time.Millisecond

// confirm waits until this node has published a document that was the leader's newest at some
// moment after the start.
func (c *leaderContact) confirm(ctx context.Context) {
	var target uint64
	for pause(ctx, time.After(confirmEvery)) {
		if target == 0 {
			target = c.leaderDocument()
		}
		if relayed := c.relayed.Load(); target == 0 && relayed != nil {
			target = relayed.Agreed
		}
		if target != 0 && c.published.document().Number >= target {
			close(c.confirmed)
			return
		}
	}
}

// leaderDocument returns the number of the leader's newest document, or zero if there is no
// confirmed leader.
func (c *leaderContact) leaderDocument() uint64 {
	leader := c.node.Leader()
	if leader == "" {
		return 0
	}
	if leader == c.self {
		if c.node.Barrier() != nil {
			return 0
		}
		doc, _ := c.node.Document()
		return doc.Number
	}
	if s, err := c.net.statusOf(leader); err == nil && s.Leading {
		return s.Document
	}
	return 0
}

// contactTimeout is the maximum age of the last message from a leader for Quorate.
const contactTimeout = time.Second

const (
	askOthersEvery  = 200 * time.Millisecond // how often a node without a leader asks others
	askOthersAtOnce = 3                      // how many nodes it asks at a time
)

// news is what a node tells another one that has no contact with the leader.
type news struct {
	Leader   string          `json:"leader"`             // may be empty
	Agreed   uint64          `json:"agreed"`             // number of the leader's newest document
	Document *agree.Document `json:"document,omitempty"` // nil if the other node has it already
}

// relayedNews is the latest news from another node.
type relayedNews struct {
	at time.Time
	news
}

// fresh reports whether the news is recent enough to count as contact with the leader.
func (h *relayedNews) fresh() bool { return h != nil && time.Since(h.at) < contactTimeout }

// inContact reports whether this node had contact with a leader lately, directly or through another
// node.
func (c *leaderContact) inContact() bool {
	return c.node.InContact(contactTimeout) || c.relayed.Load().fresh()
}

// leader returns the name of the leader, from this node or from news.
func (c *leaderContact) leader() string {
	if leader := c.node.Leader(); leader != "" {
		return leader
	}
	if relayed := c.relayed.Load(); relayed.fresh() {
		return relayed.Leader
	}
	return ""
}

// askOthers asks other nodes for news while this one has no contact with the leader. So a node
// still knows the ring if only its connection to the leader is broken.
func (c *leaderContact) askOthers(ctx context.Context) {
	next := 0
	for pause(ctx, tick.Next(askOthersEvery)) {
		if c.node.InContact(contactTimeout) {
			continue
		}
		peers := c.tracker.peers()
		for range min(askOthersAtOnce, len(peers)) {
			next++
			if c.askOne(peers[next%len(peers)].Name) {
				next-- // ask the same node next time
				break
			}
		}
	}
}

// askOne asks a node for news, and reports whether that node has contact with a leader.
func (c *leaderContact) askOne(node string) bool {
	if node == c.self {
		return false
	}
	var n news
	err := c.net.call(node, askNews, c.published.document().Number, &n)
	if err != nil || n.Agreed == 0 || n.Document != nil && n.Document.Validate() != nil {
		return false
	}
	if before := c.relayed.Load(); n.Document == nil && before != nil {
		n.Document = before.Document // this node may not have published it yet
	}
	c.relayed.Store(&relayedNews{at: time.Now(), news: n})
	if c.unreachableLeader() == n.Leader && n.Leader != "" {
		at, _ := c.net.controlOf(n.Leader)
		c.log.Warn("this node has no connection to the leader, and gets the ring from other nodes; look for a firewall between the two",
			"peer", n.Leader, "address", at)
	}
	return true
}

// unreachableLeader returns the leader if other nodes have contact with it and this one has had none
// for a while, else "".
func (c *leaderContact) unreachableLeader() string {
	if time.Since(c.tracker.began) < outOfContact {
		return "" // the leader may not know this node yet
	}
	if self, _ := c.tracker.peer(c.self); self.Meta.Trouble != "" {
		return "" // the leader leaves such a node out
	}
	if relayed := c.relayed.Load(); relayed.fresh() && !c.node.InContact(outOfContact) {
		return relayed.Leader
	}
	return ""
}

// answerNews sends the newest document to another node. A document is always agreed by a majority,
// so any node may pass it on.
func (c *leaderContact) answerNews(_ string, known uint64) (any, error) {
	n := news{Leader: c.node.Leader(), Agreed: c.leaderDocument()}
	if doc := c.published.document(); doc.Number > known {
		n.Document = &doc
	}
	return n, nil
}

// newest returns the newer one of this document and that in the latest news.
func (c *leaderContact) newest(doc agree.Document) agree.Document {
	if relayed := c.relayed.Load(); relayed != nil && relayed.Document != nil && relayed.Document.Number > doc.Number {
		return *relayed.Document
	}
	return doc
}
