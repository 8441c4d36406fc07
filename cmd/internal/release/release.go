// Package release gives tests the source of Parlor's previous release, whose commit stands in
// .ci/previous-release.
package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Root returns the directory of the module under test.
func Root(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Dir(string(out))
}

// Previous unpacks the previous release, and returns its directory. It skips the test if the clone
// lacks that commit.
func Previous(t *testing.T) string {
	t.Helper()
	root := Root(t)
	name, err := os.ReadFile(filepath.Join(root, ".ci", "previous-release"))
	if err != nil {
		t.Fatal(err)
	}
	commit, source := strings.TrimSpace(string(name)), t.TempDir()
	if exec.Command("git", "cat-file", "-e", commit).Run() != nil {
		t.Skipf("this clone lacks the commit of the previous release, %s: run git fetch --unshallow", commit)
	}
	unpack := exec.Command("sh", "-c", `git -C "$0" archive "$1" | tar -x -C "$2"`, root, commit, source)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", commit, err, out)
	}
	return source
}
