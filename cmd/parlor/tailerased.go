package main

import (
	"context"
	"net/url"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// erasedTimeout is how long parlor tail waits for the history of a room.
const erasedTimeout = 5 * time.Second

// skipErased counts the messages before seq end as announced, if some are missing and the room has
// erased them all. A stream leaves such messages out, and the notice of it comes only after them. So
// skipErased looks for the notices in the room's history.
func (t *tailer) skipErased(room string, end uint64) {
	before, known := t.order[room]
	first := before.last.Seq + before.lost + 1
	if !known || end <= first {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), erasedTimeout)
	defer cancel()
	query := url.Values{}
	if t.options.kind != "" {
		query.Set("kind", t.options.kind)
	}
	var history struct {
		Messages []struct {
			Event string
			Data  erasedNotice
		}
	}
	// Other messages may have fields of these names with other types, so an error says nothing.
	_ = getJSON(ctx, t.client, "/rooms/"+url.PathEscape(room)+"/history", query, &history)
	next, erased := first, map[uint64]bool{}
	for _, m := range history.Messages {
		if m.Event != "erased" {
			continue
		}
		next = max(next, seqOf(m.Data.Through)+1)
		for _, id := range m.Data.IDs {
			erased[seqOf(id)] = true
		}
	}
	for erased[next] {
		next++
	}
	if next >= end {
		t.order.gap(room, end-first)
	}
}

// erasedNotice is the data of the message erased.
type erasedNotice struct {
	IDs     []string
	Through string
}

// seqOf returns the seq of an id, or 0 if it is none.
func seqOf(id string) uint64 {
	at, _ := persistence.ParsePosition(id)
	return at.Seq
}
