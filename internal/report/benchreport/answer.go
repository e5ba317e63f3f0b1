package benchreport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// whyLabel names the line with the evidence for the headline.
const whyLabel = "Why"

// answer returns what a benchmark shows. Its headline is the size of the I/O semaphore to use if a threshold
// applies, and otherwise the slowest operation. A fault of the volume or an interruption replaces both.
func (r benchBuilder) answer() (lines page.Lines) {
	if incident, found := r.fault(); found {
		f := evaluate.Finding{Rule: evaluate.RuleIncident, Outcome: evaluate.Failed, Incident: &incident}
		p := checkreport.Describe(&results.Run{Recording: r.Recording}, f)
		lines.Add(prose.StatusLabel(results.Fail), p.Headline())
		lines = append(lines, p.Lines()...)
		lines.Add("Partial", r.describeMissingCases())
		return lines
	}
	_, measuredAny := benchmark.Slowest(r.tables)
	switch {
	case r.HasIncident(results.Interrupted):
		lines.Add("Result", "No conclusion: the run was interrupted. "+r.describeCoverage())
	case !measuredAny:
		lines.Add("Result", "Nothing was measured.")
		if notes := r.incidentNotes(); len(notes) > 0 {
			lines.Add("Cause", notes[0])
		}
	default:
		lines = r.conclusions()
	}
	if peak, ok := r.Rounds.Readings(metrics.CatchupMemory).Peak(); ok {
		lines.Add("Memory", "A server took up to "+prose.FormatValue(*peak.Value, units.Bytes)+" during a catch-up.")
	}
	if cpu := r.Rounds.CPUUse(); cpu.Limit() == measure.CPUsContended {
		lines.Add("Warning",
			fmt.Sprintf("CPU contention %.0f%% of the time inflated latencies: rerun on an idle host.", 100*cpu.Lost))
	}
	return lines
}

// completed reports whether the benchmark ran to its end on a working volume.
func (r benchBuilder) completed() bool { return !r.HasIncident(results.Interrupted) && !r.hasFault() }

// conclusions returns the answer of a benchmark that ran to its end.
func (r benchBuilder) conclusions() (lines page.Lines) {
	badge, headline := r.headline()
	lines.Add(badge, headline)
	lines.Add(whyLabel, r.evidence())
	if badge != "Semaphore" {
		lines.Add("Semaphore", r.semaphoreAdvice())
	}
	if r.found.Recommended() != benchmark.DefaultSemaphore {
		lines.Add("Delay", r.delay())
	}
	lines.Add("Caveat", r.workloadCaveat())
	lines.Add("Stall", r.describeStall())
	lines.Add("Partial", r.describeMissingCases())
	lines.Add("Problem", r.firstIncident())
	return lines
}

// otherFindings returns what a benchmark that ran to its end shows besides its answer.
func (r benchBuilder) otherFindings() (lines page.Lines) {
	if !r.completed() {
		return nil
	}
	if r.found.Recommended() == benchmark.DefaultSemaphore {
		lines.Add("Delay", r.delay())
	}
	lines.Add("Latency", r.climbs())
	lines.Add("CPUs", r.cpuConclusion())
	if r.found.Outcome() != nil {
		lines.Add("Setting", "The size of the semaphore is max_concurrent_io in nats.conf, which takes "+prose.SemaphoreVersions+".")
	}
	lines.Add("Untested", "Only a check tests whether the volume has the IOPS and the throughput for your workload.")
	return lines
}

// headline says which size of the I/O semaphore to use and which is the smallest safe one, or why there is none.
func (r benchBuilder) headline() (badge, text string) {
	safe := r.found.SmallestSafe()
	deciding := r.found.Deciding()
	switch {
	case deciding == nil:
		return "Result", r.latencyConclusion()
	case safe != nil && len(r.found.Sizes) == 1:
		text = fmt.Sprintf("A size of %d is safe %s. No other size was tested.", safe.Size, r.testedLoad())
	case safe != nil:
		text = prose.Sentences(r.semaphoreAdvice(), fmt.Sprintf("%s, the smallest safe size that was tested is %d",
			prose.Capitalize(r.testedLoad()), safe.Size))
		if deciding.Safety == benchmark.Undecided {
			text += fmt.Sprintf(" Whether %d is safe too is undecided.", deciding.Size)
		}
	case r.found.NoneIsSafe():
		return "Unsafe", fmt.Sprintf("This volume is too slow with every I/O semaphore size that was tested (%s). Use a faster one.",
			r.testedSizes())
	default:
		return "Undecided", "This run does not show which I/O semaphore size is safe."
	}
	return "Semaphore", text
}

