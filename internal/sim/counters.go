package sim

import (
	"math"
	"time"

	"storebench/results/measure"
)

// slice is how long a slice of measure.CPUWait lasts, and nap how long its sentinel sleeps at a
// time, in seconds.
const slice, nap = 0.1, 0.005

// Context is what the machine shows of a time, and of what the disk did in it. Second 0 was at began.
func (d *Disk) Context(began time.Time, from, to float64, before Work) measure.Context {
	var c measure.Context
	m, took, n := d.Machine, to-from, 0.0
	others, steal, quota, waiting := 0.0, 0.0, 0.0, 0.0
	for t := from; t < to; t += nap {
		burners, stolen, held := m.taken(t)
		others, steal, quota, n = others+min(1, burners), steal+stolen, quota+held, n+1
		waiting += 1 - math.Exp(-1.2*burners) // 0.7 with one burner a CPU, as in the recorded runs
	}
	others, steal, quota = others/n, steal/n, quota/n
	const own = 0.05 // of the CPUs that a round uses, in most of the recorded ones
	c.CPU = &measure.CPU{Busy: min(1, own+others+steal), Steal: steal, Own: own, Throttled: quota}
	if m.Hidden {
		c.CPU.Steal, c.CPU.Busy = 0, min(1, own+others)
	}
	did := d.Did.since(before)
	busy := min(1, did.Seconds/took)
	if m.Shown.Pressure {
		c.Pressure = &measure.Pressure{CPU: waiting / n, IO: 0.9 * busy, IOFull: 0.5 * busy}
	}
	if m.Shown.Device {
		c.Device = d.shown(did, busy)
	}
	if m.Shown.Sentinel {
		c.CPUWait = d.withheld(began, from, to)
	}
	return c
}

func (w Work) since(before Work) Work {
	return Work{w.Seconds - before.Seconds, w.Commits - before.Commits, w.Writes - before.Writes, w.Bytes - before.Bytes, w.Reads - before.Reads}
}

// flushShare is the share of a commit's time that its flush takes.
const flushShare = 0.5

// shown is what the kernel tells of the device: each commit makes a flush. What is held up above the device is not in its own figures.
func (d *Disk) shown(did Work, busy float64) *measure.Device {
	c := &measure.Device{
		Name: "virtual", Busy: busy, Reads: uint64(did.Reads), Writes: uint64(did.Writes), Flushes: uint64(did.Commits),
		WrittenBytes: uint64(did.Bytes + 4096*did.Writes), ReadSeconds: d.Volume.Read,
	}
	c.FlushSeconds = did.Seconds * flushShare / max(1, did.Commits)
	c.WriteSeconds = c.FlushSeconds / 2
	if d.Volume.Above {
		c.Busy, c.FlushSeconds, c.WriteSeconds, c.ReadSeconds = busy/100, 1e-4, 1e-4, 1e-4
	}
	return c
}

// withheld is what a sentinel notes that sleeps for 5 ms at a time, with the kernel's figures.
func (d *Disk) withheld(began time.Time, from, to float64) *measure.CPUWait {
	m, first, last := d.Machine, math.Floor(from/slice), math.Floor(to/slice)
	w := &measure.CPUWait{
		Start: began.Add(time.Duration(first * slice * 1e9)).UTC(), Width: slice, Seen: []string{"steal", "quota", "threads", "sentinel"},
	}
	slices := make([]measure.CPUWaitSlice, int(last-first)+1)
	for i := range slices {
		_, steal, quota := m.taken((first + float64(i) + 0.5) * slice)
		if m.Hidden {
			steal = 0
		}
		slices[i] = measure.CPUWaitSlice{Index: i, Steal: steal * slice, Quota: quota * slice}
	}
	for t := first * slice; t < (last+1)*slice; {
		due := t + nap
		t = m.Ready(due, 3)
		note(slices, first*slice, due, t)
	}
	for _, s := range slices {
		if i := int(first) + s.Index; i < len(d.waited) {
			s.Threads = d.waited[i]
		}
		s.Request = d.requestIn((first + float64(s.Index)) * slice)
		if max(s.Late, s.Steal, s.Quota, s.Threads, s.Request) >= 1e-3 {
			w.Slices = append(w.Slices, s)
		}
	}
	return w
}

// note adds a delay to the slices that it lies in.
func note(slices []measure.CPUWaitSlice, start, due, woken float64) {
	const punctual = 0.5e-3
	if woken-due < punctual {
		return
	}
	for begin := due; begin < woken; {
		i := int((begin - start) / slice)
		if i >= len(slices) {
			return
		}
		end := min(woken, start+float64(i+1)*slice)
		if end <= begin { // by rounding
			end = begin + 1e-9
		}
		slices[i].Late += end - begin
		slices[i].Latest = max(slices[i].Latest, woken-due)
		begin = end
	}
}
