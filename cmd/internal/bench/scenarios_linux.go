package bench

import (
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// readerPoll is the interval at which readers check for events while the CPU time of the server is
// measured. See request.Poll.
const readerPoll = 3 * time.Millisecond

// outcome is the result of a broadcast.
type outcome struct {
	published      published
	received       report
	cpu            time.Duration
	closed         int     // streams that the server closed, also during the warm-up
	frames, writes float64 // by the server's own count
}

// perDelivery returns the CPU time of the server for each delivered event, in microseconds.
func (o outcome) perDelivery() float64 { return micros(o.cpu) / max(o.received.Counts.deliveries(), 1) }

func (o outcome) perRead() float64 {
	return o.received.Counts.deliveries() / float64(max(o.received.Counts.Reads, 1))
}

// broadcast publishes to the open streams, and measures until all messages have arrived. No message
// is on its way when the measurement starts or ends. So the measured CPU time belongs exactly to
// the events that were received.
func (t *trial) broadcast(scenario string, streams, publishers int, rate float64) (o outcome) {
	sent := t.publish(publishing{publishers: publishers, rate: rate, duration: t.warmup})
	warmup := t.receive(sent.Accepted)
	before := t.metrics()
	o.cpu = t.cpuDuring(func() {
		o.published = t.publish(publishing{publishers: publishers, rate: rate, duration: t.duration})
		o.received = t.receive(sent.Accepted + o.published.Accepted)
	})
	after := t.metrics()
	o.frames = after["parlor_streams_frames_total"] - before["parlor_streams_frames_total"]
	o.writes = after["parlor_streams_writes_total"] - before["parlor_streams_writes_total"]
	sent.add(&o.published)
	o.closed = t.check(scenario, streams, sent, warmup, o.received).Closed
	return o
}

// fanout measures the CPU time if each event is flushed separately.
func fanout(t *trial, streams int) {
	t.open(request{Open: streams, Poll: readerPoll})
	o := t.broadcast("fanout", streams, 1, t.rate)
	t.add("fanout.cpu_per_delivery", streams, o.perDelivery())
	t.add("fanout.events_per_read", streams, o.perRead())
}

// latency measures the time from publishing to arrival.
func latency(t *trial, streams int) {
	t.open(request{Open: streams})
	o := t.broadcast("latency", streams, 1, t.rate)
	t.add("latency.receipt_p50", streams, millis(o.received.Latency.quantile(0.50)))
	t.add("latency.receipt_p99", streams, millis(o.received.Latency.quantile(0.99)))
	t.add("latency.receipt_max", streams, millis(o.received.Latency.Max))
	t.add("latency.answer_p50", streams, millis(o.published.answer.quantile(0.50)))
}

// flood measures the CPU time if messages are published faster than the server flushes. They may
// even be published faster than the server can write to the streams. Then the server closes streams
// that are too slow, and flood tries again at half the rate.
func flood(t *trial, streams int) {
	var o outcome
	var accepted float64 // per second
	for try, rate := 1, t.floodRate; ; try, rate = try+1, accepted/2 {
		checks := t.result.Checks
		t.open(request{Open: streams, Poll: readerPoll})
		o = t.broadcast("flood", streams, t.publishers, rate)
		accepted = perSecond(o.published.Accepted, o.published.elapsed)
		if o.closed <= streams/100 || accepted <= 1 || try == 5 {
			break
		}
		t.result.Checks = checks // this try does not count
		t.result.note("flood, %s: at %.0f messages a second %d of %d streams were closed, so half the rate was tried", t.peer.Name, accepted, o.closed, streams)
		t.stop()
		if !t.start("") {
			return
		}
	}
	t.add("flood.cpu_per_delivery", streams, o.perDelivery())
	t.add("flood.publishes", streams, accepted)
	t.add("flood.deliveries", streams, perSecond(o.received.Counts.deliveries(), o.published.elapsed))
	t.add("flood.events_per_read", streams, o.perRead())
	t.add("flood.streams_closed", streams, float64(o.closed))
	if o.writes > 0 {
		t.add("flood.events_per_write", streams, o.frames/o.writes)
	}
}

// throughput measures publishers. Each of them publishes to one room at one node. The names of the
// results start with the name of the series.
func (t *trial) throughput(s series, publishers, rooms int) {
	var urls []string
	for i := range publishers {
		urls = append(urls, perRoom(t.server.Publish[i%len(t.server.Publish)], fmt.Sprint(t.room, "-", i%rooms)))
	}
	for i := range rooms {
		t.ok(t.server.createRoom(t.ctx, fmt.Sprint(t.room, "-", i)))
	}
	warmup := t.publish(publishing{urls: urls, publishers: publishers, duration: t.warmup})
	var sent published
	cpu := t.cpuDuring(func() { sent = t.publish(publishing{urls: urls, publishers: publishers, duration: t.duration}) })
	t.addTo(s, s.Name+".accepted", perSecond(sent.Accepted, sent.elapsed))
	t.addTo(s, s.Name+".answer_p50", millis(sent.answer.quantile(0.50)))
	t.addTo(s, s.Name+".answer_p99", millis(sent.answer.quantile(0.99)))
	t.addTo(s, s.Name+".cpu", micros(cpu)/float64(max(sent.Accepted, 1)))
	sent.add(&warmup)
	t.check(s.Name, 0, sent)
}

// publishRate measures how many messages per second a server stores durably.
func publishRate(t *trial, publishers int) {
	t.throughput(series{Name: "publish", Clients: publishers}, publishers, 16)
}

// cluster measures the CPU time of an idle cluster, and how many messages of 64 publishers it accepts
// in that many rooms.
func cluster(t *trial, rooms int) {
	t.pause(t.warmup)
	cpu := t.cpuDuring(func() { t.pause(t.duration) })
	t.add("cluster.idle", 0, 100*cpu.Seconds()/t.duration.Seconds())
	t.throughput(series{Name: "cluster", Rooms: rooms}, 64, rooms)
}

// connect measures the CPU time for opening streams on an idle server. It also measures how long a
// new stream waits for the head of its answer during a broadcast to others.
func connect(t *trial, streams int) {
	const batches = 3
	batch := request{Open: streams, Poll: readerPoll, Reset: true}
	t.open(batch) // as a warm-up
	var all, opened report
	var cpu time.Duration
	for range batches {
		t.ask(request{Close: true})
		// The server needs some time to notice the closed streams. This CPU time must not be counted
		// for the next streams.
		t.pause(min(t.duration, time.Second))
		cpu += t.cpuDuring(func() { opened = t.open(batch) })
		opened.Elapsed += all.Elapsed
		all.add(&opened)
	}
	t.add("connect.rate", streams, perSecond(all.Head.Count, all.Elapsed))
	t.add("connect.cpu", streams, micros(cpu)/float64(max(all.Head.Count, 1)))
	t.add("connect.failed", streams, 100*float64(all.Failed)/float64(batches*streams))
	t.add("connect.first_event_p95", streams, millis(all.Head.quantile(0.95)))
	connectUnderLoad(t, streams)
}

// connectUnderLoad opens streams in a quiet room, one at a time, while the other streams receive
// 250,000 events per second together.
func connectUnderLoad(t *trial, streams int) {
	const rate = 50
	var prober pool
	defer prober.close()
	t.ok(prober.grow(t.ctx, t.program.Self, 1))
	var o outcome
	var load sync.WaitGroup
	load.Go(func() { o = t.broadcast("connect", streams, 16, max(250_000/float64(streams), 1)) })
	probes, err := prober.ask(request{
		Open: max(int((t.warmup+t.duration).Seconds()*rate), 1), URL: t.server.Streams, Rooms: []string{t.room + "-quiet"}, Token: t.server.Token,
		Unordered: true, AtOnce: 1, Rate: rate, Timeout: openTimeout + t.warmup + t.duration,
	})
	t.ok(err)
	load.Wait()
	t.add("connect.head_p50", streams, millis(probes.Head.quantile(0.50)))
	t.add("connect.head_p99", streams, millis(probes.Head.quantile(0.99)))
	t.add("connect.load", streams, perSecond(o.received.Counts.deliveries(), o.published.elapsed))
}

// idle measures the memory of idle streams: without streams, with a fifth of them, and with all.
func idle(t *trial, streams int) {
	if t.server.Pids == nil {
		return
	}
	// Open and close some streams first. The memory that the server needs for the first stream of
	// all must not be counted.
	t.open(request{Open: 100})
	sent := t.publish(publishing{publishers: 1, rate: 10, duration: time.Second})
	warmup := t.receive(sent.Accepted)
	t.ask(request{Close: true})
	fifth := max(streams/5, 1)
	var at [3]memory
	for i, more := range []int{0, fifth, streams - fifth} {
		if more > 0 {
			t.open(request{Open: more})
		}
		at[i] = t.stableMemory()
	}
	t.check("idle", streams, sent, warmup, t.receive(0))
	t.add("idle.user_memory", streams, (at[2].user-at[0].user)/float64(streams))
	t.add("idle.user_memory_slope", streams, (at[2].user-at[1].user)/float64(max(streams-fifth, 1)))
	if at[0].kernel > 0 {
		t.add("idle.kernel_memory", streams, (at[2].kernel-at[0].kernel)/2/float64(streams)) // both ends are on this machine
	}
	if at[0].heap > 0 {
		t.add("idle.heap", streams, (at[2].heap-at[0].heap)/float64(streams))
	}
}

// sleepingRooms publishes to many rooms, starts the server again with their data, and measures it.
func sleepingRooms(t *trial, rooms int) {
	if t.target != "" {
		return // a target can't be restarted
	}
	var names, urls []string
	for i := range rooms {
		names = append(names, fmt.Sprint(t.room, "-", i))
		urls = append(urls, perRoom(t.server.Publish[0], names[i]))
	}
	sent := t.publish(publishing{urls: urls, each: true, publishers: t.publishers})
	if sent.Accepted < uint64(rooms) {
		t.fail(fmt.Errorf("%d of %d rooms were filled: %w", sent.Accepted, rooms, sent.err))
	}
	t.stop()
	disk, err := diskBytes(t.data)
	began := time.Now()
	if !t.ok(err) || !t.start(t.data) {
		return
	}
	took := time.Since(began)
	private, resident, err := memoryOf(t.pids())
	t.ok(err)
	// Check some of the rooms. Each must have one message.
	t.server.Streams = strings.Replace(t.server.Streams, "replay=0&", "", 1)
	sample := names[:min(rooms, 100)]
	t.open(request{Open: len(sample), Rooms: sample})
	t.check("rooms", len(sample), sent, t.receive(1))
	t.add("rooms.publishes", 0, perSecond(sent.Accepted, sent.elapsed))
	t.add("rooms.disk", 0, disk/float64(rooms))
	t.add("rooms.start", 0, took.Seconds())
	t.add("rooms.memory_after_start", 0, private/1e6)
	t.add("rooms.resident_after_start", 0, resident/1e6)
}

// diskBytes returns the total size of all files in a folder.
func diskBytes(dir string) (total float64, err error) {
	err = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			total += float64(info.Size())
		}
		return err
	})
	return total, err
}