func (r benchBuilder) testedSizes() string {
	var sizes []string
	for _, s := range r.found.Sizes {
		sizes = append(sizes, strconv.Itoa(s.Size))
	}
	return page.JoinNames(sizes)
}

// testedLoad names the load for which the answer holds, such as "up to concurrency 64".
func (r benchBuilder) testedLoad() string {
	var loads []string
	if r.ranWorkload() {
		loads = append(loads, "under the workload")
	}
	if highest := r.highestConcurrency(); highest > 0 {
		loads = append(loads, fmt.Sprint("up to concurrency ", highest))
	}
	return strings.Join(loads, " and ")
}

func (r benchBuilder) ranWorkload() bool {
	return slices.ContainsFunc(r.Cases, func(c results.BenchCase) bool { return runsWorkload(c.Settings) })
}

func (r benchBuilder) highestConcurrency() (highest int) {
	for _, c := range r.Cases {
		highest = max(highest, c.Concurrency)
	}
	return highest
}

// chartRank orders the main charts: first that of the value on which the headline rests, and then that of a stall.
func (r benchBuilder) chartRank(t benchmark.Table) int {
	deciding := r.found.Deciding()
	switch {
	case deciding != nil && deciding.Evidence != nil && deciding.Evidence.Row.Probe == t.Probe:
		return 0
	case r.found.Stall != nil && r.found.Stall.Row.Probe == t.Probe:
		return 1
	}
	return 2
}

// evidence compares the value on which the headline rests with its threshold, or returns "".
func (r benchBuilder) evidence() string {
	deciding := r.found.Deciding()
	if deciding == nil {
		return ""
	}
	if deciding.Evidence == nil {
		return fmt.Sprintf("Some test cases for a size of %d were not measured.", deciding.Size)
	}
	j := *deciding.Evidence
	text := fmt.Sprintf("With %d, %s", deciding.Size, r.describeObservation(j.Observation))
	if !usesSemaphore(j.Row.Settings) {
		text = "With any size, " + r.describeObservation(j.Observation)
	}
	if deciding.Safety == benchmark.Safe {
		text += ", which is the closest to a threshold"
	}
	text += ". " + describeCheckThreshold(j.Threshold)
	if deciding.Safety != benchmark.Undecided {
		return text
	}
	if j.Row.CPUBound() {
		return text + " The CPUs limited that row, so a faster machine may pass."
	}
	return text + " Other rounds were no slower than with the default size, so more `--rounds` may decide it."
}

// describeCheckThreshold says from which value a check warns or fails.
func describeCheckThreshold(t profiles.Threshold) string {
	text := fmt.Sprintf("A check %s from %s", verbOf(t.Level), prose.FormatValue(t.Value, t.BaseUnit()))
	if t.Metric == metrics.VoteWrite {
		election := prose.FormatValue(benchmark.WritesPerElection*t.Value, units.Seconds)
		return text + ", because an election needs two such writes within " + election + "."
	}
	return text + "."
}

// verbOf returns what a check does if a threshold of the level is exceeded.
func verbOf(level profiles.Level) string {
	if level == profiles.LevelWarn {
		return "warns"
	}
	return "fails"
}

// statisticTitle names a statistic of a table, such as "vote write max".
func statisticTitle(t benchmark.Table, s benchmark.Statistic) string {
	title := s.Metric.Title()
	if s.Metric == t.Metric {
		title = benchTitle(t)
	}
	if s.Stat.Name == profiles.StatValue {
		return title
	}
	return title + " " + s.Stat.String()
}

// formatObservation formats a value with its unit.
func formatObservation(o benchmark.Observation) string {
	if o.AtLeast {
		return "over " + prose.FormatValue(o.Value, o.Metric.Unit())
	}
	return prose.FormatValue(o.Value, o.Metric.Unit())
}

