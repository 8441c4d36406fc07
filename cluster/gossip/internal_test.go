package gossip

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func peerAt(name, host string) Peer { return Peer{Name: name, Host: host, Port: 1} }

func TestChooseTargets(t *testing.T) {
	peers := []Peer{peerAt("a", "a"), peerAt("b", "b"), peerAt("self", "self")}
	dead := func(name, host string) Departed { return Departed{Peer: peerAt(name, host)} }
	left := Departed{Peer: peerAt("l", "l"), Left: true}
	many := slices.Clone(peers)
	for i := len(many); i < 2*manyPeers; i++ {
		many = append(many, peerAt(fmt.Sprint("p", i), fmt.Sprint("p", i)))
	}
	tests := []struct {
		name  string
		round int
		seeds string
		peers []Peer
		gone  []Departed
		want  string
	}{
		{"nobody", 0, "", peers, nil, ""},
		{"not itself", 0, "self", peers, nil, ""},
		{"all that are not there", 0, "x y z", peers, nil, "x y z"},
		{"one that is there", 0, "a b x", peers, nil, "x a"},
		{"then the other", 1, "a b x", peers, nil, "x b"},
		{"one of the dead", 0, "a", peers, []Departed{dead("d", "d"), dead("e", "e")}, "a d"},
		{"then the other of the dead", 3, "a", peers, []Departed{dead("d", "d"), dead("e", "e")}, "a e"},
		{"not those who left", 0, "", peers, []Departed{left}, ""},
		{"not where another one is now", 0, "", peers, []Departed{dead("old", "a")}, ""},
		{"a dead seed once", 0, "d", peers, []Departed{dead("d", "d")}, "d"},
		{"one that is alive, of many", 0, "a b", many, nil, "a"},
		{"not in every round", 1, "a b", many, nil, ""},
		{"but later", 3, "a b", many, nil, "b"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var seeds []string
			for _, s := range strings.Fields(tt.seeds) {
				seeds = append(seeds, s+":1")
			}
			got := strings.ReplaceAll(strings.Join(chooseTargets(tt.round, "self:1", seeds, tt.peers, tt.gone), " "), ":1", "")
			if got != tt.want {
				t.Errorf("got %q, not %q", got, tt.want)
			}
		})
	}
}

func TestExactlyOneStartedFirst(t *testing.T) {
	for _, tt := range []struct {
		started, other   uint64
		address, another string
		first            bool
	}{
		{1, 2, "b", "a", true},
		{2, 1, "a", "b", false},
		{1, 1, "a", "b", true},
		{1, 1, "b", "a", false},
		{0, 1, "b", "a", true},
	} {
		if got := startedFirst(tt.started, tt.address, tt.other, tt.another); got != tt.first {
			t.Errorf("%+v: %v", tt, got)
		}
		if got := startedFirst(tt.other, tt.another, tt.started, tt.address); got == tt.first {
			t.Errorf("%+v: both started first", tt)
		}
	}
}

// TestDuplicateTimeout checks that a duplicate counts as alive if the others report it for a long time.
func TestDuplicateTimeout(t *testing.T) {
	r := newDuplicate()
	now := time.Now()
	for end := now.Add(duplicateTimeout); now.Before(end); now = now.Add(duplicatePause / 2) {
		r.report("duplicate:1", now)
		if address, alive := r.latest(); alive || address != "duplicate:1" {
			t.Fatalf("%q counts as alive too early", address)
		}
	}
	r.report("duplicate:1", now)
	if _, alive := r.latest(); !alive {
		t.Error("the duplicate does not count as alive after the timeout")
	}
	now = now.Add(2 * duplicatePause)
	if r.report("duplicate:2", now); !r.recent(now) || r.recent(now.Add(duplicateRecent)) {
		t.Error("a report must be recent for exactly duplicateRecent")
	}
	if address, alive := r.latest(); alive || address != "duplicate:2" {
		t.Error("the timeout does not start again after a pause")
	}
}

func TestPeerListIsLimited(t *testing.T) {
	l := newPeerList()
	for i := range maxGone + 10 {
		l.put(peerAt(fmt.Sprint(i), "h"))
		l.remove(fmt.Sprint(i), time.Now())
	}
	gone := l.departed()
	if len(gone) != maxGone || gone[0].Name != fmt.Sprint(maxGone+9) {
		t.Errorf("%d are gone, the latest is %s", len(gone), gone[0].Name)
	}
	for i := range maxPeers {
		l.put(peerAt(fmt.Sprint("p", i), "h"))
	}
	if l.hasSpace("one more") || !l.hasSpace("p7") {
		t.Error("there must be space for known peers only")
	}
}

func TestLimiter(t *testing.T) {
	now := time.Now()
	l := newLimiter(func() time.Time { return now })
	allow := func(kind, who string, want bool, wantSuppressed int) {
		t.Helper()
		if ok, n := l.allow(kind, who); ok != want || n != wantSuppressed {
			t.Errorf("%s %s: %v, %d", kind, who, ok, n)
		}
	}
	allow("key", "a", true, 0)
	allow("key", "a", false, 0)
	allow("key", "a", false, 0)
	allow("key", "b", true, 0)
	allow("label", "a", true, 0)
	now = now.Add(quietFor)
	allow("key", "a", true, 2)

	// The number of log lines does not grow with the number of peers.
	lines := 0
	for i := range 100 * maxQuieted {
		if ok, _ := l.allow("key", fmt.Sprint("peer ", i)); ok {
			lines++
		}
	}
	if lines > maxQuieted+1 || len(l.kinds) > maxQuieted+2 {
		t.Errorf("%d lines, %d kinds", lines, len(l.kinds))
	}
	now = now.Add(quietFor)
	allow("key", "late", true, 0)
}

func TestSender(t *testing.T) {
	for line, want := range map[string]string{
		"Decrypt packet failed: x from=10.0.0.1:7946":        "10.0.0.1",
		"failed to receive: x from=[::1]:7946":               "[::1]",
		"discarding stream from=10.0.0.1:7946 with no label": "10.0.0.1",
		"from=<unknown address>":                             "",
		"nobody":                                             "",
	} {
		if got := sender(line); got != want {
			t.Errorf("%q: got %q", line, got)
		}
	}
}
