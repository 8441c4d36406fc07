package durable

import (
	"errors"
	"net/http"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// A stream stores which subscriptions follow it, and tells them where it ends. An alarm does that after
// an append, so that they learn of it even if the room ends. Streams without followers set no alarm.
const (
	followPath     = "/follow"
	followerPrefix = "follower/" // and the id of the subscription
	alarmNotify    = "tell"
	alarmRegister  = "enlist"
)

const (
	maxFollowers = 1000                   // subscriptions that follow one stream by its name
	notifyEvery  = 100 * time.Millisecond // between two messages about one stream
	resendAfter  = 10 * time.Second       // after a message without an answer
)

// follower is what a stream knows about a subscription.
type follower struct {
	Path   string `json:"path"`             // of the stream
	Stream string `json:"stream,omitempty"` // id of the stream that the subscription knows; an earlier one may have had the path
	Tail   string `json:"tail,omitempty"`   // the end that it knows
	Asked  int64  `json:"asked,omitempty"`  // when it got a notification that it has not answered, in Unix milliseconds
}

// notification tells a subscription where a stream ends.
type notification struct {
	Path   string `json:"path"`
	Stream string `json:"stream,omitempty"` // its id; empty if there is no stream at this path
	From   string `json:"from,omitempty"`   // the subscription knows everything before this offset, or did not want it
	Tail   string `json:"tail,omitempty"`   // the end
}

// notificationFor returns what a follower does not know. If it knows all, ok is false.
func (s *state) notificationFor(f *follower) (n notification, ok bool) {
	n.Path = f.Path
	if s == nil || s.Deleted {
		return n, f.Stream != ""
	}
	n.Stream, n.Tail, n.From = s.ID, s.tail(), f.Tail
	if f.Stream != s.ID {
		n.From = Offset{Born: s.Born}.String()
	}
	return n, f.Stream != s.ID || f.Tail != n.Tail
}

// followRequest asks a stream to notify a subscription.
type followRequest struct {
	Subscription string `json:"subscription"`
	Path         string `json:"path"`
}

// follow answers a new follower, which begins at the current end. There need not be a stream yet.
func follow(ctx *actors.Context, s *state, w http.ResponseWriter, q followRequest) error {
	f, key := follower{Path: q.Path}, followerPrefix+q.Subscription
	known, err := ctx.Storage().GetJSON(key, &f)
	if err != nil {
		return err
	}
	if !known {
		others, err := ctx.Storage().List(actors.ListOptions{Prefix: followerPrefix, Limit: maxFollowers})
		if err != nil {
			return err
		}
		if len(others) == maxFollowers {
			return fail(w, http.StatusConflict, "TOO_MANY_SUBSCRIPTIONS", "The stream %s has %d subscriptions already, which is the limit.", q.Path, maxFollowers)
		}
		if s != nil && !s.Deleted {
			f.Stream, f.Tail = s.ID, s.tail()
			if s.Notified == 0 {
				s.Notified = 1
				if err := s.save(ctx); err != nil {
					return err
				}
			}
		}
		if err := ctx.Storage().PutJSON(key, f); err != nil {
			return err
		}
	}
	n, _ := s.notificationFor(&f)
	return answerJSON(w, http.StatusOK, n)
}

// addFollowers records followers of a new stream, which want all of its data. The room may also
// have followers from before the stream was created.
func (s *state) addFollowers(ctx *actors.Context, followers []string) error {
	for _, id := range followers {
		if _, known := ctx.Storage().Get(followerPrefix + id); known {
			continue
		}
		if err := ctx.Storage().PutJSON(followerPrefix+id, follower{Path: s.Path}); err != nil {
			return err
		}
	}
	known, err := hasKeys(ctx, followerPrefix)
	if err != nil || !known {
		return err
	}
	s.Notified = max(s.Notified, 1)
	return s.scheduleNotify(ctx)
}

// register tells the directory about a new stream, and asks for its followers. If no answer comes, because
// the room has ended, an alarm does it again.
func (s *state) register(ctx *actors.Context) error {
	if s.Path == "" {
		return nil
	}
	if err := ctx.Storage().Schedule(alarmRegister, time.Now().Add(resendAfter), 0); err != nil {
		return err
	}
	l := listing{s.Path, s.ID}
	err := actors.Ask(ctx.Room(KindName, directoryRoomOf(l.Path)), listPath, l, func(ctx *actors.Context, followers []string, err error) {
		if err == nil {
			err = registered(ctx, l, followers)
		}
		if err != nil {
			ctx.Logger().Warn("a stream is not in the directory yet, and is added later", "err", err)
		}
	})
	if err != nil {
		ctx.Logger().Debug("the directory is asked later", "err", err)
	}
	return nil
}

// registered records the followers that the directory has found.
func registered(ctx *actors.Context, l listing, followers []string) error {
	s, err := load(ctx)
	if err != nil || s == nil || s.Deleted || s.ID != l.Stream {
		return err
	}
	if err := ctx.Storage().Unschedule(alarmRegister); err != nil || len(followers) == 0 {
		return err
	}
	if err := s.addFollowers(ctx, followers); err != nil {
		return err
	}
	return s.save(ctx)
}

// scheduleNotify sets the alarm that notifies the followers, if there are any.
func (s *state) scheduleNotify(ctx *actors.Context) error {
	if s.Notified == 0 {
		return nil
	}
	at := time.UnixMilli(s.Notified).Add(notifyEvery)
	if now := time.Now(); at.Before(now) {
		at = now
	}
	if set, ok := ctx.Storage().Scheduled()[alarmNotify]; ok && !set.After(at) {
		return nil
	}
	return ctx.Storage().Schedule(alarmNotify, at, 0)
}

// notify tells all followers what they do not know. An alarm calls it, so the messages arrive. If the
// answers do not, the next alarm sends them again, which changes nothing.
func notify(ctx *actors.Context, s *state) error {
	followers, err := listJSON[follower](ctx, followerPrefix)
	if err != nil {
		return err
	}
	now, again := time.Now(), time.Duration(0)
	for _, it := range followers {
		id, f := it.name, it.value
		n, ok := s.notificationFor(&f)
		if !ok {
			continue
		}
		if again == 0 {
			again = resendAfter
		}
		if now.Sub(time.UnixMilli(f.Asked)) < resendAfter {
			continue
		}
		err := actors.Ask(ctx.Room(SubscriptionKind, actors.RoomFor(id)), notifyPath, n, func(ctx *actors.Context, _ struct{}, err error) {
			if err := notified(ctx, id, n, err); err != nil && !errors.As(err, new(*actors.Refusal)) { // a refusal only means that it has too many links at the moment
				ctx.Logger().Warn("a subscription was not notified of new data, and is notified again", "subscription", id, "err", err)
			}
		})
		if err != nil { // too many calls are under way
			again = time.Second
			break
		}
		f.Asked = now.UnixMilli()
		if err := ctx.Storage().PutJSON(followerPrefix+id, f); err != nil {
			return err
		}
	}
	if again > 0 {
		if err := ctx.Storage().Schedule(alarmNotify, now.Add(again), 0); err != nil {
			return err
		}
	}
	if s == nil {
		return nil
	}
	if s.Notified = 0; len(followers) > 0 {
		s.Notified = now.UnixMilli()
	}
	return s.save(ctx)
}

// notified records the answer of a subscription to a notification.
func notified(ctx *actors.Context, id string, n notification, answer error) error {
	key := followerPrefix + id
	var f follower
	if found, err := ctx.Storage().GetJSON(key, &f); err != nil || !found {
		return err
	}
	switch {
	case isGone(answer): // it does not follow the stream any more
		_, err := ctx.Storage().Delete(key)
		return err
	case answer != nil:
		return answer
	}
	f.Stream, f.Tail, f.Asked = n.Stream, n.Tail, 0
	if err := ctx.Storage().PutJSON(key, f); err != nil {
		return err
	}
	s, err := load(ctx)
	if err != nil {
		return err
	}
	_, more := s.notificationFor(&f)
	switch {
	case !more:
		return nil
	case s == nil: // it was deleted meanwhile
		return ctx.Storage().Schedule(alarmNotify, time.Now(), 0)
	}
	return s.scheduleNotify(ctx)
}
