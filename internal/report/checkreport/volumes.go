package checkreport

// This file builds the report of several volumes that were tested together. It is that of the worst volume, with a row
// for each volume, and with an answer and details that cover all of them.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/export"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// volumesBuilder builds the report of a check of several volumes.
type volumesBuilder struct {
	// Worst is the volume that decides the verdict, with the findings on the servers and the regression gate.
	Worst Builder
	// volumes has each volume in the user's order, without those.
	volumes  []Builder
	combined []evaluate.CombinedCapacity
}

// NewVolumesBuilder evaluates the volumes of a check.
func NewVolumesBuilder(check *results.Check) volumesBuilder {
	volumes := evaluate.Volumes(check)
	return volumesBuilderOf(evaluate.Worst(volumes), volumes)
}

// volumesBuilderOf is NewVolumesBuilder for volumes that have been evaluated, of which worst decides.
func volumesBuilderOf(worst evaluate.Judged, volumes []evaluate.Judged) volumesBuilder {
	r := volumesBuilder{
		Worst:    BuilderOf(worst.Run, worst.Verdict),
		combined: evaluate.CombinedCapacities(worst.Run.Whole()),
	}
	r.Worst.Situations = capacity.SituationsOf(worst, volumes, r.combined)
	for _, v := range volumes {
		one := Describer(v.Run.WithoutGate(), v.Verdict)
		if v.Run == worst.Run { // that of the others decides nothing
			one.headroom = r.Worst.headroom
		}
		r.volumes = append(r.volumes, one)
		r.Worst.whole = r.Worst.whole.Adding(v.Verdict.WorseThan(r.Worst.whole)...)
	}
	r.Worst.fixes = lazyFixes(worst.Run, r.Worst.whole) // all servers get the same kind of volume
	return r
}

// ofVolumes evaluates a check of several volumes.
func ofVolumes(check *results.Check) report.Report {
	r := NewVolumesBuilder(check)
	answer := r.Answer()
	p := r.Worst.pageWith(answer)
	p.Title = "Check of volumes together"
	p.Scope[0] = page.Line{Name: "Tested", Value: r.describeVolumes()}
	p.Answer = slices.Concat(p.Answer, r.backendLines(), prose.SentenceLines("Assumes", r.assumed()))
	p.Checks = r.checks()
	p.Parts = append(r.summaryParts(), r.detailParts()...)
	if r.Worst.InterruptedWithoutFault() {
		p.Parts = page.Fold(p.Parts...)
	}
	fitScreen(&p)
	result := report.Report{
		Page:        p,
		File:        &results.File{Check: check, Verdict: &r.Worst.Verdict.Status, Rules: evaluate.Rules},
		Interrupted: check.Recording().HasIncident(results.Interrupted),
	}
	r.addExports(&result, answer)
	return result.WithServer(report.NATSServerOf(r.Worst.Run))
}

// describeVolumes returns a text such as "3 volumes together (ext4 on Ceph RBD)".
func (r volumesBuilder) describeVolumes() string {
	var kinds []string
	for _, v := range r.volumes {
		_, storage := v.Run.Volume.Backend()
		kind := strings.Join(prose.Unique([]string{v.Run.Volume.FileSystem, cmp.Or(v.Run.DescribeVolumeType(), storage)}), " on ")
		kinds = append(kinds, kind)
	}
	return prose.WithDetail(fmt.Sprintf("%d volumes together", len(r.volumes)), strings.Join(prose.Unique(kinds), "; "))
}

// summaryParts returns the parts that every reader sees.
func (r volumesBuilder) summaryParts() []page.Part {
	return slices.Concat(
		r.Worst.gateParts(),
		[]page.Part{r.volumesPart(), r.Worst.SituationsPart(r.problemRows()), r.Worst.rehearsalPart()},
		[]page.Part{page.BulletList(NotesTitle, r.notes(Builder.MainNotes)...), {Charts: r.charts()}})
}

