package proctest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// Build builds a program, with the race detector if the test has it, and returns
// the path of the executable, which exists until t ends. The program is named by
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
//
// If the variable TEST_PROGRAMS names a directory, the tests of all packages share the executables
// there, so that each program is built once. Then dir only gets a link.
func BuildIn(dir, program string) (string, error) {
	source, err := folderOf(program)
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, filepath.Base(source))
	programs := os.Getenv("TEST_PROGRAMS")
	if programs == "" {
		return path, build(program, path)
	}
	shared := filepath.Join(programs, fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, source, Race))))
	lock, err := os.Create(shared + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}
	if _, err := os.Stat(shared); err != nil {
		if err := build(program, shared); err != nil {
			return "", err
		}
	}
	return path, os.Symlink(shared, path)
}

// folderOf returns the absolute path of a program's source.
func folderOf(program string) (string, error) {
	if strings.HasPrefix(program, ".") || filepath.IsAbs(program) {
		return filepath.Abs(program)
	}
	out, err := exec.Command("go", "list", "-find", "-f", "{{.Dir}}", program).Output()
	if err != nil {
		return "", fmt.Errorf("find %s: %w", program, err)
	}
	return strings.TrimSpace(string(out)), nil
}

func build(program, executable string) error {
	args := append([]string{"build", "-o", executable}, BuildFlags()...)
	cmd := exec.Command("go", append(args, program)...)
	if filepath.IsAbs(program) { // the folder may be in another module
		cmd = exec.Command("go", append(args, ".")...)
		cmd.Dir = program
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", program, err, out)
	}
	return nil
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
