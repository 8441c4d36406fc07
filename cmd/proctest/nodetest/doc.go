// Package nodetest runs nodes as real processes for tests, alone or as a cluster on loopback. A
// test can send them requests, kill them, and start them again with the same data.
package nodetest
