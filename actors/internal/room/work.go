package room

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Errors of work beside the room. Package actors explains them.
var (
	ErrWorkName = errors.New("the name of work is empty, too long, or that of work under way")
	ErrWorkSize = errors.New("too much work is under way beside the room")
)

// maxWorkName is the maximum length of the name of work, in bytes.
const maxWorkName = 128

// Work is something that takes long and that a call has begun. It runs beside the room, on a
// goroutine of its own, and each of its steps is a turn of the room. The room stores the name of each
// unfinished work with its failures, so that the next value of the room's code can resume it.
type Work struct {
	// Static once the turn that begins it is committed.
	room     *room
	name     string
	run      func(*Work) error
	value    *value // that has begun it
	resumes  bool   // it takes the place of unfinished work
	byStart  bool
	failures failures
	ctx      context.Context
	end      context.CancelFunc
	returned chan struct{} // closed when run has returned
}

// Begin begins work when the turn is committed. The name of unfinished work of an earlier value is free
// for Start, and for the call that resumes it.
func (t *Turn) Begin(name string, run func(*Work) error) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	if name == "" || len(name) > maxWorkName {
		return ErrWorkName
	}
	stored, unfinished := t.storage.Get(workPrefix + name)
	switch most := t.run.cfg.Limits.Work; {
	case unfinished && (t.runs(name) || t.name != startCall && name != t.resumes):
		return fmt.Errorf("%w: %q", ErrWorkName, name)
	case unfinished:
	case countItems(t.storage, workPrefix, most) >= most:
		return ErrWorkSize
	default:
		t.put(workPrefix+name, nil)
		t.wakeForWork()
	}
	t.out.work = append(t.out.work, &Work{
		name: name, run: run, value: t.value, resumes: unfinished, byStart: t.name == startCall, failures: readFailures(stored),
	})
	return nil
}

// runs reports whether the room's value has begun work with this name, in this turn or before.
func (t *Turn) runs(name string) bool {
	return t.value.works[name] != nil || slices.ContainsFunc(t.out.work, func(w *Work) bool { return w.name == name })
}

// Stop ends work, and reports whether there was any with this name.
func (t *Turn) Stop(name string) (bool, error) {
	if err := t.enter(); err != nil {
		return false, err
	}
	defer t.mu.Unlock()
	stopped := t.endWork(name)
	t.touched = t.touched || stopped
	return stopped, nil
}

// endWork removes work, which can take no step after this turn. It reports whether there was any.
func (t *Turn) endWork(name string) bool {
	if !t.remove(workPrefix + name) {
		return false
	}
	t.wakeForWork()
	t.out.work = slices.DeleteFunc(slices.Clone(t.out.work), func(w *Work) bool { return w.name == name })
	if w := t.value.works[name]; w != nil {
		t.out.ended = append(t.out.ended, w)
	}
	return true
}

// Working returns the names of all unfinished work, sorted.
func (t *Turn) Working() (names []string) {
	if t.enter() != nil {
		return nil
	}
	defer t.mu.Unlock()
	eachItem(t.storage, workPrefix, func(name string, _ []byte) bool {
		names = append(names, name)
		return true
	})
	return names
}

// keepWork notes which work a successful turn has ended and begun.
func (v *value) keepWork(out *effects) {
	for _, w := range out.ended {
		delete(v.works, w.name)
	}
	for _, w := range out.work {
		if v.works == nil {
			v.works = make(map[string]*Work)
		}
		v.works[w.name] = w
	}
}

// A room with unfinished work has an alarm of its own. If the room's node dies, the alarm wakes the
// room at its next owner, which resumes the work. No alarm that the room's code has set has this name.
const (
	workAlarm = "\x00work"
	workWake  = 10 * time.Second
)

