package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestProgram tries the program as its users do.
func TestProgram(t *testing.T) {
	program := proctest.Build(t, ".")
	for name, test := range map[string]func(t *testing.T, program string){
		"answers": answers, "refusals": refusals, "bytes": exactBytes, "events": events, "one stream": oneStream,
		"no stream": noStream, "in turn": inTurn, "at once": atOnce, "many": many, "expiry": expiry, "restart": restart, "three nodes": threeNodes,
		"delayed answers lost": delayedAnswersLost, "start": start, "browser": browser,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, program)
		})
	}
}

// exactBytes checks the exact bytes of a stream.
func exactBytes(t *testing.T, program string) {
	n := nodetest.Start(t, program, "--heartbeat", "1s")
	token := tokenOf(t, "ann")
	for place, tc := range map[string]struct{ query, header string }{
		"the URL":       {"?token=" + token, "Accept: */*"},
		"Authorization": {"", nodetest.Bearer(token)},
		"x-auth-token":  {"", "x-auth-token: " + token},
	} {
		s := n.Open("/api/sse/stream"+tc.query, tc.header)
		if got := s.Header("Content-Type"); got != "text/event-stream" {
			t.Errorf("with the token in %s: got %s, want text/event-stream", place, got)
		}
		want := `^event: connected\ndata: {"userId":"ann","timestamp":"[-0-9T:.]+Z","message":"[^"]+"}\n\n:heartbeat\n$`
		if got := s.SkipToLine(":heartbeat"); !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("with the token in %s: got %q, want %s", place, got, want)
		}
	}
}

// events sends events to three clients in all possible ways.
func events(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	admin := sign(t, testSecret, adminPayload)
	ann, bob, eve := connect(t, n, "ann"), connect(t, n, "bob"), connect(t, n, "eve")
	subscribe(t, n, "ann", "events")
	subscribe(t, n, "bob", "events")
	subscribe(t, n, "bob", "posts")
	untilStats(t, n, `{"totalClients":3,"totalTopics":2,"topics":{"events":2,"posts":1}}`)
	var created struct {
		Event struct {
			ID string `json:"_id"`
		}
	}
	body := post(t, n, "/api/events", tokenOf(t, "eve"), `{"title":"Clean <up>","date":"2026-12-01"}`)
	if err := json.Unmarshal([]byte(body), &created); err != nil {
		t.Fatal(err)
	}
	post(t, n, "/api/admin/notification", admin, `{"userId":"eve","text":"You have a new message","priority":"high"}`)
	if got := post(t, n, "/api/admin/announcement", admin, `{"message":"Maintenance"}`); got != `{"success":true,"clients":3}` {
		t.Error(got)
	}
	newEvent := `newEvent {"eventId":"` + created.Event.ID + `","title":"Clean <up>","date":"2026-12-01"}`
	for s, want := range map[*nodetest.Recording]string{
		ann: newEvent, bob: newEvent, eve: `notification {"text":"You have a new message","priority":"high"}`,
	} {
		want := want + "\n" + `announcement {"message":"Maintenance"}` + "\n"
		wait.Eventually(t, "a stream gets "+want, func() error {
			var got strings.Builder
			for _, e := range s.Events()[1:] {
				if e.ID != "" {
					return fmt.Errorf("an event has the id %s", e.ID)
				}
				fmt.Fprintf(&got, "%s %s\n", e.Name, e.Data)
			}
			if got.String() != want {
				return fmt.Errorf("it got %q", got.String())
			}
			return nil
		})
	}
	post(t, n, "/api/sse/unsubscribe", tokenOf(t, "bob"), `{"topics":["events","tasks"]}`)
	create(t, n, "second")
	ann.Wait(2, "newEvent")
	post(t, n, "/api/admin/announcement", admin, `{"message":"after it"}`)
	bob.Wait(2, "announcement")
	if got := bob.Events("newEvent"); len(got) != 1 {
		t.Errorf("a client that has unsubscribed got %v, want only the earlier event", got)
	}
	for _, s := range []*nodetest.Recording{ann, bob, eve} {
		s.Close()
	}
	untilStats(t, n, `{"totalClients":0,"totalTopics":0,"topics":{}}`)
}

