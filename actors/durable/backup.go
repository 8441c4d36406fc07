package durable

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// Backup makes the backup of one node fit the streams in it. It is a pebblestore.Supplement, and for
// Parlor's own use.
//
// The nodes of a cluster are backed up at different moments. Data that moves to a part in between may
// be in no backup: the part's nodes came too early, and the stream's nodes too late. So a backup gets
// copies of the parts that its streams have made lately.
//
// The parts of a deleted stream are erased a little later. A backup has empty rooms in their place. That
// also tells a restore that the stream is deleted, if an earlier backup still has it.
type Backup struct {
	Store interface {
		roomLister
		Items(room persistence.RoomKey, prefix string, yield func(persistence.Item) bool) error
	}
	Call  Caller    // reaches all rooms of the cluster; nil for a stopped node
	Since time.Time // parts that were made after this are copied; the backups of other nodes are not older

	deleted map[string]bool  // rooms of parts
	wanted  map[string]owner // rooms of parts that the store lacks
}

// owner is the stream that a part belongs to.
type owner struct{ room, id string }

// Paths at which a backup asks rooms. Clients can't reach them.
const (
	idPath    = "/id"
	itemsPath = "/items"
)

// backupCalls is how many rooms a backup asks at the same time.
const backupCalls = 4

// Plan finds the parts to copy, and returns the rooms of those that are deleted. It passes over what can't
// be read, because the store reports that.
func (b *Backup) Plan(ctx context.Context) []persistence.RoomKey {
	b.deleted, b.wanted = make(map[string]bool), make(map[string]owner)
	here := make(map[string]bool) // ids of the streams in the store that have parts
	parts := make(map[owner][]string)
	_ = eachRoom(b.Store, func(name string) error {
		s := b.stateOf(name)
		if s != nil && s.isPart() {
			of := owner{s.Of, streamOfPart(name)}
			parts[of] = append(parts[of], name)
			return ctx.Err()
		}
		b.each(name, releasePrefix+"~~", func(key string, _ []byte) {
			if room, id, _ := strings.Cut(strings.TrimPrefix(key, releasePrefix), "/"); id == streamOfPart(room) {
				b.deleted[room] = true
			}
		})
		if s != nil && s.Begin > 0 {
			here[s.ID] = true
			b.wantParts(owner{name, s.ID})
		}
		return ctx.Err()
	})
	maps.DeleteFunc(parts, func(of owner, _ []string) bool { return here[of.id] || of.room == "" || b.Call == nil })
	for some := range slices.Chunk(slices.Collect(maps.Keys(parts)), backupCalls) {
		gone := make([]bool, len(some))
		var work sync.WaitGroup
		for i, of := range some {
			work.Go(func() { gone[i] = b.isDeleted(ctx, of) })
		}
		work.Wait()
		for i, of := range some {
			for _, name := range parts[of] {
				if gone[i] {
					b.deleted[name] = true
				}
			}
		}
	}
	var rooms []persistence.RoomKey
	for name := range b.deleted {
		rooms = append(rooms, roomNamed(name))
	}
	return rooms
}

func (b *Backup) each(room, prefix string, use func(key string, value []byte)) {
	_ = b.Store.Items(roomNamed(room), ownItems+prefix, func(it persistence.Item) bool {
		use(it.Key[len(ownItems):], it.Value)
		return true
	})
}

func (b *Backup) stateOf(room string) (s *state) {
	b.each(room, stateKey, func(_ string, value []byte) {
		_ = json.Unmarshal(value, &s) // the room has written it
	})
	return s
}

// wantParts notes the new parts of a stream that the store does not have.
func (b *Backup) wantParts(of owner) {
	b.each(of.room, partPrefix, func(key string, value []byte) {
		p, err := parsePart(key, value)
		if err == nil && b.Call != nil && p.Moved > 0 && p.Moved >= b.Since.UnixMilli() && !b.stateOf(p.Room).covers(p) {
			b.wanted[p.Room] = of
		}
	})
}

