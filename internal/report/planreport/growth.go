package planreport

import (
	"fmt"
	"strconv"

	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// describeGrowthRate returns a text such as "8% per month".
func describeGrowthRate(g results.Growth) string {
	return fmt.Sprintf("%g%% per month", units.RoundSignificant(100*g.PerMonth, 6))
}

// shortages complete the sentence "The volume ...".
var shortages = map[capacity.Resource]string{
	capacity.IOPS:            "runs out of IOPS",
	capacity.Throughput:      "runs out of throughput",
	capacity.Space:           "runs out of space",
	capacity.FsyncLatency:    "has too high an fsync latency",
	capacity.RecommendedLoad: "gets more than its recommended load",
}

// unknownSizeCaveat follows a statement on how long a volume lasts.
const unknownSizeCaveat = "The streams of unknown size are not counted, and may fill it at any time."

// describeRunOut returns when a volume runs out, and of what. volume names it at the start of a sentence.
func describeRunOut(f *capacity.Forecast, volume string) string {
	switch {
	case f.RunsOut == nil && f.PerMonth == 0:
		return volume + " suffices for this load."
	case f.RunsOut == nil:
		return fmt.Sprintf("%s lasts for more than %d years.", volume, capacity.Horizon/12)
	case f.RunsOut.Setting != "": // a limit is not the fault of the volume
		volume = "The workload"
	}
	if f.RunsOut.Month == 0 {
		return fmt.Sprintf("%s %s at today's load.", volume, describeShortage(f.RunsOut))
	}
	return fmt.Sprintf("%s %s in month %d.", volume, describeShortage(f.RunsOut), f.RunsOut.Month)
}

// describeShortage returns a text such as "runs out of space" or "exceeds max_file_store".
func describeShortage(out *capacity.RunOut) string {
	if out.Setting != "" {
		return "exceeds " + out.Setting
	}
	return shortages[out.Resource]
}

// growthParts returns the chart and the table of the needs by month, or nothing for a constant load. f may be nil.
func growthParts(f *capacity.Forecast) []page.Part { return growthPartsOf(f, "volume") }

// growthPartsOf is growthParts with a name for the volume.
func growthPartsOf(f *capacity.Forecast, volume string) []page.Part {
	if f == nil || f.PerMonth == 0 {
		return nil
	}
	table := page.Part{
		Title: "Needs of each server, by month", Columns: []string{"#month", "#msg/s in all", "#IOPS", "#MB/s", "#GiB"},
		Footnote: "The rates grow, and the stored size with them, up to max_bytes and max_msgs. " +
			"The numbers of streams and consumers stay the same.",
		KeepTogether: true, Visibility: page.FoldedOnPages,
	}
	needsLatency := f.ByMonth[0].FsyncLatency > 0
	if needsLatency {
		table.Columns = append(table.Columns, "#fsync ms")
	}
	for _, m := range f.ByMonth {
		row := []string{
			strconv.Itoa(m.Month), prose.FormatCount(m.Rate), prose.QuantityUnits[volumetype.IOPS].Number(m.IOPS),
			prose.QuantityUnits[volumetype.Throughput].Number(m.Throughput), prose.QuantityUnits[volumetype.Size].Number(m.Size),
		}
		if needsLatency {
			row = append(row, prose.QuantityUnits[volumetype.FsyncLatency].Number(m.FsyncLatency))
		}
		table.Rows = append(table.Rows, row)
	}
	return []page.Part{{Charts: plot.ChartsOf(GrowthChart(f, volume))}, table}
}

// GrowthChart plots each need against the months, as a fraction of what the volume has.
func GrowthChart(f *capacity.Forecast, volume string) *page.Chart {
	c := &page.Chart{
		X: page.ByMonth, XLabel: "month", Unit: units.Ratio, Title: "Utilization of the " + volume + ", by month",
		Note: "Month 0 is today. All needs but the space include the margin of the model.",
	}
	if f.MaxRate > 0 {
		c.Note += " Trials have passed up to the recommended load, so the model's needs may exceed 100% there."
	}
	for i, need := range []struct {
		label string
		used  func(capacity.Month) float64 // not finite if the volume's limit is unknown
	}{
		{"space", func(m capacity.Month) float64 { return m.Size / f.Volume.Size }},
		{"IOPS", func(m capacity.Month) float64 { return m.IOPS / f.Volume.IOPS }},
		{"throughput", func(m capacity.Month) float64 { return m.Throughput / f.Volume.Throughput }},
		{"recommended load", func(m capacity.Month) float64 { return m.Rate / f.MaxRate }},
		{"fsync latency", func(m capacity.Month) float64 { return f.Volume.FsyncLatency / m.FsyncLatency }},
	} {
		s := page.Series{Label: need.label, Color: page.SeriesColor(i), Style: page.BoldLine}
		for _, m := range f.ByMonth {
			if used := need.used(m); used > 0 {
				s.Add(float64(m.Month), used)
			}
		}
		c.AddSeries(s)
	}
	c.AddLevel(1, "the volume's limit", page.FailColor)
	if out := f.RunsOut; out != nil && out.Month <= f.Months {
		c.Events = []page.Mark{{X: float64(out.Month), Label: describeShortage(out), Color: page.FailColor}}
	}
	return c
}
