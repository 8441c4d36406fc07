package durable

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// A room has only the newest data of its stream in memory. It moves older data to other rooms of the
// same kind, which never change it, and records where each part is. Readers ask those rooms themselves.
// Such a room looks like a deleted stream with one fork: clients can't reach it, and it is erased
// when the stream is.
//
// These parts are small, because replicas of a room are loaded and copied as a whole. The numbers
// are multiples of Limits.PartBytes.
const (
	offloadAbove = 2 // with more data than this, a room moves some away
	maxBehind    = 8 // with more data than this, a room refuses appends until it has moved some
)

// part says which room has the data from a position on. The position is in the part's key.
type part struct {
	Room   string `json:"room"`
	To     int64  `json:"to"`               // where the part ends
	Era    int64  `json:"era,omitempty"`    // of the offset there; 0 for the first one
	Moved  int64  `json:"moved,omitempty"`  // when the stream removed its own copy, in Unix milliseconds
	Stream string `json:"stream,omitempty"` // if the room is the source of a fork, the id of its stream

	from int64
}

func partKey(from int64) string { return fmt.Sprintf("%s%016d", partPrefix, from) }

func (p part) save(ctx *actors.Context) error { return ctx.Storage().PutJSON(partKey(p.from), p) }

// parsePart reads a stored part.
func parsePart(key string, value []byte) (p part, err error) {
	p.from, err = strconv.ParseInt(strings.TrimPrefix(key, partPrefix), 10, 64)
	return p, errors.Join(err, json.Unmarshal(value, &p))
}

// partAt returns the part that contains a position.
func partAt(ctx *actors.Context, at int64) (p part, err error) {
	items, err := ctx.Storage().List(actors.ListOptions{Prefix: partPrefix, End: partKey(at) + "\x00", Reverse: true, Limit: 1})
	if err != nil {
		return p, err
	}
	if len(items) > 0 {
		p, err = parsePart(items[0].Key, items[0].Value)
	}
	if err == nil && p.To <= at {
		err = fmt.Errorf("no room has the data at %d", at)
	}
	return p, err
}

// partRoom returns the name of the room for the data of a stream from a position on, if it ends in the
// first era. Other parts also have the era of their end in the name, so that no name stands for two
// kinds of data. No stream that a client can name has such a room.
func partRoom(id string, from int64) string { return fmt.Sprintf("~~%s.%d", id, from) }

// isPart reports whether the room has a part of another room's stream.
func (s *state) isPart() bool { return s.ID == "" }

// movingRooms returns the rooms that may have parts which the stream has not recorded yet.
func (s *state) movingRooms() []string {
	rooms := slices.Clone(s.MovingTo)
	for _, from := range s.Moving {
		rooms = append(rooms, partRoom(s.ID, from))
	}
	return rooms
}

// moves are the parts of a stream that are on their way to other rooms.
type moves struct {
	stream string         // its id
	next   int64          // where the next part begins
	count  int            // parts that are not answered yet
	done   map[int64]part // by position: other rooms have these, but not all that is before
}

// maxMoves is how many parts are moved at the same time.
const maxMoves = 4

// offload begins to move the oldest data to other rooms, if there is enough of it. The data is removed
// here when the other rooms have it. If this room ends before that, a later append begins again, which
// changes nothing in the other rooms.
func (b *stream) offload(ctx *actors.Context, s *state) error {
	if b.moves == nil || b.moves.stream != s.ID {
		b.moves = &moves{stream: s.ID, next: s.Begin, done: make(map[int64]part)}
	}
	m := b.moves
	if m.count == maxMoves || s.Tail-m.next <= offloadAbove*b.PartBytes {
		return nil
	}
	p, err := b.move(ctx, s, m)
	if err != nil {
		return err
	}
	switch {
	case slices.Contains(s.movingRooms(), p.Room):
	case p.Era == 0:
		s.Moving = append(s.Moving, p.from)
	default:
		s.MovingTo = append(s.MovingTo, p.Room)
	}
	m.next, m.count = p.To, m.count+1
	return s.save(ctx)
}

