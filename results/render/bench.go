package render

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

func benchTitle(m results.Matrix) string { return cmp.Or(results.OperationTitle(m.ID), m.Probe) }

// benchPage lays out a benchmark: a table per operation, and the conclusions. These come first, except
// on a terminal, where they stay next to the prompt.
func benchPage(r Report, figures *chartSet, terminal bool) page.Page {
	run := r.Run
	p := page.Page{Command: run.Volume.Path}
	if figures != nil {
		p.Lines.Add("Benchmark", "Latency distributions of nats-server's storage operations")
	}
	p.Lines.Add("Volume", volumeLine(run.Volume, r.Verdict.Durability.State))
	p.Lines.Add("Server", "nats-server "+serverVersion(run)+", "+measure.Plural(run.Host.CPUs, "CPU"))
	if len(run.Steps) > 0 {
		s := run.Steps[0]
		p.Lines.Add("Run", fmt.Sprintf("%s, %s of %v each, %.0f s in total", measure.Plural(len(run.Steps), "cell"), measure.Plural(s.Rounds, "round"), s.Duration, run.Ended.Sub(run.Started).Seconds()))
	}
	p.Lines.Add("Units", "latency in ms; wait = mean I/O semaphore wait, included in mean")
	p.Lines.Add("", "CPUs = CPUs used, with * if they were the limit")
	for _, m := range r.Matrices {
		part := benchTable(run, m)
		part.Figure = figures.add(benchCharts(m)...)
		if r.Histogram {
			part.Code = histograms(run, m)
		}
		if r.Detail != Brief {
			p.Parts = append(p.Parts, part)
		}
	}
	if r.Detail != Brief {
		p.Parts = append(p.Parts, compositionParts(run, figures)...)
	}
	if r.Detail == Full {
		p.Parts = append(p.Parts, roundsPart(run))
	}
	conclusions, notes := page.BulletList("Conclusions", benchConclusions(r.Matrices)...), page.BulletList("Notes", benchNotes(r)...)
	if terminal {
		p.Parts = append(p.Parts, notes, conclusions)
	} else {
		p.Parts = slices.Insert(p.Parts, 0, conclusions, notes)
	}
	return p
}

// benchTable returns a table with one row per cell.
func benchTable(run *results.Run, m results.Matrix) page.Part {
	p := page.Part{Title: benchHeading(run, m)}
	for _, axis := range m.Axes {
		p.Columns = append(p.Columns, "#"+axisName(axis.Parameter))
	}
	rate, hasSemaphore := "#ops/s", m.Values(results.SemaphoreAxis) != nil
	if m.Unit != measure.PerSecond {
		rate = "#throughput"
	}
	p.Columns = append(p.Columns, "#p50", "#p99", "#p99.9", "#max", rate, "#mean")
	if hasSemaphore {
		p.Columns = append(p.Columns, "#wait")
	}
	p.Columns = append(p.Columns, "#CPUs")
	for _, c := range m.Cells {
		var row []string
		for _, axis := range m.Axes {
			row = append(row, c.At[axis.Parameter])
		}
		row = append(append(row, percentileCells(c.Latency)[:4]...), cellThroughput(m, c), formatOptionalMillis(c.Mean))
		if hasSemaphore {
			row = append(row, formatOptionalMillis(c.SemaphoreWait))
		}
		p.Rows = append(p.Rows, append(row, cellCPUs(c)))
	}
	return p
}

// cellCPUs formats the CPUs that a cell used, with a star if they were its limit.
func cellCPUs(c results.Cell) string {
	switch {
	case c.CPUs == nil:
		return missing
	case c.CPUBound:
		return fmt.Sprintf("*%.1f", *c.CPUs)
	}
	return fmt.Sprintf("%.1f", *c.CPUs)
}

// axisName shortens a parameter name for a column header.
func axisName(parameter string) string { return strings.TrimPrefix(parameter, "io-") }

func formatOptionalMillis(seconds *float64) string {
	switch {
	case seconds == nil:
		return missing
	case *seconds == 0:
		return "0"
	}
	return formatMillis(*seconds)
}

// cellThroughput formats a cell's throughput. Operation rates get no unit.
func cellThroughput(m results.Matrix, c results.Cell) string {
	switch {
	case c.Throughput == nil:
		return missing
	case m.Unit != measure.PerSecond:
		return formatOptional(c.Throughput, m.Unit)
	}
	return measure.Number(*c.Throughput)
}