// wakeForWork sets the alarm if there is work and no alarm yet, and removes it if there is none.
func (t *Turn) wakeForWork() {
	works := countItems(t.storage, workPrefix, 1) > 0
	if _, set := t.storage.Get(alarmPrefix + workAlarm); works == set {
		return
	}
	var a Alarm
	if works {
		a = Alarm{persistence.Alarm{At: time.Now().Add(workWake).UnixMilli()}, workWake.Milliseconds()}
	}
	t.putAlarm(workAlarm, a)
}

// changeWork ends and begins the work of a turn that is committed.
func (r *room) changeWork(out *effects) {
	if r.state != open && r.state != starting {
		return // the next owner finds it
	}
	for _, w := range out.ended {
		if w.end != nil {
			w.end()
		}
	}
	for _, w := range out.work {
		if w.value.ctx.Err() != nil {
			continue // the next value finds it
		}
		w.room, w.returned = r, make(chan struct{})
		w.ctx, w.end = context.WithCancel(w.value.ctx)
		pause := w.failures.wait()
		if w.byStart && r.failedSteps > 0 { // it may be what has made the room start again
			pause = max(pause, r.cfg.Limits.pauseAfter(r.failedSteps))
		}
		go w.do(r.working[w.name], pause)
		r.working[w.name] = w
	}
}

// do runs the work until it ends. Before is the last work with this name that has not returned, or nil.
func (w *Work) do(before *Work, pause time.Duration) {
	r := w.room
	if before != nil && w.resumes {
		waiting, cancel := context.WithTimeout(w.ctx, r.kind.Limit)
		select {
		case <-before.returned:
		case <-waiting.Done():
		}
		cancel()
	}
	if (pause == 0 || sleep(w.ctx, pause)) && w.ctx.Err() == nil {
		if err := w.protect(); err != nil && w.ctx.Err() == nil {
			r.run.log.Warn("work beside the room failed", "work", w.name, "err", err)
		}
	}
	finished := w.ctx.Err() == nil
	w.end()
	close(w.returned)
	r.do(func() {
		if r.working[w.name] == w {
			delete(r.working, w.name)
		}
		if finished {
			r.begin(w.endTask())
		}
		r.wentOn(w)
	})
}

func (w *Work) protect() (err error) {
	defer func() {
		if p := recover(); p != nil {
			logPanic(w.room.run.log, "work beside the room panicked", p, "work", w.name)
			err = rpc.ErrFailed
		}
	}()
	return w.run(w)
}

// Context returns a context that ends with the work, and with the value that has begun it.
func (w *Work) Context() context.Context { return w.ctx }

// Do calls f in a turn of the room, after the calls that wait. It returns when the turn is
// committed. If the work or the room ends earlier, the error is ErrUnavailable or ErrUnknownOutcome.
func (w *Work) Do(f func(*Turn) error) error {
	done := make(chan *rpc.Answer, 1)
	var failed atomic.Pointer[error]
	w.room.do(func() {
		w.room.begin(w.stepTask(f, &failed, &request{waiters: []waiter{{answer: func(a *rpc.Answer) { done <- a }}}}))
		w.room.wentOn(w)
	})
	var err error
	select {
	case answer := <-done:
		err = answer.Err()
	case <-w.room.run.ctx.Done():
		select {
		case answer := <-done: // the room ended after the turn
			err = answer.Err()
		default:
			err = rpc.ErrUnavailable
		}
	}
	if own := failed.Load(); own != nil {
		return *own // as f returned it
	}
	return err
}

