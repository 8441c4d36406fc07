package bench

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// quantities contains the unit and the description of each measured value. The names are stable.
var quantities = map[string][2]string{
	"fanout.cpu_per_delivery":    {"us", "server CPU time (user and system) for an event delivered to a stream, one event a flush"},
	"fanout.events_per_read":     {"events", "events that a reader found at a time: more than 1 means that the reader, or the server, batched them"},
	"flood.cpu_per_delivery":     {"us", "server CPU time for an event delivered, with concurrent publishers as fast as they are answered and streams can follow"},
	"flood.publishes":            {"1/s", "messages accepted a second while they were broadcast"},
	"flood.deliveries":           {"1/s", "events delivered a second, all streams together"},
	"flood.events_per_read":      {"events", "events that a reader found at a time"},
	"flood.events_per_write":     {"events", "events that the server sent with one system call, by its own count"},
	"flood.streams_closed":       {"streams", "streams that the server closed because they lagged"},
	"idle.user_memory":           {"B/stream", "resident user memory that a stream adds, fixed costs of the first ones included"},
	"idle.user_memory_slope":     {"B/stream", "the same between a fifth of the streams and all, so without fixed costs"},
	"idle.kernel_memory":         {"B/stream", "kernel objects that a stream adds at the server's end: half of what the caches for sockets and files grew by"},
	"idle.heap":                  {"B/stream", "Go heap in use that a stream adds"},
	"latency.receipt_p50":        {"ms", "from just before the POST to a stream's receipt, median"},
	"latency.receipt_p99":        {"ms", "the same, 99th percentile"},
	"latency.receipt_max":        {"ms", "the same, longest"},
	"latency.answer_p50":         {"ms", "from just before the POST to its answer, median"},
	"publish.accepted":           {"1/s", "messages accepted a second, without streams"},
	"publish.answer_p50":         {"ms", "time to the answer of a POST, median"},
	"publish.answer_p99":         {"ms", "the same, 99th percentile"},
	"publish.cpu":                {"us", "server CPU time for an accepted message"},
	"connect.rate":               {"1/s", "streams opened a second, 256 at a time"},
	"connect.cpu":                {"us", "server CPU time for opening a stream"},
	"connect.failed":             {"%", "streams that could not be opened"},
	"connect.first_event_p95":    {"ms", "from connecting to the answer's head, with which the first event comes, 256 at a time, 95th percentile"},
	"connect.head_p50":           {"ms", "from connecting to the answer's head, one at a time while a broadcast runs, median"},
	"connect.head_p99":           {"ms", "the same, 99th percentile"},
	"connect.load":               {"1/s", "events delivered a second during that broadcast"},
	"cluster.accepted":           {"1/s", "messages accepted a second by three nodes, each on disk at two of them or more, from 64 publishers to one or 64 rooms"},
	"cluster.answer_p50":         {"ms", "time to the answer, median"},
	"cluster.answer_p99":         {"ms", "the same, 99th percentile"},
	"cluster.cpu":                {"us", "CPU time of all three nodes for an accepted message"},
	"cluster.idle":               {"%", "of a core that three nodes take together when nothing happens"},
	"durable.append.accepted":    {"1/s", "appends to Durable Streams accepted a second"},
	"durable.append.answer_p50":  {"ms", "time to the answer of an append, median"},
	"durable.append.answer_p99":  {"ms", "the same, 99th percentile"},
	"durable.append.cpu":         {"us", "server CPU time for an accepted append"},
	"durable.cpu_per_delivery":   {"us", "server CPU time for an append delivered to a reader with live=sse"},
	"durable.receipt_p50":        {"ms", "from just before the append to a reader's receipt, median"},
	"durable.receipt_p99":        {"ms", "the same, 99th percentile"},
	"durable.read":               {"MB/s", "read by one client from the beginning of a stream of 60 MB, in appends of 60 kB"},
	"durable.read_cpu":           {"ms/MB", "server CPU time for that"},
	"durable.user_memory":        {"B/stream", "resident user memory that a waiting reader adds"},
	"rooms.publishes":            {"1/s", "first messages to new rooms accepted a second"},
	"rooms.disk":                 {"B/room", "disk space that an idle room takes"},
	"rooms.start":                {"s", "time from starting the server over these rooms until it serves"},
	"rooms.memory_after_start":   {"MB", "user memory of the server after that start"},
	"rooms.resident_after_start": {"MB", "resident memory after that start, code included"},
}

