package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// planPage lays out a capacity report. The parts that are not folded print on two pages.
func planPage(r Report, figures *chartSet) page.Page {
	run, v := r.Run, r.Verdict
	p := page.Page{Command: run.Volume.Path, Status: v.Status.String()}
	p.Lines.Add("Capacity", describeCapacity(r))
	p.Lines.Add("Date", run.Started.UTC().Format(time.DateOnly))
	p.Lines = append(p.Lines, headerLines(r)...)
	p.Lines.Add("Verdict", verdictLabel(v)+": "+describeVerdict(r))
	p.Lines = append(p.Lines, slices.DeleteFunc(explanation(r), func(l page.Line) bool { return l.Name == "Also" })...)
	p.Parts = []page.Part{problemsPart(r)}
	if r.Detail == Brief {
		return p
	}
	p.Parts = append(p.Parts, limitsPart(r), chartPart(v.Capacity, figures), trialsPart(v.Capacity), syncPart(r), headroomPart(v),
		page.Part{Title: "Settings for nats.conf", Code: natsConf(recommendedSettings(r.Document)...)},
		page.BulletList("Notes", append(notes(r), "not tested: "+notTested(r), "for volumes to order, run `storebench plan --requirements` with the same workload flags")...))
	details := slices.DeleteFunc(detailParts(r, figures), func(part page.Part) bool { return part.Title == "Notes" })
	p.Parts = append(p.Parts, markFolded(details)...)
	return p
}

// describeCapacity states the recommended load, the limit and the bottleneck.
func describeCapacity(r Report) string {
	c := r.Verdict.Capacity
	var recommended string
	switch {
	case c.Blocker != nil:
		recommended = "No load is recommended: " + withPeriod(uncapitalize(describeFinding(*c.Blocker)))
	case c.Recommended == nil:
		recommended = "No load is recommended, because no full-length trial confirmed one."
	default:
		recommended = "Recommended load: " + describeLoad(r.Run.Profile.Workload, *c.Recommended) + "."
	}
	if _, first := capacity.Bracket(c.Trials, results.Warn); first != nil && first.Status == results.Warn && len(first.Problems) > 0 {
		recommended += fmt.Sprintf(" First warning: %s at %s.", warningName(*first), formatRate(first.Rate))
	}
	return strings.TrimSpace(recommended + " " + describeLimit(r))
}

// warningName returns the display name of what a trial warned of.
func warningName(t results.TrialResult) string {
	return cmp.Or(resourceNames[results.Resource(t.Problems[0].Metric)], uncapitalize(findingTitle(t.Problems[0])))
}

// describeLoad returns a text such as "800 msg/s with 3 streams and 34 consumers". The rate alone would
// mislead, since the streams and the rest of w have grown with it.
func describeLoad(w profiles.Workload, l results.Load) string {
	parts := []string{measure.Plural(l.Streams, "stream"), measure.Plural(l.Consumers, "consumer")}
	if w.Stream.Kind() == profiles.KindKV {
		parts = []string{measure.Plural(l.Streams, "bucket"), measure.Plural(l.Consumers, "watcher")}
	}
	if l.Stored > 0 {
		parts = append(parts, formatCount(float64(l.Stored)/(1<<30))+" GiB stored")
	}
	return formatRate(l.Rate) + " with " + page.JoinNames(parts)
}

// describeLimit states the limit and the bottleneck, or returns "" if no trial was conclusive.
func describeLimit(r Report) string {
	c := r.Verdict.Capacity
	switch {
	case c.Limit == nil:
		return ""
	case !c.LimitAtLeast && belowLimit(c) == nil:
		return fmt.Sprintf("Limit: at most %s, the lowest load that ran. Bottleneck: %s.", formatRate(c.Limit.Rate), bottleneckName(c))
	case !c.LimitAtLeast:
		return fmt.Sprintf("Limit: %s, which failed. Bottleneck there: %s.", formatRate(c.Limit.Rate), bottleneckName(c))
	}
	why := "no higher load gave a verdict"
	if name := limitNames[r.Run.Plan.MachineLimit]; name != "" {
		why = name + " allowed no higher load"
	} else if top := c.Trials[len(c.Trials)-1]; top.Factor > c.Limit.Factor && slices.ContainsFunc(top.Problems, hadContention) {
		why = "CPU contention made higher loads inconclusive"
	}
	text := fmt.Sprintf("Limit: at least %s; %s.", formatRate(c.Limit.Rate), why)
	if c.ExtrapolatedLimit > c.Limit.Rate {
		text += fmt.Sprintf(" Extrapolated, the bottleneck is %s, at %s.", bottleneckName(c), formatRate(c.ExtrapolatedLimit))
	}
	return text
}