// benchHeading returns the table title: the operation and the parameters common to all its cells.
// Minor parameters appear only if the user set them.
func benchHeading(run *results.Run, m results.Matrix) string {
	if len(m.Cells) == 0 {
		return benchTitle(m)
	}
	step := run.Step(m.Cells[0].Step)
	fixed, userSet := maps.Clone(step.Parameters), maps.Clone(step.Labels)
	for _, c := range m.Cells {
		other := run.Step(c.Step).Parameters
		maps.DeleteFunc(fixed, func(name, value string) bool { return other[name] != value })
	}
	var settings []string
	add := func(name, format string, show bool) {
		if value, has := fixed[name]; has && show && m.Values(name) == nil {
			settings = append(settings, strings.Replace(format, "%s", measure.FormatParameter(value), 1))
			delete(userSet, name)
		}
	}
	add("size", "%s writes", true)
	add("message-size", "%s messages", true)
	add("block-size", "%s block", m.ID == measure.LastChecksum)
	add("cipher", "cipher %s", true)
	add("sync", "sync %s", true)
	add("rate", "%s msg/s", fixed["mode"] != "closed" && fixed["mode"] != "alone")
	add("mode", "%s loop", fixed["mode"] == "closed" || fixed["mode"] == "open")
	add("streams", "streams %s", true)
	for _, name := range slices.Sorted(maps.Keys(userSet)) {
		add(name, name+" %s", true)
	}
	switch {
	case m.ID == measure.LastChecksum && m.Metric == "cold":
		settings = append(settings, "cold cache")
	case !slices.Contains([]string{"", "fdatasync", "store", "alone", "write"}, m.Metric):
		settings = append(settings, m.Metric)
	}
	return withDetail(benchTitle(m), strings.Join(settings, ", "))
}

// cellName returns a cell's coordinates, such as "concurrency 4, semaphore 16". It omits
// single-valued axes and those in except.
func cellName(m results.Matrix, c results.Cell, except ...string) string {
	var values []string
	for _, axis := range m.Axes {
		if len(axis.Values) > 1 && !slices.Contains(except, axis.Parameter) {
			values = append(values, axisName(axis.Parameter)+" "+c.At[axis.Parameter])
		}
	}
	return strings.Join(values, ", ")
}

// benchNotes lists errors, missing cells and caveats, each once.
func benchNotes(r Report) []string {
	run, notes := r.Run, slices.Clone(r.Run.Notes)
	add := func(note string) { notes = append(notes, note) }
	if lost := measure.MeanCPULost(run.Rounds()); lost >= measure.CPUContentionHigh {
		add(fmt.Sprintf("CPU contention %.0f%% of the time inflated latencies: rerun on an idle host.", 100*lost))
	}
	for _, in := range run.Incidents {
		switch in.Kind {
		case results.OutOfTime:
			add("Some rounds were skipped to stay within --duration.")
		case results.Aborted:
			add(in.Step + ": operations timed out; values marked > are lower bounds")
		default:
			add(strings.TrimPrefix(in.Step+": "+in.Detail, ": "))
		}
	}
	for _, m := range r.Matrices {
		for _, c := range m.Cells {
			if c.Latency.Count == 0 {
				add("Rows of dashes were not measured.")
			}
			if c.Latency.Count > 0 && c.Latency.P99 == nil {
				add("p99 needs 100 samples and p99.9 needs 1,000: increase --duration to get the missing values.")
			}
			for _, round := range run.Step(c.Step).RoundsOf(m.Metric) {
				if !round.Context.Cache.Cold() {
					add(fmt.Sprintf("The page cache could not be dropped: %s read cached data.", benchTitle(m)))
				}
			}
		}
	}
	for step, m := range run.Measurements() {
		for _, warning := range m.Warnings {
			add(step.Probe + ": " + warning)
		}
	}
	return unique(notes)
}

