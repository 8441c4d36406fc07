package browsertest

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// openStream opens a durable stream in the console.
func (b *browser) openStream(path string) {
	b.t.Helper()
	b.Run(nil, `document.getElementById("kind").value = "durable.stream";`)
	b.Write("#room", path)
	b.Click("#connect")
}

// untilData waits until the console shows this of a durable stream: its messages, the newest first, or
// its text.
func (b *browser) untilData(want ...string) {
	b.t.Helper()
	b.Until(`[...document.querySelectorAll('#events :is([data-kind="data"] .nice, [data-kind="text"] pre)')].map((el) => el.textContent).join("|") === arguments[0]`,
		strings.Join(want, "|"))
}

// TestConsoleDurableStream creates a stream in the console, follows it while the server is killed, and
// opens one of text until it is closed.
func TestConsoleDurableStream(t *testing.T) {
	t.Parallel()
	s, b, token := openConsoleWithTokens(t)
	s.Token = token(everything...)
	send := func(s *nodetest.Node, method, path, contentType, body string, closing bool) {
		t.Helper()
		header := http.Header{"Content-Type": {contentType}, "Stream-Closed": {strconv.FormatBool(closing)}}
		if a, err := s.Send(t.Context(), method, "/v1/stream/"+path, header, []byte(body)); err != nil || a.Status >= 300 {
			t.Fatalf("%s %s: got %v, %v, want success", method, path, a, err)
		}
	}
	b.untilNote("missing", "needs a token")
	b.useToken(s.Token)
	b.openStream("chats/42")
	b.untilState("missing")
	b.publishes("Hello World")
	b.UntilText("#publish-result", "Appended")
	b.untilData("Hello World")
	send(s, http.MethodPost, "chats/42", "application/json", `[{"message":"two","n":12345678901234567890},3]`, false)
	b.untilData("3", "two", `{"n":12345678901234567890}`, "Hello World")
	b.UntilText("#connections", "application/json, 71 bytes")
	b.UntilText("#code", s.URL("/v1/stream/chats/42?offset=-1&live=sse"))
	b.CheckLayout("console durable stream")

	s.Kill()
	b.untilState("waiting")
	s.RunHidden(func(s *nodetest.Node) { send(s, http.MethodPost, "chats/42", "application/json", `"missed"`, false) })
	s.Run()
	b.untilData(`"missed"`, "3", "two", `{"n":12345678901234567890}`, "Hello World")

	send(s, http.MethodPut, "jobs/7", "text/plain", "one\n", false)
	b.openStream("jobs/7")
	b.untilData("one\n")
	b.publishes(`{"two`) // this is text, not JSON
	b.untilData("one\n" + `{"two`)
	b.UntilText("#streams", "chats/42jobs/7")
	b.CheckLayout("console durable text")
	send(s, http.MethodPost, "jobs/7", "text/plain", "", true)
	b.untilState("closed")
	b.publishes("late")
	b.UntilText("#publish-result", "The stream is closed")
	b.Run(nil, "history.back();")
	b.untilData(`"missed"`, "3", "two", `{"n":12345678901234567890}`, "Hello World")
	send(s, http.MethodPut, "bytes", "application/octet-stream", "ü🎉", false)
	b.Write("#prefix", "by")
	b.Until(`document.getElementById("streams").textContent === "bytes"`)
	b.Click("#streams a")
	b.untilData("ü🎉")
	b.openStream("it's") // a command with this URL is copied to a shell
	b.UntilText("#code", "/v1/stream/it%27s'")
	b.wantNoErrors("401", "404", "409", "net::ERR_")
}
