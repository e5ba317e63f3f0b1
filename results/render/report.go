package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// reportPage lays out a report with the verdict first, for HTML and Markdown, and for the text of
// a plan. figures collects the charts; it is nil for a format without charts.
func reportPage(r Report, figures *chartSet) page.Page {
	switch r.Run.Kind() {
	case results.Benchmarking:
		return benchPage(r, figures, false)
	case results.Planning:
		return planPage(r, figures)
	}
	p := page.Page{Command: r.Run.Volume.Path, Status: r.Verdict.Status.String()}
	p.Lines.Add(verdictLabel(r.Verdict), describeVerdict(r)+" "+thresholdCounts(r))
	p.Lines.Add("Headroom", describeHeadroom(r.Verdict.Headroom))
	p.Lines.Add("Inconclusive", describeContention(r.Verdict))
	p.Lines = slices.Concat(p.Lines, explanation(r), headerLines(r))
	latency, thresholds := latencyPart(r), otherThresholdsPart(r)
	latency.Title, latency.Columns[0], latency.Figure = "Latency (ms)", "operation", figures.add(operationCharts(r)...)
	thresholds.Title, thresholds.Columns[0], thresholds.Rest = "Capacity and failover", "metric", "Not tested: "+notTested(r)
	servers := serversPart(r)
	if r.Run.Cluster != nil {
		thresholds.Title, servers.Title, servers.Columns[0] = "Steady state", "Latency by leader (p50/max, ms)", "server"
	}
	p.Parts = append([]page.Part{latency, servers, workloadPart(r, figures), headroomPart(r.Verdict), thresholds}, baselineParts(r)...)
	if r.Detail != Brief {
		p.Parts = append(p.Parts, detailParts(r, figures)...)
	}
	return p
}

// statusSymbol returns the symbol for a finding's outcome in a table row.
func statusSymbol(f results.Finding) string {
	return map[string]string{"passed": "✓", "warned": "!", "failed": "✗", "inconclusive": "?", "not measured": "-"}[outcomeLabel(f)]
}

// latencyPart returns the latency table: one row per operation, in milliseconds.
func latencyPart(r Report) page.Part {
	p := page.Part{Columns: []string{"LATENCY (ms)", "#p50", "#p99", "#p99.9", "#max", "#samples", "threshold"}, KeepTogether: true}
	var variants, underLoad bool
	var cluster string
	for _, op := range r.Operations() {
		sign, status, threshold := " ", "", ""
		if f := op.Finding; f != nil {
			sign, status = statusSymbol(*f), f.Status.String()
			threshold = fmt.Sprintf("%s %s %s", f.Threshold.Stat, f.Threshold.Op, measure.FormatValue(f.Threshold.Value, f.Threshold.Unit))
			if f.Threshold.Unit == measure.Seconds {
				threshold = fmt.Sprintf("%s %s %.6g", f.Threshold.Stat, f.Threshold.Op, f.Threshold.Value*1e3)
			}
		}
		title := operationTitle(op)
		if op.Step.Expects(measure.WorkloadIOPS) {
			title, underLoad = title+"*", true
		}
		if op.ID == measure.PublishAck && r.Run.Cluster == nil {
			cluster = describeClusterLoad(op.Step)
		}
		variants = variants || op.Variants > 1
		p.Rows = append(p.Rows, slices.Concat([]string{sign + " " + title}, percentileCells(op.Percentiles), []string{threshold}))
		p.RowStatus = append(p.RowStatus, status)
	}
	var footnotes []string
	if underLoad {
		footnotes = append(footnotes, "* Under the workload.")
	}
	if cluster != "" {
		footnotes = append(footnotes, cluster)
	}
	if variants {
		footnotes = append(footnotes, "Rows show the worst setting (all: -v).")
	}
	p.Rest = strings.Join(footnotes, " ")
	return p
}

// describeClusterLoad states the load under which a step measured publish acks, which may be less than
// the workload.
func describeClusterLoad(step results.Step) string {
	rate, _ := results.ParseQuantity(step.Parameters["rate"])
	consumers, _ := results.ParseQuantity(step.Parameters["consumers"])
	return fmt.Sprintf("Publish ack: 3 servers, %s msg/s, %s.", formatCount(rate), measure.Plural(int(consumers), "consumer"))
}

// operationTitle names an operation with the settings that it ran with.
func operationTitle(op results.Operation) string {
	switch cipher := op.Step.Parameters["cipher"]; {
	case op.ID == measure.PublishAck && op.Step.Parameters["replicas"] != "":
		return op.Title + " (R" + op.Step.Parameters["replicas"] + ")"
	case op.ID != measure.LastChecksum || cipher == "":
		return op.Title
	case cipher == "none":
		return op.Title + " (plaintext)"
	}
	return op.Title + " (encrypted)"
}

// outcomes are the labels of outcomeLabel in report order.
var outcomes = []string{"failed", "warned", "inconclusive", "passed", "not measured"}

// decidingThresholds returns the most severe threshold of each metric, those that did not pass first.
// A report has a row for each, and counts them.
func decidingThresholds(v results.Verdict) (deciding []results.ThresholdResult) {
	all := v.Thresholds()
	rank := func(t results.ThresholdResult) int { return slices.Index(outcomes, outcomeLabel(t.Finding)) }
	slices.SortStableFunc(all, func(a, b results.ThresholdResult) int { return rank(a) - rank(b) })
	for _, group := range results.GroupBy(all, func(t results.ThresholdResult) string { return t.Metric }) {
		deciding = append(deciding, group[0])
	}
	return deciding
}

