package durable_test

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/persistence"
)

// A disk is also the store of a Backup, and the store and the draft of a Restore.

func (d disk) Rooms(_ persistence.RoomKey, yield func(persistence.RoomKey, persistence.Position) bool) error {
	for _, name := range slices.Sorted(maps.Keys(d)) {
		if !yield(persistence.RoomKey{Kind: durable.KindName, Name: name}, d[name].Last) {
			break
		}
	}
	return nil
}

func (d disk) Load(room persistence.RoomKey) (*persistence.State, error) {
	if s := d[room.Name]; s != nil {
		return s, nil
	}
	return &persistence.State{}, nil
}

func (d disk) Items(room persistence.RoomKey, prefix string, yield func(persistence.Item) bool) error {
	s, err := d.Load(room)
	s.Storage.Ascend(prefix, func(it persistence.Item) bool { return strings.HasPrefix(it.Key, prefix) && yield(it) })
	return err
}

func (d disk) Change(room persistence.RoomKey, c persistence.Change) error {
	old, _ := d.Load(room)
	s, turn := *old, persistence.Turn{Change: &c}
	s.Storage = s.Storage.Clone()
	s.Storage.Apply(&c)
	s.Head, d[room.Name] = s.Head.After(&turn, s.Storage), &s
	return turn.Check()
}

func (d disk) Forget(room persistence.RoomKey) error {
	delete(d, room.Name)
	return nil
}

// with returns a copy of the disk that has some rooms as another disk has them, or lacks them.
func (d disk) with(other disk, rooms ...string) disk {
	d = maps.Clone(d)
	for _, name := range rooms {
		if delete(d, name); other[name] != nil {
			d[name] = other[name]
		}
	}
	return d
}

// allParts returns the rooms of parts that have data.
func (d disk) allParts() (rooms []string) {
	for _, name := range slices.Sorted(maps.Keys(d)) {
		if strings.HasPrefix(name, "~~") && !strings.HasPrefix(name, "~~directory") && d[name].Items > 0 {
			rooms = append(rooms, name)
		}
	}
	return rooms
}

// restore checks a disk, starts the machine on it, and compares the findings with the beginnings of lines.
func (m *machine) restore(d disk, r *durable.Restore, want ...string) {
	m.t.Helper()
	r.Store, r.Draft = d, d
	found, err := r.Check(context.Background())
	m.check(err)
	if !slices.EqualFunc(found, want, func(f durable.Finding, text string) bool { return strings.HasPrefix(f.String(), text) }) {
		m.t.Errorf("found %q, want %q", found, want)
	}
	m.start(d)
}

func (m *machine) has(path, want string) {
	m.t.Helper()
	if data, code, _ := m.readOn(path, durable.Start); string(data) != want || code != "" {
		m.t.Errorf("%s has %q and %q, want %q", path, data, code, want)
	}
}

func (m *machine) lists(want ...string) {
	m.t.Helper()
	paths, _, err := durable.Manager{Call: m.Call}.List(context.Background(), "", "", 100)
	if err != nil || !slices.Equal(paths, want) {
		m.t.Errorf("the directory has %q, want %q; error %v", paths, want, err)
	}
}

const fifty = "0123456789012345678901234567890123456789012345678\n"

// TestRestoreListsHoles checks that the findings are what readers meet.
func TestRestoreListsHoles(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		for _, path := range []string{"s", "whole", "gone"} {
			m.create(path)
			m.add(path, fifty, 20)
		}
		m.fork("f", "s", "")
		d := m.copyDisk()
		parts := d.partsOf("s")
		d = d.with(nil, parts[1], parts[2], "gone")
		m.start(d)
		_, _, next := m.readOn("s", durable.Start)
		hole := " has a hole: bytes 100 to 300; data goes on at offset " + next
		m.restore(d, &durable.Restore{Lacking: true}, `stream "f"`+hole, `stream "gone" is lost`, `stream "s"`+hole)
		m.has("whole", strings.Repeat(fifty, 20))
		m.lists("f", "s", "whole")
		if got, want := len(d.allParts()), 2*len(parts)-2; got != want {
			t.Errorf("%d parts are left, want the %d that streams read", got, want)
		}
	})
}

