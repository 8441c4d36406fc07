package e2e_test

import (
	"bufio"
	"bytes"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestLargestMessage checks that a bufio.Scanner, which many Go clients use, can read the largest
// message: its limit is 64 KiB for an event. A message with one more byte must be refused.
func TestLargestMessage(t *testing.T) {
	t.Parallel()
	const most = 65_000
	room, event := strings.Repeat("r", 128), strings.Repeat("e", 64)
	largest := `{"t":"` + strings.Repeat("x", most-8) + `"}`
	s := start(t)
	streams := map[string]*http.Response{}
	for _, format := range []string{"named", "plain", "tagged"} {
		answer, err := s.HTTP.Get(s.URL("/connect?room=" + room + "&format=" + format))
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		streams[format] = answer
	}
	query := "room=" + room + "&event=" + event
	var refused *nodetest.Refusal
	if _, err := s.TryPublish(query, "", strings.Replace(largest, "x", "xx", 1)); !errors.As(err, &refused) || refused.Code != "message_too_large" {
		t.Errorf("%d bytes: %v, want message_too_large", most+1, err)
	}
	if _, err := s.TryPublish(query, "", largest); err != nil {
		t.Fatalf("publish %d bytes: got %v, want it to be accepted", most, err)
	}
	for format, st := range streams {
		events := bufio.NewScanner(st.Body)
		events.Split(wholeEvents)
		for events.Scan() && !bytes.Contains(events.Bytes(), []byte("xxx")) {
		}
		if size := len(events.Bytes()); events.Err() != nil || size < most {
			t.Errorf("%s: read an event of %d bytes, %v, want at least %d", format, size, events.Err(), most)
		}
	}
}

// TestMaxMessage checks that --max-message lets messages of 64 KiB in, and that they are still there
// after a restart with a lower limit.
func TestMaxMessage(t *testing.T) {
	t.Parallel()
	sized := func(n int) string { return `{"t":"` + strings.Repeat("x", n-8) + `"}` }
	s := start(t, "--max-message", "64KiB")
	live := s.Open("/connect?room=a")
	sent := s.Publish("a", sized(64<<10))
	live.Want(sent)
	s.Kill()
	setFlag(s, "--max-message", "2000")
	s.Run()
	s.Open("/connect?room=a").Want(sent)
	var refused *nodetest.Refusal
	if _, err := s.TryPublish("room=a", "", sized(2001)); !errors.As(err, &refused) || !strings.Contains(refused.Text, "at most 2000 bytes") {
		t.Errorf("2001 bytes: got %v, want an error that names the limit", err)
	}
}

// wholeEvents is a bufio.SplitFunc for events, which end with a blank line.
func wholeEvents(data []byte, _ bool) (advance int, token []byte, err error) {
	if i := bytes.Index(data, []byte("\n\n")); i >= 0 {
		return i + 2, data[:i], nil
	}
	return 0, nil, nil
}
