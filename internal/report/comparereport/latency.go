package comparereport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// This file has what the comparisons of checks and of benchmarks share: the cells and the chart of an overlay, and the
// sentence on a gap.

// overlayColumns are the columns of OverlayCells.
var overlayColumns = []string{"volume", "#p50", "#p99", "#p99.9", "#max"}

func OverlayCells(candidate string, p measure.Percentiles) []string {
	text := prose.FormatPercentiles(p)
	return []string{candidate, text.P50, text.P99, text.P999, text.Max}
}

// lowerBoundNote explains the mark of a lower bound, if any latency has one.
func lowerBoundNote(overlays []compare.Overlay) string {
	for _, o := range overlays {
		if slices.ContainsFunc(o.Latencies, func(l compare.Latency) bool { return l.Incomplete > 0 }) {
			return "A > marks a lower bound, because operations failed or timed out"
		}
	}
	return ""
}

// overlayChart returns a percentile curve for each candidate. A candidate's place among names selects its color, so
// that it has the same one in every chart.
func overlayChart(o compare.Overlay, names []string) *page.Chart {
	c := plot.NewPercentileChart(operationName(o.Operation) + " by percentile")
	for _, l := range o.Latencies {
		if l.Count < 2 { // a single sample makes no curve
			continue
		}
		i := slices.Index(names, l.Candidate)
		curve := plot.PercentileCurve(l.Candidate, page.SeriesColor(i), l.Distribution)
		if i >= page.PaletteSize {
			curve.Dash = []int{6, 4}
		}
		c.AddSeries(curve)
	}
	return c
}

// shownSetting is a setting of a benchmark as a comparison shows it.
type shownSetting struct{ name, value string }

// shownSettings returns the settings that apply to an operation.
func shownSettings(s results.Settings) (shown []shownSetting) {
	if s.Concurrency > 0 {
		shown = append(shown, shownSetting{"concurrency", strconv.Itoa(s.Concurrency)})
	}
	if s.Size > 0 {
		shown = append(shown, shownSetting{"size", prose.FormatSize(s.Size)})
	}
	if s.Cipher != "" {
		shown = append(shown, shownSetting{"cipher", s.Cipher})
	}
	if s.Semaphore > 0 {
		shown = append(shown, shownSetting{"semaphore", strconv.Itoa(s.Semaphore)})
	}
	return shown
}

func joinSettings(settings []shownSetting) string {
	var texts []string
	for _, s := range settings {
		texts = append(texts, s.name+" "+s.value)
	}
	return strings.Join(texts, ", ")
}

// operationTitle names an operation without its settings.
func operationTitle(o compare.Operation) string {
	if o.Probe != "" && o.Concurrency == 0 {
		return o.Metric.Title() + " under the workload"
	}
	return o.Metric.Title()
}

// operationName names an operation with its settings, such as "fsync (concurrency 8)".
func operationName(o compare.Operation) string {
	return prose.WithDetail(operationTitle(o), joinSettings(shownSettings(o.Settings)))
}

// gapTitle names the statistic in which two candidates differ, such as "fsync p50".
func gapTitle(g compare.Gap) string { return operationTitle(g.Operation) + " " + g.Percentile }

// describeGap returns a sentence with the values of both candidates, or "" if g is nil.
func describeGap(g *compare.Gap) string {
	if g == nil {
		return ""
	}
	text := compareValues("The "+gapTitle(*g), prose.FormatValue(g.Fast, units.Seconds), g.Faster, slowValue(*g), g.Slower)
	return prose.Sentences(prose.WithDetail(text, joinSettings(shownSettings(g.Settings))))
}

// compareValues returns a sentence on the values that two candidates have.
func compareValues(subject, value, candidate, otherValue, other string) string {
	return fmt.Sprintf("%s is %s on %s, against %s on %s", subject, value, candidate, otherValue, other)
}

func slowValue(g compare.Gap) string {
	if g.AtLeast {
		return "over " + prose.FormatValue(g.Slow, units.Seconds)
	}
	return prose.FormatValue(g.Slow, units.Seconds)
}
