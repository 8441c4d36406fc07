package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
)

// columns are the headings of the table.
var columns = []string{
	"fault", "seed", "acknowledged", "appended", "lost", "stale", "refused", "unknown", "skipped", "resets", "reconnects", "mid-stream gaps", "gaps",
	"pause p50", "p99", "max", "answer p50", "p99", "cut off p99", "heal", "verdict",
}

// cells returns the texts of a row in the table.
func (r Row) cells() []string {
	cells := []string{r.Fault, fmt.Sprint(r.Seed)}
	if r.Runs > 1 {
		cells[1] = fmt.Sprintf("%d runs", r.Runs)
	}
	if r.Result == nil {
		return slices.Concat(cells, make([]string, len(columns)-3), []string{r.Verdict()})
	}
	t := r.Result.Counts
	for _, n := range []int{t.Acknowledged, t.Appended, t.Lost, t.Stale, t.Refused, t.Unknown, t.Skipped, t.Resets, r.Reconnects, r.MidStreamGaps, t.Gaps} {
		cells = append(cells, fmt.Sprint(n))
	}
	for _, s := range []float64{r.Pause.P50, r.Pause.P99, r.Pause.Max} {
		cells = append(cells, fmt.Sprintf("%.2f s", s))
	}
	for _, s := range []float64{r.Answer.P50, r.Answer.P99} {
		cells = append(cells, fmt.Sprintf("%.1f ms", s*1e3))
	}
	cut := ""
	if r.CutOff.Max > 0 {
		cut = fmt.Sprintf("%.2f s", r.CutOff.P99)
	}
	heal := "never"
	if r.Heal >= 0 {
		heal = fmt.Sprintf("%.1f s", r.Heal)
	}
	return append(cells, cut, heal, r.Verdict())
}

// Verdict returns the result of the run in a few words.
func (r Row) Verdict() string {
	switch {
	case r.Skipped != "":
		return "skipped: " + r.Skipped
	case r.Error != "":
		return "no verdict: " + r.Error
	case r.Result == nil:
		return "no verdict"
	case r.Result.OK():
		return "ok"
	}
	var broken []string
	for _, name := range slices.Sorted(maps.Keys(r.Result.Broken)) {
		broken = append(broken, fmt.Sprintf("%s ×%d", name, r.Result.Broken[name]))
	}
	return "BROKEN " + strings.Join(broken, ", ")
}

// Text returns the rows as a table for a terminal.
func Text(rows []Row) string {
	var b strings.Builder
	tw := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(tw, strings.Join(columns, "\t"))
	for _, r := range rows {
		fmt.Fprintln(tw, strings.Join(r.cells(), "\t"))
	}
	tw.Flush()
	return b.String()
}

func markdown(rows []Row) string {
	line := func(cells []string) string {
		return "| " + strings.NewReplacer("|", `\|`, "\t", " | ").Replace(strings.Join(cells, "\t")) + " |\n"
	}
	table := line(columns) + "|" + strings.Repeat("---|", len(columns)) + "\n"
	for _, r := range rows {
		table += line(r.cells())
	}
	return table
}

// Save writes report.txt, report.md, and report.json, which has all fields of the rows.
func Save(dir string, rows []Row) error {
	data, err := json.MarshalIndent(rows, "", "  ")
	err = errors.Join(err, os.MkdirAll(dir, 0o755))
	for name, text := range map[string]string{"report.txt": Text(rows), "report.md": markdown(rows), "report.json": string(data) + "\n"} {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return err
}
