package measure

import (
	"math"
	"time"
)

// keptBits is how finely a coarsened distribution tells latencies: 32 buckets an octave, so
// to within 3 %.
const keptBits = 5

// Downsample makes measurements smaller for a run of hours: slices last at least width, also
// those of the time without CPU, and latencies are rounded up by at most 3 %. Counts, the
// shortest and the longest latency and the mean stay exact.
func Downsample(all []Measurement, width time.Duration) {
	for _, m := range all {
		for i := range m.Rounds {
			r := &m.Rounds[i]
			if r.Distribution != nil {
				r.Distribution.coarsen(int64(width))
			}
			if r.Context.CPUWait != nil {
				r.Context.CPUWait = r.Context.CPUWait.widened(width.Seconds())
			}
		}
	}
}

func (d *Distribution) coarsen(width int64) {
	if d.Count() == 0 {
		return
	}
	wide := d.width
	for wide < width {
		wide *= 2
	}
	d.slices, d.width = widen(d.slices, d.width, wide), wide
	coarse := newPacked() // in range, so that recording cannot fail
	_ = coarse.RecordValue(d.min)
	first := int64(1) // the shortest is told exactly, as the longest is
	for value, count := range d.hist.ForEachBucket {
		end := logLinearFloor(logLinear(value, keptBits)+1, keptBits) - 1
		if count > first {
			_ = coarse.RecordValues(min(max(end, d.min), d.max), count-first)
		}
		first = 0
	}
	d.hist = coarse
}

// widened are slices that last at least width seconds.
func (w *CPUWait) widened(width float64) *CPUWait {
	n := int(math.Ceil(width/w.Width - 1e-9))
	if n <= 1 {
		return w
	}
	wide := &CPUWait{Start: w.Start, Width: w.Width * float64(n), Seen: w.Seen, Served: w.Served}
	for _, s := range w.Slices {
		s.Index /= n
		last := len(wide.Slices) - 1
		if last < 0 || wide.Slices[last].Index != s.Index {
			wide.Slices = append(wide.Slices, s)
			continue
		}
		into := &wide.Slices[last]
		if late := into.Late + s.Late; late > 0 { // what counts is how late it was but for the volume's servers
			into.Volume = (into.Volume*into.Late + s.Volume*s.Late) / late
		}
		into.Steal, into.Quota, into.Threads, into.Late = into.Steal+s.Steal, into.Quota+s.Quota, into.Threads+s.Threads, into.Late+s.Late
		into.Latest, into.Request = max(into.Latest, s.Latest), max(into.Request, s.Request)
	}
	return wide
}
