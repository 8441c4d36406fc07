package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// threeNodes lets people join and leave at all nodes while the owner of the room is killed and
// started again. Clients at the other nodes get each event exactly once.
func threeNodes(t *testing.T, program string) {
	c := nodetest.StartCluster(t, program, 3, "--history", "1000")
	owner := c.Owner("chat", "lobby")
	others := c.Others(owner)
	listeners := []*nodetest.Recording{others[0].Record(listen), others[1].Record(listen)}
	ada := []*nodetest.Recording{enter(others[0], "ada"), enter(others[1], "ada")}
	bob := enter(others[1], "bob")
	enter(owner, "carol")
	for _, l := range listeners {
		waitForChanges(t, l, 3, "joined ada", "joined bob", "joined carol")
	}

	owner.Kill()
	enter(others[0], "dave")
	for _, l := range listeners {
		waitForChanges(t, l, 5, "left carol", "joined dave")
	}
	ada[0].Close()
	bob.Close()
	for _, l := range listeners {
		waitForChanges(t, l, 6, "left bob")
	}
	owner.Run()
	c.WaitStable()
	enter(owner, "carol")
	for _, l := range listeners {
		waitForChanges(t, l, 7, "joined carol")
	}
	for _, n := range c.Nodes {
		waitForPeople(t, n, len(listeners), "ada", "carol", "dave")
	}
	manyPeople(t, c, listeners)
}

// manyPeople lets many people join and leave at two nodes, while the third one, which owns the room, is
// killed.
func manyPeople(t *testing.T, c *nodetest.Cluster, listeners []*nodetest.Recording) {
	const people, rounds, stay = 12, 4, 8
	owner := c.Owner("chat", "lobby")
	doors := c.Others(owner)
	open := make(map[string]*nodetest.Recording)
	name := func(i int) string { return fmt.Sprintf("p%02d", i%people) }
	for i := range people * rounds {
		if i == people*rounds/2 {
			owner.Kill()
		}
		open[name(i)] = enter(doors[(i+i/people)%len(doors)], name(i))
		if i >= stay {
			open[name(i-stay)].Close()
			delete(open, name(i-stay))
		}
	}
	// A node reports its streams in order, so a client that has got these two events has got all
	// earlier ones.
	enter(doors[0], "yves")
	enter(doors[1], "zoe")
	want := append([]string{"ada", "dave"}, slices.Sorted(maps.Keys(open))...)
	want = append(want, "yves", "zoe")
	waitForPeople(t, doors[0], len(listeners), want...)
	doors[0].Post(speak, `{"from":"ada","message":"That is all"}`, nil)
	for _, l := range listeners {
		l.Wait(1, "said")
		if got := present(t, l); !slices.Equal(got, want) {
			t.Errorf("a client sees %q, want %q", got, want)
		}
	}
	if a, b := news(t, listeners[0].Events()), news(t, listeners[1].Events()); !slices.Equal(a, b) {
		t.Errorf("one client got\n%q\nand the other\n%q", a, b)
	}
}

// present returns who is in the room according to the events of a stream. Nobody may join or leave
// twice.
func present(t *testing.T, l *nodetest.Recording) []string {
	t.Helper()
	there := make(map[string]bool)
	for _, line := range news(t, l.Events()) {
		event, name, _ := strings.Cut(line, " ")
		joins := event == "joined"
		if there[name] == joins {
			t.Fatalf("%s for the second time in %q", line, news(t, l.Events()))
		}
		if there[name] = joins; !joins {
			delete(there, name)
		}
	}
	return slices.Sorted(maps.Keys(there))
}
