package cause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/results/measure"
)

// observation summarizes the system statistics of some rounds. Each mean is over the rounds that have it.
type observation struct {
	device             string  // the busiest one; empty if none was observed
	busy               float64 // utilization
	flush, write, read float64 // mean request latency, seconds
	worstRequest       float64 // the same in the worst time slice
	hidden             bool    // the device of another volume was not observed
	stopped            bool    // operations stopped completing in every round
	pressure           bool    // PSI is available
	io, memory         float64 // PSI some
	lost, steal, quota float64 // shares of the CPU time
	cpuWaitsTimed      bool    // in every round
	softwareDevice     bool    // a local process serves the device, and waits for CPUs itself

	// Waits for the I/O semaphore. total is the latency of all operations, in seconds like the waits.
	semaphoreSize          int
	pendingWaits           int64
	waited, maxWait, total float64
}

// observe aggregates the system statistics of rounds.
func observe(rounds []measure.Round) observation {
	s := observation{stopped: len(rounds) > 0, lost: measure.MeanCPULost(rounds), cpuWaitsTimed: true}
	devices, pressures, cpus, busiest := 0.0, 0.0, 0.0, -1.0
	for _, r := range rounds {
		s.stopped = s.stopped && endsInStall(r)
		s.addSemaphoreWaits(r)
		s.cpuWaitsTimed = s.cpuWaitsTimed && r.Context.CPUWait != nil
		s.softwareDevice = s.softwareDevice || r.Context.CPUWait != nil && r.Context.CPUWait.SoftwareDevice
		if w := r.Context.CPUWait; w != nil {
			for _, slice := range w.Slices {
				s.worstRequest = max(s.worstRequest, slice.DeviceLatency)
			}
		}
		if d := r.Context.Device; d != nil {
			devices++
			s.busy, s.flush, s.write, s.read = s.busy+d.Busy, s.flush+d.FlushSeconds, s.write+d.WriteSeconds, s.read+d.ReadSeconds
			s.hidden = s.hidden || d.Hidden
			if d.Busy > busiest {
				s.device, busiest = d.Name, d.Busy
			}
		}
		if p := r.Context.Pressure; p != nil {
			pressures++
			s.io, s.memory, s.pressure = s.io+p.IO, s.memory+p.Memory, true
		}
		if c := r.Context.CPU; c != nil {
			cpus++
			s.steal, s.quota = s.steal+c.Steal, s.quota+c.Throttled
		}
	}
	devices, pressures, cpus = max(1, devices), max(1, pressures), max(1, cpus)
	s.busy, s.flush, s.write, s.read = s.busy/devices, s.flush/devices, s.write/devices, s.read/devices
	s.io, s.memory = s.io/pressures, s.memory/pressures
	s.steal, s.quota = s.steal/cpus, s.quota/cpus
	return s
}

// addSemaphoreWaits adds the waits of a round. The server's counters omit those still pending at
// the end; each is taken to have lasted the whole round.
func (s *observation) addSemaphoreWaits(r measure.Round) {
	w, d := r.Context.Semaphore, r.Distribution
	if w == nil || d == nil {
		return
	}
	s.semaphoreSize, s.pendingWaits, s.maxWait = w.Size, s.pendingWaits+w.Waiters, max(s.maxWait, w.Max)
	s.waited += w.Seconds + float64(w.Waiters)*r.Elapsed
	s.total += float64(d.Unfinished) * r.Elapsed
	if d.Count() > 0 {
		s.total += d.Mean() * float64(d.Count())
	}
}

// endsInStall reports whether operations stopped completing well before the round timed out.
func endsInStall(r measure.Round) bool {
	if r.Distribution == nil || r.Distribution.Unfinished == 0 {
		return false
	}
	last := r.Elapsed
	for _, s := range r.Distribution.Slices() {
		last = s.Start + s.Width
	}
	return r.Elapsed-last >= measure.StallSeconds
}

// requestLatency returns the mean device latency of the slowest kind of request, in seconds.
func (s observation) requestLatency() float64 { return max(s.flush, s.write, s.read) }

// cause returns the named cause with its evidence. For Unknown that is everything observed.
func (s observation) cause(name Name, c Case) Cause {
	found := Cause{Name: name}
	add := func(applies bool, format string, args ...any) {
		if applies {
			found.Evidence = append(found.Evidence, fmt.Sprintf(format, args...))
		}
	}
	unknown, above := name == Unknown, name == Throttle || name == Blocked
	add(c.Kind == measure.Integrity, "acknowledged messages were missing when the store was reopened")
	add(name == Throttle && c.IOLimit != "", "%s", c.IOLimit)
	if name == Semaphore {
		add(true, "%.0f%% of the latency was spent waiting for a semaphore of %d, max wait %s", 100*min(1, s.waited/s.total), s.semaphoreSize, formatSeconds(s.maxWait))
		add(s.pendingWaits > 0, "%d operations were still waiting for the semaphore when the round timed out", s.pendingWaits)
	}
	add(name == Memory, "tasks waited for memory %.0f%% of the time (PSI)", 100*s.memory)
	if name == CPU || unknown && s.lost >= measure.CPUContentionLow {
		add(true, "tasks waited for a CPU %.0f%% of the time", 100*s.lost)
		add(s.quota >= measure.CPUContentionLow, "a CPU quota throttled this process %.0f%% of the time", 100*s.quota)
		add(s.steal >= measure.CPUContentionLow, "CPU steal time was %.0f%%", 100*s.steal)
	}
	remote := name == Network || name == FileSystem && c.Kind != measure.Integrity
	add(remote || unknown && len(c.FileSystems) > 1, "the file system is %s", strings.Join(c.FileSystems, " and "))
	add(s.pressure && (remote || above || unknown), "tasks waited for I/O %.0f%% of the time (PSI)", 100*s.io)
	add(s.pressure && s.io < ioIdle && (remote || unknown), "the wait is not in a block device")
	if s.device != "" && (name == Device || above || unknown) {
		add(true, "%s was at %.0f%% utilization", s.device, 100*s.busy)
		add(s.slowPeriodLatency(c) > 0 && !s.deviceSlow(c), "device latency was %s during the slow operations", formatSeconds(s.slowPeriodLatency(c)))
		add(s.deviceStalled(c) && !s.deviceSlow(c) && c.Seconds > 0, "device latency peaked at %s", formatSeconds(s.worstRequest))
		latency := map[string]float64{"flush": s.flush, "write": s.write, "read": s.read}
		requests := []string{"flush", "write", "read"} // sorted slowest first, since a short report shows only one
		slices.SortStableFunc(requests, func(a, b string) int { return cmp.Compare(latency[b], latency[a]) })
		for _, request := range requests {
			add(latency[request] > 0, "mean device %s latency %s", request, formatSeconds(latency[request]))
		}
		add(s.stopped, "operations stopped completing")
	}
	add(len(found.Evidence) == 0, "neither PSI nor block device statistics are available")
	return found
}

// formatSeconds formats a duration for display.
func formatSeconds(s float64) string { return measure.FormatValue(s, measure.Seconds) }
