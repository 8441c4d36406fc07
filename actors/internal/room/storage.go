package room

import (
	"maps"
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/persistence"
)

// The keys of all that a room stores begin with one of these prefixes. What is stored for sinks
// sorts before them, and turns do not see it.
const (
	ownPrefix       = "p" // what the room notes for itself, such as its last use
	erasedPrefix    = "q" // messages that the code has erased
	announcedPrefix = "r" // streams that the room's code was told about
	alarmPrefix     = "s" // alarms with names
	workPrefix      = "t" // names of work beside the room
	userPrefix      = "u" // what the room's code stores
	pastUser        = "v"
)

// eachItem calls yield for the items under a prefix, until it returns false. It passes the keys
// without the prefix.
func eachItem(s *persistence.Storage, prefix string, yield func(key string, value []byte) bool) {
	s.Ascend(prefix, func(it persistence.Item) bool {
		key, ok := strings.CutPrefix(it.Key, prefix)
		return ok && yield(key, it.Value)
	})
}

// countItems counts the items under a prefix. It stops at the number most.
func countItems(s *persistence.Storage, prefix string, most int) (n int) {
	eachItem(s, prefix, func(string, []byte) bool {
		n++
		return n < most
	})
	return n
}

// maxChange is the maximum size of the keys and values that one turn changes, in bytes. A commit
// may hold more than that, to leave space for the room's own data.
const maxChange = persistence.MaxChangeBytes - 1<<20

// Get returns the value under a key, which must not be changed.
func (t *Turn) Get(key string) (value []byte, ok bool) {
	if t.enter() != nil {
		return nil, false
	}
	defer t.mu.Unlock()
	return t.storage.Get(userPrefix + key)
}

// GetAll returns the values of those keys that exist. They must not be changed.
func (t *Turn) GetAll(keys []string) (map[string][]byte, error) {
	if err := t.enter(); err != nil {
		return nil, err
	}
	defer t.mu.Unlock()
	values := make(map[string][]byte, len(keys))
	for _, key := range keys {
		if v, ok := t.storage.Get(userPrefix + key); ok {
			values[key] = v
		}
	}
	return values, nil
}

// Put stores all values, or none if it returns an error. The values belong to the storage from then
// on.
func (t *Turn) Put(values map[string][]byte) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	grows, size := 0, 0
	for key, value := range values {
		size += t.sizeWith(userPrefix+key, value)
		grows += len(value)
		if old, ok := t.storage.Get(userPrefix + key); ok {
			grows -= len(old)
		} else {
			grows += len(userPrefix) + len(key)
		}
	}
	switch {
	case grows > 0 && t.storage.Bytes()+grows > t.run.kind.Storage:
		return ErrStorageFull
	case t.size+size > maxChange:
		return ErrTurnSize
	}
	t.touched = true
	for key, value := range values {
		t.put(userPrefix+key, value)
	}
	return nil
}

// Delete removes keys, and returns how many of them existed. If it returns an error, it removes
// nothing.
func (t *Turn) Delete(keys []string) (int, error) {
	if err := t.enter(); err != nil {
		return 0, err
	}
	defer t.mu.Unlock()
	size := 0
	for _, key := range keys {
		size += len(userPrefix) + len(key)
	}
	if t.size+size > maxChange {
		return 0, ErrTurnSize
	}
	t.touched = true
	n := 0
	for _, key := range keys {
		if t.remove(userPrefix + key) {
			n++
		}
	}
	return n, nil
}

// DeleteAll removes all that the code has stored, and its alarms. The room still remembers which
// messages were erased, which streams the code was told about, and which work is in progress.
func (t *Turn) DeleteAll() error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	t.touched = true
	var kept []persistence.Item
	for _, prefix := range []string{deletedKey, usedKey, answerFailuresPrefix, erasedPrefix, announcedPrefix, workPrefix} {
		eachItem(t.storage, prefix, func(key string, value []byte) bool {
			kept = append(kept, persistence.Item{Key: prefix + key, Value: value})
			return true
		})
	}
	t.stage()
	t.storage.Apply(&persistence.Change{Clear: true, Puts: kept})
	t.changes.cleared = true
	clear(t.changes.puts)
	clear(t.changes.deletes)
	t.size = 0
	for _, it := range kept {
		t.changes.puts[it.Key] = it.Value
		t.size += len(it.Key) + len(it.Value)
	}
	t.alarm, t.alarmSet = persistence.Alarm{}, true
	t.wakeForWork()
	return nil
}

