package durable_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
)

// disk is what a store has at one moment, by the names of the rooms.
type disk map[string]*persistence.State

// machine is a node with parts of 100 bytes, whose store a test can copy and replace. It runs in fake time.
type machine struct {
	node
	limits durable.Limits
	store  *persistence.MemoryStore
	stop   func()
}

func withMachine(t *testing.T, f func(t *testing.T, m *machine)) {
	synctest.Test(t, func(t *testing.T) {
		m := &machine{node: node{t: t}, limits: durable.Limits{PartBytes: 100}, stop: func() {}}
		m.start(nil)
		defer func() {
			m.stop()
			time.Sleep(time.Minute) // goroutines with timers end meanwhile
		}()
		f(t, m)
	})
}

// start stops the node, and starts it on a store with these rooms.
func (m *machine) start(d disk) {
	m.t.Helper()
	m.stop()
	time.Sleep(time.Second)
	m.store = persistence.NewMemoryStore(persistence.MemoryConfig{History: 10})
	for name, s := range d {
		m.check(m.store.Commit([]persistence.Write{{
			Room: persistence.RoomKey{Kind: durable.KindName, Name: name}, Fence: &persistence.Fence{},
			Copy: &persistence.Snapshot{Head: s.Head, History: s.History, Storage: s.Storage.Clone()},
		}}))
	}
	committer, err := persistence.OpenCommitter(m.store, persistence.CommitterConfig{})
	m.check(err)
	cfg := actors.DefaultConfig()
	cfg.Node, cfg.Ring, cfg.Kinds = "test", cluster.Alone("test"), []actors.Kind{m.limits.Kind()}
	cfg.Store, cfg.Committer, cfg.Durability, cfg.History = m.store, committer, actors.DurabilityMemory, 10
	cfg.Engine.Portable, cfg.Heartbeat, cfg.Logger = true, time.Hour, slog.New(slog.NewTextHandler(m.t.Output(), nil))
	system, err := actors.Open(cfg)
	m.check(err)
	m.Node = &actorstest.Node{System: system}
	m.stop = func() {
		m.check(committer.Close())
		system.Close()
	}
}

func (m *machine) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

// copyDisk returns what is stored when the rooms have nothing left to do.
func (m *machine) copyDisk() disk {
	time.Sleep(100 * time.Millisecond)
	d := disk{}
	m.check(m.store.Rooms(persistence.RoomKey{}, func(key persistence.RoomKey, _ persistence.Position) bool {
		s, err := m.store.Load(key)
		m.check(err)
		d[key.Name] = s
		return true
	}))
	return d
}

// partsOf returns the rooms with the older data of a stream, in their order.
func (d disk) partsOf(path string) (rooms []string) {
	d[path].Storage.Ascend("", func(it persistence.Item) bool {
		var p struct{ Room string }
		if strings.Contains(it.Key, "part/") && json.Unmarshal(it.Value, &p) == nil {
			rooms = append(rooms, p.Room)
		}
		return true
	})
	return rooms
}

func (m *machine) create(path string) {
	m.t.Helper()
	m.want(http.StatusCreated, "PUT", path, nil, "Content-Type", octets)
}

func (m *machine) fork(path, from, offset string) actors.Reply {
	m.t.Helper()
	return m.do("PUT", path, nil, "Stream-Forked-From", "/v1/stream/"+from, durable.HeaderForkedRoom, from, "Stream-Fork-Offset", offset)
}

// add appends a text several times, each time in a request of its own, and returns the last offset.
func (m *machine) add(path, text string, times int) (offset string) {
	m.t.Helper()
	for range times {
		offset = m.want(http.StatusNoContent, "POST", path, []byte(text), "Content-Type", octets).Header.Get(durable.HeaderNext)
		time.Sleep(time.Millisecond) // parts move meanwhile
	}
	return offset
}

