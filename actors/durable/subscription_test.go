package durable_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// subscriber uses subscriptions as package httpfront does.
type subscriber struct {
	node
	durable.Manager
}

func subscribing(t *testing.T, n *actorstest.Node) subscriber {
	call := func(ctx context.Context, c actors.Call) (actors.Reply, error) { return n.Call(ctx, c) } // also after a crash
	return subscriber{node{n, t}, durable.Manager{Call: call, Wait: n.Wait}}
}

// about is what tests read of all answers.
type about struct {
	Status  string `json:"status"`
	Streams []struct {
		Path  string `json:"path"`
		Type  string `json:"link_type"`
		Acked string `json:"acked_offset"`
		Tail  string `json:"tail_offset"`
	} `json:"streams"`
	Wake       string `json:"wake_id"`
	Generation int64  `json:"generation"`
	Token      string `json:"token"`
	Next       bool   `json:"next_wake"`
	Error      struct {
		Code   string `json:"code"`
		Holder string `json:"current_holder"`
	} `json:"error"`
}

// answer checks the status of an answer and returns its body.
func (s subscriber) answer(want int) func(r actors.Reply, err error) about {
	return func(r actors.Reply, err error) (a about) {
		s.t.Helper()
		if p, ok := errors.AsType[*durable.Problem](err); ok {
			r, err = actors.Reply{Status: p.Status, Body: p.Body()}, nil
		}
		if err != nil || r.Status != want {
			s.t.Fatalf("answered with %d %s %v, want %d", r.Status, r.Body, err, want)
		}
		if len(r.Body) > 0 {
			if err := json.Unmarshal(r.Body, &a); err != nil {
				s.t.Fatalf("%s: %v", r.Body, err)
			}
		}
		return a
	}
}

// subscribe creates a subscription from its JSON.
func (s subscriber) subscribe(id, config string) about {
	s.t.Helper()
	c, err := durable.ParseConfig([]byte(config), true)
	if err != nil {
		s.t.Fatal(err)
	}
	return s.answer(http.StatusCreated)(s.Create(context.Background(), id, "http://streams/", c))
}

func (s subscriber) claim(want int, id, worker string) about {
	s.t.Helper()
	return s.answer(want)(s.Claim(context.Background(), id, "", fmt.Appendf(nil, `{"worker":%q}`, worker)))
}

// report sends a worker's report about the streams of its wake.
func (s subscriber) report(want int, id, path string, wake about, done bool) about {
	s.t.Helper()
	type ack struct {
		Stream string `json:"stream"`
		Offset string `json:"offset"`
	}
	acks := []ack{}
	for _, st := range wake.Streams {
		acks = append(acks, ack{st.Path, st.Tail})
	}
	body, err := json.Marshal(map[string]any{"wake_id": wake.Wake, "generation": wake.Generation, "acks": acks, "done": done})
	if err != nil {
		s.t.Fatal(err)
	}
	return s.answer(want)(s.Report(context.Background(), id, path, "Bearer "+wake.Token, "", body))
}

// append appends a message to a stream, which it creates if there is none.
func (s subscriber) append(path string) {
	s.t.Helper()
	if s.do(http.MethodHead, path, nil).Status == http.StatusNotFound {
		s.want(http.StatusCreated, http.MethodPut, path, nil, "Content-Type", "application/json", durable.HeaderPath, path)
	}
	s.want(http.StatusNoContent, http.MethodPost, path, []byte(`{"a":1}`), "Content-Type", "application/json")
}

// paths returns the streams of an answer.
func (a about) paths() string {
	var all []string
	for _, s := range a.Streams {
		all = append(all, s.Path)
	}
	return strings.Join(all, " ")
}

