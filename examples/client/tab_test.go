package main

import (
	"fmt"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
)

// beat is the servers' heartbeat in these tests. It is the shortest possible one.
const beat = "1s"

// follower is a tab that uses parlor.js and records all calls of its callbacks.
type follower struct {
	t   *testing.T
	tab *chromium.Tab
}

// call is a call of a callback.
type call struct {
	Name  string // of the callback
	Room  string
	Event string
	State string
	From  int
	To    int
	N     int // of a message
}

// connectScript connects to rooms and records each call. Tests can set window.ticket and window.url
// before.
const connectScript = `
const [rooms, heartbeat] = arguments;
return import("/parlor.js").then(({ connect }) => {
	window.calls ??= [];
	const note = (name) => (m) => window.calls.push(typeof m === "string"
		? { name, state: m }
		: { name, room: m.room, event: m.event, from: m.from, to: m.to, n: m.data?.n });
	const on = Object.fromEntries(["onmessage", "onevent", "ongap", "onreset", "onstate"].map((name) => [name, note(name)]));
	window.handle = connect({ url: window.url ?? "/connect", rooms, heartbeat, ticket: window.ticket, ...on });
});`

// open shows the page in a new tab, which is not connected yet.
func open(t *testing.T, b *chromium.Browser, url string) follower {
	t.Helper()
	return follower{t, b.NewTab(url)}
}

// follow opens a tab with these rooms, and waits until its stream is open.
func follow(t *testing.T, b *chromium.Browser, url string, rooms ...string) follower {
	t.Helper()
	f := open(t, b, url)
	f.connect(rooms...)
	f.untilState("open")
	return f
}

func (f follower) connect(rooms ...string) {
	f.t.Helper()
	f.tab.Run(nil, connectScript, rooms, 1000)
}

// calls returns all calls of these callbacks so far.
func (f follower) calls(names ...string) []call {
	f.t.Helper()
	var all []call
	f.tab.Run(&all, "return window.calls;")
	return slices.DeleteFunc(all, func(h call) bool { return !slices.Contains(names, h.Name) })
}

// untilState waits until this is the latest state of the tab.
func (f follower) untilState(state string) {
	f.t.Helper()
	f.tab.Until(`window.calls.findLast((h) => h.name === "onstate")?.state === arguments[0]`, state)
}

// wantNumbers waits until the tab has the messages from first to last of a room. They must be
// complete, in order and without duplicates.
func (f follower) wantNumbers(room string, first, last int) {
	f.t.Helper()
	f.tab.Until(`window.calls.some((h) => h.name === "onmessage" && h.room === arguments[0] && h.n === arguments[1])`, room, last)
	var got []int
	for _, h := range f.calls("onmessage") {
		if h.Room == room {
			got = append(got, h.N)
		}
	}
	var want []int
	for n := first; n <= last; n++ {
		want = append(want, n)
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("messages of %s: got %v, want %d to %d", room, got, first, last)
	}
}

// wantNoErrors checks that the tab has missed nothing, and that its page has no errors.
func (f follower) wantNoErrors() {
	f.t.Helper()
	if bad := f.calls("ongap", "onreset"); len(bad) > 0 {
		f.t.Errorf("the tab got %+v, want no gap and no reset", bad)
	}
	f.tab.WantNoPageErrors()
}

// leads reports whether the tab is the leader.
func (f follower) leads() bool {
	f.t.Helper()
	var leads bool
	f.tab.Run(&leads, `return navigator.locks.request("me" + Math.random(), async ({ name }) => {
		const { held } = await navigator.locks.query();
		const me = held.find((l) => l.name === name).clientId;
		return held.some((l) => l.clientId === me && l.name.endsWith("heartbeat=event"));
	});`)
	return leads
}

// leader waits until one of the tabs is the leader, and returns it and the others.
func leader(t *testing.T, tabs []follower) (follower, []follower) {
	t.Helper()
	at := -1
	wait.Eventually(t, "one of the tabs leads", func() error {
		if at = slices.IndexFunc(tabs, follower.leads); at < 0 {
			return fmt.Errorf("none of %d", len(tabs))
		}
		return nil
	})
	return tabs[at], slices.Delete(slices.Clone(tabs), at, at+1)
}
