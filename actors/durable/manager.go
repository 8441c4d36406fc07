package durable

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// Manager lets clients list streams and use subscriptions. Most methods return the answer for the
// client. If one of them fails in the middle, the client can repeat its request.
type Manager struct {
	Call Caller
	// Wait waits until a room has sent a message after the one with this id, as actors.System does.
	Wait func(ctx context.Context, room persistence.RoomKey, after string) error
	// User stands for the client that creates a subscription, and is returned as Scope.Creator. It may be empty.
	User string
}

// StreamRoom returns the room of the stream at a path.
func StreamRoom(path string) persistence.RoomKey {
	return persistence.RoomKey{Kind: KindName, Name: actors.RoomFor(path)}
}

// SubscriptionRoom returns the room of a subscription.
func SubscriptionRoom(id string) persistence.RoomKey {
	return persistence.RoomKey{Kind: SubscriptionKind, Name: actors.RoomFor(id)}
}

// send sends v as JSON to a room.
func (m Manager) send(ctx context.Context, room persistence.RoomKey, method, path, version string, v any) (actors.Reply, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return actors.Reply{}, err
	}
	c := actors.Call{Room: room, Method: method, Target: path, Header: make(http.Header), Body: body}
	if version != "" {
		c.Header.Set(headerScope, version)
	}
	return m.Call(ctx, c)
}

// ask is send for a room whose answer is JSON. An answer other than 2xx is returned as a Problem.
func (m Manager) ask(ctx context.Context, room persistence.RoomKey, method, path string, v, answer any) error {
	reply, err := m.send(ctx, room, method, path, "", v)
	if err != nil {
		return err
	}
	if reply.Status >= http.StatusBadRequest {
		return problemOf(reply)
	}
	return json.Unmarshal(reply.Body, answer)
}

// signers returns the keys of the cluster. With rotatePath there may be a new one.
func (m Manager) signers(ctx context.Context, path string) (s signers, err error) {
	err = m.ask(ctx, persistence.RoomKey{Kind: SubscriptionKind, Name: signingRoom}, http.MethodPost, path, nil, &s)
	return s, err
}

// Keys returns the keys that verify webhooks, as a JWK set.
func (m Manager) Keys(ctx context.Context) ([]byte, error) {
	s, err := m.signers(ctx, signingPath)
	if err != nil {
		return nil, err
	}
	keys := make([]jwk, len(s.Keys))
	for i, k := range s.Keys {
		keys[i] = k.public()
	}
	return json.Marshal(map[string]any{"keys": keys})
}

// RotateKey makes a new key that signs webhooks, and returns its id and when it begins to sign. Until then
// receivers can learn it. If the last new key does not sign yet, RotateKey returns that one.
func (m Manager) RotateKey(ctx context.Context) (id string, from time.Time, err error) {
	s, err := m.signers(ctx, rotatePath)
	if err != nil {
		return "", time.Time{}, err
	}
	newest := s.Keys[len(s.Keys)-1]
	return newest.public().ID, time.UnixMilli(newest.From), nil
}

// List returns the paths of streams that begin with prefix and come after the given one, in their order,
// and at most limit of them. If more follow, next is the last of them, and otherwise empty. A page may
// have fewer than limit even if more follow.
//
// A stream is in the list from shortly after its creation until shortly after its deletion.
func (m Manager) List(ctx context.Context, prefix, after string, limit int) (paths []string, next string, err error) {
	var pages [directoryRooms][]string
	target := pathsPath + "?" + url.Values{"prefix": {prefix}, "after": {after}}.Encode()
	group, asking := errgroup.WithContext(ctx)
	for i := range pages {
		room := persistence.RoomKey{Kind: KindName, Name: directoryRoom(i)}
		group.Go(func() error { return m.ask(asking, room, http.MethodGet, target, nil, &pages[i]) })
	}
	if err := group.Wait(); err != nil {
		return nil, "", err
	}
	for _, page := range pages {
		paths = append(paths, page...)
		if len(page) == pathsPage && (next == "" || page[pathsPage-1] < next) {
			next = page[pathsPage-1] // this room may have more after it
		}
	}
	slices.Sort(paths)
	if next != "" {
		paths = paths[:slices.Index(paths, next)+1]
	}
	if len(paths) > limit {
		paths = paths[:limit]
		next = paths[limit-1]
	}
	return paths, next, nil
}

