package durable

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// Restore checks the streams of a store that was put together from several backups, and makes their rooms
// fit each other. It is for Parlor's own use.
//
// Each room is as its newest backup has it. So a stream may need parts or a source that are older than it
// is, or that were deleted later. Each backup was made after the first one began, so a stream as any of them
// has it lacks nothing that a restore promises. That includes a backup that does not have the stream.
type Restore struct {
	Store interface {
		roomLister
		Load(persistence.RoomKey) (*persistence.State, error)
	}
	// Draft changes the store. If it is nil, Check only reports.
	Draft interface {
		Change(persistence.RoomKey, persistence.Change) error
		Forget(persistence.RoomKey) error
	}
	// Began is when the first backup began. If it is set, a stream with a hole is replaced by a whole
	// state from that time or later, if there is one.
	Began time.Time
	// Replicas is in how many of the backups each room has to be, or 0 if that is unknown.
	Replicas int
	// Lacking says that rooms may be missing, so that Check reports streams that only the directory has.
	Lacking bool

	seed     maphash.Seed
	repeats  map[uint64]uint8          // by the hash of a stream's id: in how many further backups it is
	earlier  map[string][]earlierState // by the id of a stream
	outlines map[string]*outline       // by room; nil for a room without a stream
	emptied  map[string]bool           // rooms of parts that were erased
	unread   bool                      // a room is damaged, and may need any other one
	found    []Finding
}

// earlierState is a state of a stream that had more of the data in its own room. The store has it in a
// room like that of a part, which nothing refers to.
type earlierState struct {
	room        string
	begin, tail int64
	alarm       persistence.Alarm
}

// Finding is something about a stream that the operator of a restore has to know.
type Finding struct {
	Path string
	Text string // completes a sentence about the stream
	Loss bool   // data is missing that the backups should have had
}

// String returns the finding as a line for people.
func (f Finding) String() string { return fmt.Sprintf("stream %q %s", f.Path, f.Text) }

func (r *Restore) report(room string, s *state, loss bool, format string, args ...any) {
	if !s.Deleted {
		r.found = append(r.found, Finding{cmp.Or(s.Path, room), fmt.Sprintf(format, args...), loss})
	}
}

func (r *Restore) prepare() {
	if r.repeats == nil {
		r.seed, r.repeats, r.earlier = maphash.MakeSeed(), make(map[uint64]uint8), make(map[string][]earlierState)
		r.outlines, r.emptied = make(map[string]*outline), make(map[string]bool)
	}
}

func (r *Restore) hash(text string) uint64 { return maphash.String(r.seed, text) }

// Choice is called whenever two backups have a room, with the state that the store keeps and the other one.
func (r *Restore) Choice(room persistence.RoomKey, kept, dropped *persistence.State) error {
	if room.Kind != KindName || r.Began.IsZero() {
		return nil
	}
	s, old := stateIn(kept.Storage), stateIn(dropped.Storage)
	if s == nil || old == nil || s.isPart() || s.ID != old.ID {
		return nil
	}
	r.prepare()
	r.repeats[r.hash(s.ID)]++
	states := r.earlier[s.ID]
	if old.Begin >= s.Begin || slices.ContainsFunc(states, func(e earlierState) bool { return e.begin == old.Begin && e.tail >= old.Tail }) {
		return nil
	}
	e := earlierState{fmt.Sprintf("~~%s.earlier.%d", s.ID, len(states)), old.Begin, old.Tail, dropped.Alarm}
	r.earlier[s.ID] = append(states, e)
	return r.Draft.Change(roomNamed(e.room), replacement(dropped.Storage, persistence.Alarm{}))
}

// replacement returns the change that gives a room these values and this alarm.
func replacement(s *persistence.Storage, alarm persistence.Alarm) persistence.Change {
	c := persistence.Change{Clear: true, Alarm: &alarm}
	s.Ascend("", func(it persistence.Item) bool {
		c.Puts = append(c.Puts, it)
		return true
	})
	return c
}

// Check checks each stream against its parts and its source, and returns what it has found, sorted by path.
// It removes what no stream needs, and corrects the directory.
func (r *Restore) Check(ctx context.Context) ([]Finding, error) {
	r.prepare()
	list, err := r.readDirectory()
	if err != nil {
		return nil, err
	}
	linked, err := r.survey(ctx, list)
	if err != nil {
		return nil, err
	}
	// Sources come before their forks, because what becomes of them decides about these.
	slices.SortStableFunc(linked, func(a, b string) int { return cmp.Compare(r.outlines[a].Made, r.outlines[b].Made) })
	for _, step := range []func(name string) error{r.settleDeleted, r.settleParts, r.settleSource, r.reportHoles} {
		for _, name := range linked {
			if o := r.outlines[name]; o != nil && !o.isPart() {
				if err := errors.Join(ctx.Err(), step(name)); err != nil {
					return nil, fmt.Errorf("check the stream in room %s: %w", name, err)
				}
			}
		}
	}
	for _, name := range linked {
		list.note(r, r.outlines[name])
	}
	if err := errors.Join(r.removeUnused(linked), list.correct(r)); err != nil {
		return nil, err
	}
	slices.SortStableFunc(r.found, func(a, b Finding) int { return cmp.Compare(a.Path, b.Path) })
	return r.found, nil
}

