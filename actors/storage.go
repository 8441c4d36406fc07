package actors

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/persistence"
)

// Storage is what a room has stored: values by key, in the order of the bytes of the keys, and
// alarms. It shows what the current call has changed. All changes of a call are committed together,
// with the messages that it broadcasts. If the call returns an error, nothing changes.
//
// It belongs to one call, as Context does. While the call runs, several goroutines may use it at
// once. After the call, methods that return an error return ErrTurnOver, and the others find
// nothing.
//
// While the room is awake, all of it is in memory, so reading never waits. Values are copied when
// they are stored and read. One call may change up to 31 MiB, but a few MiB are better: the other
// replicas have to get them before anybody is answered.
type Storage struct{ turn *room.Turn }

// Item is a stored value with its key.
type Item struct {
	Key   string
	Value []byte
}

// ListOptions says which items List returns. The zero value means all.
type ListOptions struct {
	Start      string // the first key; empty for no bound
	StartAfter string // the key before the first; empty for no bound; not with Start
	End        string // the key after the last; empty for no bound
	Prefix     string // of all keys
	Reverse    bool   // last key first; Start and End mean the same keys
	Limit      int    // items at most; 0 for no limit
}

// Get returns the value of a key.
func (s *Storage) Get(key string) (value []byte, ok bool) {
	value, ok = s.turn.Get(key)
	return bytes.Clone(value), ok
}

// GetAll returns the values of up to MaxStorageBatch keys. Keys without a value are left out.
func (s *Storage) GetAll(keys ...string) (map[string][]byte, error) {
	if err := checkBatch(len(keys)); err != nil {
		return nil, err
	}
	values, err := s.turn.GetAll(keys)
	for key, value := range values {
		values[key] = bytes.Clone(value)
	}
	return values, err
}

// checkBatch returns ErrStorageBatch if these are too many keys for one call.
func checkBatch(n int) error {
	if n > MaxStorageBatch {
		return fmt.Errorf("%w: %d, and %d are allowed", ErrStorageBatch, n, MaxStorageBatch)
	}
	return nil
}

// Put stores a value. Errors are ErrStorageKey, ErrStorageValue, ErrStorageFull, ErrTurnSize and
// ErrTurnOver; then nothing has changed.
func (s *Storage) Put(key string, value []byte) error {
	return s.PutAll(map[string][]byte{key: value})
}

// PutAll stores up to MaxStorageBatch values. If there is an error, it has stored none of them.
func (s *Storage) PutAll(values map[string][]byte) error {
	if err := checkBatch(len(values)); err != nil {
		return err
	}
	copies := make(map[string][]byte, len(values))
	for key, value := range values {
		switch {
		case key == "" || len(key) > MaxStorageKey:
			return ErrStorageKey
		case len(value) > MaxStorageValue:
			return fmt.Errorf("%w: %d bytes under %q", ErrStorageValue, len(value), key)
		}
		copies[key] = bytes.Clone(value)
	}
	return s.turn.Put(copies)
}

// Delete removes up to MaxStorageBatch keys and returns how many of them had a value. If there is
// an error, it has removed none of them.
func (s *Storage) Delete(keys ...string) (int, error) {
	if err := checkBatch(len(keys)); err != nil {
		return 0, err
	}
	return s.turn.Delete(keys)
}

// DeleteAll removes all values and alarms. Messages stay in the history of the room:
// Context.EraseAll removes those.
func (s *Storage) DeleteAll() error { return s.turn.DeleteAll() }

// List returns items in the order of their keys.
func (s *Storage) List(o ListOptions) ([]Item, error) {
	if o.Start != "" && o.StartAfter != "" {
		return nil, fmt.Errorf("%w: both Start and StartAfter", ErrStorageKey)
	}
	first, below := max(o.Start, o.Prefix), o.End
	if o.StartAfter != "" {
		first = max(first, o.StartAfter+"\x00") // no key lies between the two
	}
	if end := past(o.Prefix); end != "" && (below == "" || end < below) {
		below = end
	}
	var items []Item
	err := s.turn.Each(first, below, o.Reverse, func(it persistence.Item) bool {
		items = append(items, Item{Key: it.Key, Value: bytes.Clone(it.Value)})
		return o.Limit <= 0 || len(items) < o.Limit
	})
	return items, err
}

