package e2e_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// The stories go through the main promises with the real program. With -short, they are the only tests
// of this package that run.

// TestStoryOfARoom checks on each kind of connection that a client misses nothing in a crash, that a
// repeated message is published once, and that a client is told what the room no longer has.
func TestStoryOfARoom(t *testing.T) {
	t.Parallel()
	axes.EachConnection(t, func(t *testing.T) {
		t.Parallel()
		s := start(t, "--history", "5")
		live := s.Open("/connect?room=a")
		sent := s.PublishNumbers("a", 1, 3)
		live.Want(sent...)
		keyed, err := s.TryPublish("room=a", "once", `{"n":4}`)
		if err != nil {
			t.Fatal(err)
		}

		s.Kill()
		s.Run()
		if again, err := s.TryPublish("room=a", "once", `{"n":4}`); err != nil || !again.Duplicate || again.ID != keyed.ID {
			t.Errorf("the repeated message: got %+v, %v, want a duplicate of %s", again, err, keyed.ID)
		}
		back := s.Open("/connect?room=a", nodetest.LastEventID(sent[1].ID))
		back.Want(sent[2], keyed)
		later := s.PublishNumbers("a", 5, 10)
		back.Want(later...)

		late := s.Open("/connect?room=a", nodetest.LastEventID(sent[0].ID))
		if gap := late.WantGap("trimmed"); gap.Lost != 4 {
			t.Errorf("got %+v, want 4 lost messages", gap)
		}
		late.Want(later[1:]...)
		s.End()
	})
}

// TestStoryOfADurableStream checks on each kind of connection that an append is stored once, also if it
// is repeated after a crash.
func TestStoryOfADurableStream(t *testing.T) {
	t.Parallel()
	axes.EachConnection(t, func(t *testing.T) {
		t.Parallel()
		s := start(t)
		if a, err := s.CreateDurable(t.Context(), "job", "text/plain"); err != nil || a.Status != http.StatusCreated {
			t.Fatalf("create: got %v, %v, want 201", a, err)
		}
		add := func(seq, want int) {
			t.Helper()
			a, err := s.Append(t.Context(), nodes.Append{Path: "job", Type: "text/plain", Producer: "p", Seq: seq, Data: fmt.Append(nil, seq)})
			if err != nil || a.Status != want {
				t.Fatalf("append %d: got %v, %v, want %d", seq, a, err, want)
			}
		}
		add(0, http.StatusOK)
		add(1, http.StatusOK)
		s.Kill()
		s.Run()
		add(1, http.StatusNoContent)
		add(2, http.StatusOK)
		if a, err := s.Ask(http.MethodGet, "/v1/stream/job?offset=-1", "", ""); err != nil || string(a.Body) != "012" {
			t.Errorf("read: got %v, %v, want 012", a, err)
		}
	})
}

// TestStoryOfTokens makes a key and tokens with the commands of the manual. A user reaches only the own
// room, and only an operator gets the backup, from which the room can be restored.
func TestStoryOfTokens(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	key, backup := filepath.Join(dir, "key"), filepath.Join(dir, "backup.tar")
	proctest.Run(t, binary, "token", "secret", "--out", key)
	token := func(flags string) string {
		return strings.TrimSpace(proctest.Run(t, binary, append([]string{"token", "--key-file", key}, strings.Fields(flags)...)...))
	}
	s := start(t, "--jwt-key-file", key)
	s.Token = token("--sub ann --subscribe ann --publish ann")
	sent := s.Publish("ann", `{"to":"ann"}`)
	for who, want := range map[string]int{"": 401, token("--sub bob --subscribe bob"): 403, s.Token: 200} {
		if a, err := s.WithToken(who).Ask(http.MethodGet, "/rooms/ann/history", "", ""); err != nil || a.Status != want {
			t.Errorf("the history: got %v, %v, want %d", a, err, want)
		}
	}

	for grants, allowed := range map[string]bool{"--subscribe *": false, "--kind * --subscribe * --publish *": true} {
		file := filepath.Join(dir, "token")
		if err := os.WriteFile(file, []byte(token(grants)), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := proctest.Command(t, binary, "backup", "--admin", "http://"+s.Admin, "--token-file", file, backup)
		if out, err := cmd.CombinedOutput(); (err == nil) != allowed || strings.Contains(string(out), "403") == allowed {
			t.Fatalf("a backup with %s: got %v, %s, want success to be %t", grants, err, out, allowed)
		}
	}
	restored := newNode(t)
	proctest.Run(t, binary, "restore", "--data", restored.Data, backup)
	restored.Run()
	restored.Open("/connect?room=ann").Want(sent)
}

// TestStoryOfACluster kills the owner of a room in a cluster with more nodes than replicas, while clients
// publish at all nodes and listen. Then it kills all nodes at once. No accepted message may be lost.
func TestStoryOfACluster(t *testing.T) {
	t.Parallel()
	c := startCluster(t, max(4, axes.Nodes(t)))
	owner := c.Owner("room", "a")
	reader, l := follow(c, c.Others(owner)[0], "", "a"), startLoad(c, "a", "load")
	l.waitForMore(t, 30)
	owner.Kill()
	l.waitForMore(t, 30)
	owner.Run()
	c.WaitStable()
	last := l.finish(c, reader)

	before := c.Any().History("a")
	c.KillAll()
	c.Run(c.Nodes...)
	if after := c.Any().History("a"); fmt.Sprint(after) != fmt.Sprint(before) || after[len(after)-1].ID != last.ID {
		t.Errorf("after a power failure the room has %v, want %v", after, before)
	}
}
