package sampling

import (
	"fmt"
	"sync"

	"golang.org/x/sys/unix"

	"storebench/internal/sys/linux"
)

// volumeCPU accumulates the CPU time of the volume's servers.
type volumeCPU struct {
	VolumeServers

	mu            sync.Mutex
	samples       int
	used          map[int]float64 // CPU seconds by PID at the last sample
	kernelThreads map[int]bool    // by PID; false for a user process
	total         float64
}

const (
	// rescanEvery is the number of samples between scans for kernel threads, which come and go.
	rescanEvery = 10
	// minThreadCPU is the CPU time in seconds that a kernel thread must use before its name is
	// checked.
	minThreadCPU = 1e-4
)

func newVolumeCPU(servers VolumeServers) *volumeCPU {
	s := &volumeCPU{VolumeServers: servers, used: map[int]float64{}}
	s.seconds()
	s.total = 0
	return s
}

// seconds returns the servers' CPU time so far. A kernel worker serves many devices in turn; its
// time since the last sample goes to the one that it serves now.
func (s *volumeCPU) seconds() float64 {
	if s == nil || len(s.Processes)+len(s.Threads) == 0 {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.samples++
	if s.samples%rescanEvery == 1 && len(s.Threads) > 0 {
		s.kernelThreads = s.scanProcesses()
	}
	for _, pid := range s.Processes {
		s.total += s.usedSince(pid, 0, nil)
	}
	for pid, isKernel := range s.kernelThreads {
		if isKernel {
			s.total += s.usedSince(pid, minThreadCPU, s.serves)
		}
	}
	return s.total
}

// usedSince returns a task's CPU time since its last sample. It returns 0 if that is below
// minSeconds or include rejects the task.
func (s *volumeCPU) usedSince(pid int, minSeconds float64, include func(pid int) bool) float64 {
	now, ok := cpuTime(pid)
	before, known := s.used[pid]
	negligible := known && now-before < minSeconds
	if !ok || negligible {
		return 0
	}
	s.used[pid] = now
	if !known {
		return 0
	}
	if include != nil && !include(pid) {
		return 0
	}
	return now - before
}

// serves reports whether a kernel thread currently works for one of the volumes.
func (s *volumeCPU) serves(pid int) bool {
	return s.matchesThread(linux.ReadString(fmt.Sprintf("/proc/%d/comm", pid)))
}

// scanProcesses lists all PIDs and marks the kernel threads, which a container cannot see.
func (s *volumeCPU) scanProcesses() map[int]bool {
	pids, _ := linux.Host.Processes() // nothing to sample if this fails
	found := make(map[int]bool, len(pids))
	for _, pid := range pids {
		isKernel, known := s.kernelThreads[pid]
		found[pid] = isKernel || !known && linux.Host.IsKernelThread(pid)
	}
	return found
}

// cpuTime returns the CPU time of a process or kernel thread in seconds. See clock_getcpuclockid(3)
// for the clock ID.
func cpuTime(pid int) (float64, bool) {
	const scheduled = 2 // CPUCLOCK_SCHED
	var used unix.Timespec
	if err := unix.ClockGettime(int32(^pid<<3|scheduled), &used); err != nil {
		return 0, false
	}
	return float64(used.Nano()) / 1e9, true
}
