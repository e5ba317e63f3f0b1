package servers

import (
	"fmt"

	"storebench/internal/page"
	"storebench/results/measure"
)

// Thresholds for CPU and memory.
const (
	highCPUFraction    = 0.85 // of GOMAXPROCS
	manyRunnablePerCPU = 40   // goroutines
	throttledFraction  = 0.5  // of the cgroup's scheduling periods
	highMemoryFraction = 0.9  // of GOMEMLIMIT
)

// cpuSaturated detects CPU usage near GOMAXPROCS, or a long queue of runnable goroutines.
func cpuSaturated(s *server) string {
	v := s.After.Varz
	if v == nil || v.Processors <= 0 {
		return ""
	}
	if used := v.CPU / 100 / float64(v.Processors); used >= highCPUFraction {
		return fmt.Sprintf("%s uses %s of its %s.", s.label, percent(used), measure.Plural(v.Processors, "CPU"))
	}
	if stacks := s.Before.Stacks; stacks != nil && stacks.Runnable >= manyRunnablePerCPU*v.Processors {
		return fmt.Sprintf("On %s, %d runnable goroutines were waiting for %s.", s.label, stacks.Runnable, measure.Plural(v.Processors, "CPU"))
	}
	return ""
}

// cpuQuotaExhausted detects a cgroup CPU quota that throttled the server in at least half of its periods.
func cpuQuotaExhausted(s *server) string {
	if s.Process == nil || s.Process.Limits == nil {
		return ""
	}
	l := s.Process.Limits
	if l.Periods > 0 && float64(l.Throttled) >= throttledFraction*float64(l.Periods) {
		return fmt.Sprintf("%s is limited to %.3g CPUs, and was throttled in %s of %s periods.", s.label, l.CPUs, measure.Comma(l.Throttled), measure.Comma(l.Periods))
	}
	return ""
}

// throttledWithIdleDevice matches if goroutines that seem to be in I/O are waiting for the CPU quota.
func throttledWithIdleDevice(s *server) string {
	if idleDevice(s) != "" {
		return cpuQuotaExhausted(s)
	}
	return ""
}

// cpuContended reports whether other processes or the hypervisor took much of the machine's CPU time.
func (s *server) cpuContended() bool {
	return s.System != nil && s.System.CPULost() >= measure.CPUContentionHigh
}

// cpuStarved detects CPU contention that slows the server down.
func cpuStarved(s *server) string {
	if !s.cpuContended() || slowResponses(s) == "" {
		return ""
	}
	return fmt.Sprintf("On %s, other processes or the hypervisor took the CPU %s of the time.", s.label, percent(s.System.CPULost()))
}

// slowResponses matches if even lock-free endpoints are slow in both snapshots.
func slowResponses(s *server) string {
	first, second := latencyOf(s.Before, lockFreeEndpoints), latencyOf(s.After, lockFreeEndpoints)
	if s.Responded() && min(first.max, second.max) >= slowResponse {
		return fmt.Sprintf("On %s, %s without waiting for the disk (normal: a few ms).", s.label, second)
	}
	return ""
}

func nearMemoryLimit(s *server) string {
	v := s.After.Varz
	if v == nil || v.MemoryLimit == nil || float64(v.Memory) < highMemoryFraction*float64(*v.MemoryLimit) {
		return ""
	}
	return fmt.Sprintf("%s uses %s of memory with a GOMEMLIMIT of %s, so the garbage collector runs more often.", s.label, page.Size(v.Memory), page.Size(*v.MemoryLimit))
}

// memoryDuringCatchup detects memory usage near GOMEMLIMIT while a replica catches up.
func memoryDuringCatchup(s *server) string {
	if catchingUp(s) != "" {
		return nearMemoryLimit(s)
	}
	return ""
}