// storage returns what a room has stored. That is nothing if it is damaged.
func (r *Restore) storage(name string) (*persistence.Storage, error) {
	s, err := r.Store.Load(roomNamed(name))
	if errors.Is(err, persistence.ErrCorrupt) || err == nil && s.Torn {
		r.unread = true
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if s.Turn > 0 && s.Items == 0 && streamOfPart(name) != "" {
		r.emptied[name] = true
	}
	return s.Storage, nil
}

// survey reads all rooms, and returns those that need others or keep data for them.
func (r *Restore) survey(ctx context.Context, list *listings) (linked []string, err error) {
	err = eachRoom(r.Store, func(name string) error {
		if strings.Contains(name, ".earlier.") && streamOfPart(name) != "" || r.outlines[name] != nil {
			return nil
		}
		storage, err := r.storage(name)
		list.noteReleases(r, storage)
		if o := outlineOf(storage); o != nil && (o.Deleted || o.Source != nil || len(o.parts)+len(o.forks) > 0) {
			r.outlines[name], linked = o, append(linked, name)
		} else {
			list.note(r, o)
		}
		return errors.Join(err, ctx.Err())
	})
	return linked, err
}

// has reports whether the room of a part of a stream has that part, or what is not erased of it.
func (r *Restore) has(s *state, p part) bool {
	o := r.outlines[p.Room]
	if o == nil || !slices.Contains(o.forks, s.ID) {
		return false
	}
	return !o.isPart() || o.complete && (o.covers(p) || o.Trimmed)
}

// erased reports whether the room of a part has given up data before a position. It does so only after
// all streams that read the data were deleted.
func (r *Restore) erased(p part, before int64) bool {
	o := r.outlines[p.Room]
	return r.emptied[p.Room] || o != nil && o.Trimmed && o.Tail < before
}

// lacksParts reports whether a part is missing that the stream has made itself.
func (r *Restore) lacksParts(o *outline) bool {
	return slices.ContainsFunc(o.parts, func(p part) bool { return streamOfPart(p.Room) != "" && !r.has(o.state, p) })
}

// settleDeleted deletes a stream whose data was erased after its backup. Its forks may still need it.
func (r *Restore) settleDeleted(name string) error {
	o := r.outlines[name]
	if o.Deleted || !slices.ContainsFunc(r.holes(nil, o, o.tailOffset(), 0), func(h hole) bool { return h.erased }) {
		return nil
	}
	r.report(name, o.state, false, "is left out, because it was deleted after one of the backups")
	o.Deleted = true
	value, err := json.Marshal(o.state)
	return errors.Join(err, r.change(name, persistence.Change{Puts: []persistence.Item{{Key: ownItems + stateKey, Value: value}}}))
}

// settleParts replaces a stream that lacks parts, if there is a whole state of it.
func (r *Restore) settleParts(name string) error {
	o := r.outlines[name]
	if !r.lacksParts(o) || slices.ContainsFunc(o.parts, func(p part) bool { return r.erased(p, p.To) }) {
		return nil
	}
	states := r.earlier[o.ID]
	slices.SortFunc(states, func(a, b earlierState) int { return cmp.Compare(b.tail, a.tail) })
	for _, e := range states {
		storage, err := r.storage(e.room)
		if err != nil {
			return err
		}
		old := outlineOf(storage)
		if !r.lacksParts(old) {
			r.report(name, old.state, false, "is set back from %d to %d bytes, as an earlier one of the backups has it", o.Tail, old.Tail)
			r.outlines[name] = old
			return r.Draft.Change(roomNamed(name), replacement(storage, e.alarm))
		}
	}
	return r.leaveOutIfOptional(name)
}

// settleSource deals with a fork of which its source knows nothing.
func (r *Restore) settleSource(name string) error {
	o := r.outlines[name]
	if o.Source == nil || len(o.parts) == 0 || o.parts[0].Room != o.Source.Room || r.has(o.state, o.parts[0]) {
		return nil
	}
	p := o.parts[0]
	source, known := r.outlines[p.Room]
	if !known {
		storage, err := r.storage(p.Room)
		if err != nil {
			return err
		}
		source = outlineOf(storage)
	}
	// A source with a later era may have lost its end, and got other data.
	if source == nil || source.Born != o.Born || p.Stream != "" && p.Stream != source.ID ||
		source.Tail < p.To || source.tailOffset().Born > max(o.endOf(p).Born, o.Made) {
		return r.leaveOutIfOptional(name)
	}
	r.outlines[p.Room], source.forks = source, append(source.forks, o.ID)
	return r.change(p.Room, persistence.Change{Puts: []persistence.Item{{Key: ownItems + forkPrefix + o.ID}}})
}

// leaveOutIfOptional leaves a stream out if it did not exist at some time after the first backup began.
func (r *Restore) leaveOutIfOptional(name string) error {
	o := r.outlines[name]
	if !r.Began.IsZero() && (max(o.Born, o.Made) > r.Began.UnixMicro() || int(r.repeats[r.hash(o.ID)])+1 < r.Replicas) {
		r.report(name, o.state, false, "is left out, because it was created or deleted between the backups, and they have only some of it")
		return r.erase(name)
	}
	return nil
}

// hole is data that a stream lacks.
type hole struct {
	from   int64
	to     Offset
	erased bool // on purpose
}

// holes appends the holes that the stream of a room has before an offset. Depth counts its sources.
func (r *Restore) holes(all []hole, o *outline, before Offset, depth int) []hole {
	for _, p := range o.parts {
		end := o.endOf(p)
		if end.At > before.At {
			end = before
		}
		switch last := len(all) - 1; {
		case p.from >= before.At:
			return all
		case r.erased(p, end.At):
			all = append(all, hole{p.from, end, true})
		case r.has(o.state, p) && depth <= len(r.outlines):
			all = r.holes(all, r.outlines[p.Room], end, depth+1)
		case last >= 0 && all[last].to.At == p.from:
			all[last].to = end
		default:
			all = append(all, hole{p.from, end, false})
		}
	}
	return all
}

func (r *Restore) reportHoles(name string) error {
	o := r.outlines[name]
	for _, h := range r.holes(nil, o, o.tailOffset(), 0) {
		r.report(name, o.state, true, "has a hole: bytes %d to %d; data goes on at offset %s", h.from, h.to.At, h.to)
	}
	return nil
}

// removeUnused removes the parts and the deleted streams that no stream reads. Nobody would ever release them.
func (r *Restore) removeUnused(linked []string) (err error) {
	for _, states := range r.earlier {
		for _, e := range states {
			err = errors.Join(err, r.Draft.Forget(roomNamed(e.room)))
		}
	}
	if r.Draft == nil || r.unread || err != nil {
		return err
	}
	readers := make(map[string][]string) // ids, by the room that they read
	var keep func(o *outline)
	keep = func(o *outline) {
		for _, p := range o.parts {
			if !r.has(o.state, p) {
				continue
			}
			other := r.outlines[p.Room]
			if readers[p.Room] = append(readers[p.Room], o.ID); other.Deleted && len(readers[p.Room]) == 1 {
				keep(other)
			}
		}
	}
	for _, o := range r.outlines {
		if o != nil && !o.Deleted {
			keep(o)
		}
	}
	for _, name := range slices.Concat(linked, slices.Collect(maps.Keys(r.emptied))) {
		switch o := r.outlines[name]; {
		case r.emptied[name]:
			err = r.Draft.Forget(roomNamed(name))
		case o == nil:
		case o.Deleted && len(readers[name]) == 0:
			err = r.erase(name)
		default:
			var c persistence.Change
			for _, id := range slices.Sorted(slices.Values(o.forks)) {
				if !slices.Contains(readers[name], id) {
					c.Deletes = append(c.Deletes, ownItems+forkPrefix+id)
				}
			}
			err = r.change(name, c)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// erase removes the stream of a room. As in state.erase, what concerns other rooms stays.
func (r *Restore) erase(name string) error {
	r.outlines[name] = nil
	storage, err := r.storage(name)
	if err != nil || r.Draft == nil {
		return err
	}
	var c persistence.Change
	for _, prefix := range []string{dataPrefix, eraPrefix, forkPrefix, partPrefix, producerPrefix, stateKey} { // sorted
		eachStored(storage, prefix, func(key string, _ []byte) { c.Deletes = append(c.Deletes, ownItems+prefix+key) })
	}
	left := 0
	eachStored(storage, "", func(string, []byte) { left++ })
	if left == len(c.Deletes) {
		return r.Draft.Forget(roomNamed(name))
	}
	return r.change(name, c)
}

func (r *Restore) change(name string, c persistence.Change) error {
	if r.Draft == nil || len(c.Puts)+len(c.Deletes) == 0 {
		return nil
	}
	return r.Draft.Change(roomNamed(name), c)
}
