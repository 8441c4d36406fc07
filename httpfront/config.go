package httpfront

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront/auth"
	"github.com/parlor-sse/parlor/persistence/memory"
)

// Config configures a Server. Default fills it. Every duration and size has to be positive, unless
// its comment says what zero means.
type Config struct {
	// Version and Node appear in GET / and GET /health.
	Version string
	Node    string

	// Origins lists the web origins whose pages may use the server, in a form that
	// ParseOrigin accepts. Their pages may send cookies and other credentials. An empty
	// list, or "*" alone, means every origin, without credentials.
	Origins []string

	// Hosts lists the host names that the server answers for, in a form that ParseHost
	// accepts; a name without a port allows every port. An empty list means every host.
	// A list protects a server without authentication from DNS rebinding. GET /health and
	// GET /ready are answered for every host, because probes use the IP address.
	Hosts []string

	HeadTimeout  time.Duration // from the first byte of a request to the end of its headers
	BodyTimeout  time.Duration // from the end of the headers to the end of the body
	IdleTimeout  time.Duration // between two requests on a connection; should be longer than the idle timeout of clients and proxies
	WriteTimeout time.Duration // for one answer; not for streams

	MaxHead int // bytes of the request line and headers; each connection that sends a request needs a buffer of this size
	MaxBody int // bytes of a publish's body; rooms accept at most 64 KiB

	// RoomTimeout is the timeout of a request to a room: how long a publish waits for its
	// commit. If there is no result by then, the answer says that the outcome is unknown.
	RoomTimeout time.Duration
	// Patience is an earlier name of RoomTimeout. It is used if it was changed from its default,
	// or if RoomTimeout is zero.
	//
	// Deprecated: use RoomTimeout.
	Patience time.Duration

	// A client whose stream can't be opened at the moment is told to try again after a
	// random time between RetryMin and RetryMax, in whole milliseconds.
	RetryMin time.Duration
	RetryMax time.Duration

	// MaxStreamsPerIP is the maximum number of open streams of one IPv4 address or one IPv6
	// /64. Loopback addresses have no limit: they belong to a local proxy or the operator.
	MaxStreamsPerIP int

	// TrustedProxies are the networks of the proxies whose X-Forwarded-For is used: limits by
	// address then count the client's address, and not the proxy's. List every proxy
	// between the clients and this server, and nothing else.
	TrustedProxies []netip.Prefix

	// MaxStreamsPerToken is the maximum number of open streams of one token on this node,
	// and MaxStreamsPerRoom that of one room, where zero means no limit.
	MaxStreamsPerToken int
	MaxStreamsPerRoom  int

	// PublishRate is how many requests a second may publish, create rooms or ask for
	// tickets with one token (or from one address, without a token) on this node. Zero
	// means no limit. PublishBurst is how many of them may come at once; zero means as many
	// as in a second. RoomPublishRate is how many messages a second, and how many at
	// once, may be published to one room through this node.
	PublishRate     float64
	PublishBurst    int
	RoomPublishRate float64

	// Auth verifies the clients' tokens. If it is nil, no tokens are used and every client
	// may do everything.
	Auth *auth.Verifier

	// Anonymous says what a client may do without a token. Without Auth it is AnonymousAll.
	Anonymous Anonymous

	// OnePerUser ends a user's older streams, on all nodes, when the user opens a new one.
	// The user is the subject of the token.
	OnePerUser bool

	// Tickets issues tickets in exchange for tokens, and redeems them for streams. Without
	// it, or without Auth, there are no tickets.
	Tickets Tickets

	// MaxConnections is the maximum number of open connections, streams included. Zero
	// computes it from the process's limit of file descriptors. Connections above it are
	// closed as soon as they are accepted. A part is reserved for requests other than
	// streams, so that publishing and health checks still work when no more streams fit.
	MaxConnections int

	// Guard knows whether the process is short of memory. Then requests are refused before
	// their bodies are read, and connections are accepted slowly. Nil means no limit.
	Guard *memory.Guard

	// DefaultKind is the kind of room for requests to Parlor's own routes that name no kind.
	// Empty means actors.DefaultKind. A token without a list of kinds is always for
	// actors.DefaultKind.
	DefaultKind string

	// Routes are the program's own routes. New reports those that conflict with others.
	Routes []Route

	// Kafka returns the state of the connections to Kafka; nil if the node does not use it.
	// It may be called from any goroutine and must not block.
	Kafka func() KafkaStatus

	// Backup writes a backup of the node's rooms for GET /backup of the admin address; nil
	// if there is none. Only one call runs at a time. It has to return soon after ctx ends.
	// See also BackupSpan and RefuseBackup.
	Backup func(ctx context.Context, w io.Writer) error

	// Storage answers GET /usage and POST /purge of the admin address; nil leaves them out.
	Storage Storage

	// Absent answers /members/give-up of the admin address; nil for a node without a cluster.
	Absent AbsentNodes

	// Logger gets messages for operators; nil discards them. Queries and bodies are never
	// logged.
	Logger *slog.Logger

	// Registry is where the server's metrics are registered; nil for nowhere.
	Registry prometheus.Registerer
}