// DescribeObservation returns a clause such as "the max of vote write (concurrency 64) is 682 ms".
func (r benchBuilder) describeObservation(o benchmark.Observation) string {
	t := r.tableOf(o.Row)
	name := "the " + o.Metric.Title()
	if o.Stat.Name != profiles.StatValue {
		name = fmt.Sprintf("the %s latency of %s", o.Stat, o.Metric.Title())
	}
	return prose.WithDetail(name, caseName(t, o.Row, "semaphore")) + " is " + formatObservation(o)
}

// describeStall explains a stall of WriteFullState, or returns "".
func (r benchBuilder) describeStall() string {
	stall := r.found.Stall
	if stall == nil {
		return ""
	}
	return fmt.Sprintf("WriteFullState stalls for %s behind a sync, and the stream's publishes wait too. "+
		"Only faster fsyncs cure that.", formatObservation(*stall))
}

// describeMissingCases says how many test cases have results, or returns "" if all do.
func (r benchBuilder) describeMissingCases() string {
	if r.measuredCases() == len(r.Cases) {
		return ""
	}
	return r.describeCoverage()
}

// firstIncident describes the first incident and counts the others, or returns "".
func (r benchBuilder) firstIncident() string {
	notes := r.incidentNotes()
	switch len(notes) {
	case 0:
		return ""
	case 1:
		return notes[0]
	}
	return prose.WithDetail(notes[0], fmt.Sprintf("and %d more", len(notes)-1))
}

// delay describes how much slower an operation is with the smallest safe size than with the default, or returns "". If
// no size was judged, it describes the delay with the smallest size.
func (r benchBuilder) delay() string {
	safe := r.found.SmallestSafe()
	for _, d := range r.found.Delays {
		size := d.To.Row.Semaphore
		if len(r.found.Sizes) == 0 || safe != nil && size == safe.Size {
			return fmt.Sprintf("With %d, %s. With %d, it is %s.",
				size, r.describeObservation(d.To), d.From.Row.Semaphore, formatObservation(d.From))
		}
	}
	return ""
}

// climbs says from which concurrency the latency of each operation climbs, or returns "" if that was not measured.
func (r benchBuilder) climbs() string {
	concurrency := axes[0]
	if !slices.ContainsFunc(r.tables, concurrency.varies) {
		return ""
	}
	condition := ""
	for _, t := range r.tables {
		if size := t.ReferenceRows()[0].Semaphore; size > 0 {
			condition = fmt.Sprintf("with %d, ", size)
		}
	}
	if len(r.found.Climbs) == 0 {
		if r.measuredCases() < len(r.Cases) {
			return ""
		}
		return prose.Capitalize(fmt.Sprintf("%sthe volume makes no operation clearly slower up to concurrency %d.",
			condition, r.highestConcurrency()))
	}
	var clauses []string
	startOf := func(c benchmark.Change) int { return c.To.Row.Concurrency }
	for _, together := range results.GroupBy(r.found.Climbs, startOf) {
		var names []string
		for _, c := range together {
			names = append(names, c.To.Metric.Title())
		}
		clauses = append(clauses, fmt.Sprintf("from concurrency %d for %s", startOf(together[0]), page.JoinNames(names)))
	}
	return prose.Capitalize(condition + "it climbs " + strings.Join(clauses, ", and ") + ".")
}

// workloadCaveat warns that a size below the default was found safe only for less than the workload, or returns "".
func (r benchBuilder) workloadCaveat() string {
	safe := r.found.SmallestSafe()
	belowDefault := safe != nil && safe.Size < benchmark.DefaultSemaphore
	measuredVotes := slices.ContainsFunc(r.tables, func(t benchmark.Table) bool {
		return t.Metric == metrics.VoteWrite || t.Metric == metrics.Election
	})
	groups := r.Workload.RaftGroups()
	switch {
	case !belowDefault:
		return ""
	case r.Workload.Replicated() && !measuredVotes:
		return "Raft votes were not measured, and they may need a larger size."
	case !r.ranWorkload() && groups > r.highestConcurrency():
		return fmt.Sprintf("The workload has %s, so it may need a larger size. "+
			"To test that, use `--probe workload,failover`.", units.Plural(groups, "Raft group"))
	}
	return ""
}

