package room

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// setDueTimer sets the timer to the earlier of two times: the alarm of the room's code, and the time at
// which the outbox has something to do. If the room sleeps by then, or belongs to another node, its
// owner wakes it.
func (r *room) setDueTimer() {
	at := r.alarm.At
	if wake := r.outbox.Wake(); wake != 0 && (at == 0 || wake < at) {
		at = wake
	}
	if at == 0 {
		r.dueTimer.stop()
	} else {
		r.dueTimer.after(time.Until(time.UnixMilli(at)), r.runDue)
	}
}

// setAlarm stores which alarm is committed, and sets the timer. It also sets the timer if the alarm
// is the same and is due: the code may have been called for it, and have set it for the same time
// again.
func (r *room) setAlarm(a persistence.Alarm) {
	due := a.At != 0 && a.At <= r.now()
	if r.awake.alarm.Store(a.At); a != r.alarm || !r.dueTimer.runs() || due {
		r.alarm = a
		r.setDueTimer()
	}
}

// runDue does what is due: it commits a turn for the outbox, and calls the alarm.
func (r *room) runDue() {
	if r.state != open {
		return
	}
	now := r.now()
	if wake := r.outbox.Wake(); wake != 0 && wake <= now {
		if err := r.append(persistence.Turn{}, pendingTurn{}); err != nil {
			r.dueTimer.after(time.Second, r.runDue)
		}
	}
	switch {
	case r.alarmRuns:
	case r.alarm.At != 0 && r.alarm.At <= now && r.dormant:
		r.start()
	case r.alarm.At != 0 && r.alarm.At <= now && r.awaitsWork():
	case r.alarm.At != 0 && r.alarm.At <= now:
		r.alarmRuns = true
		r.begin(r.alarmTask(r.alarm))
	case !r.dueTimer.runs():
		r.setDueTimer()
	}
}

// A room's code may set several alarms, each with a name. If there is only one, and it has no name
// and does not repeat, it is stored as the room's alarm. Otherwise each alarm is an item, and the
// room's alarm is the earliest of them.

// Alarm is an alarm that the room's code has set.
type Alarm struct {
	persistence.Alarm
	Every int64 // interval in milliseconds; 0 if it does not repeat
}

func (a *Alarm) append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.At))
	dst = binary.BigEndian.AppendUint64(dst, uint64(a.Every))
	return binary.BigEndian.AppendUint32(dst, a.Retry)
}

// readAlarm decodes what append has encoded.
func readAlarm(b []byte) (a Alarm) {
	if len(b) == 20 {
		a.At, a.Every = int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[8:]))
		a.Retry = binary.BigEndian.Uint32(b[16:])
	}
	return a
}

// Alarms returns the alarms that are set, by name.
func (t *Turn) Alarms() map[string]Alarm {
	if t.enter() != nil {
		return nil
	}
	defer t.mu.Unlock()
	all := t.alarms()
	delete(all, workAlarm)
	return all
}

func (t *Turn) alarms() map[string]Alarm {
	all := map[string]Alarm{}
	eachItem(t.storage, alarmPrefix, func(name string, value []byte) bool {
		all[name] = readAlarm(value)
		return true
	})
	if len(all) == 0 && t.alarm.At != 0 {
		all[""] = Alarm{Alarm: t.alarm}
	}
	return all
}

// SetAlarm sets the alarm with a name, or removes it if its time is 0.
func (t *Turn) SetAlarm(name string, a Alarm) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	if most := t.run.cfg.Limits.Alarms; a.At != 0 && countItems(t.storage, alarmPrefix, most) >= most {
		if _, replaces := t.storage.Get(alarmPrefix + name); !replaces {
			return ErrTurnSize
		}
	}
	t.touched = true
	t.putAlarm(name, a)
	return nil
}

// putAlarm is SetAlarm without its checks.
func (t *Turn) putAlarm(name string, a Alarm) {
	if a.Retry == 0 {
		t.remove(plannedPrefix + name)
	}
	all := t.alarms()
	if delete(all, name); a.At != 0 {
		all[name] = a
	}
	first := persistence.Alarm{}
	for _, other := range all {
		if first.At == 0 || other.At < first.At {
			first = other.Alarm
		}
	}
	t.alarm, t.alarmSet = first, true
	if one, unnamed := all[""]; len(all) == 0 || len(all) == 1 && unnamed && one.Every == 0 {
		all = nil
	}
	var gone []string
	eachItem(t.storage, alarmPrefix, func(name string, _ []byte) bool {
		if _, kept := all[name]; !kept {
			gone = append(gone, name)
		}
		return true
	})
	for _, name := range gone {
		t.remove(alarmPrefix + name)
	}
	for name, a := range all {
		value := a.append(nil)
		if old, ok := t.storage.Get(alarmPrefix + name); !ok || !bytes.Equal(old, value) {
			t.put(alarmPrefix+name, value)
		}
	}
}

// nextAlarm returns the earliest alarm.
func (t *Turn) nextAlarm() (name string, a Alarm) {
	for n, other := range t.alarms() {
		if a.At == 0 || other.At < a.At || other.At == a.At && n < name {
			name, a = n, other
		}
	}
	return name, a
}

