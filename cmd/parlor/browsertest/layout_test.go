package browsertest

import (
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestConsoleLayout shows long names, long words and many rows in the console. Run it with
// -artifacts to get the screenshots.
func TestConsoleLayout(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t, "--update", "500ms")
	b.CheckLayout("console fresh")
	long := strings.Repeat("long-name.", 12)
	s.Publish("kitchen", `{"message":"Hello World"}`)
	publishEvent(s, "kitchen", "order", `{"message":"Soup for table four, please; it is hot.","data":{"table":4,"items":["soup","bread"]}}`)
	s.Publish("kitchen", `{"price":12.50,"big":12345678901234567890}`)
	publishEvent(s, "kitchen", strings.Repeat("event-name.", 5), `{"message":"`+strings.Repeat("word", 100)+`"}`)
	s.Publish("kitchen", `{"message":"`+strings.Repeat("Many words, over several lines. ", 12)+`","urgent":true}`)
	s.Publish(long, `{"message":"two\nlines"}`)
	b.enterRoom(long)
	b.UntilText("#events", "two\nlines")
	b.CheckLayout("console long name")
	b.enterRoom("kitchen")
	b.UntilText("#events", "Many words")
	b.Click("#publish")
	b.UntilText("#publish-result", "Published to ")
	b.CheckLayout("console open")
	b.Click("#details")
	b.UntilText(`#events [data-kind="quiet"]`, "×2")
	b.CheckLayout("console details")
	s.Kill()
	b.untilState("waiting")
	b.Click("#publish")
	b.UntilText("#publish-result", "Publish it again")
	b.CheckLayout("console waiting")
	s.RunHidden(func(s *nodetest.Node) {
		for range 14 {
			s.Publish("kitchen", `{"message":"missed"}`)
		}
	})
	s.Run()
	b.Until(`document.querySelector('#events [data-kind="gap"]')`)
	b.CheckLayout("console back")
	b.Run(nil, `document.querySelector('#events [data-kind="gap"]').scrollIntoView({ block: "center" });`)
	b.CheckLayout("console gap")
}

func TestChatLayout(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	s := startServer(t)
	b.Open(startChat(t, s.URL("")))
	b.CheckLayout("chat door")
	b.Write("#room", "lobby")
	b.Write("#name", "Ada")
	b.Click("#join button")
	b.Until(`document.getElementById("state").dataset.state === "open"`)
	for _, object := range []string{
		`{"message":"Hello, Ada","from":"Grace"}`, `{"message":"Hello, Grace. How is the compiler?","from":"Ada"}`,
		`{"message":"` + strings.Repeat("It compiles, most of the time. ", 8) + `","from":"Grace"}`,
		`{"message":"` + strings.Repeat("wow", 60) + `","from":"` + strings.Repeat("Longname", 5) + `"}`,
	} {
		s.Publish("lobby", object)
	}
	b.UntilText("#messages", "wow")
	b.UntilText("#here", "1 here")
	b.CheckLayout("chat open")
	s.Kill()
	b.Until(`document.getElementById("state").dataset.state === "waiting"`)
	b.say("Still there?")
	b.CheckLayout("chat waiting")
}
