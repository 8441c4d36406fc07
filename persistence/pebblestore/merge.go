package pebblestore

import (
	"context"
	"errors"
	"fmt"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// mergeBytes is the approximate size of the batches that Merge writes.
const mergeBytes = 4 << 20

// Merged counts the rooms that Merge found in the other store.
type Merged struct {
	Rooms   int
	Added   int // rooms that were missing in the draft
	Newer   int // rooms that were more up to date than in the draft
	Damaged int // rooms that can't be read
}

// Merge copies those rooms from another store to the draft that are more up to date in the other
// store. A room that is damaged in the draft is also replaced by a sound one of the same age.
func (d *Draft) Merge(ctx context.Context, from *Inspection) (Merged, error) {
	m := merger{draft: d, from: from, damaged: setOf(from.lacks.Rooms)}
	var failed error
	err := from.Rooms(persistence.RoomKey{}, func(room persistence.RoomKey, _ persistence.Position) bool {
		failed = errors.Join(ctx.Err(), m.room(room))
		return failed == nil
	})
	if err := errors.Join(err, failed, m.write()); err != nil {
		return m.found, fmt.Errorf("merge: %w", err)
	}
	for _, room := range from.lacks.Rooms { // some of them are not in the other store at all
		if s, err := d.view().Load(room); err != nil || s.Turn == 0 {
			d.damaged[room] = true
		}
	}
	return m.found, nil
}

type merger struct {
	draft   *Draft
	from    *Inspection
	damaged map[persistence.RoomKey]bool // in from
	found   Merged
	writes  []persistence.Write
	bytes   int
}

// room copies the room if it is more up to date in the other store.
func (m *merger) room(room persistence.RoomKey) error {
	theirs, err := m.from.Load(room)
	if errors.Is(err, persistence.ErrCorrupt) {
		m.found.Rooms++
		m.found.Damaged++
		return nil
	}
	if err != nil || theirs.Turn == 0 { // without a turn, the room has only a fence
		return err
	}
	m.found.Rooms++
	here := m.draft.view()
	ours, err := here.Load(room)
	if errors.Is(err, persistence.ErrCorrupt) {
		ours, err = &persistence.State{}, nil
	}
	if err != nil {
		return err
	}
	order := replication.Compare(theirs, ours, m.from.Life().Epoch, here.Life().Epoch)
	sound := !m.damaged[room] && !theirs.Damaged
	better := order > 0 || order == 0 && sound && (m.draft.damaged[room] || ours.Damaged)
	if m.draft.onChoice != nil && ours.Turn > 0 {
		kept, dropped := ours, theirs
		if better {
			kept, dropped = theirs, ours
		}
		err = m.draft.onChoice(room, kept, dropped)
	}
	if !better && !sound && ours.Turn == 0 {
		m.draft.damaged[room] = true
	}
	if err != nil || !better {
		return err
	}
	if delete(m.draft.damaged, room); !sound {
		m.draft.damaged[room] = true
	}
	if ours.Turn == 0 {
		m.found.Added++
	} else {
		m.found.Newer++
	}
	return m.copy(room, theirs)
}

func (m *merger) copy(room persistence.RoomKey, s *persistence.State) error {
	fence := s.Fence
	if fence == (persistence.Fence{}) {
		fence = replication.StandaloneFence(s, m.from.Life().Epoch)
	}
	m.writes = append(m.writes, persistence.Write{Room: room, Fence: &fence, Copy: &persistence.Snapshot{
		Head: s.Head, History: s.History, Keys: s.Keys, Storage: s.Storage,
	}})
	m.bytes += s.Storage.Bytes()
	for i := range s.History {
		m.bytes += len(s.History[i].Data)
	}
	if m.bytes < mergeBytes && len(m.writes) < persistence.MaxTurnRecords {
		return nil
	}
	return m.write()
}

func (m *merger) write() error {
	if len(m.writes) == 0 {
		return nil
	}
	err := m.draft.store.Commit(m.writes)
	m.writes, m.bytes = m.writes[:0], 0
	return err
}

func setOf(rooms []persistence.RoomKey) map[persistence.RoomKey]bool {
	set := make(map[persistence.RoomKey]bool, len(rooms))
	for _, room := range rooms {
		set[room] = true
	}
	return set
}

// Union shows the rooms of two stores as they would be after Draft.Merge, without writing anything.
type Union struct{ A, B *Inspection }

// Load returns the room from the store in which it is more up to date.
func (u Union) Load(room persistence.RoomKey) (*persistence.State, error) {
	a, errA := u.A.Load(room)
	b, errB := u.B.Load(room)
	if errB == nil && b.Turn > 0 && (errA != nil || replication.Compare(b, a, u.B.Life().Epoch, u.A.Life().Epoch) > 0) {
		return b, nil
	}
	return a, errA
}

// Rooms calls yield for the rooms of A from a room on, until it returns false, and then for those of B. So
// it may yield a room twice.
func (u Union) Rooms(from persistence.RoomKey, yield func(persistence.RoomKey, persistence.Position) bool) error {
	return errors.Join(u.A.Rooms(from, yield), u.B.Rooms(from, yield))
}