func hadContention(f results.Finding) bool { return f.Code == results.CPUContention }

// belowLimit returns the highest trial below the limit that did not fail, or nil.
func belowLimit(c *results.Capacity) *results.TrialResult {
	below, _ := capacity.Bracket(c.Trials, results.Fail)
	return below
}

func formatRate(rate float64) string { return formatCount(rate) + " msg/s" }

// bottleneckName returns the display name of the bottleneck, which need not be a resource.
func bottleneckName(c *results.Capacity) string {
	if name := resourceNames[c.Bottleneck]; name != "" {
		return name
	}
	for _, t := range c.Trials {
		if t.Status == results.Fail {
			return uncapitalize(findingTitle(t.Problems[0]))
		}
	}
	return string(c.Bottleneck)
}

// problemsPart lists every threshold and rule that the workload did not pass.
func problemsPart(r Report) page.Part {
	p := page.Part{Title: "Warnings and failures"}
	listed := map[string]bool{}
	for _, f := range slices.SortedStableFunc(slices.Values(r.Verdict.Findings), results.BySeverity) {
		if key := cmp.Or(f.ID, f.Name) + f.Step; f.Status != results.Pass && !listed[key] {
			listed[key] = true
			label := outcomeLabel(f)
			if hadContention(f) {
				label += " due to CPU contention"
			}
			p.Lines.Add("", describeFinding(f)+": "+label)
		}
	}
	return p
}

// limitsPart gives the size of the workload, the recommended load and the limit in each dimension.
func limitsPart(r Report) page.Part {
	c, w := r.Verdict.Capacity, r.Run.Profile.Workload
	if c.Limit == nil {
		return page.Part{}
	}
	p := page.Part{Title: "Loads", Columns: []string{"load", "#factor", "#msg/s", "#streams", "#consumers", "#Raft groups"}, KeepTogether: true}
	if w.Stored > 0 {
		p.Columns = append(p.Columns, "#GiB stored")
	}
	limit := "limit"
	if c.LimitAtLeast {
		limit += ", at least"
	} else if belowLimit(c) == nil {
		limit += ", at most"
	}
	for _, row := range []struct {
		name string
		load *results.Load
	}{{"workload", new(results.NewLoad(w, 1))}, {"recommended", c.Recommended}, {"highest passing", c.Passing}, {limit, c.Limit}} {
		if l := row.load; l != nil {
			cells := []string{
				row.name, formatFactor(l.Factor), formatCount(l.Rate), measure.Comma(int64(l.Streams)), measure.Comma(int64(l.Consumers)),
				measure.Comma(int64(l.RaftGroups)), formatCount(float64(l.Stored) / (1 << 30)),
			}
			p.Rows = append(p.Rows, cells[:len(p.Columns)])
		}
	}
	p.Rest = fmt.Sprintf("The whole workload grows in proportion. Each load ran on one server's stores and Raft logs, with an election storm and a restart. "+
		"The recommended load keeps a reserve of at least %.0f%% below the highest passing one.", 100*results.Reserve)
	if !c.LimitAtLeast {
		p.Rest += " The limit is the lowest load that failed."
	}
	if c.RecoverySpeed > 0 {
		p.Rest += fmt.Sprintf(" Extrapolated from a crash recovery at %s, up to %s GiB of stored data pass, limited by %s.",
			formatValue(c.RecoverySpeed, measure.BytesPerSecond), formatCount(c.MaxStored/(1<<30)), resourceNames[c.MaxStoredBy])
	}
	return p
}

// trialSeries are the lines of the chart of the trials.
var trialSeries = []struct {
	title string
	of    func(results.TrialResult) *float64
}{
	{"block write p99", func(t results.TrialResult) *float64 { return t.BlockWrite.P99 }},
	{"election, max", func(t results.TrialResult) *float64 { return t.Election.Max }},
	{"server restart", func(t results.TrialResult) *float64 { return t.Restart.Max }},
}

// formatP99 formats the p99 of p in milliseconds, without the unit.
func formatP99(p results.Percentiles) string { return percentileCells(p)[1] }

// formatMaxSeconds formats the maximum of p in seconds, without the unit.
func formatMaxSeconds(p results.Percentiles) string {
	switch {
	case p.Max == nil:
		return missing
	case p.LowerBound(1):
		return fmt.Sprintf(">%.2f", *p.Max)
	}
	return fmt.Sprintf("%.2f", *p.Max)
}

