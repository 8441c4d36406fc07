package room

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// The sweeper finds the rooms of this node that have to do something although nobody asks them:
// remnants, which have to be forgotten, and rooms whose lifetime may be over. It sends them a sweep.
// Each room decides for itself, without a call of its code.
type sweep struct{}

const (
	sweepShare   = 30  // searches take at most one part in so many of the time
	sweepPage    = 256 // rooms that are woken at once
	sweepPoll    = 10 * time.Millisecond
	sweepLongest = time.Second // that the sweeper waits for a page of rooms
)

// sweepDelay returns the time from a start to the first search, and the least time between two searches
// for remnants.
func (rs *Rooms) sweepDelay() time.Duration { return rs.cfg.KeepDeleted * 2 / 3 }

// SweepSoon makes the sweeper look for remnants. It does not block.
func (rs *Rooms) SweepSoon() {
	select {
	case rs.remnants <- struct{}{}:
	default:
	}
}

// sweepRemnants looks for remnants after each call of SweepSoon, until the rooms are closed.
func (rs *Rooms) sweepRemnants() {
	pause := rs.sweepDelay()
	for sleep(rs.ctx, pause) {
		select {
		case <-rs.remnants: // the search is about to find these
		default:
		}
		reading := rs.sweepAll(persistence.RoomKey{}, rs.mayBeRemnant, rs.isOldRemnant)
		pause = max(rs.sweepDelay(), sweepShare*reading)
		select {
		case <-rs.ctx.Done():
		case <-rs.remnants:
		}
	}
}

// mayBeRemnant chooses by their heads the rooms that are worth loading.
func (rs *Rooms) mayBeRemnant(key persistence.RoomKey, h persistence.Head) (wanted, more bool) {
	kind := rs.cfg.Kinds[key.Kind]
	if kind == nil || h.Alarm.At != 0 {
		return false, true
	}
	return h.Turn == 0 || kind.DeleteWhenEmpty && h.Items == 0 || h.Items == tombstoneItems && h.Bytes == tombstoneBytes, true
}

// storedRemnant reports whether a room that mayBeRemnant has chosen is a remnant.
func (rs *Rooms) storedRemnant(key persistence.RoomKey, s *persistence.Snapshot) bool {
	return s.Turn == 0 || rs.cfg.Kinds[key.Kind].isDeleted(s.Last.Seq, numberIn(s.Storage, deletedKey), int(s.Items))
}

// isOldRemnant reports whether the room can be forgotten now. Rooms that are awake or have listeners
// call SweepSoon themselves, when that ends.
func (rs *Rooms) isOldRemnant(key persistence.RoomKey) bool {
	if awake, followed := rs.inUse(key); awake || followed || !rs.cfg.MayForget(key) {
		return false
	}
	s, ok := rs.load(key)
	if !ok || !rs.storedRemnant(key, s) {
		return false
	}
	if time.Since(time.UnixMilli(changedAt(s))) < rs.cfg.KeepDeleted {
		rs.SweepSoon()
		return false
	}
	return true
}

// sweepLifetimes looks at the rooms of one pattern in each step of their lifetime, until the rooms are
// closed.
func (rs *Rooms) sweepLifetimes(kind *Kind, pattern string) {
	lifetime, prefix := kind.Lifetimes[pattern], strings.TrimSuffix(pattern, "*")
	matches := func(key persistence.RoomKey, h persistence.Head) (wanted, more bool) {
		_, longest := kind.Lifetimes.of(key.Name)
		return h.Turn > 0 && longest == pattern, key.Kind == kind.Name && strings.HasPrefix(key.Name, prefix)
	}
	due := func(key persistence.RoomKey) bool {
		if awake, followed := rs.inUse(key); awake || followed {
			return true
		}
		s, ok := rs.load(key)
		if !ok || s.Alarm.At == 0 && rs.storedRemnant(key, s) {
			return false
		}
		used := lastUse(s)
		return used == 0 || s.Alarm.At != 0 || outlived(used, lifetime)
	}
	// The first pause lets listeners come back after a restart.
	for pause := rs.sweepDelay(); sleep(rs.ctx, pause); pause = lifetime / lifetimeSteps {
		rs.sweepAll(persistence.RoomKey{Kind: kind.Name, Name: prefix}, matches, due)
	}
}

