package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// secret is the key of the tokens in these tests.
const secret = "a secret for tests, of thirty-two bytes and more"

// tokenFor returns a token with all rights for room a only.
func tokenFor(t *testing.T, user string, life time.Duration) string {
	t.Helper()
	key, err := auth.Secret("", []byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	token, err := auth.Sign(key, "", map[string]any{
		"sub": user, "exp": time.Now().Add(life).Unix(),
		"parlor": auth.Grants{Subscribe: []string{"a"}, Publish: []string{"a"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// startGuarded starts a node that requires tokens. The test uses a token of the user test.
func startGuarded(t *testing.T, program string, flags ...string) *nodetest.Node {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tokens.key")
	if err := os.WriteFile(file, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	n := nodetest.Start(t, program, append(flags, "--heartbeat", beat, "--jwt-key-file", file)...)
	n.Token = tokenFor(t, "test", time.Hour)
	return n
}

// fetchTicket lets the page get tickets with the token in window.token.
const fetchTicket = `window.ticket = async (rooms) => {
	const query = new URLSearchParams(rooms.map((room) => ["room", room]));
	const headers = { Authorization: "Bearer " + window.token };
	const response = await fetch("/ticket?" + query, { method: "POST", headers });
	if (!response.ok) throw new Error("refused");
	return (await response.json()).ticket;
};`

// useToken changes the token with which the tab gets tickets.
func (f follower) useToken(token string) {
	f.t.Helper()
	f.tab.Run(nil, fetchTicket+`window.token = arguments[0];`, token)
}

// opening is the request for a stream that has ended.
type opening struct {
	Ticket string
	Status int // 0 if there was no answer
}

// openings returns the tab's requests for streams that have ended.
func (f follower) openings() []opening {
	f.t.Helper()
	var all []opening
	f.tab.Run(&all, `return performance.getEntriesByType("resource").filter((e) => e.name.includes("/connect?"))
		.map((e) => ({ ticket: new URL(e.name).searchParams.get("ticket") ?? "", status: e.responseStatus }));`)
	return all
}

// tickets checks that each connection uses a new ticket.
func tickets(t *testing.T, b *chromium.Browser, program string) {
	n := startGuarded(t, program)
	var tabs []follower
	for range 2 {
		f := open(t, b, n.URL("/"))
		f.useToken(tokenFor(t, "ada", time.Hour))
		f.connect("a")
		f.untilState("open")
		tabs = append(tabs, f)
	}
	n.PublishNumbers("a", 1, 3)
	n.Kill()
	tabs[1].untilState("waiting")
	n.Run()
	n.PublishNumbers("a", 4, 6)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 6)
	}
	n.WaitForStreams("a", 1)

	// While no ticket is available, the tabs wait for one.
	lead, others := leader(t, tabs)
	seen := lead.openings()
	others[0].tab.Run(nil, `window.token = "wrong";`)
	lead.tab.Close()
	others[0].untilState("waiting")
	others[0].useToken(tokenFor(t, "ada", time.Hour))
	n.PublishNumbers("a", 7, 9)
	others[0].wantNumbers("a", 1, 9)
	others[0].wantNoErrors()

	others[0].tab.Run(nil, `window.handle.close();`)
	n.WaitForStreams("a", 0)
	wantFreshTickets(t, slices.Concat(seen, others[0].openings()))
}

// wantFreshTickets checks that no stream was refused, and that each ticket was used only once.
func wantFreshTickets(t *testing.T, openings []opening) {
	t.Helper()
	brought := make(map[string]bool)
	for _, o := range openings {
		if o.Ticket == "" || brought[o.Ticket] || o.Status != 200 && o.Status != 0 {
			t.Errorf("a stream was asked for with ticket %q, and answered %d, want a new ticket and 200", o.Ticket, o.Status)
		}
		brought[o.Ticket] = true
	}
	if len(brought) < 2 {
		t.Errorf("%d streams were asked for: %+v, want at least 2", len(brought), openings)
	}
}