// isDeleted reports whether it is certain that a stream no longer needs its parts.
func (b *Backup) isDeleted(ctx context.Context, of owner) bool {
	reply, err := b.get(ctx, of.room, idPath)
	id := reply.Header.Get(headerID)
	return refusedWith(err, errNoStream) || err == nil && id != "" && id != of.id
}

// backupCallTime is how long a backup waits for the answer of a room.
const backupCallTime = 20 * time.Second

func (b *Backup) get(ctx context.Context, room, target string) (actors.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, backupCallTime)
	defer cancel()
	return b.Call(ctx, actors.Call{Room: roomNamed(room), Method: http.MethodGet, Target: target})
}

// maxFailures is after how many parts that could not be reached a backup stops asking for the others.
const maxFailures = 8

// Copies calls put for the parts that Plan has found.
func (b *Backup) Copies(ctx context.Context, put func(persistence.RoomKey, []persistence.Item) error) (remarks []string, err error) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(b.deleted)), maps.Keys(b.wanted))
	slices.Sort(names)
	var (
		failures int
		failure  error
	)
	for _, name := range slices.Compact(names) {
		var items []persistence.Item
		if !b.deleted[name] {
			err := failure
			if failures < maxFailures {
				items, err = b.fetch(ctx, name)
			}
			if refusedWith(err, errHole, errNoStream, errGone) { // it is lost, or at a node of the previous release
				if !b.isDeleted(ctx, b.wanted[name]) {
					continue
				}
			} else if err != nil {
				failures, failure = failures+1, err
				continue
			}
		}
		if err := put(roomNamed(name), items); err != nil {
			return nil, err
		}
	}
	if failures > 0 {
		remarks = []string{fmt.Sprintf("New parts of durable streams could not be copied from other nodes (%d of them: %v). A restore says whether the other backups have them.", failures, failure)}
	}
	return remarks, ctx.Err()
}

// fetch returns all that the room of a part has stored.
func (b *Backup) fetch(ctx context.Context, room string) (items []persistence.Item, err error) {
	for after := ""; ; after = items[len(items)-1].Key[len(ownItems):] {
		reply, err := b.get(ctx, room, itemsPath+"?after="+url.QueryEscape(after))
		if err != nil {
			return nil, err
		}
		if len(reply.Body) == 0 {
			return items, nil
		}
		for page := reply.Body; len(page) > 0; {
			var fields [2][]byte
			for i := range fields {
				size, n := binary.Uvarint(page)
				if n <= 0 || size > uint64(len(page)-n) {
					return nil, errors.New("a value of a part is incomplete")
				}
				fields[i], page = page[n:n+int(size)], page[n+int(size):]
			}
			items = append(items, persistence.Item{Key: ownItems + string(fields[0]), Value: fields[1]})
		}
	}
}

// answerItems answers a backup with the next values of a part: each key and each value after its length.
func answerItems(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	if s == nil || !s.isPart() {
		return errHole
	}
	var page []byte
	for after := r.URL.Query().Get("after"); len(page) < targetAnswer; {
		items, err := ctx.Storage().List(actors.ListOptions{StartAfter: after, Limit: 2})
		if err != nil {
			return err
		}
		if len(items) == 0 {
			break
		}
		for _, it := range items {
			page = append(binary.AppendUvarint(page, uint64(len(it.Key))), it.Key...)
			page = append(binary.AppendUvarint(page, uint64(len(it.Value))), it.Value...)
			after = it.Key
		}
	}
	_, err := w.Write(page)
	return err
}

// answerID tells a backup which stream the room has. Unlike a read, that is no use of the stream.
func answerID(s *state, w http.ResponseWriter) error {
	if s == nil {
		return errNoStream
	}
	w.Header().Set(headerID, s.ID)
	return nil
}
