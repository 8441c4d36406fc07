// Package proctest runs real processes for tests. It builds and starts programs, reads their
// output, waits for them, and stops or kills them.
//
// A process ends with the test that started it. If it panics or has a data race, the test fails.
// Call functions and methods that use a test only from the test's goroutine, unless their comments
// say otherwise.
package proctest
