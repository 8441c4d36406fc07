package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/faults/internal/network"
)

func TestTable(t *testing.T) {
	seen := make(map[string]bool)
	for _, k := range faults {
		if seen[k.name] || k.name == "" || k.about == "" || k.nodes < 1 || k.inject == nil || k.duration < 0 {
			t.Errorf("%+v", k)
		}
		seen[k.name] = true
		if found, err := findFaults(k.name); err != nil || found[0].about != k.about {
			t.Errorf("%s is not found", k.name)
		}
	}
	for _, name := range slices.Concat(ciFaults, neverShortened) {
		if !seen[name] {
			t.Errorf("%s does not exist", name)
		}
	}
	if _, err := findFaults("nothing"); err == nil {
		t.Error("found a fault that does not exist")
	}
}

func TestMissing(t *testing.T) {
	tests := []struct {
		fault string
		nodes int
		on    network.Network
		want  string
	}{
		{"quiet", 1, network.Network{}, ""},
		{"zombie", 1, network.Network{}, "3 nodes"},
		{"zombie", 3, network.Network{}, ""},
		{"owner-cut", 5, network.Network{}, "links"},
		{"owner-cut", 5, network.Network{Namespaces: 5}, ""},
		{"zone-away", 5, network.Network{}, "7 nodes"},
		{"zone-cut", 7, network.Network{}, "links"},
		{"disks-tight", 5, network.Network{}, "disk"},
		{"disk-full", 5, network.Network{}, "disk"},
		{"disk-full", 5, network.Network{Namespaces: 5}, ""},
	}
	for _, test := range tests {
		found, _ := findFaults(test.fault)
		got := found[0].missing(test.nodes, test.on)
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%s with %d nodes, %s: %q, want %q", test.fault, test.nodes, test.on, got, test.want)
		}
	}
}

func TestWithMajority(t *testing.T) {
	away := []history.Replica{{Node: "n1", Room: "a"}, {Node: "n2", Room: "a"}, {Node: "n1", Room: "b"}}
	for replicas, want := range map[int][]string{2: {"c"}, 3: {"b", "c"}, 4: {"b", "c"}, 5: {"a", "b", "c"}} {
		if got := withMajority([]string{"a", "b", "c"}, away, replicas); !slices.Equal(got, want) {
			t.Errorf("with %d replicas %v go on, want %v", replicas, got, want)
		}
	}
}
