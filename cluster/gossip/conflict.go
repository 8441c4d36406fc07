package gossip

import (
	"cmp"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	// duplicateTimeout is when this node believes reports about a duplicate that does not answer. After a
	// restart at another address, the others report the previous process until they notice its end.
	duplicateTimeout = 10 * time.Second

	duplicatePings  = 3
	duplicateRecent = time.Second     // after a report, contact the seeds more often
	duplicatePause  = 5 * time.Second // after a pause without reports, duplicateTimeout starts again
)

// ConflictError reports that another node uses this node's name.
type ConflictError struct {
	Name    string
	Address string // host:port of the other node
}

// Error returns a sentence for operators.
func (e *ConflictError) Error() string {
	return fmt.Sprintf("the node name %q is already in use by the node at %s, which started earlier: give this node another name",
		e.Name, e.Address)
}

// duplicate is another node that uses this node's name and started earlier. It is safe for concurrent
// use.
type duplicate struct {
	// Static after construction.
	seen     chan struct{} // has a token after a report about the duplicate
	conflict chan error    // gets at most one error

	mu      sync.Mutex
	address string    // guarded by mu; from the latest report
	since   time.Time // guarded by mu; time of the first report after a pause
	last    time.Time // guarded by mu; time of the latest report
	won     bool      // guarded by mu; this node must stop
}

func newDuplicate() *duplicate {
	return &duplicate{seen: make(chan struct{}, 1), conflict: make(chan error, 1)}
}

// report records that other nodes have seen the duplicate at this address.
func (r *duplicate) report(address string, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if now.Sub(r.last) > duplicatePause {
		r.since = now
	}
	r.address, r.last = address, now
	signal(r.seen)
}

// latest returns the duplicate's address, and whether it was reported for so long that it must be
// alive.
func (r *duplicate) latest() (address string, alive bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.address, r.last.Sub(r.since) >= duplicateTimeout
}

// recent reports whether there was a report just now.
func (r *duplicate) recent(now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return now.Sub(r.last) < duplicateRecent
}

// win gives the name to the duplicate.
func (r *duplicate) win(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.won {
		r.won = true
		r.conflict <- err
	}
}

// hasWon reports whether the duplicate has the name.
func (r *duplicate) hasWon() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.won
}

// nameConflict handles a report that another node uses this node's name. The later of the two must stop.
// It is called while memberlist holds its locks.
func (g *Gossip) nameConflict(other *memberlist.Node) {
	g.metrics.conflicts.Inc()
	address := other.Address()
	m, _ := DecodeMeta(other.Meta) // without metadata, the other node counts as the earlier one
	if startedFirst(g.meta().Started, g.address, m.Started, address) {
		g.lines.write(slog.LevelWarn, "another node uses the name of this one, and is refused because it started later", address, "name", g.cfg.Name)
		return
	}
	g.duplicate.report(address, time.Now())
}

// startedFirst reports whether the first of two nodes started earlier. Both nodes come to the same
// conclusion, so exactly one of them stays.
func startedFirst(started uint64, address string, otherStarted uint64, otherAddress string) bool {
	return cmp.Or(cmp.Compare(started, otherStarted), cmp.Compare(address, otherAddress)) < 0
}

// checkDuplicate checks after each report whether the duplicate is alive.
func (g *Gossip) checkDuplicate() {
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-g.duplicate.seen:
		}
		address, alive := g.duplicate.latest()
		if alive || g.answers(address) {
			g.duplicate.win(&ConflictError{Name: g.cfg.Name, Address: address})
			return
		}
		g.lines.write(slog.LevelInfo, "another node with the name of this one does not answer: waiting until it counts as dead", address)
	}
}

// answers reports whether a node with this node's name answers at the address.
func (g *Gossip) answers(address string) bool {
	to, err := net.ResolveUDPAddr("udp", address)
	if err != nil {
		return false
	}
	for range duplicatePings {
		if g.ctx.Err() != nil {
			return false
		}
		if _, err := g.list.Ping(g.cfg.Name, to); err == nil {
			return true
		}
	}
	return false
}
