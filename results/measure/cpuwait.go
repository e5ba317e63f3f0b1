package measure

import (
	"iter"
	"slices"
	"sync/atomic"
	"time"
)

// CPUWait is the time that this machine withheld from the threads of a round, by
// slices of its clock time: so a slow operation can be held against what was withheld
// at the same moment. Where nothing could be observed it is nil.
type CPUWait struct {
	Start time.Time `json:"start"`
	Width float64   `json:"slice_width_seconds"`
	// Slices are those in which something was withheld or the device's requests took a millisecond, in order of time.
	Slices []CPUWaitSlice `json:"slices,omitempty"`
	// Seen is what was observed: some of steal, quota, threads, sentinel.
	Seen []string `json:"observed"`
	// Served says that a program on this machine does the work of the volume's device (a loop device,
	// dm-crypt, FUSE): its requests are slow, too, while that program waits for a CPU.
	Served bool `json:"device_served_here,omitempty"`
	// Single is the longest delay of a thread that only sleeps in all of the run, in seconds: what a machine
	// does to a thread once in some seconds, a round need not show. 0 where only the round counts.
	Single float64 `json:"-"`
}

// CPUWaitSlice is one slice, in seconds. What was withheld in several ways at the same
// moment stands in each of them, so the ways must not be added up.
type CPUWaitSlice struct {
	Index int `json:"index"` // it starts at Start + Index × Width
	// Steal is what the hypervisor took, a CPU.
	Steal float64 `json:"steal_seconds,omitempty"`
	// Quota is how long a cgroup's CPU quota held its tasks back.
	Quota float64 `json:"quota_seconds,omitempty"`
	// Threads is how long that thread of the process which waited most could run and
	// did not (schedstat).
	Threads float64 `json:"threads_seconds,omitempty"`
	// Late is how late a thread that only sleeps was woken, added up; Latest is the
	// longest of these delays.
	Late   float64 `json:"late_seconds,omitempty"`
	Latest float64 `json:"latest_seconds,omitempty"`
	// Volume is the share (0 to 1) of all CPU time used in the slice that the volume's own
	// servers used.
	Volume float64 `json:"volume_ratio,omitempty"`
	// Request is how long the volume's device took for a request, on average of the slowest kind. Where
	// some were in flight and none ended, it is how long that had been so.
	Request float64 `json:"device_request_seconds,omitempty"`
}

const (
	// maxWithheld bounds the memory of a process that runs for long: an hour of
	// slices. Older ones are dropped.
	maxWithheld = 36000
	// leastWithheld is what is told: less happens in any slice of any machine.
	leastWithheld = 1e-3
	// singleDelays is how many times the longest delay of a thread an operation can lose: the recorded
	// runs get no wrong verdict with 3 to 10 (docs/statistics.md).
	singleDelays = 4
	// leastRequests are those of a durable operation, one after the other: a write and a flush.
	leastRequests = 2
)

// theSentinel is the one of this process; nil until StartJitterMonitor.
var theSentinel atomic.Pointer[jitterMonitor]

// StartJitterMonitor begins to watch what is withheld from this process, what the servers of its
// volumes use, and how long the volumes' devices take, for all contexts that are sampled from now on.
// It returns a function that ends it. It costs about 3 % of a CPU. A second call
// while one watches does nothing.
func StartJitterMonitor(of Servers, devices []string) (stop func()) {
	source := thisMachine()
	source.devices = devices
	s := newJitterMonitor(source, time.Now())
	s.serving, s.served = newServing(of), len(of.Processes) > 0 || source.software()
	if !theSentinel.CompareAndSwap(nil, s) {
		return func() {}
	}
	stopped := make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		s.watch(stopped)
	}()
	return func() {
		close(stopped)
		<-done
		theSentinel.Store(nil)
	}
}

// withheldBetween cuts what was withheld between two moments out of what the sentinel
// saw; nil without one, and where nothing can be observed.
func withheldBetween(from, to time.Time) *CPUWait {
	s := theSentinel.Load()
	if s == nil {
		return nil
	}
	return s.between(from, to)
}

func (s *jitterMonitor) between(from, to time.Time) *CPUWait {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.seen) == 0 {
		return nil
	}
	first, last := max(0, s.indexOf(from)), s.indexOf(to)
	w := &CPUWait{
		Start: s.start.Add(time.Duration(first) * s.width).UTC(), Width: s.width.Seconds(), Seen: slices.Clone(s.seen), Served: s.served,
	}
	s.slice(last) // there may have been no delay in it yet
	for _, one := range s.slices {
		if one.Index == last && last == s.ended.Index+1 {
			one = s.underWay(one)
		}
		if one.Index >= first && one.Index <= last && max(one.most(), one.Request) >= leastWithheld {
			one.Index -= first
			w.Slices = append(w.Slices, one)
		}
	}
	return w
}

// most is the longest that was withheld in one of the ways. While a thread waits for a CPU
// everybody who runs keeps it waiting, the volume's own servers as well: their share is none
// of the machine's.
func (s CPUWaitSlice) most() float64 {
	return max(s.Steal, s.Quota, max(s.Threads, s.Late)*(1-s.Volume))
}

