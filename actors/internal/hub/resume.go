package hub

import (
	"encoding/hex"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/persistence"
)

// resume appends event gap or reset, if a client with this id needs one. It returns the messages
// that the client gets.
func (h *hub) resume(out []byte, framing Framing, id persistence.Position) ([]byte, []*entry) {
	w := h.windowWithHistory()
	v := w.resumeAt(id)
	switch v.outcome {
	case resumeGap:
		h.hubs.cfg.Gaps.Inc()
		return appendGap(out, framing, h.key.Name, v.from, v.to, gapTrimmed), h.history
	case resumeReset:
		h.hubs.cfg.Resets.WithLabelValues(v.reason).Inc()
		return appendReset(out, h.key.Name, w.last, v.reason), h.history
	}
	return out, h.after(v.after)
}

// windowWithHistory returns the window with the positions of the history.
func (h *hub) windowWithHistory() *window {
	w := h.window
	for _, e := range h.history {
		w.history = append(w.history, e.record.Position)
	}
	return &w
}

// after returns the kept messages that follow seq.
func (h *hub) after(seq uint64) []*entry {
	for i, e := range h.history {
		if e.record.Seq > seq {
			return h.history[i:]
		}
	}
	return nil
}

// outcome says how a stream begins whose client has sent a last event id.
type outcome uint8

const (
	resumeFrom  outcome = iota // with the messages after resumePlan.after; nothing is missing
	resumeGap                  // resumePlan.lost messages are missing; then all that are kept
	resumeReset                // the id is not valid here; then all messages that are kept
)

// resumePlan is the result of the check of an id.
type resumePlan struct {
	outcome outcome
	after   uint64               // resumeFrom: the stream gets the messages after this seq
	from    persistence.Position // resumeGap: the first message lost
	to      persistence.Position // resumeGap: the last message lost
	lost    uint64               // resumeGap
	reason  string               // resumeReset
}

// Reasons in event reset.
const (
	resetMalformed   = "malformed"
	resetUnknownID   = "unknown_id"
	resetHistoryLost = "history_lost"
)

// window is what is needed of a room to check an id.
type window struct {
	lineage persistence.Lineage
	past    []uint64             // epochs in which a client may have seen the room empty
	last    persistence.Position // the newest message, or the position before the first
	history []persistence.Position
}

// first returns the seq of the oldest message that is kept, or of the next message if none is kept.
func (w *window) first() uint64 {
	return w.last.Seq + 1 - uint64(len(w.history))
}

// resumeAt decides what a client gets whose last message was id. It has no side effects. An id is
// valid only if the message with this seq was committed in this epoch. If messages are lost, their
// seqs are used again, but with another epoch.
func (w *window) resumeAt(id persistence.Position) resumePlan {
	first := w.first()
	switch {
	case !w.knows(id):
		return resumePlan{outcome: resumeReset, reason: w.whyUnknown(id)}
	case id.Seq+1 >= first:
		return resumePlan{outcome: resumeFrom, after: id.Seq}
	}
	from, to := w.position(id.Seq+1, id.Epoch), w.position(first-1, id.Epoch)
	return resumePlan{outcome: resumeGap, from: from, to: to, lost: to.Seq - id.Seq}
}

// knows reports whether this room has given out the id, and the id still means the same message.
func (w *window) knows(id persistence.Position) bool {
	if id.Seq > w.last.Seq {
		return false
	}
	if id.Seq == 0 {
		return w.knowsStart(id.Epoch)
	}
	epoch, known := w.epochOf(id.Seq)
	return known && epoch == id.Epoch
}

// knowsStart reports whether a client may have seen the room without messages in that epoch: it is
// an epoch of this room, and not later than that of the first message.
func (w *window) knowsStart(epoch uint64) bool {
	if epoch == 0 || !w.lineage.Knows(epoch) && !slices.Contains(w.past, epoch) && !slices.Contains(w.past, AnyEpoch) {
		return false
	}
	first, known := w.epochOf(1)
	if !known {
		first = w.lineage[0].Epoch
	}
	return epoch <= first
}

// position returns the id of a message that may be gone. If the message is so old that its epoch is
// forgotten, the id has the epoch least, which is not later than the real one.
func (w *window) position(seq, least uint64) persistence.Position {
	epoch, known := w.epochOf(seq)
	if !known {
		epoch = least
	}
	return persistence.Position{Epoch: epoch, Seq: seq}
}

// epochOf returns the epoch in which seq was committed, or will be. Messages that are kept contain
// their epoch, however old it is.
func (w *window) epochOf(seq uint64) (uint64, bool) {
	first := w.first()
	if seq >= first && seq <= w.last.Seq {
		return w.history[seq-first].Epoch, true
	}
	return w.lineage.EpochOf(seq)
}

// whyUnknown returns the reason for a reset: the id belongs to this room but its message was lost,
// or the id was never given out here.
func (w *window) whyUnknown(id persistence.Position) string {
	current := w.lineage.Current()
	if id.Epoch != 0 && id.Epoch < current && (w.lineage.Knows(id.Epoch) || slices.Contains(w.past, id.Epoch)) {
		return resetHistoryLost
	}
	return resetUnknownID
}

// A stream on several rooms has one last event id for all of them: eight digits that identify the
// rooms and their order, a colon, and the rooms' positions in that order, separated by commas. It
// does not contain the names, so that the id of a hundred rooms is not too long for clients to send
// back.

// MaxLastEventID is the maximum length of the last event id that a client sends, in bytes.
const MaxLastEventID = 4 << 10

// appendCompound appends the bookmark of several rooms.
func appendCompound(dst []byte, digest string, positions []persistence.Position) []byte {
	dst = append(dst, digest...)
	sep := byte(':')
	for _, p := range positions {
		dst = append(dst, sep)
		dst = p.Append(dst)
		sep = ','
	}
	return dst
}

// parseBookmark parses the last event id of a stream on these rooms, in their order. For one room
// it is a position. If the id is not valid here, reason says why.
func parseBookmark(id string, rooms []persistence.RoomKey) (positions []persistence.Position, reason string) {
	if len(id) > MaxLastEventID {
		return nil, resetMalformed
	}
	parts := []string{id}
	if len(rooms) > 1 {
		digest, list, found := strings.Cut(id, ":")
		if !found {
			return nil, resetMalformed
		}
		if digest != digestOf(rooms) {
			return nil, resetUnknownID
		}
		parts = strings.Split(list, ",")
	}
	if len(parts) != len(rooms) {
		return nil, resetMalformed
	}
	for _, part := range parts {
		p, err := persistence.ParsePosition(part)
		if err != nil {
			return nil, resetMalformed
		}
		positions = append(positions, p)
	}
	return positions, ""
}

// digestOf returns the eight digits that identify rooms and their order.
func digestOf(rooms []persistence.RoomKey) string {
	h := fnv.New32a()
	for _, r := range rooms {
		_, _ = h.Write([]byte(r.Kind))
		_, _ = h.Write([]byte{0})
		_, _ = h.Write([]byte(r.Name))
		_, _ = h.Write([]byte{0})
	}
	return hex.EncodeToString(h.Sum(nil))
}
