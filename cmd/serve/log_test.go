package serve

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func TestRepeatedWarningsAreLeftOut(t *testing.T) {
	var out bytes.Buffer
	leftOut := prometheus.NewCounter(prometheus.CounterOpts{Name: "left_out"})
	log := slog.New(newRepeatFilter(slog.NewTextHandler(&out, nil), leftOut))
	for range 100 {
		log.Warn("a write hangs", "for", time.Now())
		log.With("node", "n1").Warn("a node is away")
		log.Warn("a node is away", "node", "n2")
		log.Info("a room moved")
	}
	for text, want := range map[string]int{"a write hangs": 1, "node=n1": 1, "node=n2": 1, "a room moved": 100} {
		if got := strings.Count(out.String(), text); got != want {
			t.Errorf("%d lines with %q, want %d", got, text, want)
		}
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(leftOut)
	found, err := registry.Gather()
	if err != nil || len(found) != 1 || found[0].Metric[0].Counter.GetValue() != 3*99 {
		t.Errorf("%v are counted as left out, error %v", found, err)
	}
}

func TestManyCausesOfOneWarning(t *testing.T) {
	c := &warnings{leftOut: prometheus.NewCounter(prometheus.CounterOpts{}), known: map[string]*warning{}, count: map[string]int{}}
	now, written := time.Now(), 0
	for i := range 5 * maxKnown {
		if write, _ := c.allow("a room is damaged", string(rune('a'+i)), now); write {
			written++
		}
	}
	if written != maxCauses+1 {
		t.Errorf("%d lines in a minute", written)
	}
	write, leftOut := c.allow("a room is damaged", "a", now.Add(repeatInterval))
	again, others := c.allow("a room is damaged", "", now.Add(repeatInterval))
	if !write || leftOut != 0 || !again || others != 5*maxKnown-written {
		t.Errorf("a minute later: %v, %d left out; %v, %d left out", write, leftOut, again, others)
	}
}
