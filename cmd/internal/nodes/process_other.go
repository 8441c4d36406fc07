//go:build !linux

package nodes

import "os/exec"

func endWithParent(*exec.Cmd) {}
