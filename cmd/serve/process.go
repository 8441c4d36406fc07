package serve

import (
	"net"
	"os"
	"os/signal"
	"syscall"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// OwnProcess sets up the whole process for a node. Main calls it. A program with its own main
// function may call it before Run.
func OwnProcess() {
	// The process must not end when the reader of its log does.
	signal.Ignore(syscall.SIGPIPE)
	// If the container or systemd unit has a memory limit, the garbage collector keeps the heap
	// below it. GOMEMLIMIT has precedence. Go itself respects a limit of CPU time.
	_, _ = memlimit.Set(memlimit.WithRatio(1), memlimit.WithProvider(func() (uint64, error) {
		total, err := memlimit.FromCgroup()
		return heapLimit(total), err
	}))
	if os.Getenv("GOGC") == "" {
		delayGC(clamp(memoryLimit()/8, 0, 128<<20))
	}
}

// notifySystemd tells systemd that the service has started, if the unit has Type=notify. So
// "systemctl restart" returns when it is safe to restart the next node.
func notifySystemd() error {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return nil
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: path, Net: "unixgram"}) // a name that begins with @ has no file
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write([]byte("READY=1"))
	return err
}
