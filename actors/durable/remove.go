package durable

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// Paths at which rooms call each other, and readers continue. Clients can't reach them.
const (
	inheritedPath = "/inherited"
	forkPath      = "/fork"
	storePartPath = "/keep"
	releasePath   = "/release"
)

// remove deletes the stream. If there are forks, their readers still need some of the data, and only
// clients can't use the stream any more.
func remove(ctx *actors.Context, s *state) error {
	forks, err := hasKeys(ctx, forkPrefix)
	if err != nil {
		return err
	}
	if err := ctx.Broadcast("deleted", struct{}{}); err != nil { // wakes all who wait
		return err
	}
	if forks {
		s.Deleted = true
		err = errors.Join(s.trim(ctx), removeKeys(ctx, actors.ListOptions{Prefix: producerPrefix}))
	} else {
		err = s.erase(ctx)
	}
	if err == nil && s.Notified > 0 {
		err = ctx.Storage().Schedule(alarmNotify, time.Now(), 0)
	}
	return errors.Join(err, s.unlist(ctx))
}

// unlist removes the stream from the directory.
func (s *state) unlist(ctx *actors.Context) error {
	if s.Path == "" {
		return nil
	}
	return releaseLater(ctx, directoryRoomOf(s.Path), listing{s.Path, s.ID}.entry())
}

// erase removes everything that the room has stored about the stream, and releases the rooms with other
// parts.
func (s *state) erase(ctx *actors.Context) error {
	storage := ctx.Storage()
	parts, err := listJSON[part](ctx, partPrefix)
	if err != nil {
		return err
	}
	var rooms []string
	for _, p := range parts {
		rooms = append(rooms, p.value.Room)
	}
	rooms = append(rooms, s.movingRooms()...)
	if s.Source != nil && !slices.Contains(rooms, s.Source.Room) { // a fork at the beginning has no part there
		rooms = append(rooms, s.Source.Room)
	}
	alarms := storage.Scheduled()
	// Followers may want the next stream at this path, too. The rest is for other rooms.
	if err := deleteAllExcept(ctx, followerPrefix, askedPrefix, releasePrefix); err != nil {
		return err
	}
	for _, name := range []string{alarmAsked, alarmRelease} {
		if at, ok := alarms[name]; ok {
			if err := storage.Schedule(name, at, 0); err != nil {
				return err
			}
		}
	}
	for _, room := range rooms {
		if err := releaseLater(ctx, room, s.ID); err != nil {
			return err
		}
	}
	return nil
}

// releaseLater sets an alarm that tells a room to forget what it has for a stream: that a fork with this
// id needs its data, or an entry of the directory.
func releaseLater(ctx *actors.Context, room, id string) error {
	if err := ctx.Storage().Put(releasePrefix+room+"/"+id, nil); err != nil {
		return err
	}
	return ctx.Storage().Schedule(alarmRelease, time.Now(), 0)
}

// maxReleases is how many rooms are released in one turn. It is less than actors.MaxCalls.
const maxReleases = 64

// release tells other rooms that this one no longer reads them. Calls of an alarm always arrive.
func release(ctx *actors.Context) error {
	waiting, err := ctx.Storage().List(actors.ListOptions{Prefix: releasePrefix, Limit: maxReleases})
	if err != nil {
		return err
	}
	if len(waiting) == maxReleases {
		if err := ctx.Storage().Schedule(alarmRelease, time.Now().Add(time.Second), 0); err != nil {
			return err
		}
	}
	for _, it := range waiting {
		room, id, _ := strings.Cut(strings.TrimPrefix(it.Key, releasePrefix), "/")
		r, err := http.NewRequest(http.MethodPost, releasePath+"?fork="+url.QueryEscape(id), nil)
		if err != nil {
			return err
		}
		if err := ctx.Room(KindName, room).Fetch(r, nil); err != nil {
			return err
		}
		if _, err := ctx.Storage().Delete(it.Key); err != nil {
			return err
		}
	}
	return nil
}

// dropFork removes a fork that was deleted. After the last one, a deleted stream is erased.
func dropFork(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	w.WriteHeader(http.StatusNoContent)
	if s == nil {
		return nil
	}
	if err := releaseFor(ctx, r.URL.Query().Get("fork")); err != nil {
		return err
	}
	forks, err := hasKeys(ctx, forkPrefix)
	if err != nil || !s.Deleted {
		return err
	}
	if forks {
		return s.trim(ctx)
	}
	return s.erase(ctx)
}
