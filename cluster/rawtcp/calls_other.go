//go:build !linux || race

package rawtcp

import "syscall"

// calls is empty here: a conn has the Read and Write of package net.
type calls struct{}

func (*calls) prepare(syscall.RawConn) {}
