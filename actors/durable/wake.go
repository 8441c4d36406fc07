package durable

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// A wake goes through these states:
//
//	webhook      request under way ⇄ waiting for the next try → accepted → ended
//	pull-wake    announced in the wake stream → claimed → ended
//
// It ends when the worker has finished, or when its lease is over. If something is pending then, the next
// wake begins, with a generation of its own: whoever still works for an older one is refused.

// wake begins a wake if something is pending and there is none.
func (b subscription) wake(ctx *actors.Context, s *record) (begun bool, err error) {
	if s.Wake != "" {
		return false, nil
	}
	pending, err := s.pendingLinks(ctx)
	if err != nil || len(pending) == 0 {
		return false, err
	}
	s.Generation, s.Wake, s.Tries = s.Generation+1, "w_"+rand.Text(), 1
	if err := ctx.Broadcast("wake", struct{}{}); err != nil { // for workers that wait: see Manager.Claim
		return false, err
	}
	if !s.hasWebhook() {
		if err := ctx.Storage().Schedule(alarmAnnounce, time.Now(), 0); err != nil {
			return false, err
		}
		return true, s.save(ctx)
	}
	if err := ctx.Storage().PutJSON(snapshotKey, pending); err != nil {
		return false, err
	}
	return true, b.deliver(ctx, s)
}

// end ends the wake, and begins the next one if something is pending.
func (b subscription) end(ctx *actors.Context, s *record) (next bool, err error) {
	s.Wake, s.Holder, s.Until, s.Delivered, s.Next = "", "", 0, false, 0
	s.After, s.Reached = s.Reached, ""
	for _, alarm := range []string{alarmLease, alarmRetry, alarmAnnounce} {
		if err := ctx.Storage().Unschedule(alarm); err != nil {
			return false, err
		}
	}
	if _, err := ctx.Storage().Delete(snapshotKey); err != nil {
		return false, err
	}
	if err := s.save(ctx); err != nil {
		return false, err
	}
	return b.wake(ctx, s)
}

// lease gives the worker time from now on.
func (s *record) lease(ctx *actors.Context) error {
	until := time.Now().Add(time.Duration(s.Config.Lease) * time.Millisecond)
	s.Until = until.UnixMilli()
	return ctx.Storage().Schedule(alarmLease, until, 0)
}

// expire ends a lease whose time is over.
func (b subscription) expire(ctx *actors.Context, s *record) error {
	if s.hasWebhook() && !s.Delivered {
		return b.failed(ctx, s, "the webhook did not answer within the lease")
	}
	_, err := b.end(ctx, s)
	return err
}

// deliver sends the wake to the webhook, in the background.
func (b subscription) deliver(ctx *actors.Context, s *record) error {
	var pending []streamInfo
	if _, err := ctx.Storage().GetJSON(snapshotKey, &pending); err != nil {
		return err
	}
	body, err := json.Marshal(map[string]any{
		"subscription_id": s.ID, "wake_id": s.Wake, "generation": s.Generation, "streams": pending,
		"callback_url": s.url(CallbackPath), "callback_token": s.token(),
	})
	if err != nil {
		return err
	}
	target, limit := s.Config.Webhook.URL, time.Duration(s.Config.Lease)*time.Millisecond
	name := s.workName()
	err = ctx.Go(name, func(w *actors.Work) error {
		done := false
		key, err := b.hooks.signer(w)
		if err == nil {
			done, err = b.hooks.post(w, target, key, body, limit)
		}
		if w.Err() != nil {
			return nil // the room goes on elsewhere: see ResumeWork
		}
		return w.Do(func(ctx *actors.Context) error { return b.delivered(ctx, name, done, err) })
	})
	if err != nil { // too many requests without an answer are under way
		return b.failed(ctx, s, err.Error())
	}
	if err := s.lease(ctx); err != nil {
		return err
	}
	return s.save(ctx)
}

// workName names the request of the current wake that was sent last.
func (s *record) workName() string { return fmt.Sprint(s.Wake, ".", s.Tries) }

// ResumeWork sends a webhook again whose outcome is unknown, because the room's node has died.
func (b subscription) ResumeWork(ctx *actors.Context, name string) error {
	s, err := b.load(ctx)
	if err != nil || s == nil || s.workName() != name || s.Delivered || s.Next != 0 {
		return err
	}
	return b.deliver(ctx, s)
}

// delivered records the answer of a webhook to a request.
func (b subscription) delivered(ctx *actors.Context, name string, done bool, failure error) error {
	s, err := b.load(ctx)
	if err != nil || s == nil || s.workName() != name {
		return err // the wake has ended
	}
	if failure != nil {
		if s.Next != 0 || s.Delivered {
			return nil
		}
		return b.failed(ctx, s, failure.Error())
	}
	if err := s.accept(ctx); err != nil {
		return err
	}
	if !done {
		return s.save(ctx)
	}
	var pending []streamInfo
	if _, err := ctx.Storage().GetJSON(snapshotKey, &pending); err != nil {
		return err
	}
	for _, i := range pending {
		if err := ack(ctx, i.Path, i.Tail); err != nil {
			return err
		}
	}
	_, err = b.end(ctx, s)
	return err
}