// notes returns each note of the volumes once, after the names of those that have it unless all do.
func (r volumesBuilder) notes(notesOf func(Builder) []string) []string {
	var notes []scopedText
	for _, v := range r.volumes {
		for _, text := range prose.Unique(notesOf(v)) {
			notes = append(notes, scopedText{v.Run.Name, text})
		}
	}
	return eachOnce(notes, r.nameUnlessAll)
}

// volumesPart returns a row for each volume, which is marked with its verdict.
func (r volumesBuilder) volumesPart() page.Part {
	p := page.Part{
		Title: volumesTitle, KeepTogether: true,
		Columns: []string{"Volumes", "#fsync p99", "#block write max", "#IOPS", "#write MB/s"},
	}
	names := r.shortNames()
	for i, v := range r.volumes {
		latency := func(m metrics.Metric) prose.FormattedPercentiles {
			return prose.FormatPercentiles(v.operationRow(m).Percentiles)
		}
		p.Rows = append(p.Rows, []string{
			names[i], withMillis(latency(metrics.Fsync).P99), withMillis(latency(metrics.BlockWrite).Max),
			formatRateOf(v.Run, metrics.WriteIOPS), formatRateOf(v.Run, metrics.WriteThroughput),
		})
		p.Outcomes = append(p.Outcomes, report.OutcomeOfStatus(v.Verdict.Status))
	}
	return p
}

// withMillis adds the unit to a value of FormattedPercentiles.
func withMillis(latency string) string {
	if latency == prose.Missing {
		return prose.Missing
	}
	return latency + " ms"
}

// formatRateOf formats the IOPS or the MB/s by which a run is judged, without the unit.
func formatRateOf(run *results.Run, m metrics.Metric) string {
	c := evaluate.SustainedCapacityOf(run, m)
	text := prose.FormatCount(c.Value)
	if m.Unit() == units.BytesPerSecond {
		text = units.Number(c.Value / 1e6)
	}
	switch {
	case c.Value == 0:
		return prose.Missing
	case c.AtLeast:
		return "≥ " + text
	}
	return text
}

// shortNames returns names of the volumes that fit a row of the terminal, or the full ones if those would be alike.
func (r volumesBuilder) shortNames() []string {
	var full, short []string
	for _, v := range r.volumes {
		full, short = append(full, v.Run.Name), append(short, prose.EndOfPath(v.Run.Name, 24))
	}
	if len(prose.Unique(short)) < len(short) {
		return full
	}
	return short
}

// problemsOfAll returns the problems of all volumes and of the gate in groups of one check and scope, the worst first.
func (r volumesBuilder) problemsOfAll() [][]otherProblem {
	var problems []otherProblem
	for _, v := range r.volumes {
		if v.Run.Name == r.Worst.Run.Name {
			v = r.Worst
		}
		for _, row := range v.ProblemRows() {
			if r.Worst.OutcomeOf(row.Finding) != page.Skipped && !r.lostEarly(row.Finding) {
				problems = append(problems, otherProblem{Finding: row.Finding, volume: v})
			}
		}
	}
	slices.SortStableFunc(problems, func(a, b otherProblem) int { return evaluate.BySeverity(a.Finding, b.Finding) })
	return results.GroupBy(problems, func(o otherProblem) findingKey { return StatisticKey(o.Finding) })
}

// problemRows returns a row for each check that a volume did not pass, with the worst result of any volume.
func (r volumesBuilder) problemRows() (rows []ProblemRow) {
	for _, same := range r.problemsOfAll() {
		rows = append(rows, ProblemRow{same[0].Finding, prose.WithPrefix("on ", whereIs(same, len(r.volumes)))})
	}
	return rows
}

// lostEarly reports whether f lacks its data only because the loss of a host has ended the run.
func (r volumesBuilder) lostEarly(f evaluate.Finding) bool {
	return f.Outcome == evaluate.NotMeasured && r.Worst.Run.HasIncident(results.HostLost)
}

