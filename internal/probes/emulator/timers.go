package emulator

import (
	"context"
	"fmt"
	"time"

	"storebench/internal/nats/natsfs"
	"storebench/internal/probes/blocking"
	"storebench/internal/sys/writeback"
	"storebench/internal/upstream"
)

// startTimers starts the periodic sync and the periodic WriteFullState of every Raft log and stream, at a
// server's frequency. The stores take turns, evenly spaced over each period, so in a short round only some of
// the timers fire. The busiest stream has the first turn, and is therefore always synced:
//
//	start               3/4     end
//	  ├──────────────────┼───────┤ · · · · · · · · · · · · ·
//	                   turn 0         turn 1         turn 2
//	                     ├── period/n ──┼── period/n ──┤
//
// A turn that would come more than a period after the start comes whole periods earlier.
func (w *workloadRound) startTimers(ctx context.Context) {
	w.syncLatency = newSharedRecorder(1, w.duration)
	rafts := raftGroups(w.streams)
	ignoreLatency := func(time.Duration) {} // only the syncs of streams are reported
	for turn, raft := range rafts {
		w.startStoreTimers(ctx, raft.Log(), turn, len(rafts), ignoreLatency)
	}
	busiest := w.busiestStream()
	turns := len(w.streams)
	for i, s := range w.streams {
		turn := (i - busiest.Index + turns) % turns
		w.startStoreTimers(ctx, s.store, turn, turns, func(latency time.Duration) {
			w.syncLatency.record(0, time.Since(w.start), latency)
			if s == busiest {
				s.lastSynced.Store(s.store.State().LastSeq)
				w.busiestSynced.Store(true)
			}
		})
	}
}

// burstTime limits the burst of writeback. It is long enough for the pause that makes clients time out.
const burstTime = MaxBacklog

// burstDelay returns the time from the start of the round until its burst of writeback. That follows the burst of
// misses even in a short round, because the two rarely coincide.
func (w *workloadRound) burstDelay() time.Duration {
	if w.config.hasCacheMissBurst() {
		return max(w.duration/4, min(cacheMissBurstTime, w.duration/2))
	}
	return w.duration / 4
}

// writeBackAll waits for burstDelay, and then writes back the dirty blocks of all streams at once. That
// is when streams pause longest, for a time that depends on the queue of the volume. On a server, memory pressure or a
// sync by another program starts such a burst. It would saturate a volume with live data, so it is left out there.
func (w *workloadRound) writeBackAll(ctx context.Context) error {
	if w.config.BesideLiveData {
		return nil
	}
	if blocking.Sleep(ctx, w.burstDelay()) != nil {
		return nil // the round has ended
	}
	ctx, cancel := context.WithTimeout(ctx, burstTime)
	defer cancel()
	var dirs []string
	for _, s := range w.streams {
		dirs = append(dirs, s.store.Dir())
	}
	return writeback.Flush(ctx, dirs)
}

// startStoreTimers starts both timers of the store that has the given turn, counted from 0. It calls onSynced
// with the latency of each sync. WriteFullState is shifted by half of its period, to keep it away from the
// sync.
func (w *workloadRound) startStoreTimers(
	ctx context.Context, store *natsfs.Store, turn, turns int, onSynced func(time.Duration),
) {
	timeOfTurn := func(period time.Duration) time.Duration {
		return w.duration*3/4 + period*time.Duration(turn)/time.Duration(turns)
	}
	firstFullState := (timeOfTurn(upstream.FullStateInterval) + upstream.FullStateInterval/2) % upstream.FullStateInterval
	go func() {
		w.failOn(callPeriodically(ctx, firstFullState, upstream.FullStateInterval, store.WriteFullState))
	}()

	syncInterval := w.workload.Server.SyncInterval.Period()
	firstSync := timeOfTurn(syncInterval) % syncInterval
	go func() { w.failOn(callPeriodically(ctx, firstSync, syncInterval, w.periodicSync(store, onSynced))) }()
}

// periodicSync returns a function that syncs store once, and passes the latency to onSynced. The function
// counts an fsync only if the store has received messages since the previous call.
func (w *workloadRound) periodicSync(store *natsfs.Store, onSynced func(time.Duration)) func() error {
	var syncedSeq uint64
	return func() error {
		if lastSeq := store.State().LastSeq; lastSeq > syncedSeq {
			syncedSeq = lastSeq
			w.syncFsyncs.Add(1)
		}
		begin := time.Now()
		if err := store.SyncBlocks(); err != nil {
			return fmt.Errorf("periodic sync: %w", err)
		}
		onSynced(time.Since(begin))
		return nil
	}
}

// callPeriodically calls fn after a delay, and again one period after each call has returned. It returns the
// first error of fn, or nil once ctx is done.
func callPeriodically(ctx context.Context, delay, period time.Duration, fn func() error) error {
	for blocking.Sleep(ctx, delay) == nil {
		if err := fn(); err != nil {
			return err
		}
		delay = period
	}
	return nil
}
