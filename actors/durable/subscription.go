package durable

import (
	"net/http"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// SubscriptionKind is the kind of the rooms that are subscriptions.
const SubscriptionKind = "durable.subscription"

// Subscriptions returns the kind of the rooms that are subscriptions. A program that has it has Kind,
// too, and all nodes of a cluster need both.
func Subscriptions() actors.Kind {
	hooks := newHooks()
	return actors.Kind{Name: SubscriptionKind, Private: true, DeleteWhenEmpty: true, New: func() any { return subscription{hooks} }}
}

// subscription is the behaviour of a room that is a subscription. It wakes a worker when there is
// something new in a stream that it follows, and remembers how far the worker has got. Like a stream,
// it keeps everything in storage.
type subscription struct{ hooks *hooks }

// What the room of a subscription stores, by key.
const (
	subscriptionKey = "subscription"
	snapshotKey     = "snapshot" // what the webhook got in the current wake
	linkPrefix      = "link/"    // and the path of a stream
	pendingPrefix   = "due/"     // and the path of a stream with data that no worker has acknowledged
	unwatchPrefix   = "unwatch/" // and record.Instance of a subscription that was deleted; the value is its id
	signingKey      = "signers"  // in signingRoom only
)

// record is what a subscription is and does, without its streams.
type record struct {
	ID       string `json:"id"`
	Instance string `json:"made"`            // identifies it among all subscriptions that have had this id
	Created  string `json:"created"`         // as RFC 3339
	Config   Config `json:"config"`          // without the streams, which links have
	Hash     string `json:"hash"`            // of the whole configuration, as it was when the subscription was created
	Change   int    `json:"change"`          // counts changes of the explicit streams: see Scope
	Ready    bool   `json:"ready,omitempty"` // all streams know of it
	Root     string `json:"root"`            // URL of all streams, as clients see it
	Secret   []byte `json:"secret"`          // signs the tokens of wakes
	Size     int    `json:"size"`            // of the links, as linkSize counts it

	Creator string `json:"creator,omitempty"` // see Manager.User
	After   string `json:"after,omitempty"`   // the streams of a wake begin after this path, so that each gets its turn
	Reached string `json:"reached,omitempty"` // the last path of the current wake, if not all streams fit into it

	Generation int64  `json:"generation"`
	Wake       string `json:"wake,omitempty"`      // id of the current wake; empty if there is none
	Holder     string `json:"holder,omitempty"`    // the worker that has claimed it
	Until      int64  `json:"until,omitempty"`     // end of the lease, in Unix milliseconds
	Delivered  bool   `json:"delivered,omitempty"` // the webhook has accepted the wake
	Tries      int    `json:"tries,omitempty"`     // requests to the webhook in the current wake
	Failures   int    `json:"failures,omitempty"`  // since the last one that succeeded
	Next       int64  `json:"next,omitempty"`      // when the webhook is tried again, in Unix milliseconds
}

func (s *record) hasWebhook() bool { return s.Config.Webhook != nil }

func (s *record) save(ctx *actors.Context) error { return ctx.Storage().PutJSON(subscriptionKey, s) }

// load returns the room's subscription, or nil if there is none. A lease whose time is over has
// ended, whether or not its alarm has fired.
func (b subscription) load(ctx *actors.Context) (*record, error) {
	s := new(record)
	if found, err := ctx.Storage().GetJSON(subscriptionKey, s); err != nil || !found {
		return nil, err
	}
	if s.Until != 0 && time.Now().UnixMilli() >= s.Until {
		return s, b.expire(ctx, s)
	}
	return s, nil
}

// Paths at which others ask a subscription. The first ones are part of the protocol.
const (
	CallbackPath = "/callback"
	ClaimPath    = "/claim"
	AckPath      = "/ack"
	ReleasePath  = "/release"

	notifyPath  = "/news"
	linkPath    = "/link"
	unlinkPath  = "/unlink"
	linkedPath  = "/linked"
	signingPath = "/signing"
	rotatePath  = "/rotate"
	scopePath   = "/scope"
)

// Fetch answers a request of the protocol, of a stream or of Manager.
func (b subscription) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	if r.URL.Path == signingPath || r.URL.Path == rotatePath {
		return answerSigners(ctx, w, r.URL.Path == rotatePath)
	}
	s, err := b.load(ctx)
	if err != nil {
		return err
	}
	switch {
	case r.Method == http.MethodPut:
		return withJSON(r, func(q createRequest) error { return b.create(ctx, s, w, q) })
	case r.URL.Path == notifyPath:
		return withJSON(r, func(q notification) error { return b.answerNotification(ctx, s, w, q) })
	case s == nil && r.Method == http.MethodDelete:
		w.WriteHeader(http.StatusNoContent)
		return nil
	case s == nil || r.Header.Get(headerScope) != "" && r.Header.Get(headerScope) != s.version():
		return ErrNoSubscription.answer(w)
	case r.Method == http.MethodGet && r.URL.Path == scopePath:
		return s.answerScope(ctx, w)
	case r.Method == http.MethodGet:
		return withJSON(r, func(key string) error { return s.answer(ctx, w, http.StatusOK, key) })
	case r.Method == http.MethodDelete:
		return s.remove(ctx, w)
	}
	switch r.URL.Path {
	case linkPath:
		return withJSON(r, func(q []string) error { return s.link(ctx, w, q) })
	case unlinkPath:
		return withJSON(r, func(q string) error { return s.unlink(ctx, w, q) })
	case linkedPath:
		return withJSON(r, func(q linkedStreams) error { return b.linked(ctx, s, w, q) })
	case ClaimPath:
		return b.claim(ctx, s, w, r)
	case CallbackPath, AckPath, ReleasePath:
		return b.report(ctx, s, w, r)
	}
	return ErrNoSubscription.answer(w)
}

// Alarms of a subscription.
const (
	alarmLease    = "lease"
	alarmRetry    = "retry"    // of a webhook
	alarmAnnounce = "announce" // a wake in the wake stream
	alarmUnwatch  = "unwatch"  // removes patterns from the directory
)

// Alarm implements actors.Alarmer.
func (b subscription) Alarm(ctx *actors.Context, a actors.AlarmInfo) error {
	if a.Name == alarmUnwatch {
		return unwatchAll(ctx)
	}
	s, err := b.load(ctx) // which ends the lease
	if err != nil || s == nil {
		return err
	}
	switch a.Name {
	case alarmRetry:
		if s.Next == 0 {
			return nil
		}
		s.Next, s.Tries = 0, s.Tries+1
		return b.deliver(ctx, s)
	case alarmAnnounce:
		return b.announce(ctx, s)
	}
	return nil
}
