package deploy_test

import (
	"bufio"
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// countAddresses limits a node to one stream for each address, and connects from two addresses
// through the proxy. The node does not limit loopback, so a refusal shows that it uses the address
// in the proxy's header.
func countAddresses(t *testing.T, with setup, start proxy) {
	other := ownAddress(t)
	n := nodetest.Start(t, with.program, "serve", "--streams-per-ip", "1", "--trusted-proxy", "127.0.0.1")
	listen := ports.Local(ports.Take(t))
	start(t, listen, [3]string{n.Public, n.Public, n.Public})
	loopback := netip.MustParseAddr("127.0.0.2")
	for _, c := range []struct {
		from netip.Addr
		want bool
	}{{other, true}, {other, false}, {loopback, true}, {loopback, true}, {other, false}} {
		if got := openFrom(t, c.from, "http://"+listen+"/connect?room=a"); got != c.want {
			t.Errorf("a stream from %s opens: %v, want %v", c.from, got, c.want)
		}
	}
}

// openFrom opens a stream from an address of this machine, and reports whether it really opens. It
// stays open until the end of the test.
func openFrom(t *testing.T, from netip.Addr, url string) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	// The address that a client sends itself must be ignored.
	req.Header.Set("X-Forwarded-For", "192.0.2.7")
	dialer := net.Dialer{LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(from, 0))}
	transport := &http.Transport{DialContext: dialer.DialContext}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = resp.Body.Close(); transport.CloseIdleConnections() })
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "data: ") {
			return true
		}
	}
	return false
}

// ownAddress returns an address of this machine that is not on loopback.
func ownAddress(t *testing.T) netip.Addr {
	t.Helper()
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		prefix, err := netip.ParsePrefix(a.String())
		if ip := prefix.Addr(); err == nil && ip.Is4() && !ip.IsLoopback() {
			return ip
		}
	}
	t.Skip("does not apply: this machine has only loopback addresses, whose streams have no limit")
	return netip.Addr{}
}
