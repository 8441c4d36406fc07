package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/cluster/gossip"
	"github.com/parlor-sse/parlor/cluster/internal/statefile"
)

// Past describes the former cluster of a stopped node.
type Past struct {
	Node string // name of the node
	View *View  // the last view of the node; nil if it had none
}

// ReadPast reads the files in Config.Dir of a stopped node. It returns nil if the node was never
// part of a cluster.
func ReadPast(dir string) (*Past, error) {
	dir = filepath.Join(dir, folder)
	var record struct {
		Node string `json:"node"`
	}
	err := statefile.Load(filepath.Join(dir, recordFile), &record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the node's cluster: %w", err)
	}
	known, err := openPublished(filepath.Join(dir, ringFile))
	if err != nil {
		return nil, err
	}
	return &Past{Node: record.Node, View: known.now.Load().view}, nil
}

// Others returns the names of the other nodes, which may have continued without this one, sorted.
// It works on a nil Past.
func (p *Past) Others() []string {
	if p == nil || p.View == nil {
		return nil
	}
	var names []string
	for _, r := range p.View.Rings {
		for _, m := range r.Members() {
			if m.Name != p.Node {
				names = append(names, m.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Detach removes a stopped node from its cluster. At the next start it forms a new cluster, or
// joins another one. The old files are moved to another folder, whose path is returned; it is empty
// if there were none.
func Detach(dir string) (string, error) {
	from := filepath.Join(dir, folder)
	to := from + "-until-" + time.Now().UTC().Format("20060102T150405.000")
	err := os.Rename(from, to)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("remove the node from its cluster: %w", err)
	}
	return to, nil
}

// past returns the last known addresses of the other members, so that the node finds them even if
// Config.Join is out of date.
func (c *Cluster) past() []gossip.Peer {
	doc := c.published.document()
	if !doc.Formed() {
		return nil
	}
	var peers []gossip.Peer
	for _, m := range doc.Last().Members {
		if host, port, err := splitAddress(m.Control); err == nil && m.Name != c.cfg.Node {
			peers = append(peers, gossip.Peer{Name: m.Name, Host: host, Port: port - 1}) // see findHosts: control uses the port after gossip
		}
	}
	return peers
}
