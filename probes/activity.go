package probes

import (
	"context"
	"errors"
	"sync"
	"time"

	"storebench/internal/load"
	"storebench/results/measure"
)

// activity is one of the jobs that a server runs concurrently. Each has its own load generator, so
// a slow one delays the others only through the disk and nats-server's locks and I/O semaphore.
type activity struct {
	metric string
	// run generates the load for warmup plus duration.
	run func(ctx context.Context, warmup, duration time.Duration) (load.Outcome, error)
	// responseTime measures latency from the scheduled start, as for messages that arrive
	// regardless of the disk. Otherwise it is the service time.
	responseTime bool
}

// latencies returns the response times or the service times of o, as a.responseTime selects.
func (a activity) latencies(o load.Outcome) *measure.Distribution {
	if a.responseTime || o.Service == nil {
		return o.Response
	}
	return o.Service
}

// openLoopActivity returns an activity that calls op at a constant rate.
func openLoopActivity(metric string, workers int, rate float64, op func(worker int, n int64) error) activity {
	return activity{metric: metric, run: func(ctx context.Context, warmup, duration time.Duration) (load.Outcome, error) {
		return load.Run(ctx, load.Config{Workers: workers, Pacer: load.Open{Rate: rate}, Warmup: warmup, Duration: duration, Grace: grace}, op)
	}}
}

// storeActivity returns an activity that stores rate msg/s, spread over the streams.
func (p streamParams) storeActivity(s *streams, rate float64) activity {
	return activity{metric: "store", responseTime: true, run: func(ctx context.Context, warmup, duration time.Duration) (load.Outcome, error) {
		outcomes, runErr := s.run(ctx, func(i int) load.Config {
			return load.Config{Workers: p.writers(i), Pacer: load.Open{Rate: rate / float64(p.Streams)}, Warmup: warmup, Duration: duration, Grace: grace}
		})
		all, err := mergeOutcomes(outcomes)
		return all, errors.Join(runErr, err)
	}}
}

// runAloneAndTogether spends half of duration on running the activities one at a time, and half on
// running all at once. Metrics of the first half get the suffix "_alone".
func runAloneAndTogether(ctx context.Context, env *Env, s *streams, duration time.Duration, activities []activity) ([]measure.Measurement, error) {
	var separate []measure.Measurement
	each := duration / time.Duration(2*len(activities))
	for _, a := range activities {
		alone := a
		alone.metric += "_alone"
		measured, err := runTogether(ctx, env, s, each, []activity{alone})
		separate = append(separate, measured...)
		if err != nil {
			return separate, err
		}
	}
	measured, err := runTogether(ctx, env, s, duration/2, activities)
	return append(measured, separate...), err
}

// runTogether runs the activities concurrently.
func runTogether(ctx context.Context, env *Env, s *streams, duration time.Duration, activities []activity) ([]measure.Measurement, error) {
	sampler, before, start := env.StartSampler(), s.server.SemaphoreStats(), time.Now().Add(env.Warmup)
	outcomes, errs := make([]load.Outcome, len(activities)), make([]error, len(activities))
	var wg sync.WaitGroup
	for i, a := range activities {
		wg.Go(func() { outcomes[i], errs[i] = a.run(ctx, env.Warmup, duration) })
	}
	wg.Wait()
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(s.server.SemaphoreStats().Sub(before))
	var measured []measure.Measurement
	for i, a := range activities {
		if o := outcomes[i]; o.Response != nil {
			measured = append(measured, latencyMetric(a.metric, start, o.Elapsed, stats, a.latencies(o)))
			errs = append(errs, outcomeError(o))
		}
	}
	return measured, joinErrors(errs...)
}
