package browsertest

import (
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/chromium"
)

// browser is a window of a browser, with helpers for these tests.
type browser struct {
	*chromium.Tab
	t  *testing.T
	of *chromium.Browser
}

// newBrowser starts a browser and returns an empty window.
func newBrowser(t *testing.T) *browser {
	t.Helper()
	b := &browser{t: t, of: chromium.Start(t)}
	return b.newWindow()
}

// newWindow opens another window of the same browser.
func (b *browser) newWindow() *browser {
	b.t.Helper()
	return &browser{Tab: b.of.NewTab("about:blank"), t: b.t, of: b.of}
}

// wantNoErrors ends the test if there was an error in the window, or if the browser has logged anything
// that is not allowed since the last call.
func (b *browser) wantNoErrors(allowed ...string) {
	b.t.Helper()
	b.WantNoPageErrors()
	b.WantNoConsoleErrors(allowed...)
}
