package network

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

// Available returns an error that says what this machine lacks for namespaces, or nil.
func Available() error {
	for _, tool := range []string{"ip", "iptables"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("there is no %s (Debian: iproute2, iptables)", tool)
		}
	}
	cmd := exec.Command("true")
	cmd.SysProcAttr = ownNamespaces()
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("make namespaces: %w", err)
	}
	return nil
}

// ownNamespaces returns attributes for a process with its own network, mount and process namespaces.
// For users other than root it also gets a user namespace, in which they are root.
func ownNamespaces() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID,
		// If this process is killed, the child is killed, too. All other processes in the namespace
		// end with the child, because it is the first one there.
		Pdeathsig: syscall.SIGKILL,
	}
	if os.Geteuid() != 0 {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Geteuid(), Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getegid(), Size: 1}}
	}
	return attr
}

// Enter runs this program again in new namespaces, with the same arguments. It returns the exit
// code. When ctx ends, that process gets SIGTERM.
func Enter(ctx context.Context) (int, error) {
	// The kernel sends Pdeathsig as soon as this thread ends, even if the process continues.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = append(os.Environ(), insideVariable+"=1")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = ownNamespaces()
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, fmt.Errorf("start in namespaces: %w", err)
	}
	return cmd.ProcessState.ExitCode(), nil
}
