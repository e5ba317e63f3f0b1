package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"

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

// page lays out the answer with its chart, and a table for each probe.
func (r Bench) page(figures *chartSet, o Options) page.Page {
	p := page.Page{Command: r.Volume.Path, Answer: r.answer(), Scope: r.header()}
	if _, found := r.fault(); found {
		p.Status = results.Fail.String()
	}
	if figures.enabled() {
		p.Lead = figures.add(r.leadCharts()...)
	}
	p.Parts = append(r.resultParts(figures, o), page.BulletList("Notes", r.notes()...))
	return p
}

// resultParts returns the latency table of each probe with its folded charts, and then the other measurements.
func (r Bench) resultParts(figures *chartSet, o Options) (parts []page.Part) {
	for _, t := range r.tables {
		part := benchTable(t)
		if o.Histogram {
			part.Code = r.histograms(t)
		}
		parts = append(parts, part)
		if figures.enabled() {
			charts := page.Part{Title: benchTitle(t) + ": charts", Figure: figures.add(r.charts(t)...), Folded: true}
			parts = append(parts, charts)
		}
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
	lines.Add("", "CPU = utilization; * = limited by the CPUs, not by the volume")
	return lines
}

// notes lists errors, missing cells and caveats, each once.
func (r Bench) notes() []string {
	notes := slices.Clone(r.Notes)
	add := func(note string) { notes = append(notes, note) }
	notes = append(notes, r.incidentNotes()...)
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

// incidentNotes describes the incidents, each once.
func (r Bench) incidentNotes() (notes []string) {
	for _, in := range r.Incidents {
		switch in.Kind {
		case results.OutOfTime: // see stepNotes
		case results.Aborted:
			notes = append(notes, in.Step+": operations timed out; values marked > are lower bounds")
		default:
			notes = append(notes, withSubject(in.Step, in.Detail))
		}
	}
	return unique(notes)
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
	var conclusions []string
	for _, line := range r.answer() {
		conclusions = append(conclusions, line.Value)
	}
	return map[string]any{
		"volume":            r.Volume.Path,
		"metrics":           byMetric,
		"io_semaphore":      semaphore,
		"max_concurrent_io": capacity.RecommendedSemaphore(r.tables),
		"conclusions":       conclusions,
		"notes":             r.notes(),
	}
}
