package measure

import (
	"iter"
	"slices"
	"sync/atomic"
	"time"
)

// CPUWait records, in time slices, how long the threads of a round waited for a CPU, so that slow
// operations can be correlated with CPU contention. It is nil if that was not observable.
type CPUWait struct {
	Start time.Time `json:"start"`
	Width float64   `json:"slice_width_seconds"`
	// Slices are those with at least 1 ms of CPU wait or device latency, in time order.
	Slices []CPUWaitSlice `json:"slices,omitempty"`
	// Sources lists the available sources: steal, quota, threads and jitter (the jitter monitor).
	Sources []string `json:"sources"`
	// SoftwareDevice reports whether the volume's device is implemented in software on this machine (loop
	// device, dm-crypt, FUSE), so that CPU contention slows its requests too.
	SoftwareDevice bool `json:"software_device,omitempty"`
	// RunMaxDelay is the jitter monitor's max delay over the whole run, in seconds. One round may be too
	// short to see a rare delay. It is 0 if only the round counts.
	RunMaxDelay float64 `json:"-"`
}

// CPUWaitSlice is one time slice, with times in seconds. The sources overlap, so they must not be
// added up.
type CPUWaitSlice struct {
	Index int `json:"index"` // it starts at Start + Index × Width
	// Steal is the steal time per CPU.
	Steal float64 `json:"steal_seconds,omitempty"`
	// Throttled is how long a cgroup's CPU quota throttled its tasks.
	Throttled float64 `json:"throttled_seconds,omitempty"`
	// RunQueueDelay is the largest run-queue delay of a thread of this process (schedstat).
	RunQueueDelay float64 `json:"run_queue_seconds,omitempty"`
	// Delay is the sum of the jitter monitor's wakeup delays, and MaxDelay the largest.
	Delay    float64 `json:"delay_seconds,omitempty"`
	MaxDelay float64 `json:"max_delay_seconds,omitempty"`
	// VolumeShare is the share (0 to 1) of the used CPU time that went to serving the volume.
	VolumeShare float64 `json:"volume_ratio,omitempty"`
	// DeviceLatency is the device's mean latency for the slowest kind of request. If requests were in
	// flight and none completed, it is the duration of that stall so far.
	DeviceLatency float64 `json:"device_latency_seconds,omitempty"`
}

const (
	// maxMonitorSlices bounds the monitor's memory to an hour of slices.
	maxMonitorSlices = 36000
	// minCPUWait is the smallest wait that is recorded, in seconds. Any machine has less in every
	// slice.
	minCPUWait = 1e-3
	// maxDelaysPerOp is how many times the monitor's max delay one operation can lose. Values from
	// 3 to 10 give no wrong verdict on the recorded runs.
	maxDelaysPerOp = 4
	// requestsPerCommit is the minimum for a durable operation: a write, then a flush.
	requestsPerCommit = 2
)

// activeMonitor is nil unless StartJitterMonitor is in effect.
var activeMonitor atomic.Pointer[jitterMonitor]

// StartJitterMonitor starts recording this process's CPU waits, the CPU time of the volumes'
// servers and the latency of their devices, for all contexts sampled until stop is called. It costs
// about 3% of a CPU. A second call while it runs does nothing.
func StartJitterMonitor(servers VolumeServers, devices []string) (stop func()) {
	source := localMachine()
	source.devices = devices
	s := newJitterMonitor(source, time.Now())
	s.volumeCPU, s.softwareDevice = newVolumeCPU(servers), len(servers.Processes) > 0 || source.hasSoftwareDevice()
	if !activeMonitor.CompareAndSwap(nil, s) {
		return func() {}
	}
	stopped := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.run(stopped)
	}()
	return func() {
		close(stopped)
		<-done
		activeMonitor.Store(nil)
	}
}

// cpuWaitBetween returns the CPU waits in an interval, or nil if no monitor runs or nothing is
// observable.
func cpuWaitBetween(from, to time.Time) *CPUWait {
	s := activeMonitor.Load()
	if s == nil {
		return nil
	}
	return s.between(from, to)
}

// between returns the CPU waits recorded in an interval, or nil if no source is available.
func (s *jitterMonitor) between(from, to time.Time) *CPUWait {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sources) == 0 {
		return nil
	}
	first, last := max(0, s.indexOf(from)), s.indexOf(to)
	w := &CPUWait{
		Start: s.start.Add(time.Duration(first) * s.width).UTC(), Width: s.width.Seconds(), Sources: slices.Clone(s.sources), SoftwareDevice: s.softwareDevice,
	}
	s.slice(last) // create it if it had no delay yet
	for _, slice := range s.slices {
		if slice.Index == last && last == s.ended.Index+1 {
			slice = s.estimateCurrent(slice)
		}
		if slice.Index >= first && slice.Index <= last && max(slice.wait(), slice.DeviceLatency) >= minCPUWait {
			slice.Index -= first
			w.Slices = append(w.Slices, slice)
		}
	}
	return w
}

// wait returns the largest wait of any source. The share of a run-queue delay that the volume's own
// servers caused is not contention, and is left out.
func (s CPUWaitSlice) wait() float64 {
	return max(s.Steal, s.Throttled, max(s.RunQueueDelay, s.Delay)*(1-s.VolumeShare))
}

