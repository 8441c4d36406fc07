package browsertest

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestEventSourceByName(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t, "--update", "200ms")
	b.listen("/connect?room=a", "message", "update", "broadcast", "order")
	if states := b.untilStates(1); states[0] != "open after 0" {
		t.Errorf("the first state is %q, want open before any event", states[0])
	}
	if got := b.events("message", 1); got[0].Data != "Connected to SSE stream" {
		t.Errorf("the first event is %+v, want the greeting", got[0])
	}
	var update struct {
		Timestamp       string
		ConnectionCount int
		DurableObjectID string
	}
	if err := json.Unmarshal([]byte(b.events("update", 1)[0].Data), &update); err != nil {
		t.Fatal(err)
	}
	if update.ConnectionCount != 1 || len(update.DurableObjectID) != 64 || !strings.HasSuffix(update.Timestamp, "Z") {
		t.Errorf("the first update is %+v, want one connection, an object id and a time in UTC", update)
	}
	id := publishEvent(s, "a", "", `{"message":"Hello\nWorld ü","timestamp":"now"}`)
	want := event{Event: "broadcast", ID: id, Data: `{"message":"Hello\nWorld ü","timestamp":"now"}`}
	if got := b.events("broadcast", 1); got[0] != want {
		t.Errorf("got %+v, want %+v", got[0], want)
	}
	id = publishEvent(s, "a", "order", `{"n":1}`)
	if got := b.events("order", 1); got[0].ID != id {
		t.Errorf("got %+v, want id %s", got[0], id)
	}
	b.wantNoErrors()
}

// TestEventSourceOnMessage uses only onmessage, and parses each message as JSON.
func TestEventSourceOnMessage(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	s.PublishNumbers("global", 1, 2)
	b.listen("/events", "message")
	b.wantNumbers("message", 1, 2)
	s.PublishNumbers("global", 3, 4)
	b.wantNumbers("message", 1, 4)
	b.wantNoErrors()
}

func TestEventSourceGetsHeartbeats(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t, "--update", "0", "--heartbeat", "1s")
	id := publishEvent(s, "a", "", `{"n":1}`)
	b.listen("/connect?room=a&heartbeat=event", "heartbeat")
	if got := b.events("heartbeat", 2); got[1].ID != id {
		t.Errorf("heartbeat %+v, want it to keep the id %s", got[1], id)
	}
	b.wantNoErrors()
}
