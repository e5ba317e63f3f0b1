package render

import (
	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// workloadPart plots latency, backlog and I/O over the run of the workload. It is empty for a format
// without charts, and for a soak test, which has a timeline instead.
func workloadPart(r Report, figures *chartSet) page.Part {
	var step results.Step
	for _, op := range r.Operations() {
		if op.ID == measure.BlockWrite {
			step = op.Step
		}
	}
	store := step.Metric("store")
	if figures == nil || store == nil || len(store.Rounds) != 1 {
		return page.Part{}
	}
	latency := timeChart(r.Run, []latencySeries{{"block write", *store, measure.MergedRounds(store.Rounds)}}, step.RoundsOf("sync"))
	latency.caption = "Max block write latency"
	latency.Rounds, latency.formatX = [][2]float64{{0, 0}}, formatSeconds // from the start of the load, like the others
	charts := []chart{latency}
	for _, series := range []struct{ metric, name string }{
		{"backlog", "backlog (peaks drain; only what remains counts)"}, {measure.DemandIOPS, "write IOPS"}, {measure.DemandWritten, "write throughput"},
	} {
		if m := step.Metric(series.metric); m != nil && len(m.Rounds) > 0 && m.Rounds[0].Series != nil {
			charts = append(charts, seriesChart(series.name, m.Unit, m.Rounds[0].Series))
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