// Create creates a subscription, or confirms it. Root is the URL of all streams, as the client sees it.
// When Create returns, all streams that exist and match know of the subscription.
func (m Manager) Create(ctx context.Context, id, root string, c Config) (actors.Reply, error) {
	if len(id) > maxID {
		return actors.Reply{}, invalid("The id of a subscription may have at most %d bytes.", maxID)
	}
	s, err := m.signers(ctx, signingPath)
	if err != nil {
		return actors.Reply{}, err
	}
	key, room := s.current().public().ID, SubscriptionRoom(id)
	reply, err := m.send(ctx, room, http.MethodPut, "/", "", createRequest{ID: id, Root: root, Key: key, Config: c, User: m.User})
	if err != nil || reply.Status >= http.StatusBadRequest || reply.Header.Get(headerReady) != "" {
		return reply, err
	}
	paths := c.Streams
	if c.Pattern != "" {
		matching, err := m.watch(ctx, watcher{Subscription: id, Instance: reply.Header.Get(headerInstance), Pattern: string(c.Pattern)})
		if err != nil {
			return actors.Reply{}, m.abandon(ctx, id, err)
		}
		paths = slices.Concat(paths, matching)
	}
	reply, err = m.follow(ctx, id, paths, key)
	return reply, m.abandon(ctx, id, err)
}

// abandon deletes a new subscription that was refused, and returns the error. After any other error the
// client tries again, and the subscription stays.
func (m Manager) abandon(ctx context.Context, id string, err error) error {
	if _, refused := errors.AsType[*Problem](err); refused {
		_, failed := m.send(ctx, SubscriptionRoom(id), http.MethodDelete, "/", "", nil)
		err = errors.Join(err, failed)
	}
	return err
}

// maxExisting is how many streams may match the pattern of a new subscription.
const maxExisting = 10_000

// watch tells the directory about a pattern, and returns the streams that match.
func (m Manager) watch(ctx context.Context, q watcher) (all []string, err error) {
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	for i := range directoryRooms {
		room := persistence.RoomKey{Kind: KindName, Name: directoryRoom(i)}
		group.Go(func() error {
			for q := q; ; {
				var paths []string
				if err := m.ask(ctx, room, http.MethodPost, watchPath, q, &paths); err != nil {
					return err
				}
				mu.Lock()
				all = append(all, paths...)
				n := len(all)
				mu.Unlock()
				if n > maxExisting {
					return &Problem{http.StatusInsufficientStorage, "TOO_MANY_STREAMS", fmt.Sprintf("More than %d existing streams match the pattern. Use a narrower one, or create the subscription before the streams.", maxExisting)}
				}
				if len(paths) < pathsPage {
					return nil
				}
				q.After = paths[len(paths)-1]
			}
		})
	}
	err = group.Wait()
	return all, err
}

const (
	followAtOnce = 32  // streams that are asked at the same time
	linkAtOnce   = 200 // streams that a subscription learns of in one request
)

// follow tells streams about a subscription, and the subscription where they end. If it is complete then,
// key is the id of the key that signs webhooks, and otherwise empty.
func (m Manager) follow(ctx context.Context, id string, paths []string, key string) (actors.Reply, error) {
	all := make([]notification, len(paths))
	group, limited := errgroup.WithContext(ctx)
	group.SetLimit(followAtOnce)
	for i, path := range paths {
		group.Go(func() error {
			return m.ask(limited, StreamRoom(path), http.MethodPost, followPath, followRequest{id, path}, &all[i])
		})
	}
	if err := group.Wait(); err != nil {
		return actors.Reply{}, err
	}
	for {
		part := all[:min(len(all), linkAtOnce)]
		all = all[len(part):]
		q := linkedStreams{Notifications: part}
		if len(all) == 0 {
			q.Key = key
		}
		reply, err := m.send(ctx, SubscriptionRoom(id), http.MethodPost, linkedPath, "", q)
		if err != nil || reply.Status >= http.StatusBadRequest || len(all) == 0 {
			return reply, err
		}
	}
}