// frequent reports whether the waits took at least frequentWaitShare of the time up to the last
// one. It is true if they were not observed.
func (w *CPUWait) frequent() bool {
	if w == nil {
		return true
	}
	total, until := 0.0, 0
	for _, s := range w.Slices {
		if s.wait() >= minCPUWait {
			total, until = total+min(w.Width, s.wait()), s.Index+1
		}
	}
	return until > 0 && total >= frequentWaitShare*w.Width*float64(until)
}

// estimateWait estimates how long an operation in flight during an interval waited for a CPU, in seconds:
// as long as the jitter monitor did (likely), and at most (upper).
//
// An operation that sleeps on the disk needs a CPU only a few times, so it can lose maxDelaysPerOp
// times the max delay, not the sum of all waits. Steal and throttling always affect it. In a slice
// where the device alone exceeds the threshold only steal counts, since it also delays the device's
// completions.
func (w *CPUWait) estimateWait(start time.Time, from, to, threshold float64) (likely, upper float64) {
	forced, delay, waited, maxDelay := 0.0, 0.0, 0.0, w.MaxDelay()
	for s := range w.during(start, from, to) {
		if w.deviceBound(s, threshold) {
			forced += min(w.Width, s.Steal)
			continue
		}
		forced += min(w.Width, max(s.Steal, s.Throttled))
		delay += min(w.Width, s.Delay*(1-s.VolumeShare))
		waited += min(w.Width, s.wait())
	}
	return max(forced, min(delay, maxDelaysPerOp*maxDelay)), max(forced, min(waited, maxDelaysPerOp*maxDelay))
}

// deviceBound reports whether a hardware device's requests alone took threshold seconds in a slice.
func (w *CPUWait) deviceBound(s CPUWaitSlice, threshold float64) bool {
	return !w.SoftwareDevice && s.DeviceLatency > 0 && requestsPerCommit*s.DeviceLatency >= threshold
}

// backlog estimates how long an operation due at a given time queues behind earlier ones that
// waited for a CPU, in seconds. The queue grows by the CPU wait and drains for the rest of the
// time, which assumes 50% utilization.
func (w *CPUWait) backlog(start time.Time, at, threshold float64) (seconds float64) {
	next, offset := 0, start.Sub(w.Start).Seconds()
	for s := range w.during(start, 0, at-w.Width) { // estimateWait covers the later slices
		wait := min(w.Width, s.wait())
		if w.deviceBound(s, threshold) {
			wait = min(w.Width, s.Steal)
		}
		seconds = max(0, seconds-float64(s.Index-next)*w.Width)
		seconds, next = max(0, seconds+wait-(w.Width-wait)), s.Index+1
	}
	drained := max(0, at-w.Width+offset-float64(next)*w.Width)
	return min(max(0, seconds-drained), maxDelaysPerOp*w.MaxDelay())
}

// MaxDelay returns the jitter monitor's max delay in seconds.
func (w *CPUWait) MaxDelay() (longest float64) {
	if w == nil {
		return 0
	}
	longest = w.RunMaxDelay
	for _, s := range w.Slices {
		longest = max(longest, s.MaxDelay*(1-s.VolumeShare))
	}
	return longest
}

// deviceSlow reports whether the device's latency was a significant share of threshold seconds.
func (s CPUWaitSlice) deviceSlow(threshold float64) bool {
	return s.DeviceLatency > 0 && s.DeviceLatency >= contentionShare*threshold
}

// sum adds up a value of the slices that overlap an interval, each capped at the slice width. A
// partly covered slice counts in full.
func (w *CPUWait) sum(start time.Time, from, to float64, value func(CPUWaitSlice) float64) (seconds float64) {
	for s := range w.during(start, from, to) {
		seconds += min(w.Width, value(s))
	}
	return seconds
}

// during yields the slices that overlap an interval, given in seconds after start.
func (w *CPUWait) during(start time.Time, from, to float64) iter.Seq[CPUWaitSlice] {
	return func(yield func(CPUWaitSlice) bool) {
		if w == nil {
			return
		}
		offset := start.Sub(w.Start).Seconds()
		for _, s := range w.Slices {
			if begin := float64(s.Index)*w.Width - offset; begin < to && begin+w.Width > from && !yield(s) {
				return
			}
		}
	}
}

// hasWaits reports whether any CPU wait was observed.
func (w *CPUWait) hasWaits() bool {
	return w != nil && slices.ContainsFunc(w.Slices, func(s CPUWaitSlice) bool { return s.wait() >= minCPUWait })
}

// DeviceLatenciesDuring returns a device latency for each slice of the round that has an operation
// slower than threshold seconds: the highest while that operation was in flight, or 0 if none was
// recorded.
func (r Round) DeviceLatenciesDuring(threshold float64) (seconds []float64) {
	if r.Distribution == nil {
		return nil
	}
	for _, s := range r.Distribution.Slices() {
		if s.Max <= threshold {
			continue
		}
		highest := 0.0
		for w := range r.Context.CPUWait.during(r.Start, s.Start-s.Max, s.Start+s.Width) {
			highest = max(highest, w.DeviceLatency)
		}
		seconds = append(seconds, highest)
	}
	return seconds
}
