package e2e_test

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/persistence"
)

// server is a process of parlor serve.
type server struct {
	*proctest.Process
	program string // empty for the program under test

	t      *testing.T
	data   string
	flags  []string
	limit  int         // maximum number of open files; 0 means the limit of the test
	memory int         // GOMEMLIMIT in bytes; 0 for none; not together with limit
	tls    *tls.Config // configuration for clients; nil without TLS
	log    string      // file for the output of the process; if empty, Process keeps the output
	token  string      // sent with each request; may be empty
	addr   string      // host:port of the public address
	admin  string
	client *http.Client
}

// start starts a server with a new data directory.
func start(t *testing.T, flags ...string) *server {
	t.Helper()
	return launch(t, server{data: t.TempDir(), flags: flags})
}

// again starts a new process with the same data and flags, at a new address. The old process must
// have ended.
func (s *server) again() *server {
	s.t.Helper()
	next := *s
	next.addr = ""
	return launch(s.t, next)
}

// againHere does the same as again, at the old address.
func (s *server) againHere() *server {
	s.t.Helper()
	return launch(s.t, *s)
}

// launch starts the process and returns when it accepts connections.
func launch(t *testing.T, like server) *server {
	t.Helper()
	s := &like
	s.t = t
	n := nodes.Node{Program: cmp.Or(s.program, binary), Flags: slices.Concat([]string{"serve"}, s.flags), Public: s.addr, Data: s.data, Log: s.log}
	if s.limit > 0 {
		n.Wrap = func(args []string) []string {
			return append([]string{"/bin/sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, s.limit)}, args...)
		}
	}
	if s.memory > 0 {
		n.Wrap = func(args []string) []string {
			return append([]string{"env", fmt.Sprint("GOMEMLIMIT=", s.memory)}, args...)
		}
	}
	if err := n.Start(wait.Context(t)); err != nil {
		t.Fatal(err)
	}
	s.Process, s.addr, s.admin = proctest.Adopt(t, n.Process()), n.Public, n.Admin
	transport := &http.Transport{MaxIdleConnsPerHost: 16, TLSClientConfig: s.tls}
	s.client = &http.Client{Transport: transport, Timeout: wait.Timeout}
	t.Cleanup(transport.CloseIdleConnections)
	return s
}

// url returns the URL of a route.
func (s *server) url(path string) string {
	if s.tls != nil {
		return "https://" + s.addr + path
	}
	return "http://" + s.addr + path
}

// terminate asks the process to stop, and checks that it ends with exit code 0.
func (s *server) terminate() {
	s.t.Helper()
	s.End(syscall.SIGTERM)
}

// receipt is the answer to a publish.
type receipt struct{ nodes.Receipt }

// refusal is an answer with a status other than 200.
type refusal struct {
	nodes.Refusal
	status int
}

// request sends a request and decodes the answer. If the status is not 200, the error is a
// *refusal.
func (s *server) request(method, path, key, body string, answer any) error {
	c := nodes.Client{URL: s.url(""), Token: s.token, HTTP: s.client}
	err := c.Fetch(context.Background(), method, path, key, body, answer)
	var no *nodes.Refusal
	if errors.As(err, &no) {
		return &refusal{*no, no.Status}
	}
	return err
}

// post publishes a body. The query contains the room, and the key may be empty.
func (s *server) post(query, key, body string) (receipt, error) {
	var r receipt
	return r, s.request(http.MethodPost, "/broadcast?"+query, key, body, &r)
}

// publish publishes a body to a room, and ends the test if that fails. It uses a key, so that it
// can retry.
func (s *server) publish(room, body string) receipt {
	s.t.Helper()
	var r receipt
	key := rand.Text()
	s.insist("publish to "+room, func() (err error) {
		r, err = s.post("room="+room, key, body)
		return err
	})
	return r
}

// insist repeats a request while the answer is that the server can't do it now, or that the outcome
// is unknown. On a busy machine, a node may answer this when it has not heard from the others for a
// moment.
func (s *server) insist(what string, ask func() error) {
	s.t.Helper()
	var err error
	wait.Eventually(s.t, what, func() error {
		var no *refusal
		if err = ask(); errors.As(err, &no) && no.status >= http.StatusServiceUnavailable {
			return err
		}
		return nil
	})
	if err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
}

// publishN publishes {"n":from} to {"n":to}.
func (s *server) publishN(room string, from, to int) []receipt {
	s.t.Helper()
	var all []receipt
	for n := from; n <= to; n++ {
		all = append(all, s.publish(room, fmt.Sprintf(`{"n":%d}`, n)))
	}
	return all
}

// fetch requests a JSON document.
func (s *server) fetch(path string, answer any) error {
	return s.request(http.MethodGet, path, "", "", answer)
}

// get does the same as fetch, and ends the test if that fails.
func (s *server) get(path string, answer any) {
	s.t.Helper()
	s.insist("get "+path, func() error { return s.fetch(path, answer) })
}

// notReady reports whether the server tells load balancers to use other servers.
func (s *server) notReady() bool {
	var no *refusal
	return errors.As(s.fetch("/ready", nil), &no) && no.status == http.StatusServiceUnavailable
}

// kept is a message of GET /rooms/{room}/history.
type kept struct {
	ID    string          `json:"id"`
	Event string          `json:"event"`
	Data  json.RawMessage `json:"data"`
}

// history returns the messages that the room keeps, the oldest first.
func (s *server) history(room string) []kept {
	s.t.Helper()
	var h struct{ Messages []kept }
	s.get("/rooms/"+room+"/history", &h)
	return h.Messages
}

// info returns the state of a room.
func (s *server) info(room string) actors.RoomInfo {
	s.t.Helper()
	var info actors.RoomInfo
	s.get("/rooms/"+room, &info)
	return info
}

// metric returns the value of the line of the metrics with that name.
func (s *server) metric(name string) float64 {
	s.t.Helper()
	admin := nodes.Client{URL: "http://" + s.admin, HTTP: s.client}
	a, err := admin.Ask(context.Background(), http.MethodGet, "/metrics", "", "")
	for line := range strings.Lines(string(a.Body)) {
		if text, ok := strings.CutPrefix(line, name+" "); ok {
			var value float64
			if _, err = fmt.Sscan(text, &value); err == nil {
				return value
			}
		}
	}
	s.t.Fatalf("%s shows no metric %s: %v", s.admin, name, err)
	return 0
}

// position parses an id.
func position(t *testing.T, id string) persistence.Position {
	t.Helper()
	p, err := persistence.ParsePosition(id)
	if err != nil {
		t.Fatalf("id %q: %v", id, err)
	}
	return p
}
