package serve

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/remoting"
	"github.com/parlor-sse/parlor/persistence"
)

// handOverTimeout is how long a stopping node waits for others to take its rooms. They have the
// rooms' data already.
const handOverTimeout = 15 * time.Second

// openCluster joins the cluster. It does not wait for a ring: until then the node answers requests,
// and says that it is not ready.
func (n *Node) openCluster(ctx context.Context) error {
	c := n.cfg
	if c.cluster == "" {
		return n.checkFormerCluster()
	}
	cfg := cluster.DefaultConfig()
	cfg.Node, cfg.Life, cfg.Incarnation = c.node, n.store.Life().Epoch, n.incarnation
	err := n.store.Rooms(persistence.RoomKey{}, func(persistence.RoomKey, persistence.Position) bool {
		cfg.Stored = true
		return false
	})
	if err != nil {
		return err
	}
	cfg.Bind, cfg.Advertise, cfg.Join, cfg.Expect, cfg.Name = c.cluster, c.advertise, c.join, c.expect, c.clusterName
	cfg.Roles = nil
	for _, r := range c.roles {
		cfg.Roles = append(cfg.Roles, cluster.Role(r))
	}
	cfg.Replicas, cfg.History, cfg.DeadAfter = c.replicas, c.history, c.deadAfter
	cfg.Zone, cfg.GoneAfter = c.zone, c.replaceAfter
	cfg.Space, cfg.Hangs = n.space, n.committing
	cfg.Dir, cfg.Keys, cfg.HTTP = c.data, c.gossipKeys, n.Addr().String()
	if c.identity != nil {
		cfg.TLS = c.identity
	}
	cfg.Logger, cfg.Registerer = n.log, n.registry
	opened, err := openWhenResolved(ctx, cfg)
	if err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	n.cluster = opened
	n.onClose(func() {
		if err := opened.Close(); err != nil {
			n.log.Warn("cluster not closed cleanly", "err", err)
		}
	})
	return nil
}

// slowness says in a few words that this node has stepped aside because it is slow, or returns "".
func (n *Node) slowness() string {
	if n.cluster == nil {
		return ""
	}
	return n.cluster.Slow()
}

// space returns the space on the disk of the store.
func (n *Node) space() (cluster.Space, error) {
	free, total, err := n.store.Space()
	return cluster.Space{Used: n.store.Used(), Free: free, Total: total}, err
}

// zone checks the name of a zone. It may be empty, because that is what a missing label of Kubernetes gives.
func zone(value string) (string, error) {
	if len(value) > cluster.MaxZone || notInName.MatchString(value) {
		return "", fmt.Errorf("%q is not the name of a zone: use up to %d of A-Z a-z 0-9 . _ -", value, cluster.MaxZone)
	}
	return value, nil
}

// checkFormerCluster refuses to run a former member of a cluster as a single node. The other
// members may have accepted messages since then, with ids that this node would use again.
func (n *Node) checkFormerCluster() error {
	past, err := cluster.ReadPast(n.cfg.data)
	if err != nil {
		return err
	}
	if others := past.Others(); len(others) > 0 {
		return refuse("data", "%[1]s belongs to node %[2]s of a cluster with %[3]s, which may have accepted messages since then: set --cluster, as before. If these nodes never run again, use parlor recover --data %[1]s to run this node alone",
			n.cfg.data, past.Node, strings.Join(others, ", "))
	}
	return nil
}

// resolveInterval is the time before an unknown host name is looked up again.
const resolveInterval = time.Second

// openWhenResolved opens the cluster as soon as the host names in this node's own addresses are
// known. Where containers start, that may take a moment.
func openWhenResolved(ctx context.Context, cfg cluster.Config) (*cluster.Cluster, error) {
	for {
		opened, err := cluster.Open(cfg)
		var unknown *net.DNSError
		if !errors.As(err, &unknown) {
			return opened, err
		}
		cfg.Logger.Warn("waiting for DNS: this node's own name in --cluster or --advertise has no address yet", "name", unknown.Name, "err", err)
		select {
		case <-time.After(resolveInterval):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// remote returns the configuration of the connections for rooms.
func (n *Node) remote() *remoting.Config {
	listen, advertised := n.cluster.Actors()
	cfg := &remoting.Config{
		Bind: listen, Advertise: advertised,
		MaxWaiting: n.memory.peer,
		Logger:     n.log, Registerer: n.registry,
	}
	if id := n.cfg.identity; id != nil {
		cfg.Server = id.Server()
		cfg.Client = id.Client
	}
	return cfg
}

// clusterFailed yields an error if the node must stop because of its cluster.
func (n *Node) clusterFailed() <-chan error {
	if n.cluster == nil {
		return nil
	}
	return n.cluster.Failed()
}

// handOver lets other nodes take this node's rooms.
func (n *Node) handOver() {
	if n.cluster == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), handOverTimeout)
	defer cancel()
	begin := time.Now()
	switch err := n.cluster.Leave(ctx); {
	case errors.Is(err, cluster.ErrLastHolder):
		n.log.Info("no other node takes the rooms, because this is the last node or the others are stopping too")
		return
	case err != nil:
		n.log.Warn("rooms not handed over; other nodes take them when this node has stopped", "err", err)
		return
	}
	n.log.Info("rooms handed over", "after", time.Since(begin).Round(time.Millisecond))
}
