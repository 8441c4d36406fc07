package actors_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// watcher is a behaviour that stores who is on the room, and records what it is told. Several nodes
// may share it.
type watcher struct {
	script
	t    testing.TB
	told answers
	fail func(actors.Subscriber) error // returns the error of Connect; may be nil
}

// Connect implements actors.Connecter.
func (w *watcher) Connect(c *actors.Context, s actors.Subscriber) error {
	if err := errors.Join(w.note(c, "+", s), c.Storage().PutJSON("who:"+s.ID, s.Client)); err != nil {
		w.t.Error(err)
	}
	if w.fail != nil {
		return w.fail(s)
	}
	return nil
}

// Disconnect implements actors.Disconnecter.
func (w *watcher) Disconnect(c *actors.Context, s actors.Subscriber) error {
	_, err := c.Storage().Delete("who:" + s.ID)
	return errors.Join(err, w.note(c, "-", s))
}

// note records "+client" or "-client", both in the watcher and in the storage of the room. It also
// checks that the room lists the subscriber after "+", and no longer after "-".
func (w *watcher) note(c *actors.Context, what string, s actors.Subscriber) error {
	here := slices.ContainsFunc(c.Subscribers(), func(o actors.Subscriber) bool { return o == s })
	if here != (what == "+") {
		w.t.Errorf("told of %s%s, and it is there: %v", what, s.Client, here)
	}
	if s.ID == "" || s.Node == "" || !strings.HasPrefix(s.ID, s.Node) || time.Since(s.Since) > time.Hour {
		w.t.Errorf("told of %+v", s)
	}
	w.told.add(what + s.Client)
	n, key := 0, "told:"+what+s.Client
	_, err := c.Storage().GetJSON(key, &n)
	return errors.Join(err, c.Storage().PutJSON(key, n+1))
}

// count returns how often the behaviour was told something, such as "+client".
func (w *watcher) count(what string) int {
	n := 0
	for _, told := range w.told.list() {
		if told == what {
			n++
		}
	}
	return n
}

// hears waits until the behaviour was told all of these. It must have been told each of them once,
// and nothing else.
func (w *watcher) hears(t testing.TB, want ...string) {
	t.Helper()
	slices.Sort(want)
	wait.Until(t, fmt.Sprintf("the behaviour hears %v", want), func() bool { return len(w.told.list()) >= len(want) })
	if got := slices.Sorted(slices.Values(w.told.list())); !slices.Equal(got, want) {
		t.Errorf("the behaviour hears %v, want %v", got, want)
	}
}

// roll is what a room with a watcher knows about its streams.
type roll struct {
	Here, Stored map[string]string // clients by Subscriber.ID, as listed and as stored
	Told         map[string]int    // how often the behaviour was told each of these
}

// call answers with the roll of the room.
func (w *watcher) call(c *actors.Context, res http.ResponseWriter, _ *http.Request) error {
	said := roll{Here: map[string]string{}, Stored: map[string]string{}, Told: map[string]int{}}
	for _, s := range c.Subscribers() {
		said.Here[s.ID] = s.Client
	}
	items, err := c.Storage().List(actors.ListOptions{})
	for _, it := range items {
		id, kept := strings.CutPrefix(it.Key, "who:")
		if kept {
			said.Stored[id] = strings.Trim(string(it.Value), `"`)
			continue
		}
		n, convErr := strconv.Atoi(string(it.Value))
		said.Told[strings.TrimPrefix(it.Key, "told:")] = n
		err = errors.Join(err, convErr)
	}
	return errors.Join(err, json.NewEncoder(res).Encode(said))
}

// roll gets the roll of a room. Only the answer counts, because an owner may run the call without
// being able to commit it. Then the next owner repeats it.
func (w *watcher) roll(b *testNode, room string) (said roll) {
	b.t.Helper()
	w.on("/roll", w.call)
	r, err := b.insist(post(room, "/roll"))
	if err == nil {
		err = json.Unmarshal(r.Body, &said)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return said
}

// remembers waits until the storage of the room says that the behaviour was told all of these. It
// must have been told each of them once, and nothing else.
func (w *watcher) remembers(f *kindCluster, b *testNode, room string, want ...string) {
	f.t.Helper()
	once := make(map[string]int)
	for _, what := range want {
		once[what] = 1
	}
	var said roll
	f.Eventually(fmt.Sprintf("the room remembers %v", want), func() bool {
		said = w.roll(b, room)
		return len(said.Told) >= len(once)
	})
	if !maps.Equal(said.Told, once) {
		f.t.Errorf("the room remembers %v, want %v", said.Told, once)
	}
}

// agrees checks that the room lists exactly these clients, and that the watcher has stored the same
// ones.
func (w *watcher) agrees(b *testNode, room string, want ...string) {
	b.t.Helper()
	said := w.roll(b, room)
	if here := slices.Sorted(maps.Values(said.Here)); !maps.Equal(said.Here, said.Stored) || !slices.Equal(here, want) {
		b.t.Errorf("room %s has %v and stored %v, want %v", room, said.Here, said.Stored, want)
	}
}

// listen opens a stream for a client on a room of the test kind.
func (b *testNode) listen(room, client string) *stream {
	b.t.Helper()
	req := sub(room)
	req.Client = client
	return b.connect(req)
}