// series identifies a measured value of a server.
type series struct {
	Name    string `json:"name"`
	System  string `json:"system"`            // name of the server
	Streams int    `json:"streams,omitempty"` // 0 if there are none
	Clients int    `json:"clients,omitempty"` // concurrent publishers, if their number varies
	Rooms   int    `json:"rooms,omitempty"`   // number of rooms, if it varies
}

// figure is a measured value with its results.
type figure struct {
	series
	What   string    `json:"what"`
	Unit   string    `json:"unit"`
	Value  float64   `json:"value"` // median of the rounds
	Rounds []float64 `json:"rounds"`
	Ratio  float64   `json:"ratio,omitempty"` // Parlor's value divided by this one; see compare
}

// counts counts what streams have received, and what was wrong with it.
type counts struct {
	Reads      uint64 `json:"reads"`      // successful reads from sockets
	Messages   uint64 `json:"messages"`   // published messages
	Others     uint64 `json:"others"`     // greetings and updates
	Missing    uint64 `json:"missing"`    // messages that are missing without a gap event
	Duplicates uint64 `json:"duplicates"` // messages that came again or too late
	Malformed  uint64 `json:"malformed"`  // messages without a valid id
	Gaps       uint64 `json:"gaps"`       // gap events
	Resets     uint64 `json:"resets"`
}

func (t *counts) add(o counts) {
	t.Reads, t.Messages, t.Others, t.Missing = t.Reads+o.Reads, t.Messages+o.Messages, t.Others+o.Others, t.Missing+o.Missing
	t.Duplicates, t.Malformed, t.Gaps, t.Resets = t.Duplicates+o.Duplicates, t.Malformed+o.Malformed, t.Gaps+o.Gaps, t.Resets+o.Resets
}

func (t counts) deliveries() float64 { return float64(t.Messages + t.Others) }

func (t counts) wrong() bool { return t.Missing+t.Duplicates+t.Malformed > 0 }

// check says whether the streams of a measurement received everything.
type check struct {
	Scenario string `json:"scenario"`
	System   string `json:"system"`
	Streams  int    `json:"streams"`
	Round    int    `json:"round"`
	published
	Failed int    `json:"failed"` // streams that could not be opened
	Closed int    `json:"closed"` // streams that the server closed
	Behind uint64 `json:"behind"` // accepted messages that open streams did not receive
	Counts counts `json:"tally"`
	Error  string `json:"error,omitempty"` // example of an error
}

// include adds reports of streams. The newest report must be the last one.
func (c *check) include(reports ...report) {
	for _, r := range reports {
		c.Failed, c.Closed, c.Behind = c.Failed+r.Failed, c.Closed+r.Closed, r.Behind
		c.Counts.add(r.Counts)
		c.Error = cmp.Or(c.Error, r.Error)
	}
	if c.Error == "" && c.err != nil {
		c.Error = c.err.Error()
	}
}

func (c check) wrong() bool { return c.Counts.wrong() || c.Behind > 0 }

// problems lists all problems. It is empty if there are none.
func (c check) problems() string {
	var parts []string
	for _, x := range []struct {
		n    uint64
		what string
	}{
		{c.Counts.Missing, "missing"}, {c.Behind, "never arrived"}, {c.Counts.Duplicates, "came again or too late"},
		{c.Counts.Malformed, "without id"}, {c.Counts.Gaps, "gaps announced"}, {c.Counts.Resets, "resets"},
		{uint64(c.Closed), "streams closed"}, {uint64(c.Failed), "streams not opened"},
		{c.Refused, "publishes refused"}, {c.Unknown, "publishes unanswered"}, {c.Late, "publishes late"},
	} {
		if x.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", x.n, x.what))
		}
	}
	return strings.Join(parts, ", ")
}

// result contains all results of a run. The option --out writes it as JSON.
type result struct {
	subject string // name of the server that others are compared with

	Started     time.Time         `json:"started"`
	Elapsed     time.Duration     `json:"elapsedNs"`
	Environment map[string]string `json:"environment"`
	Settings    string            `json:"settings"` // the command line
	Figures     []*figure         `json:"figures"`
	Checks      []check           `json:"checks"`
	Notes       []string          `json:"notes,omitempty"`
}

// add adds the value of one round.
func (r *result) add(s series, value float64) {
	f := r.find(s)
	if f == nil {
		q := quantities[s.Name]
		f = &figure{series: s, Unit: q[0], What: q[1]}
		r.Figures = append(r.Figures, f)
	}
	f.Rounds = append(f.Rounds, value)
	f.Value = median(f.Rounds)
}

