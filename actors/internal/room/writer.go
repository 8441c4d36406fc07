package room

import (
	"slices"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// turnWriter is where a room writes its turns: on this node's disk alone, or on the disks of its replica
// set. Its methods do not block. It calls the room's method opened first, then committed for the
// turns that the room appends, and closed when the room can't write any more.
type turnWriter interface {
	// append begins to commit the room's next turn. Head is the state of the room after it.
	append(t persistence.Turn, head persistence.Head) error
	// full reports whether append would refuse a turn now.
	full() bool
	// confirm asks whether this node still owns the room. It returns true if that is certain
	// already. Otherwise the writer calls the room's method confirmed later.
	confirm() bool
	// reachable reports whether a commit can succeed at the moment.
	reachable() bool
	// caughtUp reports whether the room may sleep, because all its replicas are up to date.
	caughtUp() bool
	// vacant reports whether no disk has anything of the room.
	vacant() bool
	// forget tries to remove the room from all disks, and then calls the room's method closed.
	forget()
	// release ends the use of the writer. After that, it does not call the room any more.
	release()
}

// contents is what a room starts with. All of it is committed.
type contents struct {
	persistence.Snapshot

	epoch                    uint64              // of the room's next messages
	lineage                  persistence.Lineage // with this epoch; used to check ids
	past                     []uint64            // epochs in which a client may have seen the room empty
	start                    uint64              // epoch of the position before the first message
	replicas, replicaSetSize int                 // how many disks hold it at least, and how many should
	damaged                  bool                // some of the committed messages are lost
}

// localWriter writes to this node's disk alone.
type localWriter struct {
	room   *room
	fenced bool // the room has a fence from a time in a cluster; set before the room is opened
}

func (rs *Rooms) openLocal(r *room) turnWriter {
	w := &localWriter{room: r}
	go w.load()
	return w
}

// load reads the room when there is enough memory for it.
func (w *localWriter) load() {
	c, err := w.read()
	w.room.post(func() {
		if err != nil {
			w.room.closed(err)
		} else {
			w.room.opened(c)
		}
	})
}

func (w *localWriter) read() (*contents, error) {
	r, log := w.room, w.room.cfg.Logger
	if !r.cfg.Budget.Wait(r.rooms.ctx.Done(), func() bool { return true }) {
		return nil, rpc.ErrOverloaded
	}
	state, err := r.cfg.Store.Load(r.key)
	switch {
	case err != nil:
		log.Error("room not loaded", "room", r.key.Name, "err", err)
		return nil, rpc.ErrUnavailable
	case state.Torn:
		log.Error("what a room has stored is damaged, and the room is not started", "room", r.key.Name, "kind", r.key.Kind)
		return nil, rpc.ErrTorn
	}
	c := &contents{
		Snapshot: persistence.Snapshot{Head: state.Head, History: state.History, Keys: state.Keys, Storage: state.Storage},
		lineage:  state.Lineage, replicas: 1, replicaSetSize: 1, damaged: state.Damaged,
	}
	life := r.cfg.Store.Life()
	least := life.Epoch
	if c.Last.Seq == 0 { // a room of this name may have been deleted in this life
		least = max(least, state.Floor+1)
	}
	if c.lineage.Current() < least {
		c.lineage = c.lineage.Begin(least, c.Last.Seq+1)
	}
	c.epoch, c.start, c.past = c.lineage.Current(), life.Epoch, append(slices.Clip(life.Past), life.Epoch)
	w.fenced = state.Fence != persistence.Fence{}
	return c, nil
}

// Committed implements persistence.Owner.
func (w *localWriter) Committed(n int, err error) {
	w.room.post(func() { w.room.committed(n, 1, 1, err) })
}

func (w *localWriter) append(t persistence.Turn, head persistence.Head) error {
	return w.room.cfg.Committer.Submit(persistence.Write{Room: w.room.key, Turn: &t, Head: head}, w)
}

func (w *localWriter) vacant() bool { return w.room.head.Turn == 0 && !w.fenced }

func (w *localWriter) forget() {
	r := w.room
	if err := r.cfg.Committer.Submit(persistence.Write{Room: r.key, Forget: true, Floor: r.epoch}, forgetter{r}); err != nil {
		r.closed(err)
	}
}

// forgetter ends a room when the disk has forgotten it.
type forgetter struct{ room *room }

// Committed implements persistence.Owner.
func (f forgetter) Committed(_ int, err error) { f.room.post(func() { f.room.closed(err) }) }

func (w *localWriter) full() bool      { return w.room.cfg.Committer.Full() }
func (w *localWriter) confirm() bool   { return true }
func (w *localWriter) reachable() bool { return true }
func (w *localWriter) caughtUp() bool  { return true }
func (w *localWriter) release()        {}

// replicatedWriter writes to the disks of the replica set.
type replicatedWriter struct {
	room *room
	own  *replica.Ownership

	// Written by the replica, under its lock.
	turn uint64 // newest committed
}

func (rs *Rooms) openReplicated(r *room) turnWriter {
	w := &replicatedWriter{room: r}
	if r.awake.writes {
		w.own = rs.cfg.Replicas.Acquire(r.key, w)
	} else {
		w.own = rs.cfg.Replicas.Peek(r.key, w)
	}
	return w
}

func (w *replicatedWriter) append(t persistence.Turn, head persistence.Head) error {
	if w.full() {
		return persistence.ErrBusy
	}
	w.own.Propose(head.Turn, t)
	return nil
}

func (w *replicatedWriter) full() bool { return w.room.cfg.Committer.Full() }

func (w *replicatedWriter) confirm() bool {
	w.own.Confirm()
	return false
}

func (w *replicatedWriter) reachable() bool { return w.own.Reachable() }
func (w *replicatedWriter) caughtUp() bool  { return w.own.CaughtUp() }
func (w *replicatedWriter) vacant() bool    { return w.own.Vacant() }
func (w *replicatedWriter) forget()         { w.own.Forget() }
func (w *replicatedWriter) release()        { w.own.Release() }

// Owned implements replica.Owner.
func (w *replicatedWriter) Owned(e replication.Owned) {
	// No disk knows under which epochs the room was read while it was vacant.
	c := &contents{Snapshot: e.Snapshot, epoch: e.Epoch, lineage: e.Snapshot.Lineage, past: []uint64{e.Birth, hub.AnyEpoch}, start: e.Birth}
	if sets := w.room.cfg.Place.ReplicaSets(w.room.key); len(sets) > 0 {
		newest := sets[len(sets)-1]
		c.replicas, c.replicaSetSize = newest.Quorum(), len(newest.Members)
	}
	w.turn = e.Snapshot.Turn
	w.room.post(func() { w.room.opened(c) })
}

// Committed implements replica.Owner.
func (w *replicatedWriter) Committed(e replication.Committed) {
	n, members := int(e.Turn-w.turn), w.own.Members()
	w.turn = e.Turn
	w.room.post(func() { w.room.committed(n, e.Replicas, members, nil) })
}

// Confirmed implements replica.Owner.
func (w *replicatedWriter) Confirmed(e replication.Confirmed) {
	w.room.post(func() { w.room.confirmed(e.N) })
}

// Deposed implements replica.Owner.
func (w *replicatedWriter) Deposed(reason replication.Reason) {
	err := rpc.ErrNotOwner
	switch reason {
	case replication.ReasonNoQuorum:
		err = rpc.ErrUnavailable
	case replication.ReasonTorn:
		err = rpc.ErrTorn
	case replication.ReasonNoMemory:
		err = rpc.ErrOverloaded
	}
	w.room.post(func() { w.room.closed(err) })
}
