package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// lead opens a tab in room a that gets its tickets from a function. window.asked counts the calls
// of this function.
func lead(t *testing.T, b *chromium.Browser, url, ticket string) follower {
	t.Helper()
	f := open(t, b, url)
	f.tab.Run(nil, `window.asked = 0; window.ticket = () => { window.asked++; return (`+ticket+`)(); };`)
	f.connect("a")
	f.untilState("open")
	return f
}

// wantJoined publishes more messages than the room keeps. The first tab must get all of them. When
// there are tickets again, the new tab must get messages, too.
func wantJoined(n *nodetest.Node, there, joined follower) {
	there.t.Helper()
	n.PublishNumbers("a", 1, 20)
	there.wantNumbers("a", 1, 20)
	if states := fmt.Sprint(joined.calls("onstate")); states != "[]" {
		there.t.Errorf("the new tab got the states %s, want none before it has a stream", states)
	}
	there.tab.Run(nil, `window.out = false;`)
	joined.untilState("open")
	n.PublishNumbers("a", 21, 21)
	there.wantNumbers("a", 1, 21)
	joined.wantNumbers("a", 11, 21)
	for _, f := range []follower{there, joined} {
		wantOpen(f)
		f.wantNoErrors()
	}
	n.WaitForStreams("a", 1)
}

// joinedWithoutTicket opens a tab while there are no tickets.
func joinedWithoutTicket(t *testing.T, b *chromium.Browser, program string) {
	joinWhile(t, b, program, `async () => { if (window.out) throw new Error("no ticket"); return "any"; }`, `window.asked > 2`)
}

// joinedWhileItHangs opens a tab while the request for a ticket hangs. The old stream still gets
// heartbeats.
func joinedWhileItHangs(t *testing.T, b *chromium.Browser, program string) {
	joinWhile(t, b, program, `async () => window.out ? new Promise(() => {}) : "any"`, `window.asked > 1`)
}

// joinWhile opens a tab while this function returns no ticket, and waits until it was called this
// many times.
func joinWhile(t *testing.T, b *chromium.Browser, program, ticket, asked string) {
	t.Helper()
	n := nodetest.Start(t, program, "--heartbeat", beat)
	there := lead(t, b, n.URL("/"), ticket)
	there.tab.Run(nil, `window.out = true;`)
	joined := open(t, b, n.URL("/"))
	joined.connect("a", "b")
	there.tab.Until(asked)
	wantJoined(n, there, joined)
}

// joinedInSilence opens a tab while the server is frozen. All connections stay open.
func joinedInSilence(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat, "--update", "0")
	tabs := []follower{follow(t, b, n.URL("/"), "a"), open(t, b, n.URL("/"))}
	n.PublishNumbers("a", 1, 3)
	tabs[0].wantNumbers("a", 1, 3)
	n.Freeze()
	tabs[1].connect("a", "b")
	outlastFreeze(t, n, tabs)
}

// joinedAsOneUser opens tabs where a user can have only one stream. The server ends the old stream
// when the new one opens. parlor.js must continue.
func joinedAsOneUser(t *testing.T, b *chromium.Browser, program string) {
	n := startGuarded(t, program, "--one-stream-per-user")
	var tabs []follower
	for i := range 4 {
		f := open(t, b, n.URL("/"))
		f.useToken(tokenFor(t, "ada", time.Hour))
		f.connect("a")
		f.untilState("open")
		tabs = append(tabs, f)
		n.PublishNumbers("a", i+1, i+1)
		f.wantNumbers("a", 1, i+1)
	}
	for _, f := range tabs {
		f.wantNumbers("a", 1, 4)
		wantOpen(f)
		f.wantNoErrors()
	}
	n.WaitForStreams("a", 1)
}

// wantOpen checks that the tab has got no other state.
func wantOpen(f follower) {
	f.t.Helper()
	for _, h := range f.calls("onstate") {
		if h.State != "open" {
			f.t.Errorf("the tab got the state %q, want only open", h.State)
		}
	}
}
