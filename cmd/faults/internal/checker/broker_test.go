package checker_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cmd/faults/internal/checker"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// withBroker returns the good history with a broker that received every message, and some of them
// twice, as it happens after a change of owner.
func withBroker() *history.History {
	h := good()
	h.Run.Broker = true
	for _, i := range []int{1, 2, 3, 4, 5, 4, 5, 6, 7, 8, 9} {
		addRecord(h, messageTime(i), idOf(i))
	}
	h.BrokerRecords = append(h.BrokerRecords, history.BrokerRecord{Time: 94 * second, Room: "b", ID: "5-1", UUID: "b1", SHA: "b1"})
	return h
}

// addRecord adds a broker's record of room a.
func addRecord(h *history.History, at int64, id string) {
	h.BrokerRecords = append(h.BrokerRecords, history.BrokerRecord{Time: at, Room: "a", ID: id, UUID: uuidOf(id), SHA: uuidOf(id)})
}

func TestBrokerWithEverything(t *testing.T) {
	r := checker.Check(withBroker())
	if !r.OK() || r.Counts.BrokerRecords != 12 || r.Counts.Repeated != 2 {
		t.Errorf("%+v\n%s", r.Counts, describe(r))
	}
}

func TestBrokerWithWrongRecords(t *testing.T) {
	for _, test := range []struct {
		name string
		make func(*history.History)
		want []string // exactly these are broken
	}{
		{"the newest is missing", func(h *history.History) { h.BrokerRecords = slices.Delete(h.BrokerRecords, 10, 11) }, []string{"I14"}},
		{"one is missing", func(h *history.History) { h.BrokerRecords = slices.Delete(h.BrokerRecords, 8, 9) }, []string{"I14"}},
		{"two are exchanged", func(h *history.History) {
			h.BrokerRecords[7], h.BrokerRecords[8] = h.BrokerRecords[8], h.BrokerRecords[7]
		}, []string{"I14"}},
		{"a room is missing", func(h *history.History) { h.BrokerRecords = h.BrokerRecords[:11] }, []string{"I14"}},
		{"nothing was delivered", func(h *history.History) { h.BrokerRecords = nil }, []string{"I14"}},
		{"other bytes", func(h *history.History) { h.BrokerRecords[2].SHA = "x" }, []string{"I14", "I5"}},
		{"refused, and delivered", func(h *history.History) {
			h.BrokerRecords = append(h.BrokerRecords, history.BrokerRecord{Time: 95 * second, Room: "a", ID: "9-10", UUID: "no"})
		}, []string{"I5"}},
		{"another in its place", func(h *history.History) { h.BrokerRecords[3].ID = "8-4" }, []string{"I14", "I2"}},
		{"an id that is empty", func(h *history.History) { h.BrokerRecords[3].ID = "" }, []string{"I14", "I3"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := withBroker()
			test.make(h)
			r := checker.Check(h)
			if got := slices.Sorted(maps.Keys(r.Broken)); !slices.Equal(got, test.want) {
				t.Errorf("broken: %v, want %v\n%s", got, test.want, describe(r))
			}
		})
	}
}
