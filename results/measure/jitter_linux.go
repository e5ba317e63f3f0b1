package measure

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// maxThreads bounds the cost of reading schedstat. With more threads, the process causes its own
// run-queue delay anyway.
const maxThreads = 256

// nanosleep sleeps in the kernel, because Go's timers are too coarse.
func nanosleep(d time.Duration) {
	span := unix.NsecToTimespec(int64(d))
	_ = unix.Nanosleep(&span, nil)
}

// readWaits samples the kernel counters that the jitter monitor uses.
func (m machine) readWaits() waitCounters {
	w := waitCounters{at: time.Now(), own: m.cpuSecondsOf([]int{os.Getpid()}), quota: m.throttled(), threads: m.runQueueDelays(), devices: m.readDevices(m.devices)}
	w.steal, w.busy = m.readSteal()
	return w
}

// readSteal returns the mean steal time per CPU and the total busy time, in seconds, or -1.
func (m machine) readSteal() (steal, busy float64) {
	text, err := os.ReadFile(filepath.Join(m.Proc, "stat"))
	if err != nil {
		return -1, -1
	}
	const ticks = 100.0 // USER_HZ
	const idleField, iowaitField, stealField = 4, 5, 8
	first, _, _ := bytes.Cut(text, []byte("\n"))
	fields := bytes.Fields(first)
	if len(fields) <= stealField || string(fields[0]) != "cpu" {
		return -1, -1
	}
	for i, field := range fields[:stealField+1] {
		n, err := strconv.ParseUint(string(field), 10, 64)
		switch {
		case i == 0, i == idleField, i == iowaitField:
		case err != nil:
			return -1, -1
		case i == stealField:
			steal = float64(n) / ticks
		default:
			busy += float64(n) / ticks
		}
	}
	processors := bytes.Count(text, []byte("\ncpu"))
	return steal / float64(max(1, processors)), busy
}

// runQueueDelays returns the cumulative run-queue delay of each thread of this process, in seconds.
func (m machine) runQueueDelays() map[string]float64 {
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

// runDelay parses the run-queue delay from a thread's schedstat.
func runDelay(schedstat []byte) (nanos int64, ok bool) {
	fields := bytes.Fields(schedstat)
	if len(fields) < 2 {
		return 0, false
	}
	nanos, err := strconv.ParseInt(string(fields[1]), 10, 64)
	return nanos, err == nil
}

// ThreadCPUWait returns the cumulative run-queue delay of the calling thread, or 0 if it is
// unavailable.
func ThreadCPUWait() time.Duration {
	text, _ := os.ReadFile("/proc/thread-self/schedstat")
	nanos, _ := runDelay(text)
	return time.Duration(nanos)
}
