// Package nodes contains what tests and tools need to run real nodes. It starts processes and
// clusters, publishes, reads event streams and checks their ids. Unlike actors/client, it never
// repeats a request or reconnects, so that its users see exactly what a node did.
//
// On Linux, a process ends at the latest when the process that started it ends.
package nodes
