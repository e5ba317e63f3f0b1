package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// maxListed is how many stalls, parts or log lines a finding lists.
const maxListed = 3

// description is a finding in words. Its texts are clauses without a period, except for the Why of a threshold.
type description struct {
	evaluate.Finding
	title       string
	reasons     []string // the deciding one first
	cause       string   // the name of the cause; empty if it has none
	evidence    []string // for the cause, the strongest first
	impact, fix string
}

// describe puts a finding of run into words.
func describe(run *results.Run, f evaluate.Finding) description {
	d := description{Finding: f}
	switch f.Rule {
	case evaluate.RuleThreshold:
		d.title = thresholdTitle(f)
		d.impact = cmp.Or(f.Threshold.Why, "Your own objective is missed.")
		d.reasons = thresholdReasons(run, f)
	case evaluate.RuleIncident:
		d.describeIncident(run)
	case evaluate.RuleNoopSync:
		d.describeNoopSync()
	case evaluate.RuleSlowdown:
		d.describeSlowdown(run)
	case evaluate.RuleStalls:
		d.describeRecurringStalls(run)
	default:
		d.describeRule(run)
	}
	if f.Cause != nil {
		d.describeCause(run)
	}
	if d.fix == "" && f.Threshold != nil {
		d.fix = undecidedFix(run, f)
	}
	aboutStalls := f.Stalls != nil || f.Metric() == metrics.IOStall
	if aboutStalls && isFault(f) {
		d.fix += labeled("; I/O stalled at ", stallTimes(run))
	}
	if caveat := fastAcksCaveat(run, f); caveat != "" {
		d.impact = withPeriod(d.impact) + " " + caveat
	}
	return d
}

// fastAcksCaveat returns a sentence for a fault whose impact is slow acks, if those of the test cluster were fast.
// Otherwise it returns "".
func fastAcksCaveat(run *results.Run, f evaluate.Finding) string {
	blocksStreams := f.Stalls != nil || f.Metric() == metrics.IOStall || f.Metric() == metrics.WriteFullStateSync
	delaysAcks := blocksStreams || f.AboutClients() || f.AboutCapacity()
	custom := f.Threshold != nil && f.Threshold.Custom
	if !isFault(f) || !delaysAcks || custom || run.Cluster != nil {
		return ""
	}
	slowSeconds := 1.0
	if f.Stalls != nil {
		slowSeconds = f.Stalls.Length / 2
	}
	readings := run.Rounds.Readings(metrics.PublishAck)
	acks := readings.Merged()
	if acks.Count() == 0 || acks.Lost() > 0 || acks.Max() >= slowSeconds {
		return ""
	}
	seconds := readings.Of(readings[0].Subject).Elapsed()
	return "The publish ack row does not show this: it covers only " + formatWholeSeconds(seconds) + " of the run."
}

// undecidedFix returns what would let a run decide a threshold, or "" if it passed or was skipped.
func undecidedFix(run *results.Run, f evaluate.Finding) string {
	lacksRounds := f.Outcome == evaluate.NotMeasured || f.Reason == evaluate.MissingRounds
	switch {
	case f.Outcome == evaluate.Passed, f.Outcome == evaluate.Skipped:
		return ""
	case f.Reason == evaluate.Saturated:
		return "fix the overload first"
	case run.StoppedEarly && (lacksRounds || f.Reason == evaluate.TooFewSamples):
		return "use --fail-fast=false"
	case f.Reason == evaluate.NoDemand:
		return "use a profile with the workload step, and do not skip it"
	case f.Reason == evaluate.TooFewSamples, f.Reason == evaluate.Unfinished,
		lacksRounds && run.HasIncident(results.OutOfTime):
		return "use a longer --duration"
	case f.Reason == evaluate.GeneratorLimited:
		return "use a machine with faster or more CPUs"
	case f.Reason == evaluate.WarmCache:
		return fixes[cause.FileSystem]
	case f.Reason == evaluate.Hung:
		return incidentTexts[results.Stalled].fix
	}
	return "see why its step did not finish, with --verbose"
}

