package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"syscall"

	"github.com/parlor-sse/parlor/httpfront"
)

// listener is a function that opens a listener, like net.ListenConfig.Listen.
type listener = func(ctx context.Context, network, addr string) (net.Listener, error)

// listen opens the public address and the admin address. The error reports the problems of both.
func (n *Node) listen(ctx context.Context) error {
	var publicErr, adminErr error
	n.public, publicErr = n.bind(ctx, "listen", n.cfg.listen, httpfront.Listen)
	if n.cfg.admin == "" {
		return publicErr
	}
	listen := new(net.ListenConfig).Listen
	n.admin, adminErr = n.bind(ctx, "admin", n.cfg.admin, listen)
	if n.cfg.adminIsDefault && errors.Is(adminErr, syscall.EADDRINUSE) {
		if n.admin, adminErr = n.bind(ctx, "admin", localhost+":0", listen); adminErr == nil {
			n.log.Warn("another program uses the default admin address, so this server uses a free port; set --admin to choose an address",
				"default", n.cfg.admin, "admin", n.admin[0].Addr())
		}
	}
	return errors.Join(publicErr, adminErr)
}

// bind listens at the address of a setting. For localhost it listens at both loopback addresses, if
// the machine has both, because some programs try only one of them.
func (n *Node) bind(ctx context.Context, key, addr string, listen listener) ([]net.Listener, error) {
	host, port, _ := net.SplitHostPort(addr) // checked with the configuration
	if !strings.EqualFold(host, localhost) {
		ln, err := listen(ctx, "tcp", addr)
		if err != nil {
			return nil, bindError(key, addr, err)
		}
		n.onClose(func() { _ = ln.Close() })
		return []net.Listener{ln}, nil
	}
	var all []net.Listener
	for _, ip := range []string{"127.0.0.1", "::1"} {
		ln, err := listen(ctx, "tcp", net.JoinHostPort(ip, port))
		switch {
		case err == nil:
			n.onClose(func() { _ = ln.Close() })
			all = append(all, ln)
			_, port, _ = net.SplitHostPort(ln.Addr().String()) // the same for both
		case errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT):
			if ip == "::1" && len(all) == 0 {
				return nil, bindError(key, addr, err)
			}
		case len(all) == 0:
			return nil, bindError(key, addr, err)
		default:
			n.log.Warn("clients that use the name localhost may reach another program: use 127.0.0.1 in their URLs, or choose another port",
				"setting", "--"+key, "err", err)
		}
	}
	return all, nil
}

// bindError says which flag to change if the server can't listen at an address.
func bindError(key, addr string, err error) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s: another program uses %s: stop it, or choose another port with --%s, such as --%s localhost:0 for any free one (%w)", key, addr, key, key, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%s: this user may not open %s: choose a port from 1024 on with --%s (%w)", key, addr, key, err)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return fmt.Errorf("%s: this machine has no address %s: choose one that it has with --%s (%w)", key, addr, key, err)
	}
	return fmt.Errorf("%s: can't listen on %s: choose another address with --%s (%w)", key, addr, key, err)
}