// TestPullWake lets workers claim wakes. A lease that is not extended ends, and the next worker gets
// what the first one has not acknowledged, while the first one is refused.
func TestPullWake(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		s.want(http.StatusCreated, http.MethodPut, "wakes", nil, "Content-Type", "application/json")
		s.append("jobs/old")
		synctest.Wait() // until the directory has the stream; before that it would count as a new one
		if got := s.subscribe("s", `{"type":"pull-wake","pattern":"**","streams":["later"],"wake_stream":"wakes","lease_ttl_ms":5000}`); got.paths() != "jobs/old later" {
			t.Errorf("the subscription begins with the streams %q", got.paths())
		}
		if got := s.claim(http.StatusConflict, "s", "ann"); got.Error.Code != "NO_PENDING_WORK" {
			t.Errorf("a claim is answered with %q although nothing is pending", got.Error.Code)
		}
		s.append("jobs/new")
		time.Sleep(time.Second) // a wake that is claimed at once need not be announced
		first := s.claim(http.StatusOK, "s", "ann")
		if first.paths() != "jobs/new" {
			t.Errorf("pending: %q", first.paths())
		}
		if got := s.claim(http.StatusConflict, "s", "bob"); got.Error.Code != "ALREADY_CLAIMED" || got.Error.Holder != "ann" {
			t.Errorf("a second claim is answered with %+v", got.Error)
		}
		s.append("later")
		time.Sleep(4 * time.Second)
		s.report(http.StatusOK, "s", durable.AckPath, first, false) // which extends the lease
		time.Sleep(4 * time.Second)
		if got := s.claim(http.StatusConflict, "s", "bob"); got.Error.Holder != "ann" {
			t.Errorf("the lease was not extended: %+v", got.Error)
		}
		time.Sleep(2 * time.Second)
		second := s.claim(http.StatusOK, "s", "bob")
		if second.paths() != "later" || second.Generation <= first.Generation || second.Wake == first.Wake {
			t.Errorf("after the lease, %q is pending in generation %d, after generation %d", second.paths(), second.Generation, first.Generation)
		}
		wrong := second
		wrong.Streams = slices.Clone(second.Streams)
		wrong.Streams[0].Tail = strings.Repeat("9", 16) + "_" + strings.Repeat("9", 16)
		if got := s.report(http.StatusConflict, "s", durable.AckPath, wrong, true); got.Error.Code != "INVALID_OFFSET" {
			t.Errorf("an offset beyond the end is answered with %q", got.Error.Code)
		}
		s.append("later")
		if wrong.Streams[0].Tail = s.do(http.MethodHead, "later", nil).Header.Get(durable.HeaderNext); wrong.Streams[0].Tail == second.Streams[0].Tail {
			t.Error("an append did not change the end")
		}
		s.report(http.StatusOK, "s", durable.AckPath, wrong, false) // the worker knows more than the subscription
		s.append("later")
		time.Sleep(time.Second)
		if got := s.report(http.StatusConflict, "s", durable.AckPath, first, true); got.Error.Code != "FENCED" {
			t.Errorf("the first worker is answered with %q", got.Error.Code)
		}
		forged := second
		forged.Token = strings.Replace(first.Token, fmt.Sprint(first.Generation, "."), fmt.Sprint(second.Generation, "."), 1)
		if got := s.report(http.StatusUnauthorized, "s", durable.AckPath, forged, true); got.Error.Code != "TOKEN_INVALID" {
			t.Errorf("a forged token is answered with %q", got.Error.Code)
		}
		s.report(http.StatusNoContent, "s", durable.ReleasePath, second, false)
		time.Sleep(time.Second)
		third := s.claim(http.StatusOK, "s", "cid")
		if third.paths() != "later" {
			t.Errorf("after the release, %q is pending", third.paths())
		}
		if s.report(http.StatusOK, "s", durable.AckPath, third, true).Next {
			t.Error("all is done, and there is another wake")
		}
		s.checkWakes("wakes", first, second, third)
	}, durable.Kind(), durable.Subscriptions())
}

// checkWakes checks that the wake stream has each of these wakes once.
func (s subscriber) checkWakes(path string, wakes ...about) {
	s.t.Helper()
	data, _ := s.read(path, durable.Start)
	for _, w := range wakes {
		if got := strings.Count(string(data), fmt.Sprintf(`"generation":%d,`, w.Generation)); got != 1 {
			s.t.Errorf("the wake stream has generation %d %d times: %s", w.Generation, got, data)
		}
	}
}

// TestWakeStreamComesLater checks that a wake is announced as soon as there is a wake stream.
func TestWakeStreamComesLater(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		s.subscribe("s", `{"type":"pull-wake","streams":["a"],"wake_stream":"wakes"}`)
		s.append("a")
		time.Sleep(time.Second)
		if got := s.answer(http.StatusOK)(s.Describe(context.Background(), "s", "")); got.Status != "failed" {
			t.Errorf("without a wake stream the status is %q", got.Status)
		}
		s.want(http.StatusCreated, http.MethodPut, "wakes", nil, "Content-Type", "application/json")
		time.Sleep(time.Minute)
		s.checkWakes("wakes", about{Generation: 1})
		if got := s.answer(http.StatusOK)(s.Describe(context.Background(), "s", "")); got.Status != "active" {
			t.Errorf("with a wake stream the status is %q", got.Status)
		}
	}, durable.Kind(), durable.Subscriptions())
}

// TestDeletedBeforeAnnounced deletes the only stream with pending data before its wake is announced.
// Workers must still be woken for later data.
func TestDeletedBeforeAnnounced(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		s.subscribe("s", `{"type":"pull-wake","streams":["a","b"],"wake_stream":"wakes"}`)
		s.append("a")
		time.Sleep(time.Second) // the announcement fails, because there is no wake stream
		s.want(http.StatusNoContent, http.MethodDelete, "a", nil)
		s.want(http.StatusCreated, http.MethodPut, "wakes", nil, "Content-Type", "application/json")
		time.Sleep(time.Minute) // the next attempt finds nothing pending
		s.append("b")
		time.Sleep(time.Minute)
		s.checkWakes("wakes", s.claim(http.StatusOK, "s", "w"))
	}, durable.Kind(), durable.Subscriptions())
}

