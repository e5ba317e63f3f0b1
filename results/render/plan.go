package render

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Plan is the report of a plan: a check of the workload as given, and a search for the highest load. Each
// trial of the search runs the workload at another rate. The verdict is that of the check, plus any
// problem of the search itself, such as an incident in a trial.
type Plan struct {
	Check
	plan     *results.Plan
	Capacity *capacity.Capacity
}

// NewPlan evaluates the check and the trials of plan.
func NewPlan(plan *results.Plan) Plan {
	verdict, c := capacity.OfPlan(plan)
	return Plan{Check: Check{Run: &plan.Check, Verdict: verdict}, plan: plan, Capacity: c}
}

// File returns the result file.
func (r Plan) File() results.File {
	return results.File{Plan: r.plan, Verdict: &r.Verdict.Status, Rules: evaluate.Rules}
}

// Write implements Report for PlanFormats.
func (r Plan) Write(w io.Writer, format string, o Options) error {
	switch format {
	case "json":
		return writeFile(w, r.File())
	case "summary":
		s := r.summary()
		s.Capacity = r.Capacity
		s.Notes = append(s.Notes, r.plan.Notes...)
		s.Duration = r.plan.Ended.Sub(r.Run.Started).Round(time.Millisecond).Seconds()
		return writeJSON(w, s)
	case "junit", "github":
		return r.Check.Write(w, format, o)
	}
	brief := format == "text" && o.Detail == Brief
	return writePage(w, format, o, func(figures *chartSet) page.Page { return r.page(figures, brief) })
}

// page lays out a capacity report. The parts that are not folded print on one or two pages.
func (r Plan) page(figures *chartSet, brief bool) page.Page {
	atWorkload := " at " + formatRate(r.Run.Workload.Rate())
	p := page.Page{
		Command: r.Run.Volume.Path,
		Status:  r.Verdict.Status.String(),
		Answer:  r.topLines(atWorkload),
		Parts:   []page.Part{r.problemsPart(atWorkload)},
	}
	if brief {
		return p
	}
	latency := withTitle(r.latencyPart(), "Latency"+atWorkload+" (ms)", "operation")
	thresholds := withTitle(r.thresholdsPart(), "Capacity and failover"+atWorkload, "metric")
	notTested := "not tested: " + strings.TrimSuffix(r.describeNotTested(), ".")
	notes := slices.Concat(r.mainNotes(), r.plan.Notes, []string{notTested})
	otherNotes := slices.DeleteFunc(r.allNotes(), func(note string) bool { return slices.Contains(notes, note) })
	trials := r.trialsPart()
	p.Lead, trials.Figure, latency.Figure = r.figures(figures)
	p.Parts = slices.Concat(p.Parts,
		[]page.Part{trials, r.syncPart(atWorkload), page.BulletList("Notes", notes...)},
		folded(latency, thresholds, r.rulesPart(), page.BulletList("Notes on the check", otherNotes...)),
		folded(r.optionalParts(figures)...), r.detailParts(atWorkload))
	return p
}

// topLines returns the top of the report: the capacity, what was tested, and the verdict of the check.
// atWorkload names the load of the check, such as " at 800 msg/s".
func (r Plan) topLines(atWorkload string) (lines page.Lines) {
	lines.Add("Capacity", r.describeCapacity())
	lines = append(lines, assumptionLines(r.Run.Assumptions)...)
	lines.Add("Date", r.Run.Started.UTC().Format(time.DateOnly))
	lines.Add("Machine", page.JoinNonEmpty(r.plan.Hostname, describeHost(r.Run.Host)))
	for _, line := range r.header() {
		if line.Name == "Demand" {
			line.Value += atWorkload
		}
		lines = append(lines, line)
	}
	lines.Add("Delivers", r.describeVolumeRates())
	lines.Add("Verdict", statusLabel(r.Verdict.Status)+atWorkload+": "+r.describeVerdict())
	why := r.explain()
	why.Also = "" // problemsPart lists the other faults
	return append(lines, why.lines()...)
}

