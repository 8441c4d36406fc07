// Package chromium is for Parlor's own use: it lets tests use pages in a real browser. It controls
// Chromium through its driver, with the WebDriver protocol. If they are not installed, it skips the
// test.
//
// Only the test's goroutine may use a browser and its tabs. A command that fails ends the test. The
// timeout of a command is twice wait.Timeout.
package chromium
