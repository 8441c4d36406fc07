package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// To find out what takes the space, a node asks all nodes for their rooms, a page at a time and in
// the same order, and merges the lists. So it counts each room once, however many replicas it has
// and wherever they are at the moment, and needs memory for only one page of each node.

const (
	// A page ends after so many rooms, or after so long. The node waits for one for pageTimeout.
	pageRooms   = 1000
	pageTime    = time.Second
	pageTimeout = 30 * time.Second
)

// pageQuery asks a node for the sizes of rooms.
type pageQuery struct {
	From    persistence.RoomKey `json:"from"`
	OneKind bool                `json:"oneKind"` // only the kind of From
	Prefix  string              `json:"prefix"`
}

// page is the answer to a pageQuery.
type page struct {
	Rooms []replicaSize        `json:"rooms"`
	Next  *persistence.RoomKey `json:"next"` // nil after the last page
}

// replicaSize is the size of a room at one node.
type replicaSize struct {
	httpfront.Usage
	Turn   uint64           `json:"turn"`
	Stream *durable.Summary `json:"stream,omitempty"`
}

func (r *replicaSize) compare(other *replicaSize) int {
	return cmp.Or(strings.Compare(r.Kind, other.Kind), strings.Compare(r.Room, other.Room))
}

// answerSizes answers a pageQuery of any node.
func answerSizes(store *pebblestore.Store, body []byte) ([]byte, error) {
	var q pageQuery
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, err
	}
	var p page
	began, sizes := time.Now(), pebblestore.SizeQuery{From: q.From, Prefix: q.Prefix}
	if q.OneKind && q.From.Kind == durable.KindName {
		sizes.Item = durable.StateItem
	}
	err := store.Sizes(sizes, func(s pebblestore.RoomSize) bool {
		if q.OneKind && s.Room.Kind != q.From.Kind {
			return false
		}
		if !q.OneKind && s.Room.Kind == durable.KindName { // they have a list of their own
			p.Next = &persistence.RoomKey{Kind: durable.KindName + "\x01"}
			return false
		}
		if len(p.Rooms) == pageRooms || len(p.Rooms) > 0 && time.Since(began) > pageTime {
			p.Next = &s.Room
			return false
		}
		r := replicaSize{Turn: s.Turn, Usage: httpfront.Usage{
			Kind: s.Room.Kind, Room: s.Room.Name, Bytes: s.Bytes, Messages: s.Messages, Values: s.Values, Damaged: s.Damaged,
		}}
		if stream, ok := durable.Summarize(s.Room.Name, s.Item); ok {
			r.Stream = &stream
		}
		p.Rooms = append(p.Rooms, r)
		return true
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(p)
}

// survey is one run over the stores of some nodes.
type survey struct {
	ask    func(ctx context.Context, node string, query []byte) ([]byte, error)
	nodes  []string
	failed map[string]error // these nodes are not asked again
}

// cursor is the position of a survey in the list of one node.
type cursor struct {
	node string
	page
	err error
}

// fill gets the next page that is not empty.
func (c *cursor) fill(ctx context.Context, s *survey, q pageQuery) {
	for len(c.Rooms) == 0 && c.Next != nil && c.err == nil {
		q.From, c.page = *c.Next, page{}
		query, _ := json.Marshal(q) // text can always be converted
		within, cancel := context.WithTimeout(ctx, pageTimeout)
		answer, err := s.ask(within, c.node, query)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("it has not answered within %v", pageTimeout)
		}
		if c.err = err; err == nil {
			c.err = json.Unmarshal(answer, &c.page)
		}
	}
}

// each calls yield for each room that some node has, with its newest replica.
func (s *survey) each(ctx context.Context, q pageQuery, yield func(replicaSize) error) error {
	var cursors []*cursor
	for _, node := range s.nodes {
		if s.failed[node] == nil {
			cursors = append(cursors, &cursor{node: node, page: page{Next: &q.From}})
		}
	}
	for {
		var asking sync.WaitGroup
		for _, c := range cursors {
			if len(c.Rooms) == 0 {
				asking.Go(func() { c.fill(ctx, s, q) })
			}
		}
		asking.Wait()
		cursors = slices.DeleteFunc(cursors, func(c *cursor) bool {
			if c.err != nil {
				s.failed[c.node] = c.err
			}
			return c.err != nil || len(c.Rooms) == 0
		})
		if err := ctx.Err(); err != nil || len(cursors) == 0 {
			return err
		}
		first := slices.MinFunc(cursors, func(a, b *cursor) int {
			x, y := &a.Rooms[0], &b.Rooms[0]
			return cmp.Or(x.compare(y), cmp.Compare(y.Turn, x.Turn), cmp.Compare(y.Bytes, x.Bytes))
		}).Rooms[0]
		for _, c := range cursors {
			if c.Rooms[0].compare(&first) == 0 {
				c.Rooms = c.Rooms[1:]
			}
		}
		if err := yield(first); err != nil {
			return err
		}
	}
}

