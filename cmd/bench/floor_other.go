//go:build !linux

package main

import (
	"errors"

	"github.com/parlor-sse/parlor/cmd/internal/bench"
)

func floor(string) bench.Peer { return bench.Peer{Name: "floor"} }

func serveFloor() error { return errors.ErrUnsupported }
