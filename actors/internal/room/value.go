package room

import (
	"context"
	"slices"
	"time"
)

// A room has one value of its code at a time. It is made when the code starts, and discarded when the
// room ends here, or when a call fails that may have changed its fields. All that refers to a value ends
// with it: its work, the requests that it holds back, and its functions for answers of other rooms. So no
// call ever reaches a value after its successor was made.

// value is one value of a room's code. It belongs to the runner's goroutine, except for its context.
type value struct {
	Behaviour
	ctx   context.Context // ends when the value is discarded
	end   context.CancelFunc
	works map[string]*Work // that may take steps, by name
}

func (r *runner) newValue() *value {
	v := &value{Behaviour: r.kind.New()}
	v.ctx, v.end = context.WithCancel(r.ctx)
	return v
}

// startTask calls Start of the room's value. If that was discarded, it makes the next one first.
func startTask() *task {
	return &task{name: startCall, after: (*room).started, call: func(t *Turn) error {
		if t.value.ctx.Err() != nil {
			t.run.value = t.run.newValue()
			t.value = t.run.value
		}
		if t.value.Start == nil {
			return nil
		}
		alarms, began := t.alarms(), time.Now()
		if err := t.call(func() error { return t.value.Start(t) }); err != nil {
			return err
		}
		t.keepAlarms(alarms, began)
		return nil
	}}
}

// renew continues after the runner has discarded the value. The next value starts, resumes the work and
// gets the requests that were only waiting, before any call that is in the queue.
func (r *room) renew() {
	first := append([]*task{startTask()}, r.resumeTasks()...)
	for _, q := range r.heldInOrder() {
		if q.again == nil {
			r.giveUpHeld(q)
			continue
		}
		r.unhold(q)
		if q.waits = false; q.entry != nil {
			r.inProgress[q.entry.Hash] = q
		}
		first = append(first, q.again)
	}
	for _, t := range first {
		r.tasks[t] = struct{}{}
	}
	r.run.resume(first)
}

// resume puts calls at the head of the queue of a runner that has discarded its value, and makes them.
func (r *runner) resume(first []*task) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.queue, r.paused = slices.Concat(first, r.queue), false
	r.wakeLocked()
}
