package checkreport

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/results"
	"storebench/internal/text/units"
)

// MainCharts returns the latencies by percentile, and over time.
func (r Builder) MainCharts() []page.Chart {
	percentiles := plot.NewPercentileChart("Latency by percentile")
	for i, m := range report.Operations() {
		if row := r.operationRow(m); row.Latencies.Attempted() > 1 { // a single sample makes no curve
			percentiles.AddSeries(plot.PercentileCurve(row.Name, page.SeriesColor(i), row.Latencies))
		}
	}

	axis := r.timeAxis()
	var overTime *page.Chart
	switch {
	case r.Run.ChecksCluster():
		overTime = axis.MetricChart(metrics.PublishAck)
	case r.Run.Profile.Soak: // the steps of a soak test alternate too quickly to share a line
		return plot.ChartsOf(percentiles, axis.MetricChart(metrics.Fsync), axis.MetricChart(metrics.FsyncUnderLoad))
	case r.Run.HasIncident(results.Stalled), len(r.Run.Rounds.Readings(metrics.BlockWrite)) == 0:
		overTime = axis.StepsChart()
	default:
		overTime = r.slowestWritesChart(axis)
	}
	return plot.ChartsOf(percentiles, overTime, axis.FsyncsChart())
}

// otherCharts returns the charts that help to find a cause.
func (r Builder) otherCharts() []page.Chart {
	axis := r.timeAxis()
	if r.Run.ChecksCluster() {
		return plot.ChartsOf(axis.ServersChart(metrics.FsyncDelay))
	}
	return plot.ChartsOf(axis.StepsChart(), axis.DeviceChart())
}

// slowestWritesChart plots the max latency of the block writes over time.
func (r Builder) slowestWritesChart(axis *plot.TimeAxis) *page.Chart {
	c := axis.NewChart("Slowest block write over time", units.Seconds)
	c.Log = true
	color := page.SeriesColor(slices.Index(report.Operations(), metrics.BlockWrite))
	c.AddSeries(axis.MaxSeries("block write max", color, r.Run.Rounds.Readings(metrics.BlockWrite)))
	plot.AddThresholds(c, r.Run.Thresholds, string(metrics.BlockWrite)+"."+profiles.StatMax, "max")
	return c
}

// TimeAxis returns the clock of the run, with a mark where it slowed down.
func (r Builder) timeAxis() *plot.TimeAxis {
	axis := plot.NewTimeAxis(&r.Run.Recording)
	for _, f := range r.Verdict.Findings {
		if s := f.Slowdown; s != nil {
			mark := page.Mark{X: s.At, Label: "slower from " + clockTime(r.Run, s.At), Color: page.FailColor}
			axis.Events = append(axis.Events, mark)
		}
	}
	return axis
}
