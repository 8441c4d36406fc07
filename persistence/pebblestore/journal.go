package pebblestore

import (
	"bytes"
	"fmt"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

const (
	// If the journal has this many bytes or rooms, the next commit makes a checkpoint first. With
	// these limits, a checkpoint takes only a few milliseconds.
	maxJournalBytes = 1 << 20
	maxJournalRooms = 400
	// maxJournaledData is the size of the largest message that is written to the journal. For a
	// larger one, the second write costs more than the journal saves.
	maxJournaledData = 1 << 10
)

// journal has the turns that are durable in journal entries, but are not in the slots of their rooms
// yet. The package comment explains why. All methods except has need Store.writing.
type journal struct {
	entries uint32 // they have the numbers from 0 to entries-1
	bytes   int    // of the entries

	mu    sync.Mutex // locked by has, and while the map is changed
	rooms map[persistence.RoomKey]*journaledRoom
}

// journaledRoom has one room's turns in the journal.
type journaledRoom struct {
	head    persistence.Head
	records []persistence.Record
	keys    []*persistence.KeyEntry
}

// fitsJournal reports whether a write may be stored in the journal: it adds a small message to a room
// that has only messages. Such a write reads nothing from the store, and changes no alarm and no
// object id.
func fitsJournal(w *persistence.Write) bool {
	t := w.Turn
	return t != nil && w.Fence == nil && w.Head.Turn > 1 && !w.Head.Uneven &&
		t.Change == nil && len(t.Records) == 1 && len(t.Records[0].Data) <= maxJournaledData
}

// has reports whether the journal has turns of the room. Any goroutine may call it.
func (j *journal) has(room persistence.RoomKey) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.rooms[room] != nil
}

// needsCheckpoint reports whether a checkpoint has to come before a commit with this plan: the
// journal is full, or it has older turns of a room to which the commit writes directly.
func (j *journal) needsCheckpoint(p plan) bool {
	for room, r := range p {
		if r.direct && j.rooms[room] != nil {
			return true
		}
	}
	return j.bytes >= maxJournalBytes || len(j.rooms) >= maxJournalRooms
}

// putEntry adds the next entry to b. The entry holds the changes of another batch.
func (j *journal) putEntry(b *batch, changes *pebble.Batch) {
	if j.entries == 0 {
		b.setFormat(formatWithJournal)
	}
	b.key = appendJournalEntry(b.key[:0], j.entries)
	b.set(b.key, changes.Repr())
}

// remember keeps the turns of an entry in memory, after the entry has become durable. It leaves out
// the same old messages as the entry, so that the size of the entries also limits the memory.
func (j *journal) remember(cfg *Config, writes []persistence.Write, p plan, size int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries, j.bytes = j.entries+1, j.bytes+size
	if j.rooms == nil {
		j.rooms = make(map[persistence.RoomKey]*journaledRoom)
	}
	for i := range writes {
		w := &writes[i]
		planned := p[w.Room]
		if planned.direct {
			continue
		}
		room := j.rooms[w.Room]
		if room == nil {
			room = new(journaledRoom)
			j.rooms[w.Room] = room
		}
		room.head = w.Head
		if r := &w.Turn.Records[0]; inHistory(r, planned.newest, cfg.history(w.Room)) {
			room.records = append(room.records, *r)
		}
		if w.Turn.Key != nil {
			room.keys = append(room.keys, w.Turn.Key)
		}
	}
}

// checkpointLocked writes the turns of the journal to their rooms, and deletes the entries, in one
// batch. It needs no fsync: if a crash loses the batch, it also loses all later ones, and the
// entries are still there. The caller has locked s.writing, or is the only user of the store.
func (s *Store) checkpointLocked() error {
	j := &s.journal
	if j.entries == 0 {
		return nil
	}
	b := s.newBatch()
	b.deleteJournal(j.entries)
	for key, room := range j.rooms {
		for _, e := range room.keys {
			b.putKeyEntry(key, e)
		}
		b.putMeta(key, &room.head)
		b.putRecords(key, room.records, room.head.Last.Seq)
	}
	if err := b.commit(pebble.NoSync); err != nil {
		return fmt.Errorf("checkpoint: %w", err)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.entries, j.bytes, j.rooms = 0, 0, nil
	return nil
}

func (b *batch) deleteJournal(entries uint32) {
	b.setFormat(formatVersion)
	for number := range entries {
		b.key = appendJournalEntry(b.key[:0], number)
		b.delete(b.key)
	}
}

// replayJournal does the checkpoint for the entries that a crash has left in the store.
func (s *Store) replayJournal() error {
	b := s.newBatch()
	entries, err := readJournal(s.db, b.changes)
	if err != nil || entries == 0 {
		return err
	}
	b.deleteJournal(entries)
	return b.commit(pebble.NoSync)
}

// readJournal adds the changes in all entries of r to a batch, oldest first, and returns the number
// of entries. Nobody knows which rooms a damaged entry had, so it is an error for the whole store.
func readJournal(r pebble.Reader, into *pebble.Batch) (entries uint32, err error) {
	err = scan(r, []byte(keyJournal), []byte(keyJournal+"\xff"), func(it *pebble.Iterator) error {
		value, err := it.ValueAndErr()
		if err != nil {
			return asCorrupt(err)
		}
		if !bytes.Equal(it.Key(), appendJournalEntry(nil, entries)) {
			return fmt.Errorf("it is missing: %w", persistence.ErrCorrupt)
		}
		var entry pebble.Batch
		if err = entry.SetRepr(value); err == nil {
			err = into.Apply(&entry, nil)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", persistence.ErrCorrupt, err)
		}
		entries++
		return nil
	})
	if err != nil {
		return 0, fmt.Errorf("journal entry %d: %w", entries, err)
	}
	return entries, nil
}
