package render

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// planPage lays out a capacity report. The parts that are not folded print on two pages.
func planPage(r Report, figures *chartSet) page.Page {
	run, v := r.Run, r.Verdict
	p := page.Page{Command: run.Volume.Path, Status: v.Status.String()}
	p.Lines.Add("Capacity report", describeCapacity(r))
	p.Lines.Add("Date", run.Started.UTC().Format(time.DateOnly))
	p.Lines = append(p.Lines, headerLines(r)...)
	p.Lines.Add("Verdict", verdictLabel(v)+": "+describeVerdict(r))
	p.Lines = append(p.Lines, explanation(r)...)
	if r.Detail == Brief {
		return p
	}
	p.Parts = []page.Part{headroomPart(v), loadPart(r, figures), capacityLimitsPart(r), volumeTypesPart(capacity.VolumeTypes(run.Profile.Workload.Demand())),
		{Title: "Settings for nats.conf", Code: natsConf(recommendedSettings(r.Document)...)}, page.BulletList("Notes", runNotes(run)...)}
	p.Parts = append(p.Parts, markFolded(detailParts(r, figures))...)
	return p
}

// rateIndependent are the metrics whose failure disqualifies a volume even if it is overloaded.
var rateIndependent = []string{measure.Fsync, measure.Election, measure.Restart, measure.CrashRecovery}

// disqualifyingFailure returns a failure that a lower message rate would not fix, or nil.
func disqualifyingFailure(v results.Verdict) *results.Finding {
	overloaded := v.Headroom != nil && v.Headroom.Status == results.Fail
	for _, f := range v.Problems() {
		switch {
		case f.Status != results.Fail, slices.Contains([]string{measure.WriteIOPS, measure.WriteThroughput, measure.PublishRate}, f.Metric):
		case !overloaded, f.Threshold == nil, slices.Contains(rateIndependent, f.Metric):
			return &f
		}
	}
	return nil
}

// describeCapacity states the sustainable load, the operating point and the bottleneck.
func describeCapacity(r Report) string {
	v, c := r.Verdict, r.Verdict.Capacity
	if f := disqualifyingFailure(v); f != nil {
		return "No load is recommended for this volume, because it fails a check: " + withPeriod(uncapitalize(describeFinding(*f)))
	}
	if c == nil {
		return "The capacity of this volume could not be measured."
	}
	if v.Durability.State.Risk() > 0 {
		return fmt.Sprintf("No load is recommended for this volume, because its durability is %s. It is fast enough for %s msg/s.", v.Durability.State.Label(), formatCount(c.Rate))
	}
	return fmt.Sprintf("This volume sustains up to %s msg/s, limited by %s; plan for at most %s msg/s.", formatCount(c.Rate),
		resourceNames[c.Bottleneck], formatCount(c.RecommendedRate)) +
		page.If(v.Status == results.Inconclusive || v.Status == results.Incomplete, " This is unconfirmed: some thresholds were inconclusive or skipped.")
}

// capacityLimitsPart lists how far each dimension of the workload can grow.
func capacityLimitsPart(r Report) page.Part {
	c, w := r.Verdict.Capacity, r.Run.Profile.Workload
	if c == nil {
		return page.Part{}
	}
	p := page.Part{Title: "Limits", Columns: []string{"dimension", "#workload", "#limit", "limited by"}, KeepTogether: true}
	p.Rows = [][]string{
		{"msg/s", formatCount(w.Rate), formatCount(c.Rate), resourceNames[c.Bottleneck]},
	}
	if c.Consumers > 0 {
		p.Rows = append(p.Rows, []string{"active consumers", formatCount(float64(w.Consumers)), formatCount(c.Consumers), "write IOPS"})
	}
	if c.RaftGroups > 0 {
		p.Rows = append(p.Rows, []string{"Raft groups", formatCount(float64(w.RaftGroups())), formatCount(c.RaftGroups), "elections within 4 s"})
	}
	storedBy := "crash recovery within 15 min"
	if c.StoredBySpace {
		storedBy = "75% of the volume"
	}
	p.Rows = append(p.Rows, []string{"stored bytes", page.If(w.Stored > 0, "%s", formatBytes(int64(w.Stored))), formatBytes(int64(c.Stored)), storedBy})
	p.Rest = page.If(c.CrashRecovery > 0, "Crash recovery of %s takes about %s. ", formatBytes(int64(c.StoredBasis)), page.Seconds(c.CrashRecovery)) +
		page.If(c.Catchup > 0, "A replica needs at least %s to catch up on %s. ", page.Seconds(c.Catchup), formatBytes(int64(c.StoredBasis))) +
		"The msg/s limit is for the whole workload grown in proportion. All values are extrapolated from the measured demand and capacity; CPU, memory and the network may limit a server first."
	return p
}

// loadSeries lists the lines of the latency-by-rate chart: a metric of the load step and its quantile.
var loadSeries = []struct {
	metric, title string
	quantile      float64
}{{measure.BlockWrite, "block write p99", 0.99}, {measure.PeriodicSync, "max periodic sync", 1}}

// isLoadStep reports whether s ran the workload at one of a plan's additional message rates.
func isLoadStep(s results.Step) bool {
	return s.Informative && s.ByID(measure.BlockWrite).Rounds != nil
}

// loadPart shows latency against the message rate: as a chart if the format has them, or else as a table.
func loadPart(r Report, figures *chartSet) page.Part {
	c := chart{Kind: "load", Unit: measure.Seconds, caption: "Latency by message rate", xLabel: "msg/s", formatX: formatCount, Data: make([][]*float64, 1)}
	steps := slices.DeleteFunc(r.Run.Measured(), func(s results.Step) bool { return !isLoadStep(s) })
	byRate := results.GroupBy(steps, func(s results.Step) string { return s.Parameters["rate"] })
	for _, group := range byRate {
		rate, _ := results.ParseQuantity(group[0].Parameters["rate"])
		c.Data[0] = append(c.Data[0], &rate)
	}
	for _, series := range loadSeries {
		column := make([]*float64, len(byRate))
		for i, group := range byRate {
			for _, s := range group {
				if rounds := s.ByID(series.metric).Rounds; rounds != nil && column[i] == nil {
					latency, _ := measure.MergedRounds(rounds).QuantileOfAll(series.quantile)
					column[i] = logAxisValue(latency)
				}
			}
		}
		if maxOptional(column) != nil {
			c.Series, c.Data = append(c.Series, series.title), append(c.Data, column)
		}
	}
	limits := r.Verdict.Capacity
	if c.Series == nil || limits == nil {
		return page.Part{}
	}
	p := page.Part{Title: c.caption}
	if figures == nil {
		t := c.table()
		for _, name := range t.Header {
			p.Columns = append(p.Columns, "#"+name)
		}
		p.Rows = t.Rows
		return p
	}
	c.Load = &referenceLines{Unit: measure.PerSecond, Sustained: limits.Rate, Recommended: limits.RecommendedRate}
	c.marks = []legendMark{{"sync", "recommended: " + formatCount(limits.RecommendedRate) + " msg/s"}, {"sustained", "sustainable: " + formatCount(limits.Rate) + " msg/s"}}
	p.Figure = figures.add(c)
	return p
}
