//go:build !linux

package network

import (
	"context"
	"errors"
)

var errLinux = errors.New("only Linux has network namespaces")

// Available returns an error that says what this machine lacks for namespaces.
func Available() error { return errLinux }

// Enter works only on Linux.
func Enter(context.Context) (int, error) { return 0, errLinux }
