// Package proctest runs real processes for tests. It builds and starts programs, reads their
// output, waits for them, and stops or kills them.
//
// A process ends with the test that started it. One that panics or races makes
// that test fail. Functions and methods that take or keep a test are for its own
// goroutine, unless they say otherwise.
package proctest
