package capacity

// This file has the model of each statistic that a check measures under load. A formula works in both directions: it
// predicts the value on a volume, and it sizes the volume for a threshold.

import (
	"slices"
	"sync"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// formula relates a statistic to one rate of a volume: its IOPS, its bytes per second, or its consecutive fsyncs per second.
type formula struct {
	purpose  Purpose
	id       string // of the statistic, such as election.max
	quantity volumetype.Quantity
	// demand is the steady load, if the formula has one. With isUtilization, the statistic is the part of the rate that it takes.
	demand        float64
	isUtilization bool
	// isWorstCase marks a formula of which checks have measured a small part, because the worst case is rare.
	isWorstCase bool

	valueOn func(rate float64) float64
	rateFor func(value float64) float64
}

// One fsync on ext4 causes fsyncWrites device writes with fsyncBytes in total: the data and a journal commit.
const (
	fsyncWrites = 1 + workload.CommitWrites
	fsyncBytes  = workload.SmallWriteBytes + workload.CommitBytes
)

// On a volume with one queue, the writes of an fsync and the transfer of its bytes add up. Each gets a fraction
// of the latency that a threshold allows.
const (
	fsyncWriteFraction    = 0.75
	fsyncTransferFraction = 0.25
)

// formulas returns those of a server. If several have the same statistic, the worst value counts.
func (s serverSizing) formulas() []formula {
	return slices.Concat(s.iopsFormulas(), s.throughputFormulas(), s.fsyncFormulas())
}

func (s serverSizing) iopsFormulas() []formula {
	load := s.demand.IOPS()
	iopsAt := func(rate float64) float64 { return s.atRate(rate).Demand().WriteIOPS }
	return ofQuantity(volumetype.IOPS, append(
		s.blockLoadFormulas(workload.Task{Load: load, Work: s.demand.BlockLoad / workload.RequestSize}),
		utilizationFormula(ForSerialFsyncs, s.workload.SerialFsyncs()*fsyncWrites),
		ownRateFormula(metrics.WriteIOPS),
		publishRateFormula(load, iopsAt).asWorstCase(), // messages share more fsyncs on a busy volume
		waitFormula(ForElection, "election.max", workload.Task{Load: load, Work: s.demand.ElectionWrites}).asWorstCase(),
		waitFormula(ForFsync, s.fsyncThresholdID(), workload.Task{Work: fsyncWrites / fsyncWriteFraction}),
	))
}

func (s serverSizing) throughputFormulas() []formula {
	periodicSync := waitFormula(ForPeriodicSync, "write_full_state_sync.max", s.periodicSync()).asWorstCase()
	periodicSync.demand = 0 // it is only that of the other streams
	return ofQuantity(volumetype.Throughput, append(
		s.blockLoadFormulas(workload.Task{Load: s.demand.Throughput(), Work: s.demand.BlockLoad}),
		s.cacheMissBurstFormula(),
		periodicSync,
		ownRateFormula(metrics.WriteThroughput),
		ownRateFormula(metrics.ReadThroughput),
		waitFormula(ForFsync, s.fsyncThresholdID(), workload.Task{Work: fsyncBytes / fsyncTransferFraction}),
	))
}

// fsyncFormulas has only the formulas in which the fsync latency matters to the server.
func (s serverSizing) fsyncFormulas() (formulas []formula) {
	w := s.workload
	if w.SerialFsyncs() > 0 {
		fsyncsAt := func(rate float64) float64 { return s.atRate(rate).SerialFsyncs() }
		formulas = append(formulas, utilizationFormula(ForSteadyLoad, w.SerialFsyncs()), publishRateFormula(0, fsyncsAt))
	}
	if fsyncs := electionFsyncs(w); fsyncs > 0 {
		formulas = append(formulas, waitFormula(ForElection, "election.max", workload.Task{Work: fsyncs}))
	}
	if w.WaitsForFsync() {
		formulas = append(formulas, waitFormula(ForFsync, s.fsyncThresholdID(), workload.Task{Work: 1}))
	}
	return ofQuantity(volumetype.FsyncLatency, formulas)
}

func ofQuantity(quantity volumetype.Quantity, formulas []formula) []formula {
	for i := range formulas {
		formulas[i].quantity = quantity
	}
	return formulas
}

func (f formula) asWorstCase() formula {
	f.isWorstCase = true
	return f
}

func waitFormula(purpose Purpose, id string, task workload.Task) formula {
	return formula{purpose: purpose, id: id, demand: task.Load, valueOn: task.Seconds, rateFor: task.RateFor}
}

// utilizationFormula is for the part of its time that a stream spends on one fsync after another.
func utilizationFormula(purpose Purpose, demand float64) formula {
	divide := func(x float64) float64 { return demand / x }
	return formula{purpose: purpose, id: string(metrics.StreamUtilization), demand: demand, isUtilization: true, valueOn: divide, rateFor: divide}
}

// ownRateFormula is for a threshold on a rate of the volume itself.
func ownRateFormula(metric metrics.Metric) formula {
	same := func(rate float64) float64 { return rate }
	return formula{purpose: ForThreshold, id: string(metric), valueOn: same, rateFor: same}
}

// publishRateFormula is for the highest msg/s with sync always. needAt returns the rate that some msg/s take.
func publishRateFormula(demand float64, needAt func(messages float64) float64) formula {
	const fewest, most = 1e-3, 1e9 // msg/s
	valueOn := func(rate float64) float64 {
		return workload.Bisect(fewest, most, func(messages float64) bool { return needAt(messages) > rate })
	}
	return formula{purpose: ForPublishRate, id: string(metrics.PublishRate), demand: demand, valueOn: valueOn, rateFor: needAt}
}

// blockLoadFormulas are for the writes that wait while their stream reads a cold block. If the streams read cold blocks all
// the time, more than 1% of the writes may wait, so the p99 counts too.
func (s serverSizing) blockLoadFormulas(load workload.Task) []formula {
	formulas := []formula{waitFormula(ForBlockLoad, "block_write.max", load).asWorstCase()}
	if s.demand.ReadThroughput > 0 {
		formulas = append(formulas, waitFormula(ForBlockLoad, "block_write.p99", load).asWorstCase())
	}
	return formulas
}

// cacheMissBurstFormula is for the publishes that wait for a burst of uncached gets. A longer burst has more of them.
func (s serverSizing) cacheMissBurstFormula() formula {
	const shortest, longest = 1e-6, 1e3 // seconds
	rateFor := func(seconds float64) float64 {
		burst := s.workload.LargestCacheMissBurst(seconds)
		otherLoad := s.demand.Throughput() - burst.MeanBytes/seconds
		return workload.Task{Load: otherLoad, Work: burst.Bytes / workload.StreamEfficiency}.RateFor(seconds)
	}
	valueOn := func(rate float64) float64 {
		if s.demand.RandomReads == 0 {
			return 0
		}
		return workload.Bisect(shortest, longest, func(seconds float64) bool { return rateFor(seconds) <= rate })
	}
	return formula{purpose: ForCacheMissBurst, id: "block_write.max", isWorstCase: true, valueOn: valueOn, rateFor: rateFor}
}

// periodicSync returns the periodic sync of the busiest stream. That stream is blocked meanwhile, but the others go on.
func (s serverSizing) periodicSync() workload.Task {
	const writtenAndRead = 2
	dirtyAge := min(workload.WritebackAge, s.workload.Server.SyncInterval.Period())
	own := writtenAndRead * s.demand.LargestSync / dirtyAge.Seconds()
	return workload.Task{Load: max(0, s.demand.Throughput()-own), Work: s.demand.LargestSync}
}

// atRate returns the workload of the server with its rates scaled to a total in msg/s.
func (s serverSizing) atRate(rate float64) workload.Workload {
	if s.workload.Rate() == 0 { // a server of a layout may hold only idle streams
		return s.workload
	}
	return s.workload.Alone().At(workload.Scenario{Rate: rate / s.workload.Rate()})
}

// fsyncThresholdID returns the ID of the thresholds that fsyncs must meet. Unless messages wait for fsyncs,
// only the median counts, and a volume that meets the requirements may get a warning about the p99.
func (s serverSizing) fsyncThresholdID() string {
	if s.workload.WaitsForFsync() {
		return "fsync.p99"
	}
	return "fsync.p50"
}

// fsyncsPerVote is the time for which a Raft group holds the I/O semaphore in an election, in fsync latencies. It writes
// its term and then its vote, and syncs the file and the directory for each. Each of those four fsyncs waits for the
// journal commit in progress, and then for its own.
const fsyncsPerVote = 8

// electionFsyncs returns the time of an election in fsync latencies, or 0 if no vote waits for the I/O semaphore.
func electionFsyncs(w workload.Workload) float64 {
	groups := w.RaftGroups()
	semaphore := w.Server.Semaphore
	if semaphore == 0 || groups <= semaphore {
		return 0
	}
	return fsyncsPerVote * float64(groups) / float64(semaphore)
}

// predictor returns the results.Formula of a server. It remembers its results, because the judge asks for each value often.
func (s serverSizing) predictor() results.Formula {
	type question struct {
		id     string
		volume results.Speed
	}
	formulas := s.formulas()
	var answers sync.Map
	return func(t profiles.Threshold, volume results.Speed) (results.Estimate, bool) {
		if limitsFsyncLatency(t) { // the median shows only that a higher percentile exceeds its threshold
			e := results.Estimate{Value: volume.Fsync, Likely: &volume.Fsync, LimitedBy: metrics.Fsync, UsesFsync: true}
			return e, t.HasID("fsync.p50") || !t.Passes(volume.Fsync)
		}
		q := question{t.ID(), volume}
		answer, known := answers.Load(q)
		if !known {
			answer = s.estimate(formulas, t, volume)
			answers.Store(q, answer)
		}
		e, _ := answer.(results.Estimate)
		return e, e.LimitedBy != ""
	}
}

// estimate returns the worst value that the formulas give for the statistic of t, or the zero value if none has it.
func (s serverSizing) estimate(formulas []formula, t profiles.Threshold, volume results.Speed) (worst results.Estimate) {
	if seconds, isStart := s.startSeconds(t.Metric, volume.IOPS, volume.Throughput); isStart {
		return results.Estimate{Value: seconds, Likely: &seconds, LimitedBy: metrics.WriteThroughput}
	}
	rates := map[volumetype.Quantity]results.Estimate{
		volumetype.IOPS:         {Value: volume.IOPS, LimitedBy: metrics.WriteIOPS},
		volumetype.Throughput:   {Value: volume.Throughput, LimitedBy: metrics.WriteThroughput},
		volumetype.FsyncLatency: {Value: 1 / volume.Fsync, LimitedBy: metrics.Fsync},
	}
	isWorse := func(a, b float64) bool { return a > b }
	if t.BaseUnit() == units.PerSecond || t.BaseUnit() == units.BytesPerSecond {
		isWorse = func(a, b float64) bool { return a < b }
	}
	for _, f := range formulas {
		if !t.HasID(f.id) {
			continue
		}
		rate := rates[f.quantity]
		value := f.valueOn(rate.Value)
		if worst.LimitedBy == "" || isWorse(value, worst.Value) {
			worst.Value = value
			worst.LimitedBy = rate.LimitedBy
		}
		if !f.isWorstCase && (worst.Likely == nil || isWorse(value, *worst.Likely)) {
			worst.Likely = &value
		}
		worst.UsesFsync = worst.UsesFsync || rate.LimitedBy == metrics.Fsync
	}
	return worst
}
