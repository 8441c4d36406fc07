//go:build !linux

package remoting

import "net"

// limitStalls does nothing here: connections keep the timeouts of the operating system.
func limitStalls(net.Conn) {}
