package persistence

import (
	"errors"
	"fmt"
	"strings"
)

// ErrInvalid is returned for a room key or a write that breaks the contract of its type. Then
// nothing was written.
var ErrInvalid = errors.New("invalid write")

// Limits of what a store accepts. They protect the store. The limits for rooms are lower.
const (
	MaxNameBytes  = 255     // of a room's kind, and of its name
	MaxEventBytes = 64      // of a record's event name
	MaxDataBytes  = 1 << 20 // of a record's data

	MaxTurnRecords  = 1024      // in one turn
	MaxKeyBytes     = 2<<10 + 8 // of an item's key
	MaxValueBytes   = 128 << 10 // of an item's value
	MaxChangeBytes  = 32 << 20  // of the items that a turn puts, plus the keys that it deletes
	MaxStorageBytes = 1 << 30   // of all items of a room
	MaxAnswerBytes  = 16 << 10  // of the answer that is stored with an idempotency key
)

// Validate returns ErrInvalid if no room can have this key.
func (k RoomKey) Validate() error {
	if !validName(k.Kind) || !validName(k.Name) {
		return fmt.Errorf("room key %q: %w", k.String(), ErrInvalid)
	}
	return nil
}

func validName(s string) bool {
	return len(s) > 0 && len(s) <= MaxNameBytes && strings.IndexByte(s, 0) < 0
}

// Validate returns ErrInvalid if the write breaks the contract of Write, or could not be read back.
func (w *Write) Validate() error {
	if err := w.Room.Validate(); err != nil {
		return err
	}
	if err := w.check(); err != nil {
		return fmt.Errorf("room %q: %w: %w", w.Room, err, ErrInvalid)
	}
	return nil
}

func (w *Write) check() error {
	turn, snapshot := w.Turn != nil, w.Copy != nil
	switch {
	case w.Forget:
		if turn || snapshot || w.Fence != nil {
			return errors.New("a write that removes a room also has a turn, a snapshot or a fence")
		}
	case w.Floor != 0:
		return errors.New("a floor without the removal of the room")
	case turn && snapshot:
		return errors.New("both a turn and a snapshot")
	case snapshot && w.Fence == nil:
		return errors.New("snapshot without a fence")
	case !turn && !snapshot && w.Fence == nil:
		return errors.New("nothing to write")
	}
	switch {
	case w.Fence != nil && !w.Fence.valid():
		return fmt.Errorf("fence %+v contradicts itself", *w.Fence)
	case snapshot:
		return w.Copy.check()
	case turn:
		return w.checkTurn()
	}
	return nil
}

func (w *Write) checkTurn() error {
	if err := w.Turn.Check(); err != nil {
		return err
	}
	if err := w.Head.check(); err != nil {
		return err
	}
	return w.Head.checkAfter(w.Turn)
}

// checkAfter returns an error if h can't be the head after the turn. The turn itself must be valid.
func (h *Head) checkAfter(t *Turn) error {
	n := len(t.Records)
	if !h.Uneven && !t.plain() {
		return fmt.Errorf("turn of %d messages in a room where every turn is one message", n)
	}
	if n > 0 && t.Records[n-1].Position != h.Last {
		return fmt.Errorf("turn up to %v and head at %v", t.Records[n-1].Position, h.Last)
	}
	// All records have one epoch, and the newest is at h.Last. So if the first record fits the
	// lineage, the records between them fit, too.
	if n > 1 && !h.Lineage.Admits(t.Records[0].Position) {
		return fmt.Errorf("record %v does not fit the lineage %v", t.Records[0].Position, h.Lineage)
	}
	if k := t.Key; k != nil && !h.covers(k) {
		return fmt.Errorf("turn %d up to %v has a key of turn %d at %v", h.Turn, h.Last, k.Turn, k.At)
	}
	if c := t.Change; c != nil && c.Alarm != nil && *c.Alarm != h.Alarm {
		return fmt.Errorf("turn sets the alarm to %+v, and the head has %+v", *c.Alarm, h.Alarm)
	}
	return nil
}

