package durable

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// contents returns a body as the stream stores it, and how many messages it has. A stream of JSON
// messages stores each of them with a comma at its end, and the elements of an array as messages.
func contents(s *state, body []byte) (data []byte, messages int, err error) {
	if !s.json() {
		return body, 1, nil
	}
	if body, err = cleanJSON(body); err != nil {
		return nil, 0, actors.Refuse(errJSON.Status, errJSON.Code, fmt.Sprintf("The body is not JSON in UTF-8: %v.", err))
	}
	list := []json.RawMessage{body}
	if bytes.HasPrefix(bytes.TrimLeft(body, " \t\r\n"), []byte{'['}) {
		if err := json.Unmarshal(body, &list); err != nil {
			return nil, 0, errJSON
		}
	}
	var out bytes.Buffer
	for _, message := range list {
		if err := json.Compact(&out, message); err != nil {
			return nil, 0, errJSON
		}
		out.WriteByte(',')
	}
	return out.Bytes(), len(list), nil
}

// body returns data as clients get it.
func body(contentType string, data []byte) []byte {
	if mediaType(contentType) != "application/json" {
		return data
	}
	list := append(make([]byte, 0, len(data)+2), '[')
	return append(append(list, bytes.TrimSuffix(data, []byte{','})...), ']')
}

// maxAnswer is how much data one answer of a room has at most. A larger append takes several.
const maxAnswer = actors.MaxAnswer - 64<<10

// maxPiece is how much of an append is stored under one key. The first byte of a value says whether
// the append ends there, because offsets and answers only end where an append does.
const maxPiece = actors.MaxStorageValue - 1

const (
	continues = 0
	ends      = 1
	beginsEra = 2 // only between rooms: the piece is the number of an era
)

func dataKey(at int64) string { return fmt.Sprintf("%s%016d", dataPrefix, at) }

// add appends data to the stream and wakes those who wait for it.
func (b *stream) add(ctx *actors.Context, s *state, data []byte) error {
	if len(data) > 0 {
		if err := b.enterEra(ctx, s); err != nil {
			return err
		}
	}
	for len(data) > 0 {
		piece := data[:min(len(data), maxPiece)]
		data = data[len(piece):]
		mark := byte(continues)
		if len(data) == 0 {
			mark = ends
		}
		err := ctx.Storage().Put(dataKey(s.Tail), append([]byte{mark}, piece...))
		if errors.Is(err, actors.ErrStorageFull) {
			return errFull
		}
		if err != nil {
			return err
		}
		s.Tail += int64(len(piece))
	}
	if err := s.scheduleNotify(ctx); err != nil {
		return err
	}
	return ctx.Broadcast("appended", struct{}{})
}

// An answer has about this much data, if the first append does not have more.
const targetAnswer = 512 << 10

// data returns what the room itself has from a position on, up to limit, and where that ends. It ends
// where an append does, or at limit. Only an append that is too large for one answer is cut, and then
// headerMore is set. The room of a part may lack pieces, and then the data ends before them.
func data(ctx *actors.Context, h http.Header, from, limit int64) (out []byte, next int64, err error) {
	whole := 0 // up to the last append that fits
	out = make([]byte, 0, max(0, min(limit-from, targetAnswer+maxPiece)))
	err = eachPiece(ctx, from, func(at int64, mark byte, piece []byte) bool {
		if at >= limit || at > from+int64(len(out)) {
			return false
		}
		piece = piece[max(0, from-at):]
		end := max(at, from) + int64(len(piece))
		if end > limit {
			piece, end = piece[:int64(len(piece))-(end-limit)], limit
		}
		if len(out)+len(piece) > actors.MaxAnswer-32<<10 {
			if whole == 0 {
				whole = len(out)
				h.Set(headerMore, "true")
			}
			return false
		}
		out = append(out, piece...)
		if mark == ends || end == limit {
			whole = len(out)
		}
		return end < limit && whole < targetAnswer
	})
	return out[:whole], from + int64(whole), err
}

// eachPiece calls use for the stored pieces, beginning with the one that contains the position, until
// it returns false.
func eachPiece(ctx *actors.Context, from int64, use func(at int64, mark byte, piece []byte) bool) error {
	first := dataKey(from)
	before, err := ctx.Storage().List(actors.ListOptions{Prefix: dataPrefix, End: first + "\x00", Reverse: true, Limit: 1})
	if err != nil {
		return err
	}
	if len(before) > 0 {
		first = before[0].Key
	}
	for {
		items, err := ctx.Storage().List(actors.ListOptions{Prefix: dataPrefix, Start: first, Limit: 16})
		if err != nil || len(items) == 0 {
			return err
		}
		for _, it := range items {
			at, err := strconv.ParseInt(strings.TrimPrefix(it.Key, dataPrefix), 10, 64)
			if err != nil {
				return err
			}
			if at+int64(len(it.Value)-1) > from && !use(at, it.Value[0], it.Value[1:]) {
				return nil
			}
			first = it.Key + "\x00"
		}
	}
}
