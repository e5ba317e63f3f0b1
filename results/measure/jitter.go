package measure

import (
	"slices"
	"sync"
	"time"
)

// jitterMonitor is a thread that sleeps and notes how late it is woken, and once a slice
// what the kernel says was withheld. What it notes may be read at any time.
type jitterMonitor struct {
	source  machine
	serving *serving // the round's volumes; nil for none
	served  bool     // a program here does the work of their devices
	start   time.Time
	width   time.Duration

	mu     sync.Mutex
	slices []CPUWaitSlice // ascending by index
	seen   []string
	last   withheldCounters
	// ended is the last slice whose counters were read.
	ended CPUWaitSlice
	stood time.Duration // the longest stop of this process
}

// withheldCounters are seconds since boot or since a thread began; a negative one
// cannot be read here.
type withheldCounters struct {
	at           time.Time
	own          float64 // that this process computed
	steal, quota float64
	busy, served float64            // of all CPUs together; served by the volumes' servers
	threads      map[string]float64 // by the thread's number; nil where it cannot be read
	devices      []*deviceCounters
}

const (
	// napping is how long the sentinel sleeps at a time.
	napping = 5 * time.Millisecond
	// punctual is how late it is woken on an idle machine, at most.
	punctual = 500 * time.Microsecond
	// leastStop is the shortest one that is told: from then on nats-server warns of a stall.
	leastStop = 2 * time.Second
)

func newJitterMonitor(source machine, start time.Time) *jitterMonitor {
	s := &jitterMonitor{source: source, start: start, width: time.Duration(sliceWidth)}
	s.last = source.withheld()
	if s.last.steal >= 0 {
		s.seen = append(s.seen, "steal")
	}
	if s.last.quota >= 0 {
		s.seen = append(s.seen, "quota")
	}
	if s.last.threads != nil {
		s.seen = append(s.seen, "threads")
	}
	if len(s.seen) > 0 { // else nothing tells the machine's delays from the program's own
		s.seen = append(s.seen, "sentinel")
	}
	return s
}

func (s *jitterMonitor) indexOf(at time.Time) int { return int(at.Sub(s.start) / s.width) }

// watch sleeps and notes until stop is closed.
func (s *jitterMonitor) watch(stop <-chan struct{}) {
	current := s.indexOf(time.Now())
	for {
		select {
		case <-stop:
			return
		default:
		}
		due := time.Now().Add(napping)
		nap(napping)
		woken := time.Now()
		s.late(due, woken)
		if index := s.indexOf(woken); index != current {
			s.read(current)
			current = index
		}
	}
}

// late adds a delay to the slices that it lies in.
func (s *jitterMonitor) late(due, woken time.Time) {
	took := woken.Sub(due)
	if took < punctual {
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
		one := s.slice(index)
		one.Late += end.Sub(begin).Seconds()
		one.Latest = max(one.Latest, took.Seconds())
		begin = end
	}
}

// read adds what the kernel's counters grew by since the last call to a slice. A delay
// of the sentinel may lie between: then it was withheld in the slices of that delay.
func (s *jitterMonitor) read(index int) {
	now := s.source.withheld()
	now.served = s.serving.seconds()
	s.mu.Lock()
	defer s.mu.Unlock()
	one := s.slice(index)
	one.Steal += grown(s.last.steal, now.steal)
	one.Quota += grown(s.last.quota, now.quota)
	one.Threads = max(one.Threads, s.waited(now))
	s.stood = s.stopped(now)
	volume := ratio(grown(s.last.served, now.served), grown(s.last.busy, now.busy))
	request := slowest(s.last.devices, now.devices, s.ended.Request+s.width.Seconds())
	for i := len(s.slices) - 1; i >= 0 && s.slices[i].Index >= index; i-- { // a delay may reach over several
		s.slices[i].Volume, s.slices[i].Request = volume, request
	}
	s.last, s.ended = now, *one
	s.forget()
}

// waited is how long that thread which waited most could run and did not since the last reading, in seconds.
func (s *jitterMonitor) waited(now withheldCounters) (most float64) {
	for thread, waited := range now.threads {
		if before, known := s.last.threads[thread]; known {
			most = max(most, grown(before, waited))
		}
	}
	return most
}

// stopped is the longest stop up to a reading: a long time since the one before, in most of which the process neither
// computed nor waited for a CPU. A wait in the middle of a reading may be counted in the slice before.
func (s *jitterMonitor) stopped(now withheldCounters) time.Duration {
	gap := now.at.Sub(s.last.at)
	if gap < leastStop || now.threads == nil || s.last.threads == nil || grown(s.last.own, now.own)+s.waited(now)+s.ended.Threads > gap.Seconds()/2 {
		return s.stood
	}
	return max(s.stood, gap)
}

// LongestPause is the longest time for which this process was stopped since StartJitterMonitor, as in a container or a virtual machine
// that was paused; 0 where it was not for 2 s, or nobody can tell. Operations took that long whatever the volume did.
func LongestPause() time.Duration {
	s := theSentinel.Load()
	if s == nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.last.at) < leastStop {
		return s.stood
	}
	return s.stopped(s.source.withheld()) // the sentinel has not run again yet
}

// underWay is a slice that has not ended, so that its counters are not read yet: they are taken to be as in the one
// before. Else the end of each round would look like a quiet moment, in which only the volume can be slow.
func (s *jitterMonitor) underWay(one CPUWaitSlice) CPUWaitSlice {
	going := s.ended
	going.Index, going.Late, going.Latest = one.Index, one.Late, one.Latest
	return going
}

// slowest is how long the slowest device took for a request between two readings, on average; one
// that had some in flight at both and ended none has been at it for standing seconds.
func slowest(before, now []*deviceCounters, standing float64) (longest float64) {
	for i := range min(len(before), len(now)) {
		if d := deviceBetween("", before[i], now[i], 0); d == nil {
			continue
		} else if d.Reads+d.Writes+d.Flushes == 0 && before[i].inFlight > 0 && now[i].inFlight > 0 {
			longest = max(longest, standing)
		} else {
			longest = max(longest, d.ReadSeconds, d.WriteSeconds, d.FlushSeconds)
		}
	}
	return longest
}

// grown is how much a counter grew; 0 of one that cannot be read or was reset.
func grown(before, now float64) float64 {
	if before < 0 || now < before {
		return 0
	}
	return now - before
}

// slice is the one with an index, which is made where there is none.
func (s *jitterMonitor) slice(index int) *CPUWaitSlice {
	at, found := slices.BinarySearchFunc(s.slices, index, func(one CPUWaitSlice, index int) int { return one.Index - index })
	if !found {
		s.slices = slices.Insert(s.slices, at, CPUWaitSlice{Index: index})
	}
	return &s.slices[at]
}

// forget drops the older half of the slices when there are too many.
func (s *jitterMonitor) forget() {
	if len(s.slices) >= maxWithheld {
		s.slices = slices.Delete(s.slices, 0, maxWithheld/2)
	}
}
