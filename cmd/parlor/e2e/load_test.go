package e2e_test

import (
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// TestBenchCluster checks that parlor bench starts a cluster and publishes to it.
func TestBenchCluster(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("does not apply: parlor bench needs Linux")
	}
	t.Parallel()
	p := parlor(t, "bench", "--scenarios", "cluster", "--duration", "500ms", "--warmup", "200ms")
	code, err := p.Process.Wait(t.Context()) // two clusters take longer than the usual timeout
	if err != nil {
		t.Fatal(err)
	}
	if said := p.Printed(); code != 0 || !regexp.MustCompile(`cluster.accepted +rooms: 64 +1/s +[1-9]`).MatchString(said) {
		t.Errorf("ended with %d, want 0 and how many messages to 64 rooms were accepted\n%s", code, said)
	}
}

// TestLoad runs a load test with parlor bench on two nodes: once with enough room for all streams,
// and once with a node that is too small.
func TestLoad(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("does not apply: parlor bench needs Linux")
	}
	t.Parallel()
	for name, test := range map[string]struct {
		more []string // flags of the second node
		code int
		says string
	}{
		"room for all":   {nil, 0, "connection success rate 100.00 % > 95 % pass"},
		"a node is full": {[]string{"--max-connections", "60"}, 1, "% > 95 % FAIL"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 2)
			c.Nodes[1].Flags = append(c.Nodes[1].Flags, test.more...)
			c.Run(c.Nodes...)
			c.WaitStable()
			p := parlor(t, "bench", "--nodes", c.Nodes[0].URL("")+","+c.Nodes[1].URL(""),
				"--streams", "50,200", "--rate", "10", "--ramp", "500ms", "--duration", "1s")
			code := p.Wait().ExitCode()
			said := p.Stdout.String()
			if code != test.code || !strings.Contains(strings.Join(strings.Fields(said), " "), test.says) {
				t.Errorf("ended with %d, want %d and %q\n%s%s", code, test.code, test.says, said, p.Stderr.String())
			}
		})
	}
}
