//go:build linux

package network_test

import (
	"context"
	"errors"
	"net"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/network"
)

// Environment variables that tell a child process of the test what to do.
const (
	roleVariable    = "PARLOR_NETWORK_TEST_ROLE"
	addressVariable = "PARLOR_NETWORK_TEST_ADDRESS"
)

func TestMain(m *testing.M) {
	address := os.Getenv(addressVariable)
	switch os.Getenv(roleVariable) {
	case "listen":
		ln, err := net.Listen("tcp", address)
		if err != nil {
			os.Exit(1)
		}
		_, _ = os.Stdout.WriteString("listening\n")
		for {
			conn, err := ln.Accept()
			if err != nil {
				os.Exit(1)
			}
			_ = conn.Close()
		}
	case "dial":
		conn, err := net.DialTimeout("tcp", address, 300*time.Millisecond)
		if err != nil {
			os.Exit(1)
		}
		_ = conn.Close()
		return
	}
	os.Exit(m.Run())
}

func TestLoopback(t *testing.T) {
	var n network.Network
	a, b := n.Address(0), n.Address(1)
	if !net.ParseIP(a).IsLoopback() || !net.ParseIP(b).IsLoopback() || a == b {
		t.Errorf("hosts %s and %s", a, b)
	}
	if runner := n.Address(network.Runner); !net.ParseIP(runner).IsLoopback() || runner == a || runner == b {
		t.Errorf("the runner is at %s", runner)
	}
	if err := n.Block(0, 1); !errors.Is(err, network.ErrNoLinks) {
		t.Errorf("block: %v", err)
	}
	if err := n.Lose(0, 1, 1); !errors.Is(err, network.ErrNoLinks) {
		t.Errorf("lose: %v", err)
	}
	if err := n.Heal(); err != nil {
		t.Errorf("heal: %v", err)
	}
}

// TestNamespaces runs itself again in new namespaces, and checks there that links can be cut.
func TestNamespaces(t *testing.T) {
	if network.Inside() {
		testLinks(t)
		return
	}
	if testing.Short() {
		t.Skip("left to make test-all: the test needs ip and iptables")
	}
	if err := network.Available(); err != nil {
		t.Skip(err)
	}
	args := os.Args
	defer func() { os.Args = args }()
	os.Args = []string{os.Args[0], "-test.run=^TestNamespaces$", "-test.v"}
	code, err := network.Enter(context.Background())
	if err != nil || code != 0 {
		t.Errorf("exit code %d, error %v", code, err)
	}
}

func testLinks(t *testing.T) {
	n, err := network.NewNamespaces(2)
	if err != nil {
		t.Fatal(err)
	}
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	var addresses []string
	for i := range 2 {
		addresses = append(addresses, net.JoinHostPort(n.Address(i), "5000"))
		listen := child(n.Command(i, []string{exe}), "listen", addresses[i])
		out, err := listen.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := listen.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = listen.Process.Kill(); _ = listen.Wait() })
		if _, err := out.Read(make([]byte, 1)); err != nil {
			t.Fatal(err)
		}
	}
	reach := func(from, to int) bool {
		return child(n.Command(from, []string{exe}), "dial", addresses[to]).Run() == nil
	}
	fromRunner := func(to int) bool { return child([]string{exe}, "dial", addresses[to]).Run() == nil }
	check := func(what string, want bool) {
		t.Helper()
		if reach(0, 1) != want || reach(1, 0) != want {
			t.Errorf("%s: reached each other, want %v", what, want)
		}
		if !fromRunner(0) || !fromRunner(1) {
			t.Errorf("%s: the runner does not reach a host", what)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check("at first", true)
	must(n.Block(0, 1)) // one direction is enough, because a connection needs both
	check("blocked", false)
	must(n.Heal())
	check("healed", true)
	must(n.Lose(0, 1, 1))
	check("all lost", false)
	must(n.Heal())
	check("healed again", true)
	if _, err := network.NewNamespaces(1000); err == nil {
		t.Error("got 1000 hosts")
	}
}

// child returns the command that runs this program in a role.
func child(command []string, role, address string) *exec.Cmd {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(os.Environ(), roleVariable+"="+role, addressVariable+"="+address)
	return cmd
}
