package probes

import (
	"cmp"
	"context"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natsfs"
	"storebench/results/measure"
)

// VoteWrite measures the durable write of a Raft term and vote. Unlike a buffered block write, it holds
// the I/O semaphore while it waits for the device.
type VoteWrite struct {
	Concurrency int `param:"concurrency" min:"1" max:"1024" help:"Raft groups that write back to back"`
	Semaphore   int `param:"io-semaphore" min:"4" max:"8192" help:"I/O semaphore size (max_concurrent_io)"`
}

var _ = register(func() Probe { return &VoteWrite{Concurrency: 1, Semaphore: natsfs.DefaultConcurrentIO} })

func (p *VoteWrite) takeLoad(l Load) { p.Semaphore = cmp.Or(l.Semaphore, p.Semaphore) }

func (p *VoteWrite) traits() Traits {
	return Traits{Loop: measure.ClosedLoop, Semaphore: p.Semaphore, Writers: p.Concurrency}
}

// Info implements Probe.
func (p *VoteWrite) Info() Info {
	parallel := min(p.Concurrency, p.Semaphore)
	return Info{
		Name:      "vote-write",
		Topic:     "elections",
		Summary:   "durable writes of a Raft term and vote (writeTermVote)",
		Why:       "Raft votes and snapshots hold the I/O semaphore for an O_SYNC write, a rename and a directory fsync. On a slow volume a few of them fill a small semaphore, and all other disk I/O of the server waits.",
		Metrics:   []Metric{{Name: "write", ID: "vote_write", Unit: measure.Seconds, Help: "latency of one write"}},
		Footprint: groupFootprint(int64(p.Concurrency)),
		Overhead:  grace + time.Duration(p.Concurrency)*groupSetupTime,

		ParallelIO:  parallel,
		SmallSyncs:  true,
		NeedsCanary: parallel <= maxCanaryQueueOps,
	}
}

// Run implements Probe.
func (p *VoteWrite) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	sem, err := natsfs.NewSemaphore(p.Semaphore)
	if err != nil {
		return nil, err
	}
	dirs, err := prepareGroups(ctx, env.Dir, p.Concurrency)
	if err != nil {
		return nil, err
	}
	vote := natsfs.TermVote(2, votedPeer)
	sampler, start := env.StartSampler(), time.Now()
	out, runErr := load.Run(ctx, load.Config{Workers: p.Concurrency, Pacer: load.Closed{}, Duration: env.Duration, Warmup: env.Warmup, Grace: grace},
		func(group int, _ int64) error { return sem.WriteTermVote(dirs[group], vote) })
	stats := sampler.Stop()
	stats.Semaphore = toSemaphoreWaits(sem.Stats())
	return []measure.Measurement{latencyMetric("write", start.Add(env.Warmup), out.Elapsed, stats, out.Response)}, joinErrors(runErr, outcomeError(out))
}
