package serve

import (
	"context"
	"io"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cmd/internal/backups"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// backupPatience is how long a backup waits for the node to be up to date. An election takes less time.
const backupPatience = 3 * time.Second

// backUp writes a backup of all rooms of which this node has a replica. It refuses if the node may
// lack some of them.
func (n *Node) backUp(ctx context.Context, w io.Writer) error {
	var v *cluster.View
	for end := time.Now().Add(backupPatience); n.cluster != nil; {
		quorate := n.cluster.Quorate() // before the view, which is then at least as new as this contact
		v = n.cluster.View()
		why := backups.WhyStale(v, n.cfg.node, n.store.Life().Epoch, quorate)
		if why == "" {
			break
		}
		if time.Now().After(end) || !next(ctx.Done(), tick.Next(healthInterval)) {
			return httpfront.RefuseBackup(why)
		}
	}
	h := backup.NewHeader(n.httpConfig.Version, n.cfg.node)
	h.Cluster = backups.Describe(v)
	return n.store.Inspect(func(in *pebblestore.Inspection) error {
		streams := &durable.Backup{Store: in, Call: n.rooms.Call, Since: h.Created.Add(-httpfront.BackupSpan(ctx))}
		return in.WriteBackupWith(ctx, w, h, streams)
	})
}