// Default returns a configuration with the usual limits.
func Default() Config {
	return Config{
		Version:         "dev",
		HeadTimeout:     5 * time.Second,
		BodyTimeout:     10 * time.Second,
		IdleTimeout:     75 * time.Second,
		WriteTimeout:    10 * time.Second,
		MaxHead:         32 << 10,
		MaxBody:         64 << 10,
		RoomTimeout:     defaultRoomTimeout,
		Patience:        defaultRoomTimeout,
		RetryMin:        time.Second,
		RetryMax:        5 * time.Second,
		MaxStreamsPerIP: 1000,

		MaxStreamsPerToken: 100,
	}
}

const defaultRoomTimeout = 10 * time.Second

// roomTimeout returns RoomTimeout, or the value that a program has set under its earlier name.
func (c Config) roomTimeout() time.Duration {
	if c.RoomTimeout == 0 || c.Patience != 0 && c.Patience != defaultRoomTimeout {
		return c.Patience
	}
	return c.RoomTimeout
}

// Validate returns all mistakes in the configuration, joined, or nil.
func (c Config) Validate() error {
	var bad []error
	positive := func(name string, ok bool) {
		if !ok {
			bad = append(bad, fmt.Errorf("config: %s must be positive", name))
		}
	}
	positive("HeadTimeout", c.HeadTimeout > 0)
	positive("BodyTimeout", c.BodyTimeout > 0)
	positive("IdleTimeout", c.IdleTimeout > 0)
	positive("WriteTimeout", c.WriteTimeout > 0)
	positive("MaxHead", c.MaxHead > 0)
	positive("MaxBody", c.MaxBody > 0)
	positive("RoomTimeout", c.roomTimeout() > 0)
	positive("MaxStreamsPerIP", c.MaxStreamsPerIP > 0)
	positive("MaxStreamsPerToken", c.MaxStreamsPerToken > 0)
	bad = append(bad, c.checkBounds()...)
	if c.RetryMin < time.Millisecond || c.RetryMax < c.RetryMin {
		bad = append(bad, errors.New("config: RetryMin must be at least 1ms, and RetryMax at least RetryMin"))
	}
	if c.DefaultKind != "" && actors.ParseKind(c.DefaultKind) != nil {
		bad = append(bad, fmt.Errorf("config: DefaultKind: %q is not a valid kind name", c.DefaultKind))
	}
	if len(c.Origins) > 1 && slices.Contains(c.Origins, anyOrigin) {
		bad = append(bad, errors.New(`config: Origins: "*" must be the only entry`))
	}
	for _, o := range c.Origins {
		if _, err := ParseOrigin(o); err != nil {
			bad = append(bad, fmt.Errorf("config: Origins: %w", err))
		}
	}
	for _, h := range c.Hosts {
		if _, err := ParseHost(h); err != nil {
			bad = append(bad, fmt.Errorf("config: Hosts: %w", err))
		}
	}
	return errors.Join(bad...)
}

// checkBounds returns the mistakes in settings that may be zero.
func (c Config) checkBounds() []error {
	var bad []error
	for name, n := range map[string]float64{
		"MaxConnections": float64(c.MaxConnections), "MaxStreamsPerRoom": float64(c.MaxStreamsPerRoom),
		"PublishRate": c.PublishRate, "PublishBurst": float64(c.PublishBurst), "RoomPublishRate": c.RoomPublishRate,
	} {
		if !(n >= 0) || math.IsInf(n, 0) {
			bad = append(bad, fmt.Errorf("config: %s must be zero or a positive, finite number", name))
		}
	}
	if c.Anonymous > AnonymousAll {
		bad = append(bad, fmt.Errorf("config: Anonymous is %d, which is not one of the constants", c.Anonymous))
	}
	for _, p := range c.TrustedProxies {
		if !p.IsValid() {
			bad = append(bad, errors.New("config: TrustedProxies: an entry is not a valid network"))
		}
	}
	return bad
}
