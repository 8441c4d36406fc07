// Package axes is for Parlor's own use: it lets one test run on each kind of connection and each size
// of cluster. Most faults lie where two features meet that were each tested alone.
//
// The helpers that start servers ask this package what to start. The environment sets the answer for
// all tests of a run:
//
//	TEST_CONNECTION=http2 go test ./httpfront
//	TEST_NODES=5 go test ./cmd/parlor/e2e
//
// One line runs a single test along an axis, in every run:
//
//	func TestEcho(t *testing.T) { axes.EachConnection(t, testEcho) }
package axes

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Connection is a way in which clients reach a node.
type Connection string

// The kinds of connection.
const (
	Plain Connection = "plain" // HTTP/1.1
	TLS   Connection = "tls"   // HTTP/1.1 over TLS
	HTTP2 Connection = "http2" // HTTP/2 over TLS
)

var connections = []Connection{Plain, TLS, HTTP2}

// Sizes of clusters. A room has three replicas, so in the larger cluster no node has all rooms.
const (
	usualNodes = 3
	moreNodes  = 5
)

// EachConnection runs a test on each kind of connection.
func EachConnection(t *testing.T, test func(*testing.T)) {
	for _, c := range connections {
		t.Run("connection="+string(c), test)
	}
}

// EachClusterSize runs a test with as many nodes as replicas, and with more.
func EachClusterSize(t *testing.T, test func(*testing.T)) {
	for _, n := range []int{usualNodes, moreNodes} {
		t.Run(fmt.Sprint("nodes=", n), test)
	}
}

// ConnectionOf returns the kind of connection that a test uses. The default is Plain.
func ConnectionOf(t testing.TB) Connection {
	t.Helper()
	c := Connection(cmp.Or(valueOf(t, "connection"), string(Plain)))
	if !slices.Contains(connections, c) {
		t.Fatalf("TEST_CONNECTION is %q, want one of %q", c, connections)
	}
	return c
}

// Nodes returns the size of the cluster for a test that holds for every size. The default is three.
func Nodes(t testing.TB) int {
	t.Helper()
	text := cmp.Or(valueOf(t, "nodes"), strconv.Itoa(usualNodes))
	n, err := strconv.Atoi(text)
	if err != nil || n < usualNodes {
		t.Fatalf("TEST_NODES is %q, want a number from %d up", text, usualNodes)
	}
	return n
}

// valueOf returns a test's place on an axis: from its name, else from the environment.
func valueOf(t testing.TB, axis string) string {
	for part := range strings.SplitSeq(t.Name(), "/") {
		if value, ok := strings.CutPrefix(part, axis+"="); ok {
			return value
		}
	}
	return os.Getenv("TEST_" + strings.ToUpper(axis))
}

// OnlyOver skips a test on other connections than these. It is for tests of something that the other
// connections do not have, such as the request line of HTTP/1.1. It is not for faults.
func OnlyOver(t testing.TB, these ...Connection) {
	t.Helper()
	if !slices.Contains(these, ConnectionOf(t)) {
		t.Skipf("does not apply: the test is about connections of the kinds %s", these)
	}
}
