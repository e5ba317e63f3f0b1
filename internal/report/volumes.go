package report

// This file builds the report of several volumes that were tested together. It is that of the worst volume, with a row
// for each volume, and with an answer that speaks of all of them.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// volumesBuilder builds the report of a check of several volumes.
type volumesBuilder struct {
	// worst is the volume that decides the verdict, with the regression gate.
	worst checkBuilder
	// volumes has each volume in the user's order, without the gate.
	volumes  []checkBuilder
	combined []evaluate.CombinedCapacity
}

func newVolumesBuilder(check *results.Check) volumesBuilder {
	volumes := evaluate.Volumes(check)
	worst := evaluate.Worst(volumes)
	r := volumesBuilder{
		worst:    builderOf(worst.Run, worst.Verdict),
		combined: evaluate.CombinedCapacities(check),
	}
	for _, v := range volumes {
		r.volumes = append(r.volumes, checkBuilder{Run: v.Run.WithoutGate(), Verdict: v.Verdict})
	}
	return r
}

// ofVolumes evaluates a check of several volumes.
func ofVolumes(check *results.Check) Report {
	r := newVolumesBuilder(check)
	answer := r.answer()
	p := r.worst.pageWith(answer)
	p.Title = "Check of volumes together"
	p.Scope[0] = page.Line{Name: "Tested", Value: r.describeVolumes()}
	p.Answer = slices.Concat(p.Answer, r.backendLines(), sentenceLines("Assumes", r.assumed()))
	p.Checks = r.checks()
	p.Figures = r.worst.figures()
	p.Parts = append(r.summaryParts(), r.detailParts()...)
	if r.worst.interruptedWithoutFault() {
		p.Parts = page.Fold(p.Parts...)
	}
	fitScreen(&p)
	report := Report{
		Page:        p,
		File:        &results.File{Check: check, Verdict: &r.worst.Verdict.Status, Rules: evaluate.Rules},
		Interrupted: check.Recording().HasIncident(results.Interrupted),
	}
	r.addExports(&report, answer)
	return report.withServer(natsServerOf(r.worst.Run))
}

// describeVolumes returns a text such as "3 volumes together (ext4 on Ceph RBD)".
func (r volumesBuilder) describeVolumes() string {
	var kinds []string
	for _, v := range r.volumes {
		_, storage := v.Run.Volume.Backend()
		kind := strings.Join(unique([]string{v.Run.Volume.FileSystem, cmp.Or(v.Run.DescribeVolumeType(), storage)}), " on ")
		kinds = append(kinds, kind)
	}
	return withDetail(fmt.Sprintf("%d volumes together", len(r.volumes)), strings.Join(unique(kinds), "; "))
}

// summaryParts returns the parts that every reader sees.
func (r volumesBuilder) summaryParts() []page.Part {
	charts := r.worst.mainCharts()
	for i := range charts {
		charts[i].Title += " on " + r.worst.Run.Name
	}
	return slices.Concat(
		r.worst.gateParts(),
		[]page.Part{r.volumesPart(), r.capacityPart(), r.otherProblemsPart(), {Charts: charts}},
		[]page.Part{page.BulletList(notesTitle, r.notes(checkBuilder.mainNotes)...)})
}

// detailParts returns the folded parts, most of which each volume has.
func (r volumesBuilder) detailParts() (parts []page.Part) {
	var histograms []page.Part
	for _, v := range r.volumes {
		own := append(v.problemParts(), v.latencyPart(), v.allChecksPart(), v.timelinePart(), v.measurementsPart(),
			page.Part{Title: "More charts", Charts: v.otherCharts()},
			page.Part{Title: "Volume, machine and settings", Lines: v.environment()})
		parts = append(parts, titledWith(v.Run.Name, own...)...)
		histograms = append(histograms, titledWith(v.Run.Name, v.histogramsPart())...)
	}
	parts = append(parts,
		recoveryPart(r.worst.recovery, "these volumes"),
		r.worst.serverLossPart(),
		page.BulletList("What was not tested", r.notes(checkBuilder.notTested)...),
		page.BulletList("More notes", r.notes(checkBuilder.otherNotes)...))
	return append(page.Fold(parts...), histograms...)
}

// titledWith adds the name of a volume to the titles of its parts.
func titledWith(name string, parts ...page.Part) []page.Part {
	for i := range parts {
		parts[i].Title += " on " + name
	}
	return parts
}

