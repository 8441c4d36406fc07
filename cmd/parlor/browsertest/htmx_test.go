package browsertest

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
)

// TestHTMX opens the page of examples/htmx with local copies of its npm packages.
func TestHTMX(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../examples/htmx/index.html")
	if err != nil {
		t.Fatal(err)
	}
	npm, packages := proctest.LookPath(t, "npm", "npm"), t.TempDir()
	install := exec.Command(npm, "install", "--prefer-offline", "--no-audit", "--no-fund", "--prefix", packages)
	for _, m := range regexp.MustCompile(`https://unpkg\.com/([^/]+)/`).FindAllSubmatch(page, -1) {
		install.Args = append(install.Args, string(m[1]))
	}
	if out, err := install.CombinedOutput(); err != nil {
		t.Skipf("npm can't install htmx: %v: %.300s", err, out)
	}
	b, s := newBrowser(t), startServer(t)
	here := regexp.MustCompile(`https://unpkg\.com/([^/@]+)@[^/]+/`).ReplaceAllString(string(page), "/node_modules/$1/")
	here = strings.ReplaceAll(here, "http://127.0.0.1:8080", s.URL(""))
	files := http.FileServer(http.Dir(packages))
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			files.ServeHTTP(w, r)
			return
		}
		_, _ = w.Write([]byte(here))
	}))
	t.Cleanup(site.Close)
	s.Publish("lobby", `{"message":"Hello World"}`)
	b.Open(site.URL)
	s.Publish("lobby", `{"message":"<b>bold</b>"}`)
	b.Until(`[...document.querySelectorAll("ul > li")].map((li) => li.textContent).join() === "Hello World,<b>bold</b>"`)
	b.WantNoPageErrors()
}