// durableAppend returns a measurement of how many appends per second a server accepts.
func durableAppend(producers, streams int) measurement {
	return func(t *trial, _ int) {
		t.throughput(series{Name: "durable.append", Clients: producers, Rooms: streams}, producers, streams)
	}
}

// durableFanout measures the CPU time for an append that is delivered to a reader.
func durableFanout(t *trial, readers int) {
	t.open(request{Open: readers, Poll: readerPoll})
	o := t.broadcast("durable", readers, 1, t.rate)
	// Events that only say where the stream is do not count.
	t.add("durable.cpu_per_delivery", readers, micros(o.cpu)/float64(max(o.received.Counts.Messages, 1)))
}

// durableLatency measures the time from an append to its arrival.
func durableLatency(t *trial, readers int) {
	t.open(request{Open: readers})
	o := t.broadcast("durable", readers, 1, t.rate)
	t.add("durable.receipt_p50", readers, millis(o.received.Latency.quantile(0.50)))
	t.add("durable.receipt_p99", readers, millis(o.received.Latency.quantile(0.99)))
}

// durableRead measures one client that reads a stream of 60 MB from its beginning, again and again.
func durableRead(t *trial, _ int) {
	url := perRoom(t.server.Publish[0], t.room)
	sent := t.publish(publishing{urls: slices.Repeat([]string{url}, 1000), each: true, publishers: 4, size: maxSize})
	var megabytes float64
	var took time.Duration
	cpu := t.cpuDuring(func() {
		for began := time.Now(); took < t.duration && t.ctx.Err() == nil; took = time.Since(began) {
			got, want := t.readAll(url), int(sent.Accepted)*maxSize
			if got < want {
				t.fail(fmt.Errorf("the stream has %d bytes of %d", got, want))
			}
			megabytes += float64(got) / 1e6
		}
	})
	t.add("durable.read", 0, megabytes/took.Seconds())
	t.add("durable.read_cpu", 0, millis(cpu)/megabytes)
}

