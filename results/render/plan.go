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

// capacityFindings returns the finding of each dimension of a plan, most severe first.
func capacityFindings(v results.Verdict) []results.Finding {
	findings := slices.DeleteFunc(slices.Clone(v.Findings), func(f results.Finding) bool { return !f.Planned() })
	slices.SortStableFunc(findings, results.BySeverity)
	return findings
}

// planParts returns how far each dimension of the workload can grow, and settings for nats.conf.
func planParts(r Report, d *chartSet) []page.Part {
	p := page.Part{Title: "Capacity, one dimension at a time", Columns: []string{"dimension", "#required", "#sustained", "#maximum", "#headroom"}}
	causes := page.Part{Title: "What fails first"}
	for _, f := range capacityFindings(r.Verdict) {
		p.Rows = append(p.Rows, []string{findingTitle(f), strings.TrimPrefix(formatThreshold(f), ">= "), formatObserved(f), formatInterval(f), formatHeadroom(f)})
		p.RowStatus = append(p.RowStatus, f.Status.String())
		causes.Lines.Add(findingTitle(f), f.Reason()+page.If(f.Cause != nil, " (%s)", describeCause(f, math.MaxInt)))
	}
	causes.Lines.Add("Saturation", describeSaturation(r.Verdict.Saturation, r.Run.Profile.Workload))
	causes.Lines.Add("Unbatched", describeUnbatched(r.Verdict.Saturation))
	if d != nil {
		var charts []chart
		for _, curve := range capacity.Curves(r.Run, evaluate.Step) {
			charts = append(charts, curveChart(curve))
		}
		p.Figure = d.add(charts...)
	}
	return []page.Part{p, causes, {Title: "For nats.conf, based on these measurements", Code: natsConf(recommendedSettings(r.Document)...)}}
}

// describeSaturation returns the maximum message rate with the replicas and sync mode that it applies
// to.
func describeSaturation(s *results.Saturation, w profiles.Workload) string {
	if s == nil {
		return ""
	}
	text := fmt.Sprintf("%s msg/s with %s and sync %s", measure.FormatValue(s.Rate, measure.Count), measure.Plural(cmp.Or(w.Replicas, profiles.DefaultReplicas), "replica"), w.Sync)
	if s.P99 == 0 {
		return text + ", as far as the volume goes: servers may run out of CPU before"
	}
	return fmt.Sprintf("%s, from %s without pause; p99 is then %s", text, measure.Plural(s.Publishers, "publisher"), measure.FormatValue(s.P99, measure.Seconds))
}

// describeUnbatched returns the rate when messages no longer share fsyncs. The latency follows from
// Little's law.
func describeUnbatched(s *results.Saturation) string {
	if s == nil || s.Unshared == 0 {
		return ""
	}
	return fmt.Sprintf("%s msg/s and a latency of %s once followers fall behind: on slower volumes, or at an IOPS limit",
		measure.FormatValue(s.Unshared, measure.Count), measure.FormatValue(float64(s.Publishers)/s.Unshared, measure.Seconds))
}

// planDimensions lists the dimensions that a plan varied.
func planDimensions(run *results.Run) string {
	var names []string
	for _, d := range run.Plan.Dimensions {
		names = append(names, d.Name)
	}
	return strings.Join(slices.Compact(names), ", ")
}

// planSentence states whether the volume sustains the workload in the dimensions that were searched.
func planSentence(r Report) string {
	tested := " (tested: " + planDimensions(r.Run) + ")."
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
		Kind: "load", Unit: measure.Seconds, caption: d.FullTitle() + ", and how long " + curve.Step + " took", xLabel: d.Name,
		formatX: func(x float64) string { return measure.FormatValue(x, d.Unit) },
		Series:  slices.Compact([]string{curve.Metric + " p99", curve.Metric + " " + stat}),
		Load:    &loadMarks{Unit: d.Unit, Threshold: curve.Limit.Bound, Sustained: curve.Sustained, Knee: curve.Knee},
		marks:   []legendMark{{"limit", fmt.Sprintf("limit: %s %s %s", stat, curve.Limit.Op, measure.FormatValue(curve.Limit.Bound, measure.Seconds))}},
	}
	c.Data = make([][]*float64, 1+len(c.Series))
	for _, p := range curve.Points {
		row := []*float64{roundForJSON(p.Value), logAxisValue(p.P99), logAxisValue(p.Judged)}
		for i := range c.Data {
			c.Data[i] = append(c.Data[i], row[i])
		}
	}
	if curve.Sustained > 0 {
		c.marks = append(c.marks, legendMark{"carried", "carried: " + formatValue(curve.Sustained, d.Unit)})
	}
	if curve.Knee > 0 {
		c.marks = append(c.marks, legendMark{"sync", "knee: " + formatValue(curve.Knee, d.Unit) + ", above which the latency grows faster than the load"})
	}
	return c
}
