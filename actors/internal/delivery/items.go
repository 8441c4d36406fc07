package delivery

import (
	"encoding/binary"
	"strings"

	"github.com/parlor-sse/parlor/persistence"
)

// Keys under which an outbox is stored: its checkpoint, and its records, by queue and seq. All else
// that a room stores sorts after them.
const (
	checkpointKey = "o"
	callPrefix    = "oc"
	eventPrefix   = "oh"
	messagePrefix = "om"
	afterItems    = "p"
)

// Part says what an item that a room stores is.
type Part uint8

// Parts of an outbox.
const (
	NoPart     Part = iota // the item does not belong to an outbox
	Note                   // the checkpoint: how far the sinks are, and when the room wakes for them
	Message                // a message that a sink has not taken yet
	HookEvent              // an event that a sink has not taken yet
	StoredCall             // a call to another room that is not answered yet, or a part of it
)

// PartOf returns what the item with this key of persistence.Storage is. Number is the seq of a
// message, and for an event or a call the number of its turn.
func PartOf(key string) (part Part, number uint64) {
	if key == checkpointKey {
		return Note, 0
	}
	for _, p := range []struct {
		prefix string
		part   Part
		shift  int
	}{{messagePrefix, Message, 0}, {eventPrefix, HookEvent, eventShift}, {callPrefix, StoredCall, callShift}} {
		if seq, ok := strings.CutPrefix(key, p.prefix); ok && len(seq) == 8 {
			return p.part, binary.BigEndian.Uint64([]byte(seq)) >> p.shift
		}
	}
	return NoPart, 0
}

// StillToDeliver is for messages that leave a room's history all at once. It returns the items that
// the room's outbox would have stored if they had left one by one: those of the messages that are
// not delivered yet. Storage is what the room stores.
func StillToDeliver(messages []persistence.Record, storage *persistence.Storage) []persistence.Item {
	value, _ := storage.Get(checkpointKey)
	n, ok := readCheckpoint(value)
	if !ok { // everything is delivered
		return nil
	}
	var items []persistence.Item
	for i := range messages {
		if messages[i].Seq > n.done && len(messages[i].Data) > 0 {
			items = append(items, itemOf(messagePrefix, &messages[i]))
		}
	}
	return items
}

// Events and parts of calls have no seq of their own. Theirs consists of the number of the turn,
// shifted, and their index in the turn.
const (
	eventShift = 8
	callShift  = 11
)

func itemKey(prefix string, seq uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(prefix), seq))
}

func itemOf(prefix string, r *persistence.Record) persistence.Item {
	return persistence.Item{Key: itemKey(prefix, r.Seq), Value: appendRecord(make([]byte, 0, itemSize(r)), r)}
}

const recordHead = 8 + 8 + 8 + 1 // epoch, seq, time, length of the event's name

// itemSize returns the length of a stored record.
func itemSize(r *persistence.Record) int { return recordHead + len(r.Event) + len(r.Data) }

// appendRecord appends an encoded record. The event's name is not longer than
// persistence.MaxEventBytes.
func appendRecord(dst []byte, r *persistence.Record) []byte {
	dst = binary.BigEndian.AppendUint64(dst, r.Epoch)
	dst = binary.BigEndian.AppendUint64(dst, r.Seq)
	dst = binary.BigEndian.AppendUint64(dst, uint64(r.Time))
	dst = append(append(dst, byte(len(r.Event))), r.Event...)
	return append(dst, r.Data...)
}

// readRecord decodes what appendRecord has encoded. The record's data is part of b.
func readRecord(b []byte) (r persistence.Record, ok bool) {
	if len(b) < recordHead || len(b) < recordHead+int(b[recordHead-1]) {
		return r, false
	}
	rest, n := b[recordHead:], int(b[recordHead-1])
	return persistence.Record{
		Position: persistence.Position{Epoch: binary.BigEndian.Uint64(b), Seq: binary.BigEndian.Uint64(b[8:])},
		Time:     int64(binary.BigEndian.Uint64(b[16:])), Event: string(rest[:n]), Data: rest[n:],
	}, true
}

// checkpoint is what an outbox stores besides its records.
type checkpoint struct {
	done  uint64            // newest message that was delivered or dropped
	wake  int64             // next check of what is left, in Unix milliseconds; 0 for never
	retry int64             // when events are tried again after a failure, likewise; 0 for at once
	alarm persistence.Alarm // that the behaviour has set
}

// earliestAlarm returns the earlier of the two alarms. It is stored as the room's alarm.
func (n *checkpoint) earliestAlarm() persistence.Alarm {
	if n.wake != 0 && (n.alarm.At == 0 || n.wake < n.alarm.At) {
		return persistence.Alarm{At: n.wake}
	}
	return n.alarm
}

// A checkpoint contains retry, as its last field, only if retry is not 0.
const (
	checkpointSize      = 8 + 8 + 8 + 4
	retryCheckpointSize = checkpointSize + 8
)

func appendCheckpoint(dst []byte, n *checkpoint) []byte {
	dst = binary.BigEndian.AppendUint64(dst, n.done)
	dst = binary.BigEndian.AppendUint64(dst, uint64(n.wake))
	dst = binary.BigEndian.AppendUint64(dst, uint64(n.alarm.At))
	dst = binary.BigEndian.AppendUint32(dst, n.alarm.Retry)
	if n.retry != 0 {
		dst = binary.BigEndian.AppendUint64(dst, uint64(n.retry))
	}
	return dst
}

// readCheckpoint decodes what appendCheckpoint has encoded.
func readCheckpoint(b []byte) (n checkpoint, ok bool) {
	switch len(b) {
	case retryCheckpointSize:
		n.retry = int64(binary.BigEndian.Uint64(b[checkpointSize:]))
	case checkpointSize:
	default:
		return n, false
	}
	n.done, n.wake = binary.BigEndian.Uint64(b), int64(binary.BigEndian.Uint64(b[8:]))
	n.alarm = persistence.Alarm{At: int64(binary.BigEndian.Uint64(b[16:])), Retry: binary.BigEndian.Uint32(b[24:])}
	return n, true
}
