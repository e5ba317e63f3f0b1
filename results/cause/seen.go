package cause

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/results/measure"
)

// seen is what happened beside some rounds, on average of those in which it was observed.
type seen struct {
	device             string // that was busiest; empty where none was seen
	busy               float64
	flush, write, read float64 // seconds of a request
	stood              float64 // the same in the worst slice
	hidden             bool    // another volume's device was not seen
	stopped            bool    // in each round operations stopped completing
	pressure           bool    // is known
	io, memory         float64
	lost, steal, quota float64 // of the CPUs
	moments            bool    // it is known in each round when they were
	served             bool    // a program on this machine does the work of the device, and waits for CPUs itself
	// Waits for I/O slots, in seconds, beside the time that the operations took in all.
	slots                  int
	stuck                  int64
	waited, longest, total float64
}

func look(rounds []measure.Round) seen {
	s := seen{stopped: len(rounds) > 0, lost: measure.MeanLost(rounds), moments: true}
	devices, pressures, cpus, busiest := 0.0, 0.0, 0.0, -1.0
	for _, r := range rounds {
		s.stopped = s.stopped && endsInStall(r)
		s.waits(r)
		s.moments = s.moments && r.Context.Withheld != nil
		s.served = s.served || r.Context.Withheld != nil && r.Context.Withheld.Served
		if w := r.Context.Withheld; w != nil {
			for _, slice := range w.Slices {
				s.stood = max(s.stood, slice.Request)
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

// waits adds the waits for slots. Those under way when the round ended are in no sum of the
// server's; each has lasted at most the round, and on a storm that was cut about as long.
func (s *seen) waits(r measure.Round) {
	w, d := r.Context.Slots, r.Distribution
	if w == nil || d == nil {
		return
	}
	s.slots, s.stuck, s.longest = w.Slots, s.stuck+w.Waiters, max(s.longest, w.Max)
	s.waited += w.Seconds + float64(w.Waiters)*r.Elapsed
	s.total += float64(d.Unfinished) * r.Elapsed
	if d.Count() > 0 {
		s.total += d.Mean() * float64(d.Count())
	}
}

// endsInStall says whether operations of a round ended, and then none did any more until it was cut.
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

// request is how long the slowest kind of request took.
func (s seen) request() float64 { return max(s.flush, s.write, s.read) }

// by names a cause, with what was seen of it; of one that is unknown that is all.
func (s seen) by(name Name, c Case) Cause {
	found := Cause{Name: name}
	tell := func(seen bool, format string, args ...any) {
		if seen {
			found.Evidence = append(found.Evidence, fmt.Sprintf(format, args...))
		}
	}
	unknown, above := name == Unknown, name == Throttle || name == Blocked
	tell(c.Kind == measure.Integrity, "acknowledged messages were not there when the store was read again")
	tell(name == Throttle && c.Held != "", "%s", c.Held)
	if name == Slots {
		tell(true, "%.0f%% of the latency was spent waiting for a semaphore of %d, max wait %s", 100*min(1, s.waited/s.total), s.slots, seconds(s.longest))
		tell(s.stuck > 0, "%d operations were still waiting for the semaphore when the round timed out", s.stuck)
	}
	tell(name == Memory, "tasks waited for memory %.0f%% of the time (PSI)", 100*s.memory)
	if name == CPU || unknown && s.lost >= measure.CPULittle {
		tell(true, "tasks waited for a CPU %.0f%% of the time", 100*s.lost)
		tell(s.quota >= measure.CPULittle, "a CPU quota throttled this process %.0f%% of the time", 100*s.quota)
		tell(s.steal >= measure.CPULittle, "the hypervisor took %.0f%% of the CPU time", 100*s.steal)
	}
	served := name == Network || name == FileSystem && c.Kind != measure.Integrity
	tell(served || unknown && len(c.FileSystems) > 1, "the file system is %s", strings.Join(c.FileSystems, " and "))
	tell(s.pressure && (served || above || unknown), "tasks waited for I/O %.0f%% of the time (PSI)", 100*s.io)
	tell(s.pressure && s.io < ioSilent && (served || unknown), "the wait is not in a block device")
	if s.device != "" && (name == Device || above || unknown) {
		tell(true, "%s was at %.0f%% utilization", s.device, 100*s.busy)
		tell(s.inSpells(c) > 0 && !s.slow(c), "while operations were slow its requests took %s", seconds(s.inSpells(c)))
		tell(s.stoodStill(c) && !s.slow(c) && c.Seconds > 0, "at one moment its requests took %s", seconds(s.stood))
		took := map[string]float64{"flush": s.flush, "write": s.write, "read": s.read}
		requests := []string{"flush", "write", "read"} // the slowest first: a short report has room for one
		slices.SortStableFunc(requests, func(a, b string) int { return cmp.Compare(took[b], took[a]) })
		for _, request := range requests {
			tell(took[request] > 0, "mean device %s latency %s", request, seconds(took[request]))
		}
		tell(s.stopped, "operations stopped completing")
	}
	tell(len(found.Evidence) == 0, "this system has neither pressure figures (PSI) nor counters of the block device")
	return found
}

func seconds(s float64) string { return measure.Amount(s, measure.Seconds) }
