//go:build !linux

package bench

import (
	"context"
	"errors"
	"io"
)

var errLinux = errors.New("bench needs Linux, for its readers and for the figures of processes")

func serveReaders() error { return errLinux }

func (Program) loadTest(context.Context, options, io.Writer) error { return errLinux }

func (Program) measure(context.Context, options, io.Writer, io.Writer) error { return errLinux }
