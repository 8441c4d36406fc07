package browsertest

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// listenScript opens an EventSource and records its events.
const listenScript = `
const [url, names] = arguments;
window.got = [];
window.states = [];
window.source = new EventSource(url);
for (const name of names) {
  source.addEventListener(name, (e) => got.push({ event: e.type, id: e.lastEventId, data: e.data }));
}
source.onopen = () => states.push("open after " + got.length);
source.onerror = () => states.push(source.readyState === EventSource.CLOSED ? "closed" : "lost");
`

// event is an event in the page.
type event struct{ Event, ID, Data string }

// listen opens an EventSource for these events.
func (b *browser) listen(url string, names ...string) {
	b.t.Helper()
	b.Run(nil, listenScript, url, names)
}

// events waits until the page has n events with this name, and returns all of them.
func (b *browser) events(name string, n int) []event {
	b.t.Helper()
	var events []event
	wait.Until(b.t, fmt.Sprintf("%d events %s", n, name), func() bool {
		b.t.Helper()
		b.Run(&events, `return window.got.filter((e) => e.event === arguments[0]);`, name)
		return len(events) >= n
	})
	return events
}

// untilStates waits until the EventSource has changed its state n times, and returns the states:
// open, lost or closed.
func (b *browser) untilStates(n int) []string {
	b.t.Helper()
	b.Until(`window.states.length >= arguments[0]`, n)
	var states []string
	b.Run(&states, "return window.states;")
	return states
}

// numbers returns the numbers in the events of PublishNumbers, and checks that their ids rise.
func (b *browser) numbers(events []event) string {
	b.t.Helper()
	var out []string
	var lastEpoch, lastSeq uint64
	for _, e := range events {
		var data struct{ N int }
		if err := json.Unmarshal([]byte(e.Data), &data); err != nil {
			b.t.Fatalf("%+v: %v", e, err)
		}
		out = append(out, fmt.Sprint(data.N))
		var epoch, seq uint64
		if _, err := fmt.Sscanf(e.ID, "%d-%d", &epoch, &seq); err != nil || epoch < lastEpoch || seq <= lastSeq {
			b.t.Errorf("id %q follows %d-%d, want a higher one", e.ID, lastEpoch, lastSeq)
		}
		lastEpoch, lastSeq = epoch, seq
	}
	return strings.Join(out, " ")
}

// wantNumbers waits for the last number, and checks that the page has all from first to last, in
// order and without duplicates.
func (b *browser) wantNumbers(name string, first, last int) []event {
	b.t.Helper()
	var want []string
	for n := first; n <= last; n++ {
		want = append(want, fmt.Sprint(n))
	}
	events := b.events(name, len(want))
	if got := b.numbers(events); got != strings.Join(want, " ") {
		b.t.Fatalf("%s: got %s, want %s", name, got, strings.Join(want, " "))
	}
	return events
}
