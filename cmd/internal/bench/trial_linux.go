package bench

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

const (
	openTimeout     = time.Minute      // for opening streams
	deliveryTimeout = 10 * time.Second // for messages that are on their way
)

// trial is one measurement: a new server, and its readers. The first error ends ctx. After that all
// methods return soon and record nothing, so scenarios need not check for errors.
type trial struct {
	*run
	ctx  context.Context
	fail context.CancelCauseFunc
	peer Peer

	server  *Server
	data    string // directory of the server
	room    string
	readers pool
}

// ok ends the trial if err is not nil, and reports whether the trial goes on.
func (t *trial) ok(err error) bool {
	if err != nil {
		t.fail(err)
	}
	return t.ctx.Err() == nil
}

// start starts a server with the directory of an earlier one, or with a new one if data is empty. It
// also chooses a new room.
func (t *trial) start(data string) bool {
	t.started++
	t.data = cmp.Or(data, filepath.Join(t.dir, fmt.Sprint(t.started)))
	t.room = fmt.Sprintf("bench-%d-%d", os.Getpid(), t.started)
	if !t.ok(os.MkdirAll(t.data, 0o700)) {
		return false
	}
	ctx, cancel := context.WithTimeout(t.ctx, startTimeout)
	defer cancel()
	var err error
	t.server, err = t.peer.Start(ctx, t.data)
	return t.ok(err) && t.ok(t.server.createRoom(t.ctx, t.room))
}

// stop ends all processes. The readers end first, so that the server has no streams to close.
func (t *trial) stop() {
	t.readers.close()
	if t.server != nil {
		t.server.Stop()
		t.server = nil
	}
}

func (t *trial) pause(d time.Duration) bool { return nodes.Pause(t.ctx, d) == nil }

// ask sends a request to all processes of readers.
func (t *trial) ask(req request) report {
	total, err := t.readers.ask(req)
	t.ok(err)
	return total
}

// receive waits until each stream has received that many messages since it was opened. It returns
// what has arrived since the last call.
func (t *trial) receive(messages uint64) report {
	return t.ask(request{Until: messages, Timeout: deliveryTimeout, Reset: true})
}

// open opens streams. The processes of readers do this one after the other, because they would only
// slow each other down.
func (t *trial) open(req request) (total report) {
	if req.Open > maxFiles()-300 {
		t.fail(fmt.Errorf("%d streams need more than the %d descriptors that a process may have", req.Open, maxFiles()))
	}
	req.URL, req.Token, req.Unordered, req.AtOnce, req.Timeout = t.server.Streams, t.server.Token, t.server.Unordered, 256, openTimeout
	if req.Rooms == nil {
		req.Rooms = []string{t.room}
	}
	for i, left := 0, req.Open; left > 0 && t.ok(t.readers.grow(t.ctx, t.program.Self, i+1)); i++ {
		req.Open, req.From = min(left, perReader), sourceIP(i)
		part, err := t.readers[i : i+1].ask(req)
		t.ok(err)
		part.Elapsed += total.Elapsed
		total.add(&part)
		left -= req.Open
	}
	if total.Open == 0 {
		t.fail(fmt.Errorf("no stream could be opened: %s", total.Error))
	}
	return total
}

// publish publishes messages. By default they have the size of --size, and go to the room of the trial.
func (t *trial) publish(spec publishing) published {
	if spec.urls == nil {
		spec.urls = []string{perRoom(t.server.Publish[0], t.room)}
	}
	spec.size, spec.token = cmp.Or(spec.size, t.size), t.server.Token
	return publish(t.ctx, spec)
}

// pids returns the processes of the server, if they are known.
func (t *trial) pids() []int {
	if t.server.Pids == nil {
		return nil
	}
	pids, err := t.server.Pids()
	t.ok(err)
	return pids
}

// cpuDuring returns the CPU time that the server uses while do runs, or 0 if it is unknown. With
// --profiles it also saves a CPU profile of each node.
func (t *trial) cpuDuring(do func()) time.Duration {
	before, err1 := cpuOf(t.pids())
	var profiling sync.WaitGroup
	if t.profiles != "" {
		for _, admin := range t.server.Nodes {
			profiling.Go(func() { t.saveProfile(admin) })
		}
	}
	do()
	profiling.Wait()
	after, err2 := cpuOf(t.pids())
	t.ok(cmp.Or(err1, err2))
	return after - before
}

func (t *trial) saveProfile(admin string) {
	url := fmt.Sprint(admin, "/debug/pprof/profile?seconds=", max(1, int(t.duration.Seconds())))
	if a, err := fetch(t.ctx, t.duration+answerTimeout, http.MethodGet, url, ""); t.ok(err) {
		t.ok(os.WriteFile(filepath.Join(t.profiles, rand.Text()+".pprof"), a.Body, 0o600))
	}
}

// admin returns a page of the server's admin address, or "" if it has none.
func (t *trial) admin(path string) string {
	if t.server.Admin == "" {
		return ""
	}
	a, err := fetch(t.ctx, answerTimeout, http.MethodGet, t.server.Admin+path, "")
	t.ok(err)
	return string(a.Body)
}

// metrics returns the server's own metrics. Those with the same name and different labels are added up.
func (t *trial) metrics() map[string]float64 {
	all := make(map[string]float64)
	for line := range strings.Lines(t.admin("/metrics")) {
		if at := strings.LastIndexByte(line, ' '); at > 0 && line[0] != '#' {
			name, _, _ := strings.Cut(line[:at], "{")
			value, _ := strconv.ParseFloat(strings.TrimSpace(line[at:]), 64)
			all[name] += value
		}
	}
	return all
}

// memory is the memory of a server and of the kernel at one moment, in bytes.
type memory struct{ user, kernel, heap float64 }

// stableMemory waits until the memory of the server no longer changes, and returns it.
func (t *trial) stableMemory() memory {
	t.admin("/debug/pprof/heap?gc=1") // with gc=1, a Go server collects its garbage before it answers
	// The pause is longer than a server needs to notice that it is idle, and to return memory to the
	// system.
	for began, last := time.Now(), 1.0; t.pause(min(11*time.Second, 2*t.duration)); {
		user, _, err := memoryOf(t.pids())
		if !t.ok(err) || math.Abs(user/last-1) < 0.005 || time.Since(began) > 40*time.Second {
			return memory{user, socketMemory(), t.metrics()["go_memstats_heap_inuse_bytes"]}
		}
		last = user
	}
	return memory{}
}

// add records a value that was measured with that many streams.
func (t *trial) add(name string, streams int, value float64) {
	t.addTo(series{Streams: streams}, name, value)
}

// addTo records a measured value, except an unknown CPU time.
func (t *trial) addTo(s series, name string, value float64) {
	if t.ctx.Err() == nil && (value != 0 || !strings.Contains(name, "cpu")) {
		s.Name, s.System = name, t.peer.Name
		t.result.add(s, value)
	}
}

// check records whether the streams received everything.
func (t *trial) check(scenario string, streams int, sent published, reports ...report) check {
	c := check{Scenario: scenario, System: t.peer.Name, Streams: streams, Round: t.round + 1, published: sent}
	c.include(reports...)
	if t.ctx.Err() == nil {
		t.result.Checks = append(t.result.Checks, c)
	}
	return c
}
