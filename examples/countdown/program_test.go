package main

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

const (
	egg         = "/rooms/egg/fetch"
	ofCountdown = "?kind=countdown"
	live        = "/connect?room=egg&kind=countdown"
)

func TestProgram(t *testing.T) {
	program := proctest.Build(t, ".")
	t.Run("one node", func(t *testing.T) { t.Parallel(); oneNode(t, program) })
	t.Run("one node killed", func(t *testing.T) { t.Parallel(); oneNodeKilled(t, program) })
	t.Run("three nodes", func(t *testing.T) { t.Parallel(); threeNodes(t, program) })
}

// oneNode cancels a countdown, and lets another one end.
func oneNode(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	listener := n.Record(live)
	started := start(n, "600")
	seen := stateOf(t, listener.Wait(1, "update")[0])
	if seen.Deadline != started.Deadline || seen.Remaining <= 0 || seen.Remaining > 600 {
		t.Errorf("during the countdown, clients got %+v, want its deadline and at most 600 s remaining", seen)
	}
	n.Post(egg+"/cancel"+ofCountdown, "", nil)
	started = start(n, "0.5")
	done := stateOf(t, listener.Wait(1, "done")[0])
	if want := (State{Fired: 1, Last: started.Deadline}); done != want {
		t.Errorf("done says %+v, want %+v", done, want)
	}
	start(n, "600") // by now, the second countdown has sent all its events
	want := []string{"started", "cancelled", "started", "done", "started"}
	var got []string
	for _, e := range listener.Wait(len(want), "started", "cancelled", "done") {
		got = append(got, e.Name)
	}
	if !slices.Equal(got, want) {
		t.Errorf("clients got %q, want %q", got, want)
	}
	once(t, n, 1)
}

// oneNodeKilled kills the program during a countdown that ends before the restart, and during one
// that ends after it.
func oneNodeKilled(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	started := start(n, "0.5")
	n.Kill()
	<-time.After(time.Until(started.Deadline.Time))
	n.Run()
	awake(t, n) // by itself
	done := n.Record(live).Wait(1, "done")
	if s := stateOf(t, done[0]); s != (State{Fired: 1, Last: started.Deadline}) {
		t.Errorf("after a deadline during the outage: got %+v, want %+v fired once", s, started)
	}

	started = start(n, "3")
	n.Kill()
	n.Run()
	done = n.Record(live).Wait(2, "done")
	if s := stateOf(t, done[1]); s != (State{Fired: 2, Last: started.Deadline}) {
		t.Errorf("after a deadline that follows the restart: got %+v, want %+v as the second that fired", s, started)
	}
	once(t, n, 2)
}

// threeNodes kills the owner of the room during a countdown. A client at another node must get its
// end, although nobody sends a request to the room.
func threeNodes(t *testing.T, program string) {
	c := nodetest.StartCluster(t, program, 3)
	owner := c.Owner("countdown", "egg")
	others := c.Others(owner)
	listener := others[0].Record(live)
	started := start(others[1], "4")
	owner.Kill()
	if time.Now().After(started.Deadline.Time) {
		t.Log("the machine is slow: it was due before the owner was killed")
	}
	done := listener.Wait(1, "done")
	late := time.Since(started.Deadline.Time)
	if s := stateOf(t, done[0]); s != (State{Fired: 1, Last: started.Deadline}) {
		t.Errorf("after the owner was killed: got %+v, want %+v fired once", s, started)
	}
	t.Logf("the event arrived %v after the deadline", late.Round(time.Millisecond))
	owner.Run()
	c.WaitStable()
	for _, n := range c.Nodes {
		once(t, n, 1)
	}
	if got := listener.Events("done"); len(got) != 1 || !listener.Open() {
		t.Errorf("the client got %q, want one event done, and an open stream", got)
	}
}

// awake waits until the room is awake at its owner. It does not wake the room itself.
func awake(t *testing.T, n *nodetest.Node) {
	t.Helper()
	wait.Eventually(t, "the room is awake", func() error {
		var page struct{ Rooms []actors.RoomInfo }
		if n.Get("/rooms", &page); len(page.Rooms) == 0 {
			return errors.New("it sleeps")
		}
		return nil
	})
}

// start starts a countdown at a node.
func start(n *nodetest.Node, seconds string) State {
	var s State
	n.Post(egg+"/start"+ofCountdown+"&seconds="+seconds, "", &s)
	return s
}

// once checks the number of countdowns that have ended.
func once(t *testing.T, n *nodetest.Node, fired int) {
	t.Helper()
	var s State
	if n.Get(egg+ofCountdown, &s); s.Fired != fired {
		t.Errorf("%s says %+v, want %d that fired", n.Name, s, fired)
	}
}

func stateOf(t *testing.T, e sse.Event) State {
	t.Helper()
	var s State
	if err := json.Unmarshal(e.Data, &s); err != nil {
		t.Fatalf("%s: %v", e.Data, err)
	}
	return s
}
