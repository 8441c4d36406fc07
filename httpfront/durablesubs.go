package httpfront

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
)

// maxSubscriptionBody is the size of the largest request about a subscription.
const maxSubscriptionBody = 256 << 10

// subscriptionRoutes returns the routes for subscriptions to durable streams. Workers report with the
// token of their wake, which the subscription verifies itself.
func (d *durableAPI) subscriptionRoutes() []route {
	get, put, post, remove := fasthttp.MethodGet, fasthttp.MethodPut, fasthttp.MethodPost, fasthttp.MethodDelete
	one := durablePath + durable.SubscriptionsURL + "{id}"
	routes := []route{
		{method: get, pattern: durablePath + durable.KeysURL, handle: d.subscriptionKeys, public: true},
		{method: put, pattern: one, handle: d.createSubscription, needs: Authenticated, about: "Subscriptions to Durable Streams: wake a worker when there is something new"},
		{method: get, pattern: one, handle: d.describeSubscription, needs: Authenticated},
		{method: remove, pattern: one, handle: d.deleteSubscription, needs: Authenticated},
		{method: post, pattern: one + "/streams", handle: d.addStreams, needs: Authenticated},
		{method: remove, pattern: one + "/streams/{path...}", handle: d.removeStream, needs: Authenticated},
		{method: post, pattern: one + durable.ClaimPath, handle: d.claimWake, needs: Authenticated},
	}
	for _, path := range []string{durable.CallbackPath, durable.AckPath, durable.ReleasePath} {
		routes = append(routes, route{method: post, pattern: one + path, public: true, handle: func(rq *request) error { return d.reportWake(rq, path) }})
	}
	for i := range routes {
		routes[i].answers, routes[i].maxBody, routes[i].customCode = typeJSON, maxSubscriptionBody, true
	}
	return append(routes, route{
		method: post, pattern: "/streams/signing-keys", handle: d.rotateKey, needs: Everything, answers: typeJSON,
		about: "A new key that signs the webhooks of subscriptions",
	})
}

func (d *durableAPI) subscriptions() durable.Manager {
	return durable.Manager{Call: d.call, Wait: d.wait}
}

// answerSubscription answers with the reply of a subscription, or refuses the request in the form of the
// protocol.
func (rq *request) answerSubscription(r actors.Reply, err error) error {
	if no, ok := errors.AsType[*actors.Refusal](err); ok {
		err = &durable.Problem{Status: no.Status, Code: strings.ToUpper(no.Code), Message: no.Message}
	}
	if p, ok := errors.AsType[*durable.Problem](err); ok {
		return Status(p.Status, typeJSON, p.Body())
	}
	if err != nil {
		return err
	}
	r.Header = http.Header{fasthttp.HeaderContentType: r.Header[fasthttp.HeaderContentType]}
	return rq.answerReply(r)
}

// subscriptionKeys answers with the keys that verify webhooks.
func (d *durableAPI) subscriptionKeys(rq *request) error {
	keys, err := d.subscriptions().Keys(d.rooms.ctx)
	if err != nil {
		return err
	}
	rq.ctx.Response.Header.SetContentType("application/jwk-set+json")
	rq.ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "public, max-age=300")
	rq.ctx.Response.SetBodyRaw(keys)
	return nil
}

// rotateKey makes the next key that signs webhooks. The client has to be allowed to change all streams.
func (d *durableAPI) rotateKey(rq *request) error {
	if err := d.auth.authorizeDurable(rq, accessPublish, anyPath); err != nil {
		return err
	}
	id, from, err := d.subscriptions().RotateKey(d.rooms.ctx)
	if err != nil {
		return err
	}
	return rq.answer(struct {
		ID   string    `json:"kid"`
		From time.Time `json:"signsFrom"`
	}{id, from.UTC()})
}

func (d *durableAPI) createSubscription(rq *request) error {
	id, err := d.subscriptionID(rq)
	if err != nil {
		return err
	}
	h := &rq.ctx.Request.Header
	local := rq.client.IsLoopback() && len(h.Peek(fasthttp.HeaderXForwardedFor)) == 0 && len(h.Peek(fasthttp.HeaderForwarded)) == 0
	c, err := durable.ParseConfig(rq.ctx.Request.Body(), local)
	if err != nil {
		return rq.answerSubscription(actors.Reply{}, err)
	}
	if !d.mayUse(rq, durable.Scope{Pattern: c.Pattern, Streams: c.Streams, Wake: c.WakeStream}, true) {
		return accessRefused(rq.claims)
	}
	m := d.subscriptions()
	if m.User = creatorOf(rq); m.User != "" { // the answer for one that exists describes it, and changes its callback
		if scope, err := m.Scope(d.rooms.ctx, id); err == nil && !d.mayManage(rq, scope) {
			return accessRefused(rq.claims)
		}
	}
	return rq.answerSubscription(m.Create(d.rooms.ctx, id, rq.origin()+durablePath, c))
}

