package release_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	"github.com/parlor-sse/parlor/cmd/internal/release"
)

// TestExportedNamesStay checks that every program which compiles with the previous release still does.
func TestExportedNamesStay(t *testing.T) {
	t.Parallel()
	for _, change := range breaks(t, release.Previous(t), release.Root(t)) {
		t.Error(change)
	}
}

// TestBreaksAreFound compares two small modules.
func TestBreaksAreFound(t *testing.T) {
	t.Parallel()
	before := module(t, map[string]string{
		"a":          "func Kept() {}; func Removed() {}; type T struct{ Field int }",
		"gone":       "",
		"internal/b": "func Private() {}",
	})
	after := module(t, map[string]string{"a": "func Kept() {}; func Added() {}; type T struct{ Field string }"})
	want := []string{"./a.Removed: removed", "./a.T.Field: changed from int to string", "package example.com/m/gone: removed"}
	if got := breaks(t, before, after); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// breaks returns the changes between two versions of a module that can break a program.
func breaks(t *testing.T, before, after string) (all []string) {
	t.Helper()
	for _, change := range apidiff.ModuleChanges(importable(t, before), importable(t, after)).Changes {
		if !change.Compatible {
			all = append(all, change.Message)
		}
	}
	slices.Sort(all)
	return all
}

// importable loads the packages of a module that other modules can import.
func importable(t *testing.T, dir string) *apidiff.Module {
	t.Helper()
	all, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes | packages.NeedModule}, "./...")
	if err != nil || len(all) == 0 || packages.PrintErrors(all) > 0 {
		t.Fatalf("load the packages in %s: got %d packages and %v, want them without errors", dir, len(all), err)
	}
	m := &apidiff.Module{Path: all[0].Module.Path}
	for _, p := range all {
		if p.Name != "main" && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			m.Packages = append(m.Packages, p.Types)
		}
	}
	return m
}

// module writes a module with these declarations, by package, and returns its directory.
func module(t *testing.T, declarations map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{"go.mod": "module example.com/m\n\ngo 1.26\n"}
	for pkg, text := range declarations {
		files[pkg+"/code.go"] = "package " + filepath.Base(pkg) + "\n" + text
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}
