package pebblestore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
)

// maxNamed is how many damaged rooms a backup names.
const maxNamed = 50_000

// damageReport finds out which rooms the gaps of a backup concern.
type damageReport struct {
	rooms   map[persistence.RoomKey]bool
	remarks []string
	unknown bool
	read    map[string]uint64 // how many messages or items of a room at a gap were read, by their lower bound
}

func newDamageReport(known backup.Damage) *damageReport {
	return &damageReport{rooms: setOf(known.Rooms), remarks: slices.Clone(known.Remarks), unknown: known.Unknown, read: map[string]uint64{}}
}

func (r *damageReport) add(room persistence.RoomKey) {
	if len(r.rooms) < maxNamed || r.rooms[room] {
		r.rooms[room] = true
		return
	}
	r.unknown = true
	r.remark(fmt.Sprintf("More than %d rooms are damaged, and the others are not named.", maxNamed))
}

func (r *damageReport) remark(sentence string) {
	if !slices.Contains(r.remarks, sentence) {
		r.remarks = append(r.remarks, sentence)
	}
}

// explain names the rooms in the gaps.
func (r *damageReport) explain(ctx context.Context, from pebble.Reader, all gaps) error {
	for _, g := range all {
		switch prefix := g.lower[0]; prefix {
		case prefixRecord, prefixItem:
			lower, upper := withPrefix(prefixMeta, g)
			metas := salvager{from: from, visit: func(key, value []byte) error {
				r.count(prefix, ownerOf(key), value, g)
				return nil
			}}
			if err := metas.read(ctx, lower, upper); err != nil {
				return err
			}
		case prefixKeyEntry:
			r.remark("Some idempotency keys are damaged, so a request that is repeated may be done twice.")
		case prefixMeta:
		default: // a restore needs no fences, and makes the two indexes again
			r.remark("An index of the store is damaged. A restore makes it again.")
		}
	}
	if !all.overlap(prefixBounds(prefixMeta)) {
		return nil
	}
	r.unknown = r.unknown || all.overlap(prefixBounds(prefixID))
	r.remark("The list of rooms is damaged. The rooms in that part are named if their names are known from elsewhere.")
	ids := salvager{from: from, visit: func(key, name []byte) error {
		if room := (persistence.RoomKey{Kind: ownerOf(key).Kind, Name: string(name)}); all.contain(appendRoom(nil, prefixMeta, room)) {
			r.add(room)
		}
		return nil
	}}
	lower, upper := prefixBounds(prefixID)
	return ids.read(ctx, lower, upper)
}

// count names a room at a gap if fewer of its messages or items were read than its meta says.
func (r *damageReport) count(prefix byte, room persistence.RoomKey, value []byte, g gap) {
	lower, upper := partBounds(prefix, room)
	meta, err := persistence.DecodeMeta(value)
	want := meta.Items
	if prefix == prefixRecord {
		want = min(uint64(meta.Slots), meta.Last.Seq)
	}
	if (gaps{g}).overlap(lower, upper) && (err != nil || r.read[string(lower)] < want) {
		r.add(room)
	}
}

func (r *damageReport) damage() backup.Damage {
	return backup.Damage{Rooms: sortedRooms(r.rooms), Remarks: r.remarks, Unknown: r.unknown}
}

func sortedRooms(set map[persistence.RoomKey]bool) []persistence.RoomKey {
	return slices.SortedFunc(maps.Keys(set), func(a, b persistence.RoomKey) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
}
