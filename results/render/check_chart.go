package render

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// figures returns the figure that shows the deciding finding, and the other charts. lead is empty for a finding that
// no figure shows, such as one about durability, so that its text comes first.
func (r Check) figures(set *chartSet) (lead, others page.Figure) {
	if set == nil {
		return page.Figure{}, page.Figure{}
	}
	charts, showsCause := r.charts()
	problems := r.Verdict.Problems()
	if showsCause || len(problems) == 0 {
		return set.addWithLead(charts)
	}
	deciding := problems[0]
	hasValue := deciding.Threshold != nil && deciding.Value != nil
	if hasValue || deciding.Rule == evaluate.RuleSpace {
		lead = page.Figure{Template: "bars", Data: r.marginsPart()}
	}
	return lead, set.add(charts...)
}

// checkCharts are the charts that can show a finding. byMetric has the time chart of each latency that has one.
type checkCharts struct {
	axis                                            *timeAxis
	percentiles, latency, iops, throughput, backlog *chart
	byMetric                                        map[metrics.Metric]*chart
}

// charts returns the charts of the problems, the most important first, and then the others. showsCause reports
// whether the first problem has a chart.
func (r Check) charts() (charts []*chart, showsCause bool) {
	axis := newTimeAxis(&r.Run.Recording)
	for _, f := range r.Verdict.Findings {
		if s := f.Slowdown; s != nil {
			axis.events = append(axis.events, mark{X: s.At, Label: "slower from " + clockTime(r.Run, s.At), Color: "fail"})
		}
	}
	all := checkCharts{
		axis: axis, backlog: backlogChart(axis), byMetric: map[metrics.Metric]*chart{},
		percentiles: r.percentileChart(), iops: r.iopsChart(axis), throughput: r.throughputChart(axis),
	}
	var detail *chart
	switch {
	case r.Run.Cluster != nil:
		all.latency = all.overTime(metrics.PublishAck)
		detail = axis.serversChart(metrics.FsyncDelay)
	case r.Run.Profile.Soak: // its steps alternate too quickly to share a line
		all.latency = all.overTime(metrics.Fsync)
		detail = all.overTime(metrics.BlockWrite)
	default:
		all.latency = axis.stepsChart()
		detail = axis.deviceChart()
		for _, m := range []metrics.Metric{metrics.BlockWrite, metrics.Get, metrics.Election, metrics.PublishAck} {
			all.byMetric[m] = all.latency
		}
	}

	for i, f := range r.Verdict.Problems() {
		c := all.chartOf(f)
		if c == nil || len(c.Series) == 0 || slices.Contains(charts, c) {
			continue
		}
		r.annotate(c, f)
		charts = append(charts, c)
		showsCause = showsCause || i == 0
	}
	if saturation := r.describeSaturation(); saturation != "" && !slices.Contains(charts, all.iops) {
		all.iops.finding = saturation
		all.iops.status = results.Warn.String()
		charts = append(charts, all.iops)
	}
	for _, c := range []*chart{all.percentiles, all.latency, detail, all.iops, all.throughput} {
		if !slices.Contains(charts, c) {
			charts = append(charts, c)
		}
	}
	return charts, showsCause
}

// overTime returns the time chart that has a latency.
func (all checkCharts) overTime(m metrics.Metric) *chart {
	if all.byMetric[m] == nil {
		all.byMetric[m] = all.axis.metricChart(m)
	}
	return all.byMetric[m]
}

// chartOf returns the chart that shows a problem, or nil if there is none.
func (all checkCharts) chartOf(f evaluate.Finding) *chart {
	switch m := f.Metric(); {
	case f.Slowdown != nil:
		return all.overTime(f.Slowdown.Metric)
	case f.Stalls != nil, f.Incident != nil, m == metrics.IOStall && f.Value != nil:
		return all.latency
	case f.Value == nil:
		return nil
	case m == metrics.IOPSShare, m == metrics.WriteIOPS:
		return all.iops
	case m.Is(metrics.Share), m == metrics.WriteThroughput, m == metrics.ReadThroughput:
		return all.throughput
	case m == metrics.Backlog:
		return all.backlog
	case !isLatencyThreshold(f):
		return nil
	case f.Threshold.Stat.Name == profiles.StatMax && all.byMetric[m] != nil:
		return all.byMetric[m]
	}
	return all.percentiles
}

