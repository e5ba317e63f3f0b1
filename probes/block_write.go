package probes

import (
	"context"
	"time"

	"storebench/internal/load"
	"storebench/internal/nats/natscluster"
	"storebench/results/measure"
)

// BlockWrite measures StoreMsg on real streams.
type BlockWrite struct {
	Mode  string  `param:"mode" choices:"open,closed" help:"open: at a fixed rate; closed: as fast as possible"`
	Rate  float64 `param:"rate" min:"0.1" max:"10000000" help:"messages a second over all streams, in open loop"`
	Burst float64 `param:"burst" min:"1" max:"1000" help:"how many times as many messages come in the first second of every ten, in open loop; 1: no bursts"`
	// The engine derives Fsyncs from the workload.
	Fsyncs   string `param:"fsyncs" choices:"own,shared" help:"with sync always: own: each message waits for a flush of its own, as in a stream with one replica, and in any before nats-server 2.15; shared: messages that come at once share one in the Raft log, and wait for a follower"`
	Replicas int    `param:"replicas" min:"1" max:"5" help:"of each stream; with more than one its messages are in a Raft log, too"`
	Logs     string `param:"logs" choices:"synced,all" help:"which Raft logs are written: flushed: those that messages wait for; all: in the default sync mode too, where they only take their share of the volume, and messages wait in turn also with one replica"`
	streamParams
}

var _ = register(func() Probe {
	return &BlockWrite{Mode: "open", Rate: 1000, Burst: 1, Fsyncs: "own", Replicas: natscluster.Size, Logs: "synced", streamParams: defaultStreams()}
})

// Info implements Probe.
func (p *BlockWrite) Info() Info {
	metrics := []Metric{
		{Name: "store", Unit: measure.Seconds, Help: "storing a message, from when it was due (closed loop: from its begin), including the wait for earlier ones"},
		{Name: "store_service", Unit: measure.Seconds, Help: "storing a message, from its begin (open loop)"},
		{Name: "store_sched_delay", Unit: measure.Seconds, Help: "how late this machine woke an idle writer; not caused by the volume, and no part of other metrics (open loop)", Kind: measure.Harness},
		{Name: "entries", Unit: measure.PerSecond, Kind: measure.Unshared, Help: "append entries that the Raft logs flushed a second: as many messages are left when none shares a flush (closed loop, shared flushes)", Absent: !p.countsEntries()},
		{Name: "remove", Unit: measure.Seconds, Help: "removing a message of a work queue, from when its acknowledgement was due (open loop)"},
	}
	return Info{
		Name:        "block-write",
		Topic:       "storing messages",
		Summary:     "store messages in file-based streams, at a rate or as fast as possible",
		Why:         "StoreMsg runs under the locks of the stream and its store: while one write waits, everything on that stream waits, and in a replicated stream the leader's proposals queue up behind it.",
		Metrics:     metrics,
		Footprint:   p.footprint(),
		Memory:      p.keysMemory(),
		Overhead:    grace + closeTimeout + p.retainedFillTime(),
		NeedsCanary: p.Mode == "open" && p.Sync != "always",
		RateLimited: p.Mode == "open" && p.rateLimited(p.Rate*p.Burst),
	}
}

// adjust resets parameters that do not apply to the mode.
func (p *BlockWrite) adjust() {
	p.streamParams.adjust()
	if p.Mode == "closed" {
		p.Burst = 1
	}
	if p.Sync != "always" {
		p.Fsyncs = "own"
	}
}

// writesRaftLog reports whether each message is appended to a Raft log first.
func (p *BlockWrite) writesRaftLog() bool {
	return p.Fsyncs == "shared" || p.Logs == "all" && p.Replicas > 1 && p.Sync != "always"
}

func (p *BlockWrite) countsEntries() bool { return p.Mode == "closed" && p.Fsyncs == "shared" }

// footprint assumes that a Raft log is as large as its stream.
func (p *BlockWrite) footprint() Footprint {
	n := p.streamsFootprint()
	if p.writesRaftLog() {
		n.Bytes, n.Files = 2*n.Bytes, 2*n.Files
	}
	return n
}

// openStreams creates the streams. With a synced Raft log, the streams themselves are not synced.
//
// Without a Raft log, messages that wait for the disk are stored in arrival order, as on a server.
// Letting writers compete for the store's lock gave up to twice the real p99.
func (p *BlockWrite) openStreams(ctx context.Context, env *Env) (*streams, error) {
	if !p.writesRaftLog() {
		s, err := p.open(ctx, env)
		if err == nil && (p.Sync == "always" || p.Logs == "all") {
			s.r1Rand = env.Rand
		}
		return s, err
	}
	q := p.streamParams
	q.Sync = "default"
	s, err := q.open(ctx, env)
	if err == nil {
		if err = s.openLogs(p.streamParams); err != nil {
			return nil, joinErrors(withVolumeError(ctx, env.Dir, err), s.close(ctx))
		}
	}
	return s, err
}

// Run implements Probe.
func (p *BlockWrite) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	s, err := p.openStreams(ctx, env)
	if err != nil {
		return nil, err
	}
	sampler, waits, start := env.StartSampler(), s.waitsAfter(env.Warmup), time.Now()
	outcomes, runErr := s.run(ctx, func(i int) load.Config {
		return load.Config{Workers: p.writers(i), Pacer: p.pacer(), Duration: env.Duration, Warmup: env.Warmup, Grace: grace}
	})
	stats := sampler.Stop()
	stats.Semaphore = waits()
	all, err := mergeOutcomes(outcomes)
	if err != nil {
		return nil, err
	}
	start = start.Add(env.Warmup)
	measured := []measure.Measurement{latencyMetric("store", start, all.Elapsed, stats, all.Response)}
	if p.countsEntries() {
		measured = append(measured, valueMetric("entries", measure.PerSecond, start, all.Elapsed, stats, float64(s.entries.Load())/(env.Warmup+all.Elapsed).Seconds()))
	}
	if p.Mode == "open" {
		measured = append(measured, latencyMetric("store_service", start, all.Elapsed, stats, all.Service),
			latencyMetric("store_sched_delay", start, all.Elapsed, stats, all.SchedDelay))
		if p.WorkQueue > 0 {
			removals, err := mergeOutcomes(s.removals)
			if err != nil {
				return nil, err
			}
			measured = append(measured, latencyMetric("remove", start, removals.Elapsed, stats, removals.Response))
		}
	}
	return s.attachWarnings(measured), joinErrors(runErr, outcomeError(all), s.close(ctx))
}

// pacer returns the pacer of one stream.
func (p *BlockWrite) pacer() load.Pacer {
	if p.Mode == "closed" {
		return load.Closed{}
	}
	return load.Bursts{Rate: p.Rate / float64(p.Streams), Factor: p.Burst}
}