// otherThresholdsPart returns the thresholds that have no row in the latency table.
func otherThresholdsPart(r Report) page.Part {
	shown := map[string]bool{}
	for _, op := range r.Operations() {
		shown[op.ID] = true
	}
	p := page.Part{Columns: []string{"CAPACITY AND FAILOVER", "#result", "threshold"}, KeepTogether: true}
	for _, t := range decidingThresholds(r.Verdict) {
		if !shown[t.Metric] {
			p.Rows = append(p.Rows, []string{statusSymbol(t.Finding) + " " + t.Title, formatObserved(t.Finding), formatThreshold(t.Finding)})
			p.RowStatus = append(p.RowStatus, t.Status.String())
		}
	}
	if r.Run.Cluster != nil {
		p.Columns[0] = "STEADY STATE"
		for _, m := range r.Verdict.OtherMetrics {
			p.Rows, p.RowStatus = append(p.Rows, []string{"  " + m.Title, formatMetricValue(m), ""}), append(p.RowStatus, "")
		}
	}
	return p
}

// detailParts returns everything below the summary. The parts that are not folded are specific to the
// run: a soak test's timeline, a server's memory breakdown, and notes.
func detailParts(r Report, figures *chartSet) (parts []page.Part) {
	run := r.Run
	if timeline := evaluate.NewTimeline(run, maxTableIntervals); timeline != nil {
		parts = append(parts, timelinePart(r, timeline, figures))
	}
	if run.Kind() == results.Check {
		parts = append(parts, compositionParts(run, figures)...)
	}
	parts = append(parts, page.BulletList("Notes", notes(r)...))
	expanded := parts
	parts = problemParts(r.Verdict)
	if run.Kind() != results.Benchmarking {
		parts = slices.Concat(parts, thresholdParts(r.Verdict), []page.Part{otherMetricsPart(r)})
	}
	parts = append(parts,
		page.BulletList("Other servers and workloads", informativeLines(r, true)...), page.BulletList("Not tested", evaluate.Caveats(run)...),
		page.BulletList("Skipped thresholds", r.Verdict.Skipped...), page.Part{Title: "Environment", Lines: environmentLines(run)},
		measurementsPart(run, figures), memoryPart(run))
	return append(expanded, markFolded(parts)...)
}

// markFolded marks parts as details.
func markFolded(parts []page.Part) []page.Part {
	for i := range parts {
		parts[i].Folded = true
	}
	return parts
}

// problemParts returns a part for each finding that has data and did not pass.
func problemParts(v results.Verdict) (parts []page.Part) {
	for _, f := range v.Problems() {
		if !f.NoData {
			parts = append(parts, page.Part{Status: f.Status.String(), Title: strings.ToUpper(f.StatusText()) + " " + findingTitle(f), Lines: findingLines(f)})
		}
	}
	return parts
}

// thresholdParts returns a table of every threshold at every step, and their rationale.
func thresholdParts(v results.Verdict) []page.Part {
	table := page.Part{Title: "All thresholds", Columns: []string{"ID", "status", "#result", "#threshold", "step"}, KeepTogether: true}
	rationale := page.Part{Title: "Rationale"}
	for _, f := range v.Findings {
		if f.Threshold == nil {
			continue
		}
		table.Rows = append(table.Rows, []string{f.ID, f.StatusText(), formatObserved(f), formatThreshold(f) + " (" + string(f.Threshold.Level) + ")", f.Step})
		table.RowStatus = append(table.RowStatus, f.Status.String())
		if line := (page.Line{Name: f.ID + " " + formatThreshold(f), Value: f.Impact}); !slices.Contains(rationale.Lines, line) {
			rationale.Lines.Add(line.Name, line.Value)
		}
	}
	return []page.Part{table, rationale}
}

// otherMetricsPart returns the metrics that have no threshold.
func otherMetricsPart(r Report) page.Part {
	p := page.Part{Title: "Other metrics", Columns: []string{"metric", "#measured", "#ID"}}
	for _, m := range r.Verdict.OtherMetrics {
		p.Rows = append(p.Rows, []string{m.Title, formatMetricValue(m), m.ID})
	}
	return p
}

func formatMetricValue(m results.MetricValue) string {
	if m.AtLeast {
		return "> " + formatValue(m.Value, m.Unit)
	}
	return formatValue(m.Value, m.Unit)
}

// informativeLines describes the thresholds of informative steps, such as an election with the I/O
// semaphore of an older server: only those that failed, unless all is set.
func informativeLines(r Report, all bool) (lines []string) {
	for _, f := range r.Verdict.Informative {
		step, with := r.Run.Step(f.Step), f.Step
		if step.Note != "" {
			version, _, _ := strings.Cut(step.Note, ":")
			with = fmt.Sprintf("an I/O semaphore of %d (%s)", step.Semaphore, version)
		}
		if all || step.Note != "" && f.Status == results.Fail {
			lines = append(lines, fmt.Sprintf("with %s, %s: %s", with, describeFinding(f), outcomeLabel(f)))
		}
	}
	return lines
}
