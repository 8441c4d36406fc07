package parlor_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/zip"
)

const module = "github.com/parlor-sse/parlor"

// topLevel is all that may stand at the root, besides dot-files.
var topLevel = []string{
	"actors", "cluster", "httpfront", "persistence", "cmd", "examples",
	"go.mod", "go.sum", "Makefile", "README.md", "LICENSE", "arch_test.go", "doc.go",
}

// everything is what the programs of the module, which put it together, may import.
var everything = []string{
	"actors", "actors/client", "actors/sse", "actors/fanout", "persistence", "persistence/backup", "persistence/pebblestore",
	"cluster", "cluster/certs", "cluster/gossip", "cluster/remoting", "cluster/secretfile", "cluster/textfile",
	"httpfront", "httpfront/auth", "httpfront/ticket",
	"actors/durable", "actors/kafka", "actors/webhook",
}

// below says which packages of the module each package may import: those listed
// and what is under its own folder. Arrows point one way.
var below = map[string][]string{
	"persistence":               {},
	"cluster":                   {"persistence/metricset", "persistence/tick"},
	"actors/sse":                {},
	"actors/client":             {"actors/sse"},
	"actors/fanout":             {},
	"actors/internal/delivery":  {"persistence", "persistence/metricset"},
	"actors/internal/hub":       {"actors/fanout", "actors/sse", "persistence"},
	"actors/internal/rebalance": {"actors/internal/rpc", "cluster", "persistence", "persistence/replica", "persistence/replication"},
	"actors/internal/peers":     {"actors/internal/hub", "actors/internal/rpc", "cluster", "cluster/remoting", "persistence", "persistence/metricset", "persistence/replication"},
	"actors/internal/room": {
		"actors/internal/delivery", "actors/internal/hub", "actors/internal/rebalance", "actors/internal/rpc", "actors/sse",
		"persistence", "persistence/memory", "persistence/replica", "persistence/replication", "persistence/tick",
	},
	"actors/internal/rpc": {"actors/internal/hub", "persistence", "persistence/replication"},
	"actors/actorstest":   {"actors", "actors/object", "actors/sse", "cluster", "persistence"},
	"actors/webhook":      {"actors", "persistence"},
	"actors/durable":      {"actors", "actors/webhook", "persistence"},
	"actors/object":       {},
	"actors/kafka":        {"actors", "actors/object", "actors/sse", "cluster/textfile", "persistence", "persistence/metricset"},
	"actors":              {"actors/sse", "actors/fanout", "persistence", "persistence/memory", "persistence/metricset", "persistence/replica", "persistence/tick", "cluster", "cluster/remoting"},
	"httpfront":           {"actors", "actors/durable", "actors/object", "actors/sse", "cluster/rawtcp", "persistence", "persistence/memory", "persistence/metricset", "persistence/tick"},
	"cmd/parlor/e2e":      {"actors", "actors/sse", "persistence"},
	"cmd/parlor":          slices.Concat(everything, []string{"cmd/internal/backups", "cmd/internal/bench", "cmd/serve", "cmd/serve/cli"}),
	"cmd/proctest":        {"cluster/clustertest/wait", "cmd/internal/nodes"},
	"cmd/serve":           slices.Concat(everything, []string{"cmd/internal/backups", "persistence/memory", "persistence/metricset", "persistence/tick"}),
	"cmd/serve/cli":       {},
	"examples":            slices.Concat(everything, []string{"cmd/serve", "cmd/serve/cli"}),
	"persistence/...":     {"persistence"},

	"cmd/bench":             {"cmd/internal/bench", "cmd/internal/nodes", "cmd/serve/cli"},
	"cmd/faults":            {"cluster/clustertest/wait", "actors", "actors/durable", "actors/sse", "cmd/internal/nodes", "cmd/serve/cli", "persistence", "persistence/backup"},
	"cmd/internal/backups":  {"cluster", "persistence/backup"},
	"cmd/internal/bench":    {"cluster/clustertest/wait", "actors/sse", "cmd/internal/nodes", "cmd/serve/cli", "httpfront/auth"},
	"cmd/internal/release":  {},
	"cmd/internal/runtests": {},
	"cmd/internal/nodes":    {"cluster/clustertest/wait", "actors", "actors/client", "actors/durable", "actors/sse", "persistence"},
	"cmd/proctest/nodetest": {"cluster/clustertest/wait", "actors", "actors/sse", "cluster", "cluster/clustertest/axes", "cluster/clustertest/ports", "cmd/internal/nodes", "cmd/proctest"},
	"httpfront/auth":        {"actors", "cluster/secretfile", "cluster/textfile"},
	"httpfront/sseclients":  {"actors/fanout", "actors/sse", "httpfront/internal/tcp"},
	"httpfront/ticket":      {"actors", "httpfront", "httpfront/auth", "httpfront/ticket", "persistence"},
	"examples/exampletest":  {"actors", "actors/actorstest"},
	"examples/middleware":   {"httpfront/sseclients"},
	"examples/topics":       {"actors", "actors/sse", "cmd/serve", "cmd/serve/cli", "httpfront", "httpfront/auth", "persistence"},
}

