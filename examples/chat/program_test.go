package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

const (
	ofChat = "?kind=chat"
	listen = "/connect?room=lobby&kind=chat" // as a guest
	speak  = "/broadcast?room=lobby&kind=chat"
)

func TestProgram(t *testing.T) {
	program := proctest.Build(t, ".")
	t.Run("one node", func(t *testing.T) { t.Parallel(); oneNode(t, program) })
	t.Run("three nodes", func(t *testing.T) { t.Parallel(); threeNodes(t, program) })
	t.Run("browser", func(t *testing.T) { t.Parallel(); browser(t, program) })
	t.Run("browser away", func(t *testing.T) { t.Parallel(); browserAway(t, program) })
}

// enter opens a stream with this name.
func enter(n *nodetest.Node, name string) *nodetest.Recording {
	return n.Record(listen + "&client=" + name + "&replay=0")
}

// news returns the events about people, for example "joined ada".
func news(t *testing.T, events []sse.Event) []string {
	t.Helper()
	var lines []string
	for _, e := range events {
		if e.Name != "joined" && e.Name != "left" {
			continue
		}
		var who Person
		if err := json.Unmarshal(e.Data, &who); err != nil {
			t.Fatalf("%s %s: %v", e.Name, e.Data, err)
		}
		lines = append(lines, e.Name+" "+who.Name)
	}
	return lines
}

// waitForChanges waits until the stream has exactly this number of events about people. The last
// ones must be these, in any order.
func waitForChanges(t *testing.T, s *nodetest.Recording, count int, last ...string) {
	t.Helper()
	got := news(t, s.Wait(count, "joined", "left"))
	if len(got) != count {
		t.Fatalf("the events are %q, want %d", got, count)
	}
	tail := slices.Sorted(slices.Values(got[count-len(last):]))
	if slices.Sort(last); !slices.Equal(tail, last) {
		t.Fatalf("the events are %q, want the last ones to be %q", got, last)
	}
}

// waitForPeople waits until exactly these people are in the room.
func waitForPeople(t *testing.T, n *nodetest.Node, guests int, names ...string) {
	t.Helper()
	wait.Eventually(t, fmt.Sprintf("%q are in the room", names), func() error {
		var p Presence
		n.Get("/rooms/lobby/fetch/people"+ofChat, &p)
		if !slices.Equal(p.People, names) || p.Count != len(names) || p.Guests != guests {
			return fmt.Errorf("%s says %+v", n.Name, p)
		}
		return nil
	})
}

// oneNode lets people join, chat and leave, and kills the program in between.
func oneNode(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	guest := n.Record(listen)
	ada := enter(n, "ada")
	waitForChanges(t, guest, 1, "joined ada")
	var p Presence
	if data := ada.Wait(1, "people")[0].Data; json.Unmarshal(data, &p) != nil || !slices.Equal(p.People, []string{"ada"}) || p.Guests != 1 {
		t.Errorf("a new person got %s, want ada and one guest", data)
	}
	second := enter(n, "ada")
	second.Wait(1, "people")
	enter(n, "bob")
	waitForChanges(t, guest, 2, "joined bob") // no event for the second stream of ada
	waitForPeople(t, n, 1, "ada", "bob")

	var receipt struct{ Answer struct{ N int } }
	if n.Post(speak, `{"from":"ada","message":" Hello "}`, &receipt); receipt.Answer.N != 1 {
		t.Errorf("the first message is number %d, want 1", receipt.Answer.N)
	}
	var message Message
	if data := guest.Wait(1, "said")[0].Data; json.Unmarshal(data, &message) != nil || message.N != 1 || message.From != "ada" || message.Text != "Hello" {
		t.Errorf("clients got %s, want message 1 from ada, Hello", data)
	}
	if a, err := n.Ask(http.MethodPost, speak, "", `{"from":"ada","message":" "}`); err != nil || a.Status != http.StatusUnprocessableEntity || a.Code() != "empty_message" {
		t.Errorf("an empty message: %v, %v, want 422 empty_message", a, err)
	}
	ada.Close()
	enter(n, "carol")
	waitForChanges(t, guest, 3, "joined carol")
	second.Close()
	waitForChanges(t, guest, 4, "left ada")

	n.Kill()
	n.Run()
	again := enter(n, "bob") // for this client there was no interruption
	waitForPeople(t, n, 0, "bob")
	again.Wait(1, "people")
	var kept struct{ Messages []Message }
	if n.Get("/rooms/lobby/fetch/messages"+ofChat, &kept); !slices.Equal(kept.Messages, []Message{message}) {
		t.Errorf("after the restart the room keeps %+v, want the one message", kept)
	}
}
