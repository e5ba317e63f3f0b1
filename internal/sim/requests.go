package sim

import (
	"slices"
	"sort"
)

// request is one that the device was given, with when it began and ended.
type request struct{ begin, end float64 }

// note keeps a request for whoever asks what the device did. Only a machine shows that.
func (d *Disk) note(begin, end float64) {
	if d.Machine == nil {
		return
	}
	at := len(d.requests)
	for at > 0 && d.requests[at-1].end > end {
		at--
	}
	d.requests = slices.Insert(d.requests, at, request{begin, end})
}

// ended is how many requests had ended at a moment.
func (d *Disk) ended(t float64) int {
	return sort.Search(len(d.requests), func(i int) bool { return d.requests[i].end > t })
}

// asked says whether one is under way.
func (d *Disk) asked(t float64) bool {
	return slices.ContainsFunc(d.requests[d.ended(t):], func(r request) bool { return r.begin < t })
}

// Completed is how many requests the kernel counts at a moment, as measure.Completions does.
func (d *Disk) Completed(t float64) (requests uint64, more bool) {
	if !d.Machine.Shown.Device {
		return 0, false
	}
	const before = 1000 // since the machine began
	return uint64(before + d.ended(t)), !d.Volume.Above && d.asked(t)
}

// requestIn is measure.CPUWaitSlice.Request of the slice that begins at a moment.
func (d *Disk) requestIn(t float64) float64 {
	if !d.Machine.Shown.Device || d.Volume.Above {
		return 0
	}
	first, last := d.ended(t), d.ended(t+slice)
	if first == last {
		if !d.asked(t + slice) {
			return 0
		}
		since := d.requests[last].begin
		if last > 0 {
			since = max(since, d.requests[last-1].end)
		}
		return t + slice - since
	}
	took := 0.0
	for _, r := range d.requests[first:last] {
		took += r.end - r.begin
	}
	return took * flushShare / float64(last-first)
}
