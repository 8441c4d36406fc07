package browsertest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestEventSourceResumesDurableStream follows a durable stream with an EventSource and a ticket while
// the server is killed. The browser reconnects by itself with the same ticket, and gets every message
// once.
func TestEventSourceResumesDurableStream(t *testing.T) {
	t.Parallel()
	s, b, token := openConsoleWithTokens(t)
	s.Token = token(everything...)
	path := "/v1/stream/chats/42"
	send := func(n *nodetest.Node, method, body string) {
		t.Helper()
		if _, err := n.Ask(method, path, "", body); err != nil {
			t.Fatal(err)
		}
	}
	send(s, http.MethodPut, `[1]`)
	var got struct{ Ticket string }
	s.Post("/ticket?stream=chats/42", "", &got)
	b.listen(path+"?offset=-1&live=sse&ticket="+got.Ticket, "data", "control")
	b.events("data", 1)
	send(s, http.MethodPost, `2`)
	b.events("control", 2)
	s.Kill()
	s.RunHidden(func(s *nodetest.Node) { send(s, http.MethodPost, `[3,4]`) })
	s.Run()
	b.events("data", 3)
	send(s, http.MethodPost, `{"n":5}`)
	var data []string
	for _, e := range b.events("data", 4) {
		data = append(data, e.Data)
	}
	if want := `[1] [2] [3,4] [{"n":5}]`; strings.Join(data, " ") != want {
		t.Errorf("the page got %s, want %s", data, want)
	}
	for _, e := range b.events("control", 4) {
		if e.ID == "" || !strings.Contains(e.Data, fmt.Sprintf(`"streamNextOffset":%q`, e.ID)) {
			t.Errorf("the id of %s is %q, want the offset", e.Data, e.ID)
		}
	}
	b.wantNoErrors("401", "net::ERR_")
}
