package proctest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Build builds a program, with the race detector if the test has it, and returns
// the path of the executable, which is removed when t ends. The program is named by
// its import path, or by its folder, which begins with a dot or is an absolute path.
func Build(t *testing.T, program string) string {
	t.Helper()
	path, err := BuildIn(t.TempDir(), program)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// BuildIn is Build for a program that several tests use: the executable is in dir. It may be
// called from any goroutine.
func BuildIn(dir, program string) (string, error) {
	full, err := filepath.Abs(program) // for ".", the executable gets the name of the folder
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, filepath.Base(full))
	args := append([]string{"build", "-o", path}, BuildFlags()...)
	cmd := exec.Command("go", append(args, program)...)
	if filepath.IsAbs(program) { // the folder may be in another module
		cmd = exec.Command("go", append(args, ".")...)
		cmd.Dir = program
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", program, err, out)
	}
	return path, nil
}

// BuildFlags returns flags for the go tool, with which it reuses the packages that were compiled for
// the test. It links faster without debug information; stack traces do not need that.
func BuildFlags() []string { return []string{fmt.Sprint("-race=", Race), "-ldflags=-s -w"} }

// Main calls prepare with a temporary directory, runs the tests of a package, removes the
// directory, and returns the exit code.
func Main(m *testing.M, prepare func(dir string) error) int {
	dir, err := os.MkdirTemp("", "parlor-test-")
	if err == nil {
		defer os.RemoveAll(dir)
		err = prepare(dir)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return m.Run()
}