// AddStreams adds streams to a subscription. Like the methods below, it needs the version of the scope
// for which the client has rights, or "" if it has all.
func (m Manager) AddStreams(ctx context.Context, id, version string, paths []string) (actors.Reply, error) {
	reply, err := m.send(ctx, SubscriptionRoom(id), http.MethodPost, linkPath, version, paths)
	if err != nil || reply.Status >= http.StatusBadRequest {
		return reply, err
	}
	return m.follow(ctx, id, paths, "")
}

// RemoveStream removes a stream that was named. If it matches the pattern, it stays.
func (m Manager) RemoveStream(ctx context.Context, id, version, path string) (actors.Reply, error) {
	return m.send(ctx, SubscriptionRoom(id), http.MethodPost, unlinkPath, version, path)
}

// Describe returns the subscription.
func (m Manager) Describe(ctx context.Context, id, version string) (actors.Reply, error) {
	s, err := m.signers(ctx, signingPath)
	if err != nil {
		return actors.Reply{}, err
	}
	return m.send(ctx, SubscriptionRoom(id), http.MethodGet, "/", version, s.current().public().ID)
}

// Delete deletes the subscription. Reports of its workers are refused from then on.
func (m Manager) Delete(ctx context.Context, id, version string) (actors.Reply, error) {
	return m.send(ctx, SubscriptionRoom(id), http.MethodDelete, "/", version, nil)
}

// claimWait is how long a worker waits if nothing is pending. A stream tells its subscriptions a moment after
// an append, and a worker may know of the append before them.
const claimWait = time.Second

// Claim gives the current wake to a worker. The body is that of the client.
func (m Manager) Claim(ctx context.Context, id, version string, body []byte) (actors.Reply, error) {
	c := actors.Call{Room: SubscriptionRoom(id), Method: http.MethodPost, Target: ClaimPath, Header: http.Header{headerScope: {version}}, Body: body}
	reply, err := m.Call(ctx, c)
	if err != nil || reply.Status != http.StatusConflict || !bytes.Contains(reply.Body, []byte(noPending)) {
		return reply, err
	}
	limited, cancel := context.WithTimeout(ctx, claimWait)
	defer cancel()
	if m.Wait(limited, c.Room, reply.Header.Get("Parlor-Last-Event-Id")) != nil {
		return reply, nil
	}
	return m.Call(ctx, c)
}

// Report passes on what a worker says to CallbackPath, AckPath or ReleasePath, with the token of its wake
// and an Idempotency-Key, which may be empty.
func (m Manager) Report(ctx context.Context, id, path, authorization, key string, body []byte) (actors.Reply, error) {
	c := actors.Call{
		Room: SubscriptionRoom(id), Method: http.MethodPost, Target: path, Header: http.Header{"Authorization": {authorization}}, Body: body, Key: key,
	}
	reply, err := m.Call(ctx, c)
	if !isAhead(err) {
		return reply, err
	}
	var q progress
	if err := decodeJSON(body, &q); err != nil {
		return reply, err
	}
	var paths []string
	for _, a := range q.Acks {
		paths = append(paths, strings.TrimPrefix(a.Stream, "/"))
	}
	if reply, err := m.follow(ctx, id, paths, ""); err != nil || reply.Status >= http.StatusBadRequest {
		return reply, err
	}
	if reply, err = m.Call(ctx, c); isAhead(err) {
		err = &Problem{http.StatusConflict, invalidOffset, "An acknowledged offset is beyond the end of its stream."}
	}
	return reply, err
}

func isAhead(err error) bool {
	no, ok := errors.AsType[*actors.Refusal](err)
	return ok && no.Code == errAhead.Code
}

// Scope returns what a client needs rights for, or a Problem if there is no such subscription.
func (m Manager) Scope(ctx context.Context, id string) (s Scope, err error) {
	err = m.ask(ctx, SubscriptionRoom(id), http.MethodGet, scopePath, nil, &s)
	return s, err
}
