package browsertest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// openConsole opens the console of a new server in a new browser.
func openConsole(t *testing.T, flags ...string) (*nodetest.Node, *browser) {
	t.Helper()
	b := newBrowser(t)
	s := startServer(t, flags...)
	b.Open(s.URL("/"))
	return s, b
}

// enterRoom opens another room in the console.
func (b *browser) enterRoom(room string) {
	b.t.Helper()
	b.Write("#room", room)
	b.Click("#connect")
	b.untilState("open")
}

// untilState waits until the console shows this state of the connection.
func (b *browser) untilState(state string) {
	b.t.Helper()
	b.Until(`document.getElementById("status").dataset.state === arguments[0]`, state)
}

// publishes publishes a message with the console's form.
func (b *browser) publishes(text string) {
	b.t.Helper()
	b.Write("#publish-body", text)
	b.Click("#publish")
}

// untilMessages waits until the console shows these messages, the oldest first.
func (b *browser) untilMessages(want ...string) {
	b.t.Helper()
	wait.Eventually(b.t, fmt.Sprintf("the console shows %q", want), func() error {
		var texts []string
		b.Run(&texts, `
			const rows = document.querySelectorAll('#events [data-kind="message"]');
			return [...rows].reverse().map((row) => row.querySelector(".nice").textContent);`)
		if strings.Join(texts, "|") != strings.Join(want, "|") {
			return fmt.Errorf("%q", texts)
		}
		return nil
	})
}

// TestConsoleFirstClick does what a new user does first.
func TestConsoleFirstClick(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	b.untilState("open")
	b.Click("#publish")
	b.untilMessages("Hello World")
	b.UntilText("#publish-result", "Published to 1 client")
	b.UntilText("#rooms", "lobby")
	for _, line := range []string{
		`new EventSource("` + s.URL("/connect?room=lobby") + `")`, "curl -N '" + s.URL("/connect?room=lobby") + "'", "curl '" + s.URL("/broadcast?room=lobby") + "'",
	} {
		b.UntilText("#code", line)
	}

	b.enterRoom("kitchen")
	b.Write("#publish-event", "order")
	b.publishes(`{"message":"Soup for table four","seats":[1,2]}`)
	b.untilMessages("Soup for table four")
	b.UntilText("#events", `order`)
	b.UntilText("#events", `{"seats":[1,2]}`)
	b.UntilText("#code", `addEventListener("order"`)
	b.Run(nil, "location.reload();")
	b.untilMessages("Soup for table four")
	b.Run(nil, "history.back();")
	b.untilMessages("Hello World")
	b.wantNoErrors()
}

// TestConsoleAsksBeforeItChangesJSON enters text that looks like JSON but is not an object.
func TestConsoleAsksBeforeItChangesJSON(t *testing.T) {
	t.Parallel()
	_, b := openConsole(t)
	b.untilState("open")
	for _, text := range []string{`{"n":1,}`, `{'n':1}`, `{“n”:1}`, `'{"n":1}'`, `[{"n":1}]`, `{"n":1}{"n":2}`} {
		b.publishes(text)
		b.UntilText("#publish-result", "JSON")
	}
	b.Click("#publish-text")
	b.UntilText("#publish-result", "Published")
	b.Write("#publish-body", "{\"n\":12345678901234567890}\n") // Enter publishes
	b.untilMessages(`{"n":1}{"n":2}`, `{"n":12345678901234567890}`)
	b.publishes("12 o'clock")
	b.untilMessages(`{"n":1}{"n":2}`, `{"n":12345678901234567890}`, "12 o'clock")
	b.wantNoErrors()
}

// TestConsoleKinds uses a program with its own kind of rooms.
func TestConsoleKinds(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	counter := nodetest.Start(t, proctest.Build(t, "../../../examples/counter"))
	counter.Post("/rooms/visits/fetch/increment?kind=counter", "", nil)
	b.Open(counter.URL("/"))
	b.untilMessages(`{"value":1}`)
	b.publishes("Hello")
	b.untilMessages(`{"value":1}`, "Hello")
	b.UntilText("#rooms", "visitscounter")
	b.UntilText("#code", counter.URL("/connect?room=visits&kind=counter"))
	b.Run(nil, `document.getElementById("kind").value = "room";`)
	b.enterRoom("visits")
	b.untilMessages()
	b.wantNoErrors()
}

func TestConsoleCountsConnections(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t, "--update", "200ms")
	b.UntilText("#connections", "1 client")
	other := s.Open("/connect?room=lobby")
	b.UntilText("#connections", "2 clients")
	other.Close()
	b.UntilText("#connections", "1 client")
	b.wantNoErrors()
}

func TestConsoleReconnects(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	b.untilState("open")
	say := func(s *nodetest.Node, from, to int) {
		for n := from; n <= to; n++ {
			s.Publish("lobby", fmt.Sprintf(`{"message":"%d"}`, n))
		}
	}
	say(s, 1, 1)
	b.untilMessages("1")
	s.Kill()
	b.untilState("waiting")
	b.UntilText("#status", "Connection lost. Trying again in")
	s.RunHidden(func(s *nodetest.Node) { say(s, 2, 3) })
	s.Run()
	b.untilMessages("1", "2", "3")

	b.Click("#disconnect")
	b.untilState("idle")
	s.WaitForStreams("lobby", 0)
	say(s, 4, 16)
	b.Click("#disconnect") // the button says "Connect" now
	b.UntilText(`#events [data-kind="gap"]`, "3 messages missing here")
	b.untilMessages(strings.Fields("1 2 3 7 8 9 10 11 12 13 14 15 16")...)
	b.wantNoErrors("net::ERR_")
}

// TestConsoleRoomText checks that the console opens a room for a text that is not a valid name.
func TestConsoleRoomText(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	b.Write("#room", "Team 7/Café")
	b.Click("#connect")
	s.WaitForStreams("Team~207~2FCaf~C3~A9", 1)
	b.wantNoErrors()
}

// TestConsoleSaysWhatIsRefused checks that the console shows errors of the server.
func TestConsoleSaysWhatIsRefused(t *testing.T) {
	t.Parallel()
	_, b := openConsole(t)
	b.untilState("open")
	b.Write("#publish-event", "gap")
	b.Click("#publish")
	b.UntilText("#publish-result", "reserved_event")
	b.Write("#room", "a,b")
	b.Click("#connect")
	b.untilState("failed")
	b.UntilText("#status", "has the name of one room")
	b.wantNoErrors(fmt.Sprint(http.StatusBadRequest))
}
