package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/network"
)

// fault is something that a run does to real processes, links or files, from outside.
type fault struct {
	name     string
	nodes    int // how many nodes the cluster needs at least
	needs    need
	duration time.Duration // from when the fault has taken effect until it is undone
	inject   injector
	about    string
}

// need is the set of what a fault needs besides nodes.
type need int

const needsNothing need = 0

const (
	needsLinks       need = 1 << iota // links that can be cut
	needsSmallDisk                    // the last node has a disk that can be filled
	needsFailingDisk                  // the last node has a disk that can fail or hang
	needsOwnDisks                     // every node has a disk whose size can change
	needsBroker                       // the nodes copy their messages to a Kafka broker
	needsZones                        // the nodes are in at least three zones
	needsShortTimers                  // the fault lasts longer than all timers of a node's absence
	needsTables                       // the nodes have so little memory that they soon write tables
)

// has reports whether the set has any of these needs.
func (n need) has(these need) bool { return n&these != 0 }

// injector causes a fault, and returns when it has taken effect.
type injector func(*run, context.Context) (effect, error)

// effect describes what an injector did.
type effect struct {
	nodes    []string // nodes whose clients may notice the fault
	isolated []string // nodes that can't reach any other node
	working  []string // rooms and durable streams that must go on while the fault lasts
	note     string   // for the report

	// The later steps of the fault. Each may be nil.
	undo       func() error
	healed     func() error // when the cluster is complete again, while clients still work
	afterwards func() error // when all nodes are killed and their disks are read
}

// faults are all faults, in the order of the report.
var faults = []fault{
	{"quiet", 1, needsNothing, 10 * time.Second, (*run).doNothing,
		"nothing is done"},
	{"kill-owner", 1, needsNothing, 5 * time.Second, atOwner((*run).killNode),
		"kill -9 of the node that owns a room"},
	{"kill-leader", 3, needsNothing, 5 * time.Second, (*run).killLeader,
		"kill -9 of the node that leads the cluster"},
	{"kill-both", 5, needsNothing, 5 * time.Second, atOwner((*run).killLeaderAndOwner),
		"kill -9 of the leader and of an owner, at once"},
	{"kill-all", 1, needsNothing, time.Second, (*run).killAll,
		"kill -9 of all nodes at once"},
	{"zombie", 3, needsNothing, 6 * time.Second, atOwner((*run).freeze),
		"the owner of a room is frozen for 6 s, and then acts as if it were still the owner"},
	{"owner-cut", 3, needsLinks, 20 * time.Second, atOwner((*run).isolate),
		"the owner of a room reaches no other node"},
	{"split-2-3", 5, needsLinks, 75 * time.Second, (*run).splitOffTwo,
		"two nodes are cut off from the others for 75 s"},
	{"asymmetric-in", 3, needsLinks, 15 * time.Second, atOwner((*run).blockIncoming),
		"nothing that other nodes send reaches the owner of a room"},
	{"asymmetric-out", 3, needsLinks, 15 * time.Second, atOwner((*run).blockOutgoing),
		"nothing that the owner of a room sends reaches other nodes"},
	{"broken-link", 3, needsLinks, 20 * time.Second, atOwner((*run).blockOnePort),
		"one port is blocked between the owner of a room and another node"},
	{"port-blocked", 3, needsLinks, 20 * time.Second, atOwner((*run).blockRoomsPort),
		"no node reaches the port for rooms of a room's owner"},
	{"loss-20", 3, needsLinks, 20 * time.Second, (*run).losePackets,
		"every link between nodes drops 20 % of its packets"},
	{"zone-away", 7, needsZones | needsShortTimers, 30 * time.Second, atZone((*run).killZone),
		"kill -9 of one of three zones, for longer than every timer"},
	{"zone-cut", 7, needsZones | needsShortTimers | needsLinks, 30 * time.Second, atZone((*run).cutZone),
		"one of three zones is cut off, for longer than every timer"},
	{"two-away", 5, needsShortTimers | needsLinks, 25 * time.Second, atOwner((*run).killTwoReplicas),
		"kill -9 of two nodes that alone have some messages, for as long"},
	{"delete-away", 3, needsShortTimers, 40 * time.Second, deleteWhile((*run).killNode),
		"rooms and durable streams are deleted while a node is dead and replaced"},
	{"delete-cut", 3, needsLinks, 20 * time.Second, deleteWhile((*run).isolate),
		"rooms and durable streams are deleted while a node is cut off, but keeps its seat"},
	{"restore", 1, needsNothing, 0, (*run).backUpAtOnce,
		"one command backs up all nodes under load; later that is restored"},
	{"restore-by-node", 1, needsNothing, 0, (*run).backUpInTurn,
		"the same with one node after the other, while streams get new parts"},
	{"damaged-table", 3, needsTables, 10 * time.Second, atOwner((*run).damageTables),
		"a bit flips in each table of a node, and then much is written"},
	{"disks-tight", 4, needsOwnDisks | needsTables | needsShortTimers, 30 * time.Second, atOwner((*run).stopBesideFullDisks),
		"all disks are 85 % full and a node is stopped; then streams are deleted"},
	{"disk-full", 3, needsSmallDisk, 15 * time.Second, (*run).fillDisk,
		"the disk of one node has no space left"},
	{"fsync-error", 3, needsFailingDisk, 2 * time.Second, (*run).failSync,
		"the disk of one node accepts writes and fails to sync them"},
	{"disk-hangs", 3, needsFailingDisk, 30 * time.Second, (*run).hangDisk,
		"no write to the disk of one node returns for 30 s"},
	{"torn-wal", 3, needsNothing, 2 * time.Second, damage(truncateLog),
		"kill -9 of a node, whose newest log then lacks its last bytes"},
	{"flipped-wal", 3, needsNothing, 2 * time.Second, damage(flipBit),
		"kill -9 of a node, whose newest log then has a bit flipped"},
	{"empty-disk", 3, needsNothing, 2 * time.Second, damage(deleteData),
		"kill -9 of a node, whose data is then gone"},
	{"duplicate-name", 3, needsNothing, 2 * time.Second, (*run).duplicateName,
		"a node starts with the name of another one"},
	{"join-leave", 3, needsShortTimers, 5 * time.Second, (*run).joinAndLeave,
		"two nodes join under load, and leave again"},
	{"rolling-restart", 1, needsNothing, 0, (*run).rollingRestart,
		"one node after the other is stopped with SIGTERM and started again"},
	{"ports-attacked", 3, needsNothing, 0, (*run).sendNoise,
		"the ports between nodes get random data and idle connections"},
	{"broker-away", 1, needsBroker, 5 * time.Second, (*run).stopBroker,
		"the Kafka broker is stopped while one owner after the other is killed"},
	{"broker-flaps", 1, needsBroker, 8 * time.Second, atOwner((*run).flapBroker),
		"the Kafka broker stops and starts repeatedly while an owner is killed"},
}

