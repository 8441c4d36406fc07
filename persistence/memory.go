package persistence

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/btree"
)

// How many messages of a room a store keeps: the default, and the maximum.
const (
	DefaultHistory = 10
	MaxHistory     = 1 << 16
)

// Histories is the number of messages that rooms keep, by kind.
type Histories map[string]int

// Of returns the number for a kind. If there is none for the kind, it returns the value of
// otherwise.
func (h Histories) Of(kind string, otherwise int) int {
	if n, ok := h[kind]; ok {
		return n
	}
	return otherwise
}

// Validate returns an error if a number is out of range.
func (h Histories) Validate() error {
	for kind, n := range h {
		if n < 1 || n > MaxHistory {
			return fmt.Errorf("kind %q: history of %d messages, want 1 to %d", kind, n, MaxHistory)
		}
	}
	return nil
}

// MemoryConfig configures a MemoryStore.
type MemoryConfig struct {
	// History is how many messages a room keeps, at most MaxHistory. Zero: DefaultHistory.
	History int
	// Life is the epoch of the store's life. Zero: the current time, in unix milliseconds.
	Life uint64
}

// Validate returns an error if a value is out of range.
func (c MemoryConfig) Validate() error {
	if c.History < 0 || c.History > MaxHistory {
		return fmt.Errorf("history of %d messages, want 0 to %d", c.History, MaxHistory)
	}
	return nil
}

// MemoryStore is a Store that keeps everything in memory, and loses it when it is closed. It is
// safe for concurrent use.
type MemoryStore struct {
	// Static after construction.
	history   int
	histories Histories
	life      Life

	mu     sync.RWMutex
	closed bool
	rooms  map[RoomKey]*memoryRoom
	index  memoryIndex
	floors Floors
}

var _ Store = (*MemoryStore)(nil)

// NewMemoryStore returns an empty store. If cfg.History is out of range, the store uses
// DefaultHistory or MaxHistory instead.
func NewMemoryStore(cfg MemoryConfig) *MemoryStore {
	return &MemoryStore{
		history: cmp.Or(min(max(cfg.History, 0), MaxHistory), DefaultHistory),
		life:    Life{Epoch: cmp.Or(cfg.Life, uint64(time.Now().UnixMilli()))},
		rooms:   make(map[RoomKey]*memoryRoom),
		index:   newMemoryIndex(),
	}
}

// WithHistories sets how many messages the rooms of some kinds keep. It must be called before the
// store is used, and returns the store.
func (s *MemoryStore) WithHistories(h Histories) *MemoryStore {
	s.histories = h
	return s
}

// Life implements Store. A memory store has no earlier lives.
func (s *MemoryStore) Life() Life { return s.life }

// Load implements Store.
func (s *MemoryStore) Load(key RoomKey) (*State, error) {
	if err := key.Validate(); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return nil, ErrClosed
	}
	r, ok := s.rooms[key]
	if !ok {
		return &State{Floor: s.floors.Of(key)}, nil
	}
	state := r.state(s.histories.Of(key.Kind, s.history))
	state.Floor = s.floors.Of(key)
	return state, nil
}

// Commit implements Store.
func (s *MemoryStore) Commit(writes []Write) error {
	for i := range writes {
		if err := writes[i].Validate(); err != nil {
			return fmt.Errorf("commit: %w", err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	for i := range writes {
		s.applyLocked(&writes[i])
	}
	return nil
}

func (s *MemoryStore) applyLocked(w *Write) {
	var before Head
	r, ok := s.rooms[w.Room]
	if ok {
		before = r.head
	}
	if w.Forget {
		delete(s.rooms, w.Room)
		s.floors.Raise(w.Room, w.Floor)
		s.index.move(w.Room, before, Head{})
		return
	}
	if !ok {
		r = &memoryRoom{}
		s.rooms[w.Room] = r
	}
	switch {
	case w.Copy != nil:
		r.replace(w.Copy, s.histories.Of(w.Room.Kind, s.history))
	case w.Turn != nil:
		r.add(w.Turn, w.Head, s.histories.Of(w.Room.Kind, s.history))
	}
	if w.Fence != nil {
		r.fence = *w.Fence
	}
	s.index.move(w.Room, before, r.head)
}

// Rooms implements Store.
func (s *MemoryStore) Rooms(from RoomKey, yield func(RoomKey, Position) bool) error {
	return s.Heads(from, func(key RoomKey, h Head) bool { return yield(key, h.Last) })
}

// Heads implements HeadStore. It first collects the rooms, and holds no lock while it calls yield.
func (s *MemoryStore) Heads(from RoomKey, yield func(RoomKey, Head) bool) error {
	type entry struct {
		key  RoomKey
		head Head
	}
	s.mu.RLock()
	if s.closed {
		s.mu.RUnlock()
		return ErrClosed
	}
	var found []entry
	for key, r := range s.rooms {
		if compareRooms(key, from) >= 0 {
			found = append(found, entry{key, r.head})
		}
	}
	s.mu.RUnlock()

	slices.SortFunc(found, func(a, b entry) int { return compareRooms(a.key, b.key) })
	for _, e := range found {
		if !yield(e.key, e.head) {
			break
		}
	}
	return nil
}

// Alarms implements Store. It holds no lock while it calls yield.
func (s *MemoryStore) Alarms(until int64, yield func(RoomKey, int64) bool) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return ErrClosed
	}
	alarms := s.index.alarms.Clone() // needs the lock, because Clone writes to the tree
	s.mu.Unlock()

	alarms.Ascend(func(a memoryAlarm) bool { return a.at <= until && yield(a.room, a.at) })
	return nil
}

// Find implements Store.
func (s *MemoryStore) Find(kind, objectID string) (RoomKey, bool, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return RoomKey{}, false, ErrClosed
	}
	if name, ok := s.index.names[objectKey{kind, objectID}]; ok {
		return RoomKey{Kind: kind, Name: name}, true, nil
	}
	room := RoomKey{Kind: kind, Name: objectID}
	if r, ok := s.rooms[room]; ok && r.head.Turn > 0 && CheckObjectID(kind, objectID) == nil {
		return room, true, nil
	}
	return RoomKey{}, false, nil
}

