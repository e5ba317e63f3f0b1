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
	"storebench/results/evaluate"
)

// resultRow is a row of the tables below the latency table.
type resultRow struct {
	outcome                  evaluate.Outcome
	title, result, threshold string
}

// resultTable returns a table in which each row is marked with its outcome.
func resultTable(header string, rows []resultRow) page.Part {
	p := page.Part{Columns: []string{header, "#result", "threshold"}, KeepTogether: true}
	for _, row := range rows {
		title := symbols[outcomeLabel(row.outcome)] + " " + row.title
		p.Rows = append(p.Rows, []string{title, row.result, row.threshold})
		p.RowStatus = append(p.RowStatus, row.outcome.Status().String())
	}
	return p
}

// thresholdRows returns the thresholds that have no row in the latency table, and the free space.
func (r Check) thresholdRows() (rows []resultRow) {
	for _, f := range r.rowFindings() {
		if f.Metric().Is(metrics.Operation) {
			continue
		}
		row := resultRow{f.Outcome, withDetail(thresholdTitle(f), r.titleDetail(f)), formatObserved(f), r.formatThresholds(f)}
		stalls := r.findingOf(evaluate.RuleStalls)
		if f.Metric() == metrics.IOStall && stalls != nil {
			row.outcome = slices.MinFunc([]evaluate.Finding{f, *stalls}, evaluate.BySeverity).Outcome
			row.title = withDetail(row.title, units.Plural(stalls.Stalls.Count, "stall"))
			row.threshold += ", not recurring"
		}
		rows = append(rows, row)
	}
	required, available := evaluate.Space(r.Run)
	space := resultRow{
		evaluate.Passed, "free space", formatValue(available, units.Bytes), ">= " + units.FormatValue(required, units.Bytes),
	}
	if f := r.findingOf(evaluate.RuleSpace); f != nil {
		space.outcome = f.Outcome
	}
	isSpace := func(h evaluate.Headroom) bool { return h.Resource == evaluate.FreeSpace }
	if space.outcome != evaluate.Passed || slices.ContainsFunc(r.Verdict.Resources, isSpace) {
		rows = append(rows, space)
	}
	return rows
}

// findingOf returns the first finding of a rule, or nil.
func (r Check) findingOf(rule evaluate.Rule) *evaluate.Finding {
	for _, f := range r.Verdict.Findings {
		if f.Rule == rule {
			return &f
		}
	}
	return nil
}

// rulesPart returns the table of the rules about the run as a whole. It is empty for a pass without a baseline.
func (r Check) rulesPart() page.Part {
	p := resultTable("check", r.ruleRows())
	p.Title = "Other checks"
	return p
}

// ruleRows returns a row for each problem that the other tables do not mark, and one for the baseline.
func (r Check) ruleRows() (rows []resultRow) {
	hasStallRow := slices.ContainsFunc(r.rowFindings(), func(f evaluate.Finding) bool { return f.Metric() == metrics.IOStall })
	for _, f := range firstOfEach(r.Verdict.Problems(), rowKey) {
		inStallRow := f.Rule == evaluate.RuleStalls && hasStallRow
		if f.Threshold == nil && f.Rule != evaluate.RuleSpace && !inStallRow {
			rows = append(rows, r.ruleRow(f))
		}
	}
	if b := r.Run.Baseline; b != nil && b.Status == results.Pass {
		rows = append(rows, r.baselineRow(evaluate.Passed))
	}
	if len(r.rowFindings()) == 0 && r.Verdict.Status == results.Inconclusive && !r.Verdict.Has(evaluate.RulePlatform) {
		rows = append(rows, resultRow{evaluate.Inconclusive, "thresholds evaluated", "0", "> 0"})
	}
	return rows
}

