package httpfront_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
)

// doorman refuses every listener with what it knows of them, and has the routes of a ServeMux.
type doorman struct{}

func (doorman) BeforeConnect(_ *actors.Context, s actors.Subscriber) error {
	var claims struct{ Team string }
	_ = s.Claims.Read(&claims)
	return actors.Refuse(http.StatusTeapot, "seen", strings.ReplaceAll(s.Query, "&", " ")+" of "+claims.Team)
}

func (doorman) Fetch(_ *actors.Context, w http.ResponseWriter, r *http.Request) error {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /items/", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "items ", r.URL.RawQuery) })
	mux.Handle("GET /home", http.RedirectHandler("/health", http.StatusMovedPermanently))
	mux.ServeHTTP(w, r)
	return nil
}

func TestWhatTheCodeOfARoomDecides(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	_, addr := start(t, realRooms{openSystem(t, actors.Kind{Name: "shop", NoPublish: true, New: func() any { return doorman{} }})}, s.guard)
	token := s.token(claimSet{"team": "red", "parlor": claimSet{"subscribe": []string{"a"}, "publish": []string{"a"}, "kinds": []string{"shop"}}})
	for _, tt := range []struct{ method, target, want string }{
		{"GET", "/connect?room=a&kind=shop&seat=7&token=" + token, `"kind=shop room=a seat=7 of red"`},
		{"GET", "/rooms/a/history?kind=shop", `"kind=shop of red"`},
		{"POST", "/broadcast?room=a&kind=shop", "can't publish"},
		{"GET", "/rooms/a/fetch/items?kind=shop&page=2", "items page=2"},
		{"GET", "/rooms/a/fetch/home?kind=shop", `"status"`},
	} {
		_, body := send(t, tt.method, urlOf(t, addr)+tt.target, map[string]string{"POST": "{}"}[tt.method], "Authorization", "Bearer "+token, "Content-Type", "application/json")
		if !strings.Contains(body, tt.want) {
			t.Errorf("%s %.40s is answered with %s, want %s", tt.method, tt.target, body, tt.want)
		}
	}
}
