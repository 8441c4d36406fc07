package actors_test

import (
	"slices"
	"testing"
)

// TestLastHolderComesBackLate kills the only node that has all messages of a room, while the others
// still copy them. When it is given up, they continue with the messages that they have. When it comes
// back later, its additional messages no longer count, so no id is used for two messages.
func TestLastHolderComesBackLate(t *testing.T) {
	t.Parallel()
	f := newCluster(t, "n1", "n2", "n3")
	room := f.roomOf("n1")
	said := make(map[string]int) // the number of the message with each id
	ids := make(map[int]string)
	publish := func(node string, first, last int) {
		t.Helper()
		for n := first; n <= last; n++ {
			id := f.nodes[node].publish(room, n).ID.String()
			if other, twice := said[id]; twice {
				t.Errorf("%s is message %d and %d", id, other, n)
			}
			said[id], ids[n] = n, id
		}
	}
	publish("n1", 1, 3)
	// Nodes that have only joined, and whose system is not started, copy nothing.
	f.kill("n2")
	f.Ring("n1", "n3")
	f.join("n2")
	f.Ring("n1", "n2:learner", "n3")
	f.kill("n3")
	f.Ring("n1", "n2:learner")
	f.join("n3")
	f.Ring("n1", "n2:learner", "n3:learner")
	publish("n1", 4, 6)
	f.kill("n1")

	f.Eventually("n1 is given up", func() bool {
		loss, err := f.Node("n2").LossOf(ctx(t), []string{"n1"})
		return err == nil && loss.AllHolders && f.Node("n2").GiveUp(ctx(t), []string{"n1"}) == nil
	})
	f.Ring("n2", "n3")
	f.serve("n2", "n3")
	publish("n2", 7, 8)

	f.start("n1")
	f.Ring("n1", "n2", "n3")
	publish("n1", 9, 9)
	f.kill("n2")
	publish("n3", 10, 10)

	lost := f.nodes["n1"].connect(resume(ids[6], room)).greeted()
	if e := lost.next(); e.Name != "reset" {
		t.Errorf("a client that saw message 6 gets %q %s, want reset", e.Name, e.Data)
	}
	for name, b := range f.nodes {
		history, err := b.History(ctx(t), key(room))
		if err != nil {
			t.Fatal(err)
		}
		var got []int
		for _, m := range history {
			got = append(got, said[m.Position.String()])
		}
		if want := []int{1, 2, 3, 7, 8, 9, 10}; !slices.Equal(got, want) {
			t.Errorf("%s has the messages %v, want %v", name, got, want)
		}
	}
}
