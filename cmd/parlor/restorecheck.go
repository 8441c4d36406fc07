package main

import (
	"context"
	"fmt"
	"io"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// findings is what a restore or a recovery has found out about the rooms.
type findings struct {
	damaged []persistence.RoomKey
	remarks []string
	unknown int // backups that lack more than they can name
	streams []durable.Finding
}

// checkDraft checks the rooms of a draft into which all sources were merged.
func checkDraft(ctx context.Context, draft *pebblestore.Draft, sources []source, streams *durable.Restore) (f findings, err error) {
	f = damageOf(sources, draft.Damaged())
	if len(f.damaged)+f.unknown > 0 {
		streams.Replicas, streams.Lacking = 0, true
	}
	streams.Store, streams.Draft = draft.Inspection(), draft
	f.streams, err = streams.Check(ctx)
	return f, err
}

// damageOf returns the damage in sources that were read to their ends. Rooms are those that none of them
// has whole.
func damageOf(sources []source, rooms []persistence.RoomKey) findings {
	f := findings{damaged: rooms}
	for _, s := range sources {
		d := s.Damage()
		for _, remark := range d.Remarks {
			f.remarks = append(f.remarks, s.name+": "+remark)
		}
		if d.Unknown {
			f.unknown++
		}
	}
	return f
}

// losses returns how many rooms and streams are known to lack something.
func (f findings) losses() int {
	lacking := make(map[string]bool)
	for _, s := range f.streams {
		if s.Loss {
			lacking[s.Path] = true
		}
	}
	return len(f.damaged) + len(lacking)
}

func (f findings) print(w io.Writer) {
	printDamage(w, backup.Damage{Rooms: f.damaged, Remarks: f.remarks})
	for _, s := range f.streams {
		fmt.Fprintln(w, s)
	}
}

func printDamage(w io.Writer, d backup.Damage) {
	for _, remark := range d.Remarks {
		fmt.Fprintln(w, printable(remark))
	}
	for _, room := range d.Rooms {
		fmt.Fprintf(w, "room %q is damaged, and is missing or lacks messages\n", room.String())
	}
}