func (r *result) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// find returns the figure of a series, or nil.
func (r *result) find(s series) *figure {
	i := slices.IndexFunc(r.Figures, func(f *figure) bool { return f.series == s })
	if i < 0 {
		return nil
	}
	return r.Figures[i]
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// compare sets the ratios. The speed of a machine changes over time, so only measurements that
// follow each other are compared. The result is the median of the ratios of all rounds.
func (r *result) compare() {
	for _, f := range r.Figures {
		s := f.series
		s.System = r.subject
		own := r.find(s)
		if own == nil || own == f || len(own.Rounds) != len(f.Rounds) { // some rounds have failed
			continue
		}
		var ratios []float64
		for i := range f.Rounds {
			if f.Rounds[i] > 0 {
				ratios = append(ratios, own.Rounds[i]/f.Rounds[i])
			}
		}
		if len(ratios) > 0 {
			f.Ratio = median(ratios)
		}
	}
}

// write prints the tables to stdout. If out is not empty, it also writes the JSON file, and the
// tables next to it.
func (r *result) write(out string, stdout io.Writer) error {
	r.Elapsed = time.Since(r.Started)
	r.compare()
	tables := r.tables()
	if _, err := io.WriteString(stdout, tables); err != nil || out == "" {
		return err
	}
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(out, append(data, '\n'), 0o644); err != nil {
		return err
	}
	return os.WriteFile(strings.TrimSuffix(out, ".json")+".txt", []byte(tables), 0o644)
}

// tables returns the results for people. Each quantity has a line for each number of streams or
// publishers, and each server has a column.
func (r *result) tables() string {
	var b strings.Builder
	e := r.Environment
	fmt.Fprintf(&b, "%s, took %v: %s\n%s, %s CPUs, %s, Linux %s, %s, load average at the start %s\n\n", r.Started.Format(time.RFC3339),
		r.Elapsed.Round(time.Second), r.Settings, e["cpu"], e["cpus"], e["memory"], e["kernel"], e["go"], e["load"])
	var systems, lines, explained []string
	explain := func(text string) {
		if !slices.Contains(explained, text) {
			explained = append(explained, text)
		}
	}
	cells := make(map[string]map[string]string) // by line and system
	for _, f := range r.Figures {
		size := strconv.Itoa(f.Streams)
		switch {
		case f.Clients > 0 && f.Rooms > 0:
			size = fmt.Sprintf("%d pub, %d", f.Clients, f.Rooms)
		case f.Clients > 0:
			size = fmt.Sprintf("%d pub", f.Clients)
		case f.Rooms > 0:
			size = fmt.Sprintf("rooms: %d", f.Rooms)
		case f.Streams == 0:
			size = ""
		}
		line := f.Name + "\t" + size + "\t" + f.Unit
		if cells[line] == nil {
			cells[line] = make(map[string]string)
			lines = append(lines, line)
		}
		if !slices.Contains(systems, f.System) {
			systems = append(systems, f.System)
		}
		cell := strconv.FormatFloat(f.Value, 'g', max(3, len(strconv.Itoa(int(f.Value)))), 64)
		if f.Ratio > 0 {
			cell += fmt.Sprintf(" (%.2f)", f.Ratio)
			explain("In parentheses: the figure of " + r.subject + " divided by this one, the median of neighbouring measurements.")
		}
		cells[line][f.System] = cell
		explain(f.Name + ": " + f.What + ".")
	}
	tw := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tw, "figure\tstreams\tunit\t"+strings.Join(systems, "\t"))
	for _, line := range lines {
		fmt.Fprint(tw, line)
		for _, system := range systems {
			fmt.Fprint(tw, "\t", cells[line][system])
		}
		fmt.Fprintln(tw)
	}
	tw.Flush()
	fmt.Fprintf(&b, "\n%s\n\n", strings.Join(explained, "\n"))
	var messages uint64
	for _, c := range r.Checks {
		messages += c.Counts.Messages
		if problems := c.problems(); problems != "" {
			fmt.Fprintf(&b, "%s, %s, %d streams, round %d: %s %s\n", c.Scenario, c.System, c.Streams, c.Round, problems, c.Error)
		}
	}
	fmt.Fprintf(&b, "%d messages were checked. Every stream got each once and in order, except as listed above.\n", messages)
	for _, note := range r.Notes {
		fmt.Fprintln(&b, "Note:", note)
	}
	return b.String()
}
