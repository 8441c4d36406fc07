package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// pages uses the pages like a person, in a real browser.
func pages(t *testing.T, program string) {
	b := chromium.Start(t)
	for _, use := range []func(*testing.T, *chromium.Browser, string){
		twoTabs, disconnecting, boundedHistory, errorsShown, sideBySide, fromAFile,
	} {
		use(t, b, program)
	}
}

func twoTabs(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--interval", "200ms")
	open := func(id string) pane {
		p := pane{tab: b.NewTab(n.URL("/"))}
		p.connect(id)
		p.untilOpen(id)
		return p
	}
	first, second, other := open("test1"), open("test1"), open("test2")
	other.untilNumbers(few)
	others := other.numbers()
	second.untilNumbers(few)
	shown := second.numbers()
	first.goesOn(shown)
	wantSameShown(t, shown, first.numbers())
	wantDifferentShown(t, shown, others)
	for _, p := range []pane{first, second, other} {
		p.tab.WantNoPageErrors()
	}
}

func disconnecting(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--interval", "100ms")
	p := pane{tab: b.NewTab(n.URL("/"))}
	p.connect("test1")
	p.untilNumbers(few)
	untilListeners(t, n, "test1", 1)
	p.press("disconnect")
	p.untilState("closed", "Not connected", "")
	untilListeners(t, n, "test1", 0)
	before := p.numbers()

	// Numbers that are sent meanwhile must not be shown.
	l := listen(t, n, "test1")
	missed := l.next()
	l.Close()
	if after := p.numbers(); !slices.Equal(after, before) {
		t.Errorf("%d numbers were shown when it was disconnected, later %d, want the same ones", len(before), len(after))
	}
	p.press("connect")
	p.goesOn(before)
	after := p.numbers()
	if !slices.Contains(after, before[0]) || slices.Contains(after, fmt.Sprint(missed.Timestamp, " ", missed.Number)) {
		t.Errorf("after %s was missed, it shows %q, and before %q, want the old numbers, and not the missed one", missed.data, after, before)
	}
	p.tab.WantNoPageErrors()
}

func boundedHistory(t *testing.T, b *chromium.Browser, program string) {
	const bound = 100
	n := nodetest.Start(t, program, "--interval", "10ms")
	p := pane{tab: b.NewTab(n.URL("/index.html"))}
	p.connect("täglich <b>")
	p.untilNumbers(bound)
	before := p.numbers()
	p.goesOn(before)
	after := p.numbers()
	if len(before) != bound || len(after) != bound || before[0] == after[0] || !slices.IsSorted(after) {
		t.Errorf("%d numbers %q, then %d %q, want the newest %d in order", len(before), before, len(after), after, bound)
	}
	p.untilOpen("täglich <b>")
	p.press("disconnect")
	p.press("clear")
	if left := p.numbers(); len(left) != 0 {
		t.Errorf("%d numbers are left, want none", len(left))
	}
	p.tab.WantNoPageErrors()
}

func errorsShown(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--interval", "200ms")
	p := pane{tab: b.NewTab(n.URL("/"))}
	for _, id := range []string{"", "   "} {
		p.connect(id)
		p.untilState("failed", "Not connected", "The server refuses the connection (400): Invalid stream ID")
	}
	p.connect("..") // browsers read it as the parent folder
	p.untilState("failed", "Not connected", "The server answers with text/html; charset=utf-8, which is not an event stream.")

	p.connect("test1")
	p.untilNumbers(few)
	before := p.numbers()
	n.Kill()
	p.untilState("waiting", "Reconnecting…", "The connection to the server is lost. The browser is trying to reconnect.")
	p.tab.CheckLayout("waiting")
	n.Run()
	p.untilOpen("test1")
	p.goesOn(before)
	newest := before[len(before)-1]
	if after := p.numbers(); !slices.Contains(after, newest) {
		t.Errorf("the page showed %q and now shows %q, want it to keep the old numbers", before, after)
	}
	p.connect("test2")
	p.untilOpen("test2")
	p.untilNumbers(1)
	if after := p.numbers(); slices.Contains(after, newest) {
		t.Error("numbers of two streams are in one history")
	}
	p.tab.WantNoPageErrors()
}

// fromAFile opens the page as a file that contains the address of a server.
func fromAFile(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--interval", "200ms")
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("page")); err != nil {
		t.Fatal(err)
	}
	index := filepath.Join(dir, "index.html")
	html, err := os.ReadFile(index)
	if err != nil {
		t.Fatal(err)
	}
	html = bytes.ReplaceAll(html, []byte("http://localhost:3000"), []byte(n.URL("")))
	if err := os.WriteFile(index, html, 0o600); err != nil {
		t.Fatal(err)
	}
	p := pane{tab: b.NewTab("file://" + index)}
	p.connect("test1")
	p.untilOpen("test1")
	p.untilNumbers(few)
	p.tab.WantNoPageErrors()
}

func sideBySide(t *testing.T, b *chromium.Browser, program string) {
	n := nodetest.Start(t, program, "--interval", "200ms")
	tab := b.NewTab(n.URL("/test-multi-client.html"))
	tab.CheckLayout("several closed")
	ids := []string{"test1", "test1", "test2", "test3"}
	panes := make([]pane, len(ids))
	shown := make([][]string, len(ids))
	tab.Click("#connect-all")
	for i, id := range ids {
		panes[i] = pane{tab: tab, index: i}
		panes[i].untilOpen(id)
	}
	for i, p := range panes {
		p.untilNumbers(2 * few)
		shown[i] = p.numbers()
	}
	tab.CheckLayout("several open")
	wantDifferentShown(t, shown[1], shown[2])
	wantDifferentShown(t, shown[2], shown[3])

	untilListeners(t, n, "test1", 2)
	panes[1].press("disconnect")
	panes[1].untilState("closed", "Not connected", "")
	untilListeners(t, n, "test1", 1)
	last := panes[1].numbers()
	panes[0].goesOn(last)
	wantSameShown(t, last, panes[0].numbers())
	tab.Click("#disconnect-all")
	for i, id := range ids {
		panes[i].untilState("closed", "Not connected", "")
		untilListeners(t, n, id, 0)
	}
	tab.WantNoPageErrors()
}