// describeCapacity states the recommended load, the limit and what to buy for more.
func (r Plan) describeCapacity() string {
	c := r.Capacity
	var text string
	switch {
	case c.Blocker != nil:
		return "No load is recommended: " + withPeriod(uncapitalize(describe(r.Run, *c.Blocker).titleWithValue()))
	case c.Contradiction != nil:
		return fmt.Sprintf("No load is recommended, because the trials contradict each other: %s did worse than %s. "+
			"Rerun while nothing else uses the machine or the volume.",
			formatRate(c.Contradiction[0].Rate), formatRate(c.Contradiction[1].Rate))
	case r.Run.HasIncident(results.Interrupted):
		return "No load is recommended, because the run was interrupted."
	case r.Verdict.Missing.InEveryRun():
		return "No load is recommended. " + explainMissing(r.Verdict.Missing, r.Run.Workload).Cause
	case c.Recommended == nil && r.plan.Unfinished:
		return "No load is recommended, because the search ended early: see the notes."
	case c.Recommended == nil:
		text = "No load is recommended, because none passed, down to " +
			describeLoad(r.Run.Workload, c.Trials[0].Load) + "."
	default:
		text = "Recommended load: " + describeLoad(r.Run.Workload, *c.Recommended) + "."
	}
	if r.limitedByMachine() {
		text += " " + r.describeMachineLimit()
	}
	switch {
	case c.EstimatedLimit > 0:
		text += fmt.Sprintf(" The volume would fail at roughly %s, extrapolated from the trials.",
			formatRate(c.EstimatedLimit))
	case c.Limit != nil && c.LimitAtLeast:
		text += fmt.Sprintf(" Limit: at least %s.", formatRate(c.Limit.Rate))
	case c.Limit != nil:
		text += fmt.Sprintf(" Limit: %s, the highest load that did not fail.", formatRate(c.Limit.Rate))
	}
	return text + r.describeUpgrade()
}

// limitedByMachine reports whether the test machine ran out of a resource before the volume failed.
func (r Plan) limitedByMachine() bool { return r.Capacity.MachineLimit != "" }

// trialAboveRecommended returns the trial with the lowest load that did not pass, or nil.
func (r Plan) trialAboveRecommended() *capacity.Trial {
	_, above := capacity.Bracket(r.Capacity.Trials, results.Warn)
	return above
}

// trialAboveLimit returns the trial with the lowest load that neither passed nor warned, or nil.
func (r Plan) trialAboveLimit() *capacity.Trial {
	_, above := capacity.Bracket(r.Capacity.Trials, results.Inconclusive)
	return above
}

// describeMachineLimit states how a resource of the test machine ended the search: it ran out during a trial,
// or it was too small to start the next trial.
func (r Plan) describeMachineLimit() string {
	resource := machineLimitNames[r.Capacity.MachineLimit]
	if limited := r.trialAboveLimit(); limited != nil {
		return fmt.Sprintf("The trial at %s was limited by %s.", formatRate(limited.Rate), resource)
	}
	return fmt.Sprintf("No trial failed, but %s allowed no higher one.", resource)
}

// moreCPUs is an upgrade that several bottlenecks share.
const moreCPUs = "faster or more CPUs"

// describeUpgrade states what would raise the recommended load, in a sentence after a space. It returns "" if the
// trials do not show that.
func (r Plan) describeUpgrade() string {
	c := r.Capacity
	above := r.trialAboveRecommended()
	var upgrade string
	switch {
	case above != nil && above.Bottleneck != nil:
		return fmt.Sprintf(" For %s, get %s.", formatRate(above.Rate), bottleneckUpgrade(above))
	case c.MachineLimit == measure.ResourceCPUs:
		upgrade = moreCPUs
	case c.MachineLimit == measure.ResourceMemory:
		upgrade = "more memory, or a higher memory limit"
	case c.EstimatedLimit > 0:
		upgrade = r.scarcestShareUpgrade()
	default:
		return ""
	}
	return " For more, get " + upgrade + "."
}

