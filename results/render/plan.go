package render

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// capacities are the findings of a plan: what the volume carries in each dimension, the least headroom first.
func capacities(v results.Verdict) []results.Finding {
	all := slices.DeleteFunc(slices.Clone(v.Findings), func(f results.Finding) bool { return !f.Planned() })
	slices.SortStableFunc(all, results.BySeverity)
	return all
}

// planParts returns how far each dimension of the workload can grow, and settings for nats.conf.
func planParts(r Report, d *drawing) []page.Part {
	p := page.Part{Title: "Capacity, one dimension at a time", Columns: []string{"dimension", "#required", "#sustained", "#maximum", "#headroom"}}
	why := page.Part{Title: "What fails first"}
	for _, f := range capacities(r.Verdict) {
		p.Rows = append(p.Rows, []string{titleOf(f), strings.TrimPrefix(bound(f), ">= "), observed(f), interval(f), margin(f)})
		p.Marks = append(p.Marks, f.Status.String())
		why.Lines.Add(titleOf(f), f.Reason()+page.If(f.Cause != nil, " (%s)", causeOf(f, math.MaxInt)))
	}
	why.Lines.Add("Saturation", saturationWords(r.Verdict.Saturation, r.Run.Profile.Workload))
	why.Lines.Add("Unbatched", unsharedWords(r.Verdict.Saturation))
	if d != nil {
		var charts []chart
		for _, curve := range capacity.Curves(r.Run, evaluate.Step) {
			charts = append(charts, curveChart(curve))
		}
		p.Figure = d.draw(charts...)
	}
	return []page.Part{p, why, {Title: "For nats.conf, based on these measurements", Code: natsConf(supported(r.Document)...)}}
}

// saturationWords say what the volume gives at most, and for which of the four loads that holds.
func saturationWords(s *results.Saturation, w profiles.Workload) string {
	if s == nil {
		return ""
	}
	words := fmt.Sprintf("%s msg/s with %s and sync %s", measure.FormatValue(s.Rate, measure.Count), measure.Plural(cmp.Or(w.Replicas, profiles.Replicas), "replica"), w.Sync)
	if s.P99 == 0 {
		return words + ", as far as the volume goes: servers may run out of CPU before"
	}
	return fmt.Sprintf("%s, from %s without pause; p99 is then %s", words, measure.Plural(s.Publishers, "publisher"), measure.FormatValue(s.P99, measure.Seconds))
}

// unsharedWords say what is left of that when messages no longer share flushes. The wait is by Little's law.
func unsharedWords(s *results.Saturation) string {
	if s == nil || s.Unshared == 0 {
		return ""
	}
	return fmt.Sprintf("%s msg/s and a latency of %s once followers fall behind: on slower volumes, or at an IOPS limit",
		measure.FormatValue(s.Unshared, measure.Count), measure.FormatValue(float64(s.Publishers)/s.Unshared, measure.Seconds))
}

// searched says what a plan made larger.
func searched(run *results.Run) string {
	var names []string
	for _, d := range run.Plan.Dimensions {
		names = append(names, d.Name)
	}
	return strings.Join(slices.Compact(names), ", ")
}

// planSentence states whether the volume sustains the workload in the dimensions that were searched.
func planSentence(r Report) string {
	tested := " (tested: " + searched(r.Run) + ")."
	switch r.Verdict.Status {
	case results.Pass:
		return "This volume can sustain the workload" + tested
	case results.Warn:
		return "This volume can sustain the workload, with warnings" + tested
	case results.Fail:
		return "This volume cannot sustain the workload."
	}
	return "This run cannot tell whether the volume sustains the workload" + tested
}

// curveChart plots p99 latency against one dimension of a plan, and the threshold's statistic if
// that is a different one.
func curveChart(curve capacity.Curve) chart {
	d, stat := curve.Dimension, curve.Limit.Stat.String()
	c := chart{
		Kind: "load", Unit: measure.Seconds, caption: d.Words() + ", and how long " + curve.Step + " took", x: d.Name,
		words:  func(x float64) string { return measure.FormatValue(x, d.Unit) },
		Series: slices.Compact([]string{curve.Metric + " p99", curve.Metric + " " + stat}),
		Load:   &loadMarks{Unit: d.Unit, Limit: curve.Limit.Bound, Carried: curve.Sustained, Knee: curve.Knee},
		marks:  []htmlMark{{"limit", fmt.Sprintf("limit: %s %s %s", stat, curve.Limit.Op, measure.FormatValue(curve.Limit.Bound, measure.Seconds))}},
	}
	c.Data = make([][]*float64, 1+len(c.Series))
	for _, p := range curve.Points {
		row := []*float64{short(p.Value), positive(p.P99), positive(p.Judged)}
		for i := range c.Data {
			c.Data[i] = append(c.Data[i], row[i])
		}
	}
	if curve.Sustained > 0 {
		c.marks = append(c.marks, htmlMark{"carried", "carried: " + formatValue(curve.Sustained, d.Unit)})
	}
	if curve.Knee > 0 {
		c.marks = append(c.marks, htmlMark{"sync", "knee: " + formatValue(curve.Knee, d.Unit) + ", above which the latency grows faster than the load"})
	}
	return c
}
