package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"storebench/internal/page"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Plan is the report of a plan. Its verdict is that of the check, unless the trials went wrong.
type Plan struct {
	Check
	plan     *results.Plan
	Capacity *capacity.Capacity
}

// NewPlan evaluates the check and the trials of plan.
func NewPlan(plan *results.Plan) Plan {
	verdict, c := capacity.OfPlan(plan)
	return Plan{Check{&plan.Check, verdict}, plan, c}
}

// File returns the result file.
func (r Plan) File() results.File {
	return results.File{Plan: r.plan, Verdict: &r.Verdict.Status, Rules: evaluate.Rules}
}

// Write implements Report for PlanFormats.
func (r Plan) Write(w io.Writer, format string, o Options) error {
	switch format {
	case "json":
		return writeFile(w, r.File())
	case "summary":
		s := r.summary()
		s.Capacity, s.Notes = r.Capacity, append(s.Notes, r.plan.Notes...)
		s.Duration = r.plan.Ended.Sub(r.Run.Started).Round(time.Millisecond).Seconds()
		return writeJSON(w, s)
	case "junit", "github":
		return r.Check.Write(w, format, o)
	}
	brief := format == "text" && o.Detail == Brief
	return writePage(w, format, o, func(figures *chartSet) page.Page { return r.page(figures, brief) })
}

// page lays out a capacity report. The parts that are not folded print on two pages.
func (r Plan) page(figures *chartSet, brief bool) page.Page {
	v, why := r.Verdict, r.explain()
	why.Also = "" // problemsPart has them
	p := page.Page{Command: r.Run.Volume.Path, Status: v.Status.String()}
	p.Lines.Add("Capacity", r.describeCapacity())
	p.Lines.Add("Date", r.Run.Started.UTC().Format(time.DateOnly))
	p.Lines = append(p.Lines, r.header()...)
	p.Lines.Add("Verdict", statusLabel(v.Status)+": "+r.describeVerdict())
	p.Lines, p.Parts = append(p.Lines, why.lines()...), []page.Part{r.problemsPart()}
	if brief {
		return p
	}
	latency, thresholds := r.latencyPart(), r.thresholdsPart()
	latency.Title, latency.Columns[0] = "Latency of the workload as given (ms)", "operation"
	thresholds.Title, thresholds.Columns[0] = "Capacity and failover of the workload as given", "metric"
	p.Parts = slices.Concat(p.Parts, []page.Part{
		r.limitsPart(), chartPart(r.Capacity, figures), r.trialsPart(), r.syncPart(), headroomPart(v, true),
		{Title: "Settings for nats.conf", Code: r.natsConf()}, page.BulletList("Notes", r.notes()...),
	}, folded(latency, thresholds), folded(r.optionalParts(figures)...), r.detailParts())
	return p
}

// notes returns the caveats of the check, of the search, and of the trial of the recommended load.
func (r Plan) notes() []string {
	var confirming []string
	for _, t := range r.plan.Trials {
		if t.Purpose == results.Confirming {
			confirming = stepNotes(&t.Run.Recording, func(step string) string { return step })
		}
	}
	return unique(slices.Concat(r.allNotes(), r.plan.Notes, confirming, []string{
		"not tested: " + strings.TrimSuffix(r.notTested(), "."),
		"for volumes to order, run `storebench plan --requirements` with the same workload flags",
	}))
}

