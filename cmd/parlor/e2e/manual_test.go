package e2e_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// manualAddress is the address of the servers in the manual.
const manualAddress = "127.0.0.1:8080"

// codeBlock matches blocks of Go code in a page, with the commands that directly follow a block.
var codeBlock = regexp.MustCompile("(?ms)^```go\n(.*?)^```$(?:\n\n```sh\n(.*?)^```$)?")

// TestManual compiles all Go code in the manual exactly as it is, and runs the programs.
func TestManual(t *testing.T) {
	t.Parallel()
	run := map[string]func(t *testing.T, program, commands string){
		"actors/README.md":    runCounter,
		"httpfront/README.md": runClient,
	}
	root := os.DirFS("../../..")
	err := fs.WalkDir(root, ".", func(page string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == "node_modules" {
			return fs.SkipDir
		}
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		text, err := fs.ReadFile(root, page)
		if err != nil {
			return err
		}
		program := ""
		for _, block := range codeBlock.FindAllStringSubmatch(string(text), -1) {
			code, commands := block[1], block[2]
			switch {
			case strings.HasPrefix(code, "func Test"):
				goTool(t, page, "test", program, testImports+code)
			case !strings.HasPrefix(code, "package main\n"):
				goTool(t, page, "build", surroundings+inFunction(strings.ReplaceAll(code, "…", `panic("…")`)))
			case run[page] == nil:
				t.Errorf("%s has a program, and this test does not know what it prints", page)
			default:
				program = code
				run[page](t, code, commands)
				delete(run, page)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for page := range run {
		t.Errorf("%s has no program", page)
	}
}

// goTool writes a file, and optionally another one with tests, and runs a command of the go tool on
// them. It returns the directory of the files. The executable there has the name "program".
func goTool(t *testing.T, page, command string, files ...string) string {
	t.Helper()
	dir := t.TempDir()
	args := append([]string{command, "-o", filepath.Join(dir, "program")}, proctest.BuildFlags()...)
	for i, code := range files {
		name := filepath.Join(dir, []string{"main.go", "main_test.go"}[i])
		if err := os.WriteFile(name, []byte(code), 0o600); err != nil {
			t.Fatal(err)
		}
		args = append(args, name)
	}
	if out, err := exec.Command("go", args...).CombinedOutput(); err != nil {
		t.Errorf("%s: go %s: %v\n%s\n%s", page, command, err, out, files[len(files)-1])
	}
	return dir
}

// compile compiles a program and returns the path of the executable.
func compile(t *testing.T, page, code string) string {
	t.Helper()
	return filepath.Join(goTool(t, page, "build", code), "program")
}

// runCounter runs the first example of a room with its own code, and the commands that follow it.
func runCounter(t *testing.T, code, commands string) {
	proctest.LookPath(t, "curl", "curl")
	n := nodetest.Start(t, compile(t, "actors/README.md", code))
	var last *proctest.Process
	for line := range strings.Lines(strings.ReplaceAll(commands, manualAddress, n.Public)) {
		if !strings.HasPrefix(line, "curl") {
			continue // it builds or starts the program
		}
		line, stays := strings.CutSuffix(strings.TrimSpace(line), "&")
		last = proctest.Start(t, proctest.Command(t, "/bin/sh", "-c", "exec "+line))
		if stays {
			defer last.WaitForOutput(`event: (count)\ndata: {"n":1[,}]`)
		}
	}
	if last == nil {
		t.Fatal("no commands follow the program")
	}
	last.WaitForOutput(`^(1)\n$`)
}

// runClient runs the example that publishes and listens.
func runClient(t *testing.T, code, _ string) {
	s := start(t)
	p := proctest.Start(t, proctest.Command(t, compile(t, "httpfront/README.md", strings.ReplaceAll(code, manualAddress, s.Public))))
	p.WaitForOutput(`^\d+-1 {"message":"(Hello World)"`)
}

// inFunction puts statements into a function.
func inFunction(code string) string {
	if strings.HasPrefix(code, "func ") || strings.HasPrefix(code, "type ") {
		return code
	}
	return "func statements() {\n" + code + "}\n"
}

// testImports is the start of a test file, for a test that a page shows after its program.
const testImports = `package main

import (
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

`

// surroundings contains the declarations that incomplete code in the manual needs. Add more when
// new code needs them.
const surroundings = `package manual

import (
	"context"
	"iter"
	"net/http"

	"github.com/parlor-sse/parlor/actors"
)

type (
	Balance struct{ Amount int }
	Chat    struct{}
	Model   struct{}
	Order   struct{}
)

func (Model) Stream(context.Context, string) iter.Seq[string] { return nil }

var (
	ctx      *actors.Context
	model    Model
	mux      http.ServeMux
	question string
)

`
