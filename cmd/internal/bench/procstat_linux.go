package bench

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// cpuOf returns the CPU time, user and system, that processes have used.
func cpuOf(pids []int) (time.Duration, error) {
	var total time.Duration
	for _, pid := range pids {
		// The clock id for the CPU time of a process consists of its inverted pid and, in the low
		// bits, the number 2. See clock_getcpuclockid(3).
		var ts unix.Timespec
		if err := unix.ClockGettime(int32(^pid<<3|2), &ts); err != nil {
			return 0, fmt.Errorf("processor time of process %d: %w", pid, err)
		}
		total += time.Duration(ts.Nano())
	}
	return total, nil
}

// memoryOf returns the memory of processes in bytes. The value private is their own memory, without
// code and files; pages that they share are counted once. The value resident includes everything in
// RAM.
func memoryOf(pids []int) (private, resident float64, err error) {
	for _, pid := range pids {
		proc, err := procfs.NewProc(pid)
		if err != nil {
			return 0, 0, err
		}
		status, err := proc.NewStatus()
		if err != nil {
			return 0, 0, err
		}
		private += cmp.Or(proportionalMemory(pid), float64(status.RssAnon))
		resident += float64(status.VmRSS)
	}
	return private, resident, nil
}

// proportionalMemory returns a process's share of anonymous and shared memory in bytes, or 0 if it is
// unknown. Package procfs does not have these two fields.
func proportionalMemory(pid int) (total float64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	for _, field := range regexp.MustCompile(`Pss_(?:Anon|Shmem): +(\d+) kB`).FindAllStringSubmatch(string(text), -1) {
		kilobytes, _ := strconv.ParseFloat(field[1], 64)
		total += kilobytes * 1024
	}
	return total
}

// socketSlabs are the kernel's caches for sockets, their files, and their entries in epoll sets.
var socketSlabs = []string{"TCP", "TCPv6", "sock_inode_cache", "filp", "lsm_file_cache", "eventpoll_epi", "eventpoll_pwq", "ep_head"}

// socketMemory returns how much memory the kernel uses for all sockets of this machine, in bytes.
// It returns 0 if this process is not root. The real value is a little higher, because the kernel
// has merged some caches with others, and those are not included.
func socketMemory() (total float64) {
	proc, _ := procfs.NewDefaultFS()
	info, _ := proc.SlabInfo()
	active, size := make(map[string]float64), make(map[string]float64)
	for _, slab := range info.Slabs {
		active[slab.Name], size[slab.Name] = float64(slab.ObjActive), float64(slab.ObjSize)
	}
	for _, name := range socketSlabs {
		total += active[name] * size[name]
	}
	// When a program lists /proc/PID/fd, as monitoring does, the kernel creates a directory entry
	// and an inode for every descriptor. They do not belong to the sockets.
	for _, name := range []string{"dentry", "lsm_inode_cache"} {
		total += (active[name] - active["proc_inode_cache"]) * size[name]
	}
	return total
}

// children returns the processes that a process has started.
func children(pid int) ([]int, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	var all []int
	for _, field := range strings.Fields(string(text)) {
		child, _ := strconv.Atoi(field)
		all = append(all, child)
	}
	return all, err
}

// maxFiles returns the maximum number of file descriptors of a process.
func maxFiles() int {
	var limit unix.Rlimit
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &limit)
	return int(min(limit.Max, 1<<30))
}

// environment returns the properties of the machine that affect the results.
func environment(dir string) map[string]string {
	var fs unix.Statfs_t
	_ = unix.Statfs(dir, &fs)
	proc, _ := procfs.NewDefaultFS()
	kernel, _ := proc.SysctlStrings("kernel.osrelease")
	e := map[string]string{
		"go": runtime.Version(), "cpus": strconv.Itoa(runtime.NumCPU()), "kernel": strings.Join(kernel, " "),
		"fileSystem": fmt.Sprintf("%#x", fs.Type), // fsync is free on tmpfs (0x1021994)
	}
	if cpus, _ := proc.CPUInfo(); len(cpus) > 0 {
		e["cpu"] = cpus[0].ModelName
	}
	if info, _ := proc.Meminfo(); info.MemTotal != nil {
		e["memory"] = fmt.Sprint(*info.MemTotal, " kB")
	}
	if load, err := proc.LoadAvg(); err == nil {
		e["load"] = fmt.Sprint(load.Load1, load.Load5, load.Load15)
	}
	return e
}