// covers reports whether the key belongs to the newest turn or to an older one.
func (h *Head) covers(e *KeyEntry) bool { return e.Turn <= h.Turn && e.At.Seq <= h.Last.Seq }

func (f *Fence) valid() bool {
	return f.Accepted <= f.Promised && f.AcceptedRing <= f.Ring
}

// valid reports whether the lineage can be a result of Begin.
func (l Lineage) valid() bool {
	if len(l) == 0 || len(l) > MaxSpans {
		return false
	}
	for i := 1; i < len(l); i++ {
		if l[i].Epoch <= l[i-1].Epoch || l[i].First <= l[i-1].First {
			return false
		}
	}
	return true
}

// Check returns an error if the turn exceeds a limit or is inconsistent.
func (t *Turn) Check() error {
	if len(t.Records) > MaxTurnRecords {
		return fmt.Errorf("the turn has %d records, but may have at most %d", len(t.Records), MaxTurnRecords)
	}
	for i := range t.Records {
		r := &t.Records[i]
		if err := r.check(); err != nil {
			return err
		}
		if first := &t.Records[0]; r.Seq != first.Seq+uint64(i) || r.Epoch != first.Epoch {
			return fmt.Errorf("record %v is number %d of a turn that begins at %v", r.Position, i, first.Position)
		}
	}
	if t.Key != nil {
		if err := t.Key.check(); err != nil {
			return err
		}
	}
	if t.Change != nil {
		return t.Change.check()
	}
	return nil
}

func (r *Record) check() error {
	switch {
	case r.Seq == 0 || r.Epoch == 0:
		return fmt.Errorf("record at %v", r.Position)
	case len(r.Event) > MaxEventBytes:
		return fmt.Errorf("event name of %d bytes", len(r.Event))
	case len(r.Data) > MaxDataBytes:
		return fmt.Errorf("data of %d bytes", len(r.Data))
	}
	return nil
}

func (e *KeyEntry) check() error {
	switch {
	case e.Turn == 0:
		return errors.New("key without a turn")
	case len(e.Answer) > MaxAnswerBytes:
		return fmt.Errorf("key with an answer of %d bytes", len(e.Answer))
	}
	return nil
}

func (c *Change) check() error {
	size := 0
	for i := range c.Puts {
		if err := c.Puts[i].check(); err != nil {
			return err
		}
		if i > 0 && c.Puts[i-1].Key >= c.Puts[i].Key {
			return errors.New("items to put are not sorted")
		}
		if size += c.Puts[i].size(); size > MaxChangeBytes {
			return errors.New("change is too large")
		}
	}
	puts := c.Puts
	for i, key := range c.Deletes {
		if err := checkItemKey(key); err != nil {
			return err
		}
		if i > 0 && c.Deletes[i-1] >= key {
			return errors.New("items to delete are not sorted")
		}
		if size += len(key); size > MaxChangeBytes {
			return errors.New("change is too large")
		}
		for len(puts) > 0 && puts[0].Key < key {
			puts = puts[1:]
		}
		if len(puts) > 0 && puts[0].Key == key {
			return errors.New("change puts and deletes the same item")
		}
	}
	if c.Alarm != nil {
		return c.Alarm.check()
	}
	return nil
}

func (it *Item) check() error {
	if len(it.Value) > MaxValueBytes {
		return fmt.Errorf("item with a value of %d bytes", len(it.Value))
	}
	return checkItemKey(it.Key)
}

func checkItemKey(key string) error {
	if len(key) == 0 || len(key) > MaxKeyBytes {
		return fmt.Errorf("item with a key of %d bytes", len(key))
	}
	return nil
}

// size returns how many bytes the item adds to the size of a storage.
func (it *Item) size() int { return len(it.Key) + len(it.Value) }

func (a *Alarm) check() error {
	if a.At < 0 || a.At == 0 && a.Retry != 0 {
		return fmt.Errorf("alarm %+v", *a)
	}
	return nil
}