// trialsPart lists the trials with their latencies and the thresholds that they missed.
func trialsPart(c *results.Capacity) page.Part {
	if len(c.Trials) < 2 {
		return page.Part{}
	}
	p := page.Part{
		Title: "Trials", KeepTogether: true, Columns: []string{"#msg/s", "verdict", "#load s", "#write ms", "#election s", "#restart s", "not passed"},
		Rest: "Write is the p99 of block writes. A trial stops at its first failure. Its verdict leaves out the warnings that no load changes.",
	}
	for _, t := range c.Trials {
		rate := formatCount(t.Rate)
		if t.Partial {
			rate += "*"
		}
		p.Rows = append(p.Rows, []string{
			rate, strings.ToUpper(t.Status.String()), formatCount(t.Seconds), formatP99(t.BlockWrite), formatMaxSeconds(t.Election), formatMaxSeconds(t.Restart), problemNames(t),
		})
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	if slices.ContainsFunc(c.Trials, func(t results.TrialResult) bool { return t.Partial }) {
		p.Rest += " * Only a fraction ran, and its demand was scaled up."
	}
	return p
}

// problemNames lists the metrics and rules that a trial did not pass.
func problemNames(t results.TrialResult) string {
	var names []string
	for _, f := range t.Problems {
		name := cmp.Or(f.Metric, uncapitalize(findingTitle(f)))
		if hadContention(f) {
			name += " (CPU contention)"
		}
		if !f.NoData {
			names = append(names, name)
		}
	}
	return strings.Join(unique(names), ", ")
}

// chartPart plots the latencies of the trials against their load. Of two at one load, it has the later.
func chartPart(c *results.Capacity, figures *chartSet) page.Part {
	lines := &referenceLines{Unit: measure.PerSecond}
	plot := chart{
		Kind: "load", Unit: measure.Seconds, Load: lines, Data: make([][]*float64, 1+len(trialSeries)),
		caption: "Trials by msg/s. The squares are their verdicts: green PASS, amber WARN, red FAIL", xLabel: "msg/s", formatX: formatCount,
	}
	for i, t := range c.Trials {
		if repeated := i+1 < len(c.Trials) && c.Trials[i+1].Rate == t.Rate; repeated || t.Partial {
			continue
		}
		plot.Data[0], lines.Verdicts = append(plot.Data[0], &t.Rate), append(lines.Verdicts, t.Status)
		for s, series := range trialSeries {
			var y *float64
			if x := series.of(t); x != nil {
				y = logAxisValue(*x)
			}
			plot.Data[1+s] = append(plot.Data[1+s], y)
		}
	}
	for _, series := range trialSeries {
		plot.Series = append(plot.Series, series.title)
	}
	if c.Recommended != nil {
		lines.Recommended, plot.marks = c.Recommended.Rate, append(plot.marks, legendMark{"recommended", "recommended load"})
	}
	if c.Limit != nil && !c.LimitAtLeast {
		lines.Limit, plot.marks = c.Limit.Rate, append(plot.marks, legendMark{"limit", "limit"})
	}
	if len(plot.Data[0]) < 2 {
		return page.Part{}
	}
	return page.Part{Title: "Latency by load", Figure: figures.add(plot)}
}

// syncPart compares the values of sync_interval.
func syncPart(r Report) page.Part {
	p := page.Part{
		Title: "Can I afford sync_interval: always?", KeepTogether: true,
		Columns: []string{"sync_interval", "workload", "#passed msg/s", "#write ms", "#ack ms", "power loss costs"},
	}
	for _, mode := range r.Verdict.Capacity.SyncModes {
		t, passed, interval, loss := mode.AtWorkload, "none", "always", "no acked message"
		if mode.Passing != nil {
			passed = formatCount(mode.Passing.Rate)
		}
		if mode.Interval > 0 {
			interval = profiles.Duration(mode.Interval * float64(time.Second)).String()
			loss = "last " + interval + " of acks"
		}
		verdict := strings.ToUpper(t.Status.String())
		p.Rows = append(p.Rows, []string{interval, verdict, passed, formatP99(t.BlockWrite), formatP99(t.PublishAck), loss})
		p.RowStatus = append(p.RowStatus, t.Status.String())
		if names := problemNames(t); names != "" {
			p.Rest += fmt.Sprintf("With %s, the workload did not pass: %s. ", interval, names)
		}
	}
	p.Rest += "Verdicts are as in the trials. Passed is the highest load that ran and passed, with streams and consumers in proportion; the other intervals had up to three short trials, so they may reach more, and one that passed more than a longer interval shows noise, not a gain. " +
		"Latencies are p99: block write under the workload, and publish ack of three real servers at a load that the CPUs allow."
	if r.Run.Profile.Workload.Replicated() {
		p.Rest += " Replicas protect against the loss unless a majority of the servers lose power together."
	}
	return p
}
