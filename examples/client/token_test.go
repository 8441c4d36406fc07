package main

import (
	"fmt"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
)

// watchTimers stores the active timers in window.timers.
const watchTimers = `
window.timers = new Set();
const set = setTimeout, clear = clearTimeout;
window.setTimeout = (run, ...more) => {
	const id = set((...args) => {
		window.timers.delete(id);
		run(...args);
	}, ...more);
	window.timers.add(id);
	return id;
};
window.clearTimeout = (id) => {
	window.timers.delete(id);
	clear(id);
};`

// tokens lets the token of a stream expire. parlor.js must open a new stream with the next token.
// Then another stream of the same user replaces it, and parlor.js must stop.
func tokens(t *testing.T, b *chromium.Browser, program string) {
	n := startGuarded(t, program, "--update", "0", "--one-stream-per-user")
	f := open(t, b, n.URL("/"))
	f.tab.Run(nil, watchTimers)
	f.useToken(tokenFor(t, "ada", 10*time.Second))
	f.connect("a")
	f.tab.Until(`window.calls.some((h) => h.event === "token-expiring")`)
	n.PublishNumbers("a", 1, 1)
	f.useToken(tokenFor(t, "ada", time.Hour))
	f.tab.Until(`window.calls.some((h) => h.event === "token-expired")`)
	n.PublishNumbers("a", 2, 2)
	f.untilState("open")
	f.wantNumbers("a", 1, 2)
	n.WaitForStreams("a", 1)

	n.Token = tokenFor(t, "ada", time.Hour)
	n.Record("/connect?room=a")
	f.untilState("ended")
	f.tab.Run(nil, `return fetch("/demo.css");`) // the stream's end is noticed meanwhile
	f.tab.Until(`window.timers.size === 0`)      // so nothing can open another
	n.WaitForStreams("a", 1)
	var calls []string
	for _, h := range f.calls("onevent", "onstate") {
		if h.Event != "heartbeat" {
			calls = append(calls, h.Event+h.State)
		}
	}
	if got, want := fmt.Sprint(calls), "[open token-expiring token-expired waiting open replaced ended]"; got != want {
		t.Errorf("the tab got %s, want %s", got, want)
	}
	f.wantNoErrors()
}
