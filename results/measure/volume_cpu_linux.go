package measure

import (
	"fmt"
	"sync"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
)

// serving adds up the CPU time of the volumes' servers.
type serving struct {
	Servers

	mu      sync.Mutex
	looks   int
	used    map[int]float64 // seconds that a process or kernel thread had used at the last look
	kernels map[int]bool    // whether a process is a thread of the kernel
	total   float64
}

const (
	// findEvery is after how many looks kernel threads are searched again: they come and go.
	findEvery = 10
	// leastServed is what a kernel thread must have used, in seconds, to be asked whom it
	// serves.
	leastServed = 1e-4
)

func newServing(of Servers) *serving {
	s := &serving{Servers: of, used: map[int]float64{}}
	s.seconds()
	s.total = 0
	return s
}

// seconds is how much CPU time the servers have used since the start. A worker thread of the
// kernel serves many in turn: what it used since the last look counts for whom it serves
// now.
func (s *serving) seconds() float64 {
	if s == nil || len(s.Processes)+len(s.Threads) == 0 {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.looks++; s.looks%findEvery == 1 && len(s.Threads) > 0 {
		s.kernels = s.processes()
	}
	for _, pid := range s.Processes {
		s.total += s.grown(pid, 0, nil)
	}
	for pid, isKernels := range s.kernels {
		if isKernels {
			s.total += s.grown(pid, leastServed, s.serves)
		}
	}
	return s.total
}

// grown is what a task used since the last look, where that is at least so much and counts.
func (s *serving) grown(pid int, least float64, counts func(pid int) bool) float64 {
	now, ok := cpuTime(pid)
	before, known := s.used[pid]
	if !ok || known && now-before < least {
		return 0
	}
	s.used[pid] = now
	if !known || counts != nil && !counts(pid) {
		return 0
	}
	return now - before
}

// serves says whether a kernel thread names one of the volumes' devices, or what else
// marks their threads.
func (s *serving) serves(pid int) bool {
	return s.names(linux.Text(fmt.Sprintf("/proc/%d/comm", pid)))
}

// processes lists all that are there and tells the kernel's own threads, of which a
// container sees none.
func (s *serving) processes() map[int]bool {
	pids, _ := linux.Running.Processes() // without any there is nobody to watch
	found := make(map[int]bool, len(pids))
	for _, pid := range pids {
		isKernels, known := s.kernels[pid]
		found[pid] = isKernels || !known && linux.Running.IsKernelThread(pid)
	}
	return found
}

// cpuTime is what a process or kernel thread has used since its start, in seconds. The
// kernel numbers the clock of each: clock_getcpuclockid(3).
func cpuTime(pid int) (float64, bool) {
	const scheduled = 2 // CPUCLOCK_SCHED
	var used unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|scheduled), &used); err != nil {
		return 0, false
	}
	return seconds(used.Nano()), true
}
