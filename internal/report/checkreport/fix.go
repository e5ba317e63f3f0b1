package checkreport

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// UsualFix returns the fix for a finding whose cause has none of its own, and an alternative or "". A faster volume also
// removes the other problems that it can, so that the user does not have to replace the volume twice.
func UsualFix(run *results.Run, f evaluate.Finding, problems []evaluate.Finding) (fix, alternative string) {
	own := evaluate.FixOf(run, f)
	if f.Rule == evaluate.RuleRegression && f.Outcome == evaluate.Failed && !run.ChecksCluster() {
		if short := capacity.ShortagesOf(run); short != nil {
			return "find out what changed, and restore what the workload requires: " + describeShortages(short), ""
		}
	}
	if f.Rule == evaluate.RuleMemory {
		return memoryFix(run, f, problems), ""
	}
	if !evaluate.NeedsFasterVolume(run, f) {
		return own, ""
	}
	if f.Check().NeedsFasterVolume || f.AboutColdStart() {
		alternative = own
	}
	volume := capacity.FixFor(run, FixedTogether(run, f, problems)...)
	const throttle = "turn on the device's writeback throttling (wbt_lat_usec), which makes bursts of writes much smaller"
	switch {
	case volume.Throttled && volume.HasRates && volume.MedianFsync == 0 && volume.Unmodeled == nil:
		return throttle, ""
	case volume.Throttled:
		return throttle + ". Then use " + describeFasterVolume(run, f, volume), ""
	}
	return "use " + describeFasterVolume(run, f, volume), alternative
}

// FixedTogether returns the problems that one faster volume should remove along with f.
func FixedTogether(run *results.Run, f evaluate.Finding, problems []evaluate.Finding) []evaluate.Finding {
	if !joinsVolumeFix(run, f) || len(problems) == 0 {
		return []evaluate.Finding{f}
	}
	return slices.DeleteFunc(slices.Clone(problems), func(p evaluate.Finding) bool { return !joinsVolumeFix(run, p) })
}

// removedWith returns the IDs of the problems that the volume in the UsualFix of f removes, if that asks for one.
func removedWith(run *results.Run, f evaluate.Finding, problems []evaluate.Finding) (ids []string) {
	isLeadingMemory := f.Rule == evaluate.RuleMemory && len(problems) > 0 && problems[0].Rule == evaluate.RuleMemory
	if !isLeadingMemory && !joinsVolumeFix(run, f) {
		return nil
	}
	for _, p := range append([]evaluate.Finding{f}, problems...) {
		if joinsVolumeFix(run, p) {
			ids = append(ids, p.ID())
		}
	}
	return ids
}

// joinsVolumeFix reports whether one faster volume should remove f along with other problems. A slow restart stands
// alone, because it is usually cheaper to allow for it.
func joinsVolumeFix(run *results.Run, f evaluate.Finding) bool {
	return f.IsFault() && evaluate.NeedsFasterVolume(run, f) && !f.AboutColdStart()
}

// describeFigures returns the figures of a fix, and the thresholds that the volume must meet besides.
func describeFigures(fix capacity.Fix) (figures, conditions []string) {
	if !fix.HasRates {
		required := fix.Required.Amounts()
		figures = []string{prose.FormatCount(required.IOPS) + " IOPS", prose.FormatValue(required.Throughput, units.BytesPerSecond)}
	}
	latencies, conditions := describeLatencies(fix)
	return append(figures, latencies...), conditions
}

// describeLatencies is describeFigures without the rates.
func describeLatencies(fix capacity.Fix) (figures, conditions []string) {
	switch {
	case fix.HasMedianFsync:
		figures = append(figures, "a median fsync that stays under "+units.FormatLatency(fix.MedianFsync)+" (as this one's does)")
	case fix.MedianFsync > 0:
		figures = append(figures, "a median fsync under "+units.FormatLatency(fix.MedianFsync))
	}
	for _, unmodeled := range fix.Unmodeled {
		unmodeled.Scope = "" // the new volume must meet the threshold for every group
		if unmodeled.Metric() == metrics.Fsync && !unmodeled.Threshold.Custom {
			figures = append(figures, "an "+prose.FindingTitle(unmodeled)+" "+describeThreshold(unmodeled))
		} else {
			conditions = append(conditions, prose.FindingTitle(unmodeled)+" stays "+describeThreshold(unmodeled))
		}
	}
	return figures, conditions
}

// describeFasterVolume returns the volume that would remove a finding, with its figures. If the user is known to be on
// a cloud, it adds a type that has them.
func describeFasterVolume(run *results.Run, f evaluate.Finding, fix capacity.Fix) string {
	figures, conditions := describeFigures(fix)
	hasOwnThreshold := slices.ContainsFunc(fix.Unmodeled, func(unmodeled evaluate.Finding) bool { return unmodeled.Threshold.Custom })
	if figures == nil && !hasOwnThreshold {
		figures = []string{"lower latency"}
		if f.Metric() == metrics.Get || run.Workload.RandomReadThroughput() > 0 {
			figures = []string{"lower read latency"}
		}
	}

	text := "a volume" + prose.WithPrefix(" with ", page.JoinNames(figures))
	if figures != nil && conditions != nil {
		text += ","
	}
	text += prose.WithPrefix(" on which ", page.JoinNames(conditions))
	switch {
	case hasOwnThreshold: // vendors publish no latencies, so no cloud volume is known to meet it
		return text
	case fix.HasRates && conditions != nil:
		return text + ". This one already has the required " + prose.DescribeRates(fix.Required.Amounts())
	case fix.HasRates:
		return text
	case evaluate.LimitedByInstance(run, f):
		return text + ", on an instance type whose disk limits are at least that high"
	case fix.Cloud == "":
		return text
	case fix.Volume == nil:
		return text + ", which is more than any listed volume of " + fix.Cloud + " has"
	case fix.IsTestedType:
		return text + ". This volume's type should deliver that, so check the disk limits of your instance"
	}
	return text + ", such as " + describeProduct(*fix.Volume)
}

// describeThreshold returns the threshold of f as a text such as "under 10 ms".
func describeThreshold(f evaluate.Finding) string {
	t := f.Threshold
	words := map[profiles.Op]string{
		profiles.Less: "under ", profiles.LessEqual: "at or under ", profiles.Greater: "above ", profiles.GreaterEqual: "at or above ",
	}
	return words[t.Op] + prose.FormatThresholdValue(t.Metric, t.Value, t.BaseUnit())
}

// describeShortages returns a text such as "47.3 MB/s (now 39 MB/s)" for each shortage of a volume's speed.
func describeShortages(short []capacity.Shortage) string {
	var texts []string
	for _, s := range short {
		format := func(x float64) string { return prose.FormatCount(x) + " IOPS" }
		var name string
		switch s.Resource {
		case capacity.Throughput:
			format = func(x float64) string { return prose.FormatValue(x, units.BytesPerSecond) }
		case capacity.FsyncLatency:
			format = units.FormatLatency
			name = "a median fsync under "
		}
		texts = append(texts, prose.WithDetail(name+format(s.Required), "now "+format(s.Offered)))
	}
	return page.JoinNames(texts)
}

// describeProduct returns a text such as "AWS EBS gp3 with provisioned performance".
func describeProduct(v capacity.Volume) string {
	text := prose.VolumeName(v)
	if v.MinSize > prose.SmallestVolume {
		text += " of at least " + prose.QuantityUnits[volumetype.Size].Amount(float64(v.MinSize))
	}
	if v.ProvisionIOPS || v.ProvisionThroughput {
		text += " with provisioned performance"
	}
	return text
}
