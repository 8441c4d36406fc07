package nodetest

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

type (
	// Answer is what a node answers to a request.
	Answer = nodes.Answer
	// Receipt is the answer to an accepted publish.
	Receipt = nodes.Receipt
	// Refusal is the error for an answer other than 200.
	Refusal = nodes.Refusal
)

// URL returns the address of a path of the node, with its query.
func (n *Node) URL(path string) string { return n.Client.URL + path }

// Ask sends one request with an Idempotency-Key and a JSON body; both may be empty.
func (n *Node) Ask(method, path, key, body string) (Answer, error) {
	return n.Client.Ask(context.Background(), method, path, key, body)
}

// Get sends a GET, checks that the status is 200, and decodes the JSON answer into v.
func (n *Node) Get(path string, v any) {
	n.T.Helper()
	n.must("GET "+path, n.Fetch(context.Background(), http.MethodGet, path, "", "", v))
}

// Post is like Get, but sends a POST with a JSON body, which may be empty. V may be nil.
func (n *Node) Post(path, body string, v any) {
	n.T.Helper()
	n.must("POST "+path, n.Fetch(context.Background(), http.MethodPost, path, "", body, v))
}

// GetWithRetry is like Get, but repeats the request while the node is unavailable.
func (n *Node) GetWithRetry(path string, v any) {
	n.T.Helper()
	n.retry(http.MethodGet, path, "", "", v)
}

// retry repeats a request while the answer is that the node can't do it now, or that the outcome is
// unknown. On a busy machine, a node may answer this when it has not heard from the others for a
// moment.
func (n *Node) retry(method, path, key, body string, v any) {
	n.T.Helper()
	var err error
	step := method + " " + path
	wait.Eventually(n.T, step+" at "+n.Name, func() error {
		err = n.Fetch(context.Background(), method, path, key, body, v)
		if no, ok := errors.AsType[*Refusal](err); ok && no.Status >= http.StatusServiceUnavailable {
			return err
		}
		return nil
	})
	n.must(step, err)
}

// TryPublish sends one publish. The query contains the room, as in "room=a". The key may be empty.
func (n *Node) TryPublish(query, key, body string) (Receipt, error) {
	return n.Client.Publish(context.Background(), query, key, body)
}

// Publish publishes a message. It repeats the request, with the same key, while the node is
// unavailable.
func (n *Node) Publish(room, body string) (r Receipt) {
	n.T.Helper()
	n.retry(http.MethodPost, "/broadcast?room="+room, rand.Text(), body, &r)
	return r
}

// PublishNumbers publishes {"n":from} to {"n":to}.
func (n *Node) PublishNumbers(room string, from, to int) (all []Receipt) {
	n.T.Helper()
	for i := from; i <= to; i++ {
		all = append(all, n.Publish(room, fmt.Sprintf(`{"n":%d}`, i)))
	}
	return all
}

// Message is a message in the history of a room.
type Message struct {
	ID, Event string
	Data      json.RawMessage
}

func (m Message) String() string { return fmt.Sprintf("%s %s %s", m.ID, m.Event, m.Data) }

// History returns the messages that a room keeps, the oldest first.
func (n *Node) History(room string) []Message {
	n.T.Helper()
	var h struct{ Messages []Message }
	n.GetWithRetry("/rooms/"+room+"/history", &h)
	return h.Messages
}

// Info returns the state of a room.
func (n *Node) Info(room string) (info actors.RoomInfo) {
	n.T.Helper()
	n.GetWithRetry("/rooms/"+room, &info)
	return info
}

// WaitForStreams waits until a room has exactly this number of streams.
func (n *Node) WaitForStreams(room string, want int) {
	n.T.Helper()
	wait.Eventually(n.T, "count the streams of "+room+" at "+n.Name, func() error {
		if got := n.Info(room).ConnectionCount; got != want {
			return fmt.Errorf("got %d, want %d", got, want)
		}
		return nil
	})
}

// AdminPage returns a page of the address for operators.
func (n *Node) AdminPage(path string) string {
	n.T.Helper()
	plain := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: wait.Timeout} // n.HTTP may speak only HTTP/2
	admin := nodes.Client{URL: "http://" + n.Admin, HTTP: plain}
	a, err := admin.Ask(context.Background(), http.MethodGet, path, "", "")
	if err != nil || a.Status != http.StatusOK {
		n.T.Fatalf("GET %s at the admin address of %s: got %v, %v, want 200", path, n.Name, a, err)
	}
	return string(a.Body)
}

// Metric returns the value of a metric. The name includes its labels.
func (n *Node) Metric(name string) float64 {
	n.T.Helper()
	_, rest, found := strings.Cut(n.AdminPage("/metrics"), "\n"+name+" ")
	if !found {
		n.T.Fatalf("%s has no metric %s", n.Name, name)
	}
	text, _, _ := strings.Cut(rest, "\n")
	value, err := strconv.ParseFloat(text, 64)
	n.must("read "+name, err)
	return value
}

// WaitForMetric waits until a metric has exactly this value.
func (n *Node) WaitForMetric(step, name string, want float64) {
	n.T.Helper()
	wait.Eventually(n.T, step, func() error {
		if got := n.Metric(name); got != want {
			return fmt.Errorf("%s at %s is %v, want %v", name, n.Name, got, want)
		}
		return nil
	})
}