// creatorOf returns who the client is: the subject of its token, or else the token. It is "" without a token.
func creatorOf(rq *request) string {
	switch {
	case rq.claims == nil:
		return ""
	case rq.claims.Subject != "":
		return "user " + rq.claims.Subject
	}
	return fmt.Sprintf("token %x", rq.claims.Token)
}

// mayManage reports whether a client may see and change a subscription with a webhook, whose URL is often a
// secret: it has created the subscription, or may append to all of its streams.
func (d *durableAPI) mayManage(rq *request, scope durable.Scope) bool {
	return scope.Wake != "" || scope.Creator == "" || scope.Creator == creatorOf(rq) || d.mayAccess(rq, scope, accessPublish)
}

func (d *durableAPI) describeSubscription(rq *request) error {
	return d.useSubscription(rq, false, d.subscriptions().Describe)
}

func (d *durableAPI) deleteSubscription(rq *request) error {
	return d.useSubscription(rq, true, d.subscriptions().Delete)
}

// addStreams adds streams to a subscription. The client needs the right to read them, too.
func (d *durableAPI) addStreams(rq *request) error {
	paths, err := durable.ParseStreams(rq.ctx.Request.Body())
	if err != nil {
		return rq.answerSubscription(actors.Reply{}, err)
	}
	if !d.mayUse(rq, durable.Scope{Streams: paths}, true) {
		return accessRefused(rq.claims)
	}
	return d.useSubscription(rq, true, func(ctx context.Context, id, version string) (actors.Reply, error) {
		return d.subscriptions().AddStreams(ctx, id, version, paths)
	})
}

func (d *durableAPI) removeStream(rq *request) error {
	path := rq.pathValue("path")
	if path == "" {
		return errNotFound
	}
	return d.useSubscription(rq, true, func(ctx context.Context, id, version string) (actors.Reply, error) {
		return d.subscriptions().RemoveStream(ctx, id, version, path)
	})
}

func (d *durableAPI) claimWake(rq *request) error {
	body := bytes.Clone(rq.ctx.Request.Body())
	return d.useSubscription(rq, false, func(ctx context.Context, id, version string) (actors.Reply, error) {
		return d.subscriptions().Claim(ctx, id, version, body)
	})
}

// reportWake passes on what a worker reports. The room verifies the token of its wake.
func (d *durableAPI) reportWake(rq *request, path string) error {
	id, err := d.subscriptionID(rq)
	if err != nil {
		return err
	}
	key, _, err := rq.idempotencyKey() // a worker is no user
	if err != nil {
		return err
	}
	token := string(rq.ctx.Request.Header.Peek(fasthttp.HeaderAuthorization))
	return rq.answerSubscription(d.subscriptions().Report(d.rooms.ctx, id, path, token, key, bytes.Clone(rq.ctx.Request.Body())))
}

// subscriptionID returns the id in the path. Too many requests are refused.
func (d *durableAPI) subscriptionID(rq *request) (string, error) {
	id := rq.pathValue("id")
	if id == "" {
		return "", errNotFound
	}
	return id, d.limits.limitSender(rq)
}

// useSubscription does something with a subscription that the client may use.
func (d *durableAPI) useSubscription(rq *request, change bool, do func(ctx context.Context, id, version string) (actors.Reply, error)) error {
	id, err := d.subscriptionID(rq)
	if err != nil {
		return err
	}
	version := ""
	if d.auth.verifier != nil {
		scope, err := d.subscriptions().Scope(d.rooms.ctx, id)
		if err != nil {
			return rq.answerSubscription(actors.Reply{}, err)
		}
		if !d.mayUse(rq, scope, change) || !d.mayManage(rq, scope) { // as if there were none
			return rq.answerSubscription(actors.Reply{}, durable.ErrNoSubscription)
		}
		version = scope.Version
	}
	return rq.answerSubscription(do(d.rooms.ctx, id, version))
}

// mayUse reports whether a client may use a subscription. It has to be allowed to read all that the
// subscription can follow. To change it, the client has to be allowed to append to the wake stream.
func (d *durableAPI) mayUse(rq *request, scope durable.Scope, change bool) bool {
	if change && scope.Wake != "" && d.auth.authorizeDurable(rq, accessPublish, scope.Wake) != nil {
		return false
	}
	return d.mayAccess(rq, scope, accessSubscribe)
}

// mayAccess reports whether a client has this access to all streams that a subscription can follow.
func (d *durableAPI) mayAccess(rq *request, scope durable.Scope, want access) bool {
	may := func(path string) bool { return d.auth.authorizeDurable(rq, want, path) == nil }
	for _, path := range scope.Streams {
		if !may(path) {
			return false
		}
	}
	if scope.Pattern == "" {
		return true
	}
	prefix := scope.Pattern.Prefix()
	if prefix == string(scope.Pattern) {
		return may(prefix)
	}
	// The token has to grant all paths that begin with the prefix.
	bare := strings.TrimSuffix(prefix, "/") // which a/** matches, too
	return may(prefix+anyPath) && (bare == "" || !scope.Pattern.Match(bare) || may(bare))
}
