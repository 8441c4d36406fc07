package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// messages returns the first turns of a room.
func messages(room string, turns int) (writes []persistence.Write) {
	var head persistence.Head
	for seq := range turns {
		turn := &persistence.Turn{Records: []persistence.Record{
			{Position: persistence.Position{Epoch: 1, Seq: uint64(seq + 1)}, Event: "message", Data: []byte("{}")},
		}}
		head = head.After(turn, nil)
		writes = append(writes, persistence.Write{Room: persistence.RoomKey{Kind: "room", Name: room}, Turn: turn, Head: head})
	}
	return writes
}

// TestSurvey spreads rooms over four stores, three replicas each, of which one is behind. Each room
// must be listed once and up to date, also if a node fails after its first page.
func TestSurvey(t *testing.T) {
	t.Parallel()
	const rooms = 2 * pageRooms
	nodes, stores := []string{"n0", "n1", "n2", "n3"}, map[string]*pebblestore.Store{}
	for i, node := range nodes {
		store, err := pebblestore.Open(t.TempDir(), pebblestore.Config{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		var writes []persistence.Write
		for room := range rooms {
			writes = append(writes, messages(fmt.Sprintf("r%04d", room), []int{0, 1, 2, 2}[(room+i)%4])...)
		}
		if err := store.Commit(writes); err != nil {
			t.Fatal(err)
		}
		stores[node] = store
	}
	for _, failing := range [][]string{nil, {"n1"}, {"n1", "n2"}} {
		pages := map[string]*int{"n0": new(0), "n1": new(0), "n2": new(0), "n3": new(0)}
		s := survey{nodes: nodes, failed: map[string]error{}, ask: func(_ context.Context, node string, query []byte) ([]byte, error) {
			if *pages[node]++; *pages[node] > 1 && slices.Contains(failing, node) {
				return nil, errors.New("it is gone")
			}
			return answerSizes(stores[node], query)
		}}
		listed, current := 0, 0
		err := s.usage(t.Context(), httpfront.UsageQuery{}, func(u httpfront.Usage) error {
			if want := fmt.Sprintf("r%04d", listed); u.Room != want {
				return fmt.Errorf("got room %s, want %s", u.Room, want)
			}
			if listed++; u.Messages == 2 {
				current++
			}
			return nil
		})
		end := s.end(3)
		if err != nil || listed != rooms || len(end.Failed) != len(failing) || end.Complete != (len(failing) < 2) || end.Complete != (current == rooms) {
			t.Errorf("without %q: %d rooms, %d of them up to date, %+v, %v", failing, listed, current, end, err)
		}
	}
}
