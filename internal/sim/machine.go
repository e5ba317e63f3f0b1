package sim

import (
	"fmt"
	"math"
	"strings"
)

// Machine is what keeps CPUs from a run, in spells or all of the time. A nil one is idle.
type Machine struct {
	Seed uint64
	// Busy is when it keeps them; the zero value is always.
	Busy Spells
	// Burners are threads of others that compute all of the time, for each CPU. A thread that wakes
	// up may have to wait for one of their turns, and at times for many.
	Burners float64
	// Steal is the share of the time that the hypervisor takes, Turn seconds at a time.
	Steal, Turn float64
	// Hidden says that the guest's kernel does not count what the hypervisor takes.
	Hidden bool
	// Quota is the share of each 100 ms in which a quota holds the run's cgroup back.
	Quota float64
	Shown Shown
}

// Shown says what the kernel tells of itself.
type Shown struct{ Pressure, Sentinel, Device bool }

const (
	// turn is how long a thread computes before the next one has its turn: Linux's base slice.
	turn = 3e-3
	// quotaPeriod is that of cpu.max.
	quotaPeriod = 0.1
	// behindBurner is how often a thread that wakes up waits, for each burner a CPU, and longWait how
	// often for tens of turns. With two burners on two CPUs a sentinel is late for 9 ms of 100 in the
	// middle, and once in some seconds for 0.1 s and more (recorded runs "two CPU burners").
	behindBurner, longWait = 0.15, 0.003
	// longest is the longest delay of these runs, in seconds.
	longest = 1.6
)

// busy says whether the machine keeps CPUs at a moment, and until when.
func (m *Machine) busy(t float64) (until float64, is bool) {
	if m.Busy.Every == 0 {
		return math.Inf(1), true
	}
	begin, end := m.Busy.Next(t)
	return end, begin <= t
}

// Ready is when a thread gets a CPU that wants one at t. The purpose tells threads apart that want
// one in the same moment.
func (m *Machine) Ready(t float64, purpose uint64) float64 {
	if m == nil {
		return t
	}
	until, busy := m.busy(t)
	if !busy {
		return t
	}
	return min(until, m.late(t, purpose))
}

// late is when the thread gets a CPU if the machine stays as busy.
func (m *Machine) late(t float64, purpose uint64) float64 {
	if m.Quota > 0 {
		if period := math.Floor(t / quotaPeriod); t >= (period+1-m.Quota)*quotaPeriod {
			t = (period + 1) * quotaPeriod
		}
	}
	if m.Steal > 0 {
		for n := math.Floor(t / m.Turn); chance(m.Seed, ofCPU, n) < m.Steal; n++ {
			t = (n + 1) * m.Turn
		}
	}
	if u := chance(m.Seed, ofCPU+1+purpose, t); m.Burners > 0 && u < 1-math.Pow(1-behindBurner, m.Burners) {
		wait := turn * m.Burners * 2 * chance(m.Seed, ofCPU+5, t)
		if u < longWait*m.Burners {
			wait *= 100 * chance(m.Seed, ofCPU+6, t)
		}
		t += min(wait, longest)
	}
	return t
}

// taken is what keeps CPUs from us at a moment: burners a CPU, and the shares that the hypervisor and
// a quota take.
func (m *Machine) taken(t float64) (burners, steal, quota float64) {
	if m == nil {
		return 0, 0, 0
	}
	if _, busy := m.busy(t); !busy {
		return 0, 0, 0
	}
	return m.Burners, m.Steal, m.Quota
}

// String tells all of the machine in a line.
func (m *Machine) String() string {
	var told []string
	tell := func(is bool, format string, args ...any) {
		if is {
			told = append(told, fmt.Sprintf(format, args...))
		}
	}
	tell(m.Burners > 0, "%.2g burners a CPU", m.Burners)
	tell(m.Steal > 0, "%.0f %% stolen, %s at a time", 100*m.Steal, short(m.Turn))
	tell(m.Steal > 0 && m.Hidden, "not counted")
	tell(m.Quota > 0, "a quota holds back %.0f %%", 100*m.Quota)
	tell(len(told) == 0, "idle")
	tell(m.Busy.Every > 0, "for %v", m.Busy)
	return strings.Join(told, ", ") + "; " + m.Shown.String()
}

func (s Shown) String() string {
	if missing := s.missing(); len(missing) > 0 {
		return "without " + strings.Join(missing, ", ")
	}
	return "shows all"
}

func (s Shown) missing() (parts []string) {
	for _, part := range []struct {
		shown bool
		name  string
	}{{s.Pressure, "PSI"}, {s.Sentinel, "sentinel"}, {s.Device, "device"}} {
		if !part.shown {
			parts = append(parts, part.name)
		}
	}
	return parts
}

// computed is when something is done that takes so long with all CPUs.
func (m *Machine) computed(t, took float64) float64 {
	if m == nil {
		return t + took
	}
	const step = 0.01
	for ; took > 0; t += step {
		burners, steal, quota := m.taken(t)
		took -= step / (1 + burners) * (1 - steal) * (1 - quota)
	}
	return t
}
