package pebblestore

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
)

// firstOfRooms and endOfRooms are the bounds of all keys that belong to rooms.
var firstOfRooms, endOfRooms = []byte{0x01}, []byte{0xff}

// prefixCopy begins keys that only backups have. They are those of the rooms of a Supplement:
//
//	'x' kind 0x00 name 0x00          the room; the value is empty
//	'x' kind 0x00 name 0x00 item     a stored value, as it is
const prefixCopy = 'x'

// Supplement adapts a backup to what only the code of some rooms knows: that they depend on rooms of other
// nodes, or are no longer needed.
type Supplement interface {
	// Plan is called first. The backup leaves out the stored values of the rooms that it returns.
	Plan(ctx context.Context) []persistence.RoomKey
	// Copies calls put for rooms, sorted by kind and name, with their sorted values. A restore prefers these
	// to all replicas of the rooms. Copies returns sentences about what it could not get.
	Copies(ctx context.Context, put func(persistence.RoomKey, []persistence.Item) error) (remarks []string, err error)
}

// WriteBackup writes a backup of all rooms to w, as they were after the last Commit that returned.
// The store can be used meanwhile. WriteBackup sets Header.Store. If ctx ends, it soon returns an
// error. Close waits for WriteBackup.
//
// Damage is no error: the backup has what can be read, and says what it lacks (see backup.Damage).
func (s *Store) WriteBackup(ctx context.Context, w io.Writer, h backup.Header) error {
	return s.Inspect(func(in *Inspection) error { return in.WriteBackup(ctx, w, h) })
}

// WriteBackup writes a backup of all rooms to w, as Store.WriteBackup does.
func (in *Inspection) WriteBackup(ctx context.Context, w io.Writer, h backup.Header) error {
	return in.WriteBackupWith(ctx, w, h, nil)
}

// WriteBackupWith is WriteBackup with a Supplement, which may be nil.
func (in *Inspection) WriteBackupWith(ctx context.Context, w io.Writer, h backup.Header, more Supplement) (err error) {
	defer wrap(&err, "back up")
	format := min(in.node.format, formatVersion) // a backup has no journal
	h.Store = backup.Store{Format: format, Life: in.node.life, Bytes: diskUsage(in.db)}
	b := &backupWriter{in: in, report: newDamageReport(in.lacks)}
	if b.out, err = backup.NewWriter(w, h); err != nil {
		return err
	}
	if more != nil {
		b.withheld = setOf(more.Plan(ctx))
	}
	b.reader = &salvager{from: in.view, visit: b.put}
	lower := firstOfRooms
	for _, upper := range [][]byte{{prefixID}, {prefixKeyEntry}, {prefixMeta}, {prefixRecord}, {prefixItem}, endOfRooms} {
		if err := b.reader.read(ctx, lower, upper); err != nil { // one by one, so that a gap has one meaning
			return err
		}
		lower = upper
	}
	b.endRoom()
	if err := b.report.explain(ctx, in.view, b.reader.gaps); err != nil {
		return err
	}
	damage := b.report.damage()
	if more != nil {
		remarks, err := more.Copies(ctx, b.putCopy)
		if err != nil {
			return err
		}
		damage.Remarks = append(damage.Remarks, remarks...)
	}
	return b.out.CloseWith(damage)
}

// diskUsage returns the approximate size of all rooms on disk, in bytes.
func diskUsage(db *pebble.DB) uint64 {
	n, err := db.EstimateDiskUsage(firstOfRooms, endOfRooms)
	if err != nil {
		return 0 // the size is only information for users
	}
	return n
}

// backupWriter passes the keys of a store to a backup.
type backupWriter struct {
	in       *Inspection
	out      *backup.Writer
	reader   *salvager
	report   *damageReport
	withheld map[persistence.RoomKey]bool

	// The room whose messages or items are being written.
	lower  []byte // with which all of their keys begin
	count  uint64 // how many were read
	skip   bool
	erased persistence.Erasure
}

func (b *backupWriter) put(key, value []byte) error {
	if key[0] != prefixRecord && key[0] != prefixItem {
		return b.out.Put(key, value)
	}
	if b.lower == nil || !bytes.HasPrefix(key, b.lower) {
		b.endRoom()
		b.beginRoom(key[0], ownerOf(key))
	}
	if b.count++; b.skip {
		return nil
	}
	if !b.erased.IsZero() {
		if r, err := persistence.DecodeRecord(value); err == nil && b.erased.Changes(r) {
			value = persistence.AppendRecord(nil, &persistence.Record{Position: r.Position, Time: r.Time})
		}
	}
	return b.out.Put(key, value)
}

func (b *backupWriter) beginRoom(prefix byte, room persistence.RoomKey) {
	b.lower, _ = partBounds(prefix, room)
	b.count, b.skip, b.erased = 0, prefix == prefixItem && b.withheld[room], persistence.Erasure{}
	if b.reader.gaps.contain(appendRoom(nil, prefixMeta, room)) {
		b.skip = true
		b.report.add(room)
	} else if prefix == prefixRecord {
		b.erased = b.in.erasedOf(room)
	}
}

// endRoom notes how many keys the room had, if some may be missing.
func (b *backupWriter) endRoom() {
	if b.lower != nil && len(b.reader.gaps) > 0 && b.reader.gaps.overlap(partBounds(b.lower[0], ownerOf(b.lower))) {
		b.report.read[string(b.lower)] = b.count
	}
}

// erasedItems begins the keys of the items in which a room notes what its code has erased: "all" with the
// newest seq, or one seq. In earlier releases, that was all that an erasure changed on disk.
const erasedItems = "q"

// erasedOf returns which messages of the room are erased, as far as that can be read.
func (in *Inspection) erasedOf(room persistence.RoomKey) (e persistence.Erasure) {
	value, _ := get(in.view, appendRoom(nil, prefixMeta, room))
	if meta, err := persistence.DecodeMeta(value); err != nil || meta.Items == 0 {
		return e
	}
	_ = in.Items(room, erasedItems, func(it persistence.Item) bool { // the backup meets the same damage later
		switch key := it.Key[len(erasedItems):]; {
		case len(key) == 8:
			e.Seqs = append(e.Seqs, binary.BigEndian.Uint64([]byte(key)))
		case key == "all" && len(it.Value) == 8:
			e.Through = binary.BigEndian.Uint64(it.Value)
		}
		return true
	})
	return e
}

// putCopy writes a room of a Supplement.
func (b *backupWriter) putCopy(room persistence.RoomKey, items []persistence.Item) error {
	if err := room.Validate(); err != nil {
		return fmt.Errorf("copy: %w", err)
	}
	lower, _ := partBounds(prefixCopy, room)
	err := b.out.Put(lower, nil)
	for _, it := range items {
		err = errors.Join(err, b.out.Put(append(slices.Clip(lower), it.Key...), it.Value))
	}
	return err
}

// ownerOf returns the room of a key that begins with a prefix, a kind and a name. Of a key that ends
// earlier, it returns what is there.
func ownerOf(key []byte) persistence.RoomKey {
	kind, rest, _ := bytes.Cut(key[1:], []byte{separator})
	name, _, _ := bytes.Cut(rest, []byte{separator})
	return persistence.RoomKey{Kind: string(kind), Name: string(name)}
}
