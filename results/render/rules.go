package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// reducedLoadReasons has the text of each reason of evaluate.RuleFullLoad.
var reducedLoadReasons = map[evaluate.Reason]string{
	evaluate.FsyncsQueue:     "messages wait for fsyncs, which queue under the whole load",
	evaluate.SemaphoreQueues: "the whole load may queue for the small I/O semaphore",
	evaluate.NoSpareCapacity: "the volume was not shown to have spare capacity for the whole load",
	evaluate.LatencyMayGrow:  "the latency would miss a threshold if it grew with the load",
}

// describeRule describes the rules about the run that have no method of their own.
func (d *description) describeRule(run *results.Run) {
	const durableFix = "use ext4 or XFS with default mount options on a persistent block device"
	var reason string
	switch d.Rule {
	case evaluate.RulePlatform:
		d.title, d.impact, d.fix = "A verdict needs Linux", "the volume is not qualified", "run the check on Linux"
		reason = "on " + run.Host.OS + ", storebench measures neither cold reads nor IOPS"
	case evaluate.RuleDurable:
		d.title, d.fix, reason = "The volume is not durable", durableFix, withSource(run.Volume.Durability)
		d.impact = "acknowledged messages, votes and terms can be lost on power loss or reboot"
	case evaluate.RuleSupported:
		why, _ := run.Volume.Unsupported()
		d.title, d.fix, reason = "The file system is not supported for JetStream", durableFix, withSource(why)
		d.impact = "a fault of the file system can stop the store or lose acknowledged messages"
	case evaluate.RuleSpace:
		need := units.Size(d.Bound).Human()
		d.title, d.fix = "The volume is too small", "use a volume with "+need+" free"
		if d.Bound <= float64(run.Volume.SizeBytes) {
			d.title, d.fix = "The volume has too little free space", "free up space, or "+d.fix
		}
		reason = fmt.Sprintf("%s is available, and the workload needs %s", units.Size(*d.Value).Human(), need)
		d.impact = "JetStream rejects messages at max_file_store, which is 75% of the free space by default"
	case evaluate.RuleFileStore:
		d.title = "The streams outgrow max_file_store"
		reason, d.impact, d.fix = describeFileStoreLimit(run.Workload, units.Size(*d.Value))
	case evaluate.RuleFullLoad:
		limit := evaluate.MostReducedStep(run).LimitedBy
		d.title = fmt.Sprintf("Only %.2g%% of the workload ran, limited by %s", 100**d.Value, machineLimitNames[limit])
		reason = reducedLoadReasons[d.Reason]
		d.impact = "the volume may not keep up with the whole workload"
		d.fix = machineLimitFixes[limit]
	case evaluate.RuleBaseline:
		d.title, d.impact = "The comparison with the baseline is inconclusive", "the "+targetName(run)+" may have regressed"
		if d.Outcome == evaluate.Failed {
			d.title, d.impact = "The "+targetName(run)+" is slower than the baseline", "it has less capacity than before"
		}
		reason, d.fix = baselineReason(cmp.Or(run.Baseline, &results.Baseline{}))
	case evaluate.RuleRecommended:
		d.title, d.impact = "No load is recommended", "the capacity of the volume is unknown"
		reason = "no trial passed, the trials contradict each other, or the search ended early"
		d.fix = "see the line on the capacity, the trials and the notes"
	}
	d.reasons = []string{reason}
}

func (d *description) describeNoopSync() {
	d.title = "The volume may not be durable"
	d.impact = "acknowledged messages, votes and terms may be lost on power loss"
	d.fix = "test the volume with storebench powercut, and find out which cache acknowledges writes: " +
		"the hypervisor's, a controller's, or one that a mount option enables"
	withoutIO := func(what string) string {
		format := "during %s the volume's device received %s"
		if d.Missed[0].System.DownstreamRequests != nil {
			format = "during %s the host issued %s to any disk or network"
		}
		return fmt.Sprintf(format, units.Plural(int64(d.Bound), what), units.Plural(int64(*d.Value), "request"))
	}
	var reason string
	switch d.Reason {
	case evaluate.FileSyncWithoutIO:
		reason = withoutIO("fsync") + ": the file system, or a container around this process, seems to ignore them"
		d.fix = fixes[cause.FileSystem] + ", and do not let a container suppress fsync"
	case evaluate.DirSyncWithoutIO:
		reason, d.fix = withoutIO("directory sync")+": directory fsync does nothing", fixes[cause.FileSystem]
	case evaluate.FileSyncTooFast:
		reason = fmt.Sprintf("an fsync call takes %.1f µs, the cost of a system call alone: it does not wait for the disk",
			*d.Value*1e6)
	default:
		reason = fmt.Sprintf("fsync p50 is %.2f ms, but a rename with a directory fsync takes only %.0f µs: "+
			"directory fsync does nothing", d.Bound*1e3, *d.Value*1e6)
	}
	d.reasons = []string{reason}
}

func (d *description) describeSlowdown(run *results.Run) {
	s := d.Slowdown
	d.title = "Sustained slowdown"
	d.impact = "this is typical of exhausted burst credits; a long-running server sees the lower performance"
	d.fix = "use a volume whose baseline performance is sufficient without burst credits"
	d.reasons = []string{fmt.Sprintf("the median latency of %s rose from %s to %s at %s, %s into the run, "+
		"and did not recover",
		s.Metric.Title(), formatValue(s.Before, units.Seconds), formatValue(s.After, units.Seconds),
		clockTime(run, s.At), formatWholeSeconds(s.At))}
	if t := s.Traffic; t != nil {
		d.reasons = append(d.reasons, fmt.Sprintf("by then the device had transferred %s in %s operations: "+
			"the size of the burst credit, if that is what ran out",
			units.Size(t.Bytes).Human(), units.Comma(int64(t.Operations))))
	}
	var failed []string
	for _, f := range s.Failures {
		failed = append(failed, description{Finding: f, title: thresholdTitle(f)}.titleWithValue())
	}
	if failed != nil {
		d.reasons = append(d.reasons, "thresholds failed after the slowdown: "+strings.Join(failed, "; "))
	}
}

func (d *description) describeRecurringStalls(run *results.Run) {
	d.title = "Recurring I/O stalls"
	d.impact = "an ack or a vote that needs the volume during a stall is delayed by up to its length"
	d.fix = stallFix
	period := "every " + formatLongTime(d.Stalls.Period)
	if d.Stalls.Count == 2 { // one gap is no period
		period = formatLongTime(d.Stalls.Period) + " apart"
	}
	d.reasons = []string{fmt.Sprintf("%d stalls of about %s, %s", d.Stalls.Count, formatSeconds(d.Stalls.Length), period)}
}

// stallFix is the fix for a device that is fast between its stalls.
const stallFix = "find what pauses the volume, such as snapshots, replication or another tenant"

// stallTimes lists the clock times at which the I/O stalls of a run began, or returns "" if it had none.
func stallTimes(run *results.Run) string {
	stalls := run.Rounds.Readings(metrics.IOStall).Stalls()
	if len(stalls) == 0 {
		return ""
	}
	slices.SortFunc(stalls, func(a, b measure.StallPeriod) int { return a.Begin.Compare(b.Begin) })
	var times []string
	for _, s := range stalls {
		times = append(times, page.Clock(s.Begin.UTC()))
	}
	return page.JoinNames(times) + " (UTC)"
}