// TestAddOwnWakeStream checks that the wake stream can't be added to its subscription. Each wake would be
// new data for the workers.
func TestAddOwnWakeStream(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		s.subscribe("s", `{"type":"pull-wake","streams":["a"],"wake_stream":"wakes"}`)
		s.answer(http.StatusBadRequest)(s.AddStreams(context.Background(), "s", "", []string{"b", "wakes"}))
		if got := s.answer(http.StatusOK)(s.Describe(context.Background(), "s", "")).paths(); got != "a" {
			t.Errorf("after the refusal the subscription has the streams %q, want only a", got)
		}
	}, durable.Kind(), durable.Subscriptions())
}

// TestNoStreamIsMissed creates streams while subscriptions with a pattern are created. Each subscription
// gets all streams, whichever came first, and what is appended from then on is pending in all of them.
func TestNoStreamIsMissed(t *testing.T) {
	t.Parallel()
	s := subscribing(t, actorstest.Open(t, durable.Kind(), durable.Subscriptions()))
	const streams, subscriptions = 120, 6
	var work sync.WaitGroup
	for i := range streams {
		work.Go(func() {
			s.want(http.StatusCreated, http.MethodPut, fmt.Sprintf("many/%03d", i), nil, "Content-Type", "application/json")
		})
	}
	for i := range subscriptions {
		work.Go(func() { s.subscribe(fmt.Sprint(i), `{"type":"pull-wake","pattern":"many/*","wake_stream":"wakes"}`) })
	}
	work.Wait()
	for i := range streams {
		work.Go(func() { s.append(fmt.Sprintf("many/%03d", i)) })
	}
	work.Wait()
	for i := range subscriptions {
		wait.Until(t, fmt.Sprint("all streams are pending in subscription ", i), func() bool {
			wake := s.claim(http.StatusOK, fmt.Sprint(i), "w")
			s.report(http.StatusNoContent, fmt.Sprint(i), durable.ReleasePath, wake, false)
			return len(wake.Streams) == streams
		})
	}
}

// TestMoreStreamsThanFit follows more streams than a subscription can remember at once. Those that do not fit
// wait, and in the end a worker has got the data of all, twice.
func TestMoreStreamsThanFit(t *testing.T) {
	t.Parallel()
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		s.subscribe("s", `{"type":"pull-wake","pattern":"**","wake_stream":"wakes"}`)
		const streams = 900
		for range 2 {
			for i := range streams {
				s.append(fmt.Sprintf("%03d/%s", i, strings.Repeat("x", 1000)))
			}
			got := map[string]int{}
			for begin := time.Now(); time.Since(begin) < 2*time.Minute; time.Sleep(time.Second) {
				reply, err := s.Claim(context.Background(), "s", "", []byte(`{"worker":"w"}`))
				if err != nil || reply.Status != http.StatusOK {
					continue
				}
				wake := s.answer(http.StatusOK)(reply, err)
				for _, stream := range wake.Streams {
					if data, _ := s.read(stream.Path, stream.Acked); string(data) != `{"a":1},` {
						t.Fatalf("pending: %q", data)
					}
					got[stream.Path]++
				}
				s.report(http.StatusOK, "s", durable.AckPath, wake, true)
			}
			if len(got) != streams {
				t.Errorf("a worker got the data of %d streams, want %d", len(got), streams)
			}
		}
	}, durable.Kind(), durable.Subscriptions())
}

// TestDeletedStreams checks that a subscription forgets a deleted stream if it only matched the pattern, and
// that the next stream at the path of another one begins again.
func TestDeletedStreams(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		s.append("a/1")
		s.append("b")
		s.subscribe("s", `{"type":"pull-wake","pattern":"a/*","streams":["b"],"wake_stream":"wakes"}`)
		s.append("a/1")
		s.append("b")
		s.want(http.StatusNoContent, http.MethodDelete, "a/1", nil)
		s.want(http.StatusNoContent, http.MethodDelete, "b", nil)
		time.Sleep(time.Second)
		if got := s.answer(http.StatusOK)(s.Describe(context.Background(), "s", "")); got.paths() != "b" || got.Streams[0].Acked != durable.Start {
			t.Errorf("after the streams were deleted, the subscription has %+v", got.Streams)
		}
		s.append("b")
		time.Sleep(time.Second)
		wake := s.claim(http.StatusOK, "s", "w")
		if data, _ := s.read("b", wake.Streams[0].Acked); string(data) != `{"a":1},` {
			t.Errorf("pending: %q", data)
		}
		s.answer(http.StatusNoContent)(s.Delete(context.Background(), "s", ""))
		s.report(http.StatusNotFound, "s", durable.AckPath, wake, true)
		s.append("a/2")
		time.Sleep(time.Minute)
		for i := range 16 {
			for key := range n.Room(durable.KindName, fmt.Sprint("~~directory.", i)).Stored() {
				if strings.HasPrefix(key, "pattern/") || strings.Contains(key, "a/1") {
					t.Errorf("the directory still has %q", key)
				}
			}
		}
	}, durable.Kind(), durable.Subscriptions())
}

