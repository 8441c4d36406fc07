package e2e_test

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// requestLog is a webhook's endpoint that stores all requests.
type requestLog struct{ proctest.Output }

func (n *requestLog) ServeHTTP(_ http.ResponseWriter, r *http.Request) { _ = r.Write(n) }

// startWithSinks starts a server that sends as much as possible to Kafka, to a webhook and to its log.
func (is *issuer) startWithSinks() (s *nodetest.Node, cluster *kfake.Cluster, hooks *requestLog) {
	t := is.t
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "out"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	hooks = new(requestLog)
	endpoint := httptest.NewServer(hooks)
	t.Cleanup(endpoint.Close)
	key := filepath.Join(t.TempDir(), "webhook.key")
	if err := os.WriteFile(key, []byte(strings.Repeat("k", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	s = is.start("--kafka-brokers", strings.Join(cluster.ListenAddrs(), ","), "--kafka-topic", "out",
		"--webhook-url", endpoint.URL, "--webhook-key-file", key, "--webhook-joins", "--host", "parlor.test,127.0.0.1",
		"--log-level", "debug", "--one-stream-per-user", "--publish-rate", "1000000", "--streams-per-token", "20", "--update", "50ms")
	return s, cluster, hooks
}

// marked returns valid and invalid tokens. All of them contain the canary.
func (is *issuer) marked() map[string]string {
	is.t.Helper()
	grants := rights{"subscribe": []string{"*"}, "publish": []string{"a"}, "presence": true}
	return map[string]string{
		"good":     is.grant(grants, claims{"jti": canary}),
		"expired":  is.grant(grants, claims{"jti": canary + "-expired", "exp": 1}),
		"unsigned": is.forge(`{"alg":"none"}`, unsigned, is.body(grants, claims{"jti": canary + "-none"})),
		"forged":   is.forge(`{"alg":"HS256"}`, hs256([]byte(canary)), is.body(grants, claims{"jti": canary + "-forged"})),
		"brief":    is.grant(grants, claims{"jti": canary + "-brief", "exp": time.Now().Add(5 * time.Second).Unix()}),
	}
}

// TestCanary sends tokens with all types of requests, and searches everything that the server
// writes for them.
func TestCanary(t *testing.T) {
	t.Parallel()
	is := newIssuer(t)
	s, kafka, hooks := is.startWithSinks()
	tokens := is.marked()
	good := tokens["good"]
	ending := s.Open("/connect?room=a&token=" + tokens["brief"])
	var answers bytes.Buffer
	for _, token := range tokens {
		for _, raw := range canaries(token) {
			answers.Write(sendRaw(t, s.Dial, raw))
		}
	}
	for _, raw := range canaries(good) {
		answers.Write(sendRaw(t, tcp(s.Admin), raw))
	}
	live := s.Open("/connect?room=a&presence=on&token=" + good)
	s.Open("/connect?room=a&ticket=" + newTicket(s, "a", good)).Close()
	unused := newTicket(s, "a", good)
	last := s.Publish("a", `{"heard":"marker, the last"}`)
	for e := live.Message(); e.ID != last.ID; e = live.Message() {
		fmt.Fprintf(&answers, "%s %s\n", e.Name, e.Data)
	}
	ending.Rest()
	wait.Until(t, "the webhook gets an event", func() bool { return strings.Contains(hooks.String(), `"room":"a"`) })

	// Each place has a sign, a text that must be found there. Otherwise the search would prove
	// nothing.
	places := []place{
		{"answers", "marker", answers.String()}, {"streams", "marker", ending.Raw() + live.Raw()},
		{"admin", "goroutine ", adminPages(t, s)}, {"records", "marker", records(t, kafka, last.ID)},
		{"webhooks", `"room":"a"`, hooks.String()},
	}
	s.Kill()
	places = append(places, place{"disk", "marker", readAllFiles(t, s.Data)})
	killed := s.Process
	s.Run()
	s.Open("/connect?room=a&ticket=" + unused).Message()
	places = append(places, place{"admin, later", "goroutine ", adminPages(t, s)})
	s.End()
	places = append(places, place{"disk", "marker", readAllFiles(t, s.Data)},
		place{"log", "serving", killed.Printed() + s.Printed()})
	for _, p := range places {
		if !strings.Contains(p.text, p.sign) {
			t.Errorf("%s: got no %q, want it, so that the search means something", p.name, p.sign)
		}
		for name, token := range tokens {
			p.checkUnseen(t, name, token)
		}
	}
}

// place is the text that was written at one place.
type place struct{ name, sign, text string }

// checkUnseen checks that a place contains no part of a token and nothing from inside it. The disk
// may contain what the token says, because a ticket stores that.
func (p place) checkUnseen(t *testing.T, name, token string) {
	t.Helper()
	secrets := secretParts(token)
	if p.name != "disk" {
		secrets = append(secrets, canary)
	}
	for _, secret := range secrets {
		if i := strings.Index(p.text, secret); i >= 0 {
			t.Errorf("%s: found a part of the %s token in …%q…, want none", p.name, name, p.text[max(0, i-150):min(len(p.text), i+100)])
		}
	}
}

// adminPages returns the pages of the admin address.
func adminPages(t *testing.T, s *nodetest.Node) string {
	t.Helper()
	var all strings.Builder
	for _, path := range []string{"/metrics", "/health", "/ready", "/debug/pprof/cmdline", "/debug/pprof/goroutine?debug=2", "/debug/pprof/heap?debug=1"} {
		all.WriteString(s.AdminPage(path))
	}
	return all.String()
}

// records returns all records of the topic up to the record of the last message.
func records(t *testing.T, cluster *kfake.Cluster, last string) string {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumeTopics("out"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	var all strings.Builder
	for !strings.Contains(all.String(), last) {
		fetches := client.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("read topic out: got %v, want the record of %s", err, last)
		}
		fetches.EachRecord(func(r *kgo.Record) { fmt.Fprintf(&all, "%s %s %s\n", r.Key, r.Value, r.Headers) })
	}
	return all.String()
}

// readAllFiles returns the names and the contents of all files in a directory.
func readAllFiles(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		all.WriteString(path + "\n")
		all.Write(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}