// Close implements Store and forgets all rooms.
func (s *MemoryStore) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return ErrClosed
	}
	s.closed = true
	s.rooms, s.index = nil, memoryIndex{}
	return nil
}

func compareRooms(a, b RoomKey) int {
	return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Name, b.Name))
}

// memoryRoom is a room in memory. Its records have no gaps and end at head.Last. It keeps a few
// more records than the history needs, so that it can drop several old ones at a time.
type memoryRoom struct {
	head    Head
	records []Record
	keys    map[uint32]KeyEntry
	storage *Storage // nil until something is stored
	fence   Fence
}

func (r *memoryRoom) state(history int) *State {
	newest := r.records[max(0, len(r.records)-history):]
	st := &State{
		Head:    r.head,
		History: slices.Clone(newest),
		Keys:    slices.Collect(maps.Values(r.keys)),
		Fence:   r.fence,
	}
	st.Lineage = slices.Clone(r.head.Lineage)
	if r.storage.Len() > 0 {
		st.Storage = r.storage.Clone()
	}
	return st
}

// add adds the next turn. head is the head of the room after the turn.
func (r *memoryRoom) add(t *Turn, head Head, history int) {
	if lineage := r.head.Lineage; slices.Equal(lineage, head.Lineage) {
		head.Lineage = lineage
	} else {
		head.Lineage = slices.Clone(head.Lineage)
	}
	r.head = head
	for i := range t.Records {
		r.append(t.Records[i], history)
	}
	if e := t.Erase; e != nil {
		if r.records = e.Apply(r.records); e.Keys {
			r.keys = nil
		}
	}
	if t.Key != nil {
		r.put(*t.Key)
	}
	if t.Change != nil {
		if r.storage == nil {
			r.storage = NewStorage(nil)
		}
		r.storage.Apply(t.Change)
	}
}

// append adds a record. It drops old records that the history no longer needs, and all records that
// would not be followed by rec without a gap.
func (r *memoryRoom) append(rec Record, history int) {
	for len(r.records) > 0 && r.records[len(r.records)-1].Seq >= rec.Seq {
		r.records = r.records[:len(r.records)-1]
	}
	if n := len(r.records); n > 0 && r.records[n-1].Seq+1 != rec.Seq {
		r.records = r.records[:0]
	}
	r.records = append(r.records, rec)
	if excess := len(r.records) - history; excess > history/8 {
		n := copy(r.records, r.records[excess:])
		clear(r.records[n:])
		r.records = r.records[:n]
	}
}

func (r *memoryRoom) put(e KeyEntry) {
	if r.keys == nil {
		r.keys = make(map[uint32]KeyEntry)
	}
	r.keys[e.Slot] = e
}

// replace replaces everything that the room has. The fence is zero afterwards, so the caller must
// set it. The caller still owns the snapshot.
func (r *memoryRoom) replace(c *Snapshot, history int) {
	*r = memoryRoom{
		head:    c.Head,
		records: slices.Clone(c.History[max(0, len(c.History)-history):]),
	}
	r.head.Lineage = slices.Clone(c.Lineage)
	for _, e := range c.Keys {
		r.put(e)
	}
	if c.Storage.Len() > 0 {
		r.storage = c.Storage.Clone()
	}
}

// memoryIndex is used to find rooms by their alarms and by their object ids.
type memoryIndex struct {
	alarms *btree.BTreeG[memoryAlarm] // the earliest first
	names  map[objectKey]string       // of rooms that have a turn, unless the name is the id
}

type memoryAlarm struct {
	at   int64
	room RoomKey
}

type objectKey struct{ kind, id string }

func newMemoryIndex() memoryIndex {
	return memoryIndex{
		alarms: btree.NewG(storageDegree, func(a, b memoryAlarm) bool {
			return cmp.Or(cmp.Compare(a.at, b.at), compareRooms(a.room, b.room)) < 0
		}),
		names: make(map[objectKey]string),
	}
}

// move updates the index after a write has changed the head of the room.
func (x *memoryIndex) move(room RoomKey, from, to Head) {
	if from.Alarm.At != to.Alarm.At {
		if from.Alarm.At != 0 {
			x.alarms.Delete(memoryAlarm{from.Alarm.At, room})
		}
		if to.Alarm.At != 0 {
			x.alarms.ReplaceOrInsert(memoryAlarm{to.Alarm.At, room})
		}
	}
	was, is := from.Turn > 0, to.Turn > 0
	if was == is {
		return
	}
	id := room.ObjectID()
	switch {
	case id == room.Name:
	case is:
		x.names[objectKey{room.Kind, id}] = room.Name
	default:
		delete(x.names, objectKey{room.Kind, id})
	}
}
