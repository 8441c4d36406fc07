package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/parlor-sse/parlor"

// A test may be skipped for a reason that begins with one of these. Every other reason means that the
// machine lacks something that could be installed.
const (
	doesNotApply = "does not apply"
	leftToAll    = "left to make test-all"
)

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// testID names a test. Without a name, it stands for the package itself.
type testID struct{ pkg, name string }

func (id testID) String() string { return id.pkg + " " + id.name }

// parent returns the test that has started id. That of a top-level test is the package.
func (id testID) parent() testID {
	return testID{id.pkg, id.name[:max(0, strings.LastIndex(id.name, "/"))]}
}

// report follows a run of go test. It prints each failure and each finished package at once.
type report struct {
	out    io.Writer
	strict bool
	known  map[testID]string // why these tests fail

	output      map[testID][]string // of the tests that have not ended
	failedBelow map[testID]bool     // a failure of one of its subtests explains that of the test
	skipped     map[string][]string // tests by reason
	broken      map[string]bool     // packages with a failure that is not a known one

	passed, failed, failedPackages int
}

func newReport(out io.Writer, strict bool, known map[testID]string) *report {
	return &report{
		out: out, strict: strict, known: known,
		output: make(map[testID][]string), failedBelow: make(map[testID]bool),
		skipped: make(map[string][]string), broken: make(map[string]bool),
	}
}

// read handles events until their end.
func (r *report) read(events io.Reader) error {
	for decoder := json.NewDecoder(events); ; {
		var e event
		if err := decoder.Decode(&e); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			_, _ = io.Copy(io.Discard, events) // else go test would wait for ever
			return fmt.Errorf("read the output of go test: %w", err)
		}
		id := testID{strings.TrimPrefix(e.Package, module+"/"), e.Test}
		switch e.Action {
		case "build-output":
			fmt.Fprint(r.out, e.Output)
		case "output":
			if !strings.HasPrefix(e.Output, "=== ") {
				r.output[id] = append(r.output[id], e.Output)
			}
		case "pass", "fail", "skip":
			if id.name == "" {
				r.packageEnded(id, e)
			} else {
				r.testEnded(id, e)
			}
			delete(r.output, id)
		}
	}
}

// logLine matches a line that a test has logged, with its file and line number.
var logLine = regexp.MustCompile(`^\s+\S+\.go:\d+: (.*)`)

func (r *report) testEnded(id testID, e event) {
	why, known := r.knownReason(id)
	switch {
	case e.Action == "skip":
		reason := "no reason was given"
		for _, line := range r.output[id] {
			if m := logLine.FindStringSubmatch(line); m != nil {
				reason = m[1]
			}
		}
		r.skipped[reason] = append(r.skipped[reason], id.String())
	case e.Action == "pass" && r.known[id] != "" && !strings.HasPrefix(why, "Sometimes"):
		r.fail(id.pkg, "FAIL %s passes, so remove it from the list of known failures\n", id)
	case e.Action == "pass":
		r.passed++
	case known:
		if r.known[id] != "" {
			fmt.Fprintf(r.out, "known failure: %s: %s\n", id, why)
		}
	case r.failedBelow[id] && !slices.ContainsFunc(r.output[id], logLine.MatchString):
		// The test has said nothing itself, so only its subtests have failed.
	default:
		r.fail(id.pkg, "%s", strings.Join(r.output[id], ""))
	}
	for above := id; e.Action == "fail" && above.name != ""; {
		above = above.parent()
		r.failedBelow[above] = true
	}
}

// knownReason says why a test, or one that has started it, is known to fail.
func (r *report) knownReason(id testID) (string, bool) {
	for ; id.name != ""; id = id.parent() {
		if why, ok := r.known[id]; ok {
			return why, true
		}
	}
	return "", false
}

func (r *report) packageEnded(id testID, e event) {
	if e.Action == "skip" { // it has no tests
		return
	}
	if e.Action == "fail" {
		r.failedPackages++
		// After a panic or a timeout, the tests that were running never end.
		crashed := !r.failedBelow[id]
		for other, lines := range r.output {
			if other.pkg == id.pkg && other != id {
				crashed = true
				fmt.Fprint(r.out, strings.Join(lines, ""))
			}
		}
		if crashed {
			r.fail(id.pkg, "%s", strings.Join(r.output[id], ""))
		}
	}
	verdict := "ok  "
	if r.broken[id.pkg] {
		verdict = "FAIL"
	}
	fmt.Fprintf(r.out, "%s\t%s\t%.1fs\n", verdict, id.pkg, e.Elapsed)
}

// fail counts and prints a failure that is not a known one.
func (r *report) fail(pkg, format string, args ...any) {
	r.failed++
	r.broken[pkg] = true
	fmt.Fprintf(r.out, format, args...)
}

// finish prints the skipped tests and the totals. It returns an error if the run has failed.
func (r *report) finish() error {
	skipped := 0
	for _, reason := range slices.Sorted(maps.Keys(r.skipped)) {
		tests := r.skipped[reason]
		list := strings.Join(tests[:min(len(tests), 3)], ", ")
		if len(tests) > 3 {
			list += fmt.Sprintf(" and %d more", len(tests)-3)
		}
		if r.strict && !strings.HasPrefix(reason, doesNotApply) && !strings.HasPrefix(reason, leftToAll) {
			r.fail("", "FAIL, skipped: %s (%s)\n", reason, list)
			continue
		}
		skipped += len(tests)
		fmt.Fprintf(r.out, "skipped: %s (%s)\n", reason, list)
	}
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.passed, r.failed, skipped)
	if r.failed > 0 {
		return errors.New("the tests have failed")
	}
	return nil
}