// withValue returns the title, with the value and the threshold if the finding has them.
func (d description) withValue() string {
	if d.Threshold == nil || d.Value == nil {
		return d.title
	}
	return fmt.Sprintf("%s: %s (threshold %s)", d.title, describeObserved(d.Finding), formatThreshold(*d.Threshold))
}

// because returns the cause with at most limit items of evidence, or "" if there is none.
func (d description) because(limit int) string {
	evidence := strings.Join(d.evidence[:min(limit, len(d.evidence))], "; ")
	return strings.Trim(d.cause+": "+evidence, ": ")
}

// summary returns what happened, and the cause with its strongest evidence.
func (d description) summary() string {
	what, why := d.withValue(), d.because(2)
	switch {
	case d.AboutDurability(), d.Rule == evaluate.RuleBaseline: // the reason begins with a name, which keeps its case
		return what + ": " + d.reasons[0]
	case d.Incident != nil && why != "":
		what += " " + d.reasons[0] // when it happened
	case d.Slowdown != nil, d.Stalls != nil:
		if what += ": " + d.reasons[0]; d.Cause.Name == cause.Unknown {
			return what
		}
	case d.Cause != nil && d.Cause.Name == cause.Unknown:
		why = "cause " + why
	}
	return withPeriod(what) + " " + capitalize(cmp.Or(why, d.reasons[0]))
}

// lines returns everything about the finding as labeled lines.
func (d description) lines() (lines page.Lines) {
	if d.Threshold != nil {
		lines.Add("Threshold", d.Threshold.String())
	}
	if d.Threshold != nil && d.Value != nil {
		lines.Add("Result", fmt.Sprintf("%s, measured for %.3g s", formatObserved(d.Finding), d.Readings.Elapsed()))
	}
	lines.Add("Reason", strings.Join(d.reasons, "; "))
	lines.Add("Cause", d.because(len(d.evidence)))
	lines.Add("Log", d.Missed.Log(maxListed)...)
	lines.Add("Impact", d.impact)
	lines.Add("Fix", d.fix)
	if d.Threshold != nil {
		lines.Add("Basis", d.Threshold.Source)
	}
	return lines
}

// oneLine returns the value, the threshold and the cause.
func (d description) oneLine() string {
	items := []string{strings.Join(d.reasons, "; ")}
	if t := d.Threshold; t != nil {
		if d.Value != nil {
			items[0] = "observed " + describeObserved(d.Finding)
		}
		items = append(items, "threshold "+formatThreshold(*t))
	}
	if d.Cause != nil {
		items = append(items, "cause "+string(d.Cause.Name))
	}
	return strings.Join(items, ", ")
}

// outcomeLabels are the values of outcomeLabel, in the order of a report.
var outcomeLabels = []string{"failed", "warned", "inconclusive", "passed", "not measured", "skipped"}

func outcomeLabel(o evaluate.Outcome) string {
	if o == evaluate.Undecided {
		o = evaluate.Inconclusive
	}
	return strings.ReplaceAll(string(o), "-", " ")
}

// thresholdTitle names what a threshold bounds, such as "block write, p99 (orders)".
func thresholdTitle(f evaluate.Finding) string {
	title := f.Metric().Title()
	if f.Threshold.Stat.Name != profiles.StatValue {
		title += ", " + f.Threshold.Stat.String()
	}
	return withDetail(title, f.Subject)
}

// formatObserved formats the value of a threshold's finding; a lower bound begins with ">".
func formatObserved(f evaluate.Finding) string {
	if f.Value == nil {
		return missing
	}
	value := formatMetric(f.Metric(), *f.Value, f.Threshold.BaseUnit())
	switch {
	case f.ValueKind == evaluate.UpperBound:
		return "at most " + value
	case f.ValueKind == evaluate.LowerBound, f.Reason == evaluate.Hung:
		return "> " + value
	}
	return value
}