// natsConf returns the settings that the plan's limits assume, or "" if it recommends no load.
func (r Plan) natsConf() string {
	c, w := r.Capacity, r.Run.Workload
	if c.Recommended == nil {
		return ""
	}
	block := "jetstream {\n"
	add := func(comment, format string, value any) {
		block += "    # " + comment + "\n    " + fmt.Sprintf(format, value) + "\n"
	}
	sync := "On power loss, a server can lose the writes of this interval."
	if w.Server.SyncAlways() {
		if sync = "Every ack waits for an fsync."; slices.ContainsFunc(w.Streams, workload.StreamGroup.Async) {
			sync = "Streams with persist_mode async ignore this, and can lose acknowledged messages."
		}
	}
	add(sync, "sync_interval: %q", w.Server.SyncInterval)
	if !w.Server.FixedSemaphore {
		add("As measured. Requires nats-server 2.12.14, 2.14.4 or later.", "max_concurrent_io: %d", w.Server.Semaphore)
	}
	// A limit below the stored bytes would make the server reject messages.
	limit := min(int64(c.MaxStored), r.Run.Volume.AvailableBytes-r.plan.Reserve) >> 20
	if limit > c.Recommended.Stored>>20 {
		add("For a new store: the most stored data that passes.", "max_file_store: %dMiB", limit)
	}
	return block + "}"
}

// describeCapacity states the recommended load, the limit and the bottleneck.
func (r Plan) describeCapacity() string {
	c := r.Capacity
	var recommended string
	switch {
	case c.Blocker != nil:
		recommended = "No load is recommended: " + withPeriod(uncapitalize(describe(r.Run, *c.Blocker).withValue()))
	case c.Recommended == nil:
		recommended = "No load is recommended, because no full-length trial confirmed one."
	default:
		recommended = "Recommended load: " + describeLoad(r.Run.Workload, *c.Recommended) + "."
	}
	_, first := capacity.Bracket(c.Trials, results.Warn)
	if first != nil && first.Status == results.Warn && len(first.Problems) > 0 {
		recommended += fmt.Sprintf(" First warning: %s at %s.",
			r.problemName(first.Problems[0]), formatRate(first.Rate))
	}
	return strings.TrimSpace(recommended + " " + r.describeLimit())
}

// problemName returns the display name of a resource, or else of what a finding of a trial is about.
func (r Plan) problemName(f evaluate.Finding) string {
	if name := resourceNames[f.Metric()]; name != "" {
		return withDetail(name, f.Subject)
	}
	return uncapitalize(describe(r.Run, f).title)
}

// describeLoad returns a text such as "800 msg/s with 3 streams and 34 consumers". The rate alone would
// mislead, since the streams and the rest of w have grown with it.
func describeLoad(w workload.Workload, l capacity.Load) string {
	parts := []string{measure.Plural(l.Streams, "stream"), measure.Plural(l.Consumers, "consumer")}
	if len(w.Streams) == 1 && w.Streams[0].Config.Kind() == workload.KindKV {
		parts = []string{measure.Plural(l.Streams, "bucket"), measure.Plural(l.Consumers, "watcher")}
	}
	if l.Stored > 0 {
		parts = append(parts, formatCount(float64(l.Stored)/(1<<30))+" GiB stored")
	}
	return formatRate(l.Rate) + " with " + page.JoinNames(parts)
}

// describeLimit states the limit and the bottleneck, or returns "" if no trial was conclusive.
func (r Plan) describeLimit() string {
	c := r.Capacity
	switch {
	case c.Limit == nil:
		return ""
	case !c.LimitAtLeast && belowLimit(c) == nil:
		return fmt.Sprintf("Limit: at most %s, the lowest load that ran. Bottleneck: %s.",
			formatRate(c.Limit.Rate), r.bottleneckName())
	case !c.LimitAtLeast:
		return fmt.Sprintf("Limit: %s, which failed. Bottleneck there: %s.",
			formatRate(c.Limit.Rate), r.bottleneckName())
	}
	why, top := "no higher load gave a verdict", c.Trials[len(c.Trials)-1]
	if name := limitNames[r.plan.MachineLimit]; name != "" {
		why = name + " allowed no higher load"
	} else if top.Factor > c.Limit.Factor && slices.ContainsFunc(top.Problems, hadContention) {
		why = "CPU contention made higher loads inconclusive"
	}
	text := fmt.Sprintf("Limit: at least %s; %s.", formatRate(c.Limit.Rate), why)
	if c.ExtrapolatedLimit > c.Limit.Rate {
		text += fmt.Sprintf(" Extrapolated, the bottleneck is %s, at %s.",
			r.bottleneckName(), formatRate(c.ExtrapolatedLimit))
	}
	return text
}

