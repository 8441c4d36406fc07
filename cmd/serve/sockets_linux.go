package serve

import (
	"os"
	"strconv"
	"syscall"
)

// closeSockets closes all connections and listeners of the process, so that clients and other nodes
// notice at once that it has stopped.
func closeSockets() {
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return // the operating system closes them when the process ends
	}
	for _, entry := range open {
		if fd, err := strconv.Atoi(entry.Name()); err == nil {
			_ = syscall.Shutdown(fd, syscall.SHUT_RDWR) // it fails for other files than sockets
		}
	}
}
