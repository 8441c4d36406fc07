//go:build !linux

package serve

// closeSockets does nothing: the operating system closes the connections when the process ends.
func closeSockets() {}