// describeObserved is formatObserved for a sentence, in which a value within the threshold cannot explain a miss.
func describeObserved(f evaluate.Finding) string {
	if missedByLoss(f) {
		return f.Readings.Merged().DescribeLost()
	}
	return formatObserved(f)
}

// missedByLoss reports whether a threshold was missed only because operations failed or did not finish.
func missedByLoss(f evaluate.Finding) bool {
	within := f.Threshold != nil && f.Value != nil && f.Threshold.Passes(*f.Value)
	return within && isFault(f) && f.Readings.Merged().Lost() > 0
}

// formatThreshold formats the bound of a threshold, such as "< 4 s".
func formatThreshold(t profiles.Threshold) string {
	return fmt.Sprintf("%s %s", t.Op, formatBound(t.Metric, t.Value, t.BaseUnit()))
}

// thresholdReasons says why a threshold has its outcome.
func thresholdReasons(run *results.Run, f evaluate.Finding) []string {
	all, within := f.Readings.Merged(), "within the threshold, but "
	var reason string
	switch {
	case f.Outcome == evaluate.Skipped:
		reason = "its step was skipped"
	case f.Reason == evaluate.NoDemand:
		reason = "no data: the workload did not run, so its demand is unknown"
	case f.Outcome == evaluate.NotMeasured:
		reason = "no data: no round measured this metric"
	case f.Reason == evaluate.TooFewSamples:
		reason = fmt.Sprintf("not enough data: %v needs %s samples, got %s", f.Threshold.Stat,
			units.Comma(measure.MinSamples(f.Threshold.Stat.Quantile)), units.Comma(all.Count()+all.Lost()))
	case f.Reason == evaluate.Unfinished:
		reason = all.DescribeLost() + " within a timeout that is shorter than the threshold"
	case f.Reason == evaluate.GeneratorLimited:
		reason = "the load generator, not the volume, limited the rate to less than the threshold needs"
	case f.Reason == evaluate.WarmCache:
		reason = within + "the page cache may have been warm: " + describeCache(f.Readings)
	case f.Reason == evaluate.MissingRounds:
		reason = within + fmt.Sprintf("measured in only %d of %.0f rounds", len(f.Readings), f.Bound)
	case f.Reason == evaluate.Saturated:
		reason = "requests queue even with a warm cache, so the wait may be far longer"
	case f.Reason == evaluate.Hung:
		reason = within + "the volume hung for longer than any completed write shows"
	default:
		return comparisonReasons(run, f)
	}
	return []string{reason}
}

// comparisonReasons describes a pass or a miss.
func comparisonReasons(run *results.Run, f evaluate.Finding) []string {
	t, missed := f.Threshold, len(f.Missed) > 0
	reasons := []string{"within the threshold"}
	if missed && t.Op.HigherIsBetter() {
		reasons[0] = "below the threshold"
	} else if missed {
		reasons[0] = "above the threshold"
	}
	if missed && len(f.Readings) > 1 && f.Uses == nil {
		reasons[0] += fmt.Sprintf(" in %d of %d rounds", len(f.Missed), len(f.Readings))
	}
	if f.Reason == evaluate.RateDropped {
		unit := t.Stat.Unit(f.Readings[0].Metric.Unit())
		reasons = append(reasons, fmt.Sprintf("the last rounds count, since they fell from a median of %s: "+
			"a cache filled or a burst credit ran out", formatValue(f.Bound, unit)))
	}
	if lost := f.Readings.Merged().DescribeLost(); lost != "" && !t.Stat.PerRound() {
		reasons = append(reasons, lost+", which counts against the threshold")
	}
	if missed && t.Stat.Name == profiles.StatMax {
		reasons = append(reasons, describeStalls(f.Readings)...)
	}
	if f.Reason == evaluate.CPUContention && run.Cluster == nil {
		reasons = append(reasons, "the cause may be CPU contention on the host, not the volume")
	}
	return reasons
}

