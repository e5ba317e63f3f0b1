package sampling

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// monitorInterval is the time between two samples of the monitor.
	monitorInterval = 250 * time.Millisecond
	// minPause is the shortest pause that is reported. nats-server warns of a stall from 2 s on.
	minPause = 2 * time.Second
)

// monitor detects that this process was suspended, and accumulates the CPU time of the volumes'
// servers. It is safe for concurrent use.
type monitor struct {
	source    machine
	volumeCPU *volumeCPU

	mu       sync.Mutex
	last     schedulerSample
	lastWait float64 // run-queue delay between the last two samples, in seconds
	maxPause time.Duration
}

// schedulerSample holds cumulative times of this process, in seconds.
type schedulerSample struct {
	at    time.Time
	cpu   float64
	waits map[string]float64 // run-queue delay by thread ID; nil if unavailable
}

// activeMonitor is nil unless StartMonitor is in effect.
var activeMonitor atomic.Pointer[monitor]

// StartMonitor enables LongestPause and CPU.Volume until stop is called. A second call while it
// runs does nothing.
func StartMonitor(servers VolumeServers) (stop func()) {
	source := localMachine()
	m := &monitor{source: source, volumeCPU: newVolumeCPU(servers), last: source.readScheduler()}
	if !activeMonitor.CompareAndSwap(nil, m) {
		return func() {}
	}
	stopped := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { m.run(stopped) })
	return func() {
		close(stopped)
		running.Wait()
		activeMonitor.Store(nil)
	}
}

// LongestPause returns the longest time for which this process was suspended since StartMonitor, as
// in a paused container or virtual machine. Operations took that long whatever the volume did. It
// returns 0 if no pause reached 2 s, or if pauses are not observable.
func LongestPause() time.Duration {
	m := activeMonitor.Load()
	if m == nil {
		return 0
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if time.Since(m.last.at) >= minPause { // the monitor has not woken up yet
		m.add(m.source.readScheduler())
	}
	return m.maxPause
}

// run samples until stop is closed.
func (m *monitor) run(stop <-chan struct{}) {
	ticker := time.NewTicker(monitorInterval)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		m.volumeCPU.seconds() // kernel workers move between devices, so they need frequent samples
		m.mu.Lock()
		m.add(m.source.readScheduler())
		m.mu.Unlock()
	}
}

// add records a sample. A pause is a long gap between samples during most of which the process
// neither ran nor waited for a CPU. A wait while the previous sample was read may have been counted
// in that sample. The caller holds m.mu.
func (m *monitor) add(now schedulerSample) {
	wait := 0.0
	for thread, total := range now.waits {
		if before, known := m.last.waits[thread]; known {
			wait = max(wait, total-before)
		}
	}
	gap := now.at.Sub(m.last.at)
	observable := now.waits != nil && m.last.waits != nil
	runnable := now.cpu - m.last.cpu + wait + m.lastWait
	if observable && gap >= minPause && runnable <= gap.Seconds()/2 {
		m.maxPause = max(m.maxPause, gap)
	}
	m.last = now
	m.lastWait = wait
}
