package runner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"storebench/internal/sys/linux"
	"storebench/internal/sys/volume"
)

// checkLiveData returns an error if the search found a live JetStream store on the file system, because the
// run would slow that server down. With AllowLive, it only warns.
func (r *session) checkLiveData(search volume.StoreSearch) error {
	if len(search.Stores) == 0 {
		if search.HiddenServer {
			r.warn("another user runs a nats-server on this machine: if its store is on this volume, " +
				"this run slows it down (only root can see where it is)")
		}
		return nil
	}
	var stores []string
	for _, s := range search.Stores {
		stores = append(stores, fmt.Sprintf("%s (%s)", s.Path, s.Reason))
	}
	const maxNamed = 3
	named := stores[:min(maxNamed, len(stores))]
	where := strings.Join(named, "; ")
	certain := slices.ContainsFunc(search.Stores, func(s volume.LiveStore) bool { return !s.Suspected })
	if !r.AllowLive && !certain {
		return fmt.Errorf("another user's nats-server may store on this volume: %s. A full run would slow it down; "+
			"rerun as root, which can see its store, or use check --allow-live for only rate-limited steps", where)
	}
	if !r.AllowLive {
		return fmt.Errorf("found JetStream data on the same volume: %s. A full run would slow that server down; "+
			"measure an empty volume of the same kind, or use check --allow-live for only rate-limited steps", where)
	}
	r.warn("running alongside live JetStream data: %s", where)
	return nil
}

// checkIdleHost returns an error if the run needs the whole host, and a nats-server runs there.
func (r *session) checkIdleHost() error {
	if !r.NeedsIdleHost {
		return nil
	}
	if pids := volume.ServerProcesses(); len(pids) > 0 {
		return fmt.Errorf("a nats-server runs on this host (process %d), and a rehearsal would take its memory, CPUs and "+
			"network: stop that server, or check without --rehearse", pids[0])
	}
	// The program of a server may have any name, and /proc may hide it.
	if linux.Host.HasListener(nats.DefaultPort) {
		return fmt.Errorf("a program listens on port %d of this host, as a nats-server does, and a rehearsal would take its "+
			"memory, CPUs and network: stop that program, or check without --rehearse", nats.DefaultPort)
	}
	return nil
}

// A run affects live data if the median of the last canaryWindow fsyncs is more than twice the
// baseline, and more than canarySlack seconds above it. The slack is half of the 10 ms that a healthy
// volume may take: even a light load adds a millisecond or two to an idle one.
const (
	canaryWindow = 20
	canarySlack  = 5e-3
)

// liveGuard detects that a run slows down a live server on the same volume, by comparing the
// latency of the supervisor's recent fsyncs with a baseline from before the load.
type liveGuard struct {
	baseline float64 // seconds; 0 until the first window is full
	window   []float64
}

func (g *liveGuard) hasBaseline() bool { return g.baseline > 0 }

// observe records an fsync latency and reports whether the run is slowing down the live server. The first
// full window sets the baseline. After that, the window slides over the most recent latencies.
func (g *liveGuard) observe(seconds float64) bool {
	if seconds <= 0 {
		return false
	}
	g.window = append(g.window, seconds)
	if len(g.window) < canaryWindow {
		return false
	}
	g.window = g.window[len(g.window)-canaryWindow:]
	median := g.median()
	if !g.hasBaseline() {
		g.baseline = median
		g.window = g.window[:0]
		return false
	}
	return median > 2*g.baseline && median > g.baseline+canarySlack
}

// median returns the median of the window in seconds. Of the two middle values it takes the higher, so that the
// run stops as soon as half of the fsyncs are slow.
func (g *liveGuard) median() float64 {
	sorted := slices.Sorted(slices.Values(g.window))
	return sorted[len(sorted)/2]
}