func hadContention(f evaluate.Finding) bool { return f.Reason == evaluate.CPUContention }

// belowLimit returns the highest trial below the limit that did not fail, or nil.
func belowLimit(c *capacity.Capacity) *capacity.Trial {
	below, _ := capacity.Bracket(c.Trials, results.Fail)
	return below
}

// bottleneckName returns the display name of the bottleneck, which need not be a resource.
func (r Plan) bottleneckName() string {
	if name := resourceNames[r.Capacity.Bottleneck]; name != "" {
		return name
	}
	_, failed := capacity.Bracket(r.Capacity.Trials, results.Fail)
	return r.problemName(failed.Problems[0])
}

// problemsPart lists every threshold and rule that the workload did not pass.
func (r Plan) problemsPart() page.Part {
	p := page.Part{Title: "Warnings and failures"}
	for _, f := range firstOfEach(append(r.Verdict.Problems(), r.Verdict.With(evaluate.Contended)...), statisticOf) {
		label := outcomeLabel(f.Outcome)
		if hadContention(f) {
			label += " due to CPU contention"
		}
		p.Lines.Add("", describe(r.Run, f).withValue()+": "+label)
	}
	return p
}

// limitsPart gives the size of the workload, the recommended load and the limit in each dimension.
func (r Plan) limitsPart() page.Part {
	c, w := r.Capacity, r.Run.Workload
	if c.Limit == nil {
		return page.Part{}
	}
	p := page.Part{
		Title:        "Loads",
		Columns:      []string{"load", "#factor", "#msg/s", "#streams", "#consumers", "#Raft groups"},
		KeepTogether: true,
	}
	if w.Stored() > 0 {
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
		load *capacity.Load
	}{
		{"workload", new(capacity.NewLoad(w, 1))},
		{"recommended", c.Recommended},
		{"highest passing", c.Passing},
		{limit, c.Limit},
	} {
		if l := row.load; l != nil {
			cells := []string{
				row.name, formatFactor(l.Factor), formatCount(l.Rate),
				measure.Comma(int64(l.Streams)), measure.Comma(int64(l.Consumers)),
				measure.Comma(int64(l.RaftGroups)), formatCount(float64(l.Stored) / (1 << 30)),
			}
			p.Rows = append(p.Rows, cells[:len(p.Columns)])
		}
	}
	p.Rest = fmt.Sprintf("The whole workload grows in proportion. "+
		"Each load ran on one server's stores and Raft logs, with an election storm and a restart. "+
		"The recommended load keeps a reserve of at least %.0f%% below the highest passing one.",
		100*capacity.Reserve)
	if !c.LimitAtLeast {
		p.Rest += " The limit is the lowest load that failed."
	}
	if r.plan.RecoverySpeed > 0 {
		p.Rest += fmt.Sprintf(" Extrapolated from a crash recovery at %s, "+
			"up to %s GiB of stored data pass, limited by %s.",
			formatValue(r.plan.RecoverySpeed, measure.BytesPerSecond),
			formatCount(c.MaxStored/(1<<30)), resourceNames[c.MaxStoredBy])
	}
	return p
}

// trialSeries are the lines of the chart of the trials.
var trialSeries = []struct {
	title string
	of    func(capacity.Trial) *float64
}{
	{"block write p99", func(t capacity.Trial) *float64 { return t.BlockWrite.P99 }},
	{"election, max", func(t capacity.Trial) *float64 { return t.Election.Max }},
	{"server restart", func(t capacity.Trial) *float64 { return t.Restart.Max }},
}

// formatP99 formats the p99 of p in milliseconds, without the unit.
func formatP99(p measure.Percentiles) string { return percentileCells(p)[1] }

// formatMaxSeconds formats the maximum of p in seconds, without the unit.
func formatMaxSeconds(p measure.Percentiles) string {
	switch {
	case p.Max == nil:
		return missing
	case p.LowerBound(1):
		return fmt.Sprintf(">%.2f", *p.Max)
	}
	return fmt.Sprintf("%.2f", *p.Max)
}