// ruleRow returns the row of a finding about the run as a whole.
func (r Check) ruleRow(f evaluate.Finding) resultRow {
	row := func(title, result, threshold string) resultRow { return resultRow{f.Outcome, title, result, threshold} }
	switch f.Rule {
	case evaluate.RuleDurable:
		return row("durability", "not durable", "durable")
	case evaluate.RuleSupported:
		return row("file system", "unsupported", "supported")
	case evaluate.RuleNoopSync:
		return row("no-op fsync", "suspected", "none")
	case evaluate.RuleStalls:
		return row("I/O stalls", fmt.Sprint(f.Stalls.Count), "not recurring")
	case evaluate.RuleSlowdown:
		s := f.Slowdown
		return row(withDetail("sustained slowdown", s.Metric.Title()), formatFactor(s.After/s.Before), "none")
	case evaluate.RuleFileStore:
		return row("max_file_store", formatBytes(int64(*f.Value)), ">= "+formatBytes(int64(f.Bound)))
	case evaluate.RuleFullLoad:
		return row("part of the workload that ran", fmt.Sprintf("%.2g%%", 100**f.Value), "100%")
	case evaluate.RulePlatform:
		return row("operating system", r.Run.Host.OS, "linux")
	case evaluate.RuleBaseline:
		return r.baselineRow(f.Outcome)
	}
	result := missing
	if f.Incident != nil {
		result = "at " + formatWholeSeconds(max(0, r.Run.Since(f.Incident.At)))
	}
	return row(uncapitalize(describe(r.Run, f).title), result, "")
}

// baselineRow returns the row of the regression gate.
func (r Check) baselineRow(outcome evaluate.Outcome) resultRow {
	b := r.Run.Baseline
	row := resultRow{outcome, "regression", "unknown", "<= " + formatAllowed(b.Threshold)}
	switch b.Status {
	case results.Pass:
		row.result = "none detected"
	case results.Fail:
		row.result = fmt.Sprintf("in %d of %s", len(changesWith(b.Changes, results.Fail)), units.Plural(len(b.Changes), "metric"))
	}
	if blind := r.baselineComparison().Blind(); len(blind) > 0 {
		row.title += fmt.Sprintf(" (blind in %d of %s)", len(blind), units.Plural(len(b.Changes), "metric"))
	}
	return row
}

// formatThresholds returns the strictest threshold on the statistic of f, and the one that fails the run if that is another.
func (r Check) formatThresholds(f evaluate.Finding) string {
	var warn, fail *profiles.Threshold
	for _, other := range r.Verdict.Findings {
		switch t := other.Threshold; {
		case statisticKey(other) != statisticKey(f):
		case t.Level == profiles.LevelWarn:
			warn = t
		default:
			fail = t
		}
	}
	if warn == nil || fail == nil || !fail.Passes(warn.Value) {
		return formatThreshold(*cmp.Or(fail, warn))
	}
	return withDetail(formatThreshold(*warn), "fails at "+formatThresholdValue(fail.Metric, fail.Value, fail.BaseUnit()))
}

// thresholdCounts counts the marked rows and the thresholds that were left out by outcome, and gives
// the duration of the run.
func (r Check) thresholdCounts() string {
	count := map[string]int{}
	for _, f := range r.Verdict.Deciding() {
		if f.Metric().Is(metrics.Operation) || r.leftOut(f) {
			count[outcomeLabel(f.Outcome)]++
		}
	}
	for _, row := range slices.Concat(r.thresholdRows(), r.ruleRows()) {
		count[outcomeLabel(row.outcome)]++
	}
	var counts []string
	for _, label := range outcomeLabels {
		if count[label] > 0 {
			counts = append(counts, fmt.Sprint(count[label], " ", label))
		}
	}
	elapsed := formatWholeSeconds(r.Run.Since(r.Run.Ended))
	if r.Run.HasIncident(results.Interrupted) {
		elapsed += ", interrupted"
	}
	return fmt.Sprintf("Thresholds: %s (%s).", cmp.Or(strings.Join(counts, ", "), "none"), elapsed)
}

// symbols mark the outcome in a table row.
var symbols = map[string]string{
	"passed": "✓", "warned": "!", "failed": "✗", "inconclusive": "?", "not measured": "-",
}

