package durable

import (
	"encoding/json"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/persistence"
)

// Backups and restores look at the rooms of streams in a store, where no code of these rooms runs.

// ownItems begins the keys under which a store has what the code of a room has stored.
const ownItems = "u"

func roomNamed(name string) persistence.RoomKey {
	return persistence.RoomKey{Kind: KindName, Name: name}
}

// roomLister lists the rooms of a store, as persistence.Store does.
type roomLister interface {
	Rooms(from persistence.RoomKey, yield func(persistence.RoomKey, persistence.Position) bool) error
}

// eachRoom calls use for the rooms of streams and parts, until it returns an error.
func eachRoom(store roomLister, use func(name string) error) (err error) {
	walked := store.Rooms(roomNamed(""), func(key persistence.RoomKey, _ persistence.Position) bool {
		if err == nil && key.Kind == KindName && !strings.HasPrefix(key.Name, directoryPrefix) {
			err = use(key.Name)
		}
		return key.Kind == KindName && err == nil
	})
	if err != nil {
		return err
	}
	return walked
}

// streamOfPart returns the id of the stream whose part a room is, or "".
func streamOfPart(room string) string {
	rest, ok := strings.CutPrefix(room, "~~")
	if id, _, _ := strings.Cut(rest, "."); ok {
		return id
	}
	return ""
}

// eachStored calls use for the values whose keys have a prefix, with the rest of their keys.
func eachStored(s *persistence.Storage, prefix string, use func(name string, value []byte)) {
	s.Ascend(ownItems+prefix, func(it persistence.Item) bool {
		name, ok := strings.CutPrefix(it.Key, ownItems+prefix)
		if ok {
			use(name, it.Value)
		}
		return ok
	})
}

// stateIn returns the state of the stream or the part in a room's storage, or nil.
func stateIn(s *persistence.Storage) *state {
	value, _ := s.Get(ownItems + stateKey)
	st := new(state)
	if json.Unmarshal(value, st) != nil {
		return nil
	}
	return st
}

// outline is what a room has of a stream, without the data.
type outline struct {
	*state
	parts    []part
	forks    []string // ids of the streams for which it keeps data
	complete bool     // it has all data from Begin to Tail
}

// outlineOf returns the outline of a room's storage, or nil if it has no stream and no part.
func outlineOf(s *persistence.Storage) *outline {
	o := &outline{state: stateIn(s)}
	if o.state == nil {
		return nil
	}
	next := o.Begin
	eachStored(s, dataPrefix, func(name string, value []byte) {
		if at, _ := strconv.ParseInt(name, 10, 64); at == next {
			next += int64(len(value) - 1)
		}
	})
	o.complete = next == o.Tail
	eachStored(s, forkPrefix, func(id string, _ []byte) { o.forks = append(o.forks, id) })
	eachStored(s, partPrefix, func(name string, value []byte) {
		if p, err := parsePart(name, value); err == nil {
			o.parts = append(o.parts, p)
		}
	})
	return o
}

// covers reports whether the room is that of a part, and has all of it.
func (s *state) covers(p part) bool {
	return s != nil && s.isPart() && s.Begin <= p.from && s.Tail >= p.To && s.Era >= p.Era
}
