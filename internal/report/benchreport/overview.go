package benchreport

// This file has the tables that fit all operations of a benchmark on one screen.

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/profiles"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
)

// variant is an operation with one message size and one cipher. It is a row of the overview.
type variant struct {
	name string
	// Table has only the rows of the variant.
	benchmark.Table
}

// variantsOf splits the tables by message size and cipher.
func variantsOf(tables []benchmark.Table) (variants []variant) {
	for _, t := range tables {
		sizeAndCipher := func(row benchmark.Row) string { return caseName(t, row, "concurrency", "semaphore") }
		for _, rows := range results.GroupBy(t.Rows, sizeAndCipher) {
			name := prose.WithDetail(benchTitle(t), sizeAndCipher(rows[0]))
			variants = append(variants, variant{name, benchmark.Table{Probe: t.Probe, Metric: t.Metric, Rows: rows}})
		}
	}
	return variants
}

func (v variant) runsWorkload() bool { return runsWorkload(v.Rows[0].Settings) }

// busiestRow returns the row with the highest concurrency and the default size of the I/O semaphore.
func (v variant) busiestRow() benchmark.Row {
	return slices.MaxFunc(v.ReferenceRows(), func(a, b benchmark.Row) int { return a.Concurrency - b.Concurrency })
}

// row returns the row with a concurrency and a size of the I/O semaphore, or one without measurements.
func (v variant) row(concurrency, semaphore int) benchmark.Row {
	for _, row := range v.Rows {
		if row.Concurrency == concurrency && row.Semaphore == semaphore {
			return row
		}
	}
	return benchmark.Row{}
}

