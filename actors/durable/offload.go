package durable

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"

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
	Room string `json:"room"`
	To   int64  `json:"to"` // where the part ends
}

func partKey(from int64) string { return fmt.Sprintf("%s%016d", partPrefix, from) }

func (p part) save(ctx *actors.Context, from int64) error {
	return ctx.Storage().PutJSON(partKey(from), p)
}

// partAt returns the part that contains a position.
func partAt(ctx *actors.Context, at int64) (p part, err error) {
	items, err := ctx.Storage().List(actors.ListOptions{Prefix: partPrefix, End: partKey(at) + "\x00", Reverse: true, Limit: 1})
	if err != nil {
		return p, err
	}
	if len(items) > 0 {
		err = json.Unmarshal(items[0].Value, &p)
	}
	if err == nil && p.To <= at {
		err = fmt.Errorf("no room has the data at %d", at)
	}
	return p, err
}

// partRoom returns the name of the room for the data of a stream from a position on. No stream
// that a client can name has such a room.
func partRoom(id string, from int64) string { return fmt.Sprintf("~~%s.%d", id, from) }

// moves are the parts of a stream that are on their way to other rooms.
type moves struct {
	stream string          // its id
	next   int64           // where the next part begins
	count  int             // parts that are not answered yet
	done   map[int64]int64 // other rooms have the data from a position to another one, but not all that is before
}

// maxMoves is how many parts are moved at the same time.
const maxMoves = 4

// offload begins to move the oldest data to other rooms, if there is enough of it. The data is removed
// here when the other rooms have it. If this room ends before that, a later append begins again, which
// changes nothing in the other rooms.
func (b *stream) offload(ctx *actors.Context, s *state) error {
	if b.moves == nil || b.moves.stream != s.ID {
		b.moves = &moves{stream: s.ID, next: s.Begin, done: make(map[int64]int64)}
	}
	m := b.moves
	if m.count == maxMoves || s.Tail-m.next <= offloadAbove*b.PartBytes {
		return nil
	}
	to, err := b.move(ctx, s, m)
	if err != nil {
		return err
	}
	if !slices.Contains(s.Moving, m.next) {
		s.Moving = append(s.Moving, m.next)
	}
	m.next, m.count = to, m.count+1
	return s.save(ctx)
}

// move sends the next part to another room, and returns where it ends.
func (b *stream) move(ctx *actors.Context, s *state, m *moves) (to int64, err error) {
	from := m.next
	bodies, to, err := piecesFrom(ctx, from, b.PartBytes)
	if err != nil {
		return 0, err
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
			m.done[from] = to
			failed = ctx.Storage().Transaction(func(*actors.Storage) error { return b.moved(ctx, m) })
		}
		if failed != nil {
			b.moves = nil
			ctx.Logger().Warn("old data of a stream could not be moved to another room; the next append tries it again", "err", failed)
		}
	}
	target := url.URL{Path: storePartPath, RawQuery: url.Values{
		"fork": {s.ID}, "type": {s.Type}, "born": {strconv.FormatInt(s.Born, 10)},
	}.Encode()}
	for _, body := range bodies {
		r, err := http.NewRequest(http.MethodPost, target.String(), bytes.NewReader(body))
		if err != nil {
			return 0, err
		}
		if err := ctx.Room(KindName, partRoom(s.ID, from)).Fetch(r, answered); err != nil {
			return 0, err
		}
	}
	return to, nil
}

// piecesFrom returns the appends from a position on, of this size or more, in the form that storePart
// reads, and where they end.
func piecesFrom(ctx *actors.Context, from, size int64) (bodies [][]byte, to int64, err error) {
	var body []byte
	err = eachPiece(ctx, from, func(at int64, mark byte, piece []byte) bool {
		if len(body)+len(piece) > actors.MaxBody-64<<10 {
			bodies, body = append(bodies, body), nil
		}
		body = binary.BigEndian.AppendUint64(body, uint64(at))
		body = binary.BigEndian.AppendUint32(append(body, mark), uint32(len(piece)))
		body = append(body, piece...)
		to = at + int64(len(piece))
		return mark != ends || to-from < size
	})
	return append(bodies, body), to, err
}

// moved removes the data that other rooms have, as far as nothing before it is still being moved.
func (b *stream) moved(ctx *actors.Context, m *moves) error {
	s, err := load(ctx)
	if err != nil || s == nil || s.ID != m.stream || b.moves != m { // it was deleted, or this is done again
		return err
	}
	for to, ok := m.done[s.Begin]; ok; to, ok = m.done[s.Begin] {
		if err := (part{Room: partRoom(s.ID, s.Begin), To: to}).save(ctx, s.Begin); err != nil {
			return err
		}
		if err := removeBefore(ctx, to); err != nil {
			return err
		}
		delete(m.done, s.Begin)
		s.Moving = slices.DeleteFunc(s.Moving, func(from int64) bool { return from == s.Begin })
		s.Begin = to
	}
	if err := s.save(ctx); err != nil {
		return err
	}
	return b.offload(ctx, s)
}

// removeBefore removes the data before a position.
func removeBefore(ctx *actors.Context, at int64) error {
	for {
		items, err := ctx.Storage().List(actors.ListOptions{Prefix: dataPrefix, End: dataKey(at), Limit: actors.MaxStorageBatch})
		if err != nil || len(items) == 0 {
			return err
		}
		keys := make([]string, len(items))
		for i, it := range items {
			keys[i] = it.Key
		}
		if _, err := ctx.Storage().Delete(keys...); err != nil {
			return err
		}
	}
}

// storePart stores data of another stream.
func storePart(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if s == nil {
		born, err := strconv.ParseInt(q.Get("born"), 10, 64)
		if err != nil {
			return err
		}
		s = &state{Type: q.Get("type"), Born: born, Begin: -1, Deleted: true}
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
		if err := ctx.Storage().Put(dataKey(at), append([]byte{mark}, body[head:head+size]...)); err != nil {
			return err
		}
		if s.Begin < 0 {
			s.Begin = at
		}
		s.Tail = max(s.Tail, at+int64(size))
		body = body[head+size:]
	}
	if err := ctx.Storage().Put(forkPrefix+q.Get("fork"), nil); err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return s.save(ctx)
}