// TestRestoreOfUnevenBackups puts rooms of an early and of a late moment together.
func TestRestoreOfUnevenBackups(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		for _, path := range []string{"grows", "idle", "deleted"} {
			m.create(path)
			m.add(path, fifty, 7)
		}
		began, early := time.Now(), m.copyDisk()
		m.add("grows", fifty, 10)
		m.fork("late-fork", "grows", "")
		m.fork("idle-fork", "idle", "")
		m.create("late")
		m.add("late", fifty, 7)
		m.create("unlisted")
		m.want(http.StatusNoContent, "DELETE", "deleted", nil)
		late := m.copyDisk()

		d := early.with(late, append(early.partsOf("deleted"), "grows", "late-fork", "idle-fork", "late", "unlisted")...)
		r := &durable.Restore{Draft: d, Began: began}
		m.check(r.Choice(room("grows"), late["grows"], early["grows"]))
		m.restore(d, r, `stream "deleted" is left out`, `stream "grows" is set back from 850 to 350 bytes`,
			`stream "late" is left out`, `stream "late-fork" is left out`)
		m.lists("grows", "idle", "idle-fork", "unlisted")
		m.add("grows", "more", 100)
		m.has("grows", strings.Repeat(fifty, 7)+strings.Repeat("more", 100))
		m.want(http.StatusNoContent, "DELETE", "idle", nil)
		m.has("idle-fork", strings.Repeat(fifty, 7))

		// The parts and the source are newer than the streams. Nothing stays that no stream knows.
		m.restore(late.with(early, "grows", "late", "late-fork", "idle-fork"), &durable.Restore{})
		for _, path := range []string{"grows", "idle"} {
			m.want(http.StatusNoContent, "DELETE", path, nil)
			m.want(http.StatusNotFound, "HEAD", path, nil)
		}
		if left := m.copyDisk().allParts(); len(left) > 0 {
			t.Errorf("these parts are left: %q", left)
		}
	})
}

// backUp returns the disk of a node as its backup has it, and the remarks.
func (m *machine) backUp(d disk, call durable.Caller, since time.Time) (disk, []string) {
	m.t.Helper()
	b, out := &durable.Backup{Store: d, Call: call, Since: since}, maps.Clone(d)
	for _, room := range b.Plan(context.Background()) {
		delete(out, room.Name)
	}
	remarks, err := b.Copies(context.Background(), func(room persistence.RoomKey, items []persistence.Item) error {
		return out.Change(room, persistence.Change{Clear: true, Puts: items})
	})
	m.check(err)
	return out, remarks
}

// TestBackupCopiesNewParts backs up a node that has only the stream's own room, after all other nodes.
func TestBackupCopiesNewParts(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		m.create("s")
		m.add("s", fifty, 9)
		others, began := m.copyDisk().with(nil, "s"), time.Now()
		m.start(m.copyDisk())
		large := strings.Repeat("x", 900_000) // more than one answer
		m.add("s", large, 1)
		m.add("s", fifty, 9)
		all := m.copyDisk()
		node := disk{"s": all["s"]}

		down := func(context.Context, actors.Call) (actors.Reply, error) { return actors.Reply{}, actors.ErrUnavailable }
		if _, remarks := m.backUp(node, down, began); len(remarks) != 1 {
			t.Errorf("without the other nodes, the remarks are %q", remarks)
		}
		got, remarks := m.backUp(node, m.Call, began)
		if want := all.with(nil, others.allParts()...).allParts(); !slices.Equal(got.allParts(), want) || len(remarks) > 0 {
			t.Errorf("the backup has %q, want %q; remarks %q", got.allParts(), want, remarks)
		}
		maps.Copy(got, others)
		m.restore(got, &durable.Restore{})
		m.has("s", strings.Repeat(fifty, 9)+large+strings.Repeat(fifty, 9))
	})
}

// TestBackupLeavesOutDeletedParts backs up nodes while the parts of a deleted stream wait to be erased.
func TestBackupLeavesOutDeletedParts(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		m.create("s")
		m.add("s", fifty+fifty, 100) // more parts than are released at once
		m.create("stays")
		m.add("stays", fifty, 9)
		before := m.copyDisk()
		m.want(http.StatusNoContent, "DELETE", "s", nil)
		after := m.copyDisk()
		kept := before.partsOf("stays")
		if len(after.allParts()) == len(kept) {
			t.Fatal("all parts are erased already")
		}
		stopped, _ := m.backUp(after, nil, time.Time{})
		running, _ := m.backUp(after.with(nil, "s", "stays"), m.Call, time.Time{})
		for _, d := range []disk{stopped, running} {
			if got := d.allParts(); fmt.Sprint(got) != fmt.Sprint(slices.Sorted(slices.Values(kept))) {
				t.Errorf("the backup has the parts %q, want %q", got, kept)
			}
		}
		m.restore(running.with(before, "s", "stays"), &durable.Restore{}, `stream "s" is left out, because it was deleted`)
	})
}
