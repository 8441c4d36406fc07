package durable

import (
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/persistence"
)

// listings compares the directory with the streams of a restored store. It keeps only hashes of the
// entries, because there may be millions.
type listings struct {
	entries  map[uint64]listed
	unlisted map[string][]string // entries that are missing, by the room of the directory
}

// listed says what has become of the stream that an entry names.
type listed uint8

const (
	listedMissing listed = iota + 1
	listedDeleted
	listedFound
)

func (r *Restore) readDirectory() (*listings, error) {
	l := &listings{entries: make(map[uint64]listed), unlisted: make(map[string][]string)}
	for i := range directoryRooms {
		storage, err := r.storage(directoryRoom(i))
		if err != nil {
			return nil, err
		}
		eachStored(storage, pathPrefix, func(entry string, _ []byte) { l.entries[r.hash(entry)] = listedMissing })
	}
	return l, nil
}

// mark records what has become of the stream of an entry. It reports whether the directory has the entry.
func (l *listings) mark(r *Restore, entry string, what listed) bool {
	hash := r.hash(entry)
	if l.entries[hash] == 0 {
		return false
	}
	l.entries[hash] = what
	return true
}

// note records the stream of a room. The outline may be nil.
func (l *listings) note(r *Restore, o *outline) {
	if o == nil || o.Path == "" {
		return
	}
	if entry := (listing{o.Path, o.ID}).entry(); o.Deleted {
		l.mark(r, entry, listedDeleted)
	} else if !l.mark(r, entry, listedFound) {
		room := directoryRoomOf(o.Path)
		l.unlisted[room] = append(l.unlisted[room], entry)
	}
}

// noteReleases records the deleted streams of which a room has not told the directory yet.
func (l *listings) noteReleases(r *Restore, storage *persistence.Storage) {
	eachStored(storage, releasePrefix+directoryPrefix, func(key string, _ []byte) {
		_, entry, _ := strings.Cut(key, "/")
		l.mark(r, entry, listedDeleted)
	})
}

// correct makes the directory list the streams that were found, and reports those that are lost.
func (l *listings) correct(r *Restore) error {
	explained := make(map[string]bool)
	for _, f := range r.found {
		explained[f.Path] = true
	}
	for i := range directoryRooms {
		room := directoryRoom(i)
		storage, err := r.storage(room)
		if err != nil {
			return err
		}
		var c persistence.Change
		eachStored(storage, pathPrefix, func(entry string, _ []byte) {
			what := l.entries[r.hash(entry)]
			if what != listedFound {
				c.Deletes = append(c.Deletes, ownItems+pathPrefix+entry)
			}
			if path, _, _ := strings.Cut(entry, "\x00"); what == listedMissing && r.Lacking && !explained[path] {
				r.found = append(r.found, Finding{path, "is lost", true})
			}
		})
		slices.Sort(l.unlisted[room])
		for _, entry := range slices.Compact(l.unlisted[room]) {
			c.Puts = append(c.Puts, persistence.Item{Key: ownItems + pathPrefix + entry})
		}
		if r.unread { // the directory or a stream may only be damaged
			continue
		}
		if err := r.change(room, c); err != nil {
			return err
		}
	}
	return nil
}
