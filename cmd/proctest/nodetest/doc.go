// Package nodetest runs nodes as real processes for tests, alone or as a cluster on loopback. A
// test can publish to them, read their streams, kill them, and start them again with the same data.
//
// Methods that return an error may be called from any goroutine. The others end the test when they
// fail, with the name of the step, the node, and what was wanted. Only the test's goroutine may call
// those.
package nodetest
