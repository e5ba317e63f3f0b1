package comparereport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/report"
	"storebench/internal/report/benchreport"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/text/units"
)

// benchComparisonBuilder builds the report of a comparison of benchmarks.
type benchComparisonBuilder struct {
	*compare.Benchmarks
	names []string      // of the candidates
	gaps  []compare.Gap // of all rows, the largest first
}

// OfBenchmarks returns the report of a comparison of benchmarks.
func OfBenchmarks(b *compare.Benchmarks) report.Report {
	c := benchComparisonBuilder{Benchmarks: b}
	for _, g := range b.Candidates {
		c.names = append(c.names, g.Name)
	}
	for _, row := range b.Rows {
		c.gaps = append(c.gaps, row.Gaps()...)
	}
	slices.SortStableFunc(c.gaps, compare.LargestFirst)
	p := page.Page{
		Title: "Comparison of benchmarks", Stamp: stampOfGroups(b.Candidates), Parts: c.parts(),
		More: "For every row and percentile, add -v.",
	}
	p.Status, p.Answer = c.answer()
	p.Brief = slices.Clone(p.Answer[1:])
	p.Answer.Add("Warning", c.contention()...)
	p.Answer.Add("Compared", c.coverage())
	return report.Report{Page: p, Summary: b, Records: c.records()}
}

// rowsWithoutSpread returns the number of rows in which a candidate has only one round.
func (c benchComparisonBuilder) rowsWithoutSpread() (count int) {
	for _, row := range c.Rows {
		if slices.ContainsFunc(row.Latencies, func(l compare.Latency) bool { return !l.HasSpread() }) {
			count++
		}
	}
	return count
}

// coverage says which runs and how many rows were compared.
func (c benchComparisonBuilder) coverage() string {
	var candidates []string
	for _, g := range c.Candidates {
		candidates = append(candidates, prose.WithDetail(g.Name, units.Plural(len(g.Runs), "run")))
	}
	compared := page.JoinNames(candidates) + ", in " + units.Plural(len(c.Rows), "row")
	var unmatched string
	if len(c.Unmatched) > 0 {
		unmatched = units.Plural(len(c.Unmatched), "other row") + " had no counterpart"
	}
	return prose.Sentences(compared, unmatched)
}

// parts returns the main chart and the largest difference of each operation, and then the details.
func (c benchComparisonBuilder) parts() []page.Part {
	var mainCharts []*page.Chart
	var tables, otherCharts []page.Part
	operations := byOperation(c.Rows)
	slices.SortStableFunc(operations, func(a, b []compare.Overlay) int { return c.firstGap(a) - c.firstGap(b) })
	for _, rows := range operations {
		var charts []*page.Chart
		main := c.mainRow(rows)
		for i, row := range rows {
			if i == main {
				mainCharts = append(mainCharts, overlayChart(row, c.names))
			} else {
				charts = append(charts, overlayChart(row, c.names))
			}
		}
		tables = append(tables, overlayTable(rows))
		otherCharts = append(otherCharts,
			page.Part{Title: operationTitle(rows[0].Operation) + ": more charts", Charts: plot.ChartsOf(charts...)})
	}
	warnings := c.Warnings
	if c.Unequal == nil { // otherwise the answer names them
		warnings = append([]string{summarizeDifferences(c.Differences)}, warnings...)
	}
	details := []page.Part{c.unmatchedPart(), c.notesPart(), differencesPart(c.Differences), runTable(c.Candidates)}
	return slices.Concat(
		[]page.Part{c.gapsTable(operations), {Charts: plot.ChartsOf(mainCharts...)}, page.BulletList("Warnings", warnings...)},
		page.Fold(slices.Concat(tables, otherCharts, details, c.failureParts())...))
}

// firstGap returns the index of the largest gap in rows, or the number of gaps if they have none.
func (c benchComparisonBuilder) firstGap(rows []compare.Overlay) int {
	for i, g := range c.gaps {
		if slices.ContainsFunc(rows, func(row compare.Overlay) bool { return row.Operation == g.Operation }) {
			return i
		}
	}
	return len(c.gaps)
}

