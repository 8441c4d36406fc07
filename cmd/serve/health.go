package serve

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
	"github.com/parlor-sse/parlor/persistence/tick"
)

const (
	// healthInterval is how often the node checks whether it can work.
	healthInterval = 200 * time.Millisecond
	// suspendAfter is how long writes to the disk may hang before other nodes take the rooms.
	suspendAfter = 5 * time.Second
	// exitAfter is how long writes may hang before the process exits, so that it is restarted.
	exitAfter = 20 * time.Second
	// isolatedAfter is how long the node may have no connection for rooms to any other node
	// before the others take its rooms.
	isolatedAfter = 3 * time.Second
	// suspendDrain is the time in which a suspended node closes its streams.
	suspendDrain = 2 * time.Second
)

// watchHealth reports whether the node is ready, and suspends it while it cannot work, until ctx
// ends.
func (n *Node) watchHealth(ctx context.Context) {
	var suspended, unready string // the reasons; empty for none
	var links isolation
	var damage damageWatch
	started := false // systemd has been notified
	if n.cluster != nil {
		unready = justStarted
	}
	for {
		t := n.trouble()
		n.exitIfDiskHangs(t)
		trouble := cmp.Or(t.Why, damage.trouble(n), links.trouble(n), n.slowness())
		if trouble != suspended {
			n.suspend(ctx, trouble)
			suspended = trouble
		}
		why := n.unready(trouble)
		if why != unready {
			n.reportReady(why, unready)
			unready = why
		}
		if !started && (why == "" || n.cluster != nil && n.cluster.View() == nil) {
			// The first nodes of a cluster wait for each other. Without this, a script that
			// starts one after the other would wait forever.
			started = true
			if err := notifySystemd(); err != nil {
				n.log.Warn("can't notify systemd that the service has started", "err", err)
			}
		}
		if !next(ctx.Done(), tick.Next(healthInterval)) {
			return
		}
	}
}

// justStarted is the reason for not being ready before the first check.
const justStarted = "This node has just started."

// trouble returns what is wrong with the disk, or the zero value if writes work.
func (n *Node) trouble() pebblestore.DiskTrouble {
	t := n.disk()
	if n.cluster != nil && n.cluster.Hangs() > t.For {
		t = pebblestore.DiskTrouble{Why: "a write to the disk hangs", For: n.cluster.Hangs()}
	}
	if t.For < suspendAfter {
		return pebblestore.DiskTrouble{}
	}
	return t
}

// isolation checks whether the node has a connection for rooms to other nodes.
type isolation struct{ since time.Time } // since when there is none; zero if there is one

// trouble returns why the node can't own rooms: it has lost its cluster, or has no connection for
// rooms to any other node.
func (a *isolation) trouble(n *Node) string {
	if n.cluster != nil && n.cluster.CutOff() {
		return "it can't reach most nodes of its cluster"
	}
	if n.cluster == nil || n.rooms.Connected() || !n.cluster.Quorate() {
		a.since = time.Time{}
		return ""
	}
	if a.since.IsZero() {
		a.since = time.Now()
	}
	if time.Since(a.since) < isolatedAfter {
		return ""
	}
	return "it has no connection to other nodes at the port for rooms, " + n.rooms.ClusterAddress()
}

// unready returns a sentence that says why clients should use other nodes, or "" if the node is
// ready.
func (n *Node) unready(trouble string) string {
	switch {
	case n.cluster != nil && (trouble == "" || n.cluster.CutOff()):
		return n.cluster.Unready() // it says which nodes are missing
	case trouble == damagedTable:
		return "This node can't work: " + trouble + ". Its log says what to do."
	case trouble != "":
		return "This node can't work: " + trouble + "."
	}
	return ""
}

// reportReady reports to load balancers and to the log whether the node is ready.
func (n *Node) reportReady(why, before string) {
	switch {
	case why != "":
		n.server.SetNotReady(why)
	case n.cluster != nil:
		n.server.SetReady(true)
		go n.log.Info("ready", "ring", n.cluster.View().Ring().Version())
	default:
		n.server.SetReady(true)
	}
	if before == "" {
		go n.log.Warn("not ready", "why", why)
	}
}

// suspend takes the node out of service, or back into service if why is empty. It does not wait for
// the log, which may be on the disk that hangs.
func (n *Node) suspend(ctx context.Context, why string) {
	if n.cluster != nil {
		n.cluster.SetTrouble(why)
	}
	if why == "" {
		n.rooms.Resume()
		go n.log.Info("this node works again")
		return
	}
	about := []any{"why", why}
	if t := n.disk(); t.Why == why && t.Backlog {
		about = append(about, "err", t.Err, "remedy", "it returns when it has caught up; if that does not happen, check its disk and the errors in this log")
	}
	go n.log.Error("this node can't work, so other nodes take its rooms, and its streams are closed", about...)
	n.tasks.Go(func() { n.rooms.Drain(ctx, suspendDrain) })
}

// watchDisk checks the disk while watchHealth does not run: when the node starts and when it stops.
func (n *Node) watchDisk(done <-chan struct{}) {
	for next(done, tick.Next(healthInterval)) {
		n.exitIfDiskHangs(n.disk())
	}
}

// exitIfDiskHangs ends the process when writes have hung for long. It can then be restarted, and
// other nodes notice that it has stopped. A backlog of compactions would only grow by a restart.
func (n *Node) exitIfDiskHangs(t pebblestore.DiskTrouble) {
	if t.For < exitAfter || t.Backlog {
		return
	}
	err := fmt.Errorf("%s for %v", t.Why, t.For.Round(time.Second))
	if t.Err != nil {
		err = fmt.Errorf("%w: %w", err, t.Err)
	}
	n.die(err)
}

// die ends the process when the disk can no longer be trusted: a failed fsync must not be repeated.
// The outcome of messages without an answer is unknown. Nothing that hangs may delay the exit:
// neither the log, which may be on the same disk, nor the connections, which Linux keeps open while
// a thread waits for the disk.
func (n *Node) die(err error) {
	logged := make(chan struct{})
	go func() {
		n.log.Error("the disk failed; stopping at once", "err", err)
		close(logged)
	}()
	select {
	case <-logged:
	case <-time.After(time.Second):
	}
	n.mute() // errors from now on are a result of the exit
	closeSockets()
	os.Exit(cli.ExitFailure)
}

// Durable streams must not fill the disk, because everything else needs some space, and even
// deleting data does. So they stop growing when less than 1 GiB is free, or a quarter of a small disk.
const (
	spareShare = 4
	spareBytes = 1 << 30
)

const spaceInterval = time.Second

// watchSpace notes every second whether the disk has space for durable streams, until done is closed.
func (n *Node) watchSpace(store *pebblestore.Store, done <-chan struct{}) {
	for {
		if free, total, err := store.Space(); err == nil {
			full := free < min(total/spareShare, spareBytes)
			if n.diskFull.Swap(full) != full && full {
				n.log.Warn("little disk space is left, so durable streams can't grow; free some space", "free_bytes", free)
			}
		}
		if !next(done, tick.Next(spaceInterval)) {
			return
		}
	}
}
