package room

import "sync"

const (
	// turnsInARow is how many messages a room takes before others may run.
	turnsInARow = 300
	// keptWorkers is how many goroutines of a dispatcher wait for work.
	keptWorkers = 32
	// maxWorkers bounds the memory for stacks when all rooms get a message at once, for example
	// because they have to go to sleep.
	maxWorkers = 512
)

// dispatcher runs the mailboxes of the rooms. It keeps some of its goroutines, because the stack of
// a new one has to grow in almost every turn, which takes longer than the turn's own work.
type dispatcher struct {
	mu sync.Mutex
	// Guarded by mu.
	queue   []func()  // mailboxes that wait for a worker; at most one for each room
	queued  sync.Cond // wakes idle workers
	workers int
	idle    int  // workers that wait, and have not been woken
	waking  bool // a worker was woken or started, and does not run yet
	closed  bool
}

func newDispatcher() *dispatcher {
	d := new(dispatcher)
	d.queued.L = &d.mu
	return d
}

// Schedule runs a mailbox until it is empty. It does not block.
func (d *dispatcher) Schedule(run func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue = append(d.queue, run)
	d.wakeLocked()
}

// wakeLocked wakes or starts a worker if mailboxes wait. Only one worker wakes at a time, and then
// wakes the next. So on a busy machine a few workers run many mailboxes, but no mailbox has to wait
// for another one that blocks.
func (d *dispatcher) wakeLocked() {
	switch {
	case d.waking || len(d.queue) == 0:
	case d.idle > 0:
		d.idle--
		d.waking = true
		d.queued.Signal()
	case d.workers < maxWorkers:
		d.workers++
		d.waking = true
		go d.work()
	}
}

// Throughput implements actor.Dispatcher.
func (d *dispatcher) Throughput() int { return turnsInARow }

// work runs mailboxes until the worker is not needed any more.
func (d *dispatcher) work() {
	d.mu.Lock()
	for {
		d.waking = false
		for len(d.queue) > 0 {
			run := d.queue[0]
			d.queue[0], d.queue = nil, d.queue[1:]
			d.wakeLocked()
			d.mu.Unlock()
			run()
			d.mu.Lock()
		}
		if d.closed || d.idle == keptWorkers {
			break
		}
		d.idle++
		d.queued.Wait()
	}
	d.workers--
	d.mu.Unlock()
}

// close ends the idle workers. Mailboxes are still run after that.
func (d *dispatcher) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed, d.idle = true, 0
	d.queued.Broadcast()
}
