package probes

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"storebench/internal/activity"
	"storebench/internal/load"
	"storebench/results/measure"
)

// grace is how long operations may continue after their round. It is long enough to measure a 5 s
// stall in full, and shorter than the 10 s after which a Raft leader loses its quorum.
const grace = 6 * time.Second

// runLoads runs n loads at once, so that a stall of one does not stop the others.
func runLoads(n int, run func(i int) (load.Outcome, error)) ([]load.Outcome, error) {
	outcomes := make([]load.Outcome, n)
	var group errgroup.Group
	for i := range n {
		group.Go(func() (err error) {
			outcomes[i], err = run(i)
			return err
		})
	}
	return outcomes, group.Wait()
}

// closedLoop returns the load of workers that never pause, for the time of a round.
func (env *Env) closedLoop(workers int) load.Config {
	return load.Config{
		Workers: workers, Duration: env.Duration, Warmup: env.Warmup, Grace: grace,
		Counter: env.Meter.Counter(activity.Operations, 1),
	}
}

// timeCalls runs a closed loop of an operation that returns its own latency, which excludes its preparation.
// The outcome's Response has those latencies, and the operations that failed or did not finish.
func (env *Env) timeCalls(
	ctx context.Context, workers int, op func(worker int) (time.Duration, error),
) (load.Outcome, error) {
	calls := measure.NewRecorder(workers, env.Duration)
	latencies := make([]time.Duration, workers)
	config := env.closedLoop(workers)
	counter := config.Counter
	config.Counter = activity.Counter{} // it would include the preparation
	defer counter.Start()()
	config.Observe = func(worker int, _, end time.Duration) { calls.Shard(worker).Record(end, latencies[worker]) }
	out, err := load.Run(ctx, config, func(worker int, _ int64) (err error) {
		latencies[worker], err = op(worker)
		if err == nil {
			counter.Add(worker, latencies[worker])
		}
		return err
	})
	out.Response = withLost(calls.Distribution(), out)
	return out, err
}

// withLost adds the failed and unfinished operations of a load to d, which times a part of each operation.
func withLost(d *measure.Distribution, out load.Outcome) *measure.Distribution {
	d.AddLost(out.Response)
	if out.Unfinished > 0 {
		d.Stalls = out.Response.Stalls
	}
	return d
}

// mergeOutcomes combines the outcomes of concurrent loads.
func mergeOutcomes(outcomes []load.Outcome) load.Outcome {
	all := load.Outcome{Response: &measure.Distribution{}, SchedDelay: &measure.Distribution{}}
	for _, o := range outcomes {
		all.Done, all.Failed = all.Done+o.Done, all.Failed+o.Failed
		all.Missed, all.Unfinished = all.Missed+o.Missed, all.Unfinished+o.Unfinished
		all.Elapsed = max(all.Elapsed, o.Elapsed)
		if all.FirstError == nil {
			all.FirstError = o.FirstError
		}
		all.Response.Merge(o.Response)
		all.SchedDelay.Merge(o.SchedDelay)
	}
	return all
}

// outcomeError returns the first error of an operation, or ErrAborted if some are still in flight.
func outcomeError(o load.Outcome) error {
	switch {
	case o.FirstError != nil:
		return fmt.Errorf("%d operations failed; first error: %w", max(1, o.Failed), o.FirstError)
	case o.Unfinished > 0:
		return ErrAborted
	}
	return nil
}

// singleOp returns a distribution of one latency, censored unless done.
func singleOp(elapsed time.Duration, done bool) *measure.Distribution {
	r := measure.NewRecorder(1, elapsed+time.Second)
	if done {
		r.Shard(0).Record(elapsed, elapsed)
	}
	d := r.Distribution()
	if !done {
		d.Censor(elapsed.Seconds(), elapsed.Seconds(), 1)
	}
	return d
}
