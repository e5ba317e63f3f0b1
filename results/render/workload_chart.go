package render

import (
	"slices"

	"storebench/internal/page"
	"storebench/results/measure"
)

// workloadPart plots latency, backlog and I/O over the run of the workload. It is empty for a format
// without charts, and for a soak test, which has a timeline instead.
func (r Check) workloadPart(figures *chartSet) page.Part {
	rounds := r.Run.Rounds.Readings(measure.Backlog).Rounds()
	if figures == nil || len(rounds) != 1 {
		return page.Part{}
	}
	var lines []latencySeries
	for _, op := range slices.Concat(rounds.Readings(measure.BlockWrite), rounds.Readings(measure.Get)) {
		one := measure.Readings{op}
		lines = append(lines, latencySeries{withDetail(op.Metric.Title(), op.Subject), one, one.Merged()})
	}
	latency := timeChart(rounds[0].Start, lines, rounds.Readings(measure.PeriodicSync))
	latency.caption = "Max block write latency"
	if r.Run.Workload.GetRate() > 0 {
		latency.caption = "Max block write and get latency"
	}
	charts := []chart{latency}
	for _, series := range []struct {
		metric measure.Metric
		name   string
	}{
		{measure.Backlog, "backlog (the table has the level that it drains to, not its peaks)"},
		{measure.DemandDeviceIOPS, "write IOPS on the device"},
		{measure.DemandWriteThroughput, "write throughput"},
		{measure.DemandReadThroughput, "reads of cold blocks"},
	} {
		for _, m := range rounds.Readings(series.metric) {
			if m.Series != nil {
				charts = append(charts, seriesChart(withDetail(series.name, m.Subject), m.Metric.Unit(), m.Series))
			}
		}
	}
	return page.Part{Title: "The workload over time", Figure: figures.add(charts...)}
}

// seriesChart plots one series as an area on a linear axis.
func seriesChart(name string, unit measure.Unit, series *measure.Series) chart {
	c := chart{
		Kind: "stack", Unit: unit, Series: []string{name}, Data: make([][]*float64, 2),
		caption: capitalize(name), xLabel: "elapsed time", formatX: formatSeconds,
	}
	for i, value := range series.Values {
		c.Data[0] = append(c.Data[0], roundForJSON(float64(i)*series.Interval))
		c.Data[1] = append(c.Data[1], roundForJSON(value))
	}
	return c
}
