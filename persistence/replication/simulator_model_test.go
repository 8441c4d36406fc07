package replication_test

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// modelTurn is a proposed turn, and what the room holds after it. Each turn has a token: a number
// that is higher than those of earlier turns, and that is part of everything that the turn writes.
// So the highest token in a room identifies the room's newest turn.
type modelTurn struct {
	token  uint32
	parent *modelTurn // the turn before it; nil for the first
	number uint64
	epoch  uint64 // under which it was proposed
	turn   persistence.Turn

	head  persistence.Head
	keys  []persistence.KeyEntry // by slot
	items []persistence.Item     // by key
}

// follow returns the modelTurn of t, the next turn after m.
func (m *modelTurn) follow(t persistence.Turn, token uint32, epoch uint64) *modelTurn {
	n := &modelTurn{token: token, parent: m, number: 1, epoch: epoch, turn: t}
	if m != nil {
		n.head, n.keys, n.items, n.number = m.head, m.keys, m.items, m.number+1
	}
	h := &n.head
	h.Turn = n.number
	h.Uneven = h.Uneven || len(t.Records) != 1 || t.Change != nil
	for _, r := range t.Records {
		if h.Lineage.Current() != r.Epoch {
			h.Lineage = h.Lineage.Begin(r.Epoch, r.Seq)
		}
		h.Last = r.Position
	}
	if t.Key != nil {
		n.keys = withKey(n.keys, *t.Key)
	}
	if c := t.Change; c != nil {
		if c.Alarm != nil {
			h.Alarm = *c.Alarm
		}
		n.items = withChange(n.items, c)
		h.Items, h.Bytes = uint64(len(n.items)), bytesOf(n.items)
	}
	return n
}

func withKey(keys []persistence.KeyEntry, k persistence.KeyEntry) []persistence.KeyEntry {
	keys = slices.DeleteFunc(slices.Clone(keys), func(e persistence.KeyEntry) bool { return e.Slot == k.Slot })
	keys = append(keys, k)
	slices.SortFunc(keys, func(a, b persistence.KeyEntry) int { return cmp.Compare(a.Slot, b.Slot) })
	return keys
}

func withChange(items []persistence.Item, c *persistence.Change) []persistence.Item {
	if items = slices.Clone(items); c.Clear {
		items = nil
	}
	items = slices.DeleteFunc(items, func(it persistence.Item) bool {
		return slices.Contains(c.Deletes, it.Key) ||
			slices.ContainsFunc(c.Puts, func(p persistence.Item) bool { return p.Key == it.Key })
	})
	items = append(items, c.Puts...)
	slices.SortFunc(items, func(a, b persistence.Item) int { return cmp.Compare(a.Key, b.Key) })
	return items
}

func bytesOf(items []persistence.Item) (n uint64) {
	for _, it := range items {
		n += uint64(len(it.Key) + len(it.Value))
	}
	return n
}

// differs returns an error if the snapshot is not what the room holds after the turn.
func (m *modelTurn) differs(c *persistence.Snapshot) error {
	want := modelTurn{}
	if m != nil {
		want = *m
	}
	if !sameHead(c.Head, want.head) {
		return fmt.Errorf("its head is %+v, not %+v", c.Head, want.head)
	}
	keys := withoutOrder(c.Keys)
	if len(keys)+len(want.keys) > 0 && !reflect.DeepEqual(keys, want.keys) {
		return fmt.Errorf("its keys are %+v, not %+v", keys, want.keys)
	}
	if items := itemsOf(c.Storage); !sameItems(items, want.items) {
		return fmt.Errorf("it stores %v, not %v", items, want.items)
	}
	return m.otherHistory(c.History)
}

// otherHistory returns an error if a message is not the one that was proposed.
func (m *modelTurn) otherHistory(history []persistence.Record) error {
	for i := len(history); i > 0; {
		if m == nil {
			return fmt.Errorf("it has a message %v before the first", history[i-1].Position)
		}
		for j := len(m.turn.Records); i > 0 && j > 0; i, j = i-1, j-1 {
			if !reflect.DeepEqual(history[i-1], m.turn.Records[j-1]) {
				return fmt.Errorf("it has a message %v where %v was sent", history[i-1].Position, m.turn.Records[j-1].Position)
			}
		}
		m = m.parent
	}
	return nil
}

func sameHead(a, b persistence.Head) bool {
	lineages := slices.Equal(a.Lineage, b.Lineage)
	a.Lineage, b.Lineage = nil, nil
	return lineages && reflect.DeepEqual(a, b)
}

