package sim

import (
	"slices"
	"sort"
)

// request is the lifetime of a device request.
type request struct{ begin, end float64 }

// addRequest records a request for the device statistics, which only a Machine exposes.
func (d *Disk) addRequest(begin, end float64) {
	if d.Machine == nil {
		return
	}
	at := len(d.requests)
	for at > 0 && d.requests[at-1].end > end {
		at--
	}
	d.requests = slices.Insert(d.requests, at, request{begin, end})
}

// completedBy returns the number of requests completed at t.
func (d *Disk) completedBy(t float64) int {
	return sort.Search(len(d.requests), func(i int) bool { return d.requests[i].end > t })
}

// inFlight reports whether a request is in flight at t.
func (d *Disk) inFlight(t float64) bool {
	return slices.ContainsFunc(d.requests[d.completedBy(t):], func(r request) bool { return r.begin < t })
}

// Completed returns the number of device requests completed at t, and whether more are in flight.
// It simulates measure.Completions.
func (d *Disk) Completed(t float64) (requests uint64, more bool) {
	if !d.Machine.Exposed.Device {
		return 0, false
	}
	const before = 1000 // since boot
	return uint64(before + d.completedBy(t)), !d.Volume.AboveDevice && d.inFlight(t)
}

// requestLatency simulates measure.CPUWaitSlice.DeviceLatency for the slice that starts at t.
func (d *Disk) requestLatency(t float64) float64 {
	if !d.Machine.Exposed.Device || d.Volume.AboveDevice {
		return 0
	}
	first, last := d.completedBy(t), d.completedBy(t+sliceWidth)
	if first == last {
		if !d.inFlight(t + sliceWidth) {
			return 0
		}
		since := d.requests[last].begin
		if last > 0 {
			since = max(since, d.requests[last-1].end)
		}
		return t + sliceWidth - since
	}
	took := 0.0
	for _, r := range d.requests[first:last] {
		took += r.end - r.begin
	}
	return took * flushShare / float64(last-first)
}
