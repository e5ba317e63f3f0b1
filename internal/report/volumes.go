package report

// This file builds the report of several volumes that were tested together. It is that of the worst volume, with a row
// for each volume, and with an answer and details that cover all of them.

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
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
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
	r.worst.situations = capacity.SituationsOf(volumes, r.combined)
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
	return slices.Concat(
		r.worst.gateParts(),
		[]page.Part{r.volumesPart(), r.worst.situationsPart(r.problemRows())},
		[]page.Part{page.BulletList(notesTitle, r.notes(checkBuilder.mainNotes)...), {Charts: r.charts()}})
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
		lines = append(lines, withScope(r.nameUnlessAll(names), same[0].text))
	}
	return lines
}

// volumesPart returns a row for each volume, which is marked with its verdict.
func (r volumesBuilder) volumesPart() page.Part {
	p := page.Part{
		Title: "Volumes", KeepTogether: true,
		Columns: []string{"Volumes", "#fsync p99", "#block write max", "#IOPS", "#write MB/s"},
	}
	names := r.shortNames()
	for i, v := range r.volumes {
		latency := func(m metrics.Metric) formattedPercentiles { return formatPercentiles(v.operationRow(m).percentiles) }
		p.Rows = append(p.Rows, []string{
			names[i], withMillis(latency(metrics.Fsync).p99), withMillis(latency(metrics.BlockWrite).max),
			formatRateOf(v.Run, metrics.WriteIOPS), formatRateOf(v.Run, metrics.WriteThroughput),
		})
		p.Outcomes = append(p.Outcomes, outcomeOfStatus(v.Verdict.Status))
	}
	return p
}

// withMillis adds the unit to a value of formattedPercentiles.
func withMillis(latency string) string {
	if latency == missing {
		return missing
	}
	return latency + " ms"
}

// formatRateOf formats the IOPS or the MB/s by which a run is judged, without the unit.
func formatRateOf(run *results.Run, m metrics.Metric) string {
	c := evaluate.SustainedCapacityOf(run, m)
	text := formatCount(c.Value)
	if m.Unit() == units.BytesPerSecond {
		text = units.Number(c.Value / 1e6)
	}
	switch {
	case c.Value == 0:
		return missing
	case c.AtLeast:
		return "≥ " + text
	}
	return text
}

// shortNames returns names of the volumes that fit a row of the terminal, or the full ones if those would be alike.
func (r volumesBuilder) shortNames() []string {
	var full, short []string
	for _, v := range r.volumes {
		full, short = append(full, v.Run.Name), append(short, endOfPath(v.Run.Name, 24))
	}
	if len(unique(short)) < len(short) {
		return full
	}
	return short
}

// formatCapacity formats the IOPS or the throughput behind a utilization, with its unit.
func formatCapacity(utilization metrics.Metric, value float64) string {
	if utilization == metrics.ThroughputUtilization {
		return formatValue(value, units.BytesPerSecond)
	}
	return formatCount(value) + " IOPS"
}

// problemsOfAll returns the problems of all volumes and of the gate in groups of one check and scope, the worst first.
func (r volumesBuilder) problemsOfAll() [][]otherProblem {
	var problems []otherProblem
	for _, v := range r.volumes {
		if v.Run.Name == r.worst.Run.Name {
			v = r.worst
		}
		for _, f := range v.problemFindings() {
			if r.worst.outcomeOf(f) != page.Skipped && !r.lostEarly(f) {
				problems = append(problems, otherProblem{Finding: f, volume: v})
			}
		}
	}
	slices.SortStableFunc(problems, func(a, b otherProblem) int { return evaluate.BySeverity(a.Finding, b.Finding) })
	return results.GroupBy(problems, func(o otherProblem) findingKey { return statisticKey(o.Finding) })
}

// problemRows returns a row for each check that a volume did not pass, with the worst result of any volume.
func (r volumesBuilder) problemRows() (rows []problemRow) {
	for _, same := range r.problemsOfAll() {
		rows = append(rows, problemRow{same[0].Finding, withPrefix("on ", whereIs(same, len(r.volumes)))})
	}
	return rows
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
