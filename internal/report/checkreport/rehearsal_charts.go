package checkreport

import (
	"fmt"
	"math"

	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// rehearsalCharts returns the acks over time, and below them each host's disk and memory. All have the phases on one axis.
func rehearsalCharts(run *results.Run) []page.Chart {
	r := run.Rehearsal
	axis := &page.TimeAxis{Origin: r.Started, From: r.Phases[0].From, To: r.Phases[len(r.Phases)-1].To}
	for _, p := range r.Phases {
		axis.Steps = append(axis.Steps, page.Span{From: p.From, To: p.To, Label: evaluate.PhaseTitles[p.Name]})
	}
	newChart := func(title string, unit units.Unit) *page.Chart {
		return &page.Chart{X: page.ByClock, XLabel: "time (UTC)", Unit: unit, Time: axis, Title: title}
	}

	acks := newChart("Acks of real servers over time", units.Seconds)
	acks.Log = true
	acks.Leads = true
	acks.Note = "Each point stands for the publishes of one second, except for those whose leader had been killed."
	longest := page.Series{Label: "max", Color: page.SeriesColor(3)}
	mean := page.Series{Label: "mean", Color: page.SeriesColor(0)}
	lost := page.Series{Label: "no ack", Color: page.FailColor, Style: page.PointsOnly}
	for i, second := range r.Acks {
		if at := float64(i) + 0.5; at >= axis.From && at <= axis.To {
			longest.Add(at, orGap(second.Max))
			mean.Add(at, orGap(second.Mean))
			if second.Lost > 0 {
				lost.Add(at, results.WarnPromise.Ack.Seconds())
			}
		}
	}
	acks.AddSeries(longest, mean, lost)
	acks.AddLevel(results.PassPromise.Ack.Seconds(), fmt.Sprintf("warns at %g s", results.PassPromise.Ack.Seconds()), "warn")

	disk := newChart("Disk throughput of each host, reads and writes", units.BytesPerSecond)
	memory := newChart("Memory of each server", units.Bytes)
	for i, host := range r.Hosts {
		label := evaluate.ServerName(run, i)
		if i == r.Target && len(r.Hosts) > 1 {
			label += " (killed)"
		}
		seriesOf := func(value func(measure.HostSecond) float64) page.Series {
			s := page.Series{Label: label, Color: page.SeriesColor(i)}
			for second, observed := range host.Seconds {
				if at := float64(second) + 0.5; at >= axis.From && at <= axis.To {
					s.Add(at, value(observed))
				}
			}
			return s
		}
		disk.AddSeries(seriesOf(func(s measure.HostSecond) float64 { return s.Read + s.Written }))
		memory.AddSeries(seriesOf(func(s measure.HostSecond) float64 { return float64(s.Memory) }))
	}
	if r.MemoryLimit > 0 {
		memory.AddLevel(float64(r.MemoryLimit), "limit", page.FailColor)
	}
	return plot.ChartsOf(acks, disk, memory)
}

// orGap turns a latency of 0, which means that there was no ack, into a break of the line.
func orGap(seconds float64) float64 {
	if seconds == 0 {
		return math.NaN()
	}
	return seconds
}
