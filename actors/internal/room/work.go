package room

import (
	"context"
	"errors"
	"fmt"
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
// goroutine of its own, and each of its steps is a turn of the room. The room stores which work is
// in progress, so that its next owner knows what is not finished.
type Work struct {
	room *room
	name string
	run  func(*Work) error
	ctx  context.Context
	end  context.CancelFunc
}

// Begin begins work when the turn is committed.
func (t *Turn) Begin(name string, run func(*Work) error) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	if name == "" || len(name) > maxWorkName {
		return ErrWorkName
	}
	if _, runs := t.storage.Get(workPrefix + name); runs && name != t.resumes {
		return fmt.Errorf("%w: %q", ErrWorkName, name)
	}
	if most := t.run.cfg.Limits.Work; countItems(t.storage, workPrefix, most) >= most {
		return ErrWorkSize
	}
	t.resumes = "" // it will have a goroutine again
	t.put(workPrefix+name, nil)
	t.wakeForWork()
	t.out.work = append(t.out.work, &Work{name: name, run: run})
	return nil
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

// beginWork begins work whose turn is committed.
func (r *room) beginWork(list []*Work) {
	if r.state != open && r.state != starting {
		return // the next owner finds it
	}
	for _, w := range list {
		w.room = r
		w.ctx, w.end = context.WithCancel(r.run.ctx)
		r.working[w.name] = w
		go w.do()
	}
}

// do runs the work until it ends.
func (w *Work) do() {
	err := w.protect()
	if w.room.run.ctx.Err() != nil { // the room has ended, and its next owner continues
		return
	}
	if err != nil {
		w.room.run.log.Warn("work beside the room failed", "work", w.name, "err", err)
	}
	w.room.do(func() { w.room.begin(endTask(w.name)) })
}

func (w *Work) protect() (err error) {
	defer w.end()
	defer func() {
		if p := recover(); p != nil {
			logPanic(w.room.run.log, "work beside the room panicked", p, "work", w.name)
			err = rpc.ErrFailed
		}
	}()
	return w.run(w)
}

// Context returns a context that ends with the work, and with the room.
func (w *Work) Context() context.Context { return w.ctx }

// Do calls f in a turn of the room, after the calls that wait. It returns when the turn is
// committed. If the room ends earlier, the error is ErrUnavailable or ErrUnknownOutcome.
func (w *Work) Do(f func(*Turn) error) error {
	done := make(chan *rpc.Answer, 1)
	var failed error
	w.room.do(func() {
		w.room.begin(&task{
			name: "work", request: &request{waiters: []waiter{{answer: func(a *rpc.Answer) { done <- a }}}},
			call: func(t *Turn) error {
				failed = t.call(func() error { return f(t) })
				return failed
			},
			after: (*room).requestDone,
		})
	})
	select {
	case answer := <-done:
		if err := answer.Err(); err == nil || failed == nil {
			return err
		}
		return failed // as f returned it
	case <-w.room.run.ctx.Done():
		select {
		case answer := <-done: // the room ended after the turn
			return answer.Err()
		default:
			return rpc.ErrUnavailable
		}
	}
}

// endTask removes work that has ended.
func endTask(name string) *task {
	return &task{
		name: "work",
		call: func(t *Turn) error {
			t.remove(workPrefix + name)
			t.wakeForWork()
			return nil
		},
		after: func(r *room, e taskResult) {
			delete(r.working, name)
			if e.err == nil {
				r.endTurn(e, nil)
			}
		},
	}
}

// resumeWork asks the room's code to resume the work that earlier owners have begun and not
// finished.
func (r *room) resumeWork() {
	eachItem(r.run.currentStorage(), workPrefix, func(name string, _ []byte) bool {
		r.begin(resumeTask(name))
		return true
	})
}

// resumeTask asks the room's code to begin work again. If the code does not do that, the work is
// forgotten.
func resumeTask(name string) *task {
	return &task{
		name: "resume",
		call: func(t *Turn) error {
			t.resumes = name
			if t.run.behaviour.Resume == nil {
				t.run.log.Warn("work beside the room was not finished, and its code has no Resume method", "work", name)
			} else if err := t.call(func() error { return t.run.behaviour.Resume(t, name) }); err != nil {
				t.run.log.Warn("work beside the room was not resumed", "work", name, "err", err)
				t.discard()
			}
			if t.resumes != "" { // it was not begun again
				t.remove(workPrefix + name)
				t.wakeForWork()
			}
			return nil
		},
		after: func(r *room, e taskResult) {
			r.logFailure(e)
			if e.err == nil {
				r.endTurn(e, nil)
			}
		},
	}
}
