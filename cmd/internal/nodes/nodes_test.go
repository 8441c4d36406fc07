package nodes_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// event returns an event with data or, if it has no name, a bookmark.
func event(name, id, data string) sse.Event {
	if name == "" {
		return sse.Event{ID: id}
	}
	return sse.Event{Name: name, ID: id, Data: []byte(data)}
}

func TestOrder(t *testing.T) {
	gap := event("gap", "7-4", `{"from":"7-3","to":"7-4","lost":2,"reason":"trimmed"}`)
	for name, tc := range map[string]struct {
		events []sse.Event
		want   error // after the last event
	}{
		"all is well": {[]sse.Event{event("", "7-1", ""), event("broadcast", "7-2", "x"), event("update", "", "x"),
			event("heartbeat", "7-2", "x"), gap, event("broadcast", "8-5", "x"), event("", "8-5", "")}, nil},
		"begins in the middle": {[]sse.Event{event("broadcast", "7-9", "x"), event("broadcast", "7-10", "x")}, nil},
		"after a reset":        {[]sse.Event{event("broadcast", "7-9", "x"), event("reset", "", "{}"), event("broadcast", "9-1", "x")}, nil},
		"missing":              {[]sse.Event{event("", "7-1", ""), event("broadcast", "7-3", "x")}, nodes.ErrMissing},
		"bookmark ahead":       {[]sse.Event{event("", "7-1", ""), event("", "7-2", "")}, nodes.ErrMissing},
		"twice":                {[]sse.Event{event("broadcast", "7-1", "x"), event("broadcast", "7-1", "x")}, nodes.ErrRepeated},
		"epoch falls":          {[]sse.Event{event("broadcast", "7-1", "x"), event("broadcast", "6-2", "x")}, nodes.ErrRepeated},
		"no id":                {[]sse.Event{event("broadcast", "seven", "x")}, nodes.ErrNoID},
	} {
		var o nodes.Order
		var got error
		for i, e := range tc.events {
			if got = o.Take(e); got != nil && i < len(tc.events)-1 {
				t.Fatalf("%s: event %d: %v", name, i, got)
			}
		}
		if !errors.Is(got, tc.want) {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
	o := nodes.Order{Known: true}
	o.Last.Seq = 1
	if err := o.Take(gap); err == nil || o.Lost != 2 {
		t.Errorf("a gap from 3 on after message 1: %v, %+v", err, o)
	}
}

// TestReader checks that an answer is read correctly in pieces of any size.
func TestReader(t *testing.T) {
	const events = "id: 7-0\n\nevent: broadcast\nid: 7-1\ndata: {}\n\n"
	answer := "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\ntransfer-encoding: chunked\r\n\r\n" +
		"9\r\n" + events[:9] + "\r\n23\r\n" + events[9:] + "\r\n0\r\n\r\n"
	for size := 1; size <= len(answer); size++ {
		var got []string
		r := nodes.NewReader("", func(e sse.Event) { got = append(got, e.Name+" "+e.ID+" "+string(e.Data)) })
		for piece := range slices.Chunk([]byte(answer), size) {
			if err := r.Feed(piece); err != nil {
				t.Fatalf("pieces of %d: %v", size, err)
			}
		}
		if want := []string{" 7-0 ", "broadcast 7-1 {}"}; !slices.Equal(got, want) || !r.Complete || r.Check() != nil {
			t.Fatalf("pieces of %d: got %q, complete %v, want %q", size, got, r.Complete, want)
		}
	}
}

func TestCheckStable(t *testing.T) {
	rings := func(change func(*actors.RingInfo)) map[string]actors.RingInfo {
		all := make(map[string]actors.RingInfo)
		for _, name := range []string{"n1", "n2"} {
			ring := actors.RingInfo{Version: 4, Leader: "n1", Rings: 1, Quorate: true, Handover: actors.HandoverInfo{Done: true},
				Members: []actors.MemberInfo{{Name: "n1", State: "full", Handover: true}, {Name: "n2", State: "full", Handover: true}}}
			if name == "n2" {
				change(&ring)
			}
			all[name] = ring
		}
		return all
	}
	if err := nodes.CheckStable(rings(func(*actors.RingInfo) {})); err != nil {
		t.Errorf("a stable cluster: %v", err)
	}
	for what, change := range map[string]func(*actors.RingInfo){
		"another ring":      func(r *actors.RingInfo) { r.Version = 3 },
		"one missing":       func(r *actors.RingInfo) { r.Members = r.Members[:1] },
		"a learner":         func(r *actors.RingInfo) { r.Members[1].State = "learner" },
		"an unknown member": func(r *actors.RingInfo) { r.Members[1].Name = "n3" },
		"two rings in use":  func(r *actors.RingInfo) { r.Rings = 2 },
		"no leader":         func(r *actors.RingInfo) { r.Leader = "" },
		"to be handed over": func(r *actors.RingInfo) { r.Handover.Done = false },
	} {
		if nodes.CheckStable(rings(change)) == nil {
			t.Errorf("%s: the cluster counts as stable", what)
		}
	}
}

// TestNode checks Node with shell scripts as programs.
func TestNode(t *testing.T) {
	t.Setenv("PARLOR_SECRET", "x")
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	script := func(text string) *nodes.Node {
		path := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text), 0o700); err != nil {
			t.Fatal(err)
		}
		return &nodes.Node{Name: "n1", Program: path, Flags: []string{"serve"}}
	}
	n := script(`trap 'exit 3' TERM
		echo "$PARLOR_SECRET: $*"
		echo "listen=127.0.0.1:1234 admin=127.0.0.1:1235" >&3
		while :; do sleep 0.01; done`)
	if n.Kill(); n.Running() {
		t.Error("the node runs before it was started")
	}
	if err := n.Start(ctx); err != nil {
		t.Fatal(err)
	}
	if err := n.End(ctx); err == nil || !strings.Contains(err.Error(), "exit code 3") {
		t.Errorf("the node ended with exit code 3, and the error is %v", err)
	}
	if said := n.Process().Printed(); n.URL != "http://127.0.0.1:1234" || !strings.HasPrefix(said, ": serve --listen 127.0.0.1:0") {
		t.Errorf("the node is at %s and wrote %q", n.URL, said)
	}
	if err := script("echo no; exit 2").Start(ctx); !errors.Is(err, nodes.ErrEnded) || !strings.Contains(err.Error(), "no") {
		t.Errorf("a program that ends at once: %v", err)
	}
	short, stop := context.WithTimeout(ctx, 100*time.Millisecond)
	defer stop()
	if err := script("sleep 60").Start(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a program that does not get ready: %v", err)
	}
}
