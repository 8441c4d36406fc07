package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestClusterRecovers loses so many nodes with their disks that the cluster can't continue. Then it
// starts the cluster again from the remaining nodes. Their messages must keep their ids, and new
// nodes must get copies.
func TestClusterRecovers(t *testing.T) {
	for _, tc := range []struct{ size, left int }{{3, 1}, {5, 2}} {
		t.Run(fmt.Sprintf("%d of %d", tc.left, tc.size), func(t *testing.T) {
			t.Parallel()
			f := startFleet(t, tc.size)
			f.crash(f.nodes[1])
			f.start(f.nodes[1]) // raises the version of the ring above that of a new cluster
			f.settled()
			before := make(map[string][]kept)
			for i := range 30 {
				room := fmt.Sprintf("room%d", i)
				f.any().publishN(room, 1, 5)
				before[room] = f.any().history(room)
			}
			f.crash(f.nodes...)
			left, lost := f.nodes[:tc.left], f.nodes[tc.left:]
			want := newestOf(t, left)
			t.Logf("%d of %d rooms are left", len(want), len(before))
			f.recover(left, lost)
			first := left[0]
			f.start(f.nodes...)
			f.settled()
			for room, id := range want {
				checkLeft(t, first, room, before[room], id)
			}
			f.crash(first)
			for room, id := range want {
				checkLeft(t, f.any(), room, before[room], id)
			}
		})
	}
}

// recover prepares the first of the remaining nodes to start the cluster again, and gives empty
// disks to all others.
func (f *fleet) recover(left, lost []*node) {
	f.t.Helper()
	first := left[0]
	args := []string{"recover", "--data", first.data}
	for _, n := range left[1:] {
		file := filepath.Join(f.t.TempDir(), n.name+".tar")
		succeed(f.t, "backup", "--data", n.data, file)
		args = append(args, file)
	}
	said := succeed(f.t, args...)
	if !strings.Contains(said, lost[0].name) || !strings.Contains(said, "Nothing was changed") {
		f.t.Errorf("the dry run says %s, want that nothing was changed, and %s", said, lost[0].name)
	}
	f.t.Log(succeed(f.t, append(args, "--yes")...))
	for _, n := range f.others(first) {
		n.data = f.t.TempDir()
	}
}

// succeed runs parlor, checks that the exit code is 0, and returns its output.
func succeed(t *testing.T, args ...string) string {
	t.Helper()
	p := parlor(t, args...)
	if state := p.Wait(); state.ExitCode() != 0 {
		t.Fatalf("%q ended with %v, want 0: %s", args, state, p.Stderr.String())
	}
	return p.Stdout.String()
}

// newestOf returns the newest id of each room on the disks of these nodes, which must not run.
func newestOf(t *testing.T, nodes []*node) map[string]string {
	t.Helper()
	newest := make(map[string]string)
	for _, n := range nodes {
		for line := range strings.Lines(succeed(t, "inspect", n.data, "--rooms")) {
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

// checkLeft checks that the room has the same messages as before up to that id, and that new
// messages follow them.
func checkLeft(t *testing.T, n *node, room string, before []kept, id string) {
	t.Helper()
	end := slices.IndexFunc(before, func(m kept) bool { return m.ID == id }) + 1
	after := n.history(room)
	if end == 0 || len(after) < end || fmt.Sprint(after[:end]) != fmt.Sprint(before[:end]) {
		t.Fatalf("%s has %v, want first %v up to %s", room, after, before, id)
	}
	last := position(t, after[len(after)-1].ID)
	if next := position(t, n.publish(room, `{"key":"after"}`).ID); next.Seq != last.Seq+1 || next.Epoch <= position(t, id).Epoch {
		t.Errorf("%s goes on with %v after %v", room, next, last)
	}
}

// TestClusterBackup backs up a running cluster in which no node has all rooms, and restores it after
// all disks are lost. A client that has seen a message from after the backup must get a reset.
func TestClusterBackup(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 4)
	before := make(map[string][]kept)
	for i := range 20 {
		room := fmt.Sprintf("room%d", i)
		f.any().publishN(room, 1, 3)
		before[room] = f.any().history(room)
	}
	var admins []string
	for _, n := range f.nodes {
		admins = append(admins, "http://"+n.admin)
	}
	files := strings.Fields(succeed(t, "backup", "--admin", strings.Join(admins, ","), t.TempDir()))
	if len(files) != len(f.nodes) {
		t.Fatalf("the backup is in %q, want a file for each node", files)
	}
	lost := f.any().publish("room0", `{"key":"lost"}`)
	f.crash(f.nodes...)
	for _, n := range f.nodes {
		n.data = t.TempDir()
	}
	succeed(t, append([]string{"restore", "--data", f.nodes[0].data}, files...)...)
	f.start(f.nodes...)
	f.settled()
	for room, messages := range before {
		checkLeft(t, f.nodes[3], room, messages, messages[len(messages)-1].ID)
	}
	if e := f.any().open("/connect?room=room0", "Last-Event-ID: "+lost.ID).message(); e.Name != "reset" {
		t.Errorf("come back with %s, which is not in the backup: got %s %s, want a reset", lost.ID, e.Name, e.Data)
	}
}