// benchCharts plots p50 and p99 (max if a cell has too few samples) against the first
// numeric axis that varies, with one line per combination of the other axes.
func benchCharts(m results.Matrix) (charts []chart) {
	i := slices.IndexFunc(m.Axes, func(a results.Axis) bool {
		return len(a.Values) > 1 && !slices.ContainsFunc(a.Values, func(v string) bool { x, _ := strconv.ParseFloat(v, 64); return logAxisValue(x) == nil })
	})
	if i < 0 {
		return nil
	}
	axis, tail := m.Axes[i], "p99"
	if slices.ContainsFunc(m.Cells, func(c results.Cell) bool { return c.Latency.P99 == nil && c.Latency.Max != nil }) {
		tail = "max"
	}
	for _, stat := range []string{"p50", tail} {
		c := chart{
			Kind: "load", Unit: measure.Seconds, caption: fmt.Sprintf("%s %s by %s", benchTitle(m), stat, axis.Parameter), xLabel: axis.Parameter,
			formatX: measure.Number, Data: make([][]*float64, 1), Load: &referenceLines{Unit: measure.Count},
		}
		for _, value := range axis.Values {
			x, _ := strconv.ParseFloat(value, 64)
			c.Data[0] = append(c.Data[0], &x)
		}
		for _, cell := range m.Cells {
			y := map[string]*float64{"p50": cell.Latency.P50, "p99": cell.Latency.P99, "max": cell.Latency.Max}[stat]
			name, at := cmp.Or(cellName(m, cell, axis.Parameter), stat), slices.Index(axis.Values, cell.At[axis.Parameter])
			if y == nil || at < 0 {
				continue
			}
			if !slices.Contains(c.Series, name) {
				c.Series, c.Data = append(c.Series, name), append(c.Data, make([]*float64, len(axis.Values)))
			}
			c.Data[1+slices.Index(c.Series, name)][at] = logAxisValue(*y)
		}
		if len(c.Series) > 0 {
			charts = append(charts, c)
		}
	}
	return charts
}

// histograms draws each cell's latency distribution as one line of bars, on a logarithmic
// axis that all cells share. A bar's height is relative to the largest bucket.
func histograms(run *results.Run, m results.Matrix) string {
	const width = 60
	var names []string
	var cells []*measure.Distribution
	low, high := math.Inf(1), math.Inf(-1) // in powers of ten
	for _, c := range m.Cells {
		if d := measure.MergedRounds(run.Step(c.Step).RoundsOf(m.Metric)); d.Count() > 0 {
			var name string
			for _, axis := range m.Axes {
				name += fmt.Sprintf("%5s", c.At[axis.Parameter]) + " "
			}
			names, cells = append(names, name), append(cells, d)
			low, high = min(low, math.Floor(math.Log10(max(d.Min(), 1e-6)))), max(high, math.Floor(math.Log10(max(d.Max(), 1e-6)))+1)
		}
	}
	if len(cells) == 0 {
		return ""
	}
	indent := len(slices.MaxFunc(names, func(a, b string) int { return len(a) - len(b) }))
	perDecade, out := width/int(high-low), ""
	for i, d := range cells {
		row, above := page.StripRow{}, d.Count()
		for bucket := 1; bucket <= perDecade*int(high-low); bucket++ {
			remaining := d.CountAbove(math.Pow(10, low+float64(bucket)/float64(perDecade)))
			row.Counts, above = append(row.Counts, above-remaining), remaining
		}
		out += fmt.Sprintf("%*s│%s│\n", indent, names[i], row.Bar())
	}
	out += strings.Repeat(" ", indent+1)
	for decade := low; decade < high; decade++ {
		label := measure.Number(math.Pow(10, decade+3))
		if decade == high-1 {
			label += " ms"
		}
		out += fmt.Sprintf("%-*s", perDecade, label)
	}
	return strings.TrimRight(out, " ")
}

// benchSummary returns the --json summary: a list of cells per operation. Times are in seconds.
func benchSummary(r Report) any {
	metrics := map[string][]map[string]any{}
	for _, m := range r.Matrices {
		id, rate := cmp.Or(m.ID, strings.ReplaceAll(m.Probe, "-", "_")), "ops_per_second"
		if m.Unit == measure.BytesPerSecond {
			rate = "bytes_per_second"
		}
		for _, c := range m.Cells {
			l := c.Latency
			cell := map[string]any{"count": l.Count, "incomplete": l.Incomplete, "cpu_bound": c.CPUBound}
			for name, x := range map[string]*float64{"p50": l.P50, "p99": l.P99, "p999": l.P999, "max": l.Max, "mean": c.Mean, rate: c.Throughput, "semaphore_wait": c.SemaphoreWait, "cpus": c.CPUs} {
				if cell[name] = x; x != nil {
					cell[name] = roundForJSON(*x)
				}
			}
			for name, value := range c.At {
				name = strings.ReplaceAll(name, "-", "_")
				if n, err := strconv.Atoi(value); err == nil {
					cell[name] = n
				} else {
					cell[name] = value
				}
			}
			metrics[id] = append(metrics[id], cell)
		}
	}
	var semaphore *results.SemaphoreOutcome
	if m := results.MostAffected(r.Matrices); m != nil {
		semaphore = &m.Semaphore.Outcome
	}
	return map[string]any{
		"volume": r.Run.Volume.Path, "metrics": metrics, "io_semaphore": semaphore,
		"conclusions": append([]string{}, benchConclusions(r.Matrices)...), "notes": benchNotes(r),
	}
}
