package durable

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// Headers between a subscription and Manager.
const (
	headerScope    = "Parlor-Scope" // Scope.Version that the client may use
	headerReady    = "Parlor-Ready" // set if all streams know of the subscription
	headerInstance = "Parlor-Made"  // record.Instance
)

// createRequest is the request to create a subscription.
type createRequest struct {
	ID     string `json:"id"`
	Root   string `json:"root"`
	Key    string `json:"key"` // id of the key that signs webhooks now
	Config Config `json:"config"`
	User   string `json:"user,omitempty"`
}

// create stores a new subscription, or confirms one with the same configuration.
func (b subscription) create(ctx *actors.Context, s *record, w http.ResponseWriter, q createRequest) error {
	hash, streams := q.Config.hash(), q.Config.Streams
	switch {
	case s != nil && s.Hash != hash:
		return fail(w, http.StatusConflict, "SUBSCRIPTION_ALREADY_EXISTS", "There is a subscription with this id and another configuration.")
	case s != nil:
		if s.Root != q.Root {
			s.Root = q.Root
			if err := s.save(ctx); err != nil {
				return err
			}
		}
	default:
		q.Config.Streams = nil // links have them
		s = &record{
			ID: q.ID, Instance: rand.Text(), Created: time.Now().UTC().Format("2006-01-02T15:04:05.000Z"),
			Config: q.Config, Hash: hash, Root: q.Root, Creator: q.User, Secret: []byte(rand.Text() + rand.Text()),
		}
		if err := s.linkAll(ctx, streams); err != nil {
			return err
		}
	}
	w.Header().Set(headerInstance, s.Instance)
	if s.Ready {
		w.Header().Set(headerReady, "true")
	}
	return s.answer(ctx, w, http.StatusOK, q.Key)
}

// linked records the ends of streams that know the subscription now.
func (b subscription) linked(ctx *actors.Context, s *record, w http.ResponseWriter, q linkedStreams) error {
	for _, n := range q.Notifications {
		if err := s.updateLink(ctx, n); err != nil && !errors.Is(err, errNotFollowed) { // it may have been removed meanwhile
			return err
		}
	}
	if _, err := b.wake(ctx, s); err != nil {
		return err
	}
	if q.Key == "" {
		w.WriteHeader(http.StatusNoContent)
		return nil
	}
	s.Ready = true
	if err := s.save(ctx); err != nil {
		return err
	}
	return s.answer(ctx, w, http.StatusCreated, q.Key)
}

// linkedStreams is what Manager has learned from streams.
type linkedStreams struct {
	Notifications []notification `json:"news"`
	Key           string         `json:"key,omitempty"` // as in createRequest, if the subscription is complete now
}

// answer describes the subscription. Key is the id of the key that signs webhooks now.
func (s *record) answer(ctx *actors.Context, w http.ResponseWriter, status int, key string) error {
	links, err := allLinks(ctx)
	if err != nil {
		return err
	}
	about := map[string]any{
		"id": s.ID, "subscription_id": s.ID, "type": s.Config.Type, "streams": links, "lease_ttl_ms": s.Config.Lease,
		"created_at": s.Created, "status": "active", "pattern": nil, "wake_stream": nil, "webhook": nil,
	}
	if s.Failures > 0 {
		about["status"] = "failed"
	}
	if s.Config.Pattern != "" {
		about["pattern"] = s.Config.Pattern
	}
	if s.Config.Description != "" {
		about["description"] = s.Config.Description
	}
	if s.hasWebhook() {
		about["webhook"] = map[string]any{"url": s.Config.Webhook.URL, "signing": map[string]string{
			"alg": "ed25519", "kid": key, "jwks_url": s.Root + KeysURL,
		}}
	} else {
		about["wake_stream"] = s.Config.WakeStream
	}
	return answerJSON(w, status, about)
}

// Scope is what a client needs rights for, before it may use a subscription.
type Scope struct {
	Version string   `json:"version"` // changes with the rest, and when another subscription gets the same id
	Pattern Glob     `json:"pattern"`
	Streams []string `json:"streams"`           // those that were named
	Wake    string   `json:"wake"`              // the wake stream; may be empty
	Creator string   `json:"creator,omitempty"` // Manager.User; empty if it is unknown
}

func (s *record) version() string { return fmt.Sprint(s.Instance, ".", s.Change) }

func (s *record) answerScope(ctx *actors.Context, w http.ResponseWriter) error {
	scope := Scope{Version: s.version(), Pattern: s.Config.Pattern, Wake: s.Config.WakeStream, Creator: s.Creator}
	links, err := allLinks(ctx)
	for _, l := range links {
		if l.Type == explicit {
			scope.Streams = append(scope.Streams, l.Path)
		}
	}
	if err != nil {
		return err
	}
	return answerJSON(w, http.StatusOK, scope)
}

// URLs of the protocol below the root of all streams.
const (
	KeysURL          = "__ds/jwks.json"
	SubscriptionsURL = "__ds/subscriptions/" // and the id
)

func subscriptionURL(id string) string { return SubscriptionsURL + url.PathEscape(id) }

// remove deletes the subscription. Streams learn that when they have something new, and the directory
// at once.
func (s *record) remove(ctx *actors.Context, w http.ResponseWriter) error {
	w.WriteHeader(http.StatusNoContent)
	if err := deleteAllExcept(ctx, unwatchPrefix); err != nil {
		return err
	}
	if s.Config.Pattern != "" {
		if err := ctx.Storage().Put(unwatchPrefix+s.Instance, []byte(s.ID)); err != nil {
			return err
		}
	}
	if waiting, err := hasKeys(ctx, unwatchPrefix); err != nil || !waiting {
		return err
	}
	return ctx.Storage().Schedule(alarmUnwatch, time.Now(), 0)
}

// unwatchAll removes the pattern of a deleted subscription from the directory. Calls of an alarm always
// arrive.
func unwatchAll(ctx *actors.Context) error {
	waiting, err := ctx.Storage().List(actors.ListOptions{Prefix: unwatchPrefix, Limit: 2})
	if err != nil || len(waiting) == 0 {
		return err
	}
	if len(waiting) > 1 {
		if err := ctx.Storage().Schedule(alarmUnwatch, time.Now().Add(time.Second), 0); err != nil {
			return err
		}
	}
	q := watcher{Subscription: string(waiting[0].Value), Instance: strings.TrimPrefix(waiting[0].Key, unwatchPrefix)}
	body, err := json.Marshal(q)
	if err != nil {
		return err
	}
	for i := range directoryRooms {
		r, err := http.NewRequest(http.MethodPost, unwatchPath, strings.NewReader(string(body)))
		if err != nil {
			return err
		}
		if err := ctx.Room(KindName, directoryRoom(i)).Fetch(r, nil); err != nil {
			return err
		}
	}
	_, err = ctx.Storage().Delete(waiting[0].Key)
	return err
}
