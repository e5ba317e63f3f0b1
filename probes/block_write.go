package probes

import (
	"context"
	"time"

	"storebench/internal/load"
	"storebench/results/measure"
)

// BlockWrite measures StoreMsg on real streams.
type BlockWrite struct {
	Mode string  `param:"mode" choices:"open,closed" help:"open: fixed rate; closed: as fast as possible"`
	Rate float64 `param:"rate" min:"0.1" max:"10000000" help:"total msg/s (open loop)"`
	writerParams
}

var _ = register(func() Probe {
	return &BlockWrite{Mode: "open", Rate: 1000, writerParams: defaultWriters()}
})

func (p *BlockWrite) takeLoad(l Load) {
	p.writerParams.takeLoad(l)
	p.Rate = l.capped().Rate
}

func (p *BlockWrite) traits() Traits {
	if p.Mode == "closed" {
		return p.writerTraits(measure.ClosedLoop)
	}
	return p.writerTraits(measure.OpenLoop)
}

// prepareBench writes as fast as possible unless the user chose a rate.
func (p *BlockWrite) prepareBench(c *Cell) error {
	if !c.chosen("max-bytes") {
		p.MaxBytes = 8 << 20
	}
	if !c.chosen("mode") && !c.chosen("rate") {
		p.Mode = "closed"
	}
	c.Metric, c.Paced = "store", p.Mode == "open"
	if !c.Paced {
		delete(c.Used, "rate")
	}
	return p.writerParams.prepareBench(c)
}

// Info implements Probe.
func (p *BlockWrite) Info() Info {
	metrics := []Metric{
		{Name: "store", Unit: measure.Seconds, Help: "StoreMsg latency including queueing, from the scheduled start (closed loop: from the call)"},
		{Name: "store_service", Unit: measure.Seconds, Help: "StoreMsg service time, without queueing (open loop)"},
		{Name: "store_sched_delay", Unit: measure.Seconds, Help: "scheduling delay of the load generator, excluded from other metrics (open loop)", Kind: measure.Harness},
	}
	if p.Mode == "closed" {
		metrics[0].ID, metrics[0].Title = "store_rate", "store rate"
	}
	return Info{
		Operation:   measure.BlockWrite,
		Name:        "block-write",
		Topic:       "message writes",
		Summary:     "block write latency and message rate (StoreMsg)",
		Why:         "StoreMsg holds the locks of the stream and its store, so one slow write blocks the whole stream. In a replicated stream, the leader's proposals queue behind it.",
		Metrics:     metrics,
		Footprint:   p.streamsFootprint(),
		Overhead:    grace + closeTimeout,
		NeedsCanary: p.Mode == "open" && p.Sync != "always",
		RateLimited: p.Mode == "open" && p.Rate <= maxLiveRate,
	}
}

// Run implements Probe.
func (p *BlockWrite) Run(ctx context.Context, env *Env) ([]measure.Measurement, error) {
	s, err := p.open(ctx, env)
	if err != nil {
		return nil, err
	}
	sampler, waits, start := env.StartSampler(), s.waitsAfter(env.Warmup), time.Now()
	outcomes, runErr := s.run(ctx, func(i int) load.Config {
		return load.Config{Workers: p.writers(i), Pacer: p.pacer(), Duration: env.Duration, Warmup: env.Warmup, Grace: grace}
	})
	stats := sampler.Stop()
	stats.Semaphore = waits()
	all := mergeOutcomes(outcomes)
	start = start.Add(env.Warmup)
	measured := []measure.Measurement{latencyMetric("store", start, all.Elapsed, stats, all.Response)}
	if p.Mode == "open" {
		measured = append(measured, latencyMetric("store_service", start, all.Elapsed, stats, all.Service),
			latencyMetric("store_sched_delay", start, all.Elapsed, stats, all.SchedDelay))
	}
	return s.attachWarnings(measured), joinErrors(runErr, outcomeError(all), s.close(ctx))
}

// pacer returns the pacer of one stream.
func (p *BlockWrite) pacer() load.Pacer {
	if p.Mode == "closed" {
		return load.Closed{}
	}
	return load.Open{Rate: p.Rate / float64(p.Streams)}
}
