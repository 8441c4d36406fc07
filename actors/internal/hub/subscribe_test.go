package hub

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/persistence"
)

// The client comes from another node, where it has seen message 7. The hub has message 5, and will
// first get an answer from the time when the owner had message 6.
func TestSubscribeWaitsUntilTheHubKnowsAsMuchAsTheClient(t *testing.T) {
	synctest.Test(t, subscribeFromAnotherNode)
}

func subscribeFromAnotherNode(t *testing.T) {
	key := persistence.RoomKey{Name: "lobby"}
	asked := make(chan Attach, 10)
	hubs := New(Config{
		Node: "b", Clustered: true, Keep: func(string) Keep { return Keep{Messages: 10} }, Linger: time.Minute, Limits: fanout.Limits{Messages: 100, Bytes: 1 << 20},
		Owner: func(persistence.RoomKey) string { return "a" },
		Send: func(_ string, _ persistence.RoomKey, m any) {
			if a, ok := m.(Attach); ok {
				asked <- a
			}
		},
		Resets: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "resets"}, []string{"reason"}),
	})
	// answer sends the owner's answer to the next Attach. The owner's newest message is last.
	answer := func(last uint64) {
		question := <-asked
		s := State{Number: question.Number, Lineage: persistence.Lineage{{Epoch: 1, First: 1}}, Last: pos(1, last)}
		for _, p := range run(1, 1, last) {
			s.History = append(s.History, persistence.Record{Position: p, Event: "broadcast", Data: []byte(`{}`)})
		}
		hubs.Receive("a", key, Messages(s.History)) // in order: first the messages, then the answer
		hubs.Receive("a", key, s)
	}
	subscribe := func(lastEventID string) <-chan string {
		opening := make(chan string, 1)
		go func() {
			w, err := hubs.Subscribe(context.Background(), &Request{
				Rooms: []persistence.RoomKey{key}, Resume: true, LastEventID: lastEventID,
			})
			if err != nil {
				opening <- err.Error()
				return
			}
			opening <- string(w.opening)
			w.Cancel()
		}()
		return opening
	}

	first := subscribe("1-5")
	answer(5)
	if got := <-first; strings.Contains(got, "reset") {
		t.Fatalf("a client that has seen all messages was sent %q", got)
	}
	early := subscribe("1-6")
	synctest.Wait()
	late := subscribe("1-7") // shares the Attach of the other stream
	synctest.Wait()
	answer(6)
	answer(7)
	for _, opening := range []<-chan string{early, late} {
		if got := <-opening; strings.Contains(got, "reset") {
			t.Errorf("a client that came from another node was sent %q", got)
		}
	}
}
