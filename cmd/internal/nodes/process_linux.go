package nodes

import (
	"os/exec"
	"syscall"
)

// endWithParent makes the kernel stop the process when this one ends. It also puts the process into its own
// group, so that an interrupt from the terminal does not reach it.
func endWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