// Between returns how many seconds were withheld between two moments in seconds after
// start, in each slice in the way that took most, and in how many slices. A slice that the
// span meets in part counts whole: nobody knows when in it the time was withheld.
func (w *CPUWait) Between(start time.Time, from, to float64) (seconds float64, slices int) {
	return w.sum(start, from, to, CPUWaitSlice.most)
}

// often says whether a tenth of the time or more was withheld, up to the last slice in which
// something was. Where nobody could observe it, it may have been.
func (w *CPUWait) often() bool {
	if w == nil {
		return true
	}
	held, until := 0.0, 0
	for _, s := range w.Slices {
		if s.most() >= leastWithheld {
			held, until = held+min(w.Width, s.most()), s.Index+1
		}
	}
	return until > 0 && held >= waitsOften*w.Width*float64(until)
}

// lost is how long an operation that was under way between two moments waited for a CPU, in seconds:
// as a thread that only sleeps did at the same time, and at most. One that sleeps on the disk needs a
// CPU only a few times, so it can lose singleDelays times the longest single delay, and not what
// all threads waited together. What the hypervisor took and a quota held back met it in any case. A slice in
// which the device's own requests alone take up the bound, in seconds, only the hypervisor explains: it delays their ends, too.
func (w *CPUWait) lost(start time.Time, from, to, bound float64) (likely, most float64) {
	taken, late, waited, longest := 0.0, 0.0, 0.0, w.Longest()
	for s := range w.during(start, from, to) {
		if w.deviceAlone(s, bound) {
			taken += min(w.Width, s.Steal)
			continue
		}
		taken += min(w.Width, max(s.Steal, s.Quota))
		late += min(w.Width, s.Late*(1-s.Volume))
		waited += min(w.Width, s.most())
	}
	return max(taken, min(late, singleDelays*longest)), max(taken, min(waited, singleDelays*longest))
}

// deviceAlone says whether the requests of a device that needs no CPU took up a bound in seconds in a slice.
func (w *CPUWait) deviceAlone(s CPUWaitSlice, bound float64) bool {
	return !w.Served && s.Request > 0 && leastRequests*s.Request >= bound
}

// backlog is how long an operation that is due at a moment waits for earlier ones that lacked a CPU, in seconds. A queue
// grows by what is withheld, and shrinks by the rest of the time: that is so where the volume is half used.
func (w *CPUWait) backlog(start time.Time, at, bound float64) (seconds float64) {
	next, offset := 0, start.Sub(w.Start).Seconds()
	for s := range w.during(start, 0, at-w.Width) { // lost has the slices from then on
		held := min(w.Width, s.most())
		if w.deviceAlone(s, bound) {
			held = min(w.Width, s.Steal)
		}
		seconds = max(0, seconds-float64(s.Index-next)*w.Width)
		seconds, next = max(0, seconds+held-(w.Width-held)), s.Index+1
	}
	calm := max(0, at-w.Width+offset-float64(next)*w.Width)
	return min(max(0, seconds-calm), singleDelays*w.Longest())
}

// Longest is the longest delay of a thread that only sleeps, in seconds.
func (w *CPUWait) Longest() (longest float64) {
	if w == nil {
		return 0
	}
	longest = w.Single
	for _, s := range w.Slices {
		longest = max(longest, s.Latest*(1-s.Volume))
	}
	return longest
}

// slow says whether the volume's device itself took long for its requests, against a bound in seconds.
func (s CPUWaitSlice) slow(bound float64) bool {
	return s.Request > 0 && s.Request >= disturbing*bound
}

// sum adds up a figure of the slices that a span meets, which is at most their width, and
// counts them.
func (w *CPUWait) sum(start time.Time, from, to float64, figure func(CPUWaitSlice) float64) (seconds float64, slices int) {
	for s := range w.during(start, from, to) {
		seconds += min(w.Width, figure(s))
		slices++
	}
	return seconds, slices
}

// during are the slices that a span meets, in seconds after start.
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

// any says whether something is known to have been withheld.
func (w *CPUWait) any() bool {
	return w != nil && slices.ContainsFunc(w.Slices, func(s CPUWaitSlice) bool { return s.most() >= leastWithheld })
}

// DeviceLatenciesDuring returns how long the device's requests took in each slice of a round in which an operation ended
// that took over bound seconds: the most of the time in which it was under way, and 0 where that was not noted.
func (r Round) DeviceLatenciesDuring(bound float64) (seconds []float64) {
	if r.Distribution == nil {
		return nil
	}
	for _, s := range r.Distribution.Slices() {
		if s.Max <= bound {
			continue
		}
		longest := 0.0
		for beside := range r.Context.CPUWait.during(r.Start, s.Start-s.Max, s.Start+s.Width) {
			longest = max(longest, beside.Request)
		}
		seconds = append(seconds, longest)
	}
	return seconds
}
