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
	// watchInterval is how often the servers are looked at.
	watchInterval = 250 * time.Millisecond
	// A heap profile is taken whenever the memory of a server has changed by this factor and
	// by so many bytes since the last one, so that one is near the peak and there are few.
	profileChange, profileStep = 1.1, 8 << 20
	// leastFree and leastShare say how much memory must be left: so many bytes, and
	// this share of what there was.
	leastFree, leastShare = 256 << 20, 0.1
)

// serverNames are the servers by what they do in a catch-up.
var serverNames = [natscluster.Size]string{target: "behind", witness: "leader", survivor: "follower"}

// serverWatch follows the memory of the servers and what waits to be sent to the one that
// catches up, and ends the round where the machine has too little memory left.
type serverWatch struct {
	cluster *natscluster.Cluster
	free    func() int64
	least   int64
	cancel  context.CancelFunc
	ended   chan struct{}

	looking, profiling atomic.Bool
	servers            [natscluster.Size]watched // for the goroutine alone until it has ended
}

// watched is what was seen of a server.
type watched struct {
	looks     []glance
	profiles  []profiled
	unprofile error // why there is none, or not one more
}

// glance is a server at one moment, in bytes.
type glance struct {
	at      time.Time
	memory  natscluster.Memory
	pending int64 // what waits to be sent to the server that catches up; of the leader alone
}

// profiled is a heap profile, and the memory that the server had then.
type profiled struct {
	at      time.Time
	memory  natscluster.Memory
	profile *heap.Profile
	stats   *heap.Stats // nil where they are not known
}

// watchServers guards the machine's memory from now on. free tells how much is left; it may
// be nil.
func watchServers(ctx context.Context, cluster *natscluster.Cluster, free func() int64, stop context.CancelCauseFunc) *serverWatch {
	ctx, cancel := context.WithCancel(ctx)
	w := &serverWatch{cluster: cluster, free: free, cancel: cancel, ended: make(chan struct{})}
	if free != nil {
		w.least = max(leastFree, int64(leastShare*float64(free())))
	}
	go func() {
		defer close(w.ended)
		tick := time.NewTicker(watchInterval)
		defer tick.Stop()
		for ctx.Err() == nil {
			if err := w.guard(); err != nil {
				stop(err)
				return
			}
			if w.looking.Load() {
				w.look(ctx)
			}
			select {
			case <-ctx.Done():
			case <-tick.C:
			}
		}
	}()
	return w
}

// guard is an error where too little memory is left.
func (w *serverWatch) guard() error {
	if w.free == nil {
		return nil
	}
	left := w.free()
	if left == 0 || left >= w.least { // 0: nobody can tell
		return nil
	}
	all := int64(0)
	for _, n := range w.cluster.Nodes() {
		all += n.Memory().Resident
	}
	return fmt.Errorf("stopped before the machine ran out of memory: %s is left, and the three servers have %s; ask for a smaller stream-size or fewer consumers",
		measure.Size(left).Human(), measure.Size(all).Human())
}

func (w *serverWatch) stop() { w.cancel(); <-w.ended }

// look notes what each server has now, and takes a profile of those that have changed.
func (w *serverWatch) look(ctx context.Context) {
	var all sync.WaitGroup
	for i, n := range w.cluster.Nodes() {
		all.Go(func() {
			s, now := &w.servers[i], glance{at: time.Now(), memory: n.Memory()}
			if i == witness {
				now.pending = w.pending(ctx)
			}
			s.looks = append(s.looks, now)
			if w.profiling.Load() && s.changed(now.memory.Resident) {
				s.take(ctx, n, now)
			}
		})
	}
	all.Wait()
}

// pending is what waits on the leader for the server that catches up; 0 where it does not
// tell in time.
func (w *serverWatch) pending(ctx context.Context) int64 {
	ctx, cancel := context.WithTimeout(ctx, 2*watchInterval)
	defer cancel()
	bytes, _ := w.cluster.Node(witness).Pending(ctx, w.cluster.Node(target))
	return bytes
}

// changed says whether the server's memory has, since the last profile.
func (s *watched) changed(now int64) bool {
	last := int64(0)
	if len(s.profiles) > 0 {
		last = s.profiles[len(s.profiles)-1].memory.Resident
	}
	less, more := min(last, now), max(last, now)
	return now > 0 && more >= less+profileStep && float64(more) >= profileChange*float64(less)
}

// take takes a heap profile.
func (s *watched) take(ctx context.Context, n *natscluster.Node, now glance) {
	packed, err := n.HeapProfile(ctx, false)
	if err != nil {
		s.unprofile = err
		return
	}
	profile, err := heap.Read(bytes.NewReader(packed))
	if err != nil {
		s.unprofile = err
		return
	}
	p := profiled{at: now.at, memory: now.memory, profile: profile}
	if text, err := n.HeapProfile(ctx, true); err == nil {
		if stats, found := heap.ReadStats(bytes.NewReader(text)); found {
			p.stats = &stats
		}
	}
	s.profiles = append(s.profiles, p)
}
