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

// Plan is the report of a plan. Its verdict is that of the check, unless the trials went wrong.
type Plan struct {
	Check
	plan     *results.Plan
	Capacity *capacity.Capacity
}

// NewPlan evaluates the check and the trials of plan.
func NewPlan(plan *results.Plan) Plan {
	verdict, c := capacity.OfPlan(plan)
	return Plan{Check{&plan.Check, verdict}, plan, c}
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
		s.Capacity, s.Notes = r.Capacity, append(s.Notes, r.plan.Notes...)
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
	v, why := r.Verdict, r.explain()
	why.Also = "" // problemsPart has them
	atWorkload := " at " + formatRate(r.Run.Workload.Rate())
	p := page.Page{Command: r.Run.Volume.Path, Status: v.Status.String()}
	p.Lines.Add("Capacity", r.describeCapacity())
	p.Lines.Add("Date", r.Run.Started.UTC().Format(time.DateOnly))
	p.Lines.Add("Machine", page.JoinNonEmpty(r.plan.Hostname, describeHost(r.Run.Host)))
	for _, line := range r.header() {
		if line.Name == "Demand" {
			line.Value += atWorkload
		}
		p.Lines = append(p.Lines, line)
	}
	p.Lines.Add("Delivers", r.volumeRates())
	p.Lines.Add("Verdict", statusLabel(v.Status)+atWorkload+": "+r.describeVerdict())
	p.Lines, p.Parts = append(p.Lines, why.lines()...), []page.Part{r.problemsPart(atWorkload)}
	if brief {
		return p
	}
	latency, thresholds := r.latencyPart(), r.thresholdsPart()
	latency.Title, latency.Columns[0] = "Latency"+atWorkload+" (ms)", "operation"
	thresholds.Title, thresholds.Columns[0] = "Capacity and failover"+atWorkload, "metric"
	notes := slices.Concat(r.mainNotes(), r.plan.Notes, []string{"not tested: " + strings.TrimSuffix(r.notTested(), ".")})
	details := slices.DeleteFunc(r.allNotes(), func(note string) bool { return slices.Contains(notes, note) })
	trials := r.trialsPart()
	p.Lead, trials.Figure, latency.Figure = r.figures(figures)
	p.Parts = slices.Concat(p.Parts,
		[]page.Part{trials, r.syncPart(atWorkload), page.BulletList("Notes", notes...)},
		folded(latency, thresholds, r.rulesPart(), page.BulletList("Notes on the check", details...)),
		folded(r.optionalParts(figures)...), r.detailParts(atWorkload))
	return p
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
	case c.Recommended == nil && r.plan.Unfinished:
		return "No load is recommended, because the search ended early: see the notes."
	case c.Recommended == nil:
		text = "No load is recommended, because none passed."
	default:
		text = "Recommended load: " + describeLoad(r.Run.Workload, *c.Recommended) + "."
	}
	if c.MachineLimit != "" {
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
	if purchase := r.upgradeAdvice(); purchase != "" {
		text += " For more, get " + purchase + "."
	}
	return text
}

// describeMachineLimit states how the machine ended the search: in a trial, or by ruling out the next one.
func (r Plan) describeMachineLimit() string {
	resource := machineLimitNames[r.Capacity.MachineLimit]
	if _, end := capacity.Bracket(r.Capacity.Trials, results.Inconclusive); end != nil {
		return fmt.Sprintf("The trial at %s was limited by %s.", formatRate(end.Rate), resource)
	}
	return fmt.Sprintf("No trial failed, but %s allowed no higher one.", resource)
}

// upgradeAdvice returns what would raise the recommended load, or "" if the trials do not show that.
func (r Plan) upgradeAdvice() string {
	const cpus = "faster or more CPUs"
	const memoryOrThroughput = "more server memory, or a volume with more throughput"
	c := r.Capacity
	_, missed := capacity.Bracket(c.Trials, results.Warn)
	more := "a volume with more " + resourceNames[scarcestShare(c.Trials)]
	if scarcestShare(c.Trials) == metrics.TotalThroughputShare {
		more = memoryOrThroughput
	}
	switch {
	case missed != nil && missed.Bottleneck != nil:
	case c.MachineLimit == measure.ResourceCPUs:
		return cpus
	case c.MachineLimit == measure.ResourceMemory:
		return "more memory, or a higher memory limit"
	case c.EstimatedLimit > 0:
		return more
	default:
		return ""
	}
	f, w := missed.Bottleneck, missed.Run.Workload
	startup := evaluate.StartupOf(missed.Run, f.Metric())
	switch m := f.Metric(); {
	case f.Rule == evaluate.RuleSpace:
		return "a larger volume"
	case startup.Seconds > 0 && startup.CPUBound():
		return cpus + ", or allow a longer start-up"
	case f.Cause != nil && f.Cause.Name == cause.Semaphore:
		return "a larger I/O semaphore (max_concurrent_io)"
	case m == metrics.TotalThroughputShare:
		return memoryOrThroughput
	case startup.Seconds > 0, m == metrics.WarmupWait, m == metrics.WriteFullStateSync, m == metrics.ThroughputShare:
		return "a volume with more throughput"
	case m == metrics.IOPSShare:
		return "a volume with more IOPS"
	case m == metrics.Election:
		return "a volume with more IOPS or lower latency"
	case w.WaitsForFsync() || w.SerialFsyncs() > 0:
		return "a volume with lower fsync latency"
	}
	return more
}

// describeLoad returns a text such as "800 msg/s of 1 KiB with 3 streams and 34 consumers". The rate alone would
// mislead, since the streams and the rest of w have grown with it.
func describeLoad(w workload.Workload, l capacity.Load) string {
	parts := []string{units.Plural(l.Streams, "stream"), units.Plural(l.Consumers, "consumer")}
	if len(w.Streams) == 1 && w.Streams[0].Config.Kind() == workload.KindKV {
		parts = []string{units.Plural(l.Streams, "bucket"), units.Plural(l.Consumers, "watcher")}
	}
	if gets := w.Scaled(l.Factor).GetRate(); gets > 0 {
		parts = append(parts, formatCount(gets)+" gets/s")
	}
	if l.Store > 0 && unknownSizes(w) == nil {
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

// closestThreshold returns the threshold that the trials came closest to, among those on the given metrics. It returns nil
// if they measured none.
func closestThreshold(trials []capacity.Trial, candidates ...metrics.Metric) (closest *profiles.Threshold) {
	least := math.Inf(1)
	for _, t := range trials {
		for _, f := range t.Findings {
			if margin, _ := f.Margin(); margin < least && slices.Contains(candidates, f.Metric()) {
				least, closest = margin, f.Threshold
			}
		}
	}
	return closest
}

// scarcestShare returns the share of the volume that the trials came closest to using up.
func scarcestShare(trials []capacity.Trial) metrics.Metric {
	if t := closestThreshold(trials, metrics.IOPSShare, metrics.ThroughputShare, metrics.TotalThroughputShare); t != nil {
		return t.Metric
	}
	return metrics.IOPSShare
}