// move sends the next part to another room.
func (b *stream) move(ctx *actors.Context, s *state, m *moves) (p part, err error) {
	bodies, to, err := piecesFrom(ctx, m.next, b.PartBytes)
	if err != nil {
		return p, err
	}
	begin, err1 := s.offsetAt(ctx, m.next)
	end, err2 := s.offsetAt(ctx, to)
	if err := errors.Join(err1, err2); err != nil {
		return p, err
	}
	p = part{Room: partRoom(s.ID, begin.At), from: begin.At, To: to, Era: s.eraField(end.Born)}
	if p.Era != 0 {
		p.Room += fmt.Sprint(".", p.Era)
	}
	left := len(bodies)
	var failed error
	answered := func(ctx *actors.Context, res *http.Response, err error) {
		if err == nil && res.StatusCode != http.StatusNoContent {
			err = errors.New(res.Status)
		}
		failed = errors.Join(failed, err)
		if left--; left > 0 {
			return
		}
		m.count--
		if failed == nil {
			m.done[p.from] = p
			failed = ctx.Storage().Transaction(func(*actors.Storage) error { return b.moved(ctx, m) })
		}
		if failed != nil {
			b.moves = nil
			ctx.Logger().Warn("old data of a stream could not be moved to another room; the next append tries it again", "err", failed)
		}
	}
	target := url.URL{Path: storePartPath, RawQuery: url.Values{
		"fork": {s.ID}, "type": {s.Type}, "born": {strconv.FormatInt(s.Born, 10)},
		"era": {strconv.FormatInt(s.eraField(begin.Born), 10)}, "of": {ctx.Name()},
	}.Encode()}
	for _, body := range bodies {
		r, err := http.NewRequest(http.MethodPost, target.String(), bytes.NewReader(body))
		if err != nil {
			return p, err
		}
		if err := ctx.Room(KindName, p.Room).Fetch(r, answered); err != nil {
			return p, err
		}
	}
	return p, nil
}

// piecesFrom returns the appends from a position on, of this size or more, and their eras, in the form
// that storePart reads. It also returns where they end.
func piecesFrom(ctx *actors.Context, from, size int64) (bodies [][]byte, to int64, err error) {
	var body []byte
	add := func(at int64, mark byte, piece []byte) {
		if len(body)+len(piece) > actors.MaxBody-64<<10 {
			bodies, body = append(bodies, body), nil
		}
		body = binary.BigEndian.AppendUint64(body, uint64(at))
		body = binary.BigEndian.AppendUint32(append(body, mark), uint32(len(piece)))
		body = append(body, piece...)
	}
	err = eachPiece(ctx, from, func(at int64, mark byte, piece []byte) bool {
		add(at, mark, piece)
		to = at + int64(len(piece))
		return mark != ends || to-from < size
	})
	if err == nil {
		err = eachEra(ctx, from, to, func(at int64, number []byte) { add(at, beginsEra, number) })
	}
	return append(bodies, body), to, err
}

// moved removes the data that other rooms have, as far as nothing before it is still being moved.
func (b *stream) moved(ctx *actors.Context, m *moves) error {
	s, err := load(ctx)
	if err != nil || s == nil || s.Deleted || s.ID != m.stream || b.moves != m { // it was deleted, or this is done again
		return err
	}
	for p, ok := m.done[s.Begin]; ok; p, ok = m.done[s.Begin] {
		p.Moved = time.Now().UnixMilli()
		if err := errors.Join(p.save(ctx),
			removeKeys(ctx, actors.ListOptions{Prefix: dataPrefix, End: dataKey(p.To)}),
			removeKeys(ctx, actors.ListOptions{Prefix: eraPrefix, End: eraKey(p.To)})); err != nil {
			return err
		}
		delete(m.done, s.Begin)
		s.Moving = slices.DeleteFunc(s.Moving, func(from int64) bool { return partRoom(s.ID, from) == p.Room })
		s.MovingTo = slices.DeleteFunc(s.MovingTo, func(room string) bool { return room == p.Room })
		s.Begin, s.BeginEra = p.To, p.Era
	}
	if err := s.save(ctx); err != nil {
		return err
	}
	return b.offload(ctx, s)
}

// storePart stores data of another stream.
func storePart(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if s == nil {
		born, err := strconv.ParseInt(q.Get("born"), 10, 64)
		if err != nil {
			return err
		}
		era, _ := strconv.ParseInt(q.Get("era"), 10, 64) // the previous release sends none
		s = &state{Type: q.Get("type"), Of: q.Get("of"), Born: born, BeginEra: era, Era: era, Begin: math.MaxInt64, Deleted: true}
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	const head = 8 + 1 + 4
	for len(body) >= head {
		at, mark, size := int64(binary.BigEndian.Uint64(body)), body[8], int(binary.BigEndian.Uint32(body[9:]))
		if len(body) < head+size {
			return errors.New("a piece of a stream is incomplete")
		}
		if err := s.storePiece(ctx, at, mark, body[head:head+size]); err != nil {
			return err
		}
		body = body[head+size:]
	}
	if err := ctx.Storage().Put(forkPrefix+q.Get("fork"), nil); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return s.save(ctx)
}

// storePiece stores a piece or an era of a part. They may arrive in any order.
func (s *state) storePiece(ctx *actors.Context, at int64, mark byte, piece []byte) error {
	if mark == beginsEra {
		era, err := strconv.ParseInt(string(piece), 10, 64)
		s.Era = max(s.Era, era)
		return errors.Join(err, ctx.Storage().Put(eraKey(at), piece))
	}
	s.Begin, s.Tail = min(s.Begin, at), max(s.Tail, at+int64(len(piece)))
	return ctx.Storage().Put(dataKey(at), append([]byte{mark}, piece...))
}