// hook is a webhook that answers each request as the test wants.
type hook struct {
	url     string
	wakes   chan hookWake
	answers chan string // the body; "500" is that status
}

type hookWake struct {
	about
	Token string `json:"callback_token"`
	URL   string `json:"callback_url"`

	signature string // the header Webhook-Signature
	body      []byte
}

func newHook(t *testing.T) *hook {
	h := &hook{wakes: make(chan hookWake, 10), answers: make(chan string, 10)}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var wake hookWake
		body, err := io.ReadAll(r.Body)
		if err == nil {
			err = json.Unmarshal(body, &wake)
		}
		if err != nil {
			t.Errorf("the webhook got %s: %v", body, err)
		}
		wake.about.Token, wake.signature, wake.body = wake.Token, r.Header.Get("Webhook-Signature"), body
		h.wakes <- wake
		answer := <-h.answers
		if answer == "500" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = io.WriteString(w, answer)
	}))
	server.Config.SetKeepAlivesEnabled(false) // an open connection would stop the time of actorstest.Run
	t.Cleanup(server.Close)
	t.Cleanup(func() { close(h.answers) })
	h.url = server.URL
	return h
}

// TestWebhookRetries checks that a webhook that fails gets the same wake again, and that a callback is
// accepted from a worker whose answer was lost in a crash of the node.
func TestWebhookRetries(t *testing.T) {
	t.Parallel()
	n := actorstest.Open(t, durable.Kind(), durable.Subscriptions())
	s, h := subscribing(t, n), newHook(t)
	s.subscribe("s", fmt.Sprintf(`{"type":"webhook","pattern":"*","webhook":{"url":%q},"lease_ttl_ms":60000}`, h.url))
	s.append("a")
	first := <-h.wakes
	h.answers <- "500"
	wait.Until(t, "the failure is visible", func() bool {
		return s.answer(http.StatusOK)(s.Describe(context.Background(), "s", "")).Status == "failed"
	})
	again := <-h.wakes
	if again.Wake != first.Wake || again.Generation != first.Generation || again.URL != "http://streams/__ds/subscriptions/s/callback" {
		t.Errorf("the webhook got %+v, and then %+v", first, again)
	}
	n.Crash() // while the webhook has not answered
	h.answers <- ""
	resumed := <-h.wakes
	if resumed.Wake != first.Wake {
		t.Errorf("after the crash the webhook got %+v, want %s again", resumed, first.Wake)
	}
	if s.report(http.StatusOK, "s", durable.CallbackPath, again.about, true).Next {
		t.Error("all is done, and there is another wake")
	}
	h.answers <- `{"done":true}` // too late, and so without effect
	s.append("b")
	next := <-h.wakes
	if next.Generation != first.Generation+1 || next.paths() != "b" {
		t.Errorf("the next wake is %+v", next)
	}
	h.answers <- `{"done":true}`
	wait.Until(t, "the answer acknowledges what was pending", func() bool {
		all := s.answer(http.StatusOK)(s.Describe(context.Background(), "s", "")).Streams
		return all[1].Path == "b" && all[1].Acked == next.Streams[0].Tail
	})
}

// TestBusyStreamsTakeTurns has more busy streams than fit into one wake.
func TestBusyStreamsTakeTurns(t *testing.T) {
	t.Parallel()
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		s := subscribing(t, n)
		s.subscribe("s", `{"type":"pull-wake","pattern":"**","wake_stream":"wakes"}`)
		const streams = 100
		seen := map[string]bool{}
		for i := range streams {
			s.append(fmt.Sprintf("%03d/%s", i, strings.Repeat("x", 1000)))
		}
		for range 2 {
			time.Sleep(time.Second)
			wake := s.claim(http.StatusOK, "s", "w")
			for _, stream := range wake.Streams {
				seen[stream.Path] = true
				s.append(stream.Path)
			}
			time.Sleep(time.Second)
			s.report(http.StatusOK, "s", durable.AckPath, wake, true)
		}
		if len(seen) != streams {
			t.Errorf("two wakes had %d of %d streams", len(seen), streams)
		}
	}, durable.Kind(), durable.Subscriptions())
}
