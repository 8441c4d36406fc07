package rpc

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/parlor-sse/parlor/persistence"
)

// These functions convert types of package persistence to messages, and back. What they return from
// a message shares no memory with the encoded bytes.

// KeyOf returns the message for a room's key.
func KeyOf(k persistence.RoomKey) *RoomKey { return &RoomKey{Kind: k.Kind, Name: k.Name} }

// Key returns the room's key, or the zero key if there is none.
func (m *RoomKey) Key() persistence.RoomKey {
	return persistence.RoomKey{Kind: m.GetKind(), Name: m.GetName()}
}

// KeysOf returns the messages for rooms' keys.
func KeysOf(keys []persistence.RoomKey) []*RoomKey {
	return convert(keys, func(k *persistence.RoomKey) *RoomKey { return KeyOf(*k) })
}

// Keys returns the rooms' keys.
func Keys(list []*RoomKey) []persistence.RoomKey {
	return convert(list, func(m **RoomKey) persistence.RoomKey { return (*m).Key() })
}

// PositionOf returns the message for a position, or nil for the zero position.
func PositionOf(p persistence.Position) *Position {
	if p == (persistence.Position{}) {
		return nil
	}
	return &Position{Epoch: p.Epoch, Seq: p.Seq}
}

// Position returns the position.
func (m *Position) Position() persistence.Position {
	return persistence.Position{Epoch: m.GetEpoch(), Seq: m.GetSeq()}
}

// LineageOf returns the messages for a lineage.
func LineageOf(l persistence.Lineage) []*Span {
	return convert(l, func(s *persistence.Span) *Span { return &Span{Epoch: s.Epoch, First: s.First} })
}

// Lineage returns the lineage.
func Lineage(list []*Span) persistence.Lineage {
	return convert(list, func(m **Span) persistence.Span { return persistence.Span{Epoch: (*m).Epoch, First: (*m).First} })
}

// RecordsOf returns the messages for records.
func RecordsOf(records []persistence.Record) []*Record {
	return convert(records, func(r *persistence.Record) *Record {
		return &Record{Epoch: r.Epoch, Seq: r.Seq, Time: r.Time, Event: r.Event, Data: r.Data}
	})
}

// Records returns the records.
func Records(list []*Record) []persistence.Record {
	return convert(list, func(p **Record) persistence.Record {
		m := *p
		return persistence.Record{
			Position: persistence.Position{Epoch: m.Epoch, Seq: m.Seq}, Time: m.Time, Event: m.Event, Data: m.Data,
		}
	})
}

func keyEntryOf(e *persistence.KeyEntry) *KeyEntry {
	return &KeyEntry{
		Slot: e.Slot, Hash: e.Hash[:], Body: e.Body[:], Epoch: e.At.Epoch, Seq: e.At.Seq, Time: e.Time, Turn: e.Turn, Answer: e.Answer,
	}
}

func (m *KeyEntry) entry() persistence.KeyEntry {
	e := persistence.KeyEntry{
		Slot: m.Slot, At: persistence.Position{Epoch: m.Epoch, Seq: m.Seq}, Time: m.Time, Turn: m.Turn, Answer: m.Answer,
	}
	copy(e.Hash[:], m.Hash)
	copy(e.Body[:], m.Body)
	return e
}

func itemOf(it *persistence.Item) *Item { return &Item{Key: it.Key, Value: it.Value} }

func (m *Item) item() persistence.Item { return persistence.Item{Key: m.Key, Value: m.Value} }

func alarmOf(a persistence.Alarm) *Alarm { return &Alarm{At: a.At, Retry: a.Retry} }

func (m *Alarm) alarm() persistence.Alarm {
	return persistence.Alarm{At: m.GetAt(), Retry: m.GetRetry()}
}

func turnsOf(turns []persistence.Turn) []*Turn {
	return convert(turns, func(t *persistence.Turn) *Turn {
		m := &Turn{Records: RecordsOf(t.Records)}
		if t.Key != nil {
			m.Key = keyEntryOf(t.Key)
		}
		if e := t.Erase; e != nil {
			m.Erase = &Erase{Through: e.Through, Seqs: e.Seqs, Keys: e.Keys}
		}
		if c := t.Change; c != nil {
			m.Change = &StorageChange{Clear: c.Clear, Puts: convert(c.Puts, itemOf), Deletes: c.Deletes}
			if c.Alarm != nil {
				m.Change.Alarm = alarmOf(*c.Alarm)
			}
		}
		return m
	})
}

