package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// The ports that nodes use among themselves. All nodes have the same, because each has its own host.
const (
	gossipPort = 7946 + iota
	raftPort
	roomsPort
)

var clusterPorts = []int{gossipPort, raftPort, roomsPort}

type node = nodes.Node

// nodeName returns the name of the node on a host.
func nodeName(host int) string { return fmt.Sprintf("n%d", host+1) }

func names(all ...*node) (list []string) {
	for _, n := range all {
		list = append(list, n.Name)
	}
	return list
}

// address returns HOST:PORT.
func (r *run) address(host, port int) string { return fmt.Sprintf("%s:%d", r.net.Address(host), port) }

// newNode prepares a node on the first unused host. Its data and its log are named after dir.
func (r *run) newNode(name, dir string) *node {
	host := len(r.nodes)
	n := &node{
		Name: name, Program: r.parlor, Public: r.address(host, 8080), Admin: r.address(host, 8081),
		Data: filepath.Join(r.dir, dir), Log: filepath.Join(r.dir, dir+".log"),
		Wrap: func(args []string) []string {
			if r.fault.needs.has(needsTables) {
				args = append([]string{"env", littleMemory}, args...)
			}
			return r.net.Command(host, args)
		},
		Flags: []string{"serve", "--history", strconv.Itoa(r.history), "--drain", "2s"},
	}
	n.Client = nodes.Client{URL: "http://" + n.Public, HTTP: &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}}
	if !r.net.Loopback() {
		n.Flags = append(n.Flags, "--insecure", "--insecure-admin") // all addresses are in private namespaces
	}
	if r.size > 1 {
		n.Cluster = r.address(host, gossipPort)
		n.Flags = append(n.Flags, "--expect", strconv.Itoa(r.size), "--replicas", strconv.Itoa(r.replicas))
		for other := range r.size {
			n.Flags = append(n.Flags, "--join", r.address(other, gossipPort))
		}
		if r.zones > 0 {
			n.Flags = append(n.Flags, "--zone", r.zoneOf(host))
		}
		if r.fault.needs.has(needsShortTimers) {
			n.Flags = append(n.Flags, shortTimers...)
		}
		if !r.plain {
			n.Flags = append(n.Flags, nodes.KeyFlags(filepath.Join(r.dir, "keys"), name)...)
		}
	}
	if r.broker != nil {
		n.Flags = append(n.Flags, r.broker.Flags()...)
	}
	n.Flags = append(n.Flags, r.serverArgs...)
	return n
}

// addNodes adds nodes to the run, and returns them. It does not start them.
func (r *run) addNodes(ctx context.Context, count int) (added []*node, err error) {
	for range count {
		name := nodeName(len(r.nodes))
		n := r.newNode(name, name)
		r.nodes, added = append(r.nodes, n), append(added, n)
	}
	if r.size > 1 && !r.plain {
		err = nodes.MakeKeys(ctx, r.parlor, filepath.Join(r.dir, "keys"), names(added...)...)
	}
	return added, err
}

// owner picks a random room, asks a node who owns it, and returns the owner and the room.
func (r *run) owner(ctx context.Context) (*node, string, error) {
	room := r.roomNames[r.rand.IntN(len(r.roomNames))]
	answer, err := r.observer.Owner(ctx, r.cluster.Pick(r.rand, ""), room)
	if err != nil {
		return nil, "", err
	}
	n, err := r.find(answer.Owner, "the owner of "+room)
	return n, room, err
}

// leader asks a node for the leader of the cluster, and returns it.
func (r *run) leader(ctx context.Context) (*node, error) {
	ring, err := r.observer.Ring(ctx, r.cluster.Pick(r.rand, ""))
	if err != nil {
		return nil, err
	}
	return r.find(ring.Leader, "the leader")
}

// find returns the node with that name. The role is for the error.
func (r *run) find(name, role string) (*node, error) {
	if i := slices.Index(names(r.nodes...), name); i >= 0 {
		return r.nodes[i], nil
	}
	return nil, fmt.Errorf("%s is %q, but there is no such node", role, name)
}

// others returns all nodes except these.
func (r *run) others(these ...*node) []*node {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n *node) bool { return slices.Contains(these, n) })
}

// pick returns a random one of the nodes.
func (r *run) pick(from []*node) *node { return from[r.rand.IntN(len(from))] }

// awaitCluster waits until the nodes that clients know form a complete cluster. If they do not, it
// records a failure.
func (r *run) awaitCluster(ctx context.Context, when string) bool {
	return r.await(ctx, clusterTimeout, "the cluster is complete "+when, func() error { return r.observer.CheckCluster(ctx) })
}

// checkReplicas returns an error if a node owns a room with a replica that is behind.
func (r *run) checkReplicas(ctx context.Context) error {
	return nodes.All(r.nodes, func(n *node) error {
		admin := nodes.Client{URL: "http://" + n.Admin, HTTP: n.HTTP}
		a, err := admin.Ask(ctx, http.MethodGet, "/metrics", "", "")
		if _, rooms, found := strings.Cut(string(a.Body), "\nparlor_replica_rooms_behind "); found && !strings.HasPrefix(rooms, "0\n") {
			return fmt.Errorf("rooms of %s are behind", n.Name)
		}
		if nodes.Unsent(err) { // it has left the cluster
			return nil
		}
		return err
	})
}

// stop asks a node to stop, and waits until it has ended with exit code 0.
func stop(ctx context.Context, n *node) error {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	return n.End(ctx)
}

// awaitFailure waits until a node ends by itself, with an exit code other than 0.
func awaitFailure(ctx context.Context, n *node, timeout time.Duration) (code int, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if code, err = n.Process().Wait(ctx); err != nil {
		return 0, fmt.Errorf("%s should have ended within %v: %w", n.Name, timeout, err)
	}
	if code == 0 {
		return 0, fmt.Errorf("%s should have failed, but ended with exit code 0", n.Name)
	}
	return code, nil
}

// exitDamaged is the exit code of parlor inspect if some rooms are damaged. Its output is valid
// even then.
const exitDamaged = 1

// readReplicas returns what the node's disk holds of these rooms. The node must not be running.
func readReplicas(ctx context.Context, n *node, rooms []string) (all []history.Replica, err error) {
	cmd := nodes.Command(ctx, n.Program, "inspect", "--json", n.Data)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil && (len(out) == 0 || cmd.ProcessState.ExitCode() != exitDamaged) {
		return nil, fmt.Errorf("inspect the disk of %s: %w: %s", n.Name, err, bytes.TrimSpace(stderr.Bytes()))
	}
	for line := range bytes.Lines(out) {
		var room struct {
			Room    string // empty in the last line, which describes the store
			ID      string
			Damaged any // a bool, but a number in the last line
			Lineage []struct{ Epoch uint64 }
			History []struct{ ID, SHA256 string }
			Fence   struct{ Accepted uint64 }
		}
		if err := json.Unmarshal(line, &room); err != nil {
			return nil, fmt.Errorf("inspect the disk of %s: invalid output: %w", n.Name, err)
		}
		if !slices.Contains(rooms, room.Room) {
			continue
		}
		replica := history.Replica{Node: n.Name, Room: room.Room, Last: room.ID, Damaged: room.Damaged == true, Accepted: room.Fence.Accepted}
		for _, span := range room.Lineage {
			replica.Epochs = append(replica.Epochs, span.Epoch)
		}
		for _, m := range room.History {
			replica.Messages = append(replica.Messages, history.Stored{ID: m.ID, SHA: m.SHA256})
		}
		all = append(all, replica)
	}
	return all, nil
}
