package cluster

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Credentials are this node's certificate and the authority that it trusts. They may be used from
// any goroutine.
type Credentials interface {
	// Server returns the configuration for accepting connections. It requires a client
	// certificate from the same authority.
	Server() *tls.Config
	// Client returns the configuration for connecting to the peer with that name. If the name
	// is empty, because it is not known yet, the certificate of any node is accepted.
	Client(peer string) *tls.Config
}

// Config configures this node's part of the cluster.
type Config struct {
	Node        string // name, unique in the cluster
	Life        uint64 // incarnation of its store; it changes when the disk may have lost data
	Incarnation uint64 // of the process; always unique, and higher for later processes
	Stored      bool   // whether its store has rooms, with which a new cluster then begins

	// Bind is the host:port of gossip. Raft and control use the next port. The port after that
	// is for the connections between rooms, which the caller opens.
	Bind      string
	Advertise string   // host or host:port of gossip that other nodes use for this node; empty: Bind
	Join      []string // host:port of gossip at other nodes
	Expect    int      // number of nodes with which a new cluster begins, 1..64; zero: 1

	Roles []Role
	Zone  string // nodes that may fail together have the same one; empty: it fails alone

	// A new cluster needs the same Replicas and History on all nodes. Later, it adopts a value when
	// all nodes with rooms are set to it.
	Replicas int // replicas of a room, 1..7; zero: 3
	History  int // messages that a room keeps

	// Space returns the space on the disk of the store. Nil: there is always enough.
	Space func() (Space, error)
	// Hangs returns for how long a write of the store has been waiting for the disk. It must not
	// block, and may be nil.
	Hangs func() time.Duration

	Dir  string      // data directory; created if missing
	Name string      // name of the cluster; nodes with another one are ignored; empty: parlor
	Keys [][]byte    // keys that encrypt gossip; the first one encrypts, all decrypt; none: plain text
	TLS  Credentials // nil: Raft and control use plain text
	HTTP string      // address for clients, shown to operators

	// DeadAfter is how long gossip has to report a node as dead before the ring changes.
	// Zero: 1 s.
	DeadAfter time.Duration
	// GoneAfter is how long a removed node has to be away before other nodes copy its rooms.
	// Zero: 10 min.
	GoneAfter time.Duration

	Logger     *slog.Logger          // nil: none
	Registerer prometheus.Registerer // nil: no metrics
}

// Limits of a Config.
const (
	MaxExpect   = 64
	MaxReplicas = 7
	MaxJoin     = 64
	MaxZone     = 63    // bytes, as a label of Kubernetes
	MaxPort     = 65533 // of Bind: two ports follow it
)

// DefaultConfig returns the default settings. The caller adds the name and addresses of the node.
func DefaultConfig() Config {
	return Config{
		Expect:    1,
		Roles:     []Role{RoleFront, RoleRoom},
		Replicas:  3,
		History:   10,
		Name:      "parlor",
		DeadAfter: time.Second,
		GoneAfter: 10 * time.Minute,
	}
}

// withDefaults replaces zero values by the defaults.
func (c Config) withDefaults() Config {
	d := DefaultConfig()
	c.Expect = cmp.Or(c.Expect, d.Expect)
	c.Replicas = cmp.Or(c.Replicas, d.Replicas)
	c.Name = cmp.Or(c.Name, d.Name)
	c.DeadAfter = cmp.Or(c.DeadAfter, d.DeadAfter)
	c.GoneAfter = cmp.Or(c.GoneAfter, d.GoneAfter)
	if len(c.Roles) == 0 {
		c.Roles = d.Roles
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

// Validate returns all mistakes in the settings, joined.
func (c Config) Validate() error {
	var errs []error
	check := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.Node == "" || len(c.Node) > 128, "node %q: between 1 and 128 bytes", c.Node)
	check(c.Incarnation == 0, "incarnation 0: every process needs its own")
	check(c.Expect < 0 || c.Expect > MaxExpect, "expect %d: between 1 and %d", c.Expect, MaxExpect)
	check(c.Replicas < 0 || c.Replicas > MaxReplicas, "replicas %d: between 1 and %d", c.Replicas, MaxReplicas)
	check(c.History < 0 || c.History > 1<<16-1, "history %d: between 0 and %d", c.History, 1<<16-1)
	check(len(c.Zone) > MaxZone, "zone %q: at most %d bytes", c.Zone, MaxZone)
	check(c.Dir == "", "dir is empty")
	check(c.DeadAfter < 0, "dead after %v", c.DeadAfter)
	check(c.GoneAfter < 0, "gone after %v", c.GoneAfter)
	for _, r := range c.Roles {
		check(r != RoleFront && r != RoleRoom, "role %q: front or room", r)
	}
	if _, port, err := splitAddress(c.Bind); err != nil {
		errs = append(errs, fmt.Errorf("bind: %w", err))
	} else {
		check(port < 1 || port > MaxPort, "bind %s: port between 1 and %d", c.Bind, MaxPort)
	}
	check(len(c.Join) > MaxJoin, "join: %d addresses, at most %d", len(c.Join), MaxJoin)
	for _, j := range c.Join {
		if _, _, err := splitAddress(j); err != nil {
			errs = append(errs, fmt.Errorf("join: %w", err))
		}
	}
	return errors.Join(errs...)
}

func splitAddress(hostport string) (host string, port int, err error) {
	host, p, err := net.SplitHostPort(hostport)
	if err != nil {
		return "", 0, err
	}
	n, err := strconv.ParseUint(p, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %s: the port is not a number", hostport)
	}
	return host, int(n), nil
}
