package evaluate

// This file predicts the measurements of a run at another rate. A factor is a multiple of the workload's
// rates, as in workload.Workload.Scaled.

import (
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
)

// growth extrapolates the measurements of a run with the cost model, workload.Workload.Demand.
type growth struct {
	run      *results.Run
	measured Demand                      // zero if the workload did not run
	models   map[float64]workload.Demand // the results of model, by factor

	iops, writes, reads Capacity
	fsyncSeconds        float64 // the median, or 0 if it was not measured
}

func newGrowth(run *results.Run) *growth {
	rec := &run.Recording
	g := &growth{
		run:    run,
		models: map[float64]workload.Demand{},
		iops:   CapacityOf(rec, metrics.WriteIOPS),
		writes: CapacityOf(rec, metrics.WriteThroughput),
		reads:  CapacityOf(rec, metrics.ReadThroughput),
	}
	if fsyncs := rec.Rounds.Readings(metrics.Fsync).Merged(); fsyncs.Count() > 0 {
		g.fsyncSeconds = fsyncs.Quantile(0.5)
	}
	if demand := DemandOf(rec); demand != nil {
		g.measured = *demand
	}
	return g
}

// model returns the demand that the cost model computes at a factor.
func (g *growth) model(factor float64) workload.Demand {
	demand, found := g.models[factor]
	if !found {
		demand = g.run.Workload.Scaled(factor).DemandOn(g.fsyncSeconds)
		g.models[factor] = demand
	}
	return demand
}

// demand returns the IOPS and the throughputs that a run would measure at a factor.
func (g *growth) demand(factor float64) Demand {
	d := g.measured
	from, to := g.model(1), g.model(factor)
	sequential := extrapolate(d.ReadThroughput-d.RandomReads,
		from.ReadThroughput-from.RandomReads, to.ReadThroughput-to.RandomReads, factor)
	d.WriteIOPS = extrapolate(d.WriteIOPS, from.WriteIOPS, to.WriteIOPS, factor)
	d.WriteThroughput = extrapolate(d.WriteThroughput, from.WriteThroughput, to.WriteThroughput, factor)
	d.RandomReads = extrapolate(d.RandomReads, from.RandomReads, to.RandomReads, factor)
	d.ReadThroughput = sequential + d.RandomReads
	d.ReadIOPS = d.ReadThroughput / workload.RequestSize
	return d
}

// extrapolate returns a measured demand at a factor, at which its model goes from one value to another.
//
// The measurement changes in proportion to the model. But where the model has reached a cap, such as that on a
// consumer's state writes, it is an upper bound, and a lower measurement may still rise to it. The result
// therefore approaches the model by as much as the model departs from proportion to the rate.
func extrapolate(measured, from, to, factor float64) float64 {
	if measured <= 0 || from <= 0 { // there is no proportion
		return measured*factor + max(0, to-from)
	}
	if to <= 0 {
		return 0
	}
	change := to / from
	departure := max(factor/change, change/factor)
	expected := measured * change
	highest := min(to, measured*max(1, factor))
	return max(expected, min(highest, expected*departure))
}

// valueAt returns a function that predicts what the threshold of f is compared with at a factor. value is the
// measurement at the whole workload.
func (g *growth) valueAt(f Finding, value float64) func(factor float64) float64 {
	metric := f.Metric()
	switch metric {
	case metrics.IOPSShare:
		return g.iopsShare
	case metrics.ThroughputShare:
		return g.throughputShare()
	case metrics.WritebackWait:
		return func(factor float64) float64 { return burstOn(g.run, g.run.Workload.Scaled(factor)) / g.writes.Value }
	case metrics.WarmupWait:
		reads := *RandomReadsOf(g.run)
		return func(factor float64) float64 { return g.randomReads(reads, factor).Warmup().MaxWait }
	case metrics.Startup, metrics.CrashRecovery:
		return func(factor float64) float64 { return value * (g.startup(metric, factor) / g.startup(metric, 1)) }
	case metrics.Election: // the votes stay the same, but get fewer IOPS
		return func(factor float64) float64 { return value * g.queueing(factor) }
	case metrics.PublishRate:
		if !g.isRelative(f.Threshold) {
			return func(float64) float64 { return value }
		}
		return func(factor float64) float64 { return value / factor } // as if the threshold rose
	}
	if metric == metrics.BlockWrite {
		growthAt := g.blockWriteGrowth()
		return func(factor float64) float64 { return value * growthAt(factor) }
	}
	// A stream's fsyncs are proportional to the rate, and so are the bursts of writeback that operations wait for.
	return func(factor float64) float64 { return value * factor }
}

