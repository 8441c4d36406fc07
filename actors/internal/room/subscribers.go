package room

import (
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
)

// subscribers are the hubs that are attached to a room, and their streams, by the names of their
// nodes. They are kept while the room sleeps.
type subscribers struct {
	hubs map[string]uint64 // link through which each is reached; 0 on this node

	// mu guards streams. Only the room changes them, and it reads them without mu.
	mu      sync.Mutex
	streams map[string]map[uint64]*hub.Listener // by node and id

	sent      uint64 // seq of the newest message that the hubs were sent; set when the room sleeps
	announced bool   // the room's code or sinks are told about streams
	remnant   bool   // the room can be forgotten when the last hub has left; set when the room sleeps

	watching map[string]struct{} // hubs that want to know who is on the room; nil for none
	away     map[string]absent   // hubs that have just detached; nil while none watches
}

// absent is a hub that has detached, and the streams that it had. They count as open for a while,
// because the hub is usually back within moments.
type absent struct {
	streams map[uint64]*hub.Listener
	since   time.Time
}

func newSubscribers() *subscribers {
	return &subscribers{hubs: make(map[string]uint64), streams: make(map[string]map[uint64]*hub.Listener)}
}

// change notes which streams have opened and ended at a hub.
func (s *subscribers) change(m *hub.StreamChanges) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.All {
		delete(s.away, m.Node)
	}
	atNode := s.streams[m.Node]
	if atNode == nil || m.All {
		atNode = make(map[uint64]*hub.Listener, len(m.Joins))
		s.streams[m.Node] = atNode
	}
	for _, l := range m.Joins {
		atNode[l.ID] = l
	}
	for _, id := range m.Leaves {
		delete(atNode, id)
	}
	if len(atNode) == 0 {
		delete(s.streams, m.Node)
	}
}

// detach removes a hub, unless it has attached again through another link.
func (s *subscribers) detach(m hub.Detach) {
	if s.hubs[m.Node] != m.Link {
		return
	}
	delete(s.hubs, m.Node)
	s.watch(m.Node, false)
	if streams := s.streams[m.Node]; len(s.watching) > 0 && len(streams) > 0 {
		if s.away == nil {
			s.away = make(map[string]absent)
		}
		s.away[m.Node] = absent{streams, time.Now()}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.streams, m.Node)
}

// watch notes whether a hub wants to know who is on the room.
func (s *subscribers) watch(node string, wants bool) {
	switch {
	case !wants:
		if delete(s.watching, node); len(s.watching) == 0 {
			s.watching, s.away = nil, nil
		}
	case s.watching == nil:
		s.watching = map[string]struct{}{node: {}}
	default:
		s.watching[node] = struct{}{}
	}
}

// count returns how many streams there are.
func (s *subscribers) count() int {
	n := 0
	for _, atNode := range s.streams {
		n += len(atNode)
	}
	return n
}

// countOf returns how many streams of a target there are at a node.
func (s *subscribers) countOf(node string, to hub.Target) int {
	if to.Node != "" && to.Node != node && !to.Others {
		return 0
	}
	n := 0
	if to.Node != "" && !to.Others {
		if s.streams[node][to.Stream] != nil {
			n = 1
		}
		return n
	}
	for _, l := range s.streams[node] {
		if to.Is(node, l) {
			n++
		}
	}
	return n
}

// list returns who listens now. It may be called from any goroutine.
func (s *subscribers) list() (people []hub.Person) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for node, atNode := range s.streams {
		for _, l := range atNode {
			people = append(people, hub.Person{Listener: *l, Node: node})
		}
	}
	return people
}

// has reports whether the stream is on the room. It may be called from any goroutine.
func (s *subscribers) has(node string, id uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.streams[node][id] != nil
}

