package probes

import (
	"bytes"
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"storebench/internal/nats/heap"
	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

const (
	monitorInterval = 250 * time.Millisecond
	// A heap profile is taken whenever a server's memory has changed by both this ratio and this
	// many bytes. That yields few profiles, with one near the peak.
	profileRatio, profileStep = 1.1, 8 << 20
	// The round stops if free memory falls below this size or this fraction of its initial value.
	minFreeBytes, minFreeFraction = 256 << 20, 0.1
)

// serverNames are the roles of the servers in a catch-up.
var serverNames = [natscluster.Size]string{target: "behind", witness: "leader", survivor: "follower"}

// memoryMonitor samples the servers' memory and the leader's route backlog. It stops the round if
// the machine runs low on memory.
type memoryMonitor struct {
	cluster *natscluster.Cluster
	free    func() int64
	minFree int64
	cancel  context.CancelFunc
	done    chan struct{}

	sampling, profiling atomic.Bool
	servers             [natscluster.Size]memoryHistory // owned by the goroutine until done is closed
}

type memoryHistory struct {
	samples    []memorySample
	profiles   []heapSample
	profileErr error // why the last failed profile failed
}

type memorySample struct {
	at      time.Time
	memory  natscluster.Memory
	pending int64 // bytes queued for the server that catches up; leader only
}

// heapSample is a heap profile with the server's memory at that time.
type heapSample struct {
	at      time.Time
	memory  natscluster.Memory
	profile *heap.Profile
	stats   *heap.Stats // nil if unavailable
}

// startMemoryMonitor calls stop if free, which may be nil, reports too little memory. Sampling and
// profiling are off until their flags are set.
func startMemoryMonitor(ctx context.Context, cluster *natscluster.Cluster, free func() int64, stop context.CancelCauseFunc) *memoryMonitor {
	ctx, cancel := context.WithCancel(ctx)
	w := &memoryMonitor{cluster: cluster, free: free, cancel: cancel, done: make(chan struct{})}
	if free != nil {
		w.minFree = max(minFreeBytes, int64(minFreeFraction*float64(free())))
	}
	go func() {
		defer close(w.done)
		tick := time.NewTicker(monitorInterval)
		defer tick.Stop()
		for ctx.Err() == nil {
			if err := w.checkFreeMemory(); err != nil {
				stop(err)
				return
			}
			if w.sampling.Load() {
				w.sample(ctx)
			}
			select {
			case <-ctx.Done():
			case <-tick.C:
			}
		}
	}()
	return w
}

func (w *memoryMonitor) checkFreeMemory() error {
	if w.free == nil {
		return nil
	}
	free := w.free()
	if free == 0 || free >= w.minFree { // 0 means unknown
		return nil
	}
	all := int64(0)
	for _, n := range w.cluster.Nodes() {
		all += n.Memory().Resident
	}
	return fmt.Errorf("stopped before the machine ran out of memory: %s is left, and the three servers have %s; ask for a smaller stream-size or fewer consumers",
		measure.Size(free).Human(), measure.Size(all).Human())
}

func (w *memoryMonitor) stop() { w.cancel(); <-w.done }

// sample records the memory of each server, and profiles those whose memory has changed.
func (w *memoryMonitor) sample(ctx context.Context) {
	var all sync.WaitGroup
	for i, n := range w.cluster.Nodes() {
		all.Go(func() {
			s, now := &w.servers[i], memorySample{at: time.Now(), memory: n.Memory()}
			if i == witness {
				now.pending = w.routePending(ctx)
			}
			s.samples = append(s.samples, now)
			if w.profiling.Load() && s.needsProfile(now.memory.Resident) {
				s.takeProfile(ctx, n, now)
			}
		})
	}
	all.Wait()
}

// routePending returns the bytes that the leader has queued for the server that catches up, or 0 if
// it does not answer in time.
func (w *memoryMonitor) routePending(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, 2*monitorInterval)
	defer cancel()
	bytes, _ := w.cluster.Node(witness).Pending(ctx, w.cluster.Node(target))
	return bytes
}

func (s *memoryHistory) needsProfile(now int64) bool {
	last := int64(0)
	if len(s.profiles) > 0 {
		last = s.profiles[len(s.profiles)-1].memory.Resident
	}
	lo, hi := min(last, now), max(last, now)
	return now > 0 && hi >= lo+profileStep && float64(hi) >= profileRatio*float64(lo)
}

func (s *memoryHistory) takeProfile(ctx context.Context, n *natscluster.Node, now memorySample) {
	data, err := n.HeapProfile(ctx, false)
	if err != nil {
		s.profileErr = err
		return
	}
	profile, err := heap.Read(bytes.NewReader(data))
	if err != nil {
		s.profileErr = err
		return
	}
	p := heapSample{at: now.at, memory: now.memory, profile: profile}
	if text, err := n.HeapProfile(ctx, true); err == nil {
		if stats, found := heap.ReadStats(bytes.NewReader(text)); found {
			p.stats = &stats
		}
	}
	s.profiles = append(s.profiles, p)
}