// annotate puts a problem in the caption of its chart, and draws its thresholds.
func (r Check) annotate(c *chart, f evaluate.Finding) {
	d := describe(r.Run, f)
	c.status = f.Outcome.Status().String()
	c.finding = d.titleWithValue()
	if f.Cause != nil && f.Cause.Name != cause.Unknown {
		c.evidence = capitalize(d.causeWithEvidence(2))
	}
	if f.Threshold == nil && len(d.reasons) > 0 {
		c.finding += ": " + d.reasons[0]
	}
	switch {
	case f.Slowdown != nil:
		c.note = withPeriod(capitalize(d.impact))
		c.addLevel(f.Slowdown.Before, "p50 before: "+formatValue(f.Slowdown.Before, units.Seconds), "muted")
		c.addLevel(f.Slowdown.After, "p50 after: "+formatValue(f.Slowdown.After, units.Seconds), c.status)
	case f.Stalls != nil:
		c.addLevel(measure.StallSeconds, "recurring stalls warn at "+formatSeconds(measure.StallSeconds), "warn")
		c.addThresholds(r.Run.Thresholds, string(metrics.IOStall)+"."+profiles.StatMax, "one stall")
	case f.Threshold != nil && f.Threshold.BaseUnit() == c.Unit: // the chart of a share always has its thresholds
		name := f.Metric().Title()
		if c.X == byPercentile {
			name = f.Threshold.Stat.String()
		}
		c.addThresholds(r.Run.Thresholds, f.ID(), name)
	}
	if x, ok := c.positionOf(f); ok && c.canShow(*f.Value) {
		label := fmt.Sprintf("%s %s: %s", chartLabel(f.Metric()), f.Threshold.Stat, formatObserved(f))
		c.Dots = append(c.Dots, mark{x, *f.Value, label, c.status})
	}
}

// positionOf returns the x of the latency that a threshold was evaluated on. ok is false if that is no single point.
func (c *chart) positionOf(f evaluate.Finding) (x float64, ok bool) {
	if !isLatencyThreshold(f) {
		return 0, false
	}
	if c.X == byPercentile {
		return percentileOf(f.Threshold.Stat, f.Readings.Merged())
	}
	windows := f.Readings.Windows(c.Time.Origin, c.Time.window())
	if len(windows) == 0 || f.Threshold.Stat.Name != profiles.StatMax {
		return 0, false
	}
	return slices.MaxFunc(windows, func(a, b measure.Window) int { return cmp.Compare(a.Max, b.Max) }).At, true
}

// backlogChart plots how far the slowest stream group was behind.
func backlogChart(axis *timeAxis) *chart {
	c := axis.newChart("Backlog of the workload", units.Seconds)
	c.note = "The threshold applies to the level that the backlog drains to at the end, not to its peaks."
	c.addSeries(axis.sampledSeries("age of the oldest waiting message", seriesColor(0), metrics.Backlog, slices.Max))
	return c
}

// iopsChart plots the workload's IOPS against those that the volume delivers.
func (r Check) iopsChart(axis *timeAxis) *chart {
	c := axis.newChart("IOPS: the workload and the volume's maximum", units.PerSecond)
	c.addSeries(
		axis.sampledSeries("writes under the workload", seriesColor(0), metrics.DemandDeviceIOPS, measure.Mean),
		axis.roundSeries("test of max write IOPS", seriesColor(2), metrics.WriteIOPS))
	r.addShare(c, metrics.IOPSShare, func(x float64) string { return formatCount(x) + " IOPS" })
	return c
}

// describeSaturation points out a device whose writes queued under a workload that needs little of its tested maximum,
// which the shares would otherwise hide. It returns "" if the run has no problem, or another one explains the queue.
func (r Check) describeSaturation() string {
	problems := r.Verdict.Problems()
	explained := slices.ContainsFunc(problems, func(f evaluate.Finding) bool { return f.Metric().Is(metrics.Share) })
	if len(problems) == 0 || explained {
		return ""
	}
	tested := evaluate.CapacityOf(&r.Run.Recording, metrics.WriteIOPS).Value
	for _, round := range r.Run.Rounds.Readings(metrics.Backlog).Rounds() {
		d := round.System.Device
		if d == nil {
			continue
		}
		iops := float64(d.Reads+d.Writes) / round.Elapsed
		queued := d.Busy >= cause.DeviceSaturated && d.WriteSeconds >= cause.DeviceSlow
		if queued && d.FlushSeconds < d.WriteSeconds/2 && iops < smallShare*tested {
			return fmt.Sprintf("Under the workload, the device was %.0f%% busy at %s IOPS, although it had reached %s: "+
				"a burst credit may have run out", 100*d.Busy, formatCount(iops), formatCount(tested))
		}
	}
	return ""
}

