package main

import (
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// eightTabs opens more tabs than a browser opens connections to a server, while messages are
// published.
func eightTabs(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat)
	n.PublishNumbers("a", 1, 3)
	var tabs []follower
	for i := range 8 {
		tabs = append(tabs, follow(t, b, n.URL("/"), "a"))
		tabs[i].wantNumbers("a", 1, 3+i)
		n.PublishNumbers("a", 4+i, 4+i)
	}
	n.WaitForStreams("a", 1)
	n.PublishNumbers("a", 12, 60)
	for i, f := range tabs {
		f.wantNumbers("a", max(1, 4+i-10), 60)
		f.wantNoErrors()
	}
	n.WaitForStreams("a", 1)
}

// differentRooms checks that the stream has the rooms of all tabs, and loses those whose last tab
// is closed.
func differentRooms(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat)
	n.PublishNumbers("b", 1, 3)
	ab := follow(t, b, n.URL("/"), "a", "b")
	bc := follow(t, b, n.URL("/"), "b", "c")
	n.PublishNumbers("a", 1, 3)
	n.PublishNumbers("b", 4, 6)
	n.PublishNumbers("c", 1, 3)
	ab.wantNumbers("a", 1, 3)
	bc.wantNumbers("c", 1, 3)
	d := follow(t, b, n.URL("/"), "d")
	n.PublishNumbers("d", 1, 1)
	n.PublishNumbers("b", 7, 9)
	d.wantNumbers("d", 1, 1)
	for _, f := range []follower{ab, bc} {
		f.wantNumbers("b", 1, 9)
		f.wantNoErrors()
	}
	for _, room := range []string{"a", "b", "c", "d"} {
		n.WaitForStreams(room, 1)
	}
	for _, h := range d.calls("onmessage", "onevent") {
		if h.Room != "d" && h.Room != "" {
			t.Errorf("the tab that follows d got %+v, want no other room", h)
		}
	}

	bc.tab.Close()
	e := follow(t, b, n.URL("/"), "e")
	n.WaitForStreams("c", 0)
	n.PublishNumbers("a", 4, 4)
	ab.wantNumbers("a", 1, 4)
	e.wantNoErrors()

	ab.tab.Run(nil, "window.handle.close();")
	n.WaitForStreams("d", 1)
	n.PublishNumbers("a", 5, 5)
	n.PublishNumbers("d", 2, 2)
	d.wantNumbers("d", 1, 2)
	ab.wantNumbers("a", 1, 4)
}

// closedAtOnce closes a connection before the tab has its locks, and connects again.
func closedAtOnce(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat)
	f := open(t, b, n.URL("/"))
	f.tab.Run(nil, `return import("/parlor.js").then(({ connect }) => connect({ url: "/connect", rooms: ["a"] }).close());`)
	f.connect("a")
	f.untilState("open")
	n.PublishNumbers("a", 1, 3)
	f.wantNumbers("a", 1, 3)
	f.wantNoErrors()
	n.WaitForStreams("a", 1)
}

// fragment connects with a URL that has a fragment. The server must not get the fragment.
func fragment(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat)
	f := open(t, b, n.URL("/"))
	f.tab.Run(nil, `window.url = "/connect#top";`)
	f.connect("a")
	f.untilState("open")
	n.WaitForStreams("a", 1)
	n.PublishNumbers("a", 1, 3)
	f.wantNumbers("a", 1, 3)
	f.wantNoErrors()
}

// leaderClosed closes the leader several times while messages are published.
func leaderClosed(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat)
	var tabs []follower
	for range 4 {
		tabs = append(tabs, follow(t, b, n.URL("/"), "a"))
	}
	at := 1
	for len(tabs) > 1 {
		lead, others := leader(t, tabs)
		n.PublishNumbers("a", at, at+2)
		lead.tab.Close()
		n.PublishNumbers("a", at+3, at+5)
		for _, f := range others {
			f.wantNumbers("a", 1, at+5)
			f.wantNoErrors()
		}
		at += 6
		tabs = others
	}
	n.WaitForStreams("a", 1)
}

// leaderFrozen freezes the leader, like browsers do with background tabs. Another tab becomes the
// leader. The frozen one then continues as a normal tab.
func leaderFrozen(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", beat, "--update", "0")
	tabs := []follower{follow(t, b, n.URL("/"), "a"), follow(t, b, n.URL("/"), "a")}
	lead, others := leader(t, tabs)
	n.PublishNumbers("a", 1, 3)
	lead.wantNumbers("a", 1, 3)
	lead.tab.Freeze()
	n.PublishNumbers("a", 4, 6)
	others[0].wantNumbers("a", 1, 6)
	lead.tab.Thaw()
	n.PublishNumbers("a", 7, 9)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 9)
		f.wantNoErrors()
	}
	n.WaitForStreams("a", 1)
}

// leaderLeaves opens another page in the tab of the leader. The browser keeps the old page frozen,
// and another tab becomes the leader at once. When the user returns, no message is missing.
func leaderLeaves(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--heartbeat", "1m") // so that no heartbeat timeout changes the leader
	tabs := []follower{follow(t, b, n.URL("/"), "a"), follow(t, b, n.URL("/"), "a")}
	lead, others := leader(t, tabs)
	n.PublishNumbers("a", 1, 3)
	lead.wantNumbers("a", 1, 3)
	lead.tab.Open(n.URL("/health"))
	n.PublishNumbers("a", 4, 6)
	others[0].wantNumbers("a", 1, 6)
	n.WaitForStreams("a", 1)
	lead.tab.Run(nil, "history.back();")
	lead.tab.Until(`window.calls`)
	n.PublishNumbers("a", 7, 9)
	for _, f := range tabs {
		f.wantNumbers("a", 1, 9)
		f.wantNoErrors()
	}
	n.WaitForStreams("a", 1)
}

// alone runs a script that disables sharing, as some browsers do. Each tab must have its own
// stream.
func alone(script string) func(*testing.T, *chromium.Browser, string) {
	return func(t *testing.T, b *chromium.Browser, program string) {
		n := nodetest.Start(t, program, "--heartbeat", beat)
		var tabs []follower
		for range 2 {
			f := open(t, b, n.URL("/"))
			f.tab.Run(nil, script)
			f.connect("a", "b")
			f.untilState("open")
			tabs = append(tabs, f)
		}
		n.WaitForStreams("a", 2)
		n.PublishNumbers("a", 1, 3)
		n.PublishNumbers("b", 1, 3)
		n.Kill()
		n.Run()
		n.PublishNumbers("a", 4, 6)
		for _, f := range tabs {
			f.wantNumbers("a", 1, 6)
			f.wantNumbers("b", 1, 3)
			f.wantNoErrors()
		}
		tabs[0].tab.Run(nil, "window.handle.close();")
		n.WaitForStreams("a", 1)
	}
}
