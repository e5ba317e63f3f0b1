// Package benchreport builds the report of a benchmark.
package benchreport

import (
	"cmp"
	"fmt"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// benchBuilder builds the report of a benchmark. A test case is one probe with one combination of settings, and becomes a
// row of that probe's table.
type benchBuilder struct {
	*results.Bench
	tables []benchmark.Table
	found  benchmark.Answer
}

// Of returns the report of a benchmark.
func Of(b *results.Bench) report.Report {
	tables := benchmark.Tables(b)
	r := benchBuilder{b, tables, benchmark.AnswerOf(tables)}
	p := page.Page{
		Title:   "Benchmark",
		Stamp:   report.Stamp(&b.Recording, r.natsServer()),
		Scope:   r.scope(),
		Answer:  r.answer(),
		More:    "For all measurements of every test case, add -v.",
		Figures: r.figures(),
		Parts:   r.parts(),
	}
	p.Brief = slices.DeleteFunc(slices.Clone(p.Answer[1:]), func(l page.Line) bool { return l.Name == whyLabel })
	if r.hasFault() {
		p.Status = results.Fail.String()
	}
	return report.Report{
		Page: p, File: &results.File{Bench: b, Rules: evaluate.Rules}, Summary: r.summary(), Records: r.records(),
		Metrics: r.metrics(), Benchmarks: r.benchmarks(),
		Interrupted: b.HasIncident(results.Interrupted),
	}.WithServer(r.natsServer())
}

// parts returns the distributions, the overview and the main charts, and then the details. A benchmark of one
// operation has room for all test cases, and so needs no overview.
func (r benchBuilder) parts() []page.Part {
	mainCharts := map[string]*page.Chart{} // by probe
	var tables, details []page.Part
	for _, t := range r.tables {
		charts := r.charts(t)
		mainCharts[t.Probe] = charts[0]
		tables = append(tables, benchTable(t))
		if t.Metric == metrics.LastChecksum {
			tables = append(tables, decryptionTable(t))
		}
		details = append(details, page.Fold(
			page.Part{Title: benchTitle(t) + ": more charts", Charts: plot.ChartsOf(charts[1:]...)}, r.otherMeasurements(t))...)
		details = append(details, r.histogramsPart(t))
	}
	ranked := slices.Clone(r.tables)
	slices.SortStableFunc(ranked, func(a, b benchmark.Table) int { return r.chartRank(a) - r.chartRank(b) })
	var lead []*page.Chart
	for _, t := range ranked {
		lead = append(lead, mainCharts[t.Probe])
	}

	const legend = "Latencies are in ms. The mean includes the wait for the I/O semaphore. " +
		"A * marks a row that the CPUs limited, and not the volume."
	notes := r.mainNotes()
	otherNotes := r.otherNotes()
	var overview []page.Part
	if len(r.tables) == 1 {
		notes = append(notes, legend)
	} else {
		overview = r.overviewParts()
		tables = page.Fold(tables...)
		otherNotes = append(otherNotes, legend)
	}
	findings := page.Part{Title: "Other findings", Lines: r.otherFindings(), Visibility: page.Verbose}
	return slices.Concat(
		[]page.Part{r.distributionsPart()}, overview, []page.Part{findings, {Charts: plot.ChartsOf(lead...)}},
		tables, report.CatchupParts(&r.Recording), report.CompositionParts(&r.Recording), []page.Part{page.BulletList("Notes", notes...)},
		page.Fold(page.BulletList("More notes", otherNotes...), page.Part{Title: "Machine and run", Lines: r.environment()}),
		details)
}

// figures returns the highest value in the main chart of each of the four operations of the file store, with the
// default size of the I/O semaphore. If there is room, the other operations follow.
func (r benchBuilder) figures() (figures []page.Figure) {
	const maxFigures = 4
	for _, t := range r.tables {
		isIdleState := t.Metric == metrics.WriteFullState
		if isIdleState && len(r.tables) > maxFigures {
			continue
		}
		observed := observeAll(t.ReferenceRows(), r.found.StatisticOf(t))
		if len(observed) == 0 {
			continue
		}
		highest := slices.MaxFunc(observed, func(a, b benchmark.Observation) int { return cmp.Compare(a.Value, b.Value) })
		figures = append(figures, page.Figure{
			Name: statisticTitle(t, highest.Statistic), Value: formatObservation(highest),
			Note: prose.WithPrefix("at ", caseName(t, highest.Row)),
		})
	}
	return figures[:min(len(figures), maxFigures)]
}

// observeAll returns a statistic of each row that has measured it.
func observeAll(rows []benchmark.Row, s benchmark.Statistic) (observed []benchmark.Observation) {
	for _, row := range rows {
		if o, measured := row.Observe(s); measured {
			observed = append(observed, o)
		}
	}
	return observed
}

// histogramsPart returns the latency distribution of each row of t.
func (r benchBuilder) histogramsPart(t benchmark.Table) page.Part {
	var rows []report.LatencyRow
	for _, row := range t.Rows {
		rows = append(rows, r.latencyRow(cmp.Or(caseName(t, row), t.Metric.Title()), row))
	}
	return report.HistogramsOnly(benchTitle(t)+": histograms", rows)
}

func (r benchBuilder) latencyRow(name string, row benchmark.Row) report.LatencyRow {
	return report.LatencyRow{
		Name: name, Percentiles: row.Latency, Latencies: r.Rounds.OfStep(row.Step).Readings(row.Metric).Merged(),
		Series: max(0, slices.Index(report.Operations(), row.Metric)),
	}
}

// caseOf returns the test case that a step measured, or the zero value.
func (r benchBuilder) caseOf(step string) results.BenchCase {
	if i := slices.IndexFunc(r.Cases, func(c results.BenchCase) bool { return c.Step == step }); i >= 0 {
		return r.Cases[i]
	}
	return results.BenchCase{}
}

// runsWorkload reports whether a test case runs the workload, rather than a fixed number of concurrent operations.
func runsWorkload(s results.Settings) bool { return s.Concurrency == 0 }

// usesSemaphore reports whether the I/O semaphore affects a test case's probe.
func usesSemaphore(s results.Settings) bool { return s.Semaphore > 0 }

func (r benchBuilder) natsServer() report.NATSServer {
	return report.NewNATSServer(&r.Recording, r.Workload.Server)
}

// scope returns what was measured.
func (r benchBuilder) scope() (lines page.Lines) {
	lines.Add("Volume", prose.VolumeLine(r.Volume, ""))
	if r.ranWorkload() {
		lines = append(lines, prose.WorkloadSummary(r.Workload)...)
	}
	syncInterval := "sync_interval " + r.Workload.Server.SyncInterval.String()
	lines = append(lines, r.natsServer().Lines(syncInterval, units.Plural(r.Host.CPUs, "CPU"))...)
	if d := r.Volume.Durability; d.State.AtRisk() {
		lines.Add("Warning", "durability: "+d.State.Label()+prose.WithPrefix("; ", d.Reason))
	}
	return lines
}

// environment returns what the scope leaves out.
func (r benchBuilder) environment() (lines page.Lines) {
	lines.Add("Machine", prose.DescribeHost(r.Host))
	lines.Add("Run", fmt.Sprintf("%s, %s, storebench %s", r.ID, prose.FormatWholeSeconds(r.Since(r.Ended)), r.Tool.Version))
	if len(r.Steps) > 0 {
		lines.Add("Rounds", fmt.Sprintf("%s of %.3g s for each of %s",
			prose.FormatCount(float64(r.Steps[0].Rounds)), r.Steps[0].Seconds, units.Plural(len(r.Steps), "test case")))
	}
	lines.Add("Labels", prose.JoinLabels(r.Labels))
	return lines
}

// mainNotes returns the caveats that could change what the measurements mean.
func (r benchBuilder) mainNotes() []string {
	notes := slices.Clone(r.Notes)
	warm := func(r measure.Round) bool { return !r.System.Cache.Cold() }
	for _, c := range r.Cases {
		if slices.ContainsFunc(r.Rounds.OfStep(c.Step), warm) {
			notes = append(notes, fmt.Sprintf("The page cache could not be dropped: %s read cached data.", c.Probe))
		}
	}
	probeOf := func(step string) string { return r.caseOf(step).Probe }
	return prose.Unique(append(notes, report.StepNotes(&r.Recording, probeOf)...))
}

// otherNotes lists every error, and explains the tables.
func (r benchBuilder) otherNotes() []string {
	notes := r.incidentNotes()
	add := func(note string) { notes = append(notes, note) }
	if len(r.Steps) < len(r.Cases) {
		add("A semaphore of twice the concurrency or more never fills up, so those rows share one measurement.")
	}
	for _, t := range r.tables {
		if t.SmallerSizeLooksFaster(r.found.StatisticOf(t)) {
			add(SmallerSizeNote)
		}
		for _, row := range t.Rows {
			if row.Latency.Count == 0 {
				add("Rows of dashes were not measured.")
			} else if row.Latency.P99 == nil {
				add("p99 needs 100 samples and p99.9 needs 1,000: increase --duration to get the missing values.")
			}
		}
	}
	return prose.Unique(notes)
}

// incidentNotes describes the incidents, each once.
func (r benchBuilder) incidentNotes() (notes []string) {
	for _, in := range r.Incidents {
		switch in.Kind {
		case results.OutOfTime: // see stepNotes
		case results.Aborted:
			notes = append(notes, in.Step+": operations timed out; values marked > are lower bounds")
		default:
			notes = append(notes, prose.WithScope(in.Step, in.Detail))
		}
	}
	return prose.Unique(notes)
}

// benchCaseJSON is a test case in the output of --json. Times are in seconds.
type benchCaseJSON struct {
	Probe string `json:"probe"`
	results.Settings
	measure.Percentiles
	Mean           *float64 `json:"mean"`
	Rate           *float64 `json:"ops_per_second"`
	SemaphoreWait  *float64 `json:"semaphore_wait"`
	CPUUtilization *float64 `json:"cpu_share"`
	CPUBound       bool     `json:"cpu_bound"`
	Disk           *float64 `json:"disk,omitempty"`
	Decryption     *float64 `json:"decryption,omitempty"`
}

// summary returns the output of --json, which has a list of test cases per metric.
func (r benchBuilder) summary() any {
	byMetric := map[metrics.Metric][]benchCaseJSON{}
	for _, t := range r.tables {
		for _, row := range t.Rows {
			byMetric[t.Metric] = append(byMetric[t.Metric], benchCaseJSON{
				Probe:          row.Probe,
				Settings:       row.Settings,
				Percentiles:    row.Latency,
				Mean:           row.Mean,
				Rate:           row.Rate,
				SemaphoreWait:  row.SemaphoreWait,
				CPUUtilization: row.CPUUtilization,
				CPUBound:       row.CPUBound(),
				Disk:           row.Disk,
				Decryption:     row.Decryption,
			})
		}
	}
	var smallestSafe, climbsFrom *int
	var stall *float64
	if r.completed() {
		smallestSafe, climbsFrom, stall = keyFigures(r.found)
	}
	var conclusions []string
	for _, line := range slices.Concat(r.answer(), r.otherFindings()) {
		conclusions = append(conclusions, line.Value)
	}
	return map[string]any{
		"id":                         r.ID,
		"volume":                     r.Volume.Path,
		"nats_server":                r.natsServer(),
		"failure":                    r.Failure(),
		"metrics":                    byMetric,
		"io_semaphore":               r.found.Outcome(),
		"max_concurrent_io":          r.found.Recommended(),
		"smallest_safe_io_semaphore": smallestSafe,
		"latency_climbs_from":        climbsFrom,
		"write_full_state_stall":     stall,
		"conclusions":                conclusions,
		"notes":                      append(r.mainNotes(), r.otherNotes()...),
	}
}

// keyFigures returns the numbers of an answer. Each is nil if the answer lacks it.
func keyFigures(a benchmark.Answer) (smallestSafe, climbsFrom *int, stall *float64) {
	if safe := a.SmallestSafe(); safe != nil {
		smallestSafe = &safe.Size
	}
	if len(a.Climbs) > 0 {
		climbsFrom = &a.Climbs[0].To.Row.Concurrency
	}
	if a.Stall != nil {
		stall = &a.Stall.Value
	}
	return smallestSafe, climbsFrom, stall
}
