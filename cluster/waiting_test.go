package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// world is a model of a cluster with rooms. It uses the real Plan and View, and treats rooms by the
// rules of package replication.
type world struct {
	t       *testing.T
	random  *rand.Rand
	doc     agree.Document
	view    *View
	nodes   map[string]agree.NodeInfo
	away    map[string]time.Duration
	rooms   []*modelRoom
	refused bool
}

type modelRoom struct {
	name      string
	committed int
	replicas  map[string]modelReplica
}

// modelReplica follows an owner that began under a ring.
type modelReplica struct {
	ring uint64
	turn int
}

func newWorld(t *testing.T, seed uint64, replicas int, zones ...string) *world {
	w := &world{t: t, random: rand.New(rand.NewPCG(seed, 1)), nodes: map[string]agree.NodeInfo{}, away: map[string]time.Duration{}}
	var members []agree.Member
	for i, zone := range zones {
		name := fmt.Sprint("n", i)
		w.nodes[name] = agree.NodeInfo{Life: 1, Room: true, Format: Format, Zone: zone, Replicas: replicas, History: 10}
		members = append(members, w.nodes[name].Member(name, agree.Full))
	}
	doc, err := agree.First("c", replicas, 10, members)
	if err != nil {
		t.Fatal(err)
	}
	w.set(doc)
	for i := range 24 {
		w.rooms = append(w.rooms, &modelRoom{name: fmt.Sprint(seed, "-", i), replicas: map[string]modelReplica{}})
		w.write(w.rooms[i])
	}
	return w
}

func (w *world) set(doc agree.Document) {
	p, err := publicationOf(doc, "", &publication{})
	if err != nil || doc.Validate() != nil {
		w.t.Fatal(err, doc.Validate())
	}
	w.doc, w.view = doc, p.view
}

func (w *world) names() []string { return slices.Sorted(maps.Keys(w.nodes)) }

func (w *world) runs(name string) bool {
	_, away := w.away[name]
	return !away
}

func (w *world) observation() agree.Observation {
	o := agree.Observation{Alive: map[string]agree.NodeInfo{}, Absent: map[string]agree.Absence{}, Led: time.Hour, RingAge: time.Second}
	for name, n := range w.nodes {
		if w.runs(name) {
			o.Alive[name] = n
		} else {
			o.Absent[name] = agree.Absence{Seen: true, For: w.away[name]}
		}
	}
	return o
}

// plan makes one change, and reports whether there was one.
func (w *world) plan() bool {
	next, change := agree.Plan(w.doc, w.observation(), agree.DefaultRules())
	w.refused = w.refused || change.Refused
	if next.Number == w.doc.Number {
		return false
	}
	w.set(next)
	return true
}

func (w *world) setOf(r *Ring, room *modelRoom) []*Member {
	return r.ReplicaSet(nil, "k", room.name, r.Replicas())
}

// write lets the room's owner read the old replica sets and commit a turn on as few replicas as
// possible. It reports false if that is impossible now, and fails if the owner misses a turn.
func (w *world) write(room *modelRoom) bool {
	rings := w.view.RingsOf("k", room.name)
	var best modelReplica
	for _, r := range rings {
		for _, m := range w.setOf(r, room) {
			if has := room.replicas[m.Name]; w.runs(m.Name) && (has.ring > best.ring || has.ring == best.ring && has.turn > best.turn) {
				best = has
			}
		}
	}
	var acks []string
	for _, r := range rings {
		silent, lossy, set := 0, 0, w.setOf(r, room)
		acks = nil
		for _, m := range set {
			if !w.runs(m.Name) {
				silent++
			} else if w.nodes[m.Name].Life != m.Life {
				lossy++
			} else {
				acks = append(acks, m.Name)
			}
		}
		if r.version >= best.ring && agree.Blocked(len(set), silent, 0, lossy) {
			return false
		}
	}
	set := w.setOf(w.view.Ring(), room)
	if len(acks) <= len(set)/2 || !w.runs(set[0].Name) {
		return false
	}
	if best.turn != room.committed {
		w.t.Fatalf("room %s continues at turn %d, but %d was committed; replicas %v\n%+v", room.name, best.turn, room.committed, room.replicas, w.doc)
	}
	room.committed++
	w.random.Shuffle(len(acks), func(i, j int) { acks[i], acks[j] = acks[j], acks[i] })
	for _, name := range acks[:len(set)/2+1] {
		room.replicas[name] = modelReplica{w.view.Ring().version, room.committed}
	}
	return true
}

