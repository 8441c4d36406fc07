package form

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/internal/statefile"
)

// Proposal is a proposed cluster.
type Proposal struct {
	Cluster  string         `json:"cluster"` // its id
	Proposer string         `json:"proposer"`
	Members  []agree.Member `json:"members"` // sorted by name, including the proposer
	Expect   int            `json:"expect"`
	Replicas int            `json:"replicas"`
	History  int            `json:"history"`
}

// newID returns a random id for a cluster.
func newID() string {
	var b [8]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}

// state is the content of a Record's file.
type state struct {
	Node     string    `json:"node"`
	Cluster  string    `json:"cluster,omitempty"`
	Accepted *Proposal `json:"held,omitempty"`
}

// Record stores which cluster a node belongs to, and which proposal it has accepted. Methods that
// change it return when the change is on the disk. It is safe for concurrent use.
type Record struct {
	path string // Static after construction.

	mu  sync.Mutex
	now state // guarded by mu
}

// ErrOtherNode reports a record of another node.
var ErrOtherNode = errors.New("the data belongs to another node")

// OpenRecord reads the record from the file, or starts a new one.
func OpenRecord(path, node string) (*Record, error) {
	r := &Record{path: path, now: state{Node: node}}
	err := statefile.Load(path, &r.now)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open record: %w", err)
	}
	if r.now.Node != node {
		return nil, fmt.Errorf("open record: this node is %q, and the data is from %q: %w", node, r.now.Node, ErrOtherNode)
	}
	return r, nil
}

// Cluster returns the id of the node's cluster, or "".
func (r *Record) Cluster() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now.Cluster
}

// Accepted returns the proposal that the node has accepted, or nil. It remains after the cluster
// exists. The caller must not change it.
func (r *Record) Accepted() *Proposal {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now.Accepted
}

// Accept accepts the proposal. It reports false if the node has accepted another one, or belongs to
// a cluster.
func (r *Record) Accept(p Proposal) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.now.Accepted != nil:
		return r.now.Accepted.Cluster == p.Cluster, nil
	case r.now.Cluster != "":
		return false, nil
	}
	next := r.now
	next.Accepted = &p
	return true, r.saveLocked(next)
}

// Release drops a proposal that can't succeed any more. It reports false if the node already
// belongs to that cluster.
func (r *Record) Release(cluster string) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.now.Accepted == nil || r.now.Accepted.Cluster != cluster {
		return true, nil
	}
	if r.now.Cluster == cluster {
		return false, nil
	}
	next := r.now
	next.Accepted = nil
	return true, r.saveLocked(next)
}

// Join makes the node a member of the cluster, permanently. It reports false if the node belongs to
// another cluster, or has accepted another proposal.
func (r *Record) Join(cluster string) (bool, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.now.Cluster != "":
		return r.now.Cluster == cluster, nil
	case r.now.Accepted != nil && r.now.Accepted.Cluster != cluster:
		return false, nil
	}
	next := r.now
	next.Cluster = cluster
	return true, r.saveLocked(next)
}

// Pending reports whether a proposal of this node can still succeed. The proposer saves it before
// it asks the first member, and until it gives up.
func (r *Record) Pending(cluster string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now.Cluster == cluster || r.now.Accepted != nil && r.now.Accepted.Cluster == cluster
}

func (r *Record) saveLocked(next state) error {
	if err := statefile.Save(r.path, next); err != nil {
		return fmt.Errorf("save record: %w", err)
	}
	r.now = next
	return nil
}
