// Package ports is for Parlor's own use: it finds free ports on loopback for the nodes of tests.
package ports

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// Each call of Take reserves a slot: three ports for a node's cluster, one for its clients, and one on
// which the test listens until it ends, so that no other test gets the same slot. The kernel does not
// use ports of this range for outgoing connections.
const (
	Count = 4
	first = 10_000
	slots = 4_000
)

// Take returns the first of Count consecutive free ports. They are reserved until the end of the
// test.
func Take(t testing.TB) int {
	t.Helper()
	for range 200 {
		port := first + (Count+1)*rand.IntN(slots)
		guard, err := net.Listen("tcp", Local(port+Count))
		if err != nil {
			continue
		}
		if !free(port) {
			_ = guard.Close()
			continue
		}
		t.Cleanup(func() { _ = guard.Close() })
		return port
	}
	t.Fatal("no free ports")
	return 0
}

// Local returns the address of a port on loopback.
func Local(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// free reports whether all ports of the slot are free.
func free(port int) bool {
	for p := port; p < port+Count; p++ {
		tcp, err := net.Listen("tcp", Local(p))
		if err != nil {
			return false
		}
		_ = tcp.Close()
		udp, err := net.ListenPacket("udp", Local(p))
		if err != nil {
			return false
		}
		_ = udp.Close()
	}
	return true
}
