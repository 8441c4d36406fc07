package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// topicsKind returns the kind of the program's only room. All streams belong to it, and it knows
// all subscriptions.
func topicsKind() actors.Kind {
	return actors.Kind{
		Name: "topics", New: func() any { return &topicsRoom{} }, Private: true, Storage: actors.MaxStorage,
	}
}

var topicsRoomKey = persistence.RoomKey{Kind: "topics", Name: "sse"}

// subscriptionTimeout is how long subscriptions wait for a stream of their user.
const subscriptionTimeout = 30 * time.Second

// topicsRoom is the behaviour of the room. Everything except delayed answers is in storage.
type topicsRoom struct{ delayed delayedAnswers }

// Connect implements actors.Connecter.
func (t *topicsRoom) Connect(ctx *actors.Context, s actors.Subscriber) error {
	if s.User == "" {
		return nil
	}
	t.delayed.send(ctx, s.User)
	return registry{ctx.Storage()}.change(s.User, time.Now(), func(c *client) { c.Streams++ })
}

// Disconnect implements actors.Disconnecter. Subscriptions end with the last stream, unless they
// are new, because then they may belong to the next stream.
func (t *topicsRoom) Disconnect(ctx *actors.Context, s actors.Subscriber) error {
	if s.User == "" {
		return nil
	}
	err := registry{ctx.Storage()}.change(s.User, time.Now(), func(c *client) { c.Streams = max(c.Streams-1, 0) })
	if err != nil {
		return err
	}
	return t.setAlarm(ctx)
}

// Fetch implements actors.Fetcher. It handles the requests of Service. Nobody else can reach the
// room.
func (t *topicsRoom) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	var req request
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		return err
	}
	switch r.URL.Path {
	case pathSubscribe:
		return t.subscribe(ctx, w, req)
	case pathUnsubscribe:
		return registry{ctx.Storage()}.change(req.User, time.Now(), func(c *client) {
			c.Topics = without(c.Topics, sorted(req.Topics))
		})
	case pathSend:
		return answerJSON(w)(send(ctx, req))
	case pathStats:
		return answerJSON(w)(registry{ctx.Storage()}.stats())
	}
	return fmt.Errorf("unknown path %s", r.URL.Path)
}

// subscribe adds topics to a user's subscriptions. The room may learn of a new stream a moment
// after the client. So the answer to a user without a stream waits for one.
func (t *topicsRoom) subscribe(ctx *actors.Context, w http.ResponseWriter, req request) error {
	now := time.Now()
	var after client
	err := registry{ctx.Storage()}.change(req.User, now, func(c *client) {
		c.Topics = sorted(append(c.Topics, req.Topics...))
		c.Until = now.Add(subscriptionTimeout).UnixMilli()
		after = *c
	})
	switch {
	case err != nil:
		return err
	case len(after.Topics) > maxTopics:
		return actors.Refuse(http.StatusBadRequest, "too_many_topics", fmt.Sprintf("A user can have at most %d topics", maxTopics))
	case after.connected():
		return nil
	}
	t.delayed.add(ctx, w, req.User, now)
	return t.setAlarm(ctx)
}

// Alarm implements actors.Alarmer. It sends answers that have waited long enough for a stream, and
// removes such subscriptions after their timeout.
func (t *topicsRoom) Alarm(ctx *actors.Context, _ actors.AlarmInfo) error {
	now := time.Now()
	t.delayed.sendSince(ctx, now.Add(-streamTimeout))
	r := registry{ctx.Storage()}
	users, err := r.expired(now)
	if err != nil {
		return err
	}
	for _, user := range users {
		if err := r.change(user, now, func(*client) {}); err != nil {
			return err
		}
	}
	return t.setAlarm(ctx)
}

// setAlarm sets the alarm for the next timeout, if there is any. It never postpones an alarm.
func (t *topicsRoom) setAlarm(ctx *actors.Context) error {
	next, ok := t.delayed.next()
	if !ok {
		waiting, err := ctx.Storage().List(actors.ListOptions{Prefix: waitingKey, Limit: 1})
		if err != nil || len(waiting) == 0 {
			return err
		}
		next = time.Now().Add(subscriptionTimeout)
	}
	if at, set := ctx.Storage().GetAlarm(); set && !at.After(next) {
		return nil
	}
	return ctx.Storage().SetAlarm(next)
}

// sorted returns the topics sorted and without duplicates.
func sorted(topics []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(topics)))
}

// answerJSON returns a function that sends a value as JSON, unless there is an error.
func answerJSON(w http.ResponseWriter) func(v any, err error) error {
	return func(v any, err error) error {
		if err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(v)
	}
}

// streamTimeout is how long the answer to a subscription waits for the user's stream.
const streamTimeout = time.Second

// delayedAnswers are answers that wait for their user's stream. There are at most actors.MaxHeld.
type delayedAnswers struct{ byUser map[string][]delayedAnswer }

type delayedAnswer struct {
	to    http.ResponseWriter
	since time.Time
}

// add delays an answer. If there are too many, the client gets it at once.
func (d *delayedAnswers) add(ctx *actors.Context, w http.ResponseWriter, user string, now time.Time) {
	if ctx.Hold(w) != nil {
		return
	}
	if d.byUser == nil {
		d.byUser = make(map[string][]delayedAnswer)
	}
	d.byUser[user] = append(d.byUser[user], delayedAnswer{w, now})
}

// send sends the delayed answers of a user.
func (d *delayedAnswers) send(ctx *actors.Context, user string) {
	for _, answer := range d.byUser[user] {
		if err := ctx.Answer(answer.to); err != nil {
			ctx.Logger().Warn("could not answer a subscription", "err", err)
		}
	}
	delete(d.byUser, user)
}

// next returns when the oldest answer must be sent, if there is any.
func (d *delayedAnswers) next() (at time.Time, ok bool) {
	for _, answers := range d.byUser {
		if first := answers[0].since; !ok || first.Before(at) {
			at, ok = first, true
		}
	}
	return at.Add(streamTimeout), ok
}

// sendSince sends the answers of all users who have waited since this time or longer.
func (d *delayedAnswers) sendSince(ctx *actors.Context, at time.Time) {
	for user, answers := range d.byUser {
		if !answers[0].since.After(at) {
			d.send(ctx, user)
		}
	}
}

// maxTopics is the maximum number of topics in a request, and of a user.
const maxTopics = 100

var topicName = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,64}$`)

// checkTopics returns what is wrong with the topics of a request, or "".
func checkTopics(topics []string) (problem string) {
	switch {
	case len(topics) == 0:
		return "Topics array is required"
	case len(topics) > maxTopics:
		return fmt.Sprintf("A request can have at most %d topics", maxTopics)
	}
	if i := slices.IndexFunc(topics, func(t string) bool { return !topicName.MatchString(t) }); i >= 0 {
		return fmt.Sprintf("Topic %d is not valid: use 1 to 64 letters, digits and . _ : -", i+1)
	}
	return ""
}
