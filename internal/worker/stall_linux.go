package worker

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

const (
	// stuckThreshold is how long a thread of a killed process must have waited in the kernel without
	// running once before the volume counts as what blocks it, on a machine that is short of CPU.
	stuckThreshold = time.Second
	// stuckTimeout is how long a killed process may take there to come as far as that wait.
	stuckTimeout = 3 * time.Second
)

// Stuck reports whether a killed process has been in the same uninterruptible wait for
// stuckThreshold. CPU contention cannot cause that: a thread leaves the state when its wait ends.
func (p *Process[E]) Stuck() bool {
	var seen waitTracker
	for end := time.Now().Add(stuckTimeout); time.Now().Before(end) && !p.waitExit(PollInterval); {
		if seen.poll(p.PID(), 0) >= stuckThreshold {
			return true
		}
	}
	return false
}

// wasStopped reports whether a signal has ever stopped the child process.
func wasStopped(pid int) bool {
	var info unix.Siginfo
	err := unix.Waitid(unix.P_PID, pid, &info, unix.WSTOPPED|unix.WCONTINUED|unix.WNOHANG|unix.WNOWAIT, nil)
	return err == nil && info.Signo != 0
}

// Where a thread waits in the kernel for a server.
const (
	wchanFUSE = "request_wait_answer"   // fs/fuse/dev.c
	wchanNFS  = "rpc_wait_bit_killable" // net/sunrpc/sched.c
)

// kernelWaits returns an identifier for each thread that waits for a disk (state D) or a file
// server. A wait has ended when its identifier is no longer returned.
func kernelWaits(pid int) (all []string) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid)) // the pattern is a good one
	for _, thread := range threads {
		if wait := threadWait(thread); wait != "" {
			all = append(all, thread+wait)
		}
	}
	return all
}

// threadWait tells a wait of a thread from its next one, by how often it has given up its CPU; empty where it does not wait.
// One that waits for a dead NFS server runs every few seconds to connect anew, so there its system call tells,
// and what it has read and written: the syncs of one file are all the same call.
func threadWait(thread string) string {
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(thread, name)) // the thread may be gone
		return string(text)
	}
	status, where := read("status"), read("wchan")
	if where == wchanNFS {
		if call := read("syscall"); call != "" {
			return call + read("io")
		}
	}
	if !strings.Contains(status, "\nState:\tD") && where != wchanFUSE {
		return ""
	}
	_, switches, _ := strings.Cut(status, "\nvoluntary_ctxt_switches:")
	return switches
}

// cpuTime is what a process has used of the CPUs; 0 where it cannot be read.
func cpuTime(pid int) time.Duration {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return 0
	}
	stat, _ := p.Stat()
	return time.Duration(stat.CPUTime() * float64(time.Second))
}