// headFilter says whether a room is wanted, and whether later rooms may be.
type headFilter func(persistence.RoomKey, persistence.Head) (wanted, more bool)

// sweepAll sends a sweep to the rooms of this node that pass both filters, page by page. It returns how
// long it took to read the heads.
func (rs *Rooms) sweepAll(from persistence.RoomKey, first headFilter, second func(persistence.RoomKey) bool) (reading time.Duration) {
	for more := true; more && rs.ctx.Err() == nil; {
		var page []persistence.RoomKey
		began := time.Now()
		err := persistence.Heads(rs.cfg.Store, from, func(key persistence.RoomKey, h persistence.Head) bool {
			if len(page) == sweepPage {
				from = key
				return false
			}
			wanted, more := first(key, h)
			if more && wanted && rs.cfg.Place.Owns(key) {
				page = append(page, key)
			}
			from = persistence.RoomKey{Kind: key.Kind, Name: key.Name + "\x01"}
			return more && rs.ctx.Err() == nil
		})
		reading, more = reading+time.Since(began), len(page) == sweepPage
		if err != nil {
			rs.cfg.Logger.Error("could not look for rooms to delete", "err", err)
			return reading
		}
		rs.sweepRooms(slices.DeleteFunc(page, func(key persistence.RoomKey) bool { return !second(key) }))
	}
	return reading
}

// sweepRooms sends the rooms a sweep, and gives those that it has woken time to fall asleep again.
func (rs *Rooms) sweepRooms(page []persistence.RoomKey) {
	var woken []persistence.RoomKey
	for _, key := range page {
		if !rs.IsAwake(key) {
			woken = append(woken, key)
		}
		rs.send(key, message{what: sweep{}})
	}
	for end := time.Now().Add(sweepLongest); slices.ContainsFunc(woken, rs.IsAwake) && time.Now().Before(end); {
		if !sleep(rs.ctx, sweepPoll) {
			return
		}
	}
}

// load reads a room that sleeps, when there is memory for it. Damaged rooms are left alone.
func (rs *Rooms) load(key persistence.RoomKey) (*persistence.Snapshot, bool) {
	if !rs.cfg.Budget.Wait(rs.ctx.Done(), func() bool { return false }) {
		return nil, false
	}
	s, err := rs.cfg.Store.Load(key)
	if err != nil || s.Damaged {
		return nil, false
	}
	return &persistence.Snapshot{Head: s.Head, History: s.History, Keys: s.Keys, Storage: s.Storage}, true
}

const (
	maxAwaited   = 100_000 // remnants that AwaitForgotten keeps in memory
	awaitedPoll  = 500 * time.Millisecond
	releaseDelay = 2 * time.Second // in which a deleted room has told the rooms that depend on it
)

// AwaitForgotten waits until the remnants that are on this node's disk now are gone, or in use again.
// If ctx ends first, it returns how many are left.
func (rs *Rooms) AwaitForgotten(ctx context.Context) (left int, err error) {
	sleep(ctx, releaseDelay)
	var waiting []persistence.RoomKey
	err = persistence.Heads(rs.cfg.Store, persistence.RoomKey{}, func(key persistence.RoomKey, h persistence.Head) bool {
		if wanted, _ := rs.mayBeRemnant(key, h); wanted {
			waiting = append(waiting, key)
		}
		return len(waiting) < maxAwaited
	})
	for err == nil {
		waiting = slices.DeleteFunc(waiting, func(key persistence.RoomKey) bool {
			s, failed := rs.cfg.Store.Load(key)
			if failed != nil {
				return errors.Is(failed, persistence.ErrCorrupt)
			}
			if s.Turn == 0 {
				return s.Fence == persistence.Fence{}
			}
			return s.Alarm.At != 0 || !rs.storedRemnant(key, &persistence.Snapshot{Head: s.Head, Storage: s.Storage})
		})
		if len(waiting) == 0 || !sleep(ctx, awaitedPoll) {
			break
		}
	}
	return len(waiting), err
}
