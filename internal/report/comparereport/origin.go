package comparereport

import (
	"slices"
	"strings"
	"time"

	"storebench/internal/report"
	"storebench/internal/report/prose"
	"storebench/internal/results/compare"
	"storebench/internal/text/units"
)

// stampOfGroups returns the dates and the servers of the runs in a comparison, or "" if it has none.
func stampOfGroups(groups []compare.Group) string {
	var starts []time.Time
	var servers []string
	for _, g := range groups {
		for _, source := range g.Runs {
			starts = append(starts, source.Started)
			servers = append(servers, report.NATSServerOf(source.Run).String())
		}
	}
	return strings.Join(prose.Unique([]string{describePeriod(starts), strings.Join(prose.Unique(servers), "; ")}), report.StampSeparator)
}

// stampOfTrend returns the dates of the runs in a history.
func stampOfTrend(trend *compare.Trend) string {
	var starts []time.Time
	for _, v := range trend.Volumes {
		for _, run := range v.Runs {
			starts = append(starts, run.Started)
		}
	}
	return describePeriod(starts)
}

// describePeriod returns a text such as "2 runs, 2027-01-04 10:00 to 2027-01-05 11:00 UTC", or "" without any start.
func describePeriod(starts []time.Time) string {
	if len(starts) == 0 {
		return ""
	}
	first := prose.FormatMinute(slices.MinFunc(starts, time.Time.Compare))
	last := prose.FormatMinute(slices.MaxFunc(starts, time.Time.Compare))
	return units.Plural(len(starts), "run") + ", " + strings.Join(prose.Unique([]string{first, last}), " to ") + " UTC"
}
