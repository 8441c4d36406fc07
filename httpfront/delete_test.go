package httpfront_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

func TestDeleteRoom(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	rooms := realRooms{openSystem(t, durable.Kind(), actors.Kind{Name: "game", New: func() any { return struct{}{} }})}
	_, guarded := start(t, rooms, s.guard)
	_, open := start(t, rooms)
	token := func(grants claimSet) []string {
		return []string{"Authorization", "Bearer " + s.token(claimSet{"parlor": grants})}
	}
	all, acme := []string{"*"}, []string{"acme-*"}
	for _, tt := range []struct {
		addr, room, query string
		header            []string
		want              int
	}{
		{open, "acme-1", "", nil, 204},
		{open, "acme-1", "?kind=game", nil, 403},
		{guarded, "acme-1", "", nil, 401},
		{guarded, "acme-1", "", token(claimSet{"subscribe": all, "publish": all, "presence": true}), 403},
		{guarded, "acme-1", "", token(claimSet{"delete": acme}), 204},
		{guarded, "other", "", token(claimSet{"delete": acme}), 403},
		{guarded, "acme-1", "?kind=game", token(claimSet{"delete": acme}), 403},
		{guarded, "acme-1", "?kind=game", token(claimSet{"delete": acme, "kinds": []string{"game"}}), 204},
		{guarded, "acme-1", "?kind=game", token(claimSet{"subscribe": all, "publish": all, "kinds": all}), 204},
	} {
		if res, body := send(t, "POST", urlOf(t, open)+"/broadcast"+strings.Replace(tt.query+"?", "game?", "game&", 1)+"room="+tt.room,
			`{"text":"secret"}`, "Content-Type", "application/json"); res.StatusCode != http.StatusOK {
			t.Fatalf("publish: %d %s", res.StatusCode, body)
		}
		res, body := send(t, "DELETE", urlOf(t, tt.addr)+"/rooms/"+tt.room+tt.query, "", tt.header...)
		_, history := send(t, "GET", urlOf(t, open)+"/rooms/"+tt.room+"/history"+tt.query, "")
		if res.StatusCode != tt.want || strings.Contains(history, "secret") == (tt.want == 204) {
			t.Errorf("%+v: the answer is %d %s, and the history %s", tt, res.StatusCode, body, history)
		}
	}
	if res, body := send(t, "DELETE", urlOf(t, guarded)+"/rooms/a?kind="+durable.KindName, "", token(claimSet{"delete": all, "kinds": all})...); res.StatusCode != 404 {
		t.Errorf("a room of a private kind is deleted with %d %s", res.StatusCode, body)
	}
}

func TestDeleteStreamsByPrefix(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	rooms := realRooms{openSystem(t, durable.Kind())}
	_, guarded := start(t, rooms, s.guard)
	_, open := start(t, rooms)
	paths := []string{"ann/1", "ann/2", "ann/3", "anna/1"}
	for _, path := range paths {
		send(t, "PUT", urlOf(t, open)+"/v1/stream/"+path, "")
	}
	wait.Until(t, "the list has all streams", func() bool {
		_, list := send(t, "GET", urlOf(t, open)+"/streams", "")
		return strings.Count(list, "path") == len(paths)
	})
	for _, tt := range []struct{ query, publish, want string }{
		{"", "*", "400"},
		{"?prefix=ann", "ann/*", "403"},
		{"?prefix=ann/", "ann/", "403"},
		{"?prefix=ann/&limit=2", "ann/*", `200 {"deleted":2,"next":"ann/2"}`},
		{"?prefix=ann/", "an*", `200 {"deleted":1,"next":""}`},
	} {
		token := s.token(claimSet{"parlor": claimSet{"publish": []string{tt.publish}, "kinds": []string{durable.KindName}}})
		res, body := send(t, "DELETE", urlOf(t, guarded)+"/streams"+tt.query, "", "Authorization", "Bearer "+token)
		if got := fmt.Sprint(res.StatusCode, " ", body); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%+v: the answer is %s", tt, got)
		}
	}
	for _, path := range paths {
		if res, _ := send(t, "HEAD", urlOf(t, open)+"/v1/stream/"+path, ""); (res.StatusCode == 404) != strings.HasPrefix(path, "ann/") {
			t.Errorf("%s is answered with %d", path, res.StatusCode)
		}
	}
}