// readOn reads as far as it can. If a refusal ends that, it returns its code and where the stream goes on.
func (m *machine) readOn(path, offset string) (data []byte, code, next string) {
	m.t.Helper()
	for {
		p, err := durable.Read(context.Background(), m.Call, room(path), offset)
		if no, ok := errors.AsType[*actors.Refusal](err); ok {
			if lost, ok := errors.AsType[*durable.LostError](err); ok {
				next = lost.Next
			}
			return data, no.Code, next
		}
		m.check(err)
		if data, offset = append(data, p.Data...), p.To; p.UpToDate {
			return data, "", offset
		}
	}
}

// TestOffsetsMeanOneThing draws appends, forks, restarts and returns to older disks. Each offset that was
// ever given out stands for the data before it. A stream that begins with that data has to go on from
// there, and any other one has to refuse the offset.
func TestOffsetsMeanOneThing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		withMachine(t, func(t *testing.T, m *machine) {
			random := rand.New(rand.NewPCG(seed, 1))
			streams := map[string]string{"s0": ""}
			ends := map[string]string{} // the newest offset of each stream
			meant := map[string]string{}
			m.create("s0")
			old, oldStreams := m.copyDisk(), maps.Clone(streams)
			pick := func(from map[string]string) string {
				return slices.Sorted(maps.Keys(from))[random.IntN(len(from))]
			}
			for step := range 120 {
				switch path, n := pick(streams), random.IntN(20); {
				case n == 0:
					old, oldStreams = m.copyDisk(), maps.Clone(streams)
				case n == 1:
					m.start(old)
					streams = maps.Clone(oldStreams)
				case n < 6:
					m.start(m.copyDisk())
				case n < 9 && len(meant) > 0:
					offset, name := pick(meant), fmt.Sprint("s", len(streams))
					has := strings.HasPrefix(streams[path], meant[offset])
					if status := m.fork(name, path, offset).Status; has != (status == http.StatusCreated) {
						t.Fatalf("seed %d: a fork of %s at %s got %d, and the stream has the offset: %v", seed, path, offset, status, has)
					}
					if has {
						streams[name] = meant[offset]
					}
				default:
					text := fmt.Sprintf("%03d%s", step, strings.Repeat(".", random.IntN(90)))
					offset := m.add(path, text, 1)
					if _, used := meant[offset]; used || offset <= ends[path] {
						t.Fatalf("seed %d: %s got the offset %s after %s; it was used before: %v", seed, path, offset, ends[path], used)
					}
					streams[path] += text
					meant[offset], ends[path] = streams[path], offset
				}
			}
			for path, all := range streams {
				for offset, before := range meant {
					data, code, next := m.readOn(path, offset)
					if rest, has := strings.CutPrefix(all, before); has != (code == "") || has && string(data) != rest {
						t.Fatalf("seed %d: %s from %s: %q, %q; the stream has the offset: %v", seed, path, offset, code, data, has)
					}
					if code == "offset_lost" && meant[next] != "" && !strings.HasPrefix(all, meant[next]) {
						t.Fatalf("seed %d: %s goes on at %s, which it does not have", seed, path, next)
					}
				}
			}
		})
	}
}

// TestLostEnd checks where a reader of a lost end is sent: at once, after new appends, and when these
// have moved to other rooms. The stream begins as one of the previous release, and the parts of the lost
// end are still there.
func TestLostEnd(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		m.limits.Upgraded = func() bool { return false }
		m.start(nil)
		m.create("s")
		first := m.add("s", "kept ", 1)
		m.start(m.copyDisk())
		kept := m.add("s", "kept ", 5)
		if first[:16] != kept[:16] {
			t.Errorf("offsets %s and %s, which nodes of the previous release take for those of two streams", first, kept)
		}
		night := m.copyDisk()
		seen := m.add("s", "lost.lost.", 60)
		mixed := m.copyDisk()
		mixed["s"] = night["s"]
		m.limits.Upgraded = nil
		m.start(mixed)
		want := ""
		for _, times := range []int{0, 3, 100} {
			m.add("s", "new and newer ", times)
			want += strings.Repeat("new and newer ", times)
			if _, code, next := m.readOn("s", seen); code != "offset_lost" || next != kept {
				t.Errorf("after %d appends: %q and %s, want offset_lost and %s", times, code, next, kept)
			}
			if data, code, _ := m.readOn("s", kept); string(data) != want || code != "" {
				t.Errorf("after %d appends: %q, %q", times, code, data)
			}
		}
	})
}

