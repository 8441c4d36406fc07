package room

import (
	"errors"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// opened starts the room with its committed contents.
func (r *room) opened(c *contents) {
	if r.state != loading {
		return
	}
	if c.damaged {
		// Clients that ask for the lost messages are told how many they missed.
		r.cfg.Logger.Error("room lost part of its history to damage", "room", r.key.Name, "kept", len(c.History))
	}
	r.epoch, r.lineage, r.past, r.last = c.epoch, c.lineage, c.past, c.Last
	r.head, r.turn, r.replicas, r.replicaSetSize = c.Head, c.Turn, c.replicas, c.replicaSetSize
	if r.last.Seq == 0 {
		r.last.Epoch = c.start
	}
	r.history.add(c.History, max(r.cfg.Window, r.kind.Keep.Messages), r.kind.Keep.Messages)
	erased := erasedIn(c.Storage)
	r.history.erase(&erased)
	r.lastUse, r.changed, r.tombstone = lastUse(&c.Snapshot), changedAt(&c.Snapshot), numberIn(c.Storage, deletedKey)
	r.updateStatus()
	r.keys = newKeys(c.Keys)
	r.state = starting
	var storage *persistence.Storage
	r.outbox, storage = r.cfg.Sinks.Open(delivery.Room{Key: r.key, History: r.kind.Keep.Messages, Private: r.kind.Private, Calls: r.kind.Stores, Do: r.do}, &c.Snapshot)
	items, bytes := r.outbox.Stored()
	r.stored = stored{items: int(r.head.Items) - items, bytes: int(r.head.Bytes) - bytes, alarm: r.outbox.Alarm()}
	run, err := newRunner(r, storage, r.stored.alarm)
	if err != nil {
		r.refuseAll(err)
		return
	}
	r.run = run
	r.storedChanged(&r.stored)
	if slices.ContainsFunc(c.History, erased.Changes) { // earlier releases have left the data on disk
		_ = r.append(persistence.Turn{Erase: &erased}, pendingTurn{}) // or the next start does it
	}
	if r.dormant = !slices.ContainsFunc(r.stash, r.needsCode); r.dormant {
		r.serve()
	} else {
		r.start()
	}
}

// needsCode reports whether the room's code has to start before the room handles the message. It does
// not start for deleting and forgetting, because it might store something again.
func (r *room) needsCode(m message) bool {
	switch what := m.what.(type) {
	case sweep, confirm:
		return false
	case wake:
		return !r.isDeleted() || r.count() > 0
	case *rpc.Request:
		return what.GetDelete() == nil && what.GetInspect() == nil
	}
	return true
}

// start starts the room's code, and then opens the room.
func (r *room) start() {
	r.state, r.dormant = starting, false
	if r.run.has.Start == nil {
		r.serve()
		return
	}
	r.begin(startTask())
}

// started opens the room when its code has run Start. If Start failed, all requests are refused for
// a while, so that the room is not started again and again.
func (r *room) started(e taskResult) {
	if e.err != nil {
		r.refuseAll(e.err)
		return
	}
	r.rooms.startFailures.clear(r.key)
	if r.endTurn(e, nil); r.state == starting {
		r.serve()
	}
}

// startRetryDelay is how long a room refuses requests after it could not start.
const startRetryDelay = time.Second

// refuseAll refuses all requests for a while, and then ends the room.
func (r *room) refuseAll(err error) {
	pause := r.rooms.startFailures.add(r.key, &r.cfg.Limits)
	r.cfg.Logger.Error("room did not start; the next request tries again, and so does a due alarm after a pause",
		"room", r.key.Name, "kind", r.key.Kind, "pause", pause, "err", err)
	r.ended, r.state = rpc.ErrNotStarted, refusing
	r.abandon()
	for _, m := range r.stash {
		r.redirect(m)
	}
	r.stash = nil
	time.AfterFunc(startRetryDelay, func() {
		r.post(func() {
			if r.state == refusing {
				r.fail()
			}
		})
	})
}

// serve begins to handle messages. A dormant room does so again when its code has started.
func (r *room) serve() {
	r.state = open
	r.updateStatus()
	if !r.served {
		r.served = true
		r.catchUpHubs()
		r.calls.sendStored()
		r.cfg.Metrics.Activations.Inc()
	}
	if !r.dormant {
		r.presence.awaitAbsent()
		if r.announced = r.run.has.Connect != nil || r.run.has.Disconnect != nil || r.run.hasHooks; r.announced {
			r.announcer.open(r.run.storage)
		}
		r.streamsChanged()
		r.runDue()
		r.resumeWork()
	}
	r.outbox.Deliver(r.last.Seq, r.turn)
	r.idle.after(r.idleTimeout(), r.trySleep)
	stash := r.stash
	r.stash = nil
	// After a failure, the next owner gets the rest.
	defer func() { r.stash = append(r.stash, stash...) }()
	for len(stash) > 0 && r.state == open {
		m := stash[0]
		stash = stash[1:]
		r.handle(m)
	}
}

// idleTimeout returns how long the room has nothing to do before it sleeps.
func (r *room) idleTimeout() time.Duration {
	switch {
	case r.dormant:
		return 0
	case r.isRemnant():
		return min(r.cfg.Idle, r.cfg.KeepDeleted)
	}
	return r.cfg.Idle
}

// firstSleepPause is how long a dormant room waits at first for what keeps it awake.
const firstSleepPause = 5 * time.Millisecond

// trySleep puts the room to sleep if nothing has happened for a while. Streams stay open, because
// their hubs hold them, and the room's subscribers are remembered. A room that sends updates stays
// awake.
func (r *room) trySleep() {
	if r.state != open {
		return
	}
	quiet, usual := time.Since(time.Unix(0, r.awake.used.Load())), r.idleTimeout()
	short := r.cfg.Budget.IdleTimeout(r.cfg.Idle)
	// If there is too little memory, the room does not wait for replicas that are behind, because
	// most replicas have everything.
	caughtUp := short < r.cfg.Idle || r.writer.caughtUp()
	if r.busy() || quiet < min(usual, short) || !r.cleanOutbox() || !caughtUp {
		r.pause = min(max(2*r.pause, firstSleepPause, usual/10), r.cfg.Idle/10)
		r.idle.after(max(usual-quiet, r.pause), r.trySleep)
		return
	}
	if r.tryForget() {
		return
	}
	remnant := r.isRemnant()
	r.remnant = remnant
	r.sent = r.last.Seq
	if !r.rooms.sleep(r.awake, r.subscribers) {
		r.idle.after(r.cfg.Idle/10, r.trySleep)
		return
	}
	if remnant {
		r.rooms.SweepSoon()
	}
	r.outbox.Sleep()
	r.state = gone
	r.abandon()
	r.writer.release()
	r.cfg.Metrics.Passivations.Inc()
	r.cfg.Actors.Stop(r.self)
}

// busy reports whether something is in progress.
func (r *room) busy() bool {
	return r.updates.runs() || len(r.pending)+len(r.tasks)+len(r.calls.waiting)+len(r.held)+len(r.working) > 0 ||
		len(r.announcer.missing) > 0 || len(r.away) > 0
}

// cleanOutbox reports whether the room may sleep as far as the sinks are concerned. If the outbox
// only has to clean up on disk before that, cleanOutbox begins to do so.
func (r *room) cleanOutbox() bool {
	if !r.outbox.Sleeps(r.now()) {
		return false
	}
	if !r.outbox.IsClean() {
		_ = r.append(persistence.Turn{}, pendingTurn{last: true}) // trySleep runs again soon
		return false
	}
	return true
}

// closed ends a room that can't write any more. If a turn is not committed by then, its outcome is
// unknown.
func (r *room) closed(err error) {
	if r.state != forgetting { // otherwise this is the end that the room has asked for
		r.ended = err
	}
	for _, p := range r.pending {
		if p.number == 0 { // it has changed nothing, so the request can go to the next owner
			p.fail(err)
		} else {
			p.fail(rpc.ErrUnknownOutcome)
		}
	}
	r.pending = nil
	if r.state != gone {
		r.fail()
	}
}

// recovered ends the room after a panic in its actor. Other rooms are not affected.
func (r *room) recovered() {
	if p := recover(); p != nil {
		logPanic(r.cfg.Logger, "room failed", p, "room", r.key.Name, "kind", r.key.Kind)
		r.cfg.Metrics.Failures.Inc()
		r.fail()
	}
}

// fail begins to end a room that can't continue. The room still waits for the turns that are being
// committed. It may be opened again only after that.
func (r *room) fail() {
	r.state = failed
	r.stopTimers()
	r.abandon()
}

// abandon gives up the calls that have not ended. Those that have not begun are left to the room's
// next owner.
func (r *room) abandon() {
	if r.run == nil {
		return
	}
	for _, t := range r.run.close() {
		delete(r.tasks, t)
		r.postpone(t)
	}
	for t := range r.tasks { // in progress; what it does is not committed any more
		if r.ended != nil {
			t.request.fail(r.ended)
		} else {
			t.request.fail(rpc.ErrUnavailable)
		}
	}
	clear(r.tasks)
	for q := range r.held {
		r.giveUpHeld(q)
	}
	clear(r.inProgress)
}

// leaveIfDone ends a failed room when none of its turns waits for a commit. The room's next owner
// gets the messages that wait, and hubs are told to attach there.
func (r *room) leaveIfDone() {
	if r.state != failed || len(r.pending) > 0 {
		return
	}
	r.state = gone
	// If the room stays at this node, or was deleted, its hubs stay attached.
	stays := r.movedHere() || r.deleted && r.ended == nil
	remnant := r.run != nil && r.isRemnant()
	listened := r.count() > 0 // the room must not read its subscribers once it has handed them over
	if stays {
		r.sent, r.remnant = r.last.Seq, remnant
		r.rooms.remove(r.awake, r.subscribers)
	} else {
		r.rooms.remove(r.awake, nil)
	}
	if remnant {
		r.rooms.SweepSoon()
	}
	for _, m := range r.stash {
		r.redirect(m)
	}
	r.stash = nil
	r.writer.release()
	switch {
	case !stays:
		r.cfg.SendToHubs(r.hubs, r.key, hub.Lost{})
	case r.ended != nil || r.turn < r.head.Turn || listened || r.head.Alarm.At != 0:
		r.rooms.Wake(r.key) // there may be something to send, or streams to announce
	}
	// The actor handles the messages in its mailbox before it ends.
	r.cfg.Actors.Poison(r.self)
}

// redirect passes a message on to the room's next owner. A room that could not be opened refuses
// the message instead, because an immediate retry would fail again and again. A room that can't
// write any more refuses it too, because the room may belong to another node by now.
func (r *room) redirect(m message) {
	r.awake.pending.Add(-1)
	switch {
	case r.ended != nil:
		r.refuse(m, r.ended)
	case r.keys == nil:
		r.refuse(m, rpc.ErrUnavailable)
	default:
		r.rooms.send(r.key, m)
	}
}

func (r *room) refuse(m message, err error) {
	switch what := m.what.(type) {
	case hub.Attach:
		r.toHub(what.Node, what.Link, hub.Lost{})
	case hub.StreamChanges: // the hub attaches again, and sends all its streams
		r.toHub(what.Node, what.Link, hub.Lost{})
	case hub.Detach: // if it comes late, its link is an old one, and it has no effect
		if r.cfg.Place.Owns(r.key) {
			r.rooms.send(r.key, m)
		}
	default:
		m.from.answer(rpc.Failed(err))
	}
}

// movedHere reports whether the room has lost its replicas to another ballot, although this node should
// still own it.
func (r *room) movedHere() bool {
	return errors.Is(r.ended, rpc.ErrNotOwner) && r.keys != nil && r.cfg.Place.Owns(r.key)
}
