package room

import (
	"maps"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
)

// How long the streams of a hub that has detached count as open: the hub may not have found the new
// owner yet, or its node may be dead. If the node is no longer in the ring, the streams end
// earlier, at the next check.
const (
	awayTimeout = 5 * time.Second
	awayPoll    = 500 * time.Millisecond
)

// givenUp reports whether the room no longer waits for a hub that has detached, or that never
// attached.
func (r *room) givenUp(node string, since time.Time) bool {
	return r.cfg.Place.Left(node) || time.Since(since) >= awayTimeout
}

// maxPresenceBytes is the maximum size of the texts in one presence event.
const maxPresenceBytes = 64 << 10

// presence tells the hubs that watch the room which streams open and end. If no hub watches the
// room, it does nothing.
type presence struct {
	room  *room
	timer timer // checks hubs that are away; runs while there are some
}

// presenceDiff says which streams have opened and ended.
type presenceDiff struct{ joined, left []hub.Person }

// changesBetween returns how a hub's streams differ from those that it had before.
func changesBetween(node string, before, after map[uint64]*hub.Listener) (n presenceDiff) {
	for id, l := range after {
		if before[id] == nil {
			n.joined = append(n.joined, hub.Person{Listener: *l, Node: node})
		}
	}
	for id, l := range before {
		if after[id] == nil {
			n.left = append(n.left, hub.Person{Listener: *l, Node: node})
		}
	}
	return n
}

// changesIn returns what is new in a message from a hub.
func (s *subscribers) changesIn(m *hub.StreamChanges) (n presenceDiff) {
	before := s.streams[m.Node]
	if gone, ok := s.away[m.Node]; ok {
		before = gone.streams
	}
	if m.All {
		after := make(map[uint64]*hub.Listener, len(m.Joins))
		for _, l := range m.Joins {
			after[l.ID] = l
		}
		return changesBetween(m.Node, before, after)
	}
	for _, l := range m.Joins {
		if before[l.ID] == nil {
			n.joined = append(n.joined, hub.Person{Listener: *l, Node: m.Node})
		}
	}
	for _, id := range m.Leaves {
		if l := before[id]; l != nil {
			n.left = append(n.left, hub.Person{Listener: *l, Node: m.Node})
		}
	}
	return n
}

// known returns all streams that the watching hubs know about, and their number.
func (s *subscribers) known() (streams map[string]map[uint64]*hub.Listener, n int) {
	streams, n = s.streams, s.count()
	if len(s.away) > 0 {
		streams = maps.Clone(s.streams)
		for node, gone := range s.away {
			streams[node] = gone.streams
			n += len(gone.streams)
		}
	}
	return streams, n
}

// send sends the changes to the hubs that watch the room. WantsList is the node of a hub that wants the
// whole list; it may be empty.
func (p *presence) send(n presenceDiff, wantsList string) {
	r := p.room
	if len(r.watching) == 0 {
		return
	}
	slices.SortFunc(n.joined, hub.ComparePeople)
	slices.SortFunc(n.left, hub.ComparePeople)
	fresh := tooMany(n.joined) || tooMany(n.left)
	_, count := r.known()
	var list *hub.Presence
	for node := range r.watching {
		link, attached := r.hubs[node]
		switch {
		case !attached:
		case fresh || node == wantsList:
			if list == nil {
				list = r.presenceList()
			}
			r.toHub(node, link, *list)
		default:
			if len(n.left) > 0 {
				r.toHub(node, link, hub.Presence{Change: hub.Left, People: n.left, Count: count - len(n.joined)})
			}
			if len(n.joined) > 0 {
				r.toHub(node, link, hub.Presence{Change: hub.Joined, People: n.joined, Count: count})
			}
		}
	}
}

// presenceList returns the list of who is on the room. If one event has no space for all, some are
// missing.
func (r *room) presenceList() *hub.Presence {
	streams, count := r.known()
	people, all := somePeople(streams, hub.MaxPresence, maxPresenceBytes)
	if !all {
		r.cfg.Metrics.Truncated.Inc()
	}
	return &hub.Presence{Change: hub.Listed, People: people, Count: count, More: !all}
}

// tooMany reports whether there are so many changes that hubs get a new list instead.
func tooMany(people []hub.Person) bool {
	bytes := 0
	for i := range people {
		bytes += len(people[i].Node) + len(people[i].Client) + len(people[i].User)
	}
	return len(people) > hub.MaxPresence || bytes > maxPresenceBytes
}

// awaitAbsent starts the timer for hubs that are away, if there are any.
func (p *presence) awaitAbsent() {
	if len(p.room.away) > 0 && !p.timer.runs() {
		p.timer.after(awayPoll, p.giveUp)
	}
}

// giveUp treats the streams of hubs that did not come back as ended.
func (p *presence) giveUp() {
	r := p.room
	for node, gone := range r.away {
		if r.givenUp(node, gone.since) {
			delete(r.away, node)
			p.send(changesBetween(node, gone.streams, r.streams[node]), "")
		}
	}
	p.awaitAbsent()
}