// check returns an error if the head is inconsistent.
func (h *Head) check() error {
	if h.Turn == 0 {
		return errors.New("head without a turn")
	}
	if err := h.Alarm.check(); err != nil {
		return err
	}
	stored := h.Items > 0 || h.Alarm != Alarm{}
	switch {
	case !h.Uneven && (h.Turn != h.Last.Seq || stored):
		return fmt.Errorf("head of %d turns at %v with %d items, although every turn was one message", h.Turn, h.Last, h.Items)
	case h.Bytes > MaxStorageBytes || h.Items > h.Bytes || h.Items == 0 && h.Bytes > 0:
		return fmt.Errorf("head with %d items of %d bytes", h.Items, h.Bytes)
	case h.Last.Seq == 0:
		if h.Last.Epoch != 0 || len(h.Lineage) > 0 {
			return fmt.Errorf("head without a message has position %v and lineage %v", h.Last, h.Lineage)
		}
	case !h.Lineage.valid() || !h.Lineage.Admits(h.Last):
		return fmt.Errorf("head at %v does not fit its lineage %v", h.Last, h.Lineage)
	}
	return nil
}

// check returns an error if the snapshot exceeds a limit or is inconsistent.
func (s *Snapshot) check() error {
	if s.Turn == 0 {
		if !s.empty() {
			return errors.New("snapshot without a turn is not empty")
		}
		return nil
	}
	if err := s.Head.check(); err != nil {
		return err
	}
	if err := s.checkHistory(); err != nil {
		return err
	}
	if err := s.checkKeys(); err != nil {
		return err
	}
	return s.checkStorage()
}

func (s *Snapshot) empty() bool {
	return !s.Uneven && s.Last == Position{} && s.Alarm == Alarm{} && s.Items == 0 && s.Bytes == 0 &&
		len(s.Lineage)+len(s.History)+len(s.Keys)+s.Storage.Len() == 0
}

func (s *Snapshot) checkHistory() error {
	n := len(s.History)
	if (n == 0) != (s.Last.Seq == 0) || n > 0 && s.History[n-1].Position != s.Last {
		return fmt.Errorf("snapshot up to %v lacks its newest record", s.Last)
	}
	for i := range s.History {
		r := &s.History[i]
		if r.Seq != s.Last.Seq-uint64(n-1-i) || i > 0 && r.Epoch < s.History[i-1].Epoch {
			return fmt.Errorf("snapshot up to %v has record %v as number %d of %d", s.Last, r.Position, i, n)
		}
		if err := r.check(); err != nil {
			return err
		}
		if !s.Lineage.Admits(r.Position) {
			return fmt.Errorf("record %v does not fit the lineage %v", r.Position, s.Lineage)
		}
	}
	return nil
}

func (s *Snapshot) checkKeys() error {
	slots := make(map[uint32]struct{}, len(s.Keys))
	for i := range s.Keys {
		e := &s.Keys[i]
		if err := e.check(); err != nil {
			return err
		}
		if !s.covers(e) {
			return fmt.Errorf("snapshot of %d turns up to %v has a key of turn %d at %v", s.Turn, s.Last, e.Turn, e.At)
		}
		slots[e.Slot] = struct{}{}
	}
	if len(slots) < len(s.Keys) {
		return fmt.Errorf("snapshot has %d keys in %d slots", len(s.Keys), len(slots))
	}
	return nil
}

func (s *Snapshot) checkStorage() error {
	if s.Items != uint64(s.Storage.Len()) || s.Bytes != uint64(s.Storage.Bytes()) {
		return fmt.Errorf("snapshot has %d items of %d bytes, and its head says %d of %d",
			s.Storage.Len(), s.Storage.Bytes(), s.Items, s.Bytes)
	}
	var err error
	s.Storage.Ascend("", func(it Item) bool {
		err = it.check()
		return err == nil
	})
	return err
}
