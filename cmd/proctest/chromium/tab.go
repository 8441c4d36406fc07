package chromium

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// Tab is a window of a browser.
type Tab struct {
	t       *testing.T
	browser *Browser
	handle  string
}

// do gives a command to this window.
func (p *Tab) do(method, path string, in, out any) {
	p.t.Helper()
	p.browser.do(p.handle, method, path, in, out)
}

// cdp sends a command of the DevTools protocol, which can do more than WebDriver.
func (p *Tab) cdp(command string, params object, out any) {
	p.t.Helper()
	p.do(http.MethodPost, "/goog/cdp/execute", object{"cmd": command, "params": params}, out)
}

// Open shows a page in the window.
func (p *Tab) Open(url string) {
	p.t.Helper()
	p.do(http.MethodPost, "/url", object{"url": url}, nil)
}

// Close closes the window, as a person does.
func (p *Tab) Close() {
	p.t.Helper()
	p.do(http.MethodDelete, "/window", nil, nil)
}

// Freeze stops the page's scripts, as browsers do with pages that nobody looks at.
// Until Thaw, the window must not get other commands.
func (p *Tab) Freeze() {
	p.t.Helper()
	p.cdp("Page.setWebLifecycleState", object{"state": "frozen"}, nil)
}

// Thaw lets a frozen page go on.
func (p *Tab) Thaw() {
	p.t.Helper()
	p.cdp("Page.setWebLifecycleState", object{"state": "active"}, nil)
}

// Click clicks on the element that a CSS selector finds.
func (p *Tab) Click(css string) {
	p.t.Helper()
	p.do(http.MethodPost, p.find(css)+"/click", nil, nil)
}

// Write types text into a field, and replaces its content. It pastes a long text, such as a
// token, because each key takes several milliseconds.
func (p *Tab) Write(css, text string) {
	p.t.Helper()
	field := p.find(css)
	p.do(http.MethodPost, field+"/clear", nil, nil)
	if len(text) > 40 && !strings.Contains(text, "\n") {
		p.Run(nil, "document.querySelector(arguments[0]).focus();", css)
		p.cdp("Input.insertText", object{"text": text}, nil)
		return
	}
	p.do(http.MethodPost, field+"/value", object{"text": text}, nil)
}

// find returns the path of the element's commands.
func (p *Tab) find(css string) string {
	p.t.Helper()
	var element map[string]string
	p.do(http.MethodPost, "/element", object{"using": "css selector", "value": css}, &element)
	return "/element/" + element[elementKey]
}

// Run runs the body of a function in the page and decodes what it returns.
func (p *Tab) Run(out any, script string, args ...any) {
	p.t.Helper()
	if args == nil {
		args = []any{}
	}
	p.do(http.MethodPost, "/execute/sync", object{"script": script, "args": args}, out)
}

// Until waits until a JavaScript expression is true in the page.
func (p *Tab) Until(expr string, args ...any) {
	p.t.Helper()
	script := "return {holds: Boolean(" + expr + "), text: document.body?.innerText.slice(0, 2000).toWellFormed()};"
	wait.Eventually(p.t, fmt.Sprintf("the page satisfies %s with the arguments %v", expr, args), func() error {
		p.t.Helper()
		var page struct {
			Holds bool
			Text  string
		}
		if p.Run(&page, script, args...); !page.Holds {
			return fmt.Errorf("it shows %q", page.Text)
		}
		return nil
	})
}

// UntilText waits until the text of an element contains a part.
func (p *Tab) UntilText(css, part string) {
	p.t.Helper()
	p.Until(`document.querySelector(arguments[0])?.textContent.includes(arguments[1])`, css, part)
}

// Text returns what a person can read in an element.
func (p *Tab) Text(css string) string {
	p.t.Helper()
	var text string
	p.do(http.MethodGet, p.find(css)+"/text", nil, &text)
	return text
}

// Texts returns the text of all elements that a CSS selector finds.
func (p *Tab) Texts(css string) []string {
	p.t.Helper()
	var texts []string
	p.Run(&texts, "return [...document.querySelectorAll(arguments[0])].map((e) => e.textContent);", css)
	return texts
}
