package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestVerdicts runs the real go test on the tests in testdata/sample.
func TestVerdicts(t *testing.T) {
	const pkg = "cmd/internal/runtests/testdata/sample "
	for _, c := range []struct {
		name, tests, known string
		strict, fails      bool
		prints             string
	}{
		{name: "success", tests: "Passes", strict: true, prints: "1 passed, 0 failed, 0 skipped"},
		{name: "failure", tests: "Passes|Fails", fails: true, prints: "got 1, want 2"},
		{name: "crash", tests: "Exits", fails: true, prints: "FAIL\t" + strings.TrimSpace(pkg)},
		{name: "missing program", tests: "Lacks", prints: "skipped: nginx is missing (" + pkg + "TestLacks)"},
		{name: "missing program, strict", tests: "Lacks", strict: true, fails: true, prints: "FAIL, skipped: nginx is missing"},
		{name: "other platform, strict", tests: "OnlyElsewhere", strict: true, prints: "0 failed, 1 skipped"},
		{name: "known", tests: "Fails", known: "- " + pkg + "TestFails/sum It adds badly.", prints: "It adds badly."},
		{name: "known on another axis", tests: "Fails", known: "TEST_NODES=99 " + pkg + "TestFails Why.", fails: true, prints: "got 1, want 2"},
		{name: "known, and another failure", tests: "Twice", known: "- " + pkg + "TestTwice/sum Why.", fails: true, prints: "the parent, too"},
		{name: "known, but mended", tests: "Passes", known: "- " + pkg + "TestPasses Why.", fails: true, prints: "remove it from the list"},
		{name: "line without a reason", tests: "Passes", known: "- " + pkg + "TestPasses", fails: true},
		{name: "wrong pattern", tests: "(", fails: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			known := filepath.Join(t.TempDir(), "known")
			if err := os.WriteFile(known, []byte("# a comment\n"+c.known), 0o600); err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			err := run(c.strict, known, []string{"-vet=off", "-run", c.tests, "./testdata/sample"}, &out)
			if (err != nil) != c.fails || !strings.Contains(out.String(), c.prints) {
				t.Errorf("got %v and\n%s\nwant failure %t and %q", err, &out, c.fails, c.prints)
			}
		})
	}
}