// notes returns each note of the volumes once, after the names of those that have it unless all do.
func (r volumesBuilder) notes(notesOf func(checkBuilder) []string) (lines []string) {
	type note struct{ volume, text string }
	var notes []note
	for _, v := range r.volumes {
		for _, text := range unique(notesOf(v)) {
			notes = append(notes, note{v.Run.Name, text})
		}
	}
	for _, same := range results.GroupBy(notes, func(n note) string { return n.text }) {
		var names []string
		for _, n := range same {
			names = append(names, n.volume)
		}
		if len(names) == len(r.volumes) {
			names = nil
		}
		lines = append(lines, withScope(page.JoinNames(names), same[0].text))
	}
	return lines
}

// volumesPart returns a row for each volume, which is marked with its verdict.
func (r volumesBuilder) volumesPart() page.Part {
	p := page.Part{
		Title: "Volumes", KeepTogether: true,
		Columns: []string{"Latency (ms)", "#fsync p99", "#block write max", "#Raft election max"},
	}
	names := r.shortNames()
	for i, v := range r.volumes {
		latency := func(m metrics.Metric) formattedPercentiles { return formatPercentiles(v.operationRow(m).percentiles) }
		p.Rows = append(p.Rows, []string{
			names[i], latency(metrics.Fsync).p99, latency(metrics.BlockWrite).max, latency(metrics.Election).max,
		})
		p.Outcomes = append(p.Outcomes, outcomeOfStatus(v.Verdict.Status))
	}
	return p
}

// shortNames returns names of the volumes that fit a row of the terminal, or the full ones if those would be alike.
func (r volumesBuilder) shortNames() []string {
	var full, short []string
	for _, v := range r.volumes {
		full, short = append(full, v.Run.Name), append(short, endOfPath(v.Run.Name, 26))
	}
	if len(unique(short)) < len(short) {
		return full
	}
	return short
}

// capacityPart compares what all volumes need with what they have. Each volume is judged by its own part, so one whose
// problem the total does not show gets a row too.
func (r volumesBuilder) capacityPart() page.Part {
	p := page.Part{Title: "Capacity", Columns: []string{"Capacity", "#needed by all", "#one alone", "#all together", "#used"}}
	add := func(name string, m metrics.Metric, c evaluate.VolumeCapacity, outcome page.CheckResult) {
		p.Rows = append(p.Rows, []string{
			name, formatCapacity(m, c.Needed, false), formatCapacity(m, c.Alone, c.AloneAtLeast),
			formatCapacity(m, c.Together, c.TogetherAtLeast), formatUtilization(c.Utilization()),
		})
		p.Outcomes = append(p.Outcomes, outcome)
		p.Bars = append(p.Bars, c.Utilization())
	}
	for _, c := range r.combined {
		total := len(p.Rows)
		add(c.Metric.Title(), c.Metric, c.VolumeCapacity, "")
		var inTotal []evaluate.Finding
		for i, v := range r.volumes {
			f := v.worstOf(c.Metric)
			switch {
			case f == nil:
			case f.IsProblem() && f.Threshold.Passes(c.Utilization()), slices.Contains(c.Slower, v.Run.Name):
				add("of that, "+v.Run.Name, c.Metric, c.Volumes[i], v.outcomeOf(*f))
			default:
				inTotal = append(inTotal, *f)
			}
		}
		if inTotal != nil {
			p.Outcomes[total] = r.worst.outcomeOf(slices.MinFunc(inTotal, evaluate.BySeverity))
		}
	}
	if r.combined != nil && r.worst.Verdict.Demand == nil {
		p.Footnote = "The run ended before the workload, so its needs are calculated."
	}
	return p
}

// formatCapacity formats the IOPS or the throughput behind a utilization.
func formatCapacity(utilization metrics.Metric, value float64, atLeast bool) string {
	text := formatCount(value)
	if utilization == metrics.ThroughputUtilization {
		text = formatValue(value, metrics.WriteThroughput.Unit())
	}
	if atLeast {
		return "≥ " + text
	}
	return text
}

// otherProblemsPart returns a row for each check that a volume did not pass, with the worst result of any volume. It
// leaves out those in the table of the capacity.
func (r volumesBuilder) otherProblemsPart() page.Part {
	type problem struct {
		evaluate.Finding
		volume checkBuilder
	}
	var problems []problem
	for _, v := range r.volumes {
		for _, f := range v.rowFindings() {
			hasRow := slices.ContainsFunc(r.combined, func(c evaluate.CombinedCapacity) bool { return c.Metric == f.Metric() })
			if f.IsProblem() && !hasRow && r.worst.outcomeOf(f) != page.Skipped && !r.lostEarly(f) {
				problems = append(problems, problem{f, v})
			}
		}
	}
	slices.SortStableFunc(problems, func(a, b problem) int { return evaluate.BySeverity(a.Finding, b.Finding) })
	p := page.Part{Title: problemsTitle, Columns: []string{problemsTitle, "#worst", "threshold", "on"}, KeepTogether: true}
	type rowKey struct {
		findingKey
		measured bool
	}
	for _, same := range results.GroupBy(problems, func(p problem) rowKey { return rowKey{statisticKey(p.Finding), p.Value != nil} }) {
		worst := same[0]
		table := worst.volume.checksTable("", []evaluate.Finding{worst.Finding})
		where := worst.volume.Run.Name
		if len(same) > 1 {
			where = fmt.Sprintf("%d volumes", len(same))
		}
		p.Rows = append(p.Rows, append(table.Rows[0], where))
		p.Outcomes = append(p.Outcomes, table.Outcomes...)
	}
	return p
}

