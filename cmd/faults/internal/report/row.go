// Package report computes the table of a fault run from its history. A row shows how the fault
// affected publishers and subscribers, and the verdict of the checker.
package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/cmd/faults/internal/checker"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// Row is the result of one run, or of several runs of one fault. Times are in seconds.
type Row struct {
	Fault   string          `json:"fault"`
	Seed    uint64          `json:"seed"`           // of the first run
	Runs    int             `json:"runs,omitempty"` // number of merged runs; 0 if none were merged
	Network string          `json:"network,omitempty"`
	Nodes   int             `json:"nodes,omitempty"`
	Note    string          `json:"note,omitempty"` // what the fault did
	Skipped string          `json:"skipped,omitempty"`
	Error   string          `json:"error,omitempty"` // why the run has no verdict
	Dir     string          `json:"dir,omitempty"`   // the directory, if it was kept
	Result  *checker.Result `json:"result,omitempty"`

	// Pause is how long rooms had no acknowledged message while publishers worked. It is the
	// distribution of the longest pause of each room.
	Pause  Distribution `json:"pause"`
	Pauses []float64    `json:"pauses,omitempty"` // the longest one of each room, sorted
	// Answer is the time from the first attempt at a message to its
	// acknowledgement.
	Answer Distribution `json:"answer"`
	// CutOff is how long publishers waited for the result of an attempt at a node that could not
	// reach any other node.
	CutOff Distribution `json:"cutOff"`
	// Heal is the time from the end of the fault until all nodes named the same members again. It
	// is negative if they never did.
	Heal float64 `json:"heal"`
	// Reconnects and MidStreamGaps count problems on nodes that had no fault: streams that ended,
	// and gaps in open streams.
	Reconnects    int `json:"reconnects"`
	MidStreamGaps int `json:"midStreamGaps"`
}

// Distribution has the median, the 99th percentile and the maximum of some times, in seconds.
type Distribution struct {
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
	Max float64 `json:"max"`
}

// New returns the row for a history and the checker's result.
func New(h *history.History, result *checker.Result) Row {
	row := Row{
		Fault: h.Run.Fault, Seed: h.Run.Seed, Network: h.Run.Network, Nodes: len(h.Run.Nodes), Result: result, Heal: -1,
		Pauses: pauses(h), Answer: distribution(answers(h)), CutOff: distribution(cutOff(h)),
	}
	row.Pause = distribution(row.Pauses)
	var notes []string
	for _, f := range h.Faults {
		if f.Note != "" {
			notes = append(notes, f.Note)
		}
	}
	row.Note = strings.Join(notes, "; ")
	healed, ok := h.At(history.Healed)
	if agreed, ok2 := h.At(history.Agreed); ok && ok2 {
		row.Heal = seconds(agreed - healed)
	}
	row.Reconnects, row.MidStreamGaps = interruptions(h)
	return row
}

// OK reports whether the run kept all promises or was skipped.
func (r Row) OK() bool { return r.Error == "" && (r.Skipped != "" || r.Result != nil && r.Result.OK()) }

func seconds(t int64) float64 { return float64(t) / 1e9 }

// pauses returns the longest pause of each room.
func pauses(h *history.History) []float64 {
	from, ok := h.At(history.Loading)
	to, ok2 := h.At(history.Stopped)
	if !ok || !ok2 {
		return nil
	}
	returns := make(map[string][]int64)
	for i := range h.Publishes {
		if p := &h.Publishes[i]; p.Outcome == history.OK && p.Return >= from && p.Return <= to {
			returns[p.Room] = append(returns[p.Room], p.Return)
		}
	}
	var longest []float64
	for _, room := range h.Run.Rooms {
		times := returns[room]
		if len(times) == 0 {
			longest = append(longest, seconds(to-from))
			continue
		}
		slices.Sort(times)
		most := to - times[len(times)-1]
		for i := 1; i < len(times); i++ {
			most = max(most, times[i]-times[i-1])
		}
		longest = append(longest, seconds(most))
	}
	return longest
}

// answers returns for each acknowledged message the time since its first attempt.
func answers(h *history.History) (all []float64) {
	calls, acknowledged := make(map[string]int64), make(map[string]bool)
	for _, p := range h.Publishes { // the attempts for one message are in the order of time
		if _, ok := calls[p.UUID]; !ok {
			calls[p.UUID] = p.Call
		}
		if p.Outcome == history.OK && !acknowledged[p.UUID] {
			acknowledged[p.UUID] = true
			all = append(all, seconds(p.Return-calls[p.UUID]))
		}
	}
	return all
}

