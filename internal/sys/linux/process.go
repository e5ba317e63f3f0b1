package linux

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/procfs"
)

// Processes returns the PIDs of all visible processes, including kernel threads.
func (k Kernel) Processes() ([]int, error) {
	fs, err := procfs.NewFS(k.Proc)
	if err != nil {
		return nil, err
	}
	procs, err := fs.AllProcs()
	pids := make([]int, len(procs))
	for i, p := range procs {
		pids[i] = p.PID
	}
	return pids, err
}

// kernelThreadFlag is PF_KTHREAD in include/linux/sched.h.
const kernelThreadFlag = 0x00200000

// IsKernelThread reports whether pid is a kernel thread. None are visible in a container.
func (k Kernel) IsKernelThread(pid int) bool {
	fs, err := procfs.NewFS(k.Proc)
	if err != nil {
		return false
	}
	p, err := fs.Proc(pid)
	if err != nil {
		return false
	}
	stat, err := p.Stat()
	return err == nil && stat.Flags&kernelThreadFlag != 0
}

// Name returns the name of the program of pid, which any user may read, or "".
func (k Kernel) Name(pid int) string {
	return ReadString(filepath.Join(k.Proc, strconv.Itoa(pid), "comm"))
}

// Frozen reports whether a thread of pid is blocked on a frozen file system (fsfreeze;
// sb_start_write in include/linux/fs.h). It needs Linux 5.7. Other brief waits have the same wchan,
// so it checks again after freezeRecheckDelay.
func (k Kernel) Frozen(pid int) bool {
	blocked := func(wchan string) bool { return ReadString(wchan) == "percpu_rwsem_wait" }
	threads, _ := filepath.Glob(k.procPath(strconv.Itoa(pid), "task/*/wchan")) // the pattern is valid
	i := slices.IndexFunc(threads, blocked)
	if i < 0 {
		return false
	}
	time.Sleep(freezeRecheckDelay)
	return blocked(threads[i])
}

const freezeRecheckDelay = 200 * time.Millisecond

// OpenFile is an open file descriptor of a process.
type OpenFile struct {
	FD string
	// Target is the path as the process sees it, or a name such as "socket:[7]". The path of a
	// removed file ends with " (deleted)".
	Target string
}

// OpenFiles calls visit for each open file of pid, of which there may be millions. It does not
// access the files.
func (k Kernel) OpenFiles(pid int, visit func(OpenFile)) error {
	dir, err := os.Open(k.procPath(strconv.Itoa(pid), "fd"))
	if err != nil {
		return err
	}
	defer dir.Close()
	const batchSize = 1000
	for {
		numbers, err := dir.Readdirnames(batchSize)
		for _, number := range numbers {
			if target, err := os.Readlink(k.procPath(strconv.Itoa(pid), "fd", number)); err == nil {
				visit(OpenFile{FD: number, Target: target})
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// initialPIDNamespace identifies the host's PID namespace (PROC_PID_INIT_INO in
// include/linux/proc_ns.h).
const initialPIDNamespace = "pid:[4026531836]"

// InContainer reports whether this process is in a nested PID namespace and may not see all
// processes.
func (k Kernel) InContainer() bool {
	name, err := os.Readlink(k.procPath("self", "ns/pid"))
	return err != nil || name != initialPIDNamespace
}

// StorageIO is the bytes that a process has caused to be read from or written to storage (proc_pid_io(5)).
type StorageIO struct {
	Read int64
	// Dirtied counts a page when it is first changed, and Canceled if it is then deleted before its writeback.
	Dirtied, Canceled int64
}

// StorageIO returns the counts of this process, which are 0 if the kernel has none.
func (k Kernel) StorageIO() StorageIO {
	fields := ReadFields(k.procPath("self", "io"))
	return StorageIO{fields["read_bytes:"], fields["write_bytes:"], fields["cancelled_write_bytes:"]} //nolint:misspell // the kernel's
}

// HasListener reports whether any process listens on a TCP port in this network namespace. It connects to nothing.
func (k Kernel) HasListener(port uint64) bool {
	const listening = 10 // TCP_LISTEN
	fs, err := procfs.NewFS(k.Proc)
	if err != nil {
		return false
	}
	// A kernel may lack either protocol.
	ipv4, _ := fs.NetTCP()  //nolint:staticcheck // netlink is faster, but this runs once
	ipv6, _ := fs.NetTCP6() //nolint:staticcheck // as above
	for _, socket := range append(ipv4, ipv6...) {
		if socket.St == listening && socket.LocalPort == port {
			return true
		}
	}
	return false
}
