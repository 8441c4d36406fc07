// Package durabletest is for Parlor's own use: it has tests of Durable Streams, which use the program
// over HTTP: the protocol's own conformance suite and clients, and producers and readers that go on
// while nodes are killed.
package durabletest
