package sim

import (
	"math"
	"time"

	"storebench/results/measure"
)

// In seconds: the width of a measure.CPUWaitSlice, and the jitter monitor's sleep.
const sliceWidth, monitorInterval = 0.1, 0.005

// Context returns the simulated CPU, pressure and device statistics from second from to second to.
// before is the disk's work at from, and began the wall-clock time of second 0.
func (d *Disk) Context(began time.Time, from, to float64, before Work) measure.Context {
	var c measure.Context
	m, took, n := d.Machine, to-from, 0.0
	others, steal, quota, waiting := 0.0, 0.0, 0.0, 0.0
	for t := from; t < to; t += monitorInterval {
		burners, stolen, throttled := m.contention(t)
		others, steal, quota, n = others+min(1, burners), steal+stolen, quota+throttled, n+1
		waiting += 1 - math.Exp(-1.2*burners) // 0.7 with one burner per CPU, as in the recorded runs
	}
	others, steal, quota = others/n, steal/n, quota/n
	const own = 0.05 // a round's share of the CPUs in most recorded runs
	c.CPU = &measure.CPU{Busy: min(1, own+others+steal), Steal: steal, Own: own, Throttled: quota}
	if m.HiddenSteal {
		c.CPU.Steal, c.CPU.Busy = 0, min(1, own+others)
	}
	work := d.Total.since(before)
	busy := min(1, work.Seconds/took)
	if m.Exposed.Pressure {
		c.Pressure = &measure.Pressure{CPU: waiting / n, IO: 0.9 * busy, IOFull: 0.5 * busy}
	}
	if m.Exposed.Device {
		c.Device = d.deviceStats(work, busy)
	}
	if m.Exposed.JitterMonitor {
		c.CPUWait = d.cpuWait(began, from, to)
	}
	return c
}

// since returns the difference between w and an earlier snapshot.
func (w Work) since(before Work) Work {
	return Work{w.Seconds - before.Seconds, w.Commits - before.Commits, w.Writes - before.Writes, w.Bytes - before.Bytes, w.Reads - before.Reads}
}

// flushShare is the share of a commit's time that its flush takes.
const flushShare = 0.5

// deviceStats returns the kernel's device statistics, with one flush per commit. Delays above the
// device do not appear in them.
func (d *Disk) deviceStats(work Work, busy float64) *measure.Device {
	c := &measure.Device{
		Name: "virtual", Busy: busy, Reads: uint64(work.Reads), Writes: uint64(work.Writes), Flushes: uint64(work.Commits),
		WrittenBytes: uint64(work.Bytes + 4096*work.Writes), ReadSeconds: d.Volume.Read,
	}
	c.FlushSeconds = work.Seconds * flushShare / max(1, work.Commits)
	c.WriteSeconds = c.FlushSeconds / 2
	if d.Volume.AboveDevice {
		c.Busy, c.FlushSeconds, c.WriteSeconds, c.ReadSeconds = busy/100, 1e-4, 1e-4, 1e-4
	}
	return c
}

// cpuWait simulates the jitter monitor and the kernel's counters.
func (d *Disk) cpuWait(began time.Time, from, to float64) *measure.CPUWait {
	m, first, last := d.Machine, math.Floor(from/sliceWidth), math.Floor(to/sliceWidth)
	w := &measure.CPUWait{
		Start: began.Add(time.Duration(first * sliceWidth * 1e9)).UTC(), Width: sliceWidth, Sources: []string{"steal", "quota", "threads", "jitter"},
	}
	slices := make([]measure.CPUWaitSlice, int(last-first)+1)
	for i := range slices {
		_, steal, quota := m.contention((first + float64(i) + 0.5) * sliceWidth)
		if m.HiddenSteal {
			steal = 0
		}
		slices[i] = measure.CPUWaitSlice{Index: i, Steal: steal * sliceWidth, Throttled: quota * sliceWidth}
	}
	for t := first * sliceWidth; t < (last+1)*sliceWidth; {
		due := t + monitorInterval
		t = m.Ready(due, 3)
		addDelay(slices, first*sliceWidth, due, t)
	}
	for _, s := range slices {
		if i := int(first) + s.Index; i < len(d.runDelay) {
			s.RunQueueDelay = d.runDelay[i]
		}
		s.DeviceLatency = d.requestLatency((first + float64(s.Index)) * sliceWidth)
		if max(s.Delay, s.Steal, s.Throttled, s.RunQueueDelay, s.DeviceLatency) >= 1e-3 {
			w.Slices = append(w.Slices, s)
		}
	}
	return w
}

// addDelay distributes a wakeup delay over the slices that it overlaps.
func addDelay(slices []measure.CPUWaitSlice, start, due, woken float64) {
	const idleDelay = 0.5e-3
	if woken-due < idleDelay {
		return
	}
	for begin := due; begin < woken; {
		i := int((begin - start) / sliceWidth)
		if i >= len(slices) {
			return
		}
		end := min(woken, start+float64(i+1)*sliceWidth)
		if end <= begin { // floating-point rounding
			end = begin + 1e-9
		}
		slices[i].Delay += end - begin
		slices[i].MaxDelay = max(slices[i].MaxDelay, woken-due)
		begin = end
	}
}