// usage lists the rooms, and then the durable streams.
func (s *survey) usage(ctx context.Context, q httpfront.UsageQuery, yield func(httpfront.Usage) error) error {
	if q.Kind != durable.KindName {
		rooms := pageQuery{From: persistence.RoomKey{Kind: q.Kind}, OneKind: q.Kind != "", Prefix: q.Prefix}
		if _, err := actors.ParseRoom(q.Prefix); err != nil { // such as orders/
			rooms.Prefix = namePrefix(q.Prefix)
		}
		if err := s.each(ctx, rooms, func(r replicaSize) error { return yield(r.Usage) }); err != nil || q.Kind != "" {
			return err
		}
	}
	return s.streams(ctx, q.Prefix, yield)
}

// namePrefix returns how the names of the rooms for texts with this prefix begin, as far as the
// names of long texts have it.
func namePrefix(prefix string) string {
	const kept = actors.MaxNameLen - len("~.") - 64 // see actors.RoomFor
	name := strings.TrimSuffix(actors.RoomFor(prefix+"-"), "-")
	return name[:min(len(name), kept)]
}

// otherParts is the name of the line for parts that belong to no listed stream.
const otherParts = "~~parts"

// streams lists the durable streams, each with the size of its parts.
func (s *survey) streams(ctx context.Context, prefix string, yield func(httpfront.Usage) error) error {
	q := pageQuery{From: persistence.RoomKey{Kind: durable.KindName}, OneKind: true}
	if strings.Contains(prefix, "/") { // other paths may have names that don't begin as they do
		q.Prefix = namePrefix(prefix)
	}
	var claimed, all httpfront.Usage // parts
	err := s.each(ctx, q, func(r replicaSize) error {
		if durable.IsPart(r.Room) {
			addPart(&all, r.Usage)
			return nil
		}
		if r.Stream != nil {
			r.Path, r.Deleted = r.Stream.Path, r.Stream.Deleted
		}
		if !strings.HasPrefix(cmp.Or(r.Path, r.Room), prefix) {
			return nil
		}
		if r.Stream != nil && r.Stream.Parts != "" {
			parts := pageQuery{From: persistence.RoomKey{Kind: durable.KindName, Name: r.Stream.Parts}, OneKind: true, Prefix: r.Stream.Parts}
			err := s.each(ctx, parts, func(part replicaSize) error {
				addPart(&r.Usage, part.Usage)
				addPart(&claimed, part.Usage)
				return nil
			})
			if err != nil {
				return err
			}
		}
		return yield(r.Usage)
	})
	if err != nil || prefix != "" || all.Parts <= claimed.Parts || all.Bytes <= claimed.Bytes {
		return err
	}
	return yield(httpfront.Usage{Kind: durable.KindName, Room: otherParts, Bytes: all.Bytes - claimed.Bytes, Parts: all.Parts - claimed.Parts})
}

func addPart(to *httpfront.Usage, part httpfront.Usage) {
	to.Parts++
	to.Bytes += part.Bytes
	to.Values += part.Values
	to.Damaged = to.Damaged || part.Damaged
}

// end says which nodes have failed. Each room is on a majority of its replicas, so none is missing
// while fewer than that have failed.
func (s *survey) end(replicas int) httpfront.UsageEnd {
	end := httpfront.UsageEnd{Complete: len(s.failed) < min(replicas/2+1, len(s.nodes))}
	for _, node := range slices.Sorted(maps.Keys(s.failed)) {
		end.Failed = append(end.Failed, httpfront.NodeOutcome{Node: node, Error: s.failed[node].Error()})
	}
	return end
}