// oneStream opens a second stream for a user. The subscriptions remain.
func oneStream(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	first := connect(t, n, "ann")
	subscribe(t, n, "ann", "events")
	second := connect(t, n, "ann")
	first.Wait(1, "replaced")
	wait.Eventually(t, "the older stream ends", func() error {
		if first.Open() {
			return fmt.Errorf("it is open")
		}
		return nil
	})
	untilStats(t, n, `{"totalClients":1,"totalTopics":1,"topics":{"events":1}}`)
	create(t, n, "x")
	second.Wait(1, "newEvent")
	if got := second.Events("replaced"); len(got) != 0 {
		t.Errorf("the newer stream got %v, want it not replaced", got)
	}
}

// noStream lets a user subscribe before the stream is open.
func noStream(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	subscribe(t, n, "ann", "events")
	untilStats(t, n, `{"totalClients":0,"totalTopics":0,"topics":{}}`)
	ann := connect(t, n, "ann")
	untilStats(t, n, `{"totalClients":1,"totalTopics":1,"topics":{"events":1}}`)
	create(t, n, "x")
	ann.Wait(1, "newEvent")
}

// atOnce connects clients so fast that the room learns of them later. Each one subscribes at once,
// and gets an event that is sent right after the answer.
func atOnce(t *testing.T, program string) {
	n := nodetest.Start(t, program)
	for i := range 20 {
		user := fmt.Sprint("user", i)
		s := connect(t, n, user)
		subscribe(t, n, user, "events")
		create(t, n, "x")
		s.Wait(1, "newEvent")
	}
}

// many has more clients than one call of the room can reach. They all subscribe at the same time.
func many(t *testing.T, program string) {
	const clients = 300
	n := nodetest.Start(t, program)
	streams := make([]*nodetest.Recording, clients)
	for i := range streams {
		streams[i] = n.Record("/api/sse/stream?token=" + tokenOf(t, fmt.Sprint("user", i)))
	}
	failed := make(chan error, clients)
	var group sync.WaitGroup
	for i, s := range streams {
		token := tokenOf(t, fmt.Sprint("user", i))
		group.Go(func() {
			s.Wait(1, "connected")
			a, err := requestTo(t, n, http.MethodPost, "/api/sse/subscribe", token, `{"topics":["events"]}`)
			if err != nil || a.Status != http.StatusOK {
				failed <- fmt.Errorf("%v, %w", a, err)
			}
		})
	}
	group.Wait()
	close(failed)
	for err := range failed {
		t.Error(err)
	}
	create(t, n, "x") // at once, because an answered subscription is active
	for _, s := range streams {
		s.Wait(1, "newEvent")
	}
	untilStats(t, n, `{"totalClients":300,"totalTopics":1,"topics":{"events":300}}`)
}

// start starts the program with invalid settings.
func start(t *testing.T, program string) {
	key := t.TempDir() + "/key"
	if err := os.WriteFile(key, []byte(testSecret), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ secret, flag, want string }{
		{"", "--admin=off", secretName},
		{"short", "--admin=off", secretName},
		{testSecret, "--jwt-key-file=" + key, secretName},
	} {
		cmd := exec.CommandContext(t.Context(), program, "--data", t.TempDir(), "--listen", "127.0.0.1:0", "--admin", "off", tc.flag)
		cmd.Env = append(os.Environ(), secretName+"="+tc.secret)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), tc.want) {
			t.Errorf("secret %q, %s: %v, %s, want exit code 2 and %q", tc.secret, tc.flag, err, out, tc.want)
		}
		if tc.flag == "--admin=off" && strings.Count(string(out), "\n") != 1 {
			t.Errorf("secret %q: more than a sentence: %s", tc.secret, out)
		}
	}
	help := exec.CommandContext(t.Context(), program, "--help")
	help.Env = append(os.Environ(), secretName+"=")
	if out, err := help.CombinedOutput(); err != nil || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), "(default 30s)") {
		t.Errorf("help: %v, %s, want a default of 30s in it", err, out)
	}
}
