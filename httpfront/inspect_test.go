package httpfront_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
)

// safe stores a text and some bytes for each request.
type safe struct{}

func (safe) Fetch(ctx *actors.Context, _ http.ResponseWriter, _ *http.Request) error {
	if err := ctx.Storage().Put("bytes", []byte{0xff}); err != nil {
		return err
	}
	return ctx.Storage().Put("code", []byte("secret"))
}

func TestInspectRoom(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	rooms := realRooms{openSystem(t, durable.Kind(), actors.Kind{Name: "safe", New: func() any { return safe{} }})}
	guardedServer, guardedAddr := start(t, rooms, s.guard)
	openServer, openAddr := start(t, rooms)
	guarded, open := urlOf(t, guardedAddr), urlOf(t, openAddr)
	guardedAdmin, openAdmin := "http://"+startAdmin(t, guardedServer, nil), "http://"+startAdmin(t, openServer, nil)
	send(t, "POST", open+"/rooms/a/fetch/?kind=safe", "")
	token := func(grants claimSet) []string {
		return []string{"Authorization", "Bearer " + s.token(claimSet{"parlor": grants})}
	}
	all, kinds := []string{"*"}, []string{"safe"}
	const values = `"values":[{"key":"bytes","base64":"/w=="},{"key":"code","text":"secret"}]`
	for _, tc := range []struct {
		server, query string
		header        []string
		status        int
		want          string
	}{
		{open, "kind=room", nil, 200, `"values":[]`},
		{open, "kind=safe", nil, 403, "--admin"},
		{openAdmin, "kind=safe", nil, 200, values},
		{openAdmin, "kind=safe&limit=1", nil, 200, `"moreValues":true`},
		{openAdmin, "kind=safe&prefix=c", nil, 200, `"values":[{"key":"code"`},
		{openAdmin, "kind=" + durable.KindName, nil, 404, ""},
		{guardedAdmin, "kind=safe", nil, 401, ""},
		{guarded, "kind=safe", nil, 401, ""},
		{guarded, "kind=safe", token(claimSet{"subscribe": all, "publish": all, "presence": true, "kinds": kinds}), 403, ""},
		{guarded, "kind=safe", token(claimSet{"inspect": []string{"b"}, "kinds": kinds}), 403, ""},
		{guarded, "kind=safe", token(claimSet{"inspect": []string{"a"}, "kinds": kinds}), 200, values},
	} {
		res, body := send(t, "GET", tc.server+"/rooms/a/inspect?"+tc.query, "", tc.header...)
		if res.StatusCode != tc.status || !strings.Contains(body, tc.want) || tc.status != 200 && strings.Contains(body, "secret") {
			t.Errorf("%+v: the answer is %d %s", tc, res.StatusCode, body)
		}
	}
	if res, body := send(t, "GET", open+"/connect?room=orders-*", ""); res.StatusCode != 400 || !strings.Contains(body, "pattern") {
		t.Errorf("a stream of a pattern: %d %s", res.StatusCode, body)
	}
}
