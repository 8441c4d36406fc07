package chromium

import (
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

// Browser is a browser with a profile of its own, which ends with its test.
type Browser struct {
	t       *testing.T
	session webdriver
	home    string // handle of the first window, which stays open
	current string // handle of the window that gets commands
}

// Start starts a browser, and skips the test if none is installed.
func Start(t *testing.T) *Browser {
	t.Helper()
	chromium := proctest.LookPath(t, "chromium", "chromium")
	driver := proctest.LookPath(t, "chromedriver", "chromium-driver")
	at := webdriver{base: startDriver(t, driver, newProfile(t)), client: &http.Client{Timeout: 2 * wait.Timeout}}
	session, err := at.open(chromium, []string{
		"--headless=new", "--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync",
		"--remote-debugging-pipe", // so that the browser ends if its driver is killed
		"--disable-dev-shm-usage", // containers have little of it
		"--window-size=1280,900",
		// Each window would load hidden pages for its address bar, which takes more time than most tests.
		"--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,SpareRendererForSitePerProcess",
	})
	if err != nil {
		t.Fatal(err)
	}
	// The driver closes the browser when the session ends, but not when it is killed.
	t.Cleanup(func() { _ = session.call(http.MethodDelete, "", nil, nil) })
	b := &Browser{t: t, session: session}
	if err := session.call(http.MethodGet, "/window", nil, &b.home); err != nil {
		t.Fatal(err)
	}
	return b
}

// startDriver starts the driver on a free port and returns its URL. It and the
// browser keep all their files in dir.
func startDriver(t *testing.T, path, dir string) string {
	t.Helper()
	for {
		cmd := proctest.Command(t, path, "--port=0")
		cmd.Env = append(cmd.Env, "TMPDIR="+dir, "XDG_CONFIG_HOME="+dir, "XDG_CACHE_HOME="+dir)
		cmd.WaitDelay = time.Second // its child processes may keep its output open
		// The driver chooses a port that is free for IPv6. If it is taken for IPv4, the driver ends.
		port := proctest.Start(t, cmd).WaitForOutput(`started successfully on port (\d+)|IPv4 port not available`)
		if port != "" {
			return "http://127.0.0.1:" + port
		}
	}
}

// newProfile makes a directory for a browser. The browser's last children may
// still be writing to it when it ends, and then t.TempDir would fail the test.
func newProfile(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "parlor-profile-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		wait.Eventually(t, "the browser's profile is removed", func() error { return os.RemoveAll(dir) })
	})
	return dir
}

// NewTab opens another window and shows a page in it.
func (b *Browser) NewTab(url string) *Tab {
	b.t.Helper()
	// The window that had the last command may be closed, and nothing works there.
	var created struct{ Handle string }
	b.do(b.home, http.MethodPost, "/window/new", object{"type": "window"}, &created)
	tab := &Tab{t: b.t, browser: b, handle: created.Handle}
	tab.cdp("Page.addScriptToEvaluateOnNewDocument", object{"source": watchScript}, nil)
	tab.Open(url)
	return tab
}

// do gives a command to a window.
func (b *Browser) do(window, method, path string, in, out any) {
	b.t.Helper()
	if b.current != window {
		b.current = window
		b.do(window, http.MethodPost, "/window", object{"handle": window}, nil)
	}
	if err := b.session.call(method, path, in, out); err != nil {
		b.t.Fatal(err)
	}
}