// turnsIn returns the turns, or an error if one of them is not valid.
func turnsIn(list []*Turn) ([]persistence.Turn, error) {
	turns := convert(list, func(p **Turn) persistence.Turn { return (*p).turn() })
	for i := range turns {
		if err := turns[i].Check(); err != nil {
			return nil, err
		}
	}
	return turns, nil
}

func (m *Turn) turn() persistence.Turn {
	t := persistence.Turn{Records: Records(m.Records)}
	if m.Key != nil {
		e := m.Key.entry()
		t.Key = &e
	}
	if e := m.Erase; e != nil {
		t.Erase = &persistence.Erasure{Through: e.Through, Seqs: e.Seqs, Keys: e.Keys}
	}
	if c := m.Change; c != nil {
		t.Change = &persistence.Change{
			Clear: c.Clear, Puts: convert(c.Puts, func(p **Item) persistence.Item { return (*p).item() }), Deletes: c.Deletes,
		}
		if c.Alarm != nil {
			a := c.Alarm.alarm()
			t.Change.Alarm = &a
		}
	}
	return t
}

// partBytes is about how many bytes of a snapshot's storage are encoded and decoded at a time.
const partBytes = 64 << 10

// snapshotOf converts a snapshot, which is the whole state of a replica, to the message that is sent to
// other nodes. It returns nil if the replica has no turn yet.
func snapshotOf(c *persistence.Snapshot) *Snapshot {
	if c.Turn == 0 {
		return nil
	}
	return &Snapshot{
		Turn: c.Turn, Uneven: c.Uneven, Last: PositionOf(c.Last), Lineage: LineageOf(c.Lineage), Alarm: alarmOf(c.Alarm),
		Items: c.Items, Bytes: c.Head.Bytes,
		History: RecordsOf(c.History), Keys: convert(c.Keys, keyEntryOf), Storage: storageOf(c.Storage),
	}
}

func storageOf(s *persistence.Storage) (parts [][]byte) {
	var part Items
	size := 0
	pack := func() {
		packed, _ := proto.Marshal(&part) // cannot fail: texts need not be UTF-8
		parts, part.Items, size = append(parts, packed), part.Items[:0], 0
	}
	s.Ascend("", func(it persistence.Item) bool {
		part.Items = append(part.Items, itemOf(&it))
		if size += len(it.Key) + len(it.Value); size >= partBytes {
			pack()
		}
		return true
	})
	if len(part.Items) > 0 {
		pack()
	}
	return parts
}

// snapshot returns the snapshot. It does not check whether the parts fit together: the code that
// stores the snapshot has to do that.
func (m *Snapshot) snapshot() (persistence.Snapshot, error) {
	if m == nil {
		return persistence.Snapshot{}, nil
	}
	c := persistence.Snapshot{
		Head: persistence.Head{
			Turn: m.Turn, Uneven: m.Uneven, Last: m.Last.Position(), Lineage: Lineage(m.Lineage), Alarm: m.Alarm.alarm(),
			Items: m.Items, Bytes: m.Bytes,
		},
		History: Records(m.History), Keys: convert(m.Keys, func(p **KeyEntry) persistence.KeyEntry { return (*p).entry() }),
	}
	var items []persistence.Item
	for i, packed := range m.Storage {
		var part Items
		if err := proto.Unmarshal(packed, &part); err != nil {
			return c, fmt.Errorf("storage of a snapshot: %w", err)
		}
		m.Storage[i] = nil
		for _, it := range part.Items {
			items = append(items, it.item())
		}
	}
	if len(items) > 0 {
		c.Storage = persistence.NewStorage(items)
	}
	return c, nil
}

// convert returns the results of f for all elements, or nil if there are none.
func convert[A, B any](list []A, f func(*A) B) []B {
	if len(list) == 0 {
		return nil
	}
	converted := make([]B, len(list))
	for i := range list {
		converted[i] = f(&list[i])
	}
	return converted
}
