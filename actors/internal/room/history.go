package room

import (
	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/persistence"
)

// history holds a room's newest messages, oldest first. Others hold slices of it, so no element is
// ever overwritten. When the array is full, the messages are copied to a new one of twice the size.
type history struct {
	records []persistence.Record
	bytes   int // of their data
}

// MaxHistoryBytes is how many bytes of data the messages in memory may have. Messages that the room
// has to keep stay in memory even if they are larger.
const MaxHistoryBytes = 1 << 20

// add appends committed messages, and removes the oldest ones. Most is how many may be in memory,
// and keep is how many must stay.
func (h *history) add(records []persistence.Record, most, keep int) {
	for i := range records {
		h.bytes += len(records[i].Data)
	}
	if cap(h.records)-len(h.records) < len(records) {
		grown := make([]persistence.Record, 0, 2*(len(h.records)+len(records)))
		h.records = append(grown, h.records...)
	}
	h.records = append(h.records, records...)
	drop := 0
	for n := len(h.records); n > most || n > keep && h.bytes > MaxHistoryBytes; n-- {
		h.bytes -= len(h.records[drop].Data)
		drop++
	}
	h.records = h.records[drop:]
}

// after returns the messages in memory that follow seq, and at least those that the room keeps.
func (h *history) after(seq uint64, keep hub.Keep) []persistence.Record {
	kept, end := keep.Newest(h.records), len(h.records)
	if end == 0 || seq >= h.records[end-1].Seq {
		return kept
	}
	missed := int(min(h.records[end-1].Seq-seq, uint64(end)))
	return h.records[end-max(missed, len(kept)) : end : end]
}

// erase removes the data of messages. Their positions stay.
func (h *history) erase(m *hub.Erase) {
	h.records, h.bytes = m.Apply(h.records), 0
	for i := range h.records {
		h.bytes += len(h.records[i].Data)
	}
}

// find returns the message at a position, or nil if it is not in memory.
func (h *history) find(at persistence.Position) *persistence.Record {
	if n := len(h.records); n > 0 && at.Seq >= h.records[0].Seq && at.Seq <= h.records[n-1].Seq {
		return &h.records[at.Seq-h.records[0].Seq]
	}
	return nil
}
