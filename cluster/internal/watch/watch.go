// Package watch finds out quickly that a process has crashed. The machine of a process that has
// ended refuses new connections to its port. This takes milliseconds, where gossip needs about a
// second. It does not work for a machine that is down or unreachable, because such a machine does
// not answer at all.
package watch

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// DefaultWindow is the default of Prober.Window.
const DefaultWindow = 100 * time.Millisecond

// interval is the time between two dials.
const interval = 15 * time.Millisecond

// refusals is how many dials in a row must be refused. One is not enough, because the process may
// be about to open its port.
const refusals = 2

// Prober checks whether a process still listens. The zero value is ready to use, and is safe for
// concurrent use.
type Prober struct {
	Window time.Duration // maximum time for all dials; 0 for DefaultWindow

	// Dial opens a connection; nil for the DialContext of a net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Confirm reports whether the process at the address has certainly crashed: two dials in a row were
// refused. It returns false when a dial succeeds, when the window is over, or when ctx ends. False
// does not mean that the process is running.
//
// The address must be an IP address and a port on which the process itself listens, because a proxy
// or a firewall could refuse connections on its own. The process must accept connections that are
// closed at once.
func (p Prober) Confirm(ctx context.Context, address string) (crashed bool) {
	if _, err := netip.ParseAddrPort(address); err != nil {
		return false // a name may have several addresses, and only some of them refuse
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(p.Window, DefaultWindow))
	defer cancel()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for refused := 0; ; {
		conn, err := p.dial(ctx, address)
		switch {
		case err == nil:
			conn.Close()
			return false
		case errors.Is(err, syscall.ECONNREFUSED):
			refused++
		default:
			refused = 0
		}
		if refused == refusals {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
		}
	}
}

func (p Prober) dial(ctx context.Context, address string) (net.Conn, error) {
	if p.Dial != nil {
		return p.Dial(ctx, "tcp", address)
	}
	var d net.Dialer
	return d.DialContext(ctx, "tcp", address)
}
