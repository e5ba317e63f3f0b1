package measure

import (
	"slices"
	"sync"
	"time"
)

// jitterMonitor sleeps in a loop and records how late it wakes up. Once per slice it also samples
// the kernel's counters. It is safe for concurrent use.
type jitterMonitor struct {
	source         machine
	volumeCPU      *volumeCPU // nil if there are no volumes
	softwareDevice bool       // a device is implemented in software
	start          time.Time
	width          time.Duration

	mu      sync.Mutex
	slices  []CPUWaitSlice // ascending by index
	sources []string       // see CPUWait.Sources
	last    waitCounters
	// ended is the last slice whose counters were read.
	ended    CPUWaitSlice
	maxPause time.Duration // of this process
}

// waitCounters are cumulative times in seconds. A negative value is unavailable.
type waitCounters struct {
	at           time.Time
	own          float64 // CPU time of this process
	steal, quota float64
	busy, served float64            // CPU time of all tasks, and of the volumes' servers
	threads      map[string]float64 // run-queue delay by thread ID; nil if unavailable
	devices      []*deviceCounters
}

const (
	// monitorInterval is how long the monitor sleeps at a time.
	monitorInterval = 5 * time.Millisecond
	// idleDelay is the max wakeup delay on an idle machine.
	idleDelay = 500 * time.Microsecond
	// minPause is the shortest pause that is reported. nats-server warns of a stall from 2 s on.
	minPause = 2 * time.Second
)

func newJitterMonitor(source machine, start time.Time) *jitterMonitor {
	s := &jitterMonitor{source: source, start: start, width: time.Duration(sliceWidth)}
	s.last = source.readWaits()
	if s.last.steal >= 0 {
		s.sources = append(s.sources, "steal")
	}
	if s.last.quota >= 0 {
		s.sources = append(s.sources, "quota")
	}
	if s.last.threads != nil {
		s.sources = append(s.sources, "threads")
	}
	if len(s.sources) > 0 { // without kernel counters, a delay could be this process's own fault
		s.sources = append(s.sources, "jitter")
	}
	return s
}

// indexOf returns the index of the slice that contains a time.
func (s *jitterMonitor) indexOf(at time.Time) int { return int(at.Sub(s.start) / s.width) }

// run samples until stop is closed.
func (s *jitterMonitor) run(stop <-chan struct{}) {
	current := s.indexOf(time.Now())
	for {
		select {
		case <-stop:
			return
		default:
		}
		due := time.Now().Add(monitorInterval)
		nanosleep(monitorInterval)
		woken := time.Now()
		s.addDelay(due, woken)
		if index := s.indexOf(woken); index != current {
			s.sampleCounters(current)
			current = index
		}
	}
}

