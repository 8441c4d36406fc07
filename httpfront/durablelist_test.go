package httpfront_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/httpfront"
)

// TestStreamList checks who may see the list of streams, and that it has those that begin with a text.
func TestStreamList(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())}, s.guard)
	grant := func(subscribe string, kinds ...string) string {
		return "Bearer " + s.token(claimSet{"parlor": claimSet{"subscribe": []string{subscribe}, "publish": []string{"*"}, "kinds": kinds}})
	}
	operator := grant("*", "*")
	for _, path := range []string{"jobs/2", "jobs/1", "chat"} {
		if res, body := send(t, "PUT", urlOf(t, addr)+"/v1/stream/"+path, "", "Authorization", operator); res.StatusCode != http.StatusCreated {
			t.Fatalf("%s is created with %d %s", path, res.StatusCode, body)
		}
	}
	const all = `{"streams":[{"path":"chat"},{"path":"jobs/1"},{"path":"jobs/2"}],"next":""}`
	wait.Eventually(t, "the list has all streams", func() error {
		if _, got := send(t, "GET", urlOf(t, addr)+"/streams", "", "Authorization", operator); got != all {
			return fmt.Errorf("the list is %s, want %s", got, all)
		}
		return nil
	})
	for _, tt := range []struct {
		query, token string
		want         int
		body         string
	}{
		{"?prefix=jobs/&limit=1", grant("*", "room", durable.KindName), 200, `{"streams":[{"path":"jobs/1"}],"next":"jobs/1"}`},
		{"?prefix=jobs/&after=jobs%2F1", operator, 200, `{"streams":[{"path":"jobs/2"}],"next":""}`},
		{"?after=" + strings.Repeat("%01", durable.MaxPath) + "&prefix=" + strings.Repeat("%01", durable.MaxPath), operator, 200, `{"streams":[],"next":""}`},
		{"?prefix=" + strings.Repeat("a", durable.MaxPath+1), operator, 400, ""},
		{"", "", 401, ""},
		{"", grant("*", "room"), 403, ""},
		{"", grant("*", durable.KindName), 200, all},
		{"?prefix=jobs/", grant("jobs/*", "*"), 200, `{"streams":[{"path":"jobs/1"},{"path":"jobs/2"}],"next":""}`},
		{"?prefix=jobs", grant("jobs/*", "*"), 403, ""},
		{"?prefix=jobs/", grant("jobs/", "*"), 403, ""},
	} {
		var header []string
		if tt.token != "" {
			header = []string{"Authorization", tt.token}
		}
		res, body := send(t, "GET", urlOf(t, addr)+"/streams"+tt.query, "", header...)
		if res.StatusCode != tt.want || tt.body != "" && body != tt.body || tt.body == "" && strings.Contains(body, "jobs/1") {
			t.Errorf("%.40q is answered with %d %s, want %d %s", tt.query, res.StatusCode, body, tt.want, tt.body)
		}
	}
}

// TestStreamListOfProgram checks that a program keeps a route at the path of the list.
func TestStreamListOfProgram(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())}, withRoutes(httpfront.Route{Method: "GET", Pattern: "/streams", Handler: textHandler("mine")}))
	if res, body := send(t, "GET", urlOf(t, addr)+"/streams", ""); body != "mine" {
		t.Errorf("the program's route is answered with %d %s", res.StatusCode, body)
	}
}