// gapsTable returns the largest difference of each operation.
func (c benchComparisonBuilder) gapsTable(operations [][]compare.Overlay) page.Part {
	p := page.Part{
		Title:   "The largest difference of each operation",
		Columns: []string{"statistic", "faster on", "#latency", "#against", "#factor"}, KeepTogether: true,
	}
	namesSlower := len(c.names) > 2
	if namesSlower {
		p.Columns[4] = "on"
	}
	var alike []string
	for _, rows := range operations {
		i := c.firstGap(rows)
		if i == len(c.gaps) {
			alike = append(alike, operationTitle(rows[0].Operation))
			continue
		}
		g := c.gaps[i]
		varying, _ := splitSettings(rows, g.Settings)
		last := prose.FormatFactor(g.Factor())
		if namesSlower {
			last = g.Slower
		}
		p.Rows = append(p.Rows, []string{
			prose.WithDetail(gapTitle(g), joinSettings(varying)), g.Faster, prose.FormatValue(g.Fast, units.Seconds), slowValue(g), last,
		})
	}
	p.Footnote = prose.Sentences(prose.WithPrefix("No difference beyond the noise was found in ", page.JoinNames(alike)))
	return p
}

// byOperation groups the rows that differ only in their settings.
func byOperation(rows []compare.Overlay) [][]compare.Overlay {
	return results.GroupBy(rows, func(o compare.Overlay) compare.Operation {
		return compare.Operation{Probe: o.Probe, Metric: o.Metric}
	})
}

// mainRow returns the index of the row with the largest gap. Without any, that is the last row, which has the last
// value of each setting.
func (c benchComparisonBuilder) mainRow(rows []compare.Overlay) int {
	i := c.firstGap(rows)
	if i == len(c.gaps) {
		return len(rows) - 1
	}
	return slices.IndexFunc(rows, func(row compare.Overlay) bool { return row.Operation == c.gaps[i].Operation })
}

// splitSettings divides the settings of one of the rows into those that vary between the rows, and those that all share.
func splitSettings(rows []compare.Overlay, settings results.Settings) (varying, shared []shownSetting) {
	for _, s := range shownSettings(settings) {
		differs := func(row compare.Overlay) bool { return settingCell(row, s.name) != s.value }
		if slices.ContainsFunc(rows, differs) {
			varying = append(varying, s)
		} else {
			shared = append(shared, s)
		}
	}
	return varying, shared
}

// overlayTable returns the table of one operation. The settings that all its rows share are in its title.
func overlayTable(rows []compare.Overlay) page.Part {
	varying, shared := splitSettings(rows, rows[0].Settings)
	p := page.Part{Title: prose.WithDetail(operationTitle(rows[0].Operation), joinSettings(shared)), KeepTogether: true}
	for _, s := range varying {
		p.Columns = append(p.Columns, "#"+s.name)
	}
	p.Columns = slices.Concat(p.Columns, overlayColumns, []string{"slower"})
	for _, row := range rows {
		var settings []string
		for _, s := range varying {
			settings = append(settings, settingCell(row, s.name))
		}
		for _, l := range row.Latencies {
			p.Rows = append(p.Rows, slices.Concat(settings, OverlayCells(l.Candidate, l.Percentiles), []string{slowerCell(row, l)}))
			clear(settings) // only the first candidate of a row names them
		}
	}
	return p
}

func settingCell(row compare.Overlay, name string) string {
	for _, s := range shownSettings(row.Settings) {
		if s.name == name {
			return s.value
		}
	}
	return prose.Missing
}

// slowerCell says in which part of its distribution a candidate is slower than another.
func slowerCell(row compare.Overlay, l compare.Latency) string {
	inMedian, inTail := row.Slower(l)
	switch {
	case inTail && row.IsComparedByMean():
		return "mean"
	case inMedian && inTail:
		return "both"
	case inMedian:
		return "median"
	case inTail:
		return "tail"
	}
	return ""
}

