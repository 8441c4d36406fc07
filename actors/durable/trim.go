package durable

import (
	"errors"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// A deleted stream keeps only what its forks read. The record of each fork has the offset at which it
// branches off. Records of earlier releases have none, and then everything stays.

// upTo separates the id of a reader from an offset in a release. The reader then still needs the data
// before the offset. Nodes of the previous release know no such id, and do nothing.
const upTo = "@"

// trim removes what no fork of a deleted stream reads, and saves the state.
func (s *state) trim(ctx *actors.Context) error {
	forks, err := ctx.Storage().List(actors.ListOptions{Prefix: forkPrefix})
	if err != nil {
		return err
	}
	var end Offset
	for _, it := range forks {
		o, known := parseOffset(string(it.Value))
		if !known {
			o = s.tailOffset()
		}
		if o.At >= end.At {
			end = o
		}
	}
	if end.At >= s.Tail {
		return s.save(ctx)
	}
	if err := errors.Join(s.trimParts(ctx, end), trimData(ctx, end.At)); err != nil {
		return err
	}
	s.Tail, s.Era, s.Trimmed = end.At, s.eraField(end.Born), true
	if end.At <= s.Begin {
		s.Begin, s.BeginEra = s.Tail, s.Era
	}
	return s.save(ctx)
}

// trimParts releases what other rooms keep after an offset.
func (s *state) trimParts(ctx *actors.Context, end Offset) error {
	items, err := ctx.Storage().List(actors.ListOptions{Prefix: partPrefix})
	for _, room := range s.movingRooms() {
		err = errors.Join(err, releaseLater(ctx, room, s.ID))
	}
	s.Moving, s.MovingTo = nil, nil
	for _, it := range items {
		p, e := parsePart(it.Key, it.Value)
		switch err = errors.Join(err, e); {
		case err != nil:
			return err
		case p.from >= end.At:
			_, err = ctx.Storage().Delete(it.Key)
			err = errors.Join(err, releaseLater(ctx, p.Room, s.ID))
		case p.To > end.At:
			p.To, p.Era = end.At, s.eraField(end.Born)
			err = errors.Join(p.save(ctx), releaseLater(ctx, p.Room, s.ID+upTo+end.String()))
		}
	}
	return err
}

// trimData removes the room's own data and eras from a position on.
func trimData(ctx *actors.Context, end int64) error {
	var cut error
	err := eachPiece(ctx, end, func(at int64, _ byte, piece []byte) bool {
		if at < end {
			cut = ctx.Storage().Put(dataKey(at), append([]byte{ends}, piece[:end-at]...))
		}
		return false
	})
	return errors.Join(err, cut,
		removeKeys(ctx, actors.ListOptions{Prefix: dataPrefix, Start: dataKey(end)}),
		removeKeys(ctx, actors.ListOptions{Prefix: eraPrefix, Start: eraKey(end)}))
}

// releaseFor removes the record of a reader, or lowers its offset.
func releaseFor(ctx *actors.Context, reader string) error {
	id, offset, partly := strings.Cut(reader, upTo)
	if !partly {
		_, err := ctx.Storage().Delete(forkPrefix + id)
		return err
	}
	if old, ok := ctx.Storage().Get(forkPrefix + id); !ok || len(old) > 0 && string(old) <= offset {
		return nil
	}
	return ctx.Storage().Put(forkPrefix+id, []byte(offset))
}
