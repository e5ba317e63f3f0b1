package sim

import (
	"fmt"
	"math"
	"strings"
)

// Machine models CPU contention, periodic or constant. A nil Machine is idle.
type Machine struct {
	Seed uint64
	// Busy is when there is contention; the zero value means always.
	Busy Periods
	// Burners is the number of CPU-bound threads per CPU. A waking thread may wait for one of their
	// time slices, and occasionally for many.
	Burners float64
	// Steal is the share of time that the hypervisor takes, in bursts of StealBurst seconds.
	Steal, StealBurst float64
	// HiddenSteal reports that the guest kernel does not account for steal time.
	HiddenSteal bool
	// Quota is the share of each 100 ms for which the run's cgroup is throttled.
	Quota   float64
	Exposed Exposed
}

// Exposed lists the statistics that are available on the machine.
type Exposed struct{ Pressure, JitterMonitor, Device bool }

const (
	// timeSlice is Linux's base scheduling slice, in seconds.
	timeSlice = 3e-3
	// quotaPeriod is that of cpu.max.
	quotaPeriod = 0.1
	// Probabilities, per burner and CPU, that a waking thread waits at all and for tens of time
	// slices. With two burners on two CPUs the jitter monitor was recorded at a median delay of 9
	// ms per 100 ms, with one of 0.1 s or more every few seconds.
	waitProbability, longWaitProbability = 0.15, 0.003
	// maxDelay is the longest delay in those runs, in seconds.
	maxDelay = 1.6
)

// busy reports whether there is contention at t, and until when.
func (m *Machine) busy(t float64) (until float64, busy bool) {
	if m.Busy.Every == 0 {
		return math.Inf(1), true
	}
	begin, end := m.Busy.Next(t)
	return end, begin <= t
}

// Ready returns when a thread that is runnable at t gets a CPU. purpose distinguishes threads that
// become runnable at the same time.
func (m *Machine) Ready(t float64, purpose uint64) float64 {
	if m == nil {
		return t
	}
	until, busy := m.busy(t)
	if !busy {
		return t
	}
	return min(until, m.delayed(t, purpose))
}

// delayed is Ready under contention that never ends.
func (m *Machine) delayed(t float64, purpose uint64) float64 {
	if m.Quota > 0 {
		if period := math.Floor(t / quotaPeriod); t >= (period+1-m.Quota)*quotaPeriod {
			t = (period + 1) * quotaPeriod
		}
	}
	if m.Steal > 0 {
		for n := math.Floor(t / m.StealBurst); hashUniform(m.Seed, purposeCPU, n) < m.Steal; n++ {
			t = (n + 1) * m.StealBurst
		}
	}
	if u := hashUniform(m.Seed, purposeCPU+1+purpose, t); m.Burners > 0 && u < 1-math.Pow(1-waitProbability, m.Burners) {
		wait := timeSlice * m.Burners * 2 * hashUniform(m.Seed, purposeCPU+5, t)
		if u < longWaitProbability*m.Burners {
			wait *= 100 * hashUniform(m.Seed, purposeCPU+6, t)
		}
		t += min(wait, maxDelay)
	}
	return t
}

// contention returns the burners per CPU, and the stolen and throttled shares, at t.
func (m *Machine) contention(t float64) (burners, steal, quota float64) {
	if m == nil {
		return 0, 0, 0
	}
	if _, busy := m.busy(t); !busy {
		return 0, 0, 0
	}
	return m.Burners, m.Steal, m.Quota
}

// String describes the machine on one line.
func (m *Machine) String() string {
	var parts []string
	add := func(applies bool, format string, args ...any) {
		if applies {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(m.Burners > 0, "%.2g burners per CPU", m.Burners)
	add(m.Steal > 0, "%.0f%% steal in bursts of %s", 100*m.Steal, formatSeconds(m.StealBurst))
	add(m.Steal > 0 && m.HiddenSteal, "hidden from the guest")
	add(m.Quota > 0, "%.0f%% throttled", 100*m.Quota)
	add(len(parts) == 0, "idle")
	add(m.Busy.Every > 0, "for %v", m.Busy)
	return strings.Join(parts, ", ") + "; " + m.Exposed.String()
}

func (s Exposed) String() string {
	if missing := s.missing(); len(missing) > 0 {
		return "without " + strings.Join(missing, ", ")
	}
	return "all statistics available"
}

// missing returns the names of the statistics that are not available.
func (s Exposed) missing() (parts []string) {
	for _, part := range []struct {
		exposed bool
		name    string
	}{{s.Pressure, "PSI"}, {s.JitterMonitor, "jitter monitor"}, {s.Device, "device"}} {
		if !part.exposed {
			parts = append(parts, part.name)
		}
	}
	return parts
}

// compute returns when work ends that takes took seconds on all CPUs.
func (m *Machine) compute(t, took float64) float64 {
	if m == nil {
		return t + took
	}
	const step = 0.01
	for ; took > 0; t += step {
		burners, steal, quota := m.contention(t)
		took -= step / (1 + burners) * (1 - steal) * (1 - quota)
	}
	return t
}
