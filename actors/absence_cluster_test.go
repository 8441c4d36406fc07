package actors_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/clustertest"
	"github.com/parlor-sse/parlor/persistence"
)

const absenceRooms = 30

func nthRoom(i int) string { return fmt.Sprint("room-", i) }

// filledCluster starts nodes whose configurations are changed, and gives each room one message.
func filledCluster(t *testing.T, change func(*cluster.Config), names ...string) *testCluster {
	f := &testCluster{
		Net: clustertest.New(t, change, names...), t: t, change: func(*actors.Config) {},
		stores: make(map[string]persistence.Store), nodes: make(map[string]*testNode),
	}
	f.start(names...)
	f.Ring(names...)
	for i := range absenceRooms {
		f.nodes[names[0]].publish(nthRoom(i), 1)
	}
	f.holdsCopies(names, min(f.Node(names[0]).Config.Replicas, len(names))*absenceRooms)
	return f
}

// copies counts the replicas with messages on the disks of the nodes.
func (f *testCluster) copies(names []string) (n int) {
	for _, name := range names {
		err := f.stores[name].Rooms(persistence.RoomKey{}, func(_ persistence.RoomKey, last persistence.Position) bool {
			n += int(min(last.Seq, 1))
			return true
		})
		if err != nil {
			f.t.Fatal(err)
		}
	}
	return n
}

func (f *testCluster) holdsCopies(names []string, want int) {
	f.t.Helper()
	f.Eventually(fmt.Sprintf("%d replicas at %v", want, names), func() bool { return f.copies(names) == want })
}

// cutPower ends nodes so that no room is handed over in between.
func (f *testCluster) cutPower(names ...string) {
	for _, name := range names {
		b := f.nodes[name]
		delete(f.nodes, name)
		b.listener.Close()
		_ = b.committer.Close()
		b.System.Close()
	}
	f.Kill(names...)
}

// hasMessages checks that a room has so many messages.
func (f *testCluster) hasMessages(room string, want int) {
	f.t.Helper()
	f.Eventually(fmt.Sprintf("%d messages in %s", want, room), func() bool {
		history, err := f.nodes["n1"].History(ctx(f.t), key(room))
		return err == nil && len(history) == want
	})
}

// TestAbsentNodeKeepsItsSeat checks that nothing is copied while a node is away for a short time, and
// that its rooms are copied after a long time, but only when there is space.
func TestAbsentNodeKeepsItsSeat(t *testing.T) {
	t.Parallel()
	var free atomic.Uint64
	var asked atomic.Int64
	free.Store(1000)
	all, rest := []string{"n1", "n2", "n3", "n4"}, []string{"n1", "n2", "n3"}
	f := filledCluster(t, func(c *cluster.Config) {
		c.GoneAfter = time.Second
		c.Space = func() (cluster.Space, error) {
			asked.Add(1)
			return cluster.Space{Used: 500_000, Free: free.Load() * 1000, Total: 1_000_000}, nil
		}
	}, all...)
	before := f.copies(rest)
	free.Store(300)
	f.kill("n4")
	f.Ring(rest...)
	for i := range absenceRooms {
		f.nodes["n1"].publish(nthRoom(i), 2)
	}
	twice := asked.Load() + 2*int64(len(rest))
	f.Eventually("the leader has asked for space twice", func() bool { return asked.Load() >= twice })
	absent := f.nodes["n1"].Members().Absent
	if got := f.copies(rest); got != before || len(absent) != 1 || absent[0].Name != "n4" || absent[0].State() != "failed" || absent[0].Replaced {
		t.Fatalf("%d replicas after %d; absent: %+v", got, before, absent)
	}
	free.Store(1000)
	f.holdsCopies(rest, 3*absenceRooms)

	f.start("n4")
	f.Ring(all...)
	f.holdsCopies(all, 3*absenceRooms)
	if absent := f.nodes["n1"].Members().Absent; len(absent) > 0 {
		t.Errorf("absent after the return: %+v", absent)
	}
}

