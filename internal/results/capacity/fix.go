package capacity

import (
	"math"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// Fix is the volume that would remove some findings of a run, for one server.
type Fix struct {
	Required Requirements
	// HasRates reports that the tested volume already has the required IOPS and throughput.
	HasRates bool
	// MedianFsync is the highest latency that suffices, in seconds. It is 0 if the tested volume has that, unless
	// the volume lacks the rates and messages wait for fsyncs.
	MedianFsync float64
	// HasMedianFsync reports that the tested volume already has that latency.
	HasMedianFsync bool
	// Unmodeled are the findings that these figures do not remove, so the volume must also meet their thresholds.
	Unmodeled []evaluate.Finding
	// Cloud is the vendor that the user is known to be on, or "". Volume is its recommended type, or nil if none suffices.
	Cloud  string
	Volume *Volume
	// IsTestedType reports that the tested volume is of that type and large enough, so it should have sufficed.
	IsTestedType bool
	// Throttled reports that all this assumes writeback throttling, which the tested device has turned off.
	Throttled bool
}

// FixFor returns the volume on which a run would pass its thresholds. That includes the thresholds of the findings, even
// if the requirements usually leave them out because they are about a rare event.
func FixFor(run *results.Run, findings ...evaluate.Finding) Fix {
	fix := cheaperFix(run, thresholdsToFix(run, findings...))
	fix.MedianFsync = medianFsyncFor(run, fix, findings)
	measured, _ := measuredVolumeOf(run) // a latency that was not measured is 0
	fix.HasMedianFsync = measured.fsyncSeconds > 0 && measured.fsyncSeconds <= fix.MedianFsync
	for _, f := range findings {
		if f.IsThreshold() && !fix.removes(f) {
			fix.addUnmodeled(f)
		}
	}
	return fix
}

// cheaperFix returns the rates for the device as it is, or those with writeback throttling if they are much lower.
func cheaperFix(run *results.Run, thresholds []profiles.Threshold) Fix {
	asIs := fixOn(run, thresholds)
	canThrottle := run.Volume.QueueKnown() && !run.Volume.Device.ThrottlesWriteback
	if asIs.HasRates || !canThrottle {
		return asIs
	}
	changed := *run
	changed.Volume.Device.ThrottlesWriteback = true
	throttled := fixOn(&changed, thresholds)
	throttled.Throttled = true
	if asIs.Required.Throughput.Required > workload.Margin*throttled.Required.Throughput.Required {
		return throttled
	}
	return asIs
}

// medianFsyncFor returns the MedianFsync of a Fix.
func medianFsyncFor(run *results.Run, fix Fix, findings []evaluate.Finding) float64 {
	measured, _ := measuredVolumeOf(run) // a latency that was not measured is 0
	required := fix.Required.FsyncLatency.Required
	highest := math.Inf(1)
	for _, f := range findings {
		underLoad := f.Metric() != metrics.Fsync && evaluate.DependsOnLoad(run, f) && !f.AboutShortage()
		waitsForFsyncs := underLoad || f.Metric() == metrics.PublishRate
		if waitsForFsyncs && required > 0 {
			highest = min(highest, required)
		}
		// A stream's time in fsyncs is proportional to their latency, even where the model expects fewer of them.
		margin, known := f.Margin()
		if known && f.Metric() == metrics.StreamUtilization {
			highest = min(highest, measured.fsyncSeconds*margin/workload.Margin)
		}
	}
	newVolumeNeedsIt := !fix.HasRates && run.Workload.WaitsForFsync()
	if math.IsInf(highest, 1) || highest >= measured.fsyncSeconds && !newVolumeNeedsIt {
		return 0
	}
	return highest
}

// removes reports whether the figures of the fix remove f. That takes a figure which the tested volume lacks, and a
// threshold that the sizing model covers.
func (fix Fix) removes(f evaluate.Finding) bool {
	raisesRates := !fix.HasRates || fix.Throttled
	switch f.Metric() {
	case metrics.Fsync, metrics.BackendUtilization:
		return false
	case metrics.StreamUtilization:
		return fix.MedianFsync > 0
	case metrics.IOPSUtilization, metrics.ThroughputUtilization, metrics.WritebackWait, metrics.WarmupWait,
		metrics.ReplacementWait, metrics.ReplacementTime,
		metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput:
		return raisesRates
	}
	isModeled := !f.Threshold.Custom && f.Check().Kind != evaluate.Recovery
	return isModeled && (raisesRates || fix.MedianFsync > 0)
}

// addUnmodeled adds f, and keeps only the thresholds that no other one implies.
func (fix *Fix) addUnmodeled(f evaluate.Finding) {
	if slices.ContainsFunc(fix.Unmodeled, func(other evaluate.Finding) bool { return implies(*other.Threshold, *f.Threshold) }) {
		return
	}
	fix.Unmodeled = slices.DeleteFunc(fix.Unmodeled, func(other evaluate.Finding) bool { return implies(*f.Threshold, *other.Threshold) })
	fix.Unmodeled = append(fix.Unmodeled, f)
}

// implies reports whether a volume that meets the threshold a also meets b. Both must ask for speed.
func implies(a, b profiles.Threshold) bool {
	areQuantiles := a.Metric == b.Metric && a.Stat.Name == profiles.StatQuantile && b.Stat.Name == profiles.StatQuantile
	covers := a.ID() == b.ID() || areQuantiles && a.Stat.Quantile > b.Stat.Quantile
	return covers && (a.Value == b.Value || b.Passes(a.Value))
}

// isCustomRestart reports whether t is a threshold of the user's on the time of a restart.
func isCustomRestart(t profiles.Threshold) bool {
	return t.Custom && evaluate.CheckOf(string(t.Metric)).Kind == evaluate.Restart
}

// thresholdsToFix returns the thresholds of a run, and those of the findings as ones that the requirements must meet.
func thresholdsToFix(run *results.Run, findings ...evaluate.Finding) []profiles.Threshold {
	// A restart needs far more than the load, so its threshold must not enter the fix for another problem.
	thresholds := slices.DeleteFunc(slices.Clone(run.Thresholds), isCustomRestart)
	for _, f := range findings {
		switch {
		case !f.IsThreshold():
		case f.Threshold.Custom && f.Metric().Is(metrics.Histogram): // higher rates do not assure a latency, so the fix states it
			thresholds = slices.DeleteFunc(thresholds, func(t profiles.Threshold) bool { return t.Custom && t.ID() == f.ID() })
		case f.Metric() != metrics.Fsync: // slow fsyncs are not a rare event
			strict := *f.Threshold
			strict.Custom = true
			thresholds = append(thresholds, strict)
		}
	}
	return thresholds
}

// ShortagesOf returns the IOPS, the throughput or the fsync latency of which the volume of a run has less than its
// workload requires, whatever latencies the user asks for besides. It returns nil if the run does not show the volume's capacity.
func ShortagesOf(run *results.Run) (short []Shortage) {
	measured, ok := measuredVolumeOf(run)
	if !ok {
		return nil
	}
	isObjective := func(t profiles.Threshold) bool {
		return isCustomRestart(t) || t.Custom && t.Metric.Is(metrics.Histogram)
	}
	ofWorkload, _ := sizingOfRun(run, slices.DeleteFunc(slices.Clone(run.Thresholds), isObjective))
	required := ofWorkload.requirements().Amounts()
	if measured.iops.Value < required.IOPS && !measured.iops.AtLeast {
		short = append(short, Shortage{Resource: IOPS, Required: required.IOPS, Offered: measured.iops.Value})
	}
	if measured.throughput.Value < required.Throughput && !measured.throughput.AtLeast {
		short = append(short, Shortage{Resource: Throughput, Required: required.Throughput, Offered: measured.throughput.Value})
	}
	if required.FsyncLatency > 0 && measured.fsyncSeconds > required.FsyncLatency {
		short = append(short, Shortage{Resource: FsyncLatency, Required: required.FsyncLatency, Offered: measured.fsyncSeconds})
	}
	return short
}

// fixOn returns the rates and the recommended type of a Fix, for the device of a run as it is.
func fixOn(run *results.Run, thresholds []profiles.Threshold) Fix {
	s, volume := sizingOfRun(run, thresholds)
	a := s.assess(volume)
	fix := Fix{Required: a.Required, HasRates: a.shortOf(IOPS, Throughput) == nil, Cloud: run.Cloud()}
	if fix.Cloud == "" {
		return fix
	}
	recommended := Recommendation{Volumes: s.volumes()}.With(Recommended)
	i := slices.IndexFunc(recommended, func(v Volume) bool { return v.Vendor == fix.Cloud })
	if i < 0 {
		return fix
	}
	fix.Volume = &recommended[i]
	fix.IsTestedType = fix.Volume.Name == run.KnownType().Name && fix.Volume.MinSize <= run.VolumeSize()
	return fix
}

// RequireFor returns what one server needs for the workload of a run to pass the run's thresholds.
func RequireFor(run *results.Run) Requirements {
	s, _ := sizingOfRun(run, run.Thresholds)
	return s.requirements()
}

// sizingOfRun returns the volume of a run, and the sizing of the servers whose load ran on it. The verdict rests on the
// demand that the run measured. Wherever that exceeds the formula's, each server's demand is raised by the same factor.
func sizingOfRun(run *results.Run, thresholds []profiles.Threshold) (sizing, Supply) {
	measured, _ := measuredVolumeOf(run) // a rate that was not measured is 0, and so too low
	volume := measured.supplyFor(run)
	volume.tested = testedLoadOf(run)
	return sizingOn(volume, run.Workload, thresholds), volume
}

// MemoryReliedOn returns the bytes of memory that a server needs for the verdict of a run to hold. It returns 0 if the
// user gave the memory, or if the volume would serve all gets and KV puts without a cache.
func MemoryReliedOn(run *results.Run) units.Size {
	server := run.Workload.Server
	if !server.MemoryAssumed || !evaluate.OverloadedWithoutCache(run) {
		return 0
	}
	toCache := units.Size(run.Workload.RequiredMemory())
	if toCache == 0 { // the size of the streams is unknown
		return server.Memory
	}
	return min(toCache, server.Memory)
}
