package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// Bench is the report of a benchmark.
type Bench struct {
	*results.Bench
	tables []capacity.Table
}

// NewBench summarizes the cells of b. A cell is one probe with one combination of settings, and becomes a row
// of that probe's table.
func NewBench(b *results.Bench) Bench { return Bench{b, capacity.Tables(b)} }

// File returns the result file.
func (r Bench) File() results.File { return results.File{Bench: r.Bench} }

// Write implements Report for BenchFormats.
func (r Bench) Write(w io.Writer, format string, o Options) error {
	switch format {
	case "json":
		return writeFile(w, r.File())
	case "csv":
		return r.writeCSV(w)
	case "summary":
		return writeJSON(w, r.summary())
	}
	return writePage(w, format, o, func(figures *chartSet) page.Page { return r.page(figures, o) })
}

// page lays out the conclusions, and a table for each probe.
func (r Bench) page(figures *chartSet, o Options) page.Page {
	p := page.Page{Command: r.Volume.Path, Scope: r.header()}
	p.Answer.Add("Benchmark", "Latency distributions of nats-server's storage operations")
	p.Answer.Add("", r.conclusions()...)
	p.Parts = append(r.resultParts(figures, o), page.BulletList("Notes", r.notes()...))
	return p
}

// resultParts returns the latency table of each probe with its charts, and then the other measurements.
func (r Bench) resultParts(figures *chartSet, o Options) (parts []page.Part) {
	for _, t := range r.tables {
		part := benchTable(t)
		if figures.enabled() {
			part.Figure = figures.add(r.charts(t)...)
		}
		if o.Histogram {
			part.Code = r.histograms(t)
		}
		parts = append(parts, part)
	}
	parts = append(parts, compositionParts(&r.Recording, figures)...)
	for _, t := range r.tables {
		parts = append(parts, folded(r.otherMeasurements(t))...)
	}
	return parts
}

// cell returns the cell that a step measured, or the zero value.
func (r Bench) cell(step string) results.Cell {
	if i := slices.IndexFunc(r.Cells, func(c results.Cell) bool { return c.Step == step }); i >= 0 {
		return r.Cells[i]
	}
	return results.Cell{}
}

// runsWorkload reports whether a cell runs the workload, rather than a fixed number of concurrent operations.
func runsWorkload(s results.Settings) bool { return s.Concurrency == 0 }

// usesSemaphore reports whether the I/O semaphore affects a cell's probe.
func usesSemaphore(s results.Settings) bool { return s.Semaphore > 0 }

// header returns the lines that a benchmark begins with: what was measured, and how to read the tables.
func (r Bench) header() (lines page.Lines) {
	s := r.Workload.Server
	lines.Add("Volume", volumeLine(r.Volume, r.Volume.Durability.State))
	lines.Add("Server", fmt.Sprintf("nats-server %s, sync_interval=%s, %s",
		cmp.Or(s.Version, r.Tool.NATSServer), s.SyncInterval, units.Plural(r.Host.CPUs, "CPU")))
	if slices.ContainsFunc(r.Cells, func(c results.Cell) bool { return runsWorkload(c.Settings) }) {
		lines = append(lines, workloadLines(r.Workload)...)
	}
	if len(r.Steps) > 0 {
		lines.Add("Run", fmt.Sprintf("%s, %s of %.3g s each, %.0f s in total", units.Plural(len(r.Steps), "cell"),
			units.Plural(r.Steps[0].Rounds, "round"), r.Steps[0].Seconds, r.Since(r.Ended)))
	}
	lines.Add("Units", "latency in ms; wait = mean I/O semaphore wait, included in mean")
	lines.Add("", "CPU = use of the CPUs that the cell could use; * if they limited it")
	return lines
}

// notes lists errors, missing cells and caveats, each once.
func (r Bench) notes() []string {
	notes := slices.Clone(r.Notes)
	add := func(note string) { notes = append(notes, note) }
	if cpu := r.Rounds.CPUUse(); cpu.Limit() == measure.CPUsContended {
		add(fmt.Sprintf("CPU contention %.0f%% of the time inflated latencies: rerun on an idle host.", 100*cpu.Lost))
	}
	for _, in := range r.Incidents {
		switch in.Kind {
		case results.OutOfTime: // see stepNotes
		case results.Aborted:
			add(in.Step + ": operations timed out; values marked > are lower bounds")
		default:
			add(withSubject(in.Step, in.Detail))
		}
	}
	warm := func(r measure.Round) bool { return !r.System.Cache.Cold() }
	for _, t := range r.tables {
		for _, row := range t.Rows {
			if row.Latency.Count == 0 {
				add("Rows of dashes were not measured.")
			} else if row.Latency.P99 == nil {
				add("p99 needs 100 samples and p99.9 needs 1,000: increase --duration to get the missing values.")
			}
			if slices.ContainsFunc(r.Rounds.OfStep(row.Step), warm) {
				add(fmt.Sprintf("The page cache could not be dropped: %s read cached data.", row.Probe))
			}
		}
	}
	probeOf := func(step string) string { return r.cell(step).Probe }
	notes = append(notes, stepNotes(&r.Recording, probeOf)...)
	return unique(notes)
}