// lostEarly reports whether f lacks its data only because the loss of a host has ended the run.
func (r volumesBuilder) lostEarly(f evaluate.Finding) bool {
	return f.Outcome == evaluate.NotMeasured && r.worst.Run.HasIncident(results.HostLost)
}

// checks returns those of every volume, and that of the regression gate.
func (r volumesBuilder) checks() (checks []page.Check) {
	for _, v := range r.volumes {
		v.Verdict.Status = max(v.Verdict.Status, r.endedBy()) // see outcomeOf
		for _, c := range v.checks() {
			c.Name += " on " + v.Run.Name
			c.Message = withPrefix("On "+v.Run.Name+": ", c.Message)
			checks = append(checks, c)
		}
	}
	isGate := func(f evaluate.Finding) bool { return f.Rule == evaluate.RuleRegression }
	gateOnly := checkBuilder{Run: r.worst.Run, Verdict: evaluate.Verdict{Status: results.Pass}}
	if i := slices.IndexFunc(r.worst.Verdict.Findings, isGate); i >= 0 {
		gateOnly.Verdict.Findings = r.worst.Verdict.Findings[i : i+1]
	}
	return append(checks, gateOnly.checks()...)
}

// endedBy returns Fail if the failure of a volume may have ended the run on all of them, and otherwise Pass.
func (r volumesBuilder) endedBy() results.Status {
	if r.worst.Verdict.Status == results.Fail {
		return results.Fail
	}
	return results.Pass
}

// volumesJSON is what --json prints for several volumes. Its summaryJSON has the answer, and the values of the worst
// volume.
type volumesJSON struct {
	summaryJSON
	Volumes  []oneVolumeJSON             `json:"volumes"`
	Together []evaluate.CombinedCapacity `json:"together"`
}

type oneVolumeJSON struct {
	Name    string         `json:"name"`
	Verdict results.Status `json:"verdict"`
	problem
	Volume     volumeJSON               `json:"volume"`
	Demand     *evaluate.MeasuredDemand `json:"demand"`
	Metrics    metricsJSON              `json:"metrics"`
	Thresholds []thresholdJSON          `json:"thresholds"`
}

// addExports sets the summary, the CSV and the Prometheus samples of a report. The last two have the rows and the
// series of each volume's own check. Prometheus also gets the verdict of the run, with the names of all volumes.
func (r volumesBuilder) addExports(report *Report, answer problem) {
	summary := volumesJSON{summaryJSON: r.worst.summary(), Together: append([]evaluate.CombinedCapacity{}, r.combined...)}
	summary.problem = answer
	summary.Notes = withAssumptions(slices.Concat(r.worst.assumed(), r.assumed()), r.notes(checkBuilder.mainNotes))
	report.Metrics = verdictMetrics("check", r.worst.Run.Whole().Recording(), summary.summaryJSON)
	r.addSharingMetrics(&report.Metrics)
	addGate(&report.Metrics, r.worst.Run)
	for i, v := range r.volumes {
		s := v.summary()
		summary.Volumes = append(summary.Volumes,
			oneVolumeJSON{v.Run.Name, s.Verdict, s.problem, s.Volume, s.Demand, s.Metrics, s.Thresholds})
		records := v.records(s)
		if i > 0 { // the header
			records = records[1:]
		}
		report.Records = append(report.Records, records...)
		v.Verdict.Status = max(v.Verdict.Status, r.endedBy()) // see outcomeOf
		own := v.metrics("check", s)
		for _, sample := range own.Samples {
			labels := export.Labels{"volume": v.Run.Name}
			maps.Copy(labels, sample.Labels)
			report.Metrics.Add(sample.Gauge, labels, &sample.Value)
		}
	}
	report.Summary = summary
}

// addSharingMetrics adds whether the volumes share each limit, as far as that is known.
func (r volumesBuilder) addSharingMetrics(m *export.Metrics) {
	for _, c := range r.combined {
		if c.Limit != evaluate.SharingUnknown {
			m.Add(sharedGauges[c.Metric], nil, oneIf(c.Limit == evaluate.SharedLimit))
		}
	}
}
