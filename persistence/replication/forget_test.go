package replication

import (
	"slices"
	"testing"
)

func TestWithoutRelics(t *testing.T) {
	set := func(ring uint64, nodes ...string) ReplicaSet {
		s := ReplicaSet{Ring: ring}
		for _, node := range nodes {
			s.Members = append(s.Members, Member{Node: node, Life: 1})
		}
		return s
	}
	blank := func(node string) nodePromise { return nodePromise{node, Promise{Life: 1}} }
	holds := func(node string, life, ring uint64) nodePromise {
		return nodePromise{node, Promise{Life: life, Accepted: 9, AcceptedRing: ring, Turn: 1}}
	}
	abc, moved := []ReplicaSet{set(5, "a", "b", "c")}, []ReplicaSet{set(5, "a", "b"), set(7, "a", "b", "c")}
	givenUp := []ReplicaSet{set(5, "a", "b"), set(7, "c")}
	givenUp[0].Members[0].Lost, givenUp[0].Members[1].Lost = true, true
	for _, c := range []struct {
		name     string
		sets     []ReplicaSet
		promises []nodePromise
		counts   bool // the replica of c
	}{
		{"a disk that lost its newest writes", abc, []nodePromise{blank("a"), blank("b"), holds("c", 2, 5)}, false},
		{"a node that was away", moved, []nodePromise{blank("a"), blank("b"), holds("c", 1, 3)}, false},
		{"a member that lost nothing", abc, []nodePromise{blank("a"), blank("b"), holds("c", 1, 3)}, true},
		{"a member of a later owner", moved, []nodePromise{blank("a"), blank("b"), holds("c", 1, 7)}, true},
		{"another disk may have lost the room", abc, []nodePromise{blank("a"), {"b", Promise{Life: 2}}, holds("c", 2, 5)}, true},
		{"a node that ran alone", moved, []nodePromise{blank("a"), blank("b"), holds("c", 1, 0)}, true},
		{"the members were given up", givenUp, []nodePromise{holds("c", 1, 3)}, true},
	} {
		left := withoutRelics(c.sets, c.promises)
		if got := slices.ContainsFunc(left, func(p nodePromise) bool { return p.node == "c" }); got != c.counts {
			t.Errorf("%s: the replica counts: %v, want %v", c.name, got, c.counts)
		}
	}
}
