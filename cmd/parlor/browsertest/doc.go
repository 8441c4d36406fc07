// Package browsertest is for Parlor's own use: it has tests that use the program in a real browser.
// They control Chromium through chromedriver, and are skipped if the two are not installed.
package browsertest