// conclusions returns what a benchmark shows. If it compared semaphore sizes, the last sentence recommends a
// value for max_concurrent_io.
func (r Bench) conclusions() []string {
	if r.HasIncident(results.Corruption) {
		text := incidentTexts[results.Corruption]
		return []string{withPeriod(text.title + ": " + text.impact), withPeriod(capitalize(text.fix))}
	}
	sentences := []string{r.cpuConclusion(), r.semaphoreConclusion()}
	comparedSemaphores := capacity.MostAffected(r.tables) != nil
	if comparedSemaphores {
		size := capacity.RecommendedSemaphore(r.tables)
		defaultSize := capacity.RecommendedSemaphore(nil) // without measurements, it is nats-server's default
		advice := fmt.Sprintf("Set `max_concurrent_io: %d`.", size)
		if size == defaultSize {
			advice = fmt.Sprintf("Keep the default of nats-server 2.12.14, 2.14.4 and later: "+
				"`max_concurrent_io: %d`.", size)
		}
		sentences = append(sentences, advice)
	}
	return unique(sentences)
}

// semaphoreConclusion states whether the size of the I/O semaphore mattered. If so, the largest effect is
// the evidence.
func (r Bench) semaphoreConclusion() string {
	effect := capacity.MostAffected(r.tables)
	if effect == nil {
		if slices.ContainsFunc(r.Cells, func(c results.Cell) bool { return usesSemaphore(c.Settings) }) {
			return "Only one I/O semaphore size was measured. To test whether it matters, add `--io-semaphore 4,4096`."
		}
		return ""
	}
	i := slices.IndexFunc(r.tables, func(t capacity.Table) bool { return t.Probe == effect.Small.Probe })
	t := r.tables[i]
	describeMean := func(row capacity.Row) string {
		if row.Mean == nil || row.Latency.Incomplete > 0 {
			return fmt.Sprint("unknown (timeouts) with ", row.Semaphore)
		}
		return fmt.Sprintf("%s ms with %d", formatMillis(*row.Mean), row.Semaphore)
	}
	latencyName := withDetail("the mean latency of "+benchTitle(t), cellName(t, effect.Small, "semaphore"))
	evidence := fmt.Sprintf("%s is %s, and %s", latencyName, describeMean(effect.Small), describeMean(effect.Large))
	const inconclusive = "Whether the I/O semaphore size matters is inconclusive: "
	switch {
	case effect.Small.Latency.Count == 0:
		return inconclusive + "cells of " + benchTitle(t) + " were not measured."
	case effect.Outcome == capacity.SemaphoreInconclusive:
		return inconclusive + evidence + ", but the rounds show no repeated wait for the semaphore. " +
			"More `--rounds` may decide it."
	case effect.Outcome == capacity.SemaphoreMatters:
		return "The I/O semaphore size matters: " + evidence + "."
	}
	return fmt.Sprintf("The I/O semaphore size did not matter %s. Rows may differ, "+
		"but not by enough to delay Raft: no mean latency is both %d× as long and %.0f ms longer with %d than with %d.",
		r.semaphoreLoads(), capacity.MinSemaphoreFactor, 1e3*capacity.MinSemaphoreDelay,
		effect.Small.Semaphore, effect.Large.Semaphore)
}

// semaphoreLoads names the loads of the cells that use the I/O semaphore, such as
// "at concurrency 1, 8 and 64".
func (r Bench) semaphoreLoads() string {
	var levels, loads []string
	for _, c := range r.Cells {
		switch {
		case c.Semaphore == 0: // the probe does not use the semaphore
		case runsWorkload(c.Settings):
			loads = append(loads, "under the workload")
		default:
			levels = append(levels, strconv.Itoa(c.Concurrency))
		}
	}
	if levels != nil {
		loads = append(loads, "at concurrency "+page.JoinNames(unique(levels)))
	}
	return strings.Join(unique(loads), " or ")
}

// cpuConclusion names the operations that have a CPU-bound cell.
func (r Bench) cpuConclusion() string {
	var names []string
	for _, t := range r.tables {
		if slices.ContainsFunc(t.Rows, capacity.Row.CPUBound) {
			names = append(names, benchTitle(t))
		}
	}
	if names == nil {
		return ""
	}
	return "The rows marked * measure the CPUs, not the volume. They are in " + page.JoinNames(names) + "."
}

// cellJSON is a cell in the output of --json. Times are in seconds.
type cellJSON struct {
	Probe string `json:"probe"`
	results.Settings
	measure.Percentiles
	Mean          *float64 `json:"mean"`
	Rate          *float64 `json:"ops_per_second"`
	SemaphoreWait *float64 `json:"semaphore_wait"`
	CPUShare      *float64 `json:"cpu_share"`
	CPUBound      bool     `json:"cpu_bound"`
}

// summary returns the output of --json, which has a list of cells per metric.
func (r Bench) summary() any {
	byMetric := map[metrics.Metric][]cellJSON{}
	for _, t := range r.tables {
		for _, row := range t.Rows {
			byMetric[t.Metric] = append(byMetric[t.Metric], cellJSON{
				Probe:         row.Probe,
				Settings:      row.Settings,
				Percentiles:   row.Latency,
				Mean:          row.Mean,
				Rate:          row.Rate,
				SemaphoreWait: row.SemaphoreWait,
				CPUShare:      row.CPUShare,
				CPUBound:      row.CPUBound(),
			})
		}
	}
	var semaphore *capacity.SemaphoreOutcome
	if e := capacity.MostAffected(r.tables); e != nil {
		semaphore = &e.Outcome
	}
	return map[string]any{
		"volume":            r.Volume.Path,
		"metrics":           byMetric,
		"io_semaphore":      semaphore,
		"max_concurrent_io": capacity.RecommendedSemaphore(r.tables),
		"conclusions":       r.conclusions(),
		"notes":             r.notes(),
	}
}
