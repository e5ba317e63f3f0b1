package checkreport

import (
	"fmt"
	"slices"
	"strings"
	"sync"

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

// lazyFixes returns a function that calls capacity.FixesFor once, because that takes several evaluations.
func lazyFixes(run *results.Run, v evaluate.Verdict) func() (least, whole capacity.Fix) {
	return sync.OnceValues(func() (least, whole capacity.Fix) { return capacity.FixesFor(run, v) })
}

// fixFor returns the smaller of the fixes that removes f, or an empty one. A slow restart has none unless it fails, because it is
// usually cheaper to allow for it.
func (r Builder) fixFor(f evaluate.Finding) capacity.Fix {
	if !capacity.IsFixable(r.Run, f) {
		return capacity.Fix{}
	}
	least, whole := r.fixes()
	isSame := func(other evaluate.Finding) bool { return other.ID() == f.ID() && other.Outcome == f.Outcome }
	switch {
	case slices.ContainsFunc(least.Removes, isSame):
		return least
	case f.AboutColdStart():
		return capacity.Fix{}
	}
	return whole
}

// usualFix returns the fix for a finding whose cause has none of its own, and an alternative or "". own is the advice of its
// check. The fix also removes the other problems that it can, so that the user does not have to replace the volume twice.
func (r Builder) usualFix(f evaluate.Finding, own string) (fix, alternative string) {
	if f.Rule == evaluate.RuleRegression && f.Outcome == evaluate.Failed && !r.Run.ChecksCluster() {
		if short := capacity.ShortagesOf(r.Run); short != nil {
			return "find out what changed, and restore what the workload requires: " + describeShortages(short), ""
		}
	}
	change := r.fixFor(f)
	switch {
	case change.IsEmpty():
		return own, ""
	case f.Setting() != "", change.Throttle, f.IsThreshold() && f.IsFault() && !f.Check().NeedsFasterVolume && !f.AboutColdStart():
		return describeFix(r.Run, change), ""
	}
	return describeFix(r.Run, change), own
}

// withFixForPass returns the problem of an answer with what a PASS takes, unless its fix is that already.
func (r Builder) withFixForPass(p Problem) Problem {
	if r.Verdict.Status == results.Pass || r.lacksEvidence() {
		return p
	}
	_, whole := r.fixes()
	changes := changesOf(r.Run, whole)
	isNew := func(f evaluate.Finding) bool { return !slices.Contains(p.Removes, f.ID()) }
	var goal string
	switch {
	case len(changes) == 0, slices.Equal(changes, changesOf(r.Run, r.fixFor(r.LeadingFinding()))):
		return p
	case whole.Verdict == results.Pass:
		goal = "For a PASS, "
	case whole.Verdict == results.Warn && p.Removes != nil && slices.ContainsFunc(whole.Removes, isNew):
		goal = "For fewer warnings, "
	default:
		return p
	}
	p.ForPass = prose.Sentences(goal + strings.Join(changes, also))
	p.forPassAfterFix = p.ForPass
	isInFix := func(change string) bool { return strings.Contains(prose.Uncapitalize(p.Remedy), change) }
	if others := slices.DeleteFunc(slices.Clone(changes), isInFix); len(others) > 0 && len(others) < len(changes) {
		p.forPassAfterFix = prose.Sentences(goal + "do the same, but " + strings.Join(others, also))
	}
	p.Removes = append(p.Removes, idsOf(slices.DeleteFunc(slices.Clone(whole.Removes), evaluate.Finding.AboutColdStart))...)
	return p
}

func idsOf(findings []evaluate.Finding) (ids []string) {
	for _, f := range findings {
		ids = append(ids, f.ID())
	}
	return ids
}

// also joins the changes of a fix.
const also = ". Also "

// describeFix returns what must change, or "" for an empty fix.
func describeFix(run *results.Run, fix capacity.Fix) string {
	return strings.Join(changesOf(run, fix), also)
}

// changesOf returns the changes of a fix, as clauses that start with a verb.
func changesOf(run *results.Run, fix capacity.Fix) (changes []string) {
	if fix.Throttle {
		changes = append(changes, "turn on the device's writeback throttling (wbt_lat_usec), which makes bursts of writes much smaller")
	}
	changes = append(changes,
		describeVolumeChange(run, fix),
		prose.WithPrefix("use an instance type whose disks sustain ", page.JoinNames(describeRates(fix.Instance))),
		describeMemoryChange(run, fix.MemorySettings))
	for _, f := range fix.Settings {
		changes = append(changes, evaluate.FixOf(run, f))
	}
	return prose.Unique(changes)
}

// describeRates returns the IOPS and the throughput of a, as far as they are set.
func describeRates(a capacity.Amounts) (figures []string) {
	if a.IOPS > 0 {
		figures = append(figures, prose.FormatCount(a.IOPS)+" IOPS")
	}
	if a.Throughput > 0 {
		figures = append(figures, prose.FormatValue(a.Throughput, units.BytesPerSecond))
	}
	return figures
}

// describeFigures returns the figures of a fix's volume, and the thresholds that it must meet besides.
func describeFigures(fix capacity.Fix) (figures, conditions []string) {
	figures = describeRates(fix.Volume)
	if fix.Volume.Size > 0 {
		figures = append(figures, prose.QuantityUnits[volumetype.Size].Amount(fix.Volume.Size))
	}
	if fix.Volume.FsyncLatency > 0 {
		figures = append(figures, "a median fsync under "+units.FormatLatency(fix.Volume.FsyncLatency))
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

// describeVolumeChange returns the volume of a fix, or "" if that can stay. If the user is known to be on a cloud, it adds a
// type that has its figures.
func describeVolumeChange(run *results.Run, fix capacity.Fix) string {
	if backend := describeRates(fix.Backend); backend != nil {
		return describeBackendChange(fix, backend)
	}
	figures, conditions := describeFigures(fix)
	if figures == nil && conditions == nil {
		return ""
	}
	hasOwnThreshold := slices.ContainsFunc(fix.Unmodeled, func(f evaluate.Finding) bool { return f.Threshold.Custom })
	if figures == nil && !hasOwnThreshold {
		figures = []string{"lower latency"}
		if run.Workload.RandomReadThroughput() > 0 {
			figures = []string{"lower read latency"}
		}
	}
	text := prose.WithPrefix(" with ", page.JoinNames(figures))
	if figures != nil && conditions != nil {
		text += ","
	}
	text += prose.WithPrefix(" on which ", page.JoinNames(conditions))

	text = "use a volume" + text
	switch {
	case hasOwnThreshold, fix.Cloud == "": // vendors publish no latencies, so no cloud volume is known to meet such a threshold
		return text
	case fix.Product == nil:
		return text + ", which is more than any listed volume of " + fix.Cloud + " has"
	case fix.IsTestedType:
		return text + ". This volume's type should deliver that, so check the disk limits of your instance"
	}
	return text + ", such as " + describeProduct(*fix.Product)
}

// describeBackendChange is describeVolumeChange for volumes that share a limit, which must have some rates together.
func describeBackendChange(fix capacity.Fix, rates []string) string {
	text := fmt.Sprintf("give the backend %s, or each server its own disks with %s", page.JoinNames(rates), page.JoinNames(describeRates(fix.Volume)))
	fix.Volume.IOPS = 0
	fix.Volume.Throughput = 0
	figures, conditions := describeFigures(fix)
	return text + prose.WithPrefix(". Both need ", page.JoinNames(figures)) + prose.WithPrefix(". Make sure that ", page.JoinNames(conditions))
}

// describeMemoryChange returns the settings of the memory that must change, or "".
func describeMemoryChange(run *results.Run, m capacity.MemorySettings) string {
	goMemLimit := units.Size(m.GoMemLimit)
	switch {
	case m.MemoryLimit > 0:
		return fmt.Sprintf("give each server %s of memory and GOMEMLIMIT=%v", prose.FormatBytes(int64(m.MemoryLimit)), goMemLimit)
	case goMemLimit == 0:
		return ""
	case run.Workload.Server.GoMemLimit == 0:
		return fmt.Sprintf("set GOMEMLIMIT=%v on the servers, and add `--gomemlimit %[1]v` to this command", goMemLimit)
	}
	return fmt.Sprintf("set GOMEMLIMIT=%v on the servers", goMemLimit)
}

// describeThreshold returns the threshold of f as a text such as "under 10 ms".
func describeThreshold(f evaluate.Finding) string {
	t := f.Threshold
	words := map[profiles.Op]string{
		profiles.Less: "under ", profiles.LessEqual: "at or under ", profiles.Greater: "above ", profiles.GreaterEqual: "at or above ",
	}
	return words[t.Op] + prose.FormatThresholdValue(t.Metric, t.Value, t.BaseUnit())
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
