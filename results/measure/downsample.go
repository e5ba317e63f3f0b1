package measure

import "time"

// downsampleBits gives a downsampled histogram 32 buckets per octave, a resolution of 3%.
const downsampleBits = 5

// Downsample shrinks the rounds of a long run. Time slices become at least width long, and latencies
// are rounded up by at most 3%. Count, min, max and mean stay exact.
func (rounds Rounds) Downsample(width time.Duration) {
	for _, r := range rounds {
		for _, m := range r.Measurements {
			if m.Latency != nil {
				m.Latency.downsample(int64(width))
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
