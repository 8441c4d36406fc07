package httpfront

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

// feeds are the feeds of a server, by room.
type feeds struct {
	mu     sync.Mutex
	byRoom map[persistence.RoomKey]*feed // guarded by mu
}

// feed sends what is appended to a durable stream to all its clients at this node. It reads and
// renders each piece once.
type feed struct {
	// Static after construction.
	api    *durableAPI
	room   persistence.RoomKey
	out    *actors.Feed
	ctx    context.Context // ends with the last client
	cancel context.CancelFunc

	refs int // guarded by feeds.mu; clients that follow, or are about to

	reading sync.Mutex // held while a piece is read and passed on

	mu     sync.Mutex
	begin  string        // guarded by mu; offset of the first piece; empty before the first client has reached the end
	at     string        // guarded by mu; offset up to which out has the stream
	last   string        // guarded by mu; id of the room's newest message then
	closed bool          // guarded by mu; out has everything
	ttl    time.Duration // of the stream; static after the feed has begun
	cursor int64         // guarded by mu; greater than those that the clients came with
}

// feedOf returns the feed of a stream, and adds a reference to it.
func (d *durableAPI) feedOf(room persistence.RoomKey) (*feed, error) {
	rooms, err := d.live()
	if err != nil {
		return nil, err
	}
	d.feeds.mu.Lock()
	defer d.feeds.mu.Unlock()
	f := d.feeds.byRoom[room]
	if f == nil {
		f = &feed{api: d, room: room, out: rooms.NewFeed()}
		f.ctx, f.cancel = context.WithCancel(d.rooms.ctx)
		if d.feeds.byRoom == nil {
			d.feeds.byRoom = make(map[persistence.RoomKey]*feed)
		}
		d.feeds.byRoom[room] = f
	}
	f.refs++
	return f, nil
}

// release removes a reference. The feed ends with the last one.
func (f *feed) release() {
	f.api.feeds.mu.Lock()
	defer f.api.feeds.mu.Unlock()
	if f.refs--; f.refs == 0 {
		f.removeLocked()
		f.cancel()
	}
}

// removeLocked makes new clients get a new feed.
func (f *feed) removeLocked() {
	if all := f.api.feeds.byRoom; all[f.room] == f {
		delete(all, f.room)
	}
}

// join reads the stream from an offset on. If the piece reaches what the feed sends next, the client
// has joined, and has to be attached at the place. Otherwise the stream is closed, or the client has
// to read on before it joins.
func (f *feed) join(offset, cursor string) (p durable.Piece, place uint64, joined bool, err error) {
	for before := ""; ; {
		var begin string
		if place, begin, err = f.reserve(cursor); err != nil {
			return p, 0, false, err
		}
		if p, err = f.api.readEvents(f.api.rooms.ctx, f.room, offset); err != nil || p.Closed {
			break
		}
		if begin == "" {
			begin = f.start(&p)
		}
		if begin == "" || p.To < begin {
			break
		}
		if p.Until(begin) {
			return p, place, true, nil
		}
		if begin == before { // the feed holds back the beginning of a character, and the client is within that
			p.Data, p.To = nil, begin
			return p, place, true, nil
		}
		// The client is ahead of the feed, which has to catch up first.
		before = begin
		f.out.Release(place)
		if err = f.advance(); err != nil {
			return p, 0, false, err
		}
		if len(p.Data) == 0 {
			offset = p.To
		}
	}
	f.out.Release(place)
	return p, 0, false, err
}

// reserve returns the place of the next client and the offset at which it begins. The offset is empty
// if the feed has not begun.
func (f *feed) reserve(cursor string) (place uint64, offset string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(cursor) > maxCursor {
		cursor = ""
	}
	n, _ := strconv.ParseInt(durable.Cursor(cursor), 10, 64) // it is a number
	f.cursor = max(f.cursor, n)
	place, err = f.out.Next()
	return place, f.at, err
}

// maxCursor is the length of the longest cursor that a feed accepts from a client. All its clients
// share one cursor, so none of them may raise it to the largest number.
const maxCursor = 12

// start begins the feed at the end of a piece, unless it has begun already, and returns where it
// began. It returns an empty offset if the stream has more.
func (f *feed) start(p *durable.Piece) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.begin == "" && p.UpToDate {
		f.begin, f.at, f.last, f.ttl = p.To, p.To, p.Last, p.TTL
		go f.run()
	}
	return f.begin
}

// run passes on what is appended until the stream is closed, or the last client has gone.
func (f *feed) run() {
	last, closed := f.state()
	var err error
	for !closed && err == nil {
		if err = f.wait(last); err == nil {
			err = f.advance()
		}
		// What is appended meanwhile goes into one event.
		for err == nil && f.out.Behind() {
			time.Sleep(time.Millisecond)
		}
		last, closed = f.state()
	}
	f.api.feeds.mu.Lock()
	f.removeLocked()
	f.api.feeds.mu.Unlock()
	f.out.Close(closed)
}

func (f *feed) state() (last string, closed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last, f.closed
}

// wait waits until the room has sent a message after the last one, or a stream with a TTL has to be read
// again. Meanwhile it sends heartbeats.
func (f *feed) wait(last string) error {
	for {
		quiet, cancel := context.WithTimeout(f.ctx, beforeExpiry(f.out.Heartbeat(), f.ttl))
		err := f.api.wait(quiet, f.room, last)
		silent := quiet.Err() != nil
		cancel()
		if err == nil || !silent || f.ctx.Err() != nil {
			return err
		}
		f.out.Append(sse.AppendCommentLine(nil, "heartbeat"))
		if f.ttl > 0 {
			return nil
		}
	}
}

// advance reads the next piece and sends it to all clients.
func (f *feed) advance() error {
	f.reading.Lock()
	defer f.reading.Unlock()
	f.mu.Lock()
	at, closed := f.at, f.closed
	f.mu.Unlock()
	if closed {
		return nil
	}
	p, err := f.api.readEvents(f.ctx, f.room, at)
	if err != nil {
		return err
	}
	f.api.feeds.mu.Lock()
	clients := f.refs
	f.api.feeds.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(p.Data) > 0 || p.Closed {
		events := renderPiece(&p, strconv.FormatInt(f.cursor, 10))
		f.api.metrics.read.Add(float64(clients * len(events)))
		f.out.Append(events)
	}
	if f.at, f.closed = p.To, p.Closed; p.UpToDate {
		f.last = p.Last // else there is more, and wait returns at once
	}
	return nil
}