// keepAlarms undoes what would keep an alarm from ever being called, after Start, which runs each time that
// the room wakes. Start can't put off an alarm that is due or being retried, nor make a repeating one begin
// its interval anew. Before has the alarms as they were when the call began.
func (t *Turn) keepAlarms(before map[string]Alarm, began time.Time) {
	if !t.alarmSet {
		return
	}
	for name, now := range t.alarms() {
		old, was := before[name]
		anew := old.Every != 0 && now.Every == old.Every && now.At-now.Every >= began.UnixMilli()
		if was && now.At > old.At && (old.At <= began.UnixMilli() || old.Retry > 0 || anew) {
			planned, kept := t.run.storage.Get(plannedPrefix + name)
			if t.putAlarm(name, Alarm{old.Alarm, now.Every}); kept {
				t.put(plannedPrefix+name, planned)
			}
		}
	}
}

// plannedPrefix and the name of a repeating alarm that is being retried is where the time is stored for which
// it was set. Its next calls count from that time.
const plannedPrefix = ownPrefix + "a"

// planned returns the alarm as it was before it failed.
func (t *Turn) planned(name string, a Alarm) Alarm {
	if at := numberIn(t.storage, plannedPrefix+name); at != 0 && a.Retry > 0 {
		a.At = int64(at)
	}
	return a
}

// next returns the alarm that follows a successful call: the next time of a repeating alarm, or
// none. Missed times are skipped.
func (a Alarm) next(now int64) Alarm {
	if a.Every == 0 {
		return Alarm{}
	}
	missed := max(0, now-a.At) / a.Every
	return Alarm{persistence.Alarm{At: a.At + (missed+1)*a.Every}, a.Every}
}

// retry returns the alarm that follows a failed call. After the last retry it is the same as after
// a successful call.
func (a Alarm) retry(most int, now time.Time) Alarm {
	if int(a.Retry) >= most {
		return a.next(now.UnixMilli())
	}
	return Alarm{persistence.Alarm{At: now.Add(firstPause << a.Retry).UnixMilli(), Retry: a.Retry + 1}, a.Every}
}

// retryAlarm sets the alarm that follows a failed call.
func (t *Turn) retryAlarm(name string, a Alarm) {
	planned := t.planned(name, a)
	next := planned.retry(t.run.cfg.Limits.AlarmRetries, time.Now())
	if t.putAlarm(name, next); next.Retry > 0 && next.Every != 0 {
		t.put(plannedPrefix+name, binary.BigEndian.AppendUint64(nil, uint64(planned.At)))
	}
}

// alarmTask calls the room's code for an alarm, if that is still set by then.
func (r *room) alarmTask(a persistence.Alarm) *task {
	most := r.cfg.Limits.AlarmRetries
	return &task{
		name: "alarm",
		onCrash: func() *persistence.Change {
			t := &Turn{run: r.run, storage: r.run.currentStorage(), alarm: a}
			name, due := t.nextAlarm()
			logAlarm(r.run.log, name, due, most, rpc.ErrFailed)
			t.retryAlarm(name, due)
			return t.change()
		},
		call: func(t *Turn) error {
			if t.alarm != a {
				t.outcome = "stale"
				return nil
			}
			name, due := t.nextAlarm()
			planned := t.planned(name, due)
			t.putAlarm(name, planned.next(time.Now().UnixMilli()))
			if name == workAlarm { // the room is awake, and looks at its work afterwards
				t.outcome = "done"
				return nil
			}
			if t.run.has.Alarm == nil { // the program has changed since it was set
				t.run.log.Warn("alarm of room removed, because its behaviour has no Alarm method")
				return nil
			}
			t.durable, t.outcome = true, "done"
			err := t.call(func() error { return t.value.Alarm(t, name, time.UnixMilli(planned.At), int(due.Retry)) })
			if err == nil {
				return nil
			}
			logAlarm(t.run.log, name, due, most, err)
			t.discard()
			t.retryAlarm(name, due)
			if t.outcome = "failed"; int(due.Retry) >= most {
				t.outcome = "given_up"
			}
			return nil
		},
		after: func(r *room, e taskResult) {
			if r.alarmRuns = false; r.alarm != a {
				r.setDueTimer() // another alarm may have become due meanwhile
			}
			if e.err == nil {
				r.cfg.Metrics.Alarms.WithLabelValues(e.turn.outcome).Inc()
				r.endTurn(e, nil)
				r.resumeWork()
			}
		},
	}
}

// logAlarm logs that an alarm failed, and what happens next.
func logAlarm(log *slog.Logger, name string, a Alarm, most int, err error) {
	if name != "" {
		log = log.With("alarm", name)
	}
	switch {
	case int(a.Retry) < most:
		log.Warn("alarm of room failed, and is called again", "in", firstPause<<a.Retry, "retries_left", most-int(a.Retry), "err", err)
	case a.Every > 0:
		log.Error("alarm of room failed for the last time: it is called again at its next time", "tries", a.Retry+1, "err", err)
	default:
		log.Error("alarm of room failed for the last time and is removed: it is not called again until the room's code sets another by SetAlarm",
			"tries", a.Retry+1, "err", err)
	}
}