// TestNearlyFullNodeCopiesLater raises the number of replicas node by node, and then adds a node
// whose disk is nearly full.
func TestNearlyFullNodeCopiesLater(t *testing.T) {
	t.Parallel()
	all := []string{"n1", "n2", "n3"}
	f := filledCluster(t, func(c *cluster.Config) { c.Replicas = 2 }, all...)
	for _, name := range all {
		if got := f.Node("n3").View().Replicas; got != 2 {
			t.Fatalf("%d replicas before %s is set to 3", got, name)
		}
		f.kill(name)
		f.Node(name).Config.Replicas = 3
		f.Ring(slices.DeleteFunc(slices.Clone(all), func(n string) bool { return n == name })...)
		f.start(name)
		f.Ring(all...)
	}
	f.holdsCopies(all, 3*absenceRooms)

	var free, asked atomic.Uint64
	f.Add("n4").Config.Space = func() (cluster.Space, error) {
		asked.Add(1)
		return cluster.Space{Free: free.Load(), Total: 1 << 30}, nil
	}
	f.start("n4")
	f.Eventually("n4 has looked for space twice", func() bool { return asked.Load() >= 2 })
	if got := f.copies([]string{"n4"}); got > 0 {
		t.Fatalf("a full disk has taken %d rooms", got)
	}
	free.Store(1 << 29)
	f.Ring("n1", "n2", "n3", "n4")
	f.holdsCopies(append(all, "n4"), 3*absenceRooms)
}

// TestRoomsWaitForAbsentNodes takes two of five nodes away for longer than every timer.
func TestRoomsWaitForAbsentNodes(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"they return", "they are given up"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			gone := []string{"n4", "n5"}
			f := filledCluster(t, func(c *cluster.Config) { c.GoneAfter = time.Second }, "n1", "n2", "n3", "n4", "n5")
			var waiting, working []string
			for i := range absenceRooms {
				set := f.Node("n1").View().Ring().ReplicaSet(nil, actors.DefaultKind, nthRoom(i), 3)
				if len(slices.DeleteFunc(set, func(m *cluster.Member) bool { return slices.Contains(gone, m.Name) })) == 1 {
					waiting = append(waiting, nthRoom(i))
				} else {
					working = append(working, nthRoom(i))
				}
			}
			f.cutPower(gone...)
			f.Add("n6")
			f.start("n6")
			f.Ring("n1", "n2", "n3", "n6")
			f.Eventually("all timers have passed, and the rooms are counted", func() bool {
				m := f.nodes["n1"].Members()
				done := func(a cluster.AbsentNode) bool { return a.Awaited && a.Replaced }
				return m.Rings == 1 && len(m.Absent) == 2 && done(m.Absent[0]) && done(m.Absent[1]) && m.WaitingRooms == len(waiting)
			})
			for _, room := range working {
				f.nodes["n1"].publish(room, 2)
			}
			f.Eventually("a room says that it waits", func() bool {
				soon, cancel := context.WithTimeout(ctx(t), 300*time.Millisecond)
				defer cancel()
				history, err := f.nodes["n1"].History(soon, key(waiting[0]))
				if err == nil {
					t.Fatalf("a room without a majority answers with %d messages", len(history))
				}
				return errors.Is(err, actors.ErrRoomWaits) || end == "they return" // that takes some seconds, so once is enough
			})

			if end == "they return" {
				f.start(gone...)
				f.Ring("n1", "n2", "n3", "n4", "n5", "n6")
			} else {
				n2 := f.Node("n2")
				if _, running := errors.AsType[cluster.CantGiveUpError](n2.GiveUp(ctx(t), []string{"n1"})); !running {
					t.Error("a running node was not refused")
				}
				f.Eventually("the loss is known", func() bool {
					one, _ := n2.LossOf(ctx(t), gone[:1])
					both, _ := n2.LossOf(ctx(t), gone)
					return one.Rooms == 0 && one.StillWaiting == len(waiting) &&
						both.Rooms == len(waiting) && both.LostShare == 0 && slices.Contains(both.Names, actors.DefaultKind+":"+waiting[0])
				})
				if err := n2.GiveUp(ctx(t), gone); err != nil {
					t.Fatal(err)
				}
			}
			for _, room := range waiting {
				f.hasMessages(room, 1)
			}
			for _, room := range working {
				f.hasMessages(room, 2)
			}
			f.holdsCopies(f.Running(), 3*absenceRooms)
			f.Eventually("nothing waits", func() bool {
				m := f.nodes["n1"].Members()
				return len(m.Absent)+m.WaitingRooms+len(f.Node("n1").View().Waiting) == 0
			})
		})
	}
}

// TestZoneFails takes away half of the nodes, which are one of three zones.
func TestZoneFails(t *testing.T) {
	t.Parallel()
	zones := map[string]string{"n1": "a", "n2": "b", "n3": "c", "n4": "c"}
	f := filledCluster(t, func(c *cluster.Config) { c.Zone = zones[c.Node] }, "n1", "n2", "n3", "n4")
	f.cutPower("n3", "n4")
	f.Ring("n1", "n2")
	for i := range absenceRooms {
		f.nodes["n1"].publish(nthRoom(i), 2)
		f.hasMessages(nthRoom(i), 2)
	}
	if awaited := f.Node("n1").View().Awaited(); len(awaited) > 0 {
		t.Errorf("rooms wait for %v", awaited)
	}
}
