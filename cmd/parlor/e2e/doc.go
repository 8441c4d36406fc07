// Package e2e is for Parlor's own use: it tests parlor as its users run it. The tests use processes of the
// real binary, clients that use plain TCP, and crashes like kill -9. It contains only tests.
package e2e
