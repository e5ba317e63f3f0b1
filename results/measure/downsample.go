package measure

import (
	"math"
	"time"
)

// downsampleBits gives a downsampled histogram 32 buckets per octave, a resolution of 3%.
const downsampleBits = 5

// Downsample shrinks the measurements of a long run. Latency and CPU wait slices become at least
// width long, and latencies are rounded up by at most 3%. Count, min, max and mean stay exact.
func Downsample(all []Measurement, width time.Duration) {
	for _, m := range all {
		for i := range m.Rounds {
			r := &m.Rounds[i]
			if r.Distribution != nil {
				r.Distribution.downsample(int64(width))
			}
			if r.Context.CPUWait != nil {
				r.Context.CPUWait = r.Context.CPUWait.downsample(width.Seconds())
			}
		}
	}
}

// downsample widens the slices to at least width nanoseconds, and coarsens the histogram.
func (d *Distribution) downsample(width int64) {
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
	first := int64(1) // the minimum is already recorded, exactly
	for value, count := range d.hist.ForEachBucket {
		end := logLinearFloor(logLinear(value, downsampleBits)+1, downsampleBits) - 1
		if count > first {
			_ = coarse.RecordValues(min(max(end, d.min), d.max), count-first)
		}
		first = 0
	}
	d.hist = coarse
}

// downsample returns w with slices of at least width seconds.
func (w *CPUWait) downsample(width float64) *CPUWait {
	n := int(math.Ceil(width/w.Width - 1e-9))
	if n <= 1 {
		return w
	}
	wide := &CPUWait{Start: w.Start, Width: w.Width * float64(n), Sources: w.Sources, SoftwareDevice: w.SoftwareDevice}
	for _, s := range w.Slices {
		s.Index /= n
		last := len(wide.Slices) - 1
		if last < 0 || wide.Slices[last].Index != s.Index {
			wide.Slices = append(wide.Slices, s)
			continue
		}
		into := &wide.Slices[last]
		if delay := into.Delay + s.Delay; delay > 0 { // preserves Delay × (1 - VolumeShare)
			into.VolumeShare = (into.VolumeShare*into.Delay + s.VolumeShare*s.Delay) / delay
		}
		into.Steal, into.Throttled, into.RunQueueDelay, into.Delay = into.Steal+s.Steal, into.Throttled+s.Throttled, into.RunQueueDelay+s.RunQueueDelay, into.Delay+s.Delay
		into.MaxDelay, into.DeviceLatency = max(into.MaxDelay, s.MaxDelay), max(into.DeviceLatency, s.DeviceLatency)
	}
	return wide
}
