package chromium

import (
	"net/http"
	"slices"
	"strings"
)

// watchScript records dialogs, policy violations and errors in window.trouble. It runs before
// the page's own scripts.
const watchScript = `
window.trouble = [];
const note = (what) => window.trouble.push(String(what));
for (const name of ["alert", "confirm", "prompt"]) window[name] = (text) => note(name + " " + text);
addEventListener("securitypolicyviolation", (e) => note("violates " + e.violatedDirective + " " + e.blockedURI + " " + e.sample));
addEventListener("unhandledrejection", (e) => note("rejected " + e.reason));
addEventListener("error", (e) => note("error " + (e.message ?? e.target.outerHTML)), true);
`

// WantNoPageErrors fails the test if the page has run data as code, violated its security policy, or had an
// error. It ignores errors that contain one of the allowed texts.
func (p *Tab) WantNoPageErrors(allowed ...string) {
	p.t.Helper()
	var trouble []string
	p.Run(&trouble, "return window.trouble;")
	for _, what := range trouble {
		if !expected(what, allowed) {
			p.t.Errorf("the page: %s", what)
		}
	}
}

func expected(problem string, allowed []string) bool {
	return slices.ContainsFunc(allowed, func(part string) bool { return strings.Contains(problem, part) })
}

// WantNoConsoleErrors fails the test if any window has written a problem to the browser's console since the last
// call. It ignores those that contain one of the allowed texts.
func (p *Tab) WantNoConsoleErrors(allowed ...string) {
	p.t.Helper()
	var lines []struct{ Level, Source, Message string }
	p.do(http.MethodPost, "/se/log", object{"type": "browser"}, &lines)
	for _, line := range lines {
		if (line.Level == "SEVERE" || line.Level == "WARNING") && !expected(line.Message, allowed) {
			p.t.Errorf("the browser's console: %s %s: %s", line.Level, line.Source, line.Message)
		}
	}
}
