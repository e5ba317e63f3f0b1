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

// benchPage lays out a benchmark: a table per operation, then the conclusions.
func benchPage(r Report, figures *chartSet) page.Page {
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
	var conclusions []string
	for _, m := range r.Matrices {
		part := benchTable(run, m)
		part.Figure = figures.add(benchCharts(m)...)
		if r.Histogram {
			part.Code = histograms(run, m)
		}
		if r.Detail != Brief {
			p.Parts = append(p.Parts, part)
		}
		conclusions = append(conclusions, benchConclusions(m)...)
	}
	if r.Detail != Brief {
		p.Parts = append(p.Parts, compositionParts(run, figures)...)
	}
	if r.Detail == Full {
		p.Parts = append(p.Parts, roundsPart(run))
	}
	p.Parts = append(p.Parts, page.BulletList("Notes", benchNotes(r)...), page.BulletList("Results", append(conclusions, semaphoreConclusions(r.Matrices)...)...))
	return p
}

// benchTable returns a table with one row per cell.
func benchTable(run *results.Run, m results.Matrix) page.Part {
	p := page.Part{Title: benchHeading(run, m)}
	for _, axis := range m.Axes {
		p.Columns = append(p.Columns, "#"+axisName(axis.Parameter))
	}
	p.Columns = append(p.Columns, "#p50", "#p99", "#p99.9", "#max", "#ops/s", "#mean", "#wait")
	if m.Unit != measure.PerSecond {
		p.Columns[len(p.Columns)-3] = "#throughput"
	}
	if m.Values(results.SemaphoreAxis) == nil {
		p.Columns = p.Columns[:len(p.Columns)-1]
	}
	for _, c := range m.Cells {
		var row []string
		for _, axis := range m.Axes {
			row = append(row, c.At[axis.Parameter])
		}
		row = append(append(row, percentileCells(c.Latency)[:4]...), cellThroughput(m, c), formatOptionalMillis(c.Mean), formatOptionalMillis(c.SemaphoreWait))
		p.Rows = append(p.Rows, row[:len(p.Columns)])
	}
	return p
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
	case !slices.Contains([]string{"", "fdatasync", "store", "alone"}, m.Metric):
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

func throughputWithUnit(m results.Matrix, c results.Cell) string {
	if m.Unit == measure.PerSecond {
		return cellThroughput(m, c) + " ops/s"
	}
	return cellThroughput(m, c)
}

// benchConclusions describes where an operation saturates, and its extrapolations.
func benchConclusions(m results.Matrix) (sentences []string) {
	for _, k := range m.Knees {
		verb, at := "still scales at", k.Cell.At[k.Parameter]
		switch values := m.Values(k.Parameter); {
		case !k.Significant && k.Saturated:
			verb = "may saturate near"
		case !k.Significant:
			verb = "may still scale at"
		case slices.Index(values, at) == 0:
			verb = "does not scale beyond"
		case k.Saturated:
			verb = "saturates near"
		}
		details := page.JoinNonEmpty(cellName(m, k.Cell, k.Parameter, results.SemaphoreAxis), throughputWithUnit(m, k.Cell))
		if !k.Significant {
			details = page.JoinNonEmpty(details, "not significant")
		}
		sentences = append(sentences, fmt.Sprintf("%s %s %s %s (%s).", benchTitle(m), verb, k.Parameter, at, details))
	}
	for _, p := range m.Predictions {
		what, e := metricName(measure.Measurement{Metric: p.Metric, Labels: p.Labels})+" at "+joinLabels(p.At), p.Extrapolated
		if e.Value == nil {
			sentences = append(sentences, fmt.Sprintf("%s cannot be extrapolated: %s.", what, p.Reason))
			continue
		}
		sentences = append(sentences, fmt.Sprintf("%s extrapolates to %s (%s to %s), %s.", what, formatOptional(e.Value, p.Unit), formatOptional(e.Low, p.Unit), formatOptional(e.High, p.Unit), p.Reason))
	}
	return sentences
}

// semaphoreConclusions describes whether the I/O semaphore mattered. It recommends a size only if a
// smaller one limited an operation.
func semaphoreConclusions(matrices []results.Matrix) (sentences []string) {
	var neverWaited []string
	recommended := 0
	for _, m := range matrices {
		e := m.Semaphore
		if e == nil {
			if slices.ContainsFunc(m.Cells, func(c results.Cell) bool { return c.SemaphoreWait != nil }) {
				neverWaited = append(neverWaited, benchTitle(m))
			}
			continue
		}
		c := e.Queued
		text := fmt.Sprintf("%s queued behind a semaphore of %s", benchTitle(m), c.At[results.SemaphoreAxis])
		if name := cellName(m, c, results.SemaphoreAxis); name != "" {
			text += " at " + name
		}
		text += ": " + formatOptionalMillis(c.SemaphoreWait) + " ms"
		if c.Mean != nil {
			text += " of its " + formatOptionalMillis(c.Mean) + " ms mean latency"
		} else {
			text += " on average, and timed out"
		}
		switch {
		case e.Limited:
			size, _ := strconv.Atoi(e.Larger.At[results.SemaphoreAxis])
			recommended = max(recommended, size)
			text += fmt.Sprintf(". With %d the mean was %s ms (%s vs. %s)", size, formatOptionalMillis(e.Larger.Mean), throughputWithUnit(m, *e.Larger), cellThroughput(m, c))
		case e.Larger != nil:
			text += fmt.Sprintf(", but %s was not significantly faster", e.Larger.At[results.SemaphoreAxis])
		default:
			text += ". No larger size was measured"
		}
		sentences = append(sentences, text+".")
	}
	if len(neverWaited) > 0 {
		sentences = append(sentences, page.JoinNames(neverWaited)+" never waited for the I/O semaphore.")
	}
	if recommended > 0 {
		sentences = append(sentences, fmt.Sprintf("The semaphore was a bottleneck: use `max_concurrent_io: %d` or more (nats-server 2.12.14, 2.14.4 and later).", recommended))
	}
	return sentences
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
				cache := round.Context.Cache
				if cache != nil && (cache.Unknown != "" || cache.Resident > cache.Pages/100) {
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
	metrics, sentences := map[string][]map[string]any{}, []string{}
	for _, m := range r.Matrices {
		id, rate := cmp.Or(m.ID, strings.ReplaceAll(m.Probe, "-", "_")), "ops_per_second"
		if m.Unit == measure.BytesPerSecond {
			rate = "bytes_per_second"
		}
		for _, c := range m.Cells {
			l := c.Latency
			cell := map[string]any{"count": l.Count, "incomplete": l.Incomplete}
			for name, x := range map[string]*float64{"p50": l.P50, "p99": l.P99, "p999": l.P999, "max": l.Max, "mean": c.Mean, rate: c.Throughput, "semaphore_wait": c.SemaphoreWait} {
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
		sentences = append(sentences, benchConclusions(m)...)
	}
	sentences = slices.DeleteFunc(append(sentences, semaphoreConclusions(r.Matrices)...), func(s string) bool { return s == "" })
	return map[string]any{"volume": r.Run.Volume.Path, "metrics": metrics, "results": sentences, "notes": benchNotes(r)}
}