// attach begins to send the room's messages to a hub. The hub gets the state now and messages
// afterwards, without gaps or repetitions.
func (r *room) attach(m hub.Attach) {
	if !r.writer.reachable() {
		// Another node may own the room by now, and have newer messages. Then this node could
		// treat valid ids as unknown.
		r.toHub(m.Node, m.Link, hub.Lost{})
		return
	}
	r.hubs[m.Node] = m.Link
	r.announcer.hubAttached(m.Node)
	if !m.Known { // the hub is new, so the streams that it had earlier have ended
		r.changeStreams(hub.StreamChanges{Node: m.Node, Link: m.Link, All: true})
	}
	history := r.kind.Keep.Newest(r.history.records)
	if m.Known {
		history = r.history.after(m.Have.Seq, r.kind.Keep)
	}
	r.toHub(m.Node, m.Link, hub.State{Number: m.Number, Lineage: r.lineage, Past: r.past, Last: r.last, History: history})
}

// toHub sends a message to a hub, if the link through which the hub attached still exists.
func (r *room) toHub(node string, link uint64, m any) {
	r.cfg.SendToHubs(map[string]uint64{node: link}, r.key, m)
}

// catchUpHubs sends the hubs that stayed attached what was committed meanwhile. When the room
// started again, some messages or an erasure may still have been in progress.
func (r *room) catchUpHubs() {
	if len(r.hubs) > 0 && r.last.Seq > r.sent {
		r.cfg.SendToHubs(r.hubs, r.key, hub.Messages(r.history.after(r.sent, r.kind.Keep)))
		if erased := erasedIn(r.run.currentStorage()); !erased.IsZero() {
			r.cfg.SendToHubs(r.hubs, r.key, erased)
		}
	}
}

// detach removes a hub and its streams.
func (r *room) detach(m hub.Detach) {
	r.subscribers.detach(m)
	r.presence.awaitAbsent()
	r.announcer.awaitHub(m.Node)
	r.streamsChanged()
}

// changeStreams notes which streams have opened and ended at a hub, and tells all who need to know.
func (r *room) changeStreams(m hub.StreamChanges) {
	if link, attached := r.hubs[m.Node]; !attached || link != m.Link { // it will attach again
		return
	}
	r.watch(m.Node, m.Watch)
	var n presenceDiff
	if len(r.watching) > 0 {
		n = r.changesIn(&m)
	}
	r.change(&m)
	r.announcer.announce(m.Node)
	r.streamsChanged()
	if r.key.Kind == UserKind {
		r.replaceOlder()
	}
	wantsList := ""
	if m.List {
		wantsList = m.Node
	}
	r.presence.send(n, wantsList)
}

// streamsChanged starts the periodic updates with the first stream, and stops them with the last.
func (r *room) streamsChanged() {
	n := r.count()
	r.awake.streams.Store(int64(n))
	if n == 0 {
		r.updates.stop()
	} else if every := r.kind.Update; every > 0 && r.run.has.Update != nil && !r.updates.runs() {
		r.updates.after(every, r.update)
	}
}

// closeStreams asks the hubs to end the streams of a target, and returns how many the room knows.
// It asks all hubs, because they may have streams that the room does not know yet.
func (r *room) closeStreams(m hub.CloseStreams) int {
	n := 0
	for node, link := range r.hubs {
		if m.To.Node == "" || m.To.Node == node {
			r.toHub(node, link, m)
		}
		n += r.countOf(node, m.To)
	}
	return n
}

// maxListBytes is the maximum size of the texts in the answer to ListSubscribers.
const maxListBytes = 1 << 20

func (r *room) listSubscribers() *rpc.Subscribers {
	people, _ := somePeople(r.streams, r.cfg.Limits.Subscribers, maxListBytes)
	return &rpc.Subscribers{Subscribers: rpc.SubscribersOf(people), Total: int64(r.count())}
}

// somePeople returns at most limit streams, with at most about that many bytes of texts, sorted by
// age. All says whether there are no others. If there are, the choice is arbitrary.
func somePeople(streams map[string]map[uint64]*hub.Listener, limit, bytes int) (people []hub.Person, all bool) {
	all = true
	for node, atNode := range streams {
		for _, l := range atNode {
			size := len(node) + len(l.Client) + len(l.User)
			if len(people) == limit || size > bytes {
				all = false
				break
			}
			bytes -= size
			people = append(people, hub.Person{Listener: *l, Node: node})
		}
	}
	slices.SortFunc(people, hub.ComparePeople)
	return people, all
}
