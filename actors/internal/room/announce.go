package room

import (
	"encoding/binary"
	"errors"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// announcer tells the room's code and the sinks about each stream that opens or ends. It does so
// once, even if the room gets a new owner, because the room stores which streams were announced.
type announcer struct {
	room      *room
	announced map[string]map[uint64]*hub.Listener // announced or in the queue; nil if unused
	missing   map[string]time.Time                // hubs that are not attached, and since when
	timer     timer                               // checks whether they came back
}

// open begins with the streams that earlier owners have announced.
func (a *announcer) open(s *persistence.Storage) {
	a.announced, a.missing = make(map[string]map[uint64]*hub.Listener), make(map[string]time.Time)
	eachAnnounced(s, func(s *Subscriber) { a.at(s.Node)[s.ID] = &s.Listener })
	for node := range a.announced {
		a.awaitHub(node)
	}
	for node := range a.room.hubs {
		a.announce(node)
	}
}

func (a *announcer) at(node string) map[uint64]*hub.Listener {
	if a.announced[node] == nil {
		a.announced[node] = make(map[uint64]*hub.Listener)
	}
	return a.announced[node]
}

// announce announces how the streams at a hub differ from those that were announced before.
func (a *announcer) announce(node string) {
	if a.announced == nil {
		return
	}
	announced, atNode := a.at(node), a.room.streams[node]
	for id, l := range announced {
		if atNode[id] == nil {
			delete(announced, id)
			a.room.begin(disconnectTask(&hub.Person{Listener: *l, Node: node}))
		}
	}
	for id, l := range atNode {
		if announced[id] == nil {
			announced[id] = l
			a.room.begin(connectTask(&hub.Person{Listener: *l, Node: node}))
		}
	}
	if len(announced) == 0 {
		delete(a.announced, node)
	}
}

// awaitHub begins to wait for a hub, if it is not attached.
func (a *announcer) awaitHub(node string) {
	if len(a.announced[node]) == 0 {
		return
	}
	if _, attached := a.room.hubs[node]; attached {
		return
	}
	a.missing[node] = time.Now()
	if !a.timer.runs() {
		a.timer.after(awayPoll, a.giveUp)
	}
}

// giveUp treats the streams of hubs that did not come back as ended.
func (a *announcer) giveUp() {
	for node, since := range a.missing {
		if _, attached := a.room.hubs[node]; attached { // it has sent its streams, or will soon
			delete(a.missing, node)
		} else if a.room.givenUp(node, since) {
			delete(a.missing, node)
			a.announce(node)
		}
	}
	if len(a.missing) > 0 {
		a.timer.after(awayPoll, a.giveUp)
	}
}

// hubAttached notes that a hub is attached.
func (a *announcer) hubAttached(node string) { delete(a.missing, node) }

// Subscriber is a stream that the room's code was told about.
type Subscriber struct {
	hub.Person
	Data []byte // that the code keeps with the stream; nil for none

	refused bool // by Connect; only sinks count the stream
}

// beforeConnect asks the room's code whether a client may read the room.
func (r *room) beforeConnect(m message, a *rpc.Admit) {
	q := &request{waiters: []waiter{{answer: m.from}}, entry: retryEntry(a.Retry, r.now())}
	if r.run.has.BeforeConnect == nil { // the node that asks has another program, as during an update
		q.fail(rpc.ErrUnavailable)
		return
	}
	if r.repeated(q, func(*persistence.KeyEntry) *rpc.Answer { return new(rpc.Answer) }) {
		return
	}
	if err := r.admit(q); err != nil {
		q.fail(err)
		return
	}
	s := &Subscriber{Person: a.Subscriber.Person()}
	r.submit(&task{
		name: "before connect", original: m, request: q,
		call:  func(t *Turn) error { return t.call(func() error { return t.value.BeforeConnect(t, s) }) },
		after: (*room).requestDone,
	})
}

// connectTask tells the room's code that a stream has opened. The stream counts as announced even
// if the code fails, so that the code is not called for it again and again. If the code refuses the
// stream, it is closed, and the code is not told about its end.
func connectTask(p *hub.Person) *task {
	s := &Subscriber{Person: *p}
	item := s.item()
	return &task{
		name:    connectCall,
		onCrash: func() *persistence.Change { return &persistence.Change{Puts: []persistence.Item{item}} },
		call: func(t *Turn) error {
			t.put(item.Key, item.Value)
			if err := t.callWith(t.value.Connect, s); err != nil {
				no, refused := errors.AsType[*rpc.Refusal](err)
				t.put(item.Key, (&Subscriber{Person: *p, refused: refused}).item().Value)
				if refused {
					to := hub.Target{Node: p.Node, Stream: p.ID}
					t.out.closes = append(t.out.closes, hub.CloseStreams{To: to, Reason: no.Reason, Message: no.Message})
				}
			}
			t.addEvents(true, p)
			return nil
		},
		after: (*room).callDone,
	}
}

// disconnectTask tells the room's code that a stream has ended.
func disconnectTask(p *hub.Person) *task {
	key := (&Subscriber{Person: *p}).item().Key
	return &task{
		name:    "disconnect",
		onCrash: func() *persistence.Change { return &persistence.Change{Deletes: []string{key}} },
		call: func(t *Turn) error {
			s := t.subscriber(p.Node, p.ID)
			if s == nil {
				s = &Subscriber{Person: *p}
			}
			t.remove(key)
			if !s.refused && t.callWith(t.value.Disconnect, s) != nil {
				t.remove(key)
			}
			t.addEvents(false, p)
			return nil
		},
		after: (*room).callDone,
	}
}

// callWith calls a function of the room's code for a stream, if there is one. After an error, all that
// the turn did is undone.
func (t *Turn) callWith(code func(*Turn, *Subscriber) error, s *Subscriber) error {
	if code == nil {
		return nil
	}
	err := t.call(func() error { return code(t, s) })
	if err != nil {
		if !errors.As(err, new(*rpc.Refusal)) {
			t.run.log.Warn(t.name+" of room failed", "err", err)
		}
		t.discard()
	}
	return err
}

// Names of the events about a room that sinks get.
const (
	Occupied = "occupied" // its first stream opened
	Vacated  = "vacated"  // its last stream ended
	Joined   = "join"     // a stream opened
	Left     = "leave"    // a stream ended
)

// addEvents adds the events for sinks about a stream that opened or ended.
func (t *Turn) addEvents(opened bool, p *hub.Person) {
	switch {
	case !t.run.hasHooks:
	case opened:
		if countItems(t.storage, announcedPrefix, 2) == 1 {
			t.addEvent(Occupied, nil)
		}
		t.addEvent(Joined, p)
	default:
		t.addEvent(Left, p)
		if countItems(t.storage, announcedPrefix, 1) == 0 {
			t.addEvent(Vacated, nil)
		}
	}
}

func (t *Turn) addEvent(name string, p *hub.Person) {
	if p != nil && !t.run.cfg.Joins {
		return
	}
	data, err := t.run.cfg.Event(name, t.run.key, p)
	if err != nil { // impossible, because names of clients and nodes are short and valid
		t.run.log.Error("event about a room not sent to the sinks", "event", name, "err", err)
		return
	}
	t.out.events = append(t.out.events, event{name: name, data: data})
}

// item returns the item that marks the stream as announced. Its value contains the time at which
// the stream began, the user and the data if there are any, and the client.
func (s *Subscriber) item() persistence.Item {
	since := uint64(s.Since)
	if s.refused {
		since |= wasRefused
	}
	var parts []byte
	if s.User != "" {
		since |= withUser
		parts = append(binary.AppendUvarint(parts, uint64(len(s.User))), s.User...)
	}
	if len(s.Data) > 0 {
		since |= withData
		parts = append(binary.AppendUvarint(parts, uint64(len(s.Data))), s.Data...)
	}
	value := append(binary.BigEndian.AppendUint64(nil, since), parts...)
	return persistence.Item{Key: announcedKey(s.Node, s.ID), Value: append(value, s.Client...)}
}

func announcedKey(node string, id uint64) string {
	return string(binary.BigEndian.AppendUint64([]byte(announcedPrefix+node+"\x00"), id))
}

// Flags in the time of an item say whether it has a user, whether it has data, and whether it was refused.
const (
	withUser   = 1 << 63
	withData   = 1 << 62
	wasRefused = 1 << 61
)

// decodeAnnounced decodes what item has returned. The key is given without its prefix.
func decodeAnnounced(key string, value []byte) (s *Subscriber, ok bool) {
	node, id, found := strings.Cut(key, "\x00")
	if !found || len(id) != 8 || len(value) < 8 {
		return nil, false
	}
	since, rest := binary.BigEndian.Uint64(value), value[8:]
	s = &Subscriber{refused: since&wasRefused != 0}
	s.Node, s.ID, s.Since = node, binary.BigEndian.Uint64([]byte(id)), int64(since&^(withUser|withData|wasRefused))
	part := func() []byte {
		n, size := binary.Uvarint(rest)
		if size <= 0 || n > uint64(len(rest)-size) {
			rest = nil
			return nil
		}
		part := rest[size:][:n]
		rest = rest[size:][n:]
		return part
	}
	if since&withUser != 0 {
		if s.User = string(part()); s.User == "" {
			return nil, false
		}
	}
	if since&withData != 0 {
		if s.Data = part(); s.Data == nil {
			return nil, false
		}
	}
	s.Client = string(rest)
	return s, true
}

// eachAnnounced calls f for every stream that was announced.
func eachAnnounced(s *persistence.Storage, f func(*Subscriber)) {
	eachItem(s, announcedPrefix, func(key string, value []byte) bool {
		if s, ok := decodeAnnounced(key, value); ok {
			f(s)
		}
		return true
	})
}

// subscriber returns a stream that was announced, or nil.
func (t *Turn) subscriber(node string, id uint64) *Subscriber {
	key := announcedKey(node, id)
	value, ok := t.storage.Get(key)
	if !ok {
		return nil
	}
	s, _ := decodeAnnounced(key[len(announcedPrefix):], value)
	return s
}
