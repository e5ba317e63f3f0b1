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

// Processes are the numbers of all that can be seen, the kernel's own threads among them.
func (k Kernel) Processes() ([]int, error) {
	fs, err := procfs.NewFS(k.Proc)
	if err != nil {
		return nil, err
	}
	all, err := fs.AllProcs()
	numbers := make([]int, len(all))
	for i, p := range all {
		numbers[i] = p.PID
	}
	return numbers, err
}

// kernelsOwn marks the kernel's threads among a process's flags (PF_KTHREAD in
// include/linux/sched.h).
const kernelsOwn = 0x00200000

// IsKernelThread says whether a process is a thread of the kernel. A container sees none.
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
	return err == nil && stat.Flags&kernelsOwn != 0
}

// Frozen says whether a thread of a process waits to write to a frozen file system (fsfreeze), as Linux tells from 5.7 on
// (sb_start_write in include/linux/fs.h). Others wait in the same function for moments, so it looks twice, and may take frozenFor.
func (k Kernel) Frozen(pid int) bool {
	waits := func(wchan string) bool { return Text(wchan) == "percpu_rwsem_wait" }
	threads, _ := filepath.Glob(k.process(strconv.Itoa(pid), "task/*/wchan")) // the pattern is a good one
	i := slices.IndexFunc(threads, waits)
	if i < 0 {
		return false
	}
	time.Sleep(frozenFor)
	return waits(threads[i])
}

const frozenFor = 200 * time.Millisecond

// OpenFile is what a process has open.
type OpenFile struct {
	Number string // its file descriptor
	// Target is a path as the process sees it, or a word such as "socket:[7]"; of a file that
	// was removed it ends with " (deleted)".
	Target string
}

// OpenFiles tells what a process has open, which may be millions, one after another. It touches
// none of it.
func (k Kernel) OpenFiles(pid int, each func(OpenFile)) error {
	dir, err := os.Open(k.process(strconv.Itoa(pid), "fd"))
	if err != nil {
		return err
	}
	defer dir.Close()
	const atOnce = 1000
	for {
		numbers, err := dir.Readdirnames(atOnce)
		for _, number := range numbers {
			if target, err := os.Readlink(k.process(strconv.Itoa(pid), "fd", number)); err == nil {
				each(OpenFile{Number: number, Target: target}) // else closed meanwhile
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

// initialNamespace is the number that the kernel gives to the namespace that sees all processes
// (PROC_PID_INIT_INO in include/linux/proc_ns.h).
const initialNamespace = "pid:[4026531836]"

// InContainer says whether there may be processes that this one does not see, since it is in
// a PID namespace of its own.
func (k Kernel) InContainer() bool {
	name, err := os.Readlink(k.process("self", "ns/pid"))
	return err != nil || name != initialNamespace
}