// TestHoles removes parts of a stream. Its readers, and those of a fork, get all other data.
func TestHoles(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		m.create("s")
		for i := range 10 {
			m.add("s", strings.Repeat(fmt.Sprint(i), 50), 1)
			m.start(m.copyDisk())
			m.add("s", strings.Repeat(fmt.Sprint(i), 50), 1)
		}
		m.fork("f", "s", "")
		d := m.copyDisk()
		for i, name := range d.partsOf("s") {
			if i == 0 || i == 3 || i == 4 {
				delete(d, name)
			}
		}
		m.start(d)
		for _, path := range []string{"s", "f"} {
			var got []string
			for offset, code := durable.Start, "begin"; code != ""; {
				var data []byte
				data, code, offset = m.readOn(path, offset)
				got = append(got, fmt.Sprintf("%d of %q %s", len(data), slices.Compact(bytes.Clone(data)), code))
			}
			if want := []string{`0 of "" data_lost`, `200 of "12" data_lost`, `500 of "56789" `}; !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", path, got, want)
			}
		}
	})
}

// TestSourceThatLostItsFork checks that a fork does not show what its source got after losing its end.
func TestSourceThatLostItsFork(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		m.create("s")
		before := m.copyDisk()
		forked := m.add("s", "yes", 1)
		m.fork("f", "s", "")
		m.add("f", "!", 1)
		d := m.copyDisk()
		d["s"] = before["s"]
		m.start(d)
		m.add("s", "no, never", 1)
		if data, code, next := m.readOn("f", durable.Start); len(data) > 0 || code != "data_lost" || next != forked {
			t.Errorf("got %q, %q and %s, want data_lost and %s", data, code, next, forked)
		}
	})
}

// TestDeletedSource checks that a deleted stream keeps only what its forks read, also in its parts and
// when a fork is between them.
func TestDeletedSource(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		stored := func(text string) (n int) {
			for _, s := range m.copyDisk() {
				s.Storage.Ascend("udata/", func(it persistence.Item) bool {
					n += strings.Count(string(it.Value), text)
					return true
				})
			}
			return n
		}
		m.create("s")
		first := m.add("s", "<1>", 50)
		m.start(m.copyDisk())
		second := m.add("s", "<2>", 100)
		m.add("s", "<3>", 100)
		m.fork("middle", "s", second)
		m.add("middle", "<4>", 100)
		m.fork("short", "middle", first)
		m.fork("empty", "s", durable.Start)
		early := m.copyDisk()

		m.want(http.StatusNoContent, "DELETE", "s", nil)
		if two, three := stored("<2>"), stored("<3>"); two != 100 || three != 0 {
			t.Errorf("%d appends before the fork and %d after it are stored", two, three)
		}
		m.has("middle", strings.Repeat("<1>", 50)+strings.Repeat("<2>", 100)+strings.Repeat("<4>", 100))
		m.want(http.StatusNoContent, "DELETE", "middle", nil)
		if n := stored("<2>") + stored("<4>"); n != 0 {
			t.Errorf("%d appends are stored that no fork reads", n)
		}
		m.has("short", strings.Repeat("<1>", 50))

		m.restore(m.copyDisk().with(early, "s", "middle"), &durable.Restore{}, `stream "middle" is left out`, `stream "s" is left out`)
		m.has("short", strings.Repeat("<1>", 50))
		m.want(http.StatusNoContent, "DELETE", "short", nil)
		m.want(http.StatusNoContent, "DELETE", "empty", nil)
		if n := stored("<"); n != 0 {
			t.Errorf("%d appends are stored after the last fork was deleted", n)
		}
		m.create("s")
	})
}
