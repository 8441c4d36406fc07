package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

func TestMembersNamesAbsentNodes(t *testing.T) {
	got := parlor(t, []string{"members", "--server", members(t, `{"members":[{"name":"n1","zone":"a"}],"waitingRooms":26,"unseenRooms":3,"absent":[`+
		`{"name":"n4","zone":"b","since":"2030-01-02T03:04:05Z","awaited":true},{"name":"n5","awaited":true},{"name":"n6","stopped":true}]}`)})
	for _, want := range []string{
		"members 1, absent 3\n", "ZONE", "n4: failed at 2030-01-02T03:04:05Z; it may have the only copy", "n6: was stopped; its rooms have fewer replicas",
		"Rooms that wait for n4, n5: 26, and about 3 ", "parlor members give-up n4 n5\n",
	} {
		if !strings.Contains(got.stdout, want) {
			t.Errorf("the output lacks %q:\n%s%s", want, got.stdout, got.stderr)
		}
	}
}

func TestGiveUpFirstSaysWhatIsLost(t *testing.T) {
	var mu sync.Mutex
	var asked string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		asked += r.Method + " " + r.URL.RawQuery + ";"
		fmt.Fprint(w, `{"nodes":["n4","n5"],"rooms":3,"names":["room:a"],"lostShare":0.025,"lostRooms":10,"stillWaiting":7,"uncounted":["n2"]}`)
	}))
	defer s.Close()
	for flag, requests := range map[string]string{"--yes=false": "GET node=n4&node=n5;", "--yes": "GET node=n4&node=n5;POST node=n4&node=n5;"} {
		got := parlor(t, []string{"members", "give-up", "--admin", s.URL, flag, "n4", "n5"})
		mu.Lock()
		if got.code != cli.ExitOK || asked != requests {
			t.Errorf("%s: exit code %d after %q, want %q; %s", flag, got.code, asked, requests, got.stderr)
		}
		asked = ""
		mu.Unlock()
		for _, want := range []string{"2.5 % of all rooms (roughly 10) are lost", "3 rooms will continue", "room:a\n    and 2 more", "7 rooms will still wait", "n2 did not count"} {
			if !strings.Contains(got.stdout, want) {
				t.Errorf("%s: the output lacks %q:\n%s", flag, want, got.stdout)
			}
		}
	}
}