// accept records that the webhook has got the wake.
func (s *record) accept(ctx *actors.Context) error {
	s.Delivered, s.Failures, s.Next = true, 0, 0
	return ctx.Storage().Unschedule(alarmRetry)
}

const (
	firstRetry = time.Second
	lastRetry  = time.Minute
)

// failed sets the time for the next try: after a second, and then after twice the time before, up to a
// minute. A jitter of 20 % keeps subscriptions that failed together from trying again together.
func (b subscription) failed(ctx *actors.Context, s *record, why string) error {
	pause := float64(min(firstRetry<<min(s.Failures, 10), lastRetry)) * (0.8 + 0.4*mathrand.Float64())
	next := time.Now().Add(time.Duration(pause))
	if s.Failures == 0 {
		ctx.Logger().Warn("the webhook of a subscription fails, and is tried again", "subscription", s.ID, "err", why)
	}
	s.Failures, s.Next, s.Until = s.Failures+1, next.UnixMilli(), 0
	if err := ctx.Storage().Unschedule(alarmLease); err != nil {
		return err
	}
	if err := ctx.Storage().Schedule(alarmRetry, next, 0); err != nil {
		return err
	}
	return s.save(ctx)
}

// announceRetry is how long a wake waits if the wake stream does not accept it.
const announceRetry = 10 * time.Second

// announce appends the wake to the wake stream. As a producer whose epoch is the generation, it may do so
// several times, and the stream has the event once.
func (b subscription) announce(ctx *actors.Context, s *record) error {
	pending, err := s.pendingLinks(ctx)
	if err != nil || s.Wake == "" || s.Holder != "" {
		return err
	}
	if len(pending) == 0 { // the streams were deleted or removed; later data needs a new wake
		_, err := b.end(ctx, s)
		return err
	}
	event, err := json.Marshal(map[string]any{
		"type": "wake", "subscription_id": s.ID, "stream": pending[0].Path, "generation": s.Generation, "ts": time.Now().UnixMilli(),
	})
	if err != nil {
		return err
	}
	r, err := http.NewRequest(http.MethodPost, "/", bytes.NewReader(event))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set(headerProducer, "subscription "+s.Instance)
	r.Header.Set(headerProducerEpoch, strconv.FormatInt(s.Generation, 10))
	r.Header.Set(headerProducerSeq, "0")
	if err := ctx.Storage().Schedule(alarmAnnounce, time.Now().Add(announceRetry), 0); err != nil {
		return err
	}
	wake := s.Wake
	return ctx.Room(KindName, actors.RoomFor(s.Config.WakeStream)).Fetch(r, func(ctx *actors.Context, res *http.Response, err error) {
		if err == nil && res.StatusCode >= http.StatusBadRequest {
			text, _ := io.ReadAll(res.Body) // from memory
			err = fmt.Errorf("%s: %s", res.Status, text)
		}
		if err := b.announced(ctx, wake, err); err != nil {
			ctx.Logger().Warn("a wake was announced, and is announced again", "err", err)
		}
	})
}

// announced records whether the wake stream has the event.
func (b subscription) announced(ctx *actors.Context, wake string, failure error) error {
	s, err := b.load(ctx)
	if err != nil || s == nil || s.Wake != wake {
		return err
	}
	if failure != nil {
		if s.Failures == 0 {
			ctx.Logger().Warn("the wake stream of a subscription accepts no events, and is tried again", "subscription", s.ID, "stream", s.Config.WakeStream, "err", failure)
		}
		s.Failures++
		return s.save(ctx)
	}
	if s.Failures > 0 {
		s.Failures = 0
		if err := s.save(ctx); err != nil {
			return err
		}
	}
	return ctx.Storage().Unschedule(alarmAnnounce)
}

// url returns the URL of one of the subscription's paths.
func (s *record) url(path string) string { return s.Root + subscriptionURL(s.ID) + path }

// token returns the token of the current wake. It is valid as long as the generation is.
func (s *record) token() string {
	generation := strconv.FormatInt(s.Generation, 10)
	mac := hmac.New(sha256.New, s.Secret)
	mac.Write([]byte(generation)) // never fails
	return generation + "." + base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

// generationOf returns the generation of a token that this subscription has issued.
func (s *record) generationOf(authorization string) (int64, bool) {
	token := authorization
	if scheme, rest, _ := strings.Cut(authorization, " "); strings.EqualFold(scheme, "Bearer") {
		token = strings.TrimLeft(rest, " ")
	}
	text, _, _ := strings.Cut(token, ".")
	generation, err := strconv.ParseInt(text, 10, 64)
	expected := record{Generation: generation, Secret: s.Secret}
	return generation, err == nil && hmac.Equal([]byte(token), []byte(expected.token()))
}