// readAll reads a durable stream from its beginning to its end, and returns its size.
func (t *trial) readAll(url string) (size int) {
	for offset := "-1"; ; {
		a, err := fetch(t.ctx, answerTimeout, http.MethodGet, url+"?offset="+offset, t.server.Token)
		size += len(a.Body)
		next := a.Header.Get("Stream-Next-Offset")
		if !t.ok(err) || a.Header.Get("Stream-Up-To-Date") == "true" || next == offset {
			return size
		}
		offset = next
	}
}

// durableMemory measures the memory of readers that wait for data. Servers end their streams after
// a minute, so there is no second measurement with fewer of them.
func durableMemory(t *trial, readers int) {
	if t.server.Pids == nil {
		return
	}
	// The memory that the server needs for the first readers must not be counted.
	t.open(request{Open: 100})
	t.ask(request{Close: true})
	before := t.stableMemory()
	t.open(request{Open: readers})
	t.add("durable.user_memory", readers, (t.stableMemory().user-before.user)/float64(readers))
}

func micros(d time.Duration) float64 { return float64(d) / 1e3 }

func millis(d time.Duration) float64 { return float64(d) / 1e6 }

func perSecond[N int | uint64 | float64](n N, d time.Duration) float64 {
	return float64(n) / max(d.Seconds(), 1e-9)
}
