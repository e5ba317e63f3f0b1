package measure

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// maxThreads is how many threads' figures are read a slice: more would take longer than
// they are worth, and a process with so many makes its own queue.
const maxThreads = 256

// nap sleeps in the kernel: Go's own timers are too coarse.
func nap(d time.Duration) {
	span := unix.NsecToTimespec(int64(d))
	_ = unix.Nanosleep(&span, nil)
}

// withheld reads the counters; what cannot be read is negative, or nil.
func (m machine) withheld() withheldCounters {
	w := withheldCounters{at: time.Now(), own: m.secondsOf([]int{os.Getpid()}), quota: m.throttled(), threads: m.runnable(), devices: m.readDevices(m.devices)}
	w.steal, w.busy = m.stolen()
	return w
}

// stolen is how long the hypervisor took a CPU, in seconds, on average of all, and how long
// all together worked.
func (m machine) stolen() (steal, busy float64) {
	text, err := os.ReadFile(filepath.Join(m.Proc, "stat"))
	if err != nil {
		return -1, -1
	}
	const ticks = 100.0 // USER_HZ, which is 100 on all of Linux's systems
	const idle, waiting, stolen = 4, 5, 8
	first, _, _ := bytes.Cut(text, []byte("\n"))
	fields := bytes.Fields(first)
	if len(fields) <= stolen || string(fields[0]) != "cpu" {
		return -1, -1
	}
	for i, field := range fields[:stolen+1] {
		n, err := strconv.ParseUint(string(field), 10, 64)
		switch {
		case i == 0, i == idle, i == waiting:
		case err != nil:
			return -1, -1
		case i == stolen:
			steal = float64(n) / ticks
		default:
			busy += float64(n) / ticks
		}
	}
	processors := bytes.Count(text, []byte("\ncpu"))
	return steal / float64(max(1, processors)), busy
}

// runnable is how long each thread of this process could run and did not, in seconds.
func (m machine) runnable() map[string]float64 {
	dir := filepath.Join(m.Proc, "self", "task")
	tasks, err := os.ReadDir(dir)
	if err != nil || len(tasks) > maxThreads {
		return nil
	}
	waited := make(map[string]float64, len(tasks))
	for _, task := range tasks {
		text, err := os.ReadFile(filepath.Join(dir, task.Name(), "schedstat"))
		if err != nil {
			continue
		}
		if nanos, ok := runDelay(text); ok {
			waited[task.Name()] = float64(nanos) / 1e9
		}
	}
	if len(waited) == 0 {
		return nil
	}
	return waited
}

// runDelay reads from a thread's schedstat for how many nanoseconds it could run and had no CPU.
func runDelay(schedstat []byte) (nanos int64, ok bool) {
	fields := bytes.Fields(schedstat)
	if len(fields) < 2 {
		return 0, false
	}
	nanos, err := strconv.ParseInt(string(fields[1]), 10, 64)
	return nanos, err == nil
}

// ThreadCPUWait is for how long the calling thread could run and had no CPU since it began; 0 where the kernel
// does not tell.
func ThreadCPUWait() time.Duration {
	text, _ := os.ReadFile("/proc/thread-self/schedstat")
	nanos, _ := runDelay(text)
	return time.Duration(nanos)
}