// checks returns those of every volume, and those of the servers and the regression gate.
func (r volumesBuilder) checks() (checks []page.Check) {
	for _, v := range r.volumes {
		v.Verdict.Status = max(v.Verdict.Status, r.endedBy()) // see outcomeOf
		for _, c := range v.checks() {
			c.Name += " on " + v.Run.Name
			c.Message = prose.WithPrefix("On "+v.Run.Name+": ", c.Message)
			checks = append(checks, c)
		}
	}
	others := slices.DeleteFunc(slices.Clone(r.Worst.Verdict.Findings), evaluate.Finding.AboutOneVolume)
	ofWholeCheck := r.Worst
	ofWholeCheck.Verdict = evaluate.Verdict{Status: results.Pass, Findings: others}
	return append(checks, ofWholeCheck.checks()...)
}

// endedBy returns Fail if the failure of a volume may have ended the run on all of them, and otherwise Pass.
func (r volumesBuilder) endedBy() results.Status {
	if r.Worst.Verdict.StatusOf(evaluate.Finding.AboutOneVolume) == results.Fail {
		return results.Fail
	}
	return results.Pass
}

// VolumesJSON is what --json prints for several volumes. Its SummaryJSON has the answer, and the values of the worst
// volume.
type VolumesJSON struct {
	SummaryJSON
	Volumes  []oneVolumeJSON             `json:"volumes"`
	Together []evaluate.CombinedCapacity `json:"together"`
}

type oneVolumeJSON struct {
	Name    string         `json:"name"`
	Verdict results.Status `json:"verdict"`
	Problem
	Volume     volumeJSON               `json:"volume"`
	Demand     *evaluate.MeasuredDemand `json:"demand"`
	Metrics    MetricsJSON              `json:"metrics"`
	Thresholds []thresholdJSON          `json:"thresholds"`
}

// addExports sets the summary, the CSV and the Prometheus samples of a report. The last two have the rows and the
// series of each volume's own check. Prometheus also gets the verdict of the run, with the names of all volumes.
func (r volumesBuilder) addExports(result *report.Report, answer Problem) {
	summary := VolumesJSON{SummaryJSON: r.Worst.Summary(), Together: append([]evaluate.CombinedCapacity{}, r.combined...)}
	summary.Problem = answer
	summary.Notes = WithAssumptions(slices.Concat(r.Worst.assumed(), r.assumed()), r.notes(Builder.MainNotes))
	result.Metrics = VerdictMetrics("check", r.Worst.Run.Whole().Recording(), summary.SummaryJSON)
	r.addSharingMetrics(&result.Metrics)
	addGate(&result.Metrics, r.Worst.Run)
	for i, v := range r.volumes {
		s := v.Summary()
		summary.Volumes = append(summary.Volumes,
			oneVolumeJSON{v.Run.Name, s.Verdict, s.Problem, s.Volume, s.Demand, s.Metrics, s.Thresholds})
		records := v.records(s)
		if i > 0 { // the header
			records = records[1:]
		}
		result.Records = append(result.Records, records...)
		v.Verdict.Status = max(v.Verdict.Status, r.endedBy()) // see outcomeOf
		own := v.Metrics("check", s)
		for _, sample := range own.Samples {
			labels := export.Labels{"volume": v.Run.Name}
			maps.Copy(labels, sample.Labels)
			result.Metrics.Add(sample.Gauge, labels, &sample.Value)
		}
	}
	result.Summary = summary
}

// addSharingMetrics adds whether the volumes share each limit, as far as that is known.
func (r volumesBuilder) addSharingMetrics(m *export.Metrics) {
	for _, c := range r.combined {
		if c.Limit != evaluate.SharingUnknown {
			m.Add(report.SharedGauges[c.Metric], nil, report.OneIf(c.Limit == evaluate.SharedLimit))
		}
	}
}
