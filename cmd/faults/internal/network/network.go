// Package network gives each node of a fault run its own host, and can break the links between
// hosts.
//
// With namespaces, each node runs in its own network namespace. Virtual cables connect them to a
// bridge, like machines to a switch. To cut a link, iptables drops the packets of one node where
// they enter the namespace of another. The fault runner is at the bridge, so it can always reach
// every node, as browsers could. All of this is inside private namespaces of the fault runner. The
// machine is not affected, and nothing remains afterwards, however the run ends.
//
// Without namespaces, nodes have loopback addresses, and no link can be cut.
package network

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// ErrNoLinks means that this network has no links that can be cut.
var ErrNoLinks = errors.New("nodes on loopback addresses have no links that could be cut")

// Runner is the number of the fault runner's host. Every host can reach it, whatever links are cut.
const Runner = 253

// Network is where the nodes run. Hosts are numbered from 0. The zero value has loopback addresses.
type Network struct {
	Namespaces int // number of hosts with their own namespace
}

// NewNamespaces creates the bridge and that many hosts. It works only in a process that Enter has
// started.
func NewNamespaces(hosts int) (Network, error) {
	n := Network{Namespaces: hosts}
	if hosts > Runner {
		return n, fmt.Errorf("a network has at most %d hosts", Runner)
	}
	lines := []string{
		"mount --make-rprivate /", // later mounts exist only in this namespace, and end with it
		"mount -t tmpfs tmpfs /run",
		"mount -t proc proc /proc",
		"ip link set lo up",
		"ip link add bridge0 type bridge",
		"ip addr add " + n.Address(Runner) + "/24 dev bridge0",
		"ip link set bridge0 up",
	}
	for i := range hosts {
		name, cable := namespace(i), fmt.Sprintf("cable%d", i)
		lines = append(lines,
			"ip netns add "+name,
			"ip link add "+cable+" type veth peer name eth0 netns "+name,
			"ip link set "+cable+" master bridge0 up",
			"ip -n "+name+" addr add "+n.Address(i)+"/24 dev eth0",
			"ip -n "+name+" link set eth0 up",
			"ip -n "+name+" link set lo up",
		)
	}
	for _, line := range lines {
		if err := nodes.Run(context.Background(), strings.Fields(line)); err != nil {
			return n, err
		}
	}
	return n, nil
}

func namespace(host int) string { return fmt.Sprintf("host%d", host) }

// Loopback reports whether the hosts have loopback addresses and no namespaces.
func (n Network) Loopback() bool { return n.Namespaces == 0 }

func (n Network) String() string {
	if n.Loopback() {
		return "loopback"
	}
	return "namespaces"
}

// Address returns the IP address of a host. Loopback addresses depend on the process id, so that two
// runs on one machine do not conflict.
func (n Network) Address(host int) string {
	if pid := os.Getpid(); n.Loopback() {
		return fmt.Sprintf("127.%d.%d.%d", 64+pid>>8&63, pid&255, host+1)
	}
	return fmt.Sprintf("10.99.0.%d", host+1)
}

// Command returns the command line that runs args on a host.
func (n Network) Command(host int, args []string) []string {
	if n.Loopback() {
		return args
	}
	return append([]string{"ip", "netns", "exec", namespace(host)}, args...)
}

// Block drops all packets that one host sends to another.
func (n Network) Block(from, to int) error {
	return n.iptables(to, "-A INPUT -s %s -j DROP", n.Address(from))
}

// BlockPort drops all packets that one host sends to a port of another.
func (n Network) BlockPort(from, to, port int) error {
	const rule = "-A INPUT -s %s -p %s --dport %d -j DROP"
	return errors.Join(n.iptables(to, rule, n.Address(from), "tcp", port), n.iptables(to, rule, n.Address(from), "udp", port))
}

// Lose drops a share of the packets, from 0 to 1, that one host sends to another.
func (n Network) Lose(from, to int, share float64) error {
	return n.iptables(to, "-A INPUT -s %s -m statistic --mode random --probability %.4f -j DROP", n.Address(from), share)
}

// Heal ends all effects of Block, BlockPort and Lose.
func (n Network) Heal() (err error) {
	for host := range n.Namespaces {
		err = errors.Join(err, n.iptables(host, "-F INPUT"))
	}
	return err
}

// iptables changes which packets a host accepts.
func (n Network) iptables(host int, format string, args ...any) error {
	if n.Loopback() {
		return ErrNoLinks
	}
	return nodes.Run(context.Background(), n.Command(host, strings.Fields("iptables -w "+fmt.Sprintf(format, args...))))
}

// insideVariable is the environment variable that Enter sets for the process that it starts.
const insideVariable = "PARLOR_FAULTS_INSIDE"

// Inside reports whether this process runs in its own namespaces.
func Inside() bool { return os.Getenv(insideVariable) != "" }

// Root reports whether this process is root of the whole machine, and not only of a user namespace.
func Root() bool {
	ids, err := os.ReadFile("/proc/self/uid_map")
	fields := strings.Fields(string(ids))
	return err == nil && os.Geteuid() == 0 && len(fields) == 3 && fields[0] == fields[1]
}