// work lets a node hand over its rooms, report, and delete what it no longer holds.
func (w *world) work(name string) {
	if !w.runs(name) {
		return
	}
	report := agree.Report{Version: w.view.Ring().version, Life: w.nodes[name].Life}
	doc, _ := agree.ReportCaughtUp(w.doc, name, report)
	done := w.view.HandsOver(name)
	for _, room := range w.rooms {
		has, ok := room.replicas[name]
		if wait, waits := w.view.WaitOf("k", room.name); !ok || !done || waits && has.ring <= wait.Ring {
			continue
		}
		if len(w.view.RingsOf("k", room.name)) > 1 {
			done = w.write(room)
		} else if !slices.ContainsFunc(w.setOf(w.view.Ring(), room), func(m *Member) bool { return m.Name == name }) && w.write(room) {
			delete(room.replicas, name)
		}
	}
	if done {
		doc, _ = agree.ReportDone(doc, name, report)
	}
	w.set(doc)
}

// rest lets all nodes work until nothing changes.
func (w *world) rest() {
	for range 200 {
		before := w.doc.Number
		for _, name := range w.names() {
			w.work(name)
		}
		for w.plan() {
		}
		if w.doc.Number == before {
			return
		}
	}
	w.t.Fatalf("the cluster does not come to rest: %+v", w.doc)
}

func (w *world) start(name string, crashed bool) {
	n := w.nodes[name]
	if crashed {
		n.Life++
	}
	w.nodes[name] = n
	delete(w.away, name)
}

// writable returns the number of rooms that can commit.
func (w *world) writable() int {
	n := 0
	for _, room := range w.rooms {
		if w.write(room) {
			n++
		}
	}
	return n
}

// TestAbsenceLosesNothing lets nodes go and return at random, for any time, while rooms commit and
// the number of replicas changes. No room may ever continue without a committed turn, and all must
// work when all nodes are back.
func TestAbsenceLosesNothing(t *testing.T) {
	t.Parallel()
	seeds := uint64(126)
	if testing.Short() {
		seeds = 21 // each layout with each number of replicas
	}
	for seed := range seeds {
		zones := [][]string{{"", "", "", "", "", "", ""}, {"a", "a", "a", "b", "b", "c", "c"}, {"a", "a", "b", "", ""}}[seed%3]
		w := newWorld(t, seed, []int{3, 3, 3, 5, 2, 1, 4}[seed%7], zones...)
		for range 250 {
			name := w.names()[w.random.IntN(len(zones))]
			switch n := w.random.IntN(40); {
			case n < 3 && len(w.away) < len(zones)/2:
				w.away[name] = []time.Duration{time.Minute, 1000 * time.Hour}[w.random.IntN(2)]
			case n < 7 && !w.runs(name):
				w.start(name, w.random.IntN(2) == 0)
			case n == 7:
				replicas := 1 + w.random.IntN(5)
				for name, info := range w.nodes {
					info.Replicas = replicas
					w.nodes[name] = info
				}
			case n < 16:
				w.plan()
			case n < 24:
				w.write(w.rooms[w.random.IntN(len(w.rooms))])
			default:
				w.work(name)
			}
		}
		if w.rest(); len(w.doc.Rings) > 1 && slices.ContainsFunc(w.view.Holders(), w.runs) {
			t.Fatalf("seed %d: a hand-over waits for absent nodes: %+v", seed, w.doc)
		}
		for name := range w.away {
			w.start(name, false)
		}
		w.rest()
		if d := w.doc; len(d.Rings) != 1 || len(d.Waiting)+len(d.Absent)+len(d.Last().Vacant) > 0 || d.Replicas != w.nodes["n0"].Replicas || w.writable() != len(w.rooms) {
			t.Fatalf("seed %d: all nodes are back, but %d rooms work: %+v", seed, w.writable(), d)
		}
	}
}

