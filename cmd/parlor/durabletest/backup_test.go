package durabletest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestBackupNodeByNode backs up two nodes with one replica of each room, so that a stream and a part are
// often on different ones. Between the two backups, the streams move their old data to parts. After a
// restore, each stream is whole. A node that has lost its cluster gives no backup.
func TestBackupNodeByNode(t *testing.T) {
	t.Parallel()
	c := nodetest.StartCluster(t, parlor, 2, "serve", "--replicas", "1")
	ctx, cl := t.Context(), newClient(c.Nodes...)
	written := make(map[string][]byte)
	for i := range 6 {
		written[ownedBy(c, 1, fmt.Sprint("long-", i))] = nil
	}
	grow := func(appends int) {
		for path := range written {
			for range appends {
				data := bytes.Repeat(fmt.Appendf(nil, "%s %09d\n", path, len(written[path])), 30_000)
				a, err := cl.ask(ctx, func(ctx context.Context, n *nodes.Client) (nodes.Answer, error) {
					if a, err := n.CreateDurable(ctx, path, "text/plain"); err != nil || a.Status >= 300 {
						return a, err
					}
					return n.Append(ctx, nodes.Append{Path: path, Type: "text/plain", Producer: "p", Seq: len(written[path]) / len(data), Data: data})
				})
				if err != nil || a.Status >= http.StatusMultipleChoices {
					t.Fatalf("append to %s: %v, %v", path, a, err)
				}
				written[path] = append(written[path], data...)
			}
		}
	}
	dir := t.TempDir()
	backUp := func(n *nodetest.Node) []string {
		return []string{"backup", "--admin", "http://" + n.Admin, filepath.Join(dir, n.Name)}
	}
	grow(2)
	proctest.Run(t, parlor, backUp(c.Nodes[0])...)
	grow(10)
	proctest.Run(t, parlor, backUp(c.Nodes[1])...)

	c.KillAll()
	for _, n := range c.Nodes {
		n.LoseData()
	}
	restore := []string{"restore", "--data", c.Nodes[0].Data, filepath.Join(dir, c.Nodes[0].Name), filepath.Join(dir, c.Nodes[1].Name)}
	if said := proctest.Run(t, parlor, restore...); strings.Contains(said, `stream "`) {
		t.Errorf("the restore says: %s", said)
	}
	c.Run(c.Nodes...)
	c.WaitStable()
	for path, want := range written {
		var got []byte
		var err error
		for last := (nodes.Piece{Next: durable.Start}); !last.UpToDate && err == nil; {
			err = c.Any().Client.ReadDurable(ctx, path, last.Next, nodes.CatchUp, func(p nodes.Piece) error {
				got, last = append(got, p.Data...), p
				return nil
			})
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %d bytes, want %d; error %v", path, len(got), len(want), err)
		}
	}

	c.Nodes[0].Kill()
	wait.Until(t, "the other node refuses", func() bool {
		said, err := proctest.Command(t, parlor, "backup", "--admin", "http://"+c.Nodes[1].Admin, t.TempDir()).CombinedOutput()
		return err != nil && bytes.Contains(said, []byte("no contact with most nodes"))
	})
}
