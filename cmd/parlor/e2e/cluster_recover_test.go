package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterRecovers loses so many nodes with their disks that the cluster can't continue. Then it
// starts the cluster again from the remaining nodes. Their messages must keep their ids, and new
// nodes must get replicas.
func TestClusterRecovers(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ size, left int }{{3, 1}, {5, 2}} {
		t.Run(fmt.Sprintf("%d of %d", tc.left, tc.size), func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, tc.size)
			c.Nodes[1].Kill()
			c.Nodes[1].Run() // raises the version of the ring above that of a new cluster
			c.WaitStable()
			before := make(map[string][]nodetest.Message)
			for i := range 30 {
				room := fmt.Sprintf("room%d", i)
				c.Any().PublishNumbers(room, 1, 5)
				before[room] = c.Any().History(room)
			}
			c.KillAll()
			left, lost := c.Nodes[:tc.left], c.Nodes[tc.left:]
			want := newestOf(t, left)
			t.Logf("%d of %d rooms are left", len(want), len(before))
			recoverFrom(c, left, lost)
			first := left[0]
			c.Run(c.Nodes...)
			c.WaitStable()
			for room, id := range want {
				checkRecovered(t, first, room, before[room], id)
			}
			first.Kill()
			for room, id := range want {
				checkRecovered(t, c.Any(), room, before[room], id)
			}
		})
	}
}

// recoverFrom prepares the first of the remaining nodes to start the cluster again, and gives empty
// disks to all others.
func recoverFrom(c *nodetest.Cluster, left, lost []*nodetest.Node) {
	c.T.Helper()
	first := left[0]
	args := []string{"recover", "--data", first.Data}
	for _, n := range left[1:] {
		file := filepath.Join(c.T.TempDir(), n.Name+".tar")
		proctest.Run(c.T, binary, "backup", "--data", n.Data, file)
		args = append(args, file)
	}
	said := proctest.Run(c.T, binary, args...)
	if !strings.Contains(said, lost[0].Name) || !strings.Contains(said, "Nothing was changed") {
		c.T.Errorf("the dry run says %s, want that nothing was changed, and %s", said, lost[0].Name)
	}
	c.T.Log(proctest.Run(c.T, binary, append(args, "--yes")...))
	for _, n := range c.Others(first) {
		n.LoseData()
	}
}

// newestOf returns the newest id of each room on the disks of these nodes, which must not run.
func newestOf(t *testing.T, nodes []*nodetest.Node) map[string]string {
	t.Helper()
	newest := make(map[string]string)
	for _, n := range nodes {
		for line := range strings.Lines(proctest.Run(t, binary, "inspect", n.Data, "--rooms")) {
			columns := strings.Split(line, "\t")
			if len(columns) < 3 || !strings.Contains(columns[2], "-") || columns[2] == "0-0" {
				continue
			}
			room, id := columns[1], columns[2]
			if newest[room] == "" || position(t, id).Seq > position(t, newest[room]).Seq {
				newest[room] = id
			}
		}
	}
	return newest
}

// checkRecovered checks that the room has the same messages as before up to that id, and that new
// messages follow them.
func checkRecovered(t *testing.T, n *nodetest.Node, room string, before []nodetest.Message, id string) {
	t.Helper()
	end := slices.IndexFunc(before, func(m nodetest.Message) bool { return m.ID == id }) + 1
	after := n.History(room)
	if end == 0 || len(after) < end || fmt.Sprint(after[:end]) != fmt.Sprint(before[:end]) {
		t.Fatalf("%s has %v, want first %v up to %s", room, after, before, id)
	}
	last := position(t, after[len(after)-1].ID)
	if next := position(t, n.Publish(room, `{"key":"after"}`).ID); next.Seq != last.Seq+1 || next.Epoch <= position(t, id).Epoch {
		t.Errorf("%s goes on with %v after %v, want the next seq in a new epoch", room, next, last)
	}
}

// TestClusterBackup backs up a running cluster in which no node has all rooms, and restores it after
// all disks are lost. A client that has seen a message from after the backup must get a reset.
func TestClusterBackup(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 4)
	before := make(map[string][]nodetest.Message)
	for i := range 20 {
		room := fmt.Sprintf("room%d", i)
		c.Any().PublishNumbers(room, 1, 3)
		before[room] = c.Any().History(room)
	}
	var admins []string
	for _, n := range c.Nodes {
		admins = append(admins, "http://"+n.Admin)
	}
	files := strings.Fields(proctest.Run(t, binary, "backup", "--admin", strings.Join(admins, ","), t.TempDir()))
	if len(files) != len(c.Nodes) {
		t.Fatalf("the backup is in %q, want a file for each node", files)
	}
	lost := c.Any().Publish("room0", `{"key":"lost"}`)
	c.KillAll()
	for _, n := range c.Nodes {
		n.LoseData()
	}
	proctest.Run(t, binary, append([]string{"restore", "--data", c.Nodes[0].Data}, files...)...)
	c.Run(c.Nodes...)
	c.WaitStable()
	for room, messages := range before {
		checkRecovered(t, c.Nodes[3], room, messages, messages[len(messages)-1].ID)
	}
	if e := c.Any().Open("/connect?room=room0", "Last-Event-ID: "+lost.ID).Message(); e.Name != "reset" {
		t.Errorf("resume with %s, which is not in the backup: got %s %s, want a reset", lost.ID, e.Name, e.Data)
	}
}
