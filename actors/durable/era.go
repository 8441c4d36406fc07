package durable

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// A stream can lose its end: it is restored from a backup, or a disk has lost its newest writes. Then
// other data gets the same positions, and the stream itself can't notice that. So its data is divided
// into eras. An era is what one value of the room's behaviour has appended, which is never lost while
// that value lives. Eras have rising numbers, and the first one has the number state.Born.
//
// An offset is a position and the era of the byte before it. That identifies all data up to there, so
// offsets, entity tags and the names of parts never mean two things. Eras move to other rooms with
// their data, so that a room needs no more space for them as its stream gets older.

func eraKey(from int64) string { return fmt.Sprintf("%s%016d", eraPrefix, from) }

// newEra returns the number of an era that follows another one. It is the time in microseconds. If the
// clock is behind, chance keeps it apart from the eras that were lost.
func newEra(after int64) int64 {
	if now := time.Now().UnixMicro(); now > after {
		return now
	}
	return after + 1 + rand.Int64N(1_000_000)
}

// ownEra is the era to which a behaviour appends.
type ownEra struct {
	stream string // its id
	number int64
}

// enterEra is called before data is added. It begins an era unless the last one is the behaviour's own.
func (b *stream) enterEra(ctx *actors.Context, s *state) error {
	last := s.tailOffset().Born
	if b.era == (ownEra{s.ID, last}) || s.Era == 0 && !b.Upgraded() {
		return nil
	}
	s.Era = newEra(last)
	b.era = ownEra{s.ID, s.Era}
	return ctx.Storage().Put(eraKey(s.Tail), strconv.AppendInt(nil, s.Era, 10))
}

// tailOffset returns the offset of the end.
func (s *state) tailOffset() Offset { return Offset{cmp.Or(s.Era, s.Born), s.Tail} }

// eraField returns how the number of an era is stored. Zero stands for the first one.
func (s *state) eraField(era int64) int64 {
	if era == s.Born {
		return 0
	}
	return era
}

// offsetAt returns the offset of a position from Begin to Tail.
func (s *state) offsetAt(ctx *actors.Context, at int64) (Offset, error) {
	if at == s.Tail || s.Era == s.BeginEra {
		return Offset{s.tailOffset().Born, at}, nil
	}
	items, err := ctx.Storage().List(actors.ListOptions{Prefix: eraPrefix, End: eraKey(at), Reverse: true, Limit: 1})
	if err != nil || len(items) == 0 {
		return Offset{cmp.Or(s.BeginEra, s.Born), at}, err
	}
	era, err := strconv.ParseInt(string(items[0].Value), 10, 64)
	return Offset{era, at}, err
}

// eachEra calls use for the eras that begin from one position up to another one.
func eachEra(ctx *actors.Context, from, to int64, use func(at int64, number []byte)) error {
	items, err := ctx.Storage().List(actors.ListOptions{Prefix: eraPrefix, Start: eraKey(from), End: eraKey(to)})
	for _, it := range items {
		at, err := strconv.ParseInt(strings.TrimPrefix(it.Key, eraPrefix), 10, 64)
		if err != nil {
			return err
		}
		use(at, it.Value)
	}
	return err
}

// floor returns the last offset up to a position that the room knows by itself: that of the position, or
// that of the beginning of the part that has it.
func (s *state) floor(ctx *actors.Context, at int64) (Offset, error) {
	if at >= s.Begin || s.isPart() { // nobody asks a part for an earlier era than that of its beginning
		return s.offsetAt(ctx, at)
	}
	p, err := partAt(ctx, at)
	if err != nil || p.from == 0 {
		return Offset{Born: s.Born}, err
	}
	before, err := partAt(ctx, p.from-1)
	return s.endOf(before), err
}

// endOf returns the offset at which a part ends.
func (s *state) endOf(p part) Offset { return Offset{cmp.Or(p.Era, s.Born), p.To} }

// locate returns the last offset of the stream whose era and position are not greater than those of o.
// That is o itself if the stream has it. If only the room of a part can tell, locate returns that part,
// and the offset to ask it for.
func (s *state) locate(ctx *actors.Context, o Offset) (found Offset, ask *part, err error) {
	at := min(o.At, s.Tail)
	if found, err = s.floor(ctx, at); err == nil && found.Born > o.Born {
		at = int64(sort.Search(int(at), func(at int) bool {
			f, e := s.floor(ctx, int64(at)+1)
			err = errors.Join(err, e)
			return f.Born > o.Born
		}))
		if err == nil {
			found, err = s.floor(ctx, at)
		}
	}
	if err != nil || found.At == at {
		return found, nil, err
	}
	p, err := partAt(ctx, at)
	if err != nil || s.endOf(p).Born == found.Born {
		return Offset{found.Born, at}, nil, err
	}
	return Offset{o.Born, at}, &p, nil
}

// answerLocate answers a reader that wants to know how much of the stream an offset stands for. The
// answer has the result of locate, and may name the room to ask next.
func answerLocate(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if !s.keepsFor(ctx, q.Get("for")) {
		return errHole
	}
	o, err := s.offsetOf(q.Get("offset"))
	if err != nil {
		return err
	}
	found, ask, err := s.locate(ctx, o)
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set(HeaderNext, found.String())
	h.Set(headerMade, strconv.FormatInt(s.Made, 10))
	if ask != nil {
		s.setRemoteRange(h, *ask, found.At, ask.To)
	}
	return nil
}
