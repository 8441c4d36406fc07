// Runtests runs go test with the arguments after "--", and says what go test alone does not: which
// tests were skipped and why, and which of the failures are known.
//
//	runtests [-strict] [-known FILE] -- ./...
//
// The tests of all packages share one directory for the programs that they build.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
)

func main() {
	strict := flag.Bool("strict", false, "fail if a test is skipped because something is missing")
	known := flag.String("known", "", "`FILE` with the tests that are known to fail")
	flag.Parse()
	if err := run(*strict, *known, flag.Args(), os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "runtests:", err)
		os.Exit(1)
	}
}

func run(strict bool, knownFile string, args []string, out io.Writer) error {
	known, err := readKnown(knownFile)
	if err != nil {
		return err
	}
	programs, err := os.MkdirTemp("", "parlor-programs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(programs)

	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Env, cmd.Stderr = append(os.Environ(), "TEST_PROGRAMS="+programs), os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := newReport(out, strict, known)
	readErr := r.read(events)
	if err := cmd.Wait(); err != nil && r.failedPackages == 0 { // no test explains the failure
		return fmt.Errorf("go test: %w", err)
	}
	return errors.Join(readErr, r.finish())
}