// blockWriteGrowth returns a function that predicts how many times as long a block write takes at a factor.
func (g *growth) blockWriteGrowth() func(factor float64) float64 {
	w := g.run.Workload
	hasMissBursts := w.HasMissBursts()
	shareAt := g.throughputShare()
	return func(factor float64) float64 {
		longer := factor
		if hasMissBursts {
			longer = missBurstGrowth(factor, shareAt(1), shareAt(factor))
		}
		if w.WaitsForFsync() {
			longer = max(longer, g.queueing(factor))
		}
		return longer
	}
}

// throughputShare returns a function that predicts metrics.ThroughputShare at a factor.
func (g *growth) throughputShare() func(factor float64) float64 {
	if reads := RandomReadsOf(g.run); reads != nil {
		return func(factor float64) float64 { return TotalShare(g.randomReads(*reads, factor).uses()) }
	}
	return func(factor float64) float64 { return TotalShare(g.throughputUses(factor)) }
}

// isRelative reports whether the threshold of a finding was given as a multiple of the message rate.
func (g *growth) isRelative(t *profiles.Threshold) bool {
	return slices.ContainsFunc(g.run.Thresholds, func(given profiles.Threshold) bool {
		return given.ID() == t.ID() && given.Level == t.Level && given.Relative()
	})
}

// iopsShare returns metrics.IOPSShare at a factor, or 0 if the IOPS were not measured.
func (g *growth) iopsShare(factor float64) float64 {
	if !g.iops.measured() {
		return 0
	}
	d := g.demand(factor)
	return (d.WriteIOPS + d.ReadIOPS) / g.iops.Value
}

// throughputUses returns the terms of metrics.ThroughputShare at a factor, without the run's own random reads.
func (g *growth) throughputUses(factor float64) []Use {
	d := g.demand(factor)
	uses := []Use{{d.WriteThroughput, g.writes}}
	if g.reads.Value > 0 {
		uses = append(uses, Use{d.ReadThroughput - d.RandomReads + g.newRandomReads(factor), g.reads})
	}
	return uses
}

// newRandomReads returns the bytes per second of the random reads that only begin at a higher rate, because subjects
// then reach their limit. The run has not measured their block loads, so they count as uncached, sequential reads.
func (g *growth) newRandomReads(factor float64) (throughput float64) {
	if g.run.Workload.HasRandomReads() {
		return 0
	}
	for _, reads := range g.run.Workload.Scaled(factor).RandomReads() {
		throughput += reads.ColdThroughput()
	}
	return throughput
}

// randomReads returns r at a factor, on the same volume and with the same memory.
func (g *growth) randomReads(r RandomReads, factor float64) RandomReads {
	r.workload = r.workload.Scaled(factor)
	r.others = g.throughputUses(factor)
	return r
}

// queueing returns how many times as long a synced write takes at a factor. Its latency is inversely
// proportional to the spare IOPS, and on a saturated volume proportional to the demand.
func (g *growth) queueing(factor float64) float64 {
	latency := func(share float64) float64 { return max(1, share) / (1 - min(share, maxShare)) }
	return latency(g.iopsShare(factor)) / latency(g.iopsShare(1))
}

// startup returns the I/O of a start-up metric at a factor, in bytes. An operation counts as the bytes that
// the volume reads in its time.
func (g *growth) startup(metric metrics.Metric, factor float64) float64 {
	d := g.model(factor)
	bytesPerOperation := float64(workload.RequestSize)
	if g.iops.Value > 0 && g.reads.Value > 0 {
		bytesPerOperation = g.reads.Value / g.iops.Value
	}
	bytes := d.StartupOperations*bytesPerOperation + d.StartupReads
	if metric == metrics.CrashRecovery {
		bytes += d.RecoveryReads
	}
	return bytes
}

// The range of the factors that growthUntil searches.
const minGrowth, maxGrowth = 1e-6, 1e6

// growthUntil returns the factor nearest to 1 from which misses is true. It returns +Inf if no higher rate
// misses, and 0 if every lower rate does.
//
// It takes small steps before it bisects, because a higher rate can need less: a small stream has no cold
// reads once it stays in the page cache.
func growthUntil(misses func(factor float64) bool) float64 {
	const step = 1.25
	if misses(1) {
		for high := 1.0; high > minGrowth; high /= step {
			if !misses(high / step) {
				return workload.Bisect(high/step, high, misses)
			}
		}
		return 0
	}
	for low := 1.0; low < maxGrowth; low *= step {
		if misses(low * step) {
			return workload.Bisect(low, low*step, misses)
		}
	}
	return math.Inf(1)
}
