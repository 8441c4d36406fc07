package e2e_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestTokenStream kills the owner of a room while there are streams with a token that expires soon.
// The streams must continue without a gap, and end when the token expires.
func TestTokenStream(t *testing.T) {
	t.Parallel()
	for life := 15 * time.Second; !outliveOwner(t, life); life *= 2 {
		t.Logf("replacing the owner took most of the token's %v; trying a longer one", life)
	}
}

// outliveOwner is TestTokenStream with a token of this life. It returns false if the machine was too slow for it.
func outliveOwner(t *testing.T, life time.Duration) bool {
	is := newIssuer(t)
	c := is.startCluster(axes.Nodes(t))
	owner := c.Nodes[0]
	room := c.RoomOf(owner)
	front := c.Nodes[1]
	front.Publish("secret", `{}`)

	exp := time.Now().Add(life).Truncate(time.Second)
	token := is.grant(rights{"subscribe": []string{room}}, claims{"sub": "ann", "exp": exp.Unix()})
	streams := []*nodetest.Stream{
		front.Open("/connect?room="+room+"&token="+token, "Accept: text/event-stream"),
		c.Nodes[2].Open("/connect?room="+room, nodetest.Bearer(token)),
	}
	sent := front.PublishNumbers(room, 1, 20)
	owner.Kill()
	sent = append(sent, front.PublishNumbers(room, 21, 40)...)
	if time.Until(exp) < life/3 {
		return false
	}
	for i, st := range streams {
		checkTokenStream(t, st, sent, exp)
		if late := time.Since(exp); late < 0 {
			t.Errorf("stream %d ended %v before its token, want it to last as long", i, -late)
		}
	}
	a := askRaw(front, request("/connect?room="+room+"&token="+token))
	if a.Status != 401 || a.Code() != "token_expired" {
		t.Errorf("after the end of the token: got %d %s, want 401 token_expired", a.Status, a.Body)
	}

	narrow := is.grant(rights{"subscribe": []string{room}}, nil)
	for _, method := range []string{"/connect?room=%s", "/events?room=%s", "/rooms/%s", "/rooms/%s/history", "/rooms/%s/fetch/x"} {
		there := askRaw(front, request(fmt.Sprintf(method, "secret"), nodetest.Bearer(narrow)))
		nowhere := askRaw(c.Nodes[2], request(fmt.Sprintf(method, "nowhere"), nodetest.Bearer(narrow)))
		there.Header.Del("Date") // the answers may have been sent in different seconds
		nowhere.Header.Del("Date")
		if there.Status != 403 || nowhere.Status != 403 || !bytes.Equal(there.Body, nowhere.Body) ||
			fmt.Sprint(there.Header) != fmt.Sprint(nowhere.Header) {
			t.Errorf("%s: got %+v for a room and %+v for none, want the same 403", method, there, nowhere)
		}
	}
	return true
}

// checkTokenStream reads a stream until it ends. It checks that all messages came, a notice that
// the token will expire soon, and one that it has expired.
func checkTokenStream(t *testing.T, st *nodetest.Stream, sent []nodetest.Receipt, exp time.Time) {
	t.Helper()
	var messages, notices []sse.Event
	for _, e := range st.Rest() {
		if strings.HasPrefix(e.Name, "token-") {
			notices = append(notices, e)
			continue
		}
		messages = append(messages, e)
	}
	if len(messages) != len(sent) {
		t.Fatalf("got %d messages, want %d", len(messages), len(sent))
	}
	for i, r := range sent {
		wantMessage(t, messages[i], r)
	}
	at := exp.UTC().Format("2006-01-02T15:04:05.000Z")
	if len(notices) != 2 || notices[0].Name != "token-expiring" || notices[1].Name != "token-expired" ||
		!strings.Contains(string(notices[0].Data), `"expiresAt":"`+at+`"`) || string(notices[1].Data) != `{"expiredAt":"`+at+`"}` {
		t.Errorf("got %+v, want a notice that the token is about to end at %s, and one that it has", notices, at)
	}
}
