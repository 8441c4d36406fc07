package main

import (
	"fmt"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// nodeKilled publishes messages while the server is down for the tabs.
func nodeKilled(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat)
	tabs := []follower{follow(t, b, n.URL("/"), "a", "b"), follow(t, b, n.URL("/"), "a")}
	n.PublishNumbers("a", 1, 3)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 3)
	}
	n.Kill()
	for _, f := range tabs {
		f.untilState("waiting")
	}
	n.RunHidden(func(hidden *nodetest.Node) {
		hidden.PublishNumbers("a", 4, 8)
		hidden.PublishNumbers("b", 1, 2)
	})
	n.Run()
	n.PublishNumbers("a", 9, 12)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 12)
		f.untilState("open")
		f.wantNoErrors()
	}
	tabs[0].wantNumbers("b", 1, 2)
	n.WaitForStreams("a", 1)
}

// nodeFrozen freezes the server for a while. The connections stay open, but no data arrive.
func nodeFrozen(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat, "--update", "0")
	tabs := []follower{follow(t, b, n.URL("/"), "a"), follow(t, b, n.URL("/"), "a")}
	n.PublishNumbers("a", 1, 3)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 3)
	}
	n.Freeze()
	outlastFreeze(t, n, tabs)
}

// outlastFreeze freezes the server after three messages, until the tabs of room a have noticed it.
func outlastFreeze(t *testing.T, n *nodetest.Node, tabs []follower) {
	t.Helper()
	for _, f := range tabs {
		f.untilState("waiting")
	}
	n.Thaw()
	n.PublishNumbers("a", 4, 6)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 6)
		f.untilState("open")
		f.wantNoErrors()
	}
	n.WaitForStreams("a", 1)
}

// missedAndLost disconnects the tabs until messages are trimmed, and then reconnects them to a room
// that has lost its data.
func missedAndLost(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat, "--history", "2")
	tabs := []follower{follow(t, b, n.URL("/"), "a", "quiet"), follow(t, b, n.URL("/"), "a", "quiet")}
	n.PublishNumbers("a", 1, 1)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 1)
		f.tab.Until(`window.calls.some((h) => h.event === "update")`)
	}
	n.Kill()
	n.RunHidden(func(hidden *nodetest.Node) {
		hidden.PublishNumbers("a", 2, 6)
		hidden.PublishNumbers("quiet", 1, 3)
	})
	n.Run()
	for _, f := range tabs {
		f.tab.Until(`window.calls.filter((h) => h.name === "onmessage").length === 5`)
		f.wantCalls("[ongap a 2-4 ongap quiet 1-1]", "ongap", "onreset")
		f.wantCalls("[onmessage a 1 onmessage a 5 onmessage a 6 onmessage quiet 2 onmessage quiet 3]", "onmessage")
	}

	n.Kill()
	n.LoseData()
	n.Run()
	for _, f := range tabs {
		f.tab.Until(`window.calls.filter((h) => h.name === "onreset").length === 2`)
	}
	n.PublishNumbers("a", 7, 7)
	for _, f := range tabs {
		f.tab.Until(`window.calls.some((h) => h.n === 7)`)
		f.wantCalls("[ongap a 2-4 ongap quiet 1-1 onreset a onreset quiet]", "ongap", "onreset")
		f.tab.WantNoPageErrors()
	}
}

// missedFirst disconnects the tabs of an empty room, so that they miss its first messages.
func missedFirst(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--update", "0", "--history", "2")
	tabs := []follower{follow(t, b, n.URL("/"), "a"), follow(t, b, n.URL("/"), "a")}
	n.Kill()
	n.RunHidden(func(hidden *nodetest.Node) { hidden.PublishNumbers("a", 1, 6) })
	n.Run()
	for _, f := range tabs {
		f.tab.Until(`window.calls.some((h) => h.n === 6)`)
		f.wantCalls("[ongap a 1-4 onmessage a 5 onmessage a 6]", "ongap", "onreset", "onmessage")
		f.tab.WantNoPageErrors()
	}
}

// refused opens a stream that the server never allows. parlor.js must try it only once.
func refused(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat)
	f := open(t, b, n.URL("/"))
	f.connect("a,b")
	f.untilState("ended")
	f.wantCalls("[onstate ]", "onstate")
	f.tab.Run(nil, `window.handle.close(); window.calls = [];`)
	f.connect("no\ttabs")
	f.untilState("ended")
	f.tab.Run(nil, `window.calls = [];`)
	other := open(t, b, n.URL("/"))
	other.connect("a") // the shared stream has both rooms, so this tab is refused too
	other.untilState("ended")
	f.tab.Run(nil, `window.handle.close();`)
	other.tab.Run(nil, `window.handle.close();`)
	other.connect("a")
	other.untilState("open")
	n.PublishNumbers("a", 1, 1)
	other.wantNumbers("a", 1, 1)
	other.wantNoErrors()
}

// wantCalls checks the calls of these callbacks.
func (f follower) wantCalls(want string, names ...string) {
	f.t.Helper()
	var calls []string
	for _, h := range f.calls(names...) {
		switch h.Name {
		case "ongap":
			calls = append(calls, fmt.Sprintf("%s %s %d-%d", h.Name, h.Room, h.From, h.To))
		case "onmessage":
			calls = append(calls, fmt.Sprintf("%s %s %d", h.Name, h.Room, h.N))
		default:
			calls = append(calls, h.Name+" "+h.Room)
		}
	}
	if got := fmt.Sprint(calls); got != want {
		f.t.Errorf("the tab got %s, want %s", got, want)
	}
}
