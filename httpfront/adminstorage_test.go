package httpfront_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/httpfront"
)

// echoStorage has one room, which is named as the prefix, and a node that can't be purged.
type echoStorage struct{}

func (echoStorage) Usage(_ context.Context, q httpfront.UsageQuery, yield func(httpfront.Usage) error) (httpfront.UsageEnd, error) {
	return httpfront.UsageEnd{Complete: true}, yield(httpfront.Usage{Kind: q.Kind, Room: q.Prefix})
}

func (echoStorage) Purge(context.Context) []httpfront.NodeOutcome {
	return []httpfront.NodeOutcome{{Node: "n1"}, {Node: "n2", Error: "it is away"}}
}

func TestAdminStorage(t *testing.T) {
	s := newSigner(t)
	withStorage := func(c *httpfront.Config) { c.Storage = echoStorage{} }
	guardedServer, _ := start(t, &fakeRooms{}, s.guard, withStorage)
	openServer, _ := start(t, &fakeRooms{}, withStorage)
	plainServer, _ := start(t, &fakeRooms{})
	guarded, open, without := startAdmin(t, guardedServer, nil), startAdmin(t, openServer, nil), startAdmin(t, plainServer, nil)
	listener := "Authorization: Bearer " + s.token(grants(claimSet{"subscribe": []string{"*"}}))
	operator := "Authorization: Bearer " + s.token(grants(everything()))
	for _, tc := range []struct {
		admin, request, header string
		status                 int
		want                   string
	}{
		{open, "GET /usage?kind=k&prefix=a%2F", "", 200, `{"kind":"k","room":"a/","bytes":0,"messages":0,"values":0}` + "\n" + `{"end":true,"complete":true}`},
		{open, "POST /purge", "", 200, `{"complete":false,"nodes":[{"node":"n1"},{"node":"n2","error":"it is away"}]}`},
		{open, "GET /purge", "", 405, ""},
		{open, "GET /usage?prefx=a", "", 400, "prefix"},
		{open, "GET /usage?prefix=%00", "", 400, "invalid_query"},
		{open, "GET /usage?prefix=" + strings.Repeat("a", 1025), "", 400, "1,024 bytes"},
		{open, "POST /purge", "Origin: http://example.com", 403, "Web pages"},
		{guarded, "GET /usage", "", 401, ""},
		{guarded, "POST /purge", "", 401, ""},
		{guarded, "GET /usage", listener, 403, "This request needs"},
		{guarded, "POST /purge", listener, 403, "This request needs"},
		{guarded, "GET /usage", operator, 200, `"end":true`},
		{without, "POST /purge", "", 404, "no_storage"},
	} {
		method, target, _ := strings.Cut(tc.request, " ")
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+tc.admin+target, nil)
		if err != nil {
			t.Fatal(err)
		}
		if name, value, ok := strings.Cut(tc.header, ": "); ok {
			req.Header.Set(name, value)
		}
		resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if err != nil || resp.StatusCode != tc.status || !strings.Contains(string(body), tc.want) {
			t.Errorf("%.40s with %.20q: %d %s, %v; want %d %s", tc.request, tc.header, resp.StatusCode, body, err, tc.status, tc.want)
		}
	}
}