func sameItems(a, b []persistence.Item) bool {
	return slices.EqualFunc(a, b, func(x, y persistence.Item) bool { return x.Key == y.Key && slices.Equal(x.Value, y.Value) })
}

func withoutOrder(keys []persistence.KeyEntry) []persistence.KeyEntry {
	return slices.SortedFunc(slices.Values(keys), func(a, b persistence.KeyEntry) int { return cmp.Compare(a.Slot, b.Slot) })
}

func itemsOf(s *persistence.Storage) (items []persistence.Item) {
	s.Ascend("", func(it persistence.Item) bool {
		items = append(items, it)
		return true
	})
	return items
}

func tokenOf(b []byte) uint32 { return binary.BigEndian.Uint32(b) }

// newest returns the highest token in a snapshot.
func newest(c *persistence.Snapshot) uint32 {
	token := uint32(c.Alarm.At)
	if n := len(c.History); n > 0 {
		token = max(token, tokenOf(c.History[n-1].Data))
	}
	for _, k := range c.Keys {
		token = max(token, uint32(k.Time))
	}
	for _, it := range itemsOf(c.Storage) {
		token = max(token, tokenOf(it.Value))
	}
	return token
}

// tokenOfTurn returns the token of a turn.
func tokenOfTurn(t *persistence.Turn) uint32 {
	switch c := t.Change; {
	case len(t.Records) > 0:
		return tokenOf(t.Records[0].Data)
	case t.Key != nil:
		return uint32(t.Key.Time)
	case len(c.Puts) > 0:
		return tokenOf(c.Puts[0].Value)
	default:
		return uint32(c.Alarm.At)
	}
}

// propose proposes a random turn at the node, if that owns the room.
func (w *world) propose(n *simNode, room int) {
	own := &n.owns[room]
	if own.epoch == 0 {
		return
	}
	t, token := w.turn(own)
	next := own.tip.follow(t, token, own.epoch)
	w.checkProposed(n, room, next)
	own.tip = next
	n.step(room, replication.Propose{Number: next.number, Turn: t})
}

// turn returns a random turn that continues what the owner has proposed, and its token.
func (w *world) turn(own *ownership) (persistence.Turn, uint32) {
	w.tokens++
	var number, seq uint64 = 1, 1
	if own.tip != nil {
		number, seq = own.tip.number+1, own.tip.head.Last.Seq+1
	}
	var t persistence.Turn
	messages := 1
	if !w.plain {
		messages = w.rng.IntN(4)
	}
	for i := range messages {
		data := append(w.marked(), byte(i))
		t.Records = append(t.Records, persistence.Record{Position: persistence.Position{Epoch: own.ids, Seq: seq + uint64(i)}, Data: data})
	}
	marked := messages > 0
	if w.rng.IntN(3) == 0 {
		t.Key = w.key(number, t.Records)
		marked = true
	}
	if !w.plain && (!marked || w.rng.IntN(2) == 0) {
		t.Change = w.change(marked)
	}
	return t, w.tokens
}

// marked returns the token of the present turn as bytes.
func (w *world) marked() []byte { return binary.BigEndian.AppendUint32(nil, w.tokens) }

func (w *world) key(turn uint64, records []persistence.Record) *persistence.KeyEntry {
	k := &persistence.KeyEntry{Slot: w.rng.Uint32N(3), Turn: turn, Time: int64(w.tokens)}
	if len(records) > 0 {
		k.At = records[0].Position
	}
	if w.rng.IntN(2) == 0 {
		k.Answer = w.marked()
	}
	return k
}

// change returns a random change. It contains the token, unless another part of the turn does.
func (w *world) change(marked bool) *persistence.Change {
	c := &persistence.Change{Clear: w.rng.IntN(8) == 0}
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		switch w.rng.IntN(5) {
		case 0, 1:
			c.Puts = append(c.Puts, persistence.Item{Key: key, Value: append(w.marked(), make([]byte, w.rng.IntN(20))...)})
			marked = true
		case 2:
			c.Deletes = append(c.Deletes, key)
		}
	}
	switch w.rng.IntN(4) {
	case 0:
		if marked {
			c.Alarm = &persistence.Alarm{}
		}
	case 1:
		marked = false
	}
	if !marked {
		c.Alarm = &persistence.Alarm{At: int64(w.tokens), Retry: w.rng.Uint32N(3)}
	}
	return c
}

// modify changes a storage that an owner has got. The checks then show whether that changed anything
// else.
func modify(s *persistence.Storage) {
	s.Apply(&persistence.Change{Clear: true, Puts: []persistence.Item{{Key: "mine", Value: slices.Repeat([]byte{0xff}, 4)}}})
}
