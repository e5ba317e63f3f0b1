package capacity

import (
	"math"
	"slices"

	"storebench/internal/volumetype"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// RequirementsOf is what the run's steps and limits tell of that; nil for nothing.
func RequirementsOf(run *results.Run) *results.Requirements {
	need := &results.Requirements{Sustained: sustainedRate(run)}
	for i := range run.Profile.Thresholds {
		limit := &run.Profile.Thresholds[i]
		for step, m := range run.Measurements() {
			if step.Informative || step.Raft || !limit.Matches(step.Subject(m)) {
				continue
			}
			if flush, ok := fsyncRequirement(limit, m); ok {
				if limit.Stat.Quantile < tailQuantile {
					flush.Bound = min(flush.Bound, maxFsyncLatency(run))
				}
				need.Fsyncs = append(need.Fsyncs, flush)
			} else if burst, ok := burstOf(limit, step, m); ok && limit.Level == profiles.LevelFail {
				need.Bursts = append(need.Bursts, burst)
			}
		}
	}
	if need.Sustained == nil && need.Bursts == nil {
		return nil
	}
	if need.Sustained != nil {
		need.Files, need.Bytes = filesOf(run), spaceFor(run.Profile.Workload)
		need.Volumes = volumeTypes(need, need.Bytes)
	}
	return need
}

// RequirementsFindings says whether the run tells what its workload asks of a disk.
func RequirementsFindings(run *results.Run) []results.Finding {
	f := results.Finding{Name: results.RuleCounted, Status: results.Pass, Reasons: []string{"met"}}
	if sustainedRate(run) == nil {
		f.Status, f.NoData = results.Inconclusive, true
		setReason(&f, "no data: no block device was seen below this file system, or it was busy all of the time, so nothing could be counted: name a directory on a disk of this machine that has time to spare")
	}
	for _, in := range run.Incidents {
		storm := slices.ContainsFunc(run.Step(in.Step).Measurements, func(m measure.Measurement) bool { return m.Kind == measure.Batch })
		switch {
		case f.NoData && in.Kind == results.ToolError:
			setReason(&f, "no data: %s", in.Detail)
		case !f.NoData && in.Kind == results.Aborted && !storm: // of a storm it is known how far it came
			f.Status = results.Inconclusive
			setReason(&f, "this disk is too slow to count what %s asks: count on a faster one", in.Step)
		}
	}
	return []results.Finding{f}
}

// sustainedRate is the median of the rounds that counted what the workload has the device do.
func sustainedRate(run *results.Run) *results.IORate {
	var work results.IORate
	parts := map[string]*float64{measure.Reads: &work.Reads, measure.Writes: &work.Writes, measure.Flushes: &work.Flushes, measure.WrittenBytes: &work.Bytes}
	found := false
	for _, m := range run.Measurements() {
		if part := parts[m.Labels[measure.DemandLabel]]; m.Kind == measure.Demand && part != nil {
			*part, found = medianValue(m), true
		}
	}
	if !found {
		return nil
	}
	return &work
}

// filesOf is how many files a server with the workload has.
func filesOf(run *results.Run) float64 {
	for _, m := range run.Measurements() {
		if m.Kind == measure.Demand && m.Labels[measure.DemandLabel] == measure.Files {
			return medianValue(m)
		}
	}
	return 0
}

// spaceFor is what a workload stores, and for each stream that is written to a Raft log until a snapshot takes its place
// (8 MB, compactSizeMin in jetstream_cluster.go), a block that is written and one that is compacted (8 MB each).
func spaceFor(w profiles.Workload) int64 {
	if w.Stored == 0 {
		return 0
	}
	return int64(w.Stored) + int64(w.Streams)*24<<20
}

// medianValue is that of the rounds that have a value; 0 where none has.
func medianValue(m measure.Measurement) float64 {
	rounds := slices.DeleteFunc(slices.Clone(m.Rounds), func(r measure.Round) bool { return r.Value == nil })
	if len(rounds) == 0 {
		return 0
	}
	return medianOf(rounds, func(r measure.Round) float64 { return *r.Value })
}

func medianOf(rounds []measure.Round, of func(measure.Round) float64) float64 {
	var all []float64
	for _, r := range rounds {
		all = append(all, of(r))
	}
	return measure.Median(all)
}

// fsyncRequirement is a limit on a quantile of flushes.
func fsyncRequirement(limit *profiles.Threshold, m measure.Measurement) (results.FsyncRequirement, bool) {
	if m.Kind != measure.FileSync || limit.Stat.Name != profiles.StatQuantile {
		return results.FsyncRequirement{}, false
	}
	took, _ := measure.MergedRounds(m.Rounds).QuantileOfAll(limit.Stat.Quantile)
	return results.FsyncRequirement{Stat: limit.Stat, Level: limit.Level, Bound: limit.Bound, Observed: took}, results.Finite(took) != nil
}

// maxFsyncLatency is how long the usual flush of one writer may take, in seconds, for the messages of a workload that wait for
// flushes; infinite for others. Streams that flush side by side wait for each other's commit of the journal, so two of them
// store one message in that time. Where flushes are shared a publisher waits for about six. Both are as real groups did on ext4
// (docs/accuracy.md).
func maxFsyncLatency(run *results.Run) float64 {
	w := run.Profile.Workload
	if w.Sync != "always" || w.Rate <= 0 {
		return math.Inf(1)
	}
	messages := max(1, float64(w.Streams)/2)
	for _, s := range run.Steps {
		if s.GroupCommit {
			messages = float64(s.Writers) / 6
		}
	}
	return messages / w.Rate
}

// burstOf is a limit on bytes a second, or on how long something takes that is done in one go: what the
// device did for it, in the time that the limit leaves.
func burstOf(limit *profiles.Threshold, step results.Step, m measure.Measurement) (results.Burst, bool) {
	burst := results.Burst{Title: step.Fill(limit.Title)}
	if m.Unit == measure.BytesPerSecond && limit.Op.HigherIsBetter() {
		burst.Bytes, burst.Measured = limit.Bound, medianValue(m)
		return burst, true
	}
	oneGo := m.Kind == measure.Batch || m.Kind == measure.Latency && (step.Loop == measure.Once || oncePerMark(step, m))
	counted := func(r measure.Round) bool {
		d := r.Context.Device
		return d != nil && !d.Hidden && r.Distribution != nil && r.Distribution.Count()+r.Distribution.Lost() > 0
	}
	rounds := slices.DeleteFunc(slices.Clone(m.Rounds), func(r measure.Round) bool { return !counted(r) })
	if !oneGo || limit.Stat.Name != profiles.StatMax || m.Unit != measure.Seconds || len(rounds) == 0 {
		return burst, false
	}
	each := func(count func(*measure.Device) uint64) float64 {
		return medianOf(rounds, func(r measure.Round) float64 {
			return float64(count(r.Context.Device)) / doneIn(r, m.Kind) / limit.Bound
		})
	}
	burst.Threshold, burst.Seconds = limit.Bound, medianOf(rounds, func(r measure.Round) float64 { return r.Distribution.AtLeast().Max() })
	burst.AtLeast = slices.ContainsFunc(rounds, func(r measure.Round) bool { return r.Distribution.Lost() > 0 })
	burst.IORate = results.IORate{
		Reads: each(func(d *measure.Device) uint64 { return d.Reads }), Writes: each(func(d *measure.Device) uint64 { return d.Writes }),
		Flushes: each(func(d *measure.Device) uint64 { return d.Flushes }), Bytes: each(func(d *measure.Device) uint64 { return d.ReadBytes + d.WrittenBytes }),
	}
	return burst, true
}

// oncePerMark says whether a measurement has one value for each marked operation, as the stall of a periodic sync has.
func oncePerMark(s results.Step, m measure.Measurement) bool {
	return slices.ContainsFunc(s.Measurements, func(mark measure.Measurement) bool {
		return mark.Kind == measure.Marker && measure.MergedRounds(mark.Rounds).Count() == measure.MergedRounds(m.Rounds).Count()
	})
}

// doneIn is how often a round did what its limit is about; less than once where it was cut.
func doneIn(r measure.Round, kind measure.Kind) float64 {
	switch {
	case r.Progress > 0:
		return r.Progress
	case kind == measure.Batch:
		return 1
	}
	return float64(r.Distribution.Count() + r.Distribution.Lost())
}

// volumeTypes are the types that are sold, by their published limits.
func volumeTypes(n *results.Requirements, stored int64) (all []results.VolumeType) {
	need := volumetype.Need{Sustained: loadOf(*n.Sustained)}
	need.WorstMinute = need.Sustained
	for _, m := range n.Bursts {
		load, worst := loadOf(m.IORate), &need.WorstMinute
		worst.Reads, worst.Writes, worst.Bytes = max(worst.Reads, load.Reads), max(worst.Writes, load.Writes), max(worst.Bytes, load.Bytes)
	}
	for _, t := range volumetype.All() {
		v := results.VolumeType{Title: t.Title, Note: t.Note}
		v.MinSize, v.Shortfall = t.Smallest(need, stored)
		v.AnySize = v.MinSize == int64(t.From)
		all = append(all, v)
	}
	return all
}

func loadOf(w results.IORate) volumetype.Load {
	return volumetype.Load{Reads: w.Reads, Writes: w.Writes, Bytes: w.Bytes}
}

// tailQuantile is the lowest quantile that counts as a tail latency.
const tailQuantile = 0.9