// bottleneckUpgrade returns what would remove the bottleneck of a trial.
func bottleneckUpgrade(trial *capacity.Trial) string {
	f := trial.Bottleneck
	m := f.Metric()
	w := trial.Run.Workload
	startup := evaluate.StartupOf(trial.Run, m)
	aboutStartup := startup.Seconds > 0
	switch {
	case f.Rule == evaluate.RuleSpace:
		return "a larger volume"
	case f.Rule == evaluate.RuleStorageLimit:
		return "a higher " + limitName(*f.Storage)
	case aboutStartup && startup.CPUBound():
		return moreCPUs + ", or allow a longer start-up"
	case f.Cause != nil && f.Cause.Name == cause.Semaphore:
		return "a larger I/O semaphore (max_concurrent_io)"
	case f.AboutShortage():
		return memoryOr(fasterVolume(trial.Run), w, m)
	case aboutStartup, m == metrics.WarmupWait:
		return "a volume with more throughput"
	case m == metrics.WriteFullStateSync:
		return fasterSync(trial.Run, f.Threshold.Value)
	case m == metrics.Election:
		return fasterVolume(trial.Run) + ", or use fewer streams and consumers"
	case dependsOnFsyncs(w):
		return fasterFsyncs(trial.Run)
	}
	return fasterVolume(trial.Run)
}

// scarcestShareUpgrade recommends more of the resource that the trials came closest to using up.
func (r Plan) scarcestShareUpgrade() string {
	m := scarcestShare(r.Capacity.Trials)
	volume := "a volume with more throughput"
	if m == metrics.IOPSShare || evaluate.IOPSLimitThroughput(&r.Run.Recording) {
		volume = "a volume with more IOPS"
	}
	return memoryOr(volume, r.Run.Workload, m)
}

// memoryOr returns the upgrade to a volume, after one of the memory if that would also lower metric m for w.
func memoryOr(volume string, w workload.Workload, m metrics.Metric) string {
	if m == metrics.ThroughputShare && w.RandomReadThroughput() > 0 {
		return "more server memory, or " + volume
	}
	return volume
}

// describeLoad returns a text such as "800 msg/s of 1 KiB with 3 streams and 34 consumers". The rate alone
// would mislead, because it holds only for the streams and consumers of w.
func describeLoad(w workload.Workload, l capacity.Load) string {
	parts := []string{units.Plural(l.Streams, "stream"), units.Plural(l.Consumers, "consumer")}
	if len(w.Streams) == 1 && w.Streams[0].Kind() == workload.KindKV {
		parts = []string{units.Plural(l.Streams, "bucket"), units.Plural(l.Consumers, "watcher")}
	}
	if gets := w.Scaled(l.Factor).GetRate(); gets > 0 {
		parts = append(parts, formatCount(gets)+" gets/s")
	}
	if l.Store > 0 && allSizesKnown(w) {
		parts = append(parts, l.Store.Human()+" on disk")
	}
	rate := formatRate(l.Rate)
	if len(w.Streams) == 1 {
		rate += " of " + formatSize(w.Streams[0].Size)
	}
	return rate + " with " + page.JoinNames(parts)
}

// problemsPart lists every threshold and rule that the workload did not pass.
func (r Plan) problemsPart(atWorkload string) page.Part {
	p := page.Part{Title: "Warnings and failures" + atWorkload}
	for _, f := range firstOfEach(r.Verdict.Problems(), statisticKey) {
		label := outcomeLabel(f.Outcome)
		if f.Reason == evaluate.CPUContention {
			label += " due to CPU contention"
		}
		p.Lines.Add("", describe(r.Run, f).titleWithValue()+": "+label)
	}
	return p
}

// closestThreshold returns the threshold with the smallest margin in any trial, among the thresholds on the
// candidate metrics. It returns nil if the trials measured none.
func closestThreshold(trials []capacity.Trial, candidates ...metrics.Metric) (closest *profiles.Threshold) {
	leastMargin := math.Inf(1)
	for _, t := range trials {
		for _, f := range t.Findings {
			if margin, _ := f.Margin(); margin < leastMargin && slices.Contains(candidates, f.Metric()) {
				leastMargin = margin
				closest = f.Threshold
			}
		}
	}
	return closest
}

// scarcestShare returns the share of the volume that the trials came closest to using up.
func scarcestShare(trials []capacity.Trial) metrics.Metric {
	if t := closestThreshold(trials, metrics.IOPSShare, metrics.ThroughputShare); t != nil {
		return t.Metric
	}
	return metrics.IOPSShare
}