// addDelay distributes a wakeup delay over the slices that it overlaps.
func (s *jitterMonitor) addDelay(due, woken time.Time) {
	took := woken.Sub(due)
	if took < idleDelay {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for begin := due; begin.Before(woken); {
		index := s.indexOf(begin)
		end := s.start.Add(time.Duration(index+1) * s.width)
		if woken.Before(end) {
			end = woken
		}
		slice := s.slice(index)
		slice.Delay += end.Sub(begin).Seconds()
		slice.MaxDelay = max(slice.MaxDelay, took.Seconds())
		begin = end
	}
}

// sampleCounters adds the growth of the kernel's counters since the last call to a slice. If the
// monitor itself was delayed, the rates also apply to the later slices.
func (s *jitterMonitor) sampleCounters(index int) {
	now := s.source.readWaits()
	now.served = s.volumeCPU.seconds()
	s.mu.Lock()
	defer s.mu.Unlock()
	slice := s.slice(index)
	slice.Steal += increase(s.last.steal, now.steal)
	slice.Throttled += increase(s.last.quota, now.quota)
	slice.RunQueueDelay = max(slice.RunQueueDelay, s.maxRunQueueDelay(now))
	s.maxPause = s.maxPauseUntil(now)
	volume := ratio(increase(s.last.served, now.served), increase(s.last.busy, now.busy))
	request := maxRequestLatency(s.last.devices, now.devices, s.ended.DeviceLatency+s.width.Seconds())
	for i := len(s.slices) - 1; i >= 0 && s.slices[i].Index >= index; i-- { // a delay may span several
		s.slices[i].VolumeShare, s.slices[i].DeviceLatency = volume, request
	}
	s.last, s.ended = now, *slice
	s.trim()
}

// maxRunQueueDelay returns the largest run-queue delay of a thread since the last sample, in
// seconds.
func (s *jitterMonitor) maxRunQueueDelay(now waitCounters) (longest float64) {
	for thread, waited := range now.threads {
		if before, known := s.last.threads[thread]; known {
			longest = max(longest, increase(before, waited))
		}
	}
	return longest
}

// maxPauseUntil returns the longest pause up to a sample. A pause is a long gap between samples
// during most of which the process neither ran nor waited for a CPU. A wait during the previous
// sample may have been counted in the previous slice.
func (s *jitterMonitor) maxPauseUntil(now waitCounters) time.Duration {
	gap := now.at.Sub(s.last.at)
	if gap < minPause || now.threads == nil || s.last.threads == nil || increase(s.last.own, now.own)+s.maxRunQueueDelay(now)+s.ended.RunQueueDelay > gap.Seconds()/2 {
		return s.maxPause
	}
	return max(s.maxPause, gap)
}

// LongestPause returns the longest time for which this process was suspended since
// StartJitterMonitor, as in a paused container or virtual machine. Operations took that long
// whatever the volume did. It returns 0 if no pause reached 2 s, or if pauses are not observable.
func LongestPause() time.Duration {
	s := activeMonitor.Load()
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.last.at) < minPause {
		return s.maxPause
	}
	return s.maxPauseUntil(s.source.readWaits()) // the monitor has not woken up yet
}

// estimateCurrent fills in the unsampled counters of the current slice from the previous one.
// Otherwise the end of each round would appear free of contention.
func (s *jitterMonitor) estimateCurrent(current CPUWaitSlice) CPUWaitSlice {
	estimate := s.ended
	estimate.Index, estimate.Delay, estimate.MaxDelay = current.Index, current.Delay, current.MaxDelay
	return estimate
}

// maxRequestLatency returns the highest mean request latency of any device between two samples. A
// device that had requests in flight at both and completed none counts as stallSeconds.
func maxRequestLatency(before, now []*deviceCounters, stallSeconds float64) (longest float64) {
	for i := range min(len(before), len(now)) {
		if d := deviceBetween("", before[i], now[i], 0); d == nil {
			continue
		} else if d.Reads+d.Writes+d.Flushes == 0 && before[i].inFlight > 0 && now[i].inFlight > 0 {
			longest = max(longest, stallSeconds)
		} else {
			longest = max(longest, d.ReadSeconds, d.WriteSeconds, d.FlushSeconds)
		}
	}
	return longest
}

// increase returns the growth of a counter, or 0 if it is unavailable or was reset.
func increase(before, now float64) float64 {
	if before < 0 || now < before {
		return 0
	}
	return now - before
}

// slice returns the slice with the given index, creating it if needed.
func (s *jitterMonitor) slice(index int) *CPUWaitSlice {
	at, found := slices.BinarySearchFunc(s.slices, index, func(s CPUWaitSlice, index int) int { return s.Index - index })
	if !found {
		s.slices = slices.Insert(s.slices, at, CPUWaitSlice{Index: index})
	}
	return &s.slices[at]
}

// trim drops the older half of the slices when there are too many.
func (s *jitterMonitor) trim() {
	if len(s.slices) >= maxMonitorSlices {
		s.slices = slices.Delete(s.slices, 0, maxMonitorSlices/2)
	}
}
