package cluster

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/gossip"
)

// hosts has the addresses of this node. Host names are resolved only once, so that all ports have
// the same IP address.
type hosts struct {
	gossip     string // host:port to listen on
	control    string // the same with the next port
	actors     string // the same with the port after that
	advertised string // host:port of gossip for other nodes; empty if it is the same
	ports      struct{ control, actors uint16 }
}

// lookupTimeout is the timeout for resolving the names in Config.Bind and Config.Advertise.
const lookupTimeout = 3 * time.Second

func findHosts(ctx context.Context, cfg Config) (hosts, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	var h hosts
	host, port, err := lookUp(ctx, cfg.Bind)
	if err != nil {
		return h, fmt.Errorf("bind: %w", err)
	}
	h.gossip, h.control, h.actors = join(host, port), join(host, port+1), join(host, port+2)
	if cfg.Advertise != "" {
		address := cfg.Advertise
		if _, _, err := splitAddress(address); err != nil {
			address = join(address, port)
		}
		if host, port, err = lookUp(ctx, address); err != nil {
			return h, fmt.Errorf("advertise: %w", err)
		}
		h.advertised = join(host, port)
	}
	h.ports.control, h.ports.actors = uint16(port+1), uint16(port+2)
	return h, nil
}

// lookUp returns the first IP address of the host, and the port. An empty host stays empty.
func lookUp(ctx context.Context, address string) (host string, port int, err error) {
	if host, port, err = splitAddress(address); host == "" || err != nil {
		return host, port, err
	}
	found, err := gossip.Resolve(ctx, address)
	if err != nil {
		return "", 0, err
	}
	return splitAddress(found[0])
}

func join(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// Actors returns the address where this node has to listen for connections between rooms, and the
// address that other nodes use. Both are host:port with an IP address.
func (c *Cluster) Actors() (listen, advertised string) {
	host, _, _ := splitAddress(c.gossip.Address())
	return c.hosts.actors, join(host, int(c.hosts.ports.actors))
}

// meta returns this node's metadata for gossip.
func (c *Cluster) meta() gossip.Meta {
	tally := c.tally()
	m := gossip.Meta{
		Cluster:  c.record.Cluster(),
		Life:     c.cfg.Life,
		Raft:     c.node.Store(),
		Port:     c.hosts.ports.control,
		Actors:   c.hosts.ports.actors,
		Expect:   uint8(c.cfg.Expect),
		Replicas: uint8(c.cfg.Replicas),
		History:  uint16(c.cfg.History),
		Leaving:  c.leaving.Load(),
		Started:  c.cfg.Incarnation,
		HTTP:     c.cfg.HTTP,
		Trouble:  c.Trouble(),
		Stored:   c.cfg.Stored,
		Format:   agree.Format,
		Zone:     c.cfg.Zone,
		Slow:     c.slow.Load(),
		Strained: c.strained.Load(),
		Waiting:  uint64(tally.waiting()),
		Owned:    uint64(tally.Owned),
	}
	for _, r := range c.cfg.Roles {
		switch r {
		case RoleFront:
			m.Roles |= gossip.RoleFront
		case RoleRoom:
			m.Roles |= gossip.RoleRoom
		}
	}
	return m
}

// updateMeta sends changed metadata to the other nodes.
func (c *Cluster) updateMeta() {
	c.updating.Lock()
	defer c.updating.Unlock()
	if err := c.gossip.SetMeta(c.meta()); err != nil && c.ctx.Err() == nil {
		c.log.Error("can't send this node's metadata to the others", "error", err)
	}
}

// controlAt returns the address of a peer's Raft and control.
func controlAt(p gossip.Peer) string { return at(p, p.Meta.Port) }

// actorsAt returns a peer's address for connections between rooms.
func actorsAt(p gossip.Peer) string { return at(p, p.Meta.Actors) }

func at(p gossip.Peer, port uint16) string { return join(p.Host, int(port)) }

// nodeInfo returns a peer in the form of package agree.
func nodeInfo(p gossip.Peer) agree.NodeInfo {
	return agree.NodeInfo{
		Life:     p.Meta.Life,
		Raft:     p.Meta.Raft,
		Control:  controlAt(p),
		Actors:   actorsAt(p),
		Front:    p.Meta.Roles.Has(gossip.RoleFront),
		Room:     p.Meta.Roles.Has(gossip.RoleRoom),
		Leaving:  p.Meta.Leaving,
		Format:   int(p.Meta.Format),
		Zone:     p.Meta.Zone,
		Replicas: int(p.Meta.Replicas),
		History:  int(p.Meta.History),
	}
}

// SetTrouble says in a few words why this node can't own rooms at the moment. An empty text means
// that it can. Meanwhile other nodes own its rooms, and lead, as long as most nodes with rooms
// work. It does not block.
func (c *Cluster) SetTrouble(why string) {
	if why == c.Trouble() {
		return
	}
	c.trouble.Store(&why)
	c.updateMeta()
	wake(c.leader.wake)
}

// Trouble returns the last text of SetTrouble.
func (c *Cluster) Trouble() string {
	if why := c.trouble.Load(); why != nil {
		return *why
	}
	return ""
}

// Hangs returns how long Raft has been waiting for a write to the disk, or 0. It never blocks.
func (c *Cluster) Hangs() time.Duration { return c.node.Hangs() }
