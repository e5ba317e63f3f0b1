package planreport

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/report"
	"storebench/internal/results/capacity"
)

// csvAmount formats a calculated amount, which is 0 if it does not apply.
func csvAmount(x, factor float64) string {
	if x == 0 {
		return ""
	}
	return report.CSVNumber(&x, factor)
}

// records returns a record per trial of a plan.
func (r planBuilder) records() [][]string {
	records := report.NewRecords([]string{
		"messages_per_second", "load_factor", "verdict", "recommended",
		"iops_used_percent", "throughput_used_percent", "limited_by",
	})
	recommended := r.Capacity.Recommended
	for _, t := range r.Capacity.Trials {
		isRecommended := recommended != nil && recommended.Factor == t.Factor
		fields := []string{
			report.CSVNumber(&t.Rate, 1), report.CSVNumber(&t.Factor, 1), t.Status.String(), strconv.FormatBool(isRecommended),
			utilizationField(t, metrics.IOPSUtilization), utilizationField(t, metrics.ThroughputUtilization), notPassedCell(t),
		}
		records = append(records, append(fields, report.OriginOf(&r.Run.Recording)...))
	}
	return records
}

func utilizationField(t capacity.Trial, m metrics.Metric) string {
	if used, measured := t.Utilizations[m]; measured {
		return report.CSVPercent(&used)
	}
	return ""
}

// records returns a record with the required amounts, and then one for each cloud volume type that provides them, for
// the volume that runs out, for each state of a cluster, and for each month of growth.
func (r Requirements) records() [][]string {
	records := report.NewRecords([]string{
		"kind", "iops", "bytes_per_second", "size_bytes", "size_known", "fsync_p50_ms", "provision", "month",
	})
	add := func(kind string, a capacity.Amounts, month int, v capacity.Volume) {
		fields := []string{
			kind, csvAmount(a.IOPS, 1), csvAmount(a.Throughput, 1), csvAmount(a.Size, 1), strconv.FormatBool(r.SizeKnown),
			csvAmount(a.FsyncLatency, 1e3), provisionField(v), strconv.Itoa(month),
		}
		rec := r.Today.Run.Whole().Recording()
		origin := report.OriginFields(cmp.Or(r.Today.Run.VolumeName(), v.Name), rec.Labels, rec.Started)
		records = append(records, append(fields, origin...))
	}
	var noVolume capacity.Volume
	lastMonth := r.sizedMonth()
	volumes := slices.Concat(r.With(capacity.Recommended), r.With(capacity.Alternative))
	if r.Checked != nil {
		add("measured", r.Volume, 0, noVolume)
		add("checked", r.Checked.Amounts(), 0, noVolume)
		volumes = nil
	}
	add("required", r.Amounts(), lastMonth, noVolume)
	for _, v := range volumes {
		add(string(v.Fit), capacity.Amounts{IOPS: v.IOPS, Throughput: v.Throughput, Size: float64(v.MinSize)}, lastMonth, v)
	}
	if f := r.Forecast; f != nil && f.RunsOut != nil {
		add("runs_out", f.Volume, f.RunsOut.Month, capacity.Volume{Name: cmp.Or(r.request.Volume.Type.Name, r.First().Name)})
	}
	if c := r.ServerLoss; c != nil {
		add("all_up", c.AllUp.Amounts, lastMonth, noVolume)
		add("one_down", c.OneDown.Amounts, lastMonth, noVolume)
		add("one_removed", c.OneRemoved.Amounts, lastMonth, noVolume)
	}
	if r.request.Growth.PerMonth > 0 {
		for _, m := range r.Forecast.ByMonth {
			add("month", m.Amounts, m.Month, noVolume)
		}
	}
	return records
}

// provisionField lists the rates that must be provisioned, because they do not come with the volume.
func provisionField(v capacity.Volume) string {
	var rates []string
	if v.ProvisionIOPS {
		rates = append(rates, "iops")
	}
	if v.ProvisionThroughput {
		rates = append(rates, "throughput")
	}
	return strings.Join(rates, " ")
}
