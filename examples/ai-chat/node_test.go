package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// nodePrograms is a copy of the folder node, in which npm builds the page in the background.
type nodePrograms struct {
	t      *testing.T
	dir    string
	npm    *exec.Cmd
	output bytes.Buffer
}

func buildNodePrograms(t *testing.T) *nodePrograms {
	p := &nodePrograms{t: t, dir: t.TempDir()}
	for name, text := range filesOfNode(t) {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	p.npm = p.command("sh", "-c", "npm ci --prefer-offline --no-audit --no-fund && npm run build")
	p.npm.Stdout, p.npm.Stderr = &p.output, &p.output
	if err := p.npm.Start(); err != nil {
		t.Fatal(err)
	}
	return p
}

// wait waits until the page is built, and skips the rest of the test if that is impossible.
func (p *nodePrograms) wait() {
	if err := p.npm.Wait(); err != nil {
		p.t.Skipf("npm can't build the page with the AI SDK: %v: %.300s", err, p.output.Bytes())
	}
}

func (p *nodePrograms) command(program string, args ...string) *exec.Cmd {
	cmd := proctest.Command(p.t, program, args...)
	cmd.Dir = p.dir
	return cmd
}

// start starts a program whose streams are at the node, and returns the address of its page.
func (p *nodePrograms) start(file string, n *nodetest.Node) string {
	cmd := p.command("node", file)
	cmd.Env = append(cmd.Env, "PARLOR="+n.URL(""), "PORT=0")
	return proctest.Start(p.t, cmd).WaitForOutput(`Open (\S+)`)
}

// filesOfNode returns the texts of the files in the folder node. The folders in it are the work of npm.
func filesOfNode(t *testing.T) map[string]string {
	names, err := filepath.Glob("node/*.*")
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]string)
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[filepath.Base(name)] = string(text)
	}
	return files
}

// newestAnswer returns the path of the stream that has the newest answer of server.js.
func newestAnswer(t *testing.T, page string) string {
	res, err := http.Get(page + "api/chat/lobby/stream")
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	var answer struct{ StreamURL string }
	if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
		t.Fatal(err)
	}
	_, path, _ := strings.Cut(answer.StreamURL, "/v1/stream/")
	return path
}

// replaceRedis runs a test of the functions that replace those of resumable-stream.
func (p *nodePrograms) replaceRedis(n *nodetest.Node) {
	cmd := p.command("node", "resumable-stream.test.js")
	cmd.Env = append(cmd.Env, "PARLOR="+n.URL(""))
	if out, err := cmd.CombinedOutput(); err != nil {
		p.t.Errorf("%v\n%s", err, out)
	}
}

// askWithFetch reloads the page of fetch.js during an answer. The function it returns checks the
// whole answer, and stops another one.
func askWithFetch(t *testing.T, tab *chromium.Tab) (finish func()) {
	ask(tab, "Hello?")
	tab.UntilText("#answer", " 10 ")
	tab.Run(nil, "location.reload();")
	return func() {
		tab.Until(`document.querySelector("#stop").hidden`)
		whole := answerTo("Hello?")
		if got := tab.Text("#answer"); got != whole {
			t.Errorf("the answer is %q, want %q", got, whole)
		}
		tab.Run(nil, `document.querySelector("#question").value = "";`)
		ask(tab, "Again")
		tab.UntilText("#answer", `"Again"`)
		tab.UntilText("#answer", " 10 ")
		tab.Click("#stop")
		tab.Until(`document.querySelector("#stop").hidden`)
		if got, again := tab.Text("#answer"), answerTo("Again"); got == again || !strings.HasPrefix(again, got) {
			t.Errorf("the answer that was stopped is %q, want only its beginning", got)
		}
		tab.WantNoPageErrors()
	}
}

// TestCodeOfManual checks that the code in README.md is that of the files, which TestProgram runs.
func TestCodeOfManual(t *testing.T) {
	manual, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	files := slices.Collect(maps.Values(filesOfNode(t)))
	blocks := regexp.MustCompile("(?s)```(?:js|jsx|html)\n(.*?)```").FindAllSubmatch(manual, -1)
	for _, block := range blocks {
		if !slices.Contains(files, string(block[1])) {
			t.Errorf("no file in the folder node is the same as\n%s", block[1])
		}
	}
	if len(blocks) == 0 {
		t.Error("there is no code in README.md")
	}
}