func (r benchBuilder) hasFault() bool {
	_, found := r.fault()
	return found
}

// fault returns how the volume failed, and whether it did. Wrong data takes precedence.
func (r benchBuilder) fault() (_ results.Incident, found bool) {
	for _, kind := range append([]results.IncidentKind{results.Corruption}, results.VolumeFaults...) {
		if i := slices.IndexFunc(r.Incidents, func(in results.Incident) bool { return in.Kind == kind }); i >= 0 {
			return r.Incidents[i], true
		}
	}
	return results.Incident{}, false
}

// measuredCases returns the number of test cases that attempted any operation.
func (r benchBuilder) measuredCases() (count int) {
	for _, t := range r.tables {
		for _, row := range t.Rows {
			if row.Latency.Count > 0 {
				count++
			}
		}
	}
	return count
}

func (r benchBuilder) describeCoverage() string {
	return fmt.Sprintf("It has results for %d of %s.", r.measuredCases(), units.Plural(len(r.Cases), "test case"))
}

// tableOf returns the table that has row.
func (r benchBuilder) tableOf(row benchmark.Row) benchmark.Table {
	return r.tables[slices.IndexFunc(r.tables, func(t benchmark.Table) bool { return t.Probe == row.Probe })]
}

// latencyConclusion states the latency of the slowest test case, of which there must be one.
func (r benchBuilder) latencyConclusion() string {
	slowest, _ := benchmark.Slowest(r.tables)
	t := r.tableOf(slowest)
	name := prose.WithDetail(benchTitle(t), caseName(t, slowest))
	if slowest.Mean == nil || slowest.Latency.Incomplete > 0 {
		return fmt.Sprintf("%s of %s failed or timed out.", units.Plural(slowest.Latency.Incomplete, "operation"), name)
	}
	latency := fmt.Sprintf("%s ms on average, and at most %s ms",
		prose.FormatMillis(*slowest.Mean), prose.FormatPercentiles(slowest.Latency).Max)
	switch {
	case slowest.Latency.Count == 1:
		return fmt.Sprintf("One %s took %s ms.", name, prose.FormatMillis(*slowest.Mean))
	case len(r.Cases) == 1:
		return fmt.Sprintf("The latency of %s is %s.", name, latency)
	case !slowest.CPUBound() && r.cpuConclusion() != "":
		return fmt.Sprintf("The slowest operation that the volume limits is %s: %s.", name, latency)
	}
	return fmt.Sprintf("The slowest is %s: %s.", name, latency)
}

// semaphoreAdvice recommends a value for max_concurrent_io, or returns "" if only one size was measured.
func (r benchBuilder) semaphoreAdvice() string {
	size := r.found.Recommended()
	switch {
	case r.found.Outcome() == nil:
		return ""
	case r.Workload.Server.FixedSemaphore:
		return fmt.Sprintf("Use a size of %d, which takes %s.", size, prose.SemaphoreVersions)
	case size == benchmark.DefaultSemaphore:
		return fmt.Sprintf("Keep the default of %d.", size)
	}
	return fmt.Sprintf("Set `max_concurrent_io: %d`.", size)
}

// cpuConclusion names the operations that have a CPU-bound test case, or returns "".
func (r benchBuilder) cpuConclusion() string {
	var names, partly []string
	for _, t := range r.tables {
		bound := slices.DeleteFunc(slices.Clone(t.Rows), func(row benchmark.Row) bool { return !row.CPUBound() })
		switch {
		case len(bound) == len(t.Rows):
			names = append(names, benchTitle(t))
		case len(bound) > 0:
			partly = append(partly, fmt.Sprintf("%d of %d rows of %s", len(bound), len(t.Rows), benchTitle(t)))
		}
	}
	names = append(names, partly...) // a number of rows would otherwise seem to apply to the names after it
	if names == nil {
		return ""
	}
	return "The CPUs limited " + page.JoinNames(names) + ", so the volume may be faster than those rows show."
}
