package browsertest

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestEventSourceSurvives stops and kills the server, and starts it again. The browser reconnects
// by itself, and gets exactly the missing messages.
func TestEventSourceSurvives(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*nodetest.Node){
		"kill": (*nodetest.Node).Kill,
		"stop": (*nodetest.Node).End,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, b := openConsole(t)
			b.listen("/connect?room=a", "broadcast", "gap", "reset")
			b.untilStates(1)
			s.PublishNumbers("a", 1, 3)
			b.wantNumbers("broadcast", 1, 3)
			end(s)
			s.RunHidden(func(s *nodetest.Node) { s.PublishNumbers("a", 4, 9) })
			s.Run()
			b.wantNumbers("broadcast", 1, 9)
			s.PublishNumbers("a", 10, 11)
			b.wantNumbers("broadcast", 1, 11)
			b.wantNoEvents("gap", "reset")
			b.wantNoErrors("net::ERR_")
		})
	}
}

// TestEventSourceSurvivesBeforeAnything restarts the server before the room has a message. The
// browser only has the initial event id.
func TestEventSourceSurvivesBeforeAnything(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	b.listen("/connect?room=a", "broadcast", "gap", "reset")
	b.untilStates(1)
	s.Kill()
	s.RunHidden(func(s *nodetest.Node) { s.PublishNumbers("a", 1, 3) })
	s.Run()
	b.wantNumbers("broadcast", 1, 3)
	b.wantNoErrors("net::ERR_")
}

func TestEventSourceSurvivesWithSeveralRooms(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	b.listen("/connect?room=a&room=b", "broadcast", "gap", "reset")
	b.untilStates(1)
	publish := func(s *nodetest.Node, n int) {
		for _, room := range []string{"a", "b"} {
			s.PublishNumbers(room, n, n)
		}
	}
	publish(s, 1)
	b.events("broadcast", 2)
	s.Kill()
	s.RunHidden(func(s *nodetest.Node) { publish(s, 2) })
	s.Run()
	b.events("broadcast", 4)
	publish(s, 3)
	counts := make(map[string]int)
	for _, e := range b.events("broadcast", 6) {
		var tagged struct {
			Room string
			Data struct{ N int }
		}
		if err := json.Unmarshal([]byte(e.Data), &tagged); err != nil {
			t.Fatal(err)
		}
		if counts[tagged.Room]++; counts[tagged.Room] != tagged.Data.N {
			t.Errorf("room %s: message %d comes as number %d", tagged.Room, tagged.Data.N, counts[tagged.Room])
		}
	}
	if counts["a"] != 3 || counts["b"] != 3 {
		t.Errorf("messages of each room: %v, want 3", counts)
	}
	b.wantNoEvents("gap", "reset")
	b.wantNoErrors("net::ERR_")
}

func TestEventSourceGetsGap(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	b.listen("/connect?room=a", "broadcast", "gap", "reset")
	b.untilStates(1)
	s.PublishNumbers("a", 1, 2)
	b.wantNumbers("broadcast", 1, 2)
	s.Kill()
	s.RunHidden(func(s *nodetest.Node) { s.PublishNumbers("a", 3, 15) })
	s.Run()
	var gap struct {
		Room, From, To, Reason string
		Lost                   int
	}
	if err := json.Unmarshal([]byte(b.events("gap", 1)[0].Data), &gap); err != nil {
		t.Fatal(err)
	}
	if gap.Room != "a" || gap.Lost != 3 || gap.Reason != "trimmed" || seqOf(gap.From) != 3 || seqOf(gap.To) != 5 {
		t.Errorf("gap: %+v, want three messages lost, 3 to 5", gap)
	}
	events := b.events("broadcast", 12)
	if got := b.numbers(events); got != "1 2 6 7 8 9 10 11 12 13 14 15" {
		t.Errorf("after the restart the page has the numbers %s, want 1, 2, and 6 to 15", got)
	}
	b.wantNoEvents("reset")
	b.wantNoErrors("net::ERR_")
}

func TestEventSourceIsReset(t *testing.T) {
	t.Parallel()
	s, b := openConsole(t)
	s.PublishNumbers("a", 1, 12)
	for id, reason := range map[string]string{"1-99": "unknown_id", "anything": "malformed"} {
		b.listen("/connect?room=a&lastEventId="+id, "broadcast", "gap", "reset")
		var reset struct{ Room, ID, Reason string }
		if err := json.Unmarshal([]byte(b.events("reset", 1)[0].Data), &reset); err != nil {
			t.Fatal(err)
		}
		if reset.Room != "a" || reset.Reason != reason || seqOf(reset.ID) != 12 {
			t.Errorf("lastEventId=%s: %+v, want reason %s", id, reset, reason)
		}
		b.wantNumbers("broadcast", 3, 12)
		b.wantNoEvents("gap")
		b.Run(nil, "source.close();")
	}
	b.wantNoErrors()
}

// wantNoEvents checks that the page has none of these events.
func (b *browser) wantNoEvents(names ...string) {
	b.t.Helper()
	for _, name := range names {
		if got := b.events(name, 0); len(got) > 0 {
			b.t.Errorf("the page got %+v, want no such event", got)
		}
	}
}

// seqOf returns the second number of an id, or -1.
func seqOf(id string) int {
	var epoch, seq int
	if _, err := fmt.Sscanf(id, "%d-%d", &epoch, &seq); err != nil {
		return -1
	}
	return seq
}