// Each calls yield for the items with keys from first up to below, until it returns false. Below is
// not included; if it is empty, there is no upper limit. If reverse is true, Each begins with the
// last item. The items must not be changed.
func (t *Turn) Each(first, below string, reverse bool, yield func(persistence.Item) bool) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	end := pastUser
	if first = userPrefix + first; below != "" {
		end = userPrefix + below
	}
	user := func(it persistence.Item) bool {
		return yield(persistence.Item{Key: it.Key[len(userPrefix):], Value: it.Value})
	}
	if reverse {
		t.storage.Descend(end, func(it persistence.Item) bool { return it.Key >= first && user(it) })
	} else {
		t.storage.Ascend(first, func(it persistence.Item) bool { return it.Key < end && user(it) })
	}
	return nil
}

// Bytes returns how many bytes are stored, and how many may be.
func (t *Turn) Bytes() (used, limit int) {
	if t.enter() != nil {
		return 0, 0
	}
	defer t.mu.Unlock()
	return t.storage.Bytes(), t.run.kind.Storage
}

// HasAlarms reports whether the code has an Alarm function.
func (t *Turn) HasAlarms() bool { return t.run.has.Alarm != nil }

// Save returns a function that undoes all that the turn does from now on.
func (t *Turn) Save() (restore func() error, err error) {
	if err := t.enter(); err != nil {
		return nil, err
	}
	defer t.mu.Unlock()
	t.stage()
	out, storage, alarm, alarmSet, size := t.out, t.storage.Clone(), t.alarm, t.alarmSet, t.size
	before := changes{t.changes.cleared, maps.Clone(t.changes.puts), maps.Clone(t.changes.deletes)}
	return func() error {
		if err := t.enter(); err != nil {
			return err
		}
		defer t.mu.Unlock()
		t.out, t.storage, t.changes, t.alarm, t.alarmSet, t.size = out, storage, before, alarm, alarmSet, size
		return nil
	}, nil
}

// stage clones the storage, so that the turn may change it.
func (t *Turn) stage() {
	if !t.own {
		t.storage, t.own = t.storage.Clone(), true
	}
	if t.changes.puts == nil {
		t.changes.puts, t.changes.deletes = make(map[string][]byte), make(map[string]struct{})
	}
}

// put stores a value. The caller has checked that there is space for it.
func (t *Turn) put(key string, value []byte) {
	t.size += t.sizeWith(key, value)
	t.stage()
	t.storage.Apply(&persistence.Change{Puts: []persistence.Item{{Key: key, Value: value}}})
	t.changes.puts[key] = value
	delete(t.changes.deletes, key)
}

// sizeWith returns by how many bytes the changes grow if the value is put under the key.
func (t *Turn) sizeWith(key string, value []byte) int {
	n := len(key) + len(value)
	if old, ok := t.changes.puts[key]; ok {
		n -= len(key) + len(old)
	} else if _, ok := t.changes.deletes[key]; ok {
		n -= len(key)
	}
	return n
}

// remove deletes a key, and reports whether it existed.
func (t *Turn) remove(key string) bool {
	if _, ok := t.storage.Get(key); !ok {
		return false
	}
	t.stage()
	t.storage.Apply(&persistence.Change{Deletes: []string{key}})
	if old, ok := t.changes.puts[key]; ok {
		t.size -= len(key) + len(old)
		delete(t.changes.puts, key)
	}
	if !t.changes.cleared {
		t.size += len(key)
		t.changes.deletes[key] = struct{}{}
	}
	return true
}

// change returns what the turn changes, or nil.
func (t *Turn) change() *persistence.Change {
	c := t.changes
	if !c.cleared && len(c.puts) == 0 && len(c.deletes) == 0 && !t.alarmSet {
		return nil
	}
	change := &persistence.Change{Clear: c.cleared, Deletes: slices.Sorted(maps.Keys(c.deletes))}
	for _, key := range slices.Sorted(maps.Keys(c.puts)) {
		change.Puts = append(change.Puts, persistence.Item{Key: key, Value: c.puts[key]})
	}
	if t.alarmSet {
		alarm := t.alarm
		change.Alarm = &alarm
	}
	return change
}
