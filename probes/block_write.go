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
	Mode  string  `param:"mode" choices:"open,closed" help:"open: fixed rate; closed: as fast as possible"`
	Rate  float64 `param:"rate" min:"0.1" max:"10000000" help:"total msg/s (open loop)"`
	Burst float64 `param:"burst" min:"1" max:"1000" help:"rate multiplier for the first second of every ten (open loop); 1: no bursts"`
	// The engine derives Fsyncs from the workload.
	Fsyncs   string `param:"fsyncs" choices:"own,shared" help:"with sync=always, own: one fsync per message, as in R1 streams and before nats-server 2.15; shared: concurrent messages share an fsync of the Raft log and wait for a follower"`
	Replicas int    `param:"replicas" min:"1" max:"5" help:"replicas per stream; above 1, messages are also written to a Raft log"`
	Logs     string `param:"logs" choices:"synced,all" help:"Raft logs to write, synced: only those that are fsynced; all: also with sync=default, where R1 messages are then stored in arrival order"`
	streamParams
}

var _ = register(func() Probe {
	return &BlockWrite{Mode: "open", Rate: 1000, Burst: 1, Fsyncs: "own", Replicas: natscluster.Size, Logs: "synced", streamParams: defaultStreams()}
})

// Info implements Probe.
func (p *BlockWrite) Info() Info {
	metrics := []Metric{
		{Name: "store", Unit: measure.Seconds, Help: "StoreMsg latency including queueing, from the scheduled start (closed loop: from the call)"},
		{Name: "store_service", Unit: measure.Seconds, Help: "StoreMsg service time, without queueing (open loop)"},
		{Name: "store_sched_delay", Unit: measure.Seconds, Help: "scheduling delay of the load generator, excluded from other metrics (open loop)", Kind: measure.Harness},
		{Name: "entries", Unit: measure.PerSecond, Kind: measure.NoGroupCommit, Help: "Raft log appends per second, which is the message rate without batching (closed loop, fsyncs=shared)", Absent: !p.countsEntries()},
		{Name: "remove", Unit: measure.Seconds, Help: "RemoveMsg latency in a work queue, from the scheduled ack (open loop)"},
	}
	return Info{
		Name:        "block-write",
		Topic:       "message writes",
		Summary:     "block write latency and message rate (StoreMsg)",
		Why:         "StoreMsg holds the locks of the stream and its store, so one slow write blocks the whole stream. In a replicated stream, the leader's proposals queue behind it.",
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

// countsEntries reports whether a round measures the entries metric.
func (p *BlockWrite) countsEntries() bool { return p.Mode == "closed" && p.Fsyncs == "shared" }

// footprint returns the space for the streams and for Raft logs of the same size.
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