// unmatchedPart lists the rows that some candidates lack, with a line for each operation and set of candidates.
func (c benchComparisonBuilder) unmatchedPart() page.Part {
	measuredOn := func(row compare.Overlay) string {
		var names []string
		for _, l := range row.Latencies {
			names = append(names, l.Candidate)
		}
		return page.JoinNames(names)
	}
	isComplete := func(row compare.Overlay) bool { return len(row.Latencies) == len(c.names) }
	partial := slices.DeleteFunc(slices.Concat(c.Rows, c.Unmatched), isComplete)
	var lines []string
	for _, sameCandidates := range results.GroupBy(partial, measuredOn) {
		for _, rows := range byOperation(sameCandidates) {
			name := prose.WithDetail(operationTitle(rows[0].Operation), listSettings(rows))
			lines = append(lines, fmt.Sprintf("Only %s measured %s of %s", measuredOn(rows[0]), units.Plural(len(rows), "row"), name))
		}
	}
	return page.BulletList("Without a counterpart", lines...)
}

// listSettings lists the values that each setting has in rows, such as "concurrency 1 and 8; semaphore 4".
func listSettings(rows []compare.Overlay) string {
	var lists []string
	for _, s := range shownSettings(rows[0].Settings) {
		var values []string
		for _, row := range rows {
			values = append(values, settingCell(row, s.name))
		}
		lists = append(lists, s.name+" "+page.JoinNames(prose.Unique(values)))
	}
	return strings.Join(lists, "; ")
}

// notesPart explains the tables.
func (c benchComparisonBuilder) notesPart() page.Part {
	var singleRounds string
	if count := c.rowsWithoutSpread(); count > 0 {
		singleRounds = fmt.Sprintf("In %d of %s, a volume has only one round, so it counts as neither faster nor slower.",
			count, units.Plural(len(c.Rows), "row"))
	}
	return page.BulletList("Notes",
		"Latencies are in ms. A volume is slower in the median, in the tail (p99 or p99.9) or in both "+
			"only if the difference is large, and exceeds the spread of the rounds. Block writes are compared by their mean.",
		prose.Sentences(lowerBoundNote(c.Rows)), singleRounds)
}

// records returns a record for each row and candidate. The rows without a counterpart come last.
func (c benchComparisonBuilder) records() [][]string {
	header := []string{"probe", "metric"}
	for _, s := range report.ExportedSettings(results.Settings{}) {
		header = append(header, s.Name)
	}
	records := report.NewRecords(header, report.CountColumns, report.PercentileColumns, []string{"slower", "failure"})
	for _, row := range slices.Concat(c.Rows, c.Unmatched) {
		operation := []string{row.Probe, string(row.Metric)}
		for _, s := range report.ExportedSettings(row.Settings) {
			operation = append(operation, s.Value)
		}
		for _, l := range row.Latencies {
			records = append(records, slices.Concat(operation, report.CountFields(l.Percentiles), report.PercentileFields(l.Percentiles),
				[]string{slowerCell(row, l), c.failureID(l.Candidate)}, c.origin(l.Candidate)))
		}
	}
	return records
}

// failureID returns the kind of the first failure among the runs of a candidate, or "".
func (c benchComparisonBuilder) failureID(name string) (id string) {
	for _, s := range c.Candidates[slices.Index(c.names, name)].Runs {
		id = cmp.Or(id, benchreport.FailureID(s.Bench))
	}
	return id
}

// origin returns the name of a candidate, with the labels and the date of its latest run.
func (c benchComparisonBuilder) origin(name string) []string {
	runs := c.Candidates[slices.Index(c.names, name)].Runs
	latest := slices.MaxFunc(runs, func(a, b compare.SavedRun) int {
		return cmp.Or(a.Started.Compare(b.Started), cmp.Compare(a.ID, b.ID))
	})
	return report.OriginFields(name, latest.Run.Labels, latest.Started)
}