// describeCache says why the first of the readings that had to be cold may not have been.
func describeCache(readings measure.Readings) string {
	c := readings.Where(func(r measure.Reading) bool { return !r.System.Cache.Cold() })[0].System.Cache
	return cmp.Or(c.Unknown,
		fmt.Sprintf("%s of %s pages were still cached", units.Comma(c.Resident), units.Comma(c.Pages)))
}

// describeStalls returns the longest stalls and their share of the time, or nil if there are none.
func describeStalls(readings measure.Readings) []string {
	var longest []string
	stalled := 0.0
	for _, s := range readings.Stalls() {
		if stalled += s.Seconds; len(longest) < maxListed {
			longest = append(longest, fmt.Sprintf("%.1f s at %s", s.Seconds, s.Begin.UTC().Format("15:04:05.0 UTC")))
		}
	}
	if len(longest) == 0 {
		return nil
	}
	share := min(1, stalled/readings.Elapsed())
	return []string{fmt.Sprintf("stalled %.0f%% of the time: %s", 100*share, strings.Join(longest, ", "))}
}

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
		d.title = fmt.Sprintf("Only %.2g%% of the workload ran, limited by %s", 100**d.Value, limitNames[limit])
		reason = reducedLoadReasons[d.Reason]
		d.impact = "the volume may not keep up with the whole workload"
		d.fix = limitFixes[limit]
	case evaluate.RuleBaseline:
		d.title, d.impact = "The comparison with the baseline is inconclusive", "the "+target(run)+" may have regressed"
		if d.Outcome == evaluate.Failed {
			d.title, d.impact = "The "+target(run)+" is slower than the baseline", "it has less capacity than before"
		}
		reason, d.fix = baselineReason(cmp.Or(run.Baseline, &results.Baseline{}))
	case evaluate.RuleRecommended:
		d.title, d.impact = "No load is recommended", "the capacity of the volume is unknown"
		reason = "no trial passed, the trials contradict each other, or the search ended early"
		d.fix = "see the line on the capacity, the trials and the notes"
	}
	d.reasons = []string{reason}
}

