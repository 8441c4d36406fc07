//go:build linux

package bench

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"
)

// TestMain lets the test program also run as a process of readers.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == readersRole {
		if err := serveReaders(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// TestLostMessageIsFound checks that a message is reported as missing if the server omits it.
func TestLostMessageIsFound(t *testing.T) {
	events := make(chan string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			message, _ := io.ReadAll(r.Body)
			events <- string(message)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		fmt.Fprint(w, "id: 7-0\n\n")
		w.(http.Flusher).Flush()
		for seq := 1; ; seq++ {
			select {
			case <-r.Context().Done():
				return
			case message := <-events:
				if seq != 3 {
					fmt.Fprintf(w, "id: 7-%d\ndata: %s\n\n", seq, message)
					w.(http.Flusher).Flush()
				}
			}
		}
	}))
	defer server.Close()
	p := Program{Name: "bench", Self: os.Args[:1]}
	var out strings.Builder
	err := p.Main(t.Context(), strings.Fields("--scenarios latency --streams 1 --rate 50 --duration 200ms --warmup 100ms --target "+server.URL), &out, io.Discard)
	if !errors.Is(err, ErrWrongDeliveries) || !strings.Contains(out.String(), "latency, target, 1 streams, round 1: 1 missing") {
		t.Errorf("got %v\n%s\nwant one message missing", err, out.String())
	}
}

func TestOptions(t *testing.T) {
	p := Program{Name: "bench"}
	if _, err := p.parse([]string{"--help"}, io.Discard); !errors.Is(err, flag.ErrHelp) {
		t.Errorf("--help: %v", err)
	}
	o, err := p.parse(strings.Fields("--nodes http://127.0.0.1:1,http://[::1]:2 --size 99"), io.Discard)
	if err != nil || len(o.nodes) != 2 || o.rate != 0.5 || len(o.streams) != 4 {
		t.Errorf("with --nodes: %+v, %v", o, err)
	}
	for args, want := range map[string]string{
		"--streams 0": "--streams", "--streams x": "x", "--size 3": "--size", "--rate 0": "--rate", "--scenarios all,none": "none",
		"--duration 0s": "--duration", "--warmup 11m": "--warmup", "--out x.txt": "--out", "--target-pid 7": "--target-pid",
		"--target http://192.0.2.1:80": "loopback", "--target http://localhost:80": "loopback", "--target 127.0.0.1:80": "--target",
		"--nodes http://127.0.0.1:1 --rooms 3": "--rooms", "--ramp 1s": "--nodes", "--token-file /dev/null": "token",
		"--target http://127.0.0.1:1 --server-args x": "--server-args",
	} {
		if _, err := p.parse(strings.Fields(args), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", args, err, want)
		}
	}
}

func TestMessage(t *testing.T) {
	before := time.Now().UnixNano()
	m := appendMessage(nil, 200, rand.New(rand.NewPCG(1, 2)))
	// Servers add a field.
	sent, rest, ok := sentAt(append(m[:len(m)-1], `,"timestamp":"x"}`...))
	if _, _, more := sentAt(rest); more || len(m) != 200 || !ok || sent < before || sent > time.Now().UnixNano() {
		t.Errorf("%s has %d bytes, sent at %d, %v", m, len(m), sent, ok)
	}
	if _, rest, _ = sentAt(fmt.Appendf(nil, "[%s,%s]", m, m)); !bytes.Contains(rest, []byte(messageStart)) {
		t.Errorf("the second message of an event is not found in %s", rest)
	}
	if _, _, ok := sentAt([]byte("Connected to SSE stream")); ok {
		t.Error("a greeting is taken for a message")
	}
}

func TestHistogram(t *testing.T) {
	var h, all histogram
	for i := range 1000 {
		h.record(time.Duration(i) * time.Millisecond)
	}
	all.add(&h)
	all.add(&h)
	for q, want := range map[float64]time.Duration{0.5: 500 * time.Millisecond, 0.99: 990 * time.Millisecond, 1: 999 * time.Millisecond} {
		if got := all.quantile(q); got < want*98/100 || got > want*102/100 {
			t.Errorf("quantile %v: got %v, want %v", q, got, want)
		}
	}
	if all.Count != 2000 || all.Max != 999*time.Millisecond {
		t.Errorf("%d durations, the longest %v", all.Count, all.Max)
	}
}
