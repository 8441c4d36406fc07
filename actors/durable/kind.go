package durable

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// KindName is the kind of the rooms that are streams.
const KindName = "durable.stream"

// Limits says how much streams may have.
type Limits struct {
	MaxBytes     int64       // size of the largest stream; 0 for 256 GiB
	MaxProducers int         // idempotent producers that a stream remembers; 0 for 10,000
	PartBytes    int64       // how much of a long stream one room has, about; 0 for 2 MiB
	DiskFull     func() bool // reports whether streams must not grow at present; must not block; nil for never
	// Upgraded is actors.System.Upgraded; nil for always. Until it returns true, streams store only what
	// the previous release understands.
	Upgraded func() bool
}

// Kind returns the kind of the rooms that are streams, with the default limits. All nodes of a
// cluster need it.
func Kind() actors.Kind { return Limits{}.Kind() }

// Kind returns the kind of the rooms that are streams. All nodes of a cluster need it, and the same
// limits.
func (l Limits) Kind() actors.Kind {
	l.MaxBytes = cmp.Or(l.MaxBytes, 256<<30)
	l.MaxProducers = cmp.Or(l.MaxProducers, 10_000)
	l.PartBytes = cmp.Or(l.PartBytes, 2<<20)
	if l.DiskFull == nil {
		l.DiskFull = func() bool { return false }
	}
	if l.Upgraded == nil {
		l.Upgraded = func() bool { return true }
	}
	return actors.Kind{
		Name: KindName, Private: true, Storage: actors.MaxStorage, DeleteWhenEmpty: true,
		New: func() any { return &stream{Limits: l} },
	}
}

// stream is the behaviour of a room that is a stream. What has to last is in storage.
type stream struct {
	Limits
	moves   *moves
	era     ownEra
	uploads map[string]*upload // by the hash of the body
}

// Fetch answers a request of the protocol, or of another room or a reader that continues here.
func (b *stream) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	if strings.HasPrefix(ctx.Name(), directoryPrefix) {
		return directory(ctx, w, r)
	}
	s, err := load(ctx)
	if err != nil {
		return err
	}
	switch r.URL.Path {
	case followPath:
		return withJSON(r, func(q followRequest) error { return follow(ctx, s, w, q) })
	case inheritedPath:
		return readInherited(ctx, s, w, r)
	case locatePath:
		return answerLocate(ctx, s, w, r)
	case uploadPath:
		return b.receive(w, r)
	case idPath:
		return answerID(s, w)
	case itemsPath:
		return answerItems(ctx, s, w, r)
	case forkPath:
		return withJSON(r, func(q forkRequest) error { return addFork(ctx, s, w, q) })
	case storePartPath:
		return storePart(ctx, s, w, r)
	case releasePath:
		return dropFork(ctx, s, w, r)
	}
	if tags := r.Header.Values("If-Match"); len(tags) > 0 && r.Method != http.MethodGet && r.Method != http.MethodHead && !s.matches(tags) {
		return errChanged
	}
	if r.Method == http.MethodPut {
		return b.create(ctx, s, w, r)
	}
	switch {
	case s == nil:
		return errNoStream
	case s.Deleted:
		return errGone
	}
	switch r.Method {
	case http.MethodPost:
		if err := b.append(ctx, s, w, r); err != nil {
			return err
		}
		return b.offload(ctx, s)
	case http.MethodDelete:
		if err := remove(ctx, s); err != nil {
			return err
		}
		w.WriteHeader(http.StatusNoContent)
		return nil
	case http.MethodHead:
		return head(s, w)
	}
	return read(ctx, s, w, r)
}

// Alarms of a stream.
const (
	alarmExpire  = "expire"
	alarmRelease = "release"
	alarmAsked   = "asked"
)

// Alarm closes or deletes the stream when its time is over, releases rooms that this one does not read, and
// tells subscriptions what is new.
func (b *stream) Alarm(ctx *actors.Context, a actors.AlarmInfo) error {
	switch a.Name {
	case alarmRelease:
		return release(ctx)
	case alarmAsked:
		return releaseAsked(ctx)
	}
	s, err := load(ctx) // which deletes it
	if a.Name == alarmNotify && err == nil {
		return notify(ctx, s)
	}
	if s == nil || err != nil || s.Deleted {
		return err
	}
	switch a.Name {
	case alarmRegister:
		return s.register(ctx)
	case alarmAbandon:
		return b.abandon(ctx, s)
	}
	return s.save(ctx) // it was used meanwhile
}
