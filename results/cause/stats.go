package cause

import (
	"storebench/results/measure"
)

// Stats summarize the system statistics of some rounds. Each mean is over the rounds that have it.
type Stats struct {
	Device             string  // the busiest one; empty if none was observed
	Busy               float64 // utilization
	Flush, Write, Read float64 // mean request latency, seconds
	IOPS, Throughput   float64 // writes and written bytes per second
	Stopped            bool    // operations stopped completing in every round

	HasPressure bool    // PSI is available
	IO, Memory  float64 // PSI some

	CPUBusy            float64 // utilization of all CPUs
	CPUOwn             float64 // the part of that which the run used
	Lost, Steal, Quota float64 // shares of the CPU time

	// Waits for the I/O semaphore. Total is the latency of all operations, in seconds like the waits.
	SemaphoreSize          int
	PendingWaits           int64
	Waited, MaxWait, Total float64
}

// observe aggregates the system statistics of the readings' rounds.
func observe(readings measure.Readings) Stats {
	s := Stats{Stopped: len(readings) > 0, Lost: readings.Rounds().CPULost()}
	devices, pressures, cpus, busiest := 0.0, 0.0, 0.0, -1.0
	for _, r := range readings {
		s.Stopped = s.Stopped && endsInStall(r)
		s.addSemaphoreWaits(r)
		if d := r.System.Device; d != nil {
			devices++
			s.Busy += d.Busy
			s.Flush, s.Write, s.Read = s.Flush+d.FlushSeconds, s.Write+d.WriteSeconds, s.Read+d.ReadSeconds
			if r.Elapsed > 0 {
				s.IOPS += float64(d.Writes) / r.Elapsed
				s.Throughput += float64(d.WrittenBytes) / r.Elapsed
			}
			if d.Busy > busiest {
				s.Device, busiest = d.Name, d.Busy
			}
		}
		if p := r.System.Pressure; p != nil {
			pressures++
			s.IO, s.Memory, s.HasPressure = s.IO+p.IO, s.Memory+p.Memory, true
		}
		if c := r.System.CPU; c != nil {
			cpus++
			s.CPUBusy += c.Busy
			s.CPUOwn += c.Own
			s.Steal, s.Quota = s.Steal+c.Steal, s.Quota+c.Throttled
		}
	}
	devices, pressures, cpus = max(1, devices), max(1, pressures), max(1, cpus)
	s.Busy, s.Flush, s.Write, s.Read = s.Busy/devices, s.Flush/devices, s.Write/devices, s.Read/devices
	s.IO, s.Memory = s.IO/pressures, s.Memory/pressures
	s.IOPS, s.Throughput = s.IOPS/devices, s.Throughput/devices
	s.CPUBusy, s.Steal, s.Quota = s.CPUBusy/cpus, s.Steal/cpus, s.Quota/cpus
	s.CPUOwn /= cpus
	return s
}

// addSemaphoreWaits adds the waits of a round. The server's counters omit those still pending at
// the end; each is taken to have lasted the whole round.
func (s *Stats) addSemaphoreWaits(r measure.Reading) {
	w := r.System.Semaphore
	if w == nil || r.Latency == nil {
		return
	}
	d := measure.Rounds{*r.Round}.Readings(r.Metric).Merged() // the waits are those of all stream groups
	s.SemaphoreSize, s.PendingWaits, s.MaxWait = w.Size, s.PendingWaits+w.Waiters, max(s.MaxWait, w.Max)
	s.Waited += w.Seconds + float64(w.Waiters)*r.Elapsed
	s.Total += float64(d.Unfinished) * r.Elapsed
	if d.Count() > 0 {
		s.Total += d.Mean() * float64(d.Count())
	}
}

// endsInStall reports whether operations stopped completing well before the round timed out.
func endsInStall(r measure.Reading) bool {
	if r.Latency == nil || r.Latency.Unfinished == 0 {
		return false
	}
	last := r.Elapsed
	for _, s := range r.Latency.Slices() {
		last = s.Start + s.Width
	}
	return r.Elapsed-last >= measure.StallSeconds
}

// requestLatency returns the mean device latency of the slowest kind of request, in seconds.
func (s Stats) requestLatency() float64 { return max(s.Flush, s.Write, s.Read) }