// cutOff returns how long attempts took at nodes that could not reach any other node.
func cutOff(h *history.History) []float64 {
	var all []float64
	for _, f := range h.Faults {
		for i := range h.Publishes {
			p := &h.Publishes[i]
			if slices.Contains(f.Isolated, p.Node) && p.Call >= f.Start && p.Return <= f.End {
				all = append(all, seconds(p.Return-p.Call))
			}
		}
	}
	return all
}

// distribution sorts the values and returns their distribution.
func distribution(values []float64) Distribution {
	if len(values) == 0 {
		return Distribution{}
	}
	slices.Sort(values)
	at := func(share float64) float64 {
		return values[min(int(share*float64(len(values))), len(values)-1)]
	}
	return Distribution{P50: at(0.5), P99: at(0.99), Max: at(1)}
}

// interruptions counts ended streams, and gaps after a message of the same room, on nodes that had no
// fault.
func interruptions(h *history.History) (reconnects, gaps int) {
	healthy := make(map[int]bool) // streams on nodes that had no fault
	for _, o := range h.Opens {
		healthy[o.Conn] = !slices.ContainsFunc(h.Faults, func(f history.Fault) bool { return slices.Contains(f.Nodes, o.Node) })
	}
	// received says by stream and room whether a message has arrived. Streams without any frame are
	// missing: the server asked them to try later.
	received := make(map[int]map[string]bool)
	for _, f := range h.Frames {
		if received[f.Conn] == nil {
			received[f.Conn] = make(map[string]bool)
		}
		if f.Kind == history.Message {
			received[f.Conn][f.Room] = true
		} else if f.Kind == history.Gap && healthy[f.Conn] && received[f.Conn][f.Room] {
			gaps++
		}
	}
	ended, ok := h.At(history.Ended)
	for _, c := range h.Closes {
		if healthy[c.Conn] && received[c.Conn] != nil && c.By != history.ByClient && (!ok || c.Time < ended) {
			reconnects++
		}
	}
	return reconnects, gaps
}

// Merge returns one row for each fault, in the order of the rows. Counts are added, Pause covers
// all rooms of all runs, and of the other times the greatest is kept.
func Merge(rows []Row) []Row {
	var merged []Row
	failed := make(map[string]int) // runs without a verdict, by fault
	for _, r := range rows {
		at := slices.IndexFunc(merged, func(m Row) bool { return m.Fault == r.Fault })
		if at < 0 {
			at = len(merged)
			merged = append(merged, Row{Fault: r.Fault, Seed: r.Seed, Network: r.Network, Nodes: r.Nodes, Skipped: r.Skipped})
		}
		m := &merged[at]
		m.Runs++
		if r.Error != "" {
			failed[r.Fault]++
		}
		if r.Result != nil {
			m.add(r)
		}
	}
	for i := range merged {
		m := &merged[i]
		m.Pause = distribution(m.Pauses)
		if n := failed[m.Fault]; n > 0 {
			m.Error = fmt.Sprintf("%d of %d runs could not be made", n, m.Runs)
		}
	}
	return merged
}

// add adds a run that has a verdict.
func (m *Row) add(r Row) {
	if m.Result == nil {
		m.Result = &checker.Result{Broken: make(map[string]int)}
		m.Heal = r.Heal
	}
	m.Result.Counts.Add(r.Result.Counts)
	for name, n := range r.Result.Broken {
		m.Result.Broken[name] += n
	}
	m.Pauses = append(m.Pauses, r.Pauses...)
	m.Answer, m.CutOff = m.Answer.worst(r.Answer), m.CutOff.worst(r.CutOff)
	if m.Heal >= 0 {
		if m.Heal = max(m.Heal, r.Heal); r.Heal < 0 {
			m.Heal = r.Heal
		}
	}
	m.Reconnects += r.Reconnects
	m.MidStreamGaps += r.MidStreamGaps
}

// worst returns the greater value of both distributions, for each field.
func (s Distribution) worst(o Distribution) Distribution {
	return Distribution{P50: max(s.P50, o.P50), P99: max(s.P99, o.P99), Max: max(s.Max, o.Max)}
}