// TestMembersChangeWhileRoomsWait makes many more changes than there may be rings.
func TestMembersChangeWhileRoomsWait(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 3, "", "", "", "", "", "", "")
	w.away["n5"], w.away["n6"] = 1000*time.Hour, 1000*time.Hour
	w.rest()
	working := w.writable()
	if working == 0 || working == len(w.rooms) || !slices.Equal(w.view.Awaited(), []string{"n5", "n6"}) {
		t.Fatalf("%d of %d rooms work, and %v are awaited", working, len(w.rooms), w.view.Awaited())
	}
	for i := range 2 * agree.MaxRings {
		if i%4 == 0 {
			w.nodes[fmt.Sprint("new", i)] = w.nodes["n0"]
		}
		name := fmt.Sprint("n", i%5)
		w.away[name] = time.Minute
		if w.rest(); w.writable() != working {
			t.Fatalf("%d rooms work while %s restarts, want %d", w.writable(), name, working)
		}
		w.start(name, true)
		w.rest()
	}
	if holders := len(w.view.Holders()); w.refused || holders != len(w.nodes)-2 || w.writable() != working {
		t.Fatalf("refused %v, %d holders of %d nodes, %d rooms work", w.refused, holders, len(w.nodes), w.writable())
	}
	w.start("n5", false)
	w.start("n6", false)
	if w.rest(); w.writable() != len(w.rooms) || len(w.doc.Waiting) > 0 {
		t.Fatalf("%d rooms work after the return: %+v", w.writable(), w.doc)
	}
}

func TestNoRoomWaitsForAZone(t *testing.T) {
	t.Parallel()
	for _, replicas := range []int{3, 5} {
		w := newWorld(t, 1, replicas, "a", "a", "a", "b", "b", "c", "c")
		for _, name := range []string{"n0", "n1", "n2"} { // the leader notices one after the other
			w.away[name] = time.Minute
			w.plan()
		}
		if w.rest(); w.writable() != len(w.rooms) || len(w.view.Awaited()) > 0 {
			t.Errorf("%d replicas: %d of %d rooms work, and %v are awaited", replicas, w.writable(), len(w.rooms), w.view.Awaited())
		}
	}
}

func TestGivingUpEndsTheWait(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 1, 3, "", "", "", "", "")
	w.away["n3"], w.away["n4"] = time.Minute, time.Minute
	w.rest()
	for _, wrong := range []string{"n0", "stranger"} {
		if _, err := agree.GiveUp(w.doc, w.observation(), []string{"n3", wrong}); err == nil {
			t.Errorf("%s was given up", wrong)
		}
	}
	w.rooms = nil // the model knows no loss
	for _, step := range []struct{ name, awaited string }{{"n3", "[n4]"}, {"n4", "[]"}} {
		doc, err := agree.GiveUp(w.doc, w.observation(), []string{step.name})
		if err != nil {
			t.Fatal(err)
		}
		w.set(doc)
		if w.rest(); fmt.Sprint(w.view.Awaited()) != step.awaited {
			t.Errorf("after %s, %v are awaited, want %s", step.name, w.view.Awaited(), step.awaited)
		}
	}
	if d := w.doc; len(d.Rings) != 1 || len(d.Waiting)+len(d.Absent)+len(d.Last().Vacant) > 0 {
		t.Errorf("something remains of the nodes: %+v", d)
	}
}