// quarantine says which folder alone may import a heavy dependency.
var quarantine = map[string][]string{
	"github.com/valyala/fasthttp":       {"httpfront"},
	"github.com/asynkron/protoactor-go": {"actors"},
	"github.com/cockroachdb/pebble":     {"persistence/pebblestore"},
	"github.com/hashicorp/memberlist":   {"cluster"},
	"github.com/hashicorp/raft":         {"cluster"},
	"github.com/golang-jwt/jwt":         {"httpfront/auth"},
	"go.etcd.io/bbolt":                  {"cluster"},
	"github.com/twmb/franz-go":          {"actors/kafka", "cmd/parlor/e2e", "cmd/faults/internal/broker", "examples/kafka"},
}

// maxLines bounds a source file: what a reader holds in the head.
const maxLines = 500

type pkg struct {
	ImportPath   string
	Name         string
	Dir          string
	Doc          string
	GoFiles      []string
	TestGoFiles  []string
	XTestGoFiles []string
	Imports      []string
}

// name returns the package's path in the module.
func (p pkg) name() string {
	return strings.TrimPrefix(strings.TrimPrefix(p.ImportPath, module), "/")
}

func packages(t *testing.T) []pkg {
	t.Helper()
	out, err := exec.Command("go", "list", "-json", "./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	var all []pkg
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
}

func within(name, folder string) bool {
	return name == folder || strings.HasPrefix(name, folder+"/")
}

// allowed returns what the package may import, by the longest rule that fits.
func allowed(name string) (rule string, imports []string) {
	for r, list := range below {
		folder := strings.TrimSuffix(r, "/...")
		if r != folder && name == folder {
			continue
		}
		if within(name, folder) && len(r) > len(rule) {
			rule, imports = r, list
		}
	}
	return rule, imports
}

func TestArrowsPointOneWay(t *testing.T) {
	for _, p := range packages(t) {
		rule, list := allowed(p.name())
		if rule == "" && p.name() != "" {
			t.Errorf("%s: no rule says what it may import", p.name())
			continue
		}
		own := strings.TrimSuffix(rule, "/...")
		for _, imp := range p.Imports {
			name, ours := strings.CutPrefix(imp, module+"/")
			if ours && !within(name, own) && !slices.Contains(list, name) {
				t.Errorf("%s imports %s", p.name(), name)
			}
		}
	}
}

// TestWhatHelpsTestsIsNotShipped wants what imports package testing, such as
// cmd/proctest, to be imported by tests and by its like only, and by no program.
func TestWhatHelpsTestsIsNotShipped(t *testing.T) {
	all := packages(t)
	helpers := make(map[string]bool)
	for _, p := range all {
		helpers[p.ImportPath] = slices.Contains(p.Imports, "testing")
	}
	for _, p := range all {
		if helpers[p.ImportPath] && p.Name == "main" {
			t.Errorf("the program %s imports testing", p.name())
		}
		for _, imp := range p.Imports {
			if helpers[imp] && !helpers[p.ImportPath] {
				t.Errorf("%s imports %s, which is for tests", p.name(), imp)
			}
		}
	}
}

func TestHeavyDependenciesStayWhereTheyAre(t *testing.T) {
	for _, p := range packages(t) {
		for _, imp := range p.Imports {
			for dep, homes := range quarantine {
				if within(imp, dep) && !slices.ContainsFunc(homes, func(h string) bool { return within(p.name(), h) }) {
					t.Errorf("%s imports %s", p.name(), imp)
				}
			}
		}
	}
}

func TestEveryPackageHasAComment(t *testing.T) {
	for _, p := range packages(t) {
		if p.Doc == "" && len(p.GoFiles) > 0 {
			t.Errorf("%s has no package comment", p.ImportPath)
		}
	}
}

// forPrograms are the packages that programs and their tests have use for.
var forPrograms = []string{
	"actors", "actors/actorstest", "actors/client", "actors/durable", "actors/kafka", "actors/object", "actors/sse", "actors/webhook",
	"cluster", "cmd/proctest", "cmd/proctest/nodetest", "cmd/serve", "cmd/serve/cli", "examples/exampletest",
	"httpfront", "httpfront/auth", "httpfront/sseclients", "httpfront/ticket",
	"persistence", "persistence/pebblestore", "persistence/persistencetest",
}

// TestPackagesSayWhoTheyAreFor checks that every other package that can be imported says in its first
// sentence that programs have no use for it.
func TestPackagesSayWhoTheyAreFor(t *testing.T) {
	const own = "is for Parlor's own use"
	for _, p := range packages(t) {
		if p.Name == "main" || p.name() == "" || len(p.GoFiles) == 0 || strings.Contains(p.ImportPath, "/internal/") {
			continue
		}
		if strings.Contains(p.Doc, own) == slices.Contains(forPrograms, p.name()) {
			t.Errorf("%s: want it to be in forPrograms, or else its first sentence to say %q: %s", p.name(), own, p.Doc)
		}
	}
}

func TestFilesAreShort(t *testing.T) {
	for _, p := range packages(t) {
		for _, f := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			src, err := os.ReadFile(filepath.Join(p.Dir, f))
			if err != nil {
				t.Fatal(err)
			}
			if n := bytes.Count(src, []byte{'\n'}); n > maxLines && !strings.HasSuffix(f, ".pb.go") {
				t.Errorf("%s/%s has %d lines, more than %d", p.name(), f, n, maxLines)
			}
		}
	}
}