// stepTask calls f as a step of the work. If its error discards the room's value, the work is over, and
// is not resumed: it has been told what went wrong.
func (w *Work) stepTask(f func(*Turn) error, failed *atomic.Pointer[error], q *request) *task {
	over := false
	return &task{
		name: stepCall, request: q,
		onCrash: func() *persistence.Change {
			return &persistence.Change{Puts: []persistence.Item{w.failures.again(&w.room.cfg.Limits).item(workPrefix + w.name)}}
		},
		call: func(t *Turn) error {
			if over = t.value.works[w.name] != w; over {
				return nil
			}
			err := t.call(func() error { return f(t) })
			if err == nil {
				return nil
			}
			if failed.Store(&err); !t.spoiled {
				return err
			}
			t.run.log.Warn("a step of work failed after it had stored or sent something, so the work ends", "work", w.name, "err", err)
			t.discard()
			t.endWork(w.name)
			return nil
		},
		after: func(r *room, e taskResult) {
			if !e.crashed && over {
				q.fail(rpc.ErrUnavailable)
				return
			}
			if e.discards {
				r.failedSteps++
			}
			if e.err == nil && e.turn.alarmSet && e.turn.alarm.At <= r.now()+stepGrace.Milliseconds() {
				r.stepped, r.steppedUntil = w, time.Time{}
			}
			r.requestDone(e)
		},
	}
}

// stepGrace is how long an alarm that a step has set for now waits for the work to go on. If that was the
// last step, the name of the work is free when the alarm is called.
const stepGrace = 250 * time.Millisecond

// awaitsWork reports whether a due alarm has to wait for the work that has set it.
func (r *room) awaitsWork() bool {
	if r.stepped == nil {
		return false
	}
	if r.steppedUntil.IsZero() {
		r.steppedUntil = time.Now().Add(stepGrace)
	}
	if left := time.Until(r.steppedUntil); left > 0 {
		r.dueTimer.after(left, r.runDue)
		return true
	}
	r.stepped = nil
	return false
}

// wentOn notes that work has returned, or asked for its next step.
func (r *room) wentOn(w *Work) {
	if r.stepped == w {
		r.stepped = nil
		r.setDueTimer()
	}
}

// endTask removes work that has returned.
func (w *Work) endTask() *task {
	return &task{name: "end of work", after: (*room).callDone, call: func(t *Turn) error {
		if t.value.works[w.name] == w {
			t.endWork(w.name)
		}
		return nil
	}}
}

// resumeTasks returns a task for each unfinished work that does not run.
func (r *room) resumeTasks() (tasks []*task) {
	eachItem(r.run.currentStorage(), workPrefix, func(name string, value []byte) bool {
		if w := r.working[name]; w == nil || w.ctx.Err() != nil {
			tasks = append(tasks, r.resumeTask(name, readFailures(value)))
		}
		return true
	})
	return tasks
}

// resumeWork asks the room's code to resume the work that earlier values have not finished.
func (r *room) resumeWork() {
	for _, t := range r.resumeTasks() {
		r.begin(t)
	}
}

// resumeTask asks the room's code to begin work again. If the code does not do that, the work is
// forgotten. If the code fails, the alarm for work brings the next try.
func (r *room) resumeTask(name string, known failures) *task {
	key, limits, log := workPrefix+name, &r.cfg.Limits, r.run.log.With("work", name)
	return &task{
		name: "resume", after: (*room).callDone,
		onCrash: func() *persistence.Change {
			known.again(limits).log(log, limits, "ResumeWork", rpc.ErrFailed)
			return &persistence.Change{Puts: []persistence.Item{known.again(limits).item(key)}}
		},
		call: func(t *Turn) error {
			stored, unfinished := t.storage.Get(key)
			switch f := readFailures(stored); {
			case !unfinished || t.runs(name):
				return nil
			case f.exhausted(limits):
				log.Error("work beside the room failed for the last time and is forgotten; mend the room's code, and let it begin the work again", "tries", f.count)
			case f.wait() > 0:
				return nil
			case t.value.Resume == nil:
				log.Warn("work beside the room was not finished, and is forgotten; give the room's code a ResumeWork method to continue it")
			default:
				t.resumes = name
				if err := t.call(func() error { return t.value.Resume(t, name) }); err != nil {
					f = f.again(limits)
					f.log(log, limits, "ResumeWork", err)
					t.discard()
					t.put(key, f.item(key).Value)
					return nil
				}
			}
			if !t.runs(name) {
				t.endWork(name)
			}
			return nil
		},
	}
}
