package worker

import (
	"fmt"
	"time"
)

// LookEvery is how often a worker's waits are looked at. A wait seems shorter than it is by twice that at most.
const LookEvery = 100 * time.Millisecond

// waiting says since when each wait in the kernel has been seen.
type waiting map[string]time.Time

// look returns for how long the oldest wait of a process has been seen. Each begins anew when progress changes.
func (w *waiting) look(pid int, progress uint64) (longest time.Duration) {
	still, now := waiting{}, time.Now()
	for _, wait := range waits(pid) {
		wait = fmt.Sprint(wait, progress)
		if still[wait] = (*w)[wait]; still[wait].IsZero() {
			still[wait] = now
		}
		longest = max(longest, now.Sub(still[wait]))
	}
	*w = still
	return longest
}

// Standstill looks at the worker until stop, which is called once. That returns the longest time in which a thread of it waited for
// a volume without running once while progress stayed the same, and how long such a wait has lasted now. A lack of CPU and a
// signal that stops it are no such wait.
func (p *Process[E]) Standstill(progress func() uint64) (stop func() (longest, now time.Duration)) {
	var longest, now time.Duration
	stopped := make(chan struct{})
	go func() {
		for seen := (waiting{}); ; {
			select {
			case stopped <- struct{}{}:
				return
			case <-p.Exited:
				now = 0
				close(stopped)
				return
			case <-time.After(LookEvery):
				now = seen.look(p.PID(), progress())
				longest = max(longest, now)
			}
		}
	}()
	return func() (_, _ time.Duration) { <-stopped; return longest, now }
}