// trialsPart lists the trials with their latencies and the thresholds that they missed.
func (r Plan) trialsPart() page.Part {
	c := r.Capacity
	if len(c.Trials) < 2 {
		return page.Part{}
	}
	p := page.Part{
		Title: "Trials", KeepTogether: true,
		Columns: []string{"#msg/s", "verdict", "#load s", "#write ms", "#election s", "#restart s", "not passed"},
		Rest: "Write is the p99 of block writes. A trial stops at its first failure. " +
			"Its verdict leaves out the warnings that no load changes.",
	}
	for _, t := range c.Trials {
		rate := formatCount(t.Rate)
		if t.Partial {
			rate += "*"
		}
		p.Rows = append(p.Rows, []string{
			rate, strings.ToUpper(t.Status.String()), formatCount(t.Seconds), formatP99(t.BlockWrite),
			formatMaxSeconds(t.Election), formatMaxSeconds(t.Restart), problemNames(t),
		})
		p.RowStatus = append(p.RowStatus, t.Status.String())
	}
	if slices.ContainsFunc(c.Trials, func(t capacity.Trial) bool { return t.Partial }) {
		p.Rest += " * Only a fraction ran, and its demand was scaled up."
	}
	return p
}

// problemNames lists the metrics and rules that a trial did not pass.
func problemNames(t capacity.Trial) string {
	var names []string
	for _, f := range t.Problems {
		name := withDetail(cmp.Or(string(f.Metric()), f.ID()), f.Subject)
		if hadContention(f) {
			name += " (CPU contention)"
		}
		if f.Outcome != evaluate.NotMeasured {
			names = append(names, name)
		}
	}
	return strings.Join(unique(names), ", ")
}

// chartPart plots the latencies of the trials against their load. Of two at one load, it has the later.
func chartPart(c *capacity.Capacity, figures *chartSet) page.Part {
	lines := &referenceLines{Unit: measure.PerSecond}
	plot := chart{
		Kind: "load", Unit: measure.Seconds, Load: lines, Data: make([][]*float64, 1+len(trialSeries)),
		caption: "Trials by msg/s. The squares are their verdicts: green PASS, amber WARN, red FAIL",
		xLabel:  "msg/s", formatX: formatCount,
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
		lines.Recommended = c.Recommended.Rate
		plot.marks = append(plot.marks, legendMark{"recommended", "recommended load"})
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
func (r Plan) syncPart() page.Part {
	p := page.Part{
		Title: "Can I afford sync_interval: always?", KeepTogether: true,
		Columns: []string{"sync_interval", "workload", "#passed msg/s", "#write ms", "#ack ms", "power loss costs"},
	}
	for _, mode := range r.Capacity.SyncModes {
		t, passed, interval, loss := mode.AtWorkload, "none", mode.Interval.String(), "no acked message"
		if mode.Passing != nil {
			passed = formatCount(mode.Passing.Rate)
		}
		if mode.Interval != workload.SyncAlways {
			loss = "last " + interval + " of acks"
		}
		verdict := strings.ToUpper(t.Status.String())
		p.Rows = append(p.Rows, []string{
			interval, verdict, passed, formatP99(t.BlockWrite), formatP99(t.PublishAck), loss,
		})
		p.RowStatus = append(p.RowStatus, t.Status.String())
		if names := problemNames(t); names != "" {
			p.Rest += fmt.Sprintf("With %s, the workload did not pass: %s. ", interval, names)
		}
	}
	p.Rest += "Verdicts are as in the trials. Passed is the highest load that ran and passed, " +
		"with streams and consumers in proportion; the other intervals had up to three short trials, " +
		"so they may reach more, and one that passed more than a longer interval shows noise, not a gain. " +
		"Latencies are p99: block write under the workload, " +
		"and publish ack of three real servers at a load that the CPUs allow."
	if r.Run.Workload.Replicated() {
		p.Rest += " Replicas protect against the loss unless a majority of the servers lose power together."
	}
	return p
}
