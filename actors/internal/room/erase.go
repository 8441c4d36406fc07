package room

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/persistence"
)

// Messages that the room's code has erased keep their positions in the order, but have no data any
// more. Replicas of earlier releases keep the data, so the room also stores which messages these are,
// for as long as it would have kept them. Each has an item under its seq.
// After all messages were erased, there is one item instead, with the seq of
// the newest message at that time.

const eraseAll = erasedPrefix + "all"

// EventErased is the message that tells everybody which messages were erased.
const EventErased = "erased"

// ErrBadID means that the room has sent no message with this id.
var ErrBadID = errors.New("malformed or unknown id of a message")

// Erase erases the messages with these ids, or all messages so far if there are no ids.
func (t *Turn) Erase(ids []string) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	newest, err := t.newest()
	if err != nil {
		return err
	}
	notice := map[string]any{"ids": ids}
	if len(ids) == 0 {
		t.forgetErased(newest.Seq + 1)
		t.put(eraseAll, binary.BigEndian.AppendUint64(nil, newest.Seq))
		t.out.erase.Through = newest.Seq
		notice = map[string]any{"through": newest.String()}
	}
	var seqs []uint64
	for _, id := range ids {
		at, err := persistence.ParsePosition(id)
		if err != nil || at.Seq == 0 || at.Seq > newest.Seq {
			return fmt.Errorf("%w: %q", ErrBadID, id)
		}
		seqs = append(seqs, at.Seq)
	}
	if kept := uint64(t.run.kind.Keep.Messages); newest.Seq > kept {
		t.forgetErased(newest.Seq - kept)
	}
	for _, seq := range seqs {
		t.put(string(binary.BigEndian.AppendUint64([]byte(erasedPrefix), seq)), nil)
	}
	t.touched = true
	t.out.erase.Seqs = append(t.out.erase.Seqs, seqs...)
	data, err := Marshal(notice, t.run.cfg.Limits.Message)
	if err != nil {
		return err
	}
	t.out.messages = append(t.out.messages, event{name: EventErased, data: data})
	return nil
}

// forgetErased removes the items of messages before seq that were erased one by one.
func (t *Turn) forgetErased(seq uint64) {
	var gone []string
	eachItem(t.storage, erasedPrefix, func(key string, _ []byte) bool {
		if len(key) == 8 && binary.BigEndian.Uint64([]byte(key)) < seq {
			gone = append(gone, erasedPrefix+key)
		}
		return true
	})
	for _, key := range gone {
		t.remove(key)
	}
}

// erasedIn returns which messages the code has erased.
func erasedIn(s *persistence.Storage) (m hub.Erase) {
	eachItem(s, erasedPrefix, func(key string, value []byte) bool {
		switch {
		case len(key) == 8:
			m.Seqs = append(m.Seqs, binary.BigEndian.Uint64([]byte(key)))
		case erasedPrefix+key == eraseAll && len(value) == 8:
			m.Through = binary.BigEndian.Uint64(value)
		}
		return true
	})
	return m
}
