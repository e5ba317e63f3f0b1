package planreport

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/report/checkreport"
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

// describeForecast returns the months in which the verdict of a growing load gets worse.
func describeForecast(f *capacity.Forecast) string {
	var changes []string
	if f.WarnsFirst() {
		changes = append(changes, describeRunOut(f.Warns))
	}
	if f.RunsOut != nil {
		changes = append(changes, describeRunOut(f.RunsOut))
	}
	text := "The prediction is " + strings.Join(changes, ", and ")
	if changes == nil {
		text = fmt.Sprintf("The prediction stays the same for more than %d years", capacity.Horizon/12)
	}
	if slices.Contains(f.Unknown, capacity.Space) {
		return prose.Sentences(text, "The streams of unknown size are not counted, and may fill the volume at any time")
	}
	return prose.Sentences(text)
}

// describeLaterProblem returns a clause on the worst problem that growth causes within the period. There must be one.
func describeLaterProblem(f *capacity.Forecast) string {
	if out := f.RunsOut; out != nil && out.Month > 0 && out.Month <= f.Months {
		if out.Setting != "" {
			return fmt.Sprintf("from month %d the load exceeds %s", out.Month, out.Setting)
		}
		return fmt.Sprintf("from month %d the servers may be short of %s", out.Month, nameResource(out))
	}
	return fmt.Sprintf("from month %d there is a warning about %s", f.Warns.Month, nameWarning(f.Warns))
}

// nameWarning returns what a warning is about, such as "the retention" or "max_file_store".
func nameWarning(out *capacity.RunOut) string { return cmp.Or(out.Setting, "the "+nameResource(out)) }

// describeRunOut returns a text such as "FAIL from month 13 (free space)".
func describeRunOut(out *capacity.RunOut) string {
	when := fmt.Sprint(" from month ", out.Month)
	if out.Month == 0 {
		when = " from the start"
	}
	return prose.WithDetail(prose.StatusLabel(out.Verdict)+when, nameResource(out))
}

func nameResource(out *capacity.RunOut) string {
	return cmp.Or(out.Setting, checkreport.ResourceNames[out.Resource])
}

// growthParts returns the chart and the table of the needs by month on the named volume, or nothing for a constant load. f may
// be nil.
func growthParts(f *capacity.Forecast, volume string) []page.Part {
	if f == nil || f.PerMonth == 0 {
		return nil
	}
	table := page.Part{
		Title: "Needs of each server, by month", Columns: []string{"#month", "#msg/s in all", "prediction", "#IOPS", "#MB/s", "#GiB"},
		Footnote: "The rates grow, and the stored size with them, up to max_bytes and max_msgs. " +
			"The numbers of streams and consumers stay the same.",
		KeepTogether: true, Visibility: page.Folded,
	}
	needsLatency := f.ByMonth[0].FsyncLatency > 0
	if needsLatency {
		table.Columns = append(table.Columns, "#fsync ms")
	}
	for _, m := range f.ByMonth {
		row := []string{
			strconv.Itoa(m.Month), prose.FormatCount(m.Rate), prose.StatusLabel(m.Verdict), prose.QuantityUnits[volumetype.IOPS].Number(m.IOPS),
			prose.QuantityUnits[volumetype.Throughput].Number(m.Throughput), prose.QuantityUnits[volumetype.Size].Number(m.Size),
		}
		if needsLatency {
			row = append(row, prose.QuantityUnits[volumetype.FsyncLatency].Number(m.FsyncLatency))
		}
		table.Rows = append(table.Rows, row)
	}
	return []page.Part{{Charts: plot.ChartsOf(GrowthChart(f, volume))}, table}
}

// GrowthChart plots each need against the months, as a fraction of what the volume has. It leaves out a need that does
// not rise.
func GrowthChart(f *capacity.Forecast, volume string) *page.Chart {
	c := &page.Chart{
		X: page.ByMonth, XLabel: "month", Unit: units.Ratio, Title: "Recommended amounts as a part of the " + volume + ", by month",
		Note: "Month 0 is today. The amounts are for a PASS with a margin, so the volume may be usable above 100%.",
	}
	for i, need := range []struct {
		label string
		used  func(capacity.Month) float64 // not finite if the volume's limit is unknown
	}{
		{"space", func(m capacity.Month) float64 { return m.Size / f.Volume.Size }},
		{"IOPS", func(m capacity.Month) float64 { return m.IOPS / f.Volume.IOPS }},
		{"throughput", func(m capacity.Month) float64 { return m.Throughput / f.Volume.Throughput }},
		{"fsync latency", func(m capacity.Month) float64 { return f.Volume.FsyncLatency / m.FsyncLatency }},
	} {
		s := page.Series{Label: need.label, Color: page.SeriesColor(i), Style: page.BoldLine}
		for _, m := range f.ByMonth {
			if used := need.used(m); used > 0 {
				s.Add(float64(m.Month), used)
			}
		}
		const leastRise = 1.02
		if need.used(f.ByMonth[f.Months]) > leastRise*need.used(f.ByMonth[0]) {
			c.AddSeries(s)
		}
	}
	c.AddLevel(1, "the volume's limit", page.FailColor)
	if out := f.RunsOut; out != nil && out.Month <= f.Months {
		c.Events = []page.Mark{{X: float64(out.Month), Label: "runs out of " + nameResource(out), Color: page.FailColor}}
	}
	return c
}