// throughputChart plots the workload's throughput against that which the volume delivers.
func (r Check) throughputChart(axis *timeAxis) *chart {
	c := axis.newChart("Throughput: the workload and the volume's maximum", units.BytesPerSecond)
	c.addSeries(
		axis.sampledSeries("writes under the workload", seriesColor(0), metrics.DemandWriteThroughput, measure.Mean),
		axis.sampledSeries("reads under the workload", seriesColor(1), metrics.DemandReadThroughput, measure.Mean),
		axis.roundSeries("test of max writes", seriesColor(2), metrics.WriteThroughput),
		axis.roundSeries("test of max reads", seriesColor(3), metrics.ReadThroughput))
	share := metrics.ThroughputShare
	shares := slices.DeleteFunc(r.Verdict.Deciding(), func(f evaluate.Finding) bool {
		return f.Metric() != metrics.ThroughputShare && f.Metric() != metrics.TotalThroughputShare
	})
	if len(shares) > 0 {
		share = slices.MinFunc(shares, evaluate.BySeverity).Metric()
	}
	r.addShare(c, share, func(x float64) string { return formatValue(x, units.BytesPerSecond) })
	return c
}

// smallShare is a share that is far from the volume's maximum, and would be lost at the bottom of a linear axis.
const smallShare = 0.1

// addShare draws the capacities and the demand of a share, and the demand at which it would reach each threshold.
func (r Check) addShare(c *chart, metric metrics.Metric, format func(float64) string) {
	if r.Verdict.Demand == nil {
		return
	}
	uses := evaluate.Uses(r.Run, *r.Verdict.Demand, metric)
	if uses == nil {
		return
	}
	var demand, highest float64
	for _, u := range uses {
		demand += u.Demand
		highest = max(highest, u.Capacity.Value)
		value := format(u.Capacity.Value)
		if u.Capacity.AtLeast {
			value = "at least " + value
		}
		switch u.Capacity.Metric {
		case metrics.ReadThroughput:
			c.addLevel(u.Capacity.Value, "volume's max, reads: "+value, seriesColor(3))
		case metrics.BlockLoad:
			c.addLevel(u.Capacity.Value, "one stream's max, reads: "+value, seriesColor(3))
		default:
			c.addLevel(u.Capacity.Value, "volume's max, writes: "+value, seriesColor(2))
		}
	}
	share := evaluate.TotalShare(uses)
	c.addLevel(demand, withDetail("workload needs "+format(demand), formatValue(share, units.Ratio)), "ink")
	for _, t := range r.Run.Thresholds {
		if t.Metric == metric {
			c.addLevel(demand*t.Value/share, describeLevel(t), string(t.Level))
		}
	}
	for _, s := range c.Series { // a burst may be far above the capacity
		highest = max(highest, *s.maxBetween(math.Inf(-1), math.Inf(1)))
	}
	c.Log = demand < smallShare*highest
	c.note = "The workload's need is the mean of its writes plus reads at the full message rate. " +
		"Percentages are shares of the volume's maximum."
	if fraction := r.Verdict.Demand.Fraction; fraction < 1 {
		c.note += fmt.Sprintf(" The solid lines show the %.2g%% of the workload that ran.", 100*fraction)
	}
}

// marginsPart has a bar for each threshold, the worst first. It shows the findings that are a single value.
func (r Check) marginsPart() page.Part {
	p := page.Part{
		Title: "Margin to each threshold", Columns: []string{"metric", "#result", "#threshold"}, KeepTogether: true,
		Rest: "A bar to the left of the line is a missed threshold.",
	}
	add := func(outcome evaluate.Outcome, margin float64, cells ...string) {
		p.Rows = append(p.Rows, cells)
		p.RowStatus = append(p.RowStatus, outcome.Status().String())
		p.Headroom = append(p.Headroom, margin)
	}
	for _, h := range r.Verdict.Resources {
		if h.Resource == evaluate.FreeSpace && r.Verdict.Has(evaluate.RuleSpace) {
			add(evaluate.Failed, h.Ratio, "free space", formatMeasured(h), ">= "+formatRequired(h))
		}
	}
	for _, f := range slices.SortedStableFunc(slices.Values(r.Verdict.Deciding()), evaluate.BySeverity) {
		margin, known := f.Margin()
		if !known {
			margin = 0 // as for a count that must be 0
		}
		if known || isFault(f) {
			add(f.Outcome, margin, withDetail(thresholdTitle(f), r.titleDetail(f)), formatObserved(f), formatThreshold(*f.Threshold))
		}
	}
	return p
}
