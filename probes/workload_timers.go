package probes

import (
	"context"
	"fmt"
	"time"

	"storebench/internal/nats/natsfs"
)

// fullStateInterval is the shortest time between two calls of WriteFullState (flushStreamStateLoop in nats-server's
// filestore.go).
const fullStateInterval = 2 * time.Minute

// startTimers starts the two timers of each store, at a server's frequency and spread evenly over their periods.
// In a round that is shorter than those, some do not fire. The busiest stream is always synced, after three
// quarters of the round, and a store's state is written half a period away from its sync.
func (w *workloadRound) startTimers(ctx context.Context) {
	w.syncs = newSharedRecorder(1, w.duration)
	period := w.workload.Server.SyncInterval.Period()
	start := func(store *natsfs.Store, i, n int, done func(time.Duration)) {
		phase := func(period time.Duration) time.Duration {
			return w.duration*3/4 + period*time.Duration(i)/time.Duration(n)
		}
		state := (phase(fullStateInterval) + fullStateInterval/2) % fullStateInterval
		go func() { w.check(every(ctx, state, fullStateInterval, store.WriteFullState)) }()
		go func() { w.check(every(ctx, phase(period)%period, period, w.syncer(store, done))) }()
	}
	logs := raftGroups(w.streams)
	for i, g := range logs {
		start(g.Log(), i, len(logs), func(time.Duration) {})
	}
	busiest := w.busiest()
	for i, s := range w.streams {
		start(s.store, (i-busiest.Index+len(w.streams))%len(w.streams), len(w.streams), func(took time.Duration) {
			if w.syncs.record(0, time.Since(w.start), took); s == busiest {
				w.synced.Store(true)
			}
		})
	}
}

// syncer returns the periodic sync of a store, which passes its latency to done.
func (w *workloadRound) syncer(store *natsfs.Store, done func(time.Duration)) func() error {
	var synced uint64
	return func() error {
		if last := store.State().LastSeq; last > synced {
			synced = last
			w.syncFsyncs.Add(1)
		}
		begin := time.Now()
		if err := store.SyncBlocks(); err != nil {
			return fmt.Errorf("periodic sync: %w", err)
		}
		done(time.Since(begin))
		return nil
	}
}

// every calls fn after first, and then a period after each call, until ctx is done or fn fails.
func every(ctx context.Context, first, period time.Duration, fn func() error) error {
	for wait := first; sleep(ctx, wait) == nil; wait = period {
		if err := fn(); err != nil {
			return err
		}
	}
	return nil
}
