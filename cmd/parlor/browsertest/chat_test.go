package browsertest

import (
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// startChat starts the chat example and returns its URL.
func startChat(t *testing.T, parlor string) string {
	t.Helper()
	path, err := buildChat()
	if err != nil {
		t.Fatal(err)
	}
	chat := proctest.Start(t, proctest.Command(t, path, "--listen", "127.0.0.1:0", "--parlor", parlor))
	return chat.WaitForOutput(`^open (\S+)\n`)
}

// enter opens the chat in the window and joins a room.
func (b *browser) enter(url, room, name string) {
	b.t.Helper()
	b.Open(url)
	b.Write("#room", room)
	b.Write("#name", name)
	b.Click("#join button")
	b.Until(`document.getElementById("state").dataset.state === "open"`)
}

func (b *browser) say(text string) {
	b.t.Helper()
	b.Write("#text", text)
	b.Click("#say button")
}

// chatText returns the messages in the window, one in each line.
func (b *browser) chatText() string {
	b.t.Helper()
	var lines []string
	b.Run(&lines, `
		const said = document.querySelectorAll("#messages li:not(.divider)");
		return [...said].map((li) => li.querySelector("b").textContent + ": " + li.querySelector("p").textContent);`)
	return strings.Join(lines, "\n")
}

// untilChat waits until the window shows exactly these messages.
func (b *browser) untilChat(lines ...string) {
	b.t.Helper()
	b.Until(`document.querySelectorAll("#messages li:not(.divider)").length >= arguments[0]`, len(lines))
	if got, want := b.chatText(), strings.Join(lines, "\n"); got != want {
		b.t.Fatalf("the chat shows\n%s\nwant\n%s", got, want)
	}
}

func TestChat(t *testing.T) {
	t.Parallel()
	ada := newBrowser(t)
	s := startServer(t, "--update", "200ms")
	url := startChat(t, s.URL(""))
	ada.enter(url, "lobby", "Ada")
	grace := ada.newWindow()
	grace.enter(url, "lobby", "Grace")
	grace.UntilText("#here", "2 here")

	grace.say("Hello, Ada")
	ada.untilChat("Grace: Hello, Ada")
	ada.say(hostile)
	grace.untilChat("Grace: Hello, Ada", "Ada: "+hostile)
	grace.showsAsText("#messages")
	grace.wantNoErrors()

	// Both users send messages while the server is down. No message may be lost or appear twice,
	// and the messages of each user must stay in order.
	s.Kill()
	grace.Until(`document.getElementById("state").dataset.state === "waiting"`)
	grace.say("Are you there?")
	grace.say("Hello?")
	grace.Until(`document.querySelectorAll("#unsent li").length === 2`)
	s.Run()
	want := []string{"Grace: Hello, Ada", "Ada: " + hostile, "Grace: Are you there?", "Grace: Hello?"}
	grace.untilChat(want...)
	grace.Until(`document.querySelectorAll("#unsent li").length === 0`)
	ada.untilChat(want...)
	ada.wantNoErrors("net::ERR_")

	// After a reload, the page must show the same messages.
	ada.Run(nil, "location.reload();")
	ada.untilChat(want...)
	ada.Click("#leave")
	s.WaitForStreams("lobby", 1)
}

// TestChatMissesMessages disconnects the page until messages are trimmed. Then it reconnects to a
// server without any messages.
func TestChatMissesMessages(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	s := startServer(t, "--history", "2")
	b.enter(startChat(t, s.URL("")), "lobby", "Ada")
	b.say("1")
	b.untilChat("Ada: 1")
	s.Kill()
	s.RunHidden(func(s *nodetest.Node) {
		for _, object := range []string{`{"message":"2"}`, `{"message":"3"}`, `{"message":"4","from":"Grace"}`} {
			s.Publish("lobby", object)
		}
	})
	s.Run()
	b.untilChat("Ada: 1", "somebody: 3", "Grace: 4")
	b.UntilText(".divider", "1 earlier message is no longer kept")

	s.Kill()
	s.LoseData()
	s.RunHidden(func(s *nodetest.Node) { publishEvent(s, "lobby", "", `{"message":"anew","from":"Grace"}`) })
	s.Run()
	b.UntilText(".divider", "The room starts again here")
	b.untilChat("Grace: anew")
	b.wantNoErrors("net::ERR_")
}

func TestChatSaysWhatIsRefused(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	s := startServer(t)
	b.enter(startChat(t, s.URL("")), "lobby", "Ada")
	b.Run(nil, `document.getElementById("text").maxLength = 100000; document.getElementById("text").value = "long".repeat(20000);`)
	b.Click("#say button")
	b.Until(`document.querySelector("#unsent .failed")?.title.includes("larger")`)
	b.say("short")
	b.untilChat("Ada: short")
	b.wantNoErrors("413")
}
