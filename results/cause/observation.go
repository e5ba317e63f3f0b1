package cause

import (
	"cmp"
	"fmt"
	"slices"

	"storebench/results/measure"
)

// observation summarizes the system statistics of some rounds. Each mean is over the rounds that have it.
type observation struct {
	device             string  // the busiest one; empty if none was observed
	busy               float64 // utilization
	flush, write, read float64 // mean request latency, seconds
	iops, throughput   float64 // writes and written bytes per second
	stopped            bool    // operations stopped completing in every round
	pressure           bool    // PSI is available
	io, memory         float64 // PSI some
	cpuBusy            float64 // utilization of all CPUs
	lost, steal, quota float64 // shares of the CPU time

	// Waits for the I/O semaphore. total is the latency of all operations, in seconds like the waits.
	semaphoreSize          int
	pendingWaits           int64
	waited, maxWait, total float64
}

// observe aggregates the system statistics of rounds.
func observe(rounds []measure.Round) observation {
	s := observation{stopped: len(rounds) > 0, lost: measure.MeanCPULost(rounds)}
	devices, pressures, cpus, busiest := 0.0, 0.0, 0.0, -1.0
	for _, r := range rounds {
		s.stopped = s.stopped && endsInStall(r)
		s.addSemaphoreWaits(r)
		if d := r.Context.Device; d != nil {
			devices++
			s.busy, s.flush, s.write, s.read = s.busy+d.Busy, s.flush+d.FlushSeconds, s.write+d.WriteSeconds, s.read+d.ReadSeconds
			if r.Elapsed > 0 {
				s.iops += float64(d.Writes) / r.Elapsed
				s.throughput += float64(d.WrittenBytes) / r.Elapsed
			}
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
			s.cpuBusy += c.Busy
			s.steal, s.quota = s.steal+c.Steal, s.quota+c.Throttled
		}
	}
	devices, pressures, cpus = max(1, devices), max(1, pressures), max(1, cpus)
	s.busy, s.flush, s.write, s.read = s.busy/devices, s.flush/devices, s.write/devices, s.read/devices
	s.io, s.memory = s.io/pressures, s.memory/pressures
	s.iops, s.throughput = s.iops/devices, s.throughput/devices
	s.cpuBusy, s.steal, s.quota = s.cpuBusy/cpus, s.steal/cpus, s.quota/cpus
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

// evidence describes the observations that support a cause. For Unknown that is all of them.
func (s observation) evidence(name Name, c Case) []string {
	if c.Kind == measure.Integrity {
		return []string{"acknowledged messages were missing when the store was reopened"}
	}
	var all []string
	switch name {
	case Semaphore:
		all = s.semaphoreEvidence()
	case Memory:
		all = []string{fmt.Sprintf("tasks waited for memory %.0f%% of the time (PSI)", 100*s.memory)}
	case CPU:
		all = slices.Concat(s.cpuEvidence(), limitEvidence(c))
	case Device:
		all = s.deviceEvidence(c)
	case Throttle, Blocked:
		all = slices.Concat(limitEvidence(c), s.ioEvidence(), s.deviceEvidence(c))
	case Network, FileSystem:
		all = slices.Concat([]string{"the file system is " + c.FileSystem}, s.ioEvidence())
	default:
		all = slices.Concat(s.cpuEvidence(), s.ioEvidence(), s.deviceEvidence(c))
	}
	if len(all) == 0 {
		return []string{"neither PSI nor block device statistics are available"}
	}
	return all
}

func (s observation) semaphoreEvidence() []string {
	all := []string{fmt.Sprintf("%.0f%% of the latency was spent waiting for a semaphore of %d, max wait %s",
		100*min(1, s.waited/s.total), s.semaphoreSize, formatSeconds(s.maxWait))}
	if s.pendingWaits > 0 {
		all = append(all, fmt.Sprintf("%d operations were still waiting for the semaphore when the round timed out", s.pendingWaits))
	}
	return all
}

func (s observation) cpuEvidence() (all []string) {
	for _, share := range []struct {
		value, from float64
		format      string
	}{
		{s.lost, measure.CPUContentionLow, "tasks waited for a CPU %.0f%% of the time"},
		{s.quota, measure.CPUContentionLow, "a CPU quota throttled this process %.0f%% of the time"},
		{s.steal, measure.CPUContentionLow, "CPU steal time was %.0f%%"},
		{s.cpuBusy, cpuSaturated, "the CPUs were %.0f%% busy"},
	} {
		if share.value >= share.from {
			all = append(all, fmt.Sprintf(share.format, 100*share.value))
		}
	}
	return all
}

func limitEvidence(c Case) []string {
	if c.IOLimit == "" {
		return nil
	}
	return []string{c.IOLimit}
}

func (s observation) ioEvidence() []string {
	if !s.pressure {
		return nil
	}
	return []string{fmt.Sprintf("tasks waited for I/O %.0f%% of the time (PSI)", 100*s.io)}
}

func (s observation) deviceEvidence(c Case) []string {
	if s.device == "" {
		return nil
	}
	all := []string{fmt.Sprintf("%s was at %.0f%% utilization", s.device, 100*s.busy)}
	latency := map[string]float64{"flush": s.flush, "write": s.write, "read": s.read}
	requests := []string{"flush", "write", "read"} // sorted slowest first, since a short report shows only one
	slices.SortStableFunc(requests, func(a, b string) int { return cmp.Compare(latency[b], latency[a]) })
	for _, request := range requests {
		if latency[request] > 0 {
			all = append(all, fmt.Sprintf("mean device %s latency %s", request, formatSeconds(latency[request])))
		}
	}
	if c.Shortfall && s.iops > 0 {
		all = append(all, fmt.Sprintf("%s write IOPS at %s", measure.Number(s.iops), measure.FormatValue(s.throughput, measure.BytesPerSecond)))
	}
	if s.stopped {
		all = append(all, "operations stopped completing")
	}
	return all
}

// formatSeconds formats a duration for display.
func formatSeconds(s float64) string { return measure.FormatValue(s, measure.Seconds) }