func TestTopLevel(t *testing.T) {
	entries, err := fs.ReadDir(os.DirFS("."), ".")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		ignored := exec.Command("git", "check-ignore", "-q", e.Name()).Run() == nil
		if !strings.HasPrefix(e.Name(), ".") && !ignored && !slices.Contains(topLevel, e.Name()) {
			t.Errorf("%s does not belong at the top level", e.Name())
		}
	}
}

// TestGoCanInstallIt checks what "go install …@latest" and "go get" demand of a
// module: they pack the files of a commit into a zip archive, which allows fewer
// names than git does, and they refuse to install from a module with replacements.
func TestGoCanInstallIt(t *testing.T) {
	if err := exec.Command("git", "rev-parse").Run(); err != nil {
		t.Skip("this is not a git repository, so nothing says which files a commit has")
	}
	list, err := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Fatal(err)
	}
	var files []zip.File
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		if _, err := os.Lstat(name); err == nil { // else it was removed and not committed
			files = append(files, moduleFile(name))
		}
	}
	if checked, err := zip.CheckFiles(files); err != nil || len(checked.Valid) < 100 {
		t.Errorf("of %d files %d can be in the module's zip archive: %v", len(files), len(checked.Valid), err)
	}

	text, err := os.ReadFile("go.mod")
	if err != nil {
		t.Fatal(err)
	}
	mod, err := modfile.Parse("go.mod", text, nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(mod.Replace)+len(mod.Exclude) > 0 {
		t.Error("go.mod has replace or exclude lines, so that go install refuses the module")
	}
}

// TestWaysThroughTheCodeExist checks that the functions which CONTRIBUTING.md leads a reader through
// are in the files that it names.
func TestWaysThroughTheCodeExist(t *testing.T) {
	page, err := os.ReadFile(".github/CONTRIBUTING.md")
	if err != nil {
		t.Fatal(err)
	}
	steps := regexp.MustCompile(`\]\(\.\./(\S+\.go)\) \| (`+"`.*?`"+`) \|`).FindAllStringSubmatch(string(page), -1)
	if len(steps) == 0 {
		t.Fatal("the page has no steps")
	}
	for _, step := range steps {
		source, err := os.ReadFile(step[1])
		if err != nil {
			t.Fatal(err)
		}
		for name := range strings.SplitSeq(step[2], ", ") {
			if !regexp.MustCompile(`(?m)^func (\(.*?\) )?` + strings.Trim(name, "`") + `\(`).Match(source) {
				t.Errorf("%s has no function %s", step[1], name)
			}
		}
	}
}

// moduleFile is the path of a file, as package zip wants it.
type moduleFile string

func (f moduleFile) Path() string                 { return string(f) }
func (f moduleFile) Lstat() (fs.FileInfo, error)  { return os.Lstat(string(f)) }
func (f moduleFile) Open() (io.ReadCloser, error) { return os.Open(string(f)) }
