package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

// TestClusterRollingRestart stops each node properly and starts it again, while messages are
// published at all nodes. No publish may be answered with an error. At most a connection ends, and
// the client has to ask another node. Streams must continue at other nodes without a loss.
func TestClusterRollingRestart(t *testing.T) {
	t.Parallel()
	restartEach(t, binary)
}

// TestClusterUpgrade does the same with nodes of the previous release, which are replaced by this
// version one after the other. Until the last one is replaced, both versions must work together.
func TestClusterUpgrade(t *testing.T) {
	t.Parallel()
	restartEach(t, previousRelease(t))
}

// previousRelease builds parlor from the commit in .ci/previous-release.
func previousRelease(t *testing.T) string {
	t.Helper()
	name, err := os.ReadFile("../../../.ci/previous-release")
	if err != nil {
		t.Fatal(err)
	}
	commit, source := strings.TrimSpace(string(name)), t.TempDir()
	if exec.Command("git", "cat-file", "-e", commit).Run() != nil {
		t.Skipf("this clone lacks the commit of the previous release, %s", commit)
	}
	unpack := exec.Command("sh", "-c", `git -C ../../.. archive "$0" | tar -x -C "$1"`, commit, source)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", commit, err, out)
	}
	return proctest.Build(t, filepath.Join(source, "cmd/parlor"))
}

// restartEach starts nodes with one program, and restarts each of them with the program under test.
func restartEach(t *testing.T, first string) {
	f := newFleet(t, 3)
	for _, n := range f.nodes {
		n.program = first
	}
	f.start(f.nodes...)
	f.settled()
	var readers []*follower
	for _, n := range f.nodes {
		readers = append(readers, f.follow(n, "", "a"), f.follow(n, "", "b", "a"))
	}
	a, b := f.publishTo("a", "load-a"), f.publishTo("b", "load-b")
	for _, n := range f.nodes {
		a.flows(t, 50)
		b.flows(t, 50)
		f.retire(n)
		a.flows(t, 50)
		n.program = binary
		f.start(n)
		f.settled()
	}
	last := make(map[string]string)
	for _, l := range []*load{a, b} {
		sent := l.end()
		t.Logf("%s: %s", l.room, tally(sent))
		for _, p := range sent {
			if len(p.failed) > 0 {
				t.Errorf("publish %s: got %q before it was accepted, want no answer but that", p.key, p.failed)
			}
		}
		last[l.room] = f.any().publish(l.room, `{"key":"last"}`).ID
	}
	for _, r := range readers {
		r.reaches(last)
	}
	f.audit("a", a.sent, readers)
	f.audit("b", b.sent, readers)
}

// TestClusterEmptyDisk starts a node again after its disk was lost. The node must copy its rooms
// before the cluster counts it as a replica. So nothing may be missing when the owner of a room
// dies after that.
func TestClusterEmptyDisk(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 3)
	owner := f.ownerOf("a")
	victim, third := f.others(owner)[0], f.others(owner)[1]
	r := f.follow(third, "", "a")
	l := f.publishTo("a", "load")
	l.flows(t, 100)
	before := f.settled()
	f.crash(victim)
	if err := os.RemoveAll(victim.data); err != nil {
		t.Fatal(err)
	}
	l.flows(t, 50)
	f.start(victim)
	after := f.settled()
	if was, is := member(before, victim.name).Life, member(after, victim.name).Life; was == is {
		t.Errorf("%s has the life %d with an empty disk, want another than before", victim.name, is)
	}
	learned := false
	for _, n := range f.nodes {
		learned = learned || strings.Contains(n.Stderr.String(), victim.name+" (learner)")
	}
	if !learned {
		t.Errorf("no ring had %s as a learner, want one", victim.name)
	}
	l.flows(t, 50)
	owner = f.ownerOf("a")
	f.crash(owner)
	if owner == third {
		t.Log("the owner was the reader's node")
	}
	l.flows(t, 50)
	f.settled()
	sent := l.end()
	last := f.any().publish("a", `{"key":"last"}`).ID
	r.reaches(map[string]string{"a": last})
	t.Log(tally(sent))
	f.audit("a", sent, []*follower{r})
}

// TestClusterShrinks kills two of five nodes, one after the other, and does not start them again.
// The rooms of the first one must have new replicas before the second one dies.
func TestClusterShrinks(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 5)
	r := f.follow(f.nodes[0], "", "a")
	l := f.publishTo("a", "load")
	for range 2 {
		l.flows(t, 50)
		f.crash(f.ownerOf("a"))
		l.flows(t, 50)
		f.settled()
	}
	sent := l.end()
	last := f.any().publish("a", `{"key":"last"}`)
	if last.Replicas != "3/3" && last.Replicas != "2/3" {
		t.Errorf("the last message has %s replicas, want 2 or 3 of 3", last.Replicas)
	}
	r.reaches(map[string]string{"a": last.ID})
	t.Log(tally(sent))
	f.audit("a", sent, []*follower{r})
}

// TestClusterLastOfThree kills one of three nodes, and stops another one before the cluster has
// adapted to that. The third node must continue alone, and also after a restart.
func TestClusterLastOfThree(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 3)
	sent := f.nodes[0].publishN("a", 1, 5)
	f.crash(f.nodes[2])
	wait.Eventually(f.t, "the ring is without the dead node", func() error {
		ring, err := f.nodes[1].ring()
		if err == nil && member(ring, "n3") != nil {
			err = fmt.Errorf("it is not")
		}
		return err
	})
	f.retire(f.nodes[0])
	f.settled()
	sent = append(sent, f.nodes[1].publishN("a", 6, 10)...)
	f.crash(f.nodes[1])
	f.start(f.nodes[1])
	f.settled()
	st := f.nodes[1].open("/connect?room=a")
	for _, r := range append(sent, f.nodes[1].publish("a", `{"n":11}`)) {
		r.want(t, st.message())
	}
}