// valuesOf returns the distinct values that a numeric setting has in the variants, in ascending order.
func valuesOf(variants []variant, setting func(benchmark.Row) int) (values []int) {
	for _, v := range variants {
		for _, row := range v.Rows {
			values = append(values, setting(row))
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// overviewParts returns the latencies by concurrency, and by the size of the I/O semaphore.
func (r benchBuilder) overviewParts() (parts []page.Part) {
	for _, alike := range results.GroupBy(variantsOf(r.tables), variant.runsWorkload) {
		parts = append(parts, byConcurrencyPart(alike))
		if r.completed() { // otherwise the answer draws no conclusion on the sizes
			parts = append(parts, bySemaphorePart(alike))
		}
	}
	parts = slices.DeleteFunc(parts, page.Part.Empty)
	addLegends(parts)
	return parts
}

// byConcurrencyPart lists the median and the max latency with the default size of the I/O semaphore. Either all
// variants run the workload, or none does.
func byConcurrencyPart(variants []variant) page.Part {
	levels := valuesOf(variants, func(row benchmark.Row) int { return row.Concurrency })
	p := page.Part{Title: "Latency by concurrency (ms)", KeepTogether: true}
	if variants[0].runsWorkload() {
		p.Title = "Latency under the workload (ms)"
		p.Columns = []string{p.Title, "#p50/max", "#ops/s"}
	} else {
		p.Columns = []string{p.Title}
		for _, level := range levels {
			p.Columns = append(p.Columns, fmt.Sprintf("#%d p50/max", level))
		}
		p.Columns = append(p.Columns, fmt.Sprint("#ops/s at ", slices.Max(levels)))
	}
	for _, v := range variants {
		busiest := v.busiestRow()
		cells := []string{v.name}
		for _, level := range levels {
			row := v.row(level, busiest.Semaphore)
			latency := prose.FormatPercentiles(row.Latency)
			cells = append(cells, markedCell(row, latency.P50+"/"+latency.Max))
		}
		p.Rows = append(p.Rows, append(cells, cpuMark(busiest)+rateCell(busiest)))
	}
	return p
}

// bySemaphorePart lists the max latency at the highest concurrency. It is empty unless sizes were compared.
func bySemaphorePart(variants []variant) page.Part {
	variants = slices.DeleteFunc(slices.Clone(variants), func(v variant) bool { return !usesSemaphore(v.Rows[0].Settings) })
	sizes := valuesOf(variants, func(row benchmark.Row) int { return row.Semaphore })
	if len(sizes) < 2 {
		return page.Part{}
	}
	level := variants[0].busiestRow().Concurrency
	p := page.Part{Title: "Max " + describeConcurrency(level) + ", by I/O semaphore (ms)", KeepTogether: true}
	p.Columns = []string{p.Title}
	for _, size := range sizes {
		p.Columns = append(p.Columns, "#"+strconv.Itoa(size))
	}
	for _, v := range variants {
		cells := []string{v.name}
		for _, size := range sizes {
			row := v.row(level, size)
			cells = append(cells, markedCell(row, prose.FormatPercentiles(row.Latency).Max))
		}
		p.Rows = append(p.Rows, cells)
	}
	return p
}

// describeConcurrency returns a text such as "at concurrency 64". A concurrency of 0 stands for the workload.
func describeConcurrency(concurrency int) string {
	if concurrency == 0 {
		return "under the workload"
	}
	return fmt.Sprint("at concurrency ", concurrency)
}

// markedCell returns the latencies of a row after the marks that addLegends explains.
func markedCell(row benchmark.Row, latencies string) string {
	if row.Latency.Count == 0 {
		return prose.Missing
	}
	text := cpuMark(row) + latencies
	if outcome := outcomeOfRow(row); outcome == page.Failed || outcome == page.Warned {
		return outcome.Mark() + " " + text
	}
	return text
}

// cpuMark returns a star if the CPUs limited a row, and otherwise "".
func cpuMark(row benchmark.Row) string {
	if row.CPUBound() {
		return "*"
	}
	return ""
}

// outcomeOfRow returns the worst outcome of the thresholds of a row, or "" if it has measured none.
func outcomeOfRow(row benchmark.Row) (outcome page.CheckResult) {
	for _, t := range row.Thresholds {
		o, measured := row.Observe(benchmark.StatisticOf(t))
		exceeded := measured && benchmark.Judgment{Observation: o, Threshold: t}.Exceeded()
		switch {
		case exceeded && t.Level == profiles.LevelFail:
			return page.Failed
		case exceeded:
			outcome = page.Warned
		case measured && outcome == "":
			outcome = page.Passed
		}
	}
	return outcome
}

// addLegends explains each mark below the first table that has it.
func addLegends(parts []page.Part) {
	for _, entry := range []struct{ mark, meaning string }{
		{page.Failed.Mark(), "Over a failure threshold"},
		{page.Warned.Mark(), "Over a warning threshold"},
		{"*", "Limited by the CPUs"},
		{">", "A lower bound"},
	} {
		rowHasMark := func(row []string) bool { return strings.Contains(strings.Join(row[1:], ""), entry.mark) }
		hasMark := func(p page.Part) bool { return slices.ContainsFunc(p.Rows, rowHasMark) }
		if i := slices.IndexFunc(parts, hasMark); i >= 0 {
			parts[i].Footnote = prose.Sentences(parts[i].Footnote, entry.mark+" "+entry.meaning)
		}
	}
}

// distributionsPart returns the latency distribution of each operation at its highest concurrency, with the default
// size of the I/O semaphore.
func (r benchBuilder) distributionsPart() page.Part {
	p := page.Part{
		Title: "Latency distributions", Columns: []string{"Latency (ms)", "#p50", "#p99", "#max", "threshold"},
		KeepTogether: true, Visibility: page.Verbose,
	}
	var conditions []string
	var semaphore string
	for _, v := range variantsOf(r.tables) {
		row := v.busiestRow()
		if row.Latency.Count == 0 {
			continue
		}
		latencies := r.latencyRow(v.name, row)
		latencies.Note = benchHelp(v.Table)
		threshold, hasThreshold := strictestThreshold(row)
		var thresholdCell string
		if hasThreshold {
			thresholdCell = report.LatencyThresholdCell(threshold)
		}
		report.AddLatencyRow(&p, latencies, thresholdCell)
		p.Histograms[len(p.Histograms)-1].Threshold = threshold.Value
		p.Outcomes = append(p.Outcomes, outcomeOfRow(row))
		conditions = append(conditions, describeConcurrency(row.Concurrency))
		if usesSemaphore(row.Settings) {
			semaphore = fmt.Sprint(", with an I/O semaphore of ", row.Semaphore)
		}
	}
	p.Footnote = prose.Sentences(prose.WithPrefix("Measured ", page.JoinNames(prose.Unique(conditions))+semaphore))
	return p
}

// strictestThreshold returns the lowest threshold on the latency of a row.
func strictestThreshold(row benchmark.Row) (strictest profiles.Threshold, found bool) {
	for _, t := range row.Thresholds {
		if t.Metric == row.Metric && (!found || t.Value < strictest.Value) {
			strictest = t
			found = true
		}
	}
	return strictest, found
}