// neverShortened are the faults that take their whole time even with -short. An isolated node may
// take 15 s to close its streams, and a node ends only after its disk has hung for 20 s. In the
// others, nodes need several seconds to notice the fault, and rooms must go on after that.
var neverShortened = []string{"owner-cut", "disk-hangs", "zone-cut", "two-away", "delete-cut", "damaged-table", "disks-tight"}

// ciFaults are tested for each change. Together they take a few minutes. Some include others: zone-away
// kills owners, and delete-cut cuts one off, which still believes that it owns its rooms.
var ciFaults = []string{"kill-all", "zone-away", "delete-cut", "restore-by-node", "empty-disk", "broker-away"}

// missing returns why a fault can't run with so many nodes on that network, or "" if it can.
func (f fault) missing(nodes int, n network.Network) string {
	switch {
	case nodes < f.nodes:
		return fmt.Sprintf("needs %d nodes", f.nodes)
	case f.needs.has(needsLinks) && n.Loopback():
		return "needs network namespaces, ip and iptables to cut links"
	case f.needs.has(needsSmallDisk|needsOwnDisks) && n.Loopback():
		return "needs namespaces to mount a small disk"
	case f.needs.has(needsFailingDisk) && (n.Loopback() || !network.Root()):
		return "needs namespaces and root to mount a disk that can fail"
	}
	return ""
}

// atOwner returns an injector that does something to the owner of a random room. It adds the owner
// to the effect.
func atOwner(do func(r *run, ctx context.Context, owner *node) (effect, error)) injector {
	return func(r *run, ctx context.Context) (effect, error) {
		owner, room, err := r.owner(ctx)
		if err != nil {
			return effect{}, err
		}
		e, err := do(r, ctx, owner)
		if e.nodes == nil {
			e.nodes = names(owner)
		}
		e.note = strings.TrimSuffix(fmt.Sprintf("%s, the owner of %s: %s", owner.Name, room, e.note), ": ")
		return e, err
	}
}

func (*run) doNothing(context.Context) (effect, error) { return effect{}, nil }