// target returns what a run checked: "volume" or "cluster".
func target(run *results.Run) string {
	if run.Cluster != nil {
		return "cluster"
	}
	return "volume"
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
		clock(run, s.At), formatWholeSeconds(s.At))}
	if t := s.Traffic; t != nil {
		d.reasons = append(d.reasons, fmt.Sprintf("by then the device had transferred %s in %s operations: "+
			"the size of the burst credit, if that is what ran out",
			units.Size(t.Bytes).Human(), units.Comma(int64(t.Operations))))
	}
	var failed []string
	for _, f := range s.Failures {
		failed = append(failed, description{Finding: f, title: thresholdTitle(f)}.withValue())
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

type incidentText struct{ title, impact, fix string }

var incidentTexts = map[results.IncidentKind]incidentText{
	results.Stalled: {
		"I/O hang",
		"a server on this volume hangs: publishes are not acknowledged, and its Raft groups lose their leaders",
		"find out why I/O hung: check the kernel log (dmesg) and the storage behind the volume",
	},
	results.VolumeError: {
		"I/O error", "since nats-server 2.14.0 a critical write error stops the affected store",
		"check the kernel log (dmesg) for I/O errors, and whether the file system was remounted read-only",
	},
	results.Unresponsive: {
		"The cluster did not set up the workload in time",
		"clients cannot create streams and consumers; no load ran, so storage, network and CPU cannot be told apart",
		"run storebench doctor on the servers' logs or monitoring ports",
	},
	results.Rejected: {
		"A server rejected the workload", "your clients would get the same error",
		"change the limit or the setting that the error names; the servers' logs have details",
	},
	results.StoreFull: {
		"The store is full", "publishes fail, also those of other accounts if a server is full",
		"free up space, or raise the volume size, max_file_store or the account's max_file; " +
			"then restart any server that turned JetStream off",
	},
	results.ToolError: {"A step could not be run", "the metrics of this step are missing", "fix the error and rerun"},
	results.OutOfMemory: {
		"Out of memory", "the metrics of this step are missing",
		"raise the memory limit, stop other processes that share it, or reduce the load",
	},
	results.Full: {
		"Free space ran out", "the run was aborted; a full volume stops JetStream",
		"free up space or use a larger volume, then rerun",
	},
	results.LiveImpact: {
		"The run slowed down live I/O",
		"the run ended because it raised fsync latency for live data: this volume has little spare capacity",
		"run it on a volume of the same type without live data, or at off-peak hours",
	},
	results.Aborted: {
		"A round timed out",
		"operations or the server shutdown exceeded the timeout of the round, so their latency is unknown",
		"use a faster volume, or a lighter workload",
	},
	results.SlowOperation: {
		"I/O stall outside the measurements",
		"the volume stalled, or had to wake up first, like an automount or a disk that spins up",
		"rerun now with a longer --duration: a wake-up delay will not recur, but a real stall will",
	},
	results.Interrupted: {"The run was interrupted", "the results are partial", "rerun and let it finish"},
}

// clusterIncidentTexts replace those that speak of a volume.
var clusterIncidentTexts = map[results.IncidentKind]incidentText{
	results.LiveImpact: {
		"The load was stopped to protect live streams",
		"the cluster has little spare capacity, or other load slowed it down",
		"lower the load, run at off-peak hours, or use a cluster without live streams",
	},
	results.Full: {
		"The load was stopped to protect the volumes", "Raft logs grow while a replica is behind",
		"check the log of the server that was behind; raise --max-footprint to run longer",
	},
	results.ToolError: {
		"Streams may be left behind", "they use storage in the account", "run storebench clean with the same address",
	},
}

func (d *description) describeIncident(run *results.Run) {
	in, text := d.Incident, cmp.Or(incidentTexts[d.Incident.Kind], incidentText{title: "Unknown incident"})
	if run.Cluster != nil {
		text = cmp.Or(clusterIncidentTexts[in.Kind], text)
	}
	d.title, d.impact, d.fix = text.title, text.impact, text.fix
	when := "after " + formatWholeSeconds(max(0, run.Since(in.At)))
	if in.Step != "" {
		when = "in step " + in.Step + " " + when
	}
	if d.reasons = []string{when + ": " + in.Detail}; d.Cause != nil {
		d.reasons, d.evidence = []string{when}, []string{in.Detail}
	}
}

// baselineReason says why the comparison with a baseline did not pass, and what to do.
func baselineReason(b *results.Baseline) (reason, fix string) {
	const sameSteps = "compare two runs that completed the same steps"
	var items []string
	for _, x := range changesWith(b.Changes, b.Status) {
		items = append(items, describeChange(x.Name, x))
	}
	switch {
	case items != nil && b.Status == results.Fail:
		return strings.Join(items, "; "), "find out what changed, or make this run the new baseline; " +
			"a volume without provisioned performance can also drift, so there " + moreRuns
	case items != nil:
		return strings.Join(items, "; ") + ", which noise or CPU contention can explain", moreRuns
	case b.Unmatched != nil:
		return "measured in only one of the two runs: " + strings.Join(b.Unmatched, ", "), sameSteps
	}
	return "one of the two runs skipped or did not finish a step", sameSteps
}

// changesWith returns the changes that have a status at the regression gate.
func changesWith(changes []results.Change, status results.Status) []results.Change {
	return slices.DeleteFunc(slices.Clone(changes), func(x results.Change) bool {
		return x.Status == nil || *x.Status != status
	})
}
