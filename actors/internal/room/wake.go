package room

import (
	"math"
	"time"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/tick"
)

const (
	// alarmPoll is how often a node checks the alarms of rooms that sleep, or that belonged to
	// another node.
	alarmPoll = 200 * time.Millisecond
	// idlePoll is the same for a node without a cluster, if no alarm is due earlier.
	idlePoll = time.Hour
	// maxWoken is the maximum number of rooms that one check wakes for their alarms.
	maxWoken = 1024
)

// watch wakes the rooms of this node whose alarm is due, and frees memory if there is too little.
// Rooms that are awake have timers of their own.
func (rs *Rooms) watch() {
	poll := time.After(0)
	for {
		select {
		case <-rs.ctx.Done():
			return
		case <-poll:
			due := rs.wakeForAlarms()
			if rs.FreeMemory() || rs.cfg.Replicas != nil || due < alarmPoll {
				poll = tick.Next(alarmPoll)
			} else {
				poll = time.After(due)
			}
		case <-rs.slept:
			poll = tick.Next(alarmPoll)
		case <-rs.cfg.Budget.Low():
			rs.FreeMemory()
			poll = tick.Next(alarmPoll)
		}
	}
}

// wakeForAlarms wakes the rooms whose alarm is due, the earliest first. It returns the time until
// the next alarm.
func (rs *Rooms) wakeForAlarms() (next time.Duration) {
	until, woken := time.Now().UnixMilli(), 0
	next = idlePoll
	err := rs.cfg.Store.Alarms(math.MaxInt64-1, func(key persistence.RoomKey, at int64) bool {
		if at > until {
			next = min(next, time.Duration(at-until)*time.Millisecond)
			return false
		}
		if rs.cfg.Place.Owns(key) && rs.cfg.Kinds[key.Kind] != nil && !rs.IsAwake(key) {
			if wait := rs.startFailures.wait(key); wait > 0 {
				next = min(next, wait)
				return true
			}
			rs.Wake(key)
			woken++
		}
		if woken == maxWoken {
			next = 0
		}
		return woken < maxWoken
	})
	if err != nil {
		rs.cfg.Logger.Error("alarms not read", "err", err)
		return 0
	}
	return next
}

// FreeMemory reports whether there is too little memory. If so, it asks rooms that nobody uses to
// go to sleep earlier.
func (rs *Rooms) FreeMemory() bool {
	idle := rs.cfg.Budget.IdleTimeout(rs.cfg.Idle)
	if idle == rs.cfg.Idle {
		return false
	}
	rs.Each(func(r *Awake) {
		if time.Since(time.Unix(0, r.used.Load())) >= idle {
			rs.cfg.Actors.Send(r.pid, trySleep{})
		}
	})
	if rs.cfg.Replicas != nil {
		rs.cfg.Replicas.Sweep()
	}
	return true
}
