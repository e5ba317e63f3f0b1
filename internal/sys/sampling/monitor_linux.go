package sampling

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

// maxThreads bounds the cost of reading schedstat. With more threads, the process causes its own
// run-queue delay anyway.
const maxThreads = 256

// readScheduler samples the CPU time and run-queue delays of this process.
func (m machine) readScheduler() schedulerSample {
	return schedulerSample{at: time.Now(), cpu: ownCPUSeconds(), waits: m.runQueueDelays()}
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
