package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
)

// Limits of a Config.
const (
	MaxName  = 128 // bytes of a node's name
	MaxSeeds = 64  // addresses in Join
	MaxKeys  = 16  // keys in use
)

// Config configures a Gossip. Name, Bind, Meta.Started and Logger are required.
type Config struct {
	Name      string   // unique name of this node; printable, at most MaxName bytes
	Bind      string   // host:port for UDP and TCP; port 0 for any free one
	Advertise string   // host:port at which others reach this node; empty for Bind, port 0 for that of Bind
	Join      []string // seeds: host:port of other nodes; at most MaxSeeds
	Past      []Peer   // names and addresses of peers from before a restart, which are used as seeds until they are seen
	Label     string   // name of the cluster; packets with another one are dropped; at most 255 bytes
	Keys      [][]byte // 16, 24 or 32 bytes each; the first encrypts, all decrypt; none for plain gossip
	Meta      Meta     // what this node says about itself until SetMeta

	// Admit checks each message about a peer. Its error, one sentence, refuses the peer. A peer
	// that was already accepted stays until it dies, but its new metadata is ignored. Admit is
	// called while memberlist holds its locks, so it must not block. It may call the methods Peers,
	// Gone and SetMeta of Gossip. Nil accepts all peers.
	Admit func(Peer) error

	// Tests change these. Zero stands for the default.
	RejoinEvery      time.Duration // between two exchanges with seeds, with jitter; default 2 s
	PushPullInterval time.Duration // between two full exchanges with another node; default 5 s
	SuspicionMult    int           // see memberlistConfig; 2 to 10; default 3

	Logger     *slog.Logger          // required
	Registerer prometheus.Registerer // nil for no metrics

	// wrap lets tests interrupt the network.
	wrap func(memberlist.NodeAwareTransport) memberlist.NodeAwareTransport
}

func (c Config) withDefaults() Config {
	c.RejoinEvery = cmp.Or(c.RejoinEvery, 2*time.Second)
	c.PushPullInterval = cmp.Or(c.PushPullInterval, 5*time.Second)
	c.SuspicionMult = cmp.Or(c.SuspicionMult, 3)
	return c
}

// Validate reports all mistakes in the configuration.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, message string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("gossip: "+message, args...))
		}
	}
	c = c.withDefaults()
	check(validName(c.Name), "Name must be 1 to %d printable bytes", MaxName)
	check(c.Logger != nil, "Logger is required")
	check(len(c.Label) <= memberlist.LabelMaxSize, "Label must be at most %d bytes", memberlist.LabelMaxSize)
	check(c.Meta.Started != 0, "Meta.Started is required")
	if err := c.Meta.check(); err != nil {
		errs = append(errs, fmt.Errorf("gossip: Meta: %w", err))
	}
	check(len(c.Keys) <= MaxKeys, "Keys must be at most %d", MaxKeys)
	check(!slices.ContainsFunc(c.Keys, func(k []byte) bool { return memberlist.ValidateKey(k) != nil }),
		"each of Keys must have 16, 24 or 32 bytes")
	_, _, ok := splitAddress(c.Bind)
	check(ok, "Bind %q must be host:port", c.Bind)
	host, _, ok := splitAddress(c.Advertise)
	check(c.Advertise == "" || ok && host != "", "Advertise %q must be host:port", c.Advertise)
	check(len(c.Join) <= MaxSeeds, "Join must be at most %d addresses", MaxSeeds)
	for _, seed := range c.Join {
		host, port, ok := splitAddress(seed)
		check(ok && host != "" && port != 0, "Join %q must be host:port", seed)
	}
	check(c.RejoinEvery > 0, "RejoinEvery must be positive")
	check(c.PushPullInterval > 0, "PushPullInterval must be positive")
	check(c.SuspicionMult >= 2 && c.SuspicionMult <= 10, "SuspicionMult must be 2 to 10")
	return errors.Join(errs...)
}

func validName(name string) bool {
	return name != "" && len(name) <= MaxName && printable(name)
}

// splitAddress splits host:port. The host may be empty.
func splitAddress(address string) (host string, port int, ok bool) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, false
	}
	n, err := strconv.ParseUint(text, 10, 16)
	return host, int(n), err == nil
}
