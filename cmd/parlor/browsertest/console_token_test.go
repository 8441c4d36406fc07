package browsertest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// secret is the key of the tokens in these tests.
const secret = "a secret for tests, of thirty-two bytes and more"

// openConsoleWithTokens opens the console of a new server that requires tokens. It returns a function that
// makes a token with flags of parlor token.
func openConsoleWithTokens(t *testing.T, flags ...string) (*nodetest.Node, *browser, func(flags ...string) string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "tokens.key")
	if err := os.WriteFile(file, []byte(secret), 0o600); err != nil {
		t.Fatal(err)
	}
	s, b := openConsole(t, append(flags, "--jwt-key-file", file)...)
	return s, b, func(flags ...string) string {
		t.Helper()
		return strings.TrimSpace(proctest.Run(t, parlor(t), append([]string{"token", "--key-file", file}, flags...)...))
	}
}

// everything are the flags for a token with all rights that the console uses.
var everything = []string{"--sub", "ada", "--subscribe", "*", "--publish", "*", "--kind", "*"}

// useToken enters a token in the console.
func (b *browser) useToken(token string) {
	b.t.Helper()
	b.Write("#token", token)
	b.Click("#token-use")
}

// untilNote waits until the console shows this message about its token.
func (b *browser) untilNote(state, part string) {
	b.t.Helper()
	b.Until(`document.getElementById("token-note").dataset.state === arguments[0]`, state)
	b.UntilText("#token-note", part)
}

// wantTokenNotStored checks that the page does not store the token.
func (b *browser) wantTokenNotStored(token string) {
	b.t.Helper()
	var places string
	b.Run(&places, `return JSON.stringify([
		{...localStorage}, {...sessionStorage}, document.cookie, location.href, history.state,
		performance.getEntries().map((e) => e.name), document.documentElement.outerHTML,
		[...document.querySelectorAll("input, textarea")].map((e) => e.value),
	]);`)
	if !strings.Contains(places, "/connect?") || !strings.Contains(places, "ticket=") {
		b.t.Errorf("no stream was opened by a ticket: %s", places)
	}
	if strings.Contains(places, token) {
		b.t.Errorf("the page stores %s, want it without the token", places)
	}
}

// wantNewTickets checks that the finished streams have used at least this many tickets, each of
// them only once.
func (b *browser) wantNewTickets(least int) {
	b.t.Helper()
	var tickets []string
	b.Run(&tickets, `return performance.getEntriesByType("resource").filter((e) => e.name.includes("/connect?"))
		.map((e) => new URL(e.name).searchParams.get("ticket")).filter((ticket) => ticket);`)
	slices.Sort(tickets)
	if len(tickets) < least || len(slices.Compact(slices.Clone(tickets))) != len(tickets) {
		b.t.Errorf("the streams brought %q, want %d tickets or more, each once", tickets, least)
	}
}

func TestConsoleWithoutTokensHidesTheirForm(t *testing.T) {
	t.Parallel()
	_, b := openConsole(t)
	b.untilState("open")
	b.Until(`!document.getElementById("token-form").checkVisibility()`)
	b.wantNoErrors()
}

func TestConsoleWithToken(t *testing.T) {
	t.Parallel()
	s, b, token := openConsoleWithTokens(t)
	b.untilNote("missing", "needs a token")
	b.Write("#room", "kitchen")
	b.Click("#connect")
	b.untilState("failed")
	b.UntilText("#status", "token_missing")
	b.publishes("refused")
	b.UntilText("#publish-result", "token_missing")

	b.useToken("no token, is it?")
	b.untilNote("unusable", "This is not a token")
	b.useToken("abc.def.ghi")
	b.untilNote("refused", "(401 token_")
	b.untilState("failed")

	mine := token(everything...)
	b.useToken("Bearer " + mine)
	b.untilState("open") // the same room as before
	b.untilNote("used", "in use")
	b.publishes("welcome")
	b.untilMessages("welcome")
	b.UntilText("#rooms", "kitchen")
	b.UntilText("#code", `&token=" + token)`)
	b.UntilText("#code", `Authorization: Bearer $TOKEN`)

	// The page must use a new ticket each time it reconnects.
	s.Kill()
	b.untilState("waiting")
	s.Run()
	b.untilState("open")
	b.publishes("back")
	b.untilMessages("welcome", "back")
	b.CheckLayout("console token")

	b.Click("#token-forget")
	b.untilNote("missing", "needs a token")
	b.untilState("failed")
	b.wantNewTickets(2) // one for the stream that was killed, and one for this stream
	b.wantTokenNotStored(mine)
	b.Until(`document.querySelectorAll("#rooms li").length === 0`)
	b.Run(nil, "location.reload();")
	b.untilNote("missing", "needs a token") // the page must not remember the token
	b.wantNoErrors("401", "net::ERR_")
}

// TestConsoleTokenExpires enters a new token before the first one expires, and lets the second one
// expire.
func TestConsoleTokenExpires(t *testing.T) {
	t.Parallel()
	s, b, token := openConsoleWithTokens(t)
	b.useToken(token(append(everything, "--ttl", "20s")...))
	b.enterRoom("kitchen")
	b.untilNote("expiring", "Enter a newer one")
	b.UntilText(`#events [data-kind="token-expiring"]`, "is valid for")

	b.useToken(token(append(everything, "--ttl", "12s")...))
	b.untilNote("expiring", "expires at")
	b.publishes("in time")
	b.untilMessages("in time")
	b.untilState("failed")
	b.untilNote("refused", "expired")
	b.UntilText("#status", "The token has expired.")
	b.UntilText(`#events [data-kind="token-expired"]`, "has expired")
	b.publishes("late") // because clocks may differ, publishing is allowed for half a minute more
	b.UntilText("#publish-result", "Published to 0 clients")
	b.untilNote("refused", "expired")

	writer := token(everything...)
	s.WithToken(writer).Publish("kitchen", `{"message":"meanwhile"}`)
	b.useToken(writer)
	b.untilState("open")
	b.untilMessages("in time", "late", "meanwhile")
	b.wantNoErrors("401")
}

// TestConsoleReplaced opens two windows for a user who can have only one stream.
func TestConsoleReplaced(t *testing.T) {
	t.Parallel()
	s, older, token := openConsoleWithTokens(t, "--one-stream-per-user")
	older.useToken(token(everything...))
	older.enterRoom("kitchen")
	newer := older.newWindow()
	newer.Open(s.URL("/"))
	newer.useToken(token(everything...))
	newer.enterRoom("kitchen")
	older.untilState("failed")
	older.UntilText("#status", "Another stream of the same user")
	older.wantNoErrors("401")
}

// TestConsoleTokenGrantsLittle checks that the console shows which rights are missing, and that
// everything else works.
func TestConsoleTokenGrantsLittle(t *testing.T) {
	t.Parallel()
	_, b, token := openConsoleWithTokens(t)
	b.useToken(token("--subscribe", "kitchen"))
	b.enterRoom("kitchen")
	b.UntilText("#rooms-note", "forbidden")
	b.publishes("refused")
	b.UntilText("#publish-result", "forbidden")
	b.untilState("open")
	b.untilNote("used", "in use")
	b.wantNoErrors("401", "403")
}