// rowFindings returns the deciding finding of each row of the tables. Thresholds of steps that did not run have no row.
func (r Check) rowFindings() []evaluate.Finding {
	return slices.DeleteFunc(r.Verdict.Deciding(), r.leftOut)
}

// leftOut reports whether the step of a threshold was skipped, by the user or because the run had already failed.
func (r Check) leftOut(f evaluate.Finding) bool {
	afterFailure := r.Run.StoppedEarly && r.Verdict.Status == results.Fail
	return f.Outcome == evaluate.Skipped || f.Outcome == evaluate.NotMeasured && afterFailure
}

// thresholdsPart returns the thresholds that have no row in the latency table.
func (r Check) thresholdsPart() page.Part {
	p := resultTable("CAPACITY AND FAILOVER", r.thresholdRows())
	if r.Run.Cluster != nil {
		p.Columns[0] = "STEADY STATE"
	}
	var footnotes []string
	if rates := r.volumeRates(); rates != "" && len(p.Rows) > 0 {
		footnotes = append(footnotes, "The volume delivers "+rates+". A share is the demand divided by that.")
	}
	if reads := evaluate.RandomReadsOf(r.Run); reads != nil {
		if use := reads.Use(); use.Capacity.Metric == metrics.BlockLoad {
			footnotes = append(footnotes, "For random reads, one stream loads blocks at "+
				formatValue(use.Capacity.Value, units.BytesPerSecond)+".")
		}
		warmup := describeWarmup(reads.Warmup())
		if slices.ContainsFunc(r.rowFindings(), func(f evaluate.Finding) bool { return f.Reason == evaluate.Saturated }) {
			warmup = "The wait during a warm-up is unknown, because requests queue even with a warm cache."
		}
		footnotes = append(footnotes, warmup)
	}
	if seconds := r.Run.Rounds.Readings(metrics.FullScan).Median(); seconds > 0 {
		stream := "the largest stream"
		if unknownSizes(r.Run.Workload) != nil {
			stream += " of known size"
		}
		footnotes = append(footnotes, fmt.Sprintf("A full scan of %s takes %s. A new filtered consumer or source "+
			"can block its publishes for that long; if you add those, use smaller streams.", stream, formatLongTime(seconds)))
	}
	p.Rest = strings.Join(unique(footnotes), " ")
	return p
}

// titleDetail returns what sets a start-up time, or what a share leaves out. It returns "" for any other finding.
func (r Check) titleDetail(f evaluate.Finding) string {
	switch s := evaluate.StartupOf(r.Run, f.Metric()); {
	case f.Metric() == metrics.ThroughputShare && r.Run.Workload.HasRandomReads():
		return "no random reads"
	case r.Run.StepOf(f.Metric()).Fraction > 0:
		return "reduced load"
	case s.Seconds == 0:
		return ""
	case s.CPUBound():
		return "CPU-bound"
	}
	return "disk-bound"
}

// volumeRates returns the capacity that was measured, such as "3,000 IOPS, 125 MB/s written, 125 MB/s read".
func (r Check) volumeRates() string {
	var rates []string
	var quota string
	for _, m := range []metrics.Metric{metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput} {
		c := evaluate.CapacityOf(&r.Run.Recording, m)
		text := formatValue(c.Value, m.Unit())
		switch {
		case len(c.Readings) == 0 || r.Run.HasIncident(results.Stalled):
			continue
		case m == metrics.WriteIOPS:
			text = formatCount(c.Value) + " IOPS"
		case m == metrics.WriteThroughput:
			text += " written"
		default:
			text += " read"
		}
		if c.AtLeast {
			text = "at least " + text
		}
		rates = append(rates, text)
		if c.AtLeast && r.Run.Host.UsableCPUs() < float64(r.Run.Host.CPUs) {
			quota = fmt.Sprintf("under a quota of %.3g CPUs", r.Run.Host.UsableCPUs())
		}
	}
	return withDetail(strings.Join(rates, ", "), quota)
}
