package actors_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// TestKindIsMissingAtANode checks a cluster in which one node lacks a kind. This happens while a
// new version of a program replaces an old one.
func TestKindIsMissingAtANode(t *testing.T) {
	t.Parallel()
	opened := 0
	f := newClusterOf(t, func(c *actors.Config) {
		if opened++; opened < 3 {
			c.Kinds = append(c.Kinds, actors.Kind{Name: testKind, New: func() any { return &script{} }})
		}
	}, "n1", "n2", "n3")
	f.Eventually("all nodes know who lacks the kind", func() bool {
		for _, b := range f.nodes {
			members := b.Members().Members
			if !strings.Contains(members[2].Problem, testKind) || members[0].Problem+members[1].Problem != "" {
				return false
			}
		}
		return true
	})
	rooms := (&kindCluster{testCluster: f}).roomOf
	check := func(what string, err error, refused bool) {
		t.Helper()
		var missing *actors.MissingKindError
		switch {
		case !refused && err == nil:
		case !refused || !errors.As(err, &missing) || !actors.Retryable(err) || !slices.Equal(missing.Nodes, []string{"n3"}):
			t.Errorf("%s: %v, want a MissingKindError of n3: %t", what, err, refused)
		}
	}
	for name, b := range f.nodes {
		for _, owner := range []string{"n1", "n2", "n3"} {
			room := test(rooms(owner))
			what := fmt.Sprintf("at %s, room of %s", name, owner)
			_, err := b.Publish(ctx(t), actors.Publication{Room: room, Body: []byte(`{}`)})
			check(what+": publish", err, owner == "n3")
			_, err = b.Call(ctx(t), actors.Call{Room: room, Method: "GET", Target: "/"})
			if own := (*actors.Refusal)(nil); errors.As(err, &own) {
				err = nil // this is the answer of the room
			}
			check(what+": call", err, name == "n3" || owner == "n3")
			sub, err := b.Subscribe(ctx(t), actors.SubscribeRequest{Rooms: []persistence.RoomKey{room}})
			if err == nil {
				sub.Cancel()
			}
			check(what+": subscribe", err, name == "n3" || owner == "n3")
		}
		if err := b.CheckKind("nowhere"); !errors.Is(err, actors.ErrNoKind) {
			t.Errorf("a kind that no node knows: %v", err)
		}
	}
}