// past returns the first string after all those with the prefix, or "" if there is none.
func past(prefix string) string {
	b := []byte(prefix)
	for len(b) > 0 && b[len(b)-1] == 0xff { // has no successor of its length
		b = b[:len(b)-1]
	}
	if len(b) == 0 {
		return ""
	}
	b[len(b)-1]++
	return string(b)
}

// Transaction calls f. If f returns an error, Transaction undoes everything that the call has done
// since, in any goroutine, and returns the error. That includes alarms, events, ended streams and
// calls to other rooms.
func (s *Storage) Transaction(f func(tx *Storage) error) error {
	restore, err := s.turn.Save()
	if err != nil {
		return err
	}
	failed := f(s)
	if failed == nil {
		return nil
	}
	if err := restore(); err != nil {
		return errors.Join(failed, err)
	}
	return failed
}

// GetJSON reads the value of a key into v, and reports whether there is one.
func (s *Storage) GetJSON(key string, v any) (bool, error) {
	values, err := s.turn.GetAll([]string{key})
	b, ok := values[key]
	if err != nil || !ok {
		return false, err
	}
	if err := json.Unmarshal(b, v); err != nil {
		return true, fmt.Errorf("read %q: %w", key, err)
	}
	return true, nil
}

// PutJSON stores v as JSON.
func (s *Storage) PutJSON(key string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("store %q: %w", key, err)
	}
	return s.Put(key, b)
}

// Bytes returns how many bytes of keys and values the room has stored, and how many its kind
// allows.
func (s *Storage) Bytes() (used, limit int) { return s.turn.Bytes() }

// SetAlarm sets the time at which Alarm is called, at once if it has passed. It replaces the alarm
// that was set before; Schedule sets more than one. The time is kept in milliseconds. If the
// behaviour has no method Alarm, the error is ErrNoAlarm.
func (s *Storage) SetAlarm(at time.Time) error {
	if !s.turn.HasAlarms() {
		return ErrNoAlarm
	}
	return s.turn.SetAlarm("", alarmAt(at, 0))
}

func alarmAt(at time.Time, every time.Duration) room.Alarm {
	return room.Alarm{Alarm: persistence.Alarm{At: max(1, at.UnixMilli())}, Every: every.Milliseconds()}
}

// GetAlarm returns the time of the alarm that SetAlarm has set. Alarm itself finds none, unless it
// has set the next one.
func (s *Storage) GetAlarm() (at time.Time, ok bool) {
	a, ok := s.turn.Alarms()[""]
	if !ok {
		return time.Time{}, false
	}
	return time.UnixMilli(a.At), true
}

// DeleteAlarm removes the alarm that SetAlarm has set.
func (s *Storage) DeleteAlarm() error { return s.turn.SetAlarm("", room.Alarm{}) }

// Schedule sets an alarm with a name, and replaces the one that had this name. A room may have
// MaxAlarms of them, and the one of SetAlarm. Alarm gets the name in AlarmInfo. If every is 0, the
// alarm fires once. Otherwise it repeats at this interval, of at least a second; if the cluster was
// down for several intervals, it fires once for all of them. Errors are ErrNoAlarm, ErrBadAlarm,
// ErrTurnSize for too many alarms, and ErrTurnOver.
func (s *Storage) Schedule(name string, at time.Time, every time.Duration) error {
	switch {
	case !s.turn.HasAlarms():
		return ErrNoAlarm
	case name == "" || len(name) > MaxNameLen:
		return fmt.Errorf("%w: the name has %d bytes, not 1 to %d", ErrBadAlarm, len(name), MaxNameLen)
	case every != 0 && every < time.Second:
		return fmt.Errorf("%w: it is to be called every %v, and once a second is the most", ErrBadAlarm, every)
	}
	return s.turn.SetAlarm(name, alarmAt(at, every))
}

// Unschedule removes the alarm with this name, if there is one.
func (s *Storage) Unschedule(name string) error { return s.turn.SetAlarm(name, room.Alarm{}) }

// Scheduled returns the alarms with names, and when each fires next.
func (s *Storage) Scheduled() map[string]time.Time {
	due := map[string]time.Time{}
	for name, a := range s.turn.Alarms() {
		if name != "" {
			due[name] = time.UnixMilli(a.At)
		}
	}
	return due
}
