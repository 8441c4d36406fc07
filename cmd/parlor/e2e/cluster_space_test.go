package e2e_test

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// filesWith returns the files of the nodes' stores that have a text.
func filesWith(nodes []*nodetest.Node, text string) (found []string) {
	for _, n := range nodes {
		names, _ := filepath.Glob(filepath.Join(n.Data, "*")) // the pattern is valid
		for _, name := range names {
			if content, err := os.ReadFile(name); err == nil && bytes.Contains(content, []byte(text)) {
				found = append(found, name)
			}
		}
	}
	return found
}

// TestClusterUsageAndPurge has more nodes than replicas. An operator finds a stream with several
// parts, deletes it, and removes its text and its path from all disks.
func TestClusterUsageAndPurge(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 4)
	n := c.Nodes[0]
	server, admin := "--server="+n.URL(""), "--admin=http://"+n.Admin
	name, secret := rand.Text(), rand.Text()
	path, data := "users/"+name, strings.Repeat(secret+"\n", 300_000)
	proctest.Run(t, binary, "stream", "create", server, "--type=text/plain", path)
	cmd := proctest.Command(t, binary, "stream", "append", server, path)
	cmd.Stdin = strings.NewReader(data)
	proctest.Start(t, cmd).WantSuccess()
	for i := range 10 {
		n.Publish(fmt.Sprint("chat-", i), `{}`)
	}

	var row struct {
		Name                string
		Count, Bytes, Parts int
	}
	usage := func(args ...string) {
		t.Helper()
		out := proctest.Run(t, binary, append([]string{"usage", admin, "--json"}, args...)...)
		if err := json.Unmarshal([]byte(out), &row); err != nil {
			t.Fatalf("%v in %q", err, out)
		}
	}
	if usage("users/"); row.Name != path || row.Parts == 0 || row.Bytes < len(data) || row.Bytes >= 2*len(data) {
		t.Errorf("a stream of %d bytes is shown as %+v", len(data), row)
	}
	if usage("--kind=room", "--group=-"); row.Name != "chat-*" || row.Count != 10 {
		t.Errorf("ten rooms are shown as %+v", row)
	}
	if awake := proctest.Run(t, binary, "room", server, "chat-1"); !strings.Contains(awake, "1 kept") {
		t.Errorf("parlor room prints %q", awake)
	}
	var awake struct{ Rooms []json.RawMessage }
	if n.Get("/rooms?cluster=true", &awake); len(awake.Rooms) != 10 {
		t.Errorf("%d rooms are awake in the cluster, want 10", len(awake.Rooms))
	}

	if len(filesWith(c.Nodes, secret)) == 0 || len(filesWith(c.Nodes, name)) == 0 {
		t.Fatal("the stream is in no file")
	}
	proctest.Run(t, binary, "stream", "delete", server, path)
	proctest.Run(t, binary, "purge", admin)
	if found := append(filesWith(c.Nodes, secret), filesWith(c.Nodes, name)...); len(found) > 0 {
		t.Errorf("after the purge, these files have the text or the path: %q", found)
	}

	away := c.Nodes[3]
	away.End()
	purge := parlor(t, "purge", admin)
	if purge.Wait().ExitCode() != 1 || !strings.Contains(purge.Stdout.String(), away.Name+": not purged") {
		t.Errorf("a purge without %s prints %q", away.Name, purge.Printed())
	}
}
