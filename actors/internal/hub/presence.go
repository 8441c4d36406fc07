package hub

import (
	"maps"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
)

// watch is what a hub knows about who is on its room, at all nodes, while it has feeds with
// presence events. It is guarded by the hub's mu.
type watch struct {
	feeds    int  // number of feeds with presence events
	reported bool // the owner knows that there are some
	ask      bool // the next StreamChanges has to ask for the list
	listed   int  // length of the owner's last list

	people map[personID]Person // nil until the owner has sent the list; at most MaxPresence
	count  int                 // streams on the room
	data   []byte              // the list as JSON; nil when it has changed
}

type personID struct {
	node string
	id   uint64
}

func idOf(p *Person) personID { return personID{p.Node, p.ID} }

// pending reports whether the owner has to get a message about this.
func (w *watch) pending() bool { return w.ask || w.reported != (w.feeds > 0) }

// watchLocked notes that there is one more feed with presence events.
func (h *hub) watchLocked() {
	if h.watch.feeds++; h.watch.feeds == 1 {
		h.watch.ask = true
		h.streamsChangedLocked()
	}
}

// unwatchLocked notes that there is one feed less with presence events.
func (h *hub) unwatchLocked() {
	if h.watch.feeds--; h.watch.feeds == 0 {
		h.watch = watch{reported: h.watch.reported}
		h.streamsChangedLocked()
	}
}

// attached forgets what an earlier owner has sent, and asks the new one.
func (w *watch) attached() {
	*w = watch{feeds: w.feeds, ask: w.feeds > 0}
}

// presence handles a message from the owner about who is on the room, and passes it on to the
// feeds. Before the first list arrives, changes are ignored, because the list contains them.
func (h *hub) presence(from string, m Presence) {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := &h.watch
	if h.gone || !h.live || h.owner != from || w.feeds == 0 || w.people == nil && m.Change != Listed {
		return
	}
	w.count, w.data = m.Count, nil
	switch m.Change {
	case Listed:
		w.people, w.listed = make(map[personID]Person, len(m.People)), len(m.People)
		w.add(m.People)
		h.feedPresence(w.list(h.key.Name))
	case Joined:
		w.add(m.People)
		h.feedPresence(changeData("join", h.key.Name, m.People, m.Count))
	case Left:
		for i := range m.People {
			delete(w.people, idOf(&m.People[i]))
		}
		h.feedPresence(changeData("leave", h.key.Name, m.People, m.Count))
		if len(w.people) < min(w.count, w.listed/2) { // most of the listed people are gone
			w.ask = true
			h.streamsChangedLocked()
		}
	}
}

// add adds people, up to MaxPresence.
func (w *watch) add(people []Person) {
	for i := range people {
		if len(w.people) < MaxPresence {
			w.people[idOf(&people[i])] = people[i]
		}
	}
}

// feedPresence puts an event into the feeds that have presence events.
func (h *hub) feedPresence(data []byte) {
	var rendered [Tagged + 1]fanout.Chunk
	for _, f := range h.feeds {
		if !f.presence {
			continue
		}
		if rendered[f.framing].IsZero() {
			rendered[f.framing] = fanout.NewChunk(renderTransient(f.framing, h.key.Name, presenceEvent, data))
		}
		f.append(fanout.Frame{Chunk: rendered[f.framing], Note: h, Transient: true})
	}
}

// relistAfter is how long after a slow stream has missed a change all streams get a new list.
const relistAfter = time.Second

// relist makes sure that a stream that missed changes gets a new list of who is on the room. It is
// called under the lock of a log, where it must not lock the hub, so it sends the list later.
func (h *hub) relist() {
	if !h.relisting.CompareAndSwap(false, true) {
		return
	}
	time.AfterFunc(relistAfter, func() {
		h.relisting.Store(false)
		h.mu.Lock()
		defer h.mu.Unlock()
		if !h.gone && h.watch.people != nil {
			h.feedPresence(h.watch.list(h.key.Name))
		}
	})
}

// appendPresence appends who is on the rooms of the feed, where that is already known. For the
// other rooms, the feed gets it later. The caller holds the locks of all rooms.
func (f *feed) appendPresence(dst []byte) []byte {
	if !f.presence {
		return dst
	}
	for _, h := range f.rooms {
		if h.watch.people != nil {
			dst = append(dst, renderTransient(f.framing, h.key.Name, presenceEvent, h.watch.list(h.key.Name))...)
		}
	}
	return dst
}

const presenceEvent = "presence"

// personData is a stream in the data of event presence.
type personData struct {
	ID     string `json:"id"`
	Client string `json:"client"`
	User   string `json:"user"`
	Node   string `json:"node"`
	Since  string `json:"since"`
}

func personDataOf(p *Person) personData {
	return personData{
		ID: StreamID(p.Node, p.ID), Client: p.Client, User: p.User, Node: p.Node, Since: string(AppendTime(nil, p.Since)),
	}
}

func peopleData(people []Person) []personData {
	all := make([]personData, len(people))
	for i := range people {
		all[i] = personDataOf(&people[i])
	}
	return all
}

// list returns the data of a presence event that lists who is on the room, the oldest stream first.
func (w *watch) list(room string) []byte {
	if w.data == nil {
		people := slices.SortedFunc(maps.Values(w.people), ComparePeople)
		w.data = mustJSON(struct {
			Type        string       `json:"type"`
			Room        string       `json:"room"`
			Subscribers []personData `json:"subscribers"`
			Count       int          `json:"count"`
			Truncated   bool         `json:"truncated"`
		}{"list", room, peopleData(people), w.count, len(people) < w.count})
	}
	return w.data
}

// changeData returns the data of a presence event about streams that have opened or ended.
func changeData(change, room string, people []Person, count int) []byte {
	data := struct {
		Type        string       `json:"type"`
		Room        string       `json:"room"`
		Subscriber  *personData  `json:"subscriber,omitempty"`
		Subscribers []personData `json:"subscribers,omitempty"`
		Count       int          `json:"count"`
	}{Type: change, Room: room, Count: count}
	if len(people) == 1 {
		data.Subscriber = new(personData)
		*data.Subscriber = personDataOf(&people[0])
	} else {
		data.Subscribers = peopleData(people)
	}
	return mustJSON(data)
}
