package remoting

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Config configures a Remote.
type Config struct {
	// Bind is the host:port to listen on. Port 0 stands for any free port.
	Bind string
	// Advertise is the host:port at which other nodes reach this one. They pass exactly this text to
	// their Node function. Empty: the same as Bind. Port 0: the port of Bind.
	Advertise string

	// Address returns the address of a node, and Node returns the node at an address, or false if
	// it is unknown. There are only connections to known nodes. Both functions are required, are
	// called from many goroutines and must not block.
	Address func(node string) (address string, ok bool)
	Node    func(address string) (node string, ok bool)

	// Server and Client configure mutual TLS 1.3. Server must require and verify a certificate.
	// Client is called for each connection with the name of the server's node. If both are nil,
	// there is no encryption, which is only safe on loopback.
	Server *tls.Config
	Client func(peer string) *tls.Config
	// Allow reports whether the node of a certificate may open a stream. Nil allows all nodes with a
	// certificate. It is called from many goroutines and must not block.
	Allow func(name string) bool

	// MaxMessage is the maximum size of a message in bytes: 1 MiB to 1 GiB; 0 means 256 MiB. It must
	// be the same on all nodes.
	MaxMessage int
	// MaxQueue is the maximum number of messages in the queue of a stream: 1 to 1 << 20; 0 means
	// 65,536.
	MaxQueue int
	// MaxWaiting is the maximum size of all queues for a node, in bytes. The default, and the
	// maximum, is a quarter of MaxMessage. Messages of Stream.Pass may be larger.
	MaxWaiting int
	// DialTimeout is the maximum time to connect to a node: 10 ms to 1 min; 0 means 2 s.
	DialTimeout time.Duration

	Logger     *slog.Logger          // nil for no log
	Registerer prometheus.Registerer // nil for no metrics
}

// DefaultConfig returns the defaults, for a node on loopback.
func DefaultConfig() Config {
	return Config{
		Bind:        "127.0.0.1:0",
		MaxMessage:  256 << 20,
		MaxQueue:    1 << 16,
		DialTimeout: 2 * time.Second,
	}
}

// withDefaults fills in zero values.
func (c Config) withDefaults() Config {
	d := DefaultConfig()
	c.MaxMessage = cmp.Or(c.MaxMessage, d.MaxMessage)
	c.MaxQueue = cmp.Or(c.MaxQueue, d.MaxQueue)
	c.MaxWaiting = min(cmp.Or(c.MaxWaiting, math.MaxInt), max(0, c.MaxMessage/4))
	c.DialTimeout = cmp.Or(c.DialTimeout, d.DialTimeout)
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return c
}

// Validate reports all mistakes in the settings. Zero values are valid if they have a default.
func (c Config) Validate() error {
	c = c.withDefaults()
	var all []error
	invalid := func(format string, args ...any) { all = append(all, fmt.Errorf(format, args...)) }
	if _, _, err := splitAddress(c.Bind); err != nil {
		invalid("bind: %w", err)
	}
	if host, _, err := splitAddress(c.Advertise); c.Advertise != "" && (err != nil || host == "") {
		invalid("advertise: %q must be a host:port that other nodes can reach", c.Advertise)
	}
	if host, _, err := splitAddress(c.Bind); c.Advertise == "" && err == nil && wildcard(host) {
		invalid("advertise: it is required, because other nodes can't reach %q", c.Bind)
	}
	switch {
	case (c.Server == nil) != (c.Client == nil):
		invalid("TLS: Server and Client must both be set, or neither")
	case c.Server != nil && !requiresCertificates(c.Server):
		invalid("TLS: Server must require and verify certificates")
	}
	if c.Address == nil || c.Node == nil {
		invalid("nodes: Address and Node are required")
	}
	if c.MaxMessage < 1<<20 || c.MaxMessage > 1<<30 {
		invalid("message of at most %d bytes: must be 1 MiB to 1 GiB", c.MaxMessage)
	}
	if c.MaxQueue < 1 || c.MaxQueue > 1<<20 {
		invalid("queue of %d messages: must be 1 to %d", c.MaxQueue, 1<<20)
	}
	if c.MaxWaiting < 0 {
		invalid("queue of %d bytes: must not be negative", c.MaxWaiting)
	}
	if c.DialTimeout < 10*time.Millisecond || c.DialTimeout > time.Minute {
		invalid("dial timeout of %v: must be 10 ms to 1 min", c.DialTimeout)
	}
	return errors.Join(all...)
}

// requiresCertificates reports whether a listener verifies the certificate of each client.
func requiresCertificates(c *tls.Config) bool {
	return c.ClientAuth == tls.RequireAndVerifyClientCert ||
		c.ClientAuth == tls.RequireAnyClientCert && (c.VerifyConnection != nil || c.VerifyPeerCertificate != nil)
}

// splitAddress splits a host:port.
func splitAddress(address string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, err
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("address %q: port: %w", address, err)
	}
	return host, int(n), nil
}

// wildcard reports whether a listener on this host uses all interfaces.
func wildcard(host string) bool {
	ip := net.ParseIP(host)
	return host == "" || ip != nil && ip.IsUnspecified()
}
