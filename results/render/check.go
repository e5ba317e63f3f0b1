package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Check is the report of a check.
type Check struct {
	Run     *results.Run
	Verdict evaluate.Verdict
}

// NewCheck evaluates run.
func NewCheck(run *results.Run) Check { return Check{run, evaluate.Run(run)} }

// File returns the result file.
func (r Check) File() results.File {
	return results.File{Check: r.Run, Verdict: &r.Verdict.Status, Rules: evaluate.Rules}
}

// Write implements Report for CheckFormats.
func (r Check) Write(w io.Writer, format string, o Options) error {
	switch format {
	case "text":
		return r.writeText(w, o)
	case "brief": // for a container's termination message
		return r.writeText(w, Options{Detail: Brief})
	case "log": // the text and then the encoded result file, which can be recovered from a container's log
		data, err := r.File().EncodeLog()
		if err = cmp.Or(err, r.writeText(w, o)); err == nil {
			_, err = w.Write(append([]byte("\n"), data...))
		}
		return err
	case "json":
		return writeFile(w, r.File())
	case "summary":
		return writeJSON(w, r.summary())
	case "junit":
		return r.writeJUnit(w, o)
	case "github":
		return r.writeAnnotations(w, o)
	}
	return writePage(w, format, o, func(figures *chartSet) page.Page {
		p := r.page(figures)
		if o.Histogram {
			p.Parts = append(p.Parts, r.histogramPart())
		}
		return p
	})
}

// page lays out the report with the verdict first.
func (r Check) page(figures *chartSet) page.Page {
	p := page.Page{Command: r.Run.Volume.Path, Status: r.Verdict.Status.String()}
	p.Lines.Add(statusLabel(r.Verdict.Status), r.describeVerdict()+" "+r.thresholdCounts())
	p.Lines.Add("Expect", r.describePromise())
	p.Lines.Add("Headroom", describeHeadroom(r.Verdict.Headroom))
	p.Lines.Add("Undecided", r.describeUndecided())
	p.Lines.Add("Baseline", r.describeBaseline())
	p.Lines = slices.Concat(p.Lines, r.explain().lines(), r.header())

	latency, servers, thresholds := r.latencyPart(), r.serversPart(), r.thresholdsPart()
	latency.Title, latency.Columns[0] = "Latency (ms)", "operation"
	charts := page.Part{Title: "Charts"}
	p.Lead, charts.Figure = r.figures(figures)
	thresholds.Title, thresholds.Columns[0] = "Capacity and failover", "metric"
	thresholds.Rest = strings.TrimSpace(thresholds.Rest + " Not tested: " + r.notTested())
	if r.Run.Cluster != nil {
		thresholds.Title = "Steady state"
		servers.Title, servers.Columns[0] = "Latency by leader (p50/max, ms)", "server"
	}
	p.Parts = slices.Concat(
		[]page.Part{latency, servers, charts, headroomPart(r.Verdict), thresholds, r.rulesPart()},
		r.baselineParts(), r.optionalParts(figures),
		[]page.Part{page.BulletList("Notes", r.allNotes()...)}, r.detailParts(""))
	return p
}

// optionalParts returns what only some runs have: the timeline of a soak, and a server's memory by factor.
func (r Check) optionalParts(figures *chartSet) []page.Part {
	parts := compositionParts(&r.Run.Recording, figures)
	if r.Run.Profile.Soak && len(r.Run.Rounds) > 0 {
		parts = append(parts, r.timelinePart())
	}
	return parts
}

// symbols mark the outcome in a table row.
var symbols = map[string]string{
	"passed": "✓", "warned": "!", "failed": "✗", "inconclusive": "?", "not measured": "-",
}

// rows returns the deciding finding of each row of the tables. Thresholds of steps that did not run have no row.
func (r Check) rows() []evaluate.Finding { return slices.DeleteFunc(r.Verdict.Deciding(), r.leftOut) }

// leftOut reports whether the step of a threshold was skipped, by the user or because the run had already failed.
func (r Check) leftOut(f evaluate.Finding) bool {
	afterFailure := r.Run.StoppedEarly && r.Verdict.Status == results.Fail
	return f.Outcome == evaluate.Skipped || f.Outcome == evaluate.NotMeasured && afterFailure
}

// operation is a row of the latency table.
type operation struct {
	title    string
	readings measure.Readings
	finding  *evaluate.Finding // nil without a threshold
}

// operations returns a row for each operation and stream group that was measured or has a threshold.
func (r Check) operations() (all []operation) {
	rows := r.rows()
	for _, d := range metrics.Definitions() {
		if !d.Metric.Is(metrics.Operation) {
			continue
		}
		readings := r.Run.Rounds.Readings(d.Metric)
		subjects := readings.Subjects()
		for _, f := range rows {
			if f.Metric() == d.Metric && !slices.Contains(subjects, f.Subject) {
				subjects = append(subjects, f.Subject)
			}
		}
		for _, subject := range subjects {
			op := operation{title: r.operationTitle(d.Metric, subject), readings: readings.Of(subject)}
			own := func(f evaluate.Finding) bool { return f.Metric() == d.Metric && f.Subject == subject }
			if i := slices.IndexFunc(rows, own); i >= 0 {
				op.finding = &rows[i]
			}
			all = append(all, op)
		}
	}
	return all
}

// operationTitle names an operation with its stream group. A star marks one that ran under the workload.
func (r Check) operationTitle(m metrics.Metric, subject string) string {
	switch step := r.Run.StepOf(m); {
	case step.Measures(metrics.Backlog), step.Measures(metrics.WriteFullStateSync):
		return withDetail(m.Title(), subject) + "*"
	case m == metrics.LastChecksum:
		subject = "encrypted"
	case step.Load != nil && subject == "" && r.reduced(step):
		subject = "reduced load"
	case step.Load != nil && len(step.Load.Streams) == 1:
		subject = cmp.Or(subject, fmt.Sprint("R", step.Load.Streams[0].Replicas))
	}
	return withDetail(m.Title(), subject)
}

// reduced reports whether the test cluster of a step ran less than the workload.
func (r Check) reduced(step results.Step) bool {
	w := r.Run.Workload
	return step.Load.Rate() < w.Rate() || step.Load.ConsumerCount() < w.ConsumerCount()
}

// latencyPart returns the latency table, in milliseconds.
func (r Check) latencyPart() page.Part {
	p := page.Part{
		Columns:      []string{"LATENCY (ms)", "#p50", "#p99", "#p99.9", "#max", "#samples", "threshold"},
		KeepTogether: true,
	}
	var lost []string
	for _, op := range r.operations() {
		if text := op.readings.Merged().DescribeLost(); text != "" {
			lost = append(lost, "in "+strings.TrimSuffix(op.title, "*")+", "+text)
		}
		symbol, status, threshold := " ", "", ""
		if f := op.finding; f != nil {
			t := f.Threshold
			symbol, status = symbols[outcomeLabel(f.Outcome)], f.Outcome.Status().String()
			if threshold = fmt.Sprintf("%s %s", t.Stat, formatThreshold(*t)); t.BaseUnit() == units.Seconds {
				threshold = fmt.Sprintf("%s %s %.9g", t.Stat, t.Op, t.Value*1e3)
			}
		}
		row := slices.Concat([]string{symbol + " " + op.title}, percentileCells(op.readings.Percentiles()))
		p.Rows, p.RowStatus = append(p.Rows, append(row, threshold)), append(p.RowStatus, status)
	}
	var footnotes []string
	if step := r.Run.StepOf(metrics.Backlog); len(r.Run.Rounds.OfStep(step.Name)) > 0 {
		load := "the workload"
		if step.Fraction > 0 && step.Fraction < 1 {
			load = fmt.Sprintf("%.2g%% of the workload", 100*step.Fraction)
		}
		footnotes = append(footnotes, "* Under "+load+".")
	}
	if step := r.Run.StepOf(metrics.PublishAck); step.Load != nil && len(r.Run.Rounds.OfStep(step.Name)) > 0 {
		footnotes = append(footnotes, fmt.Sprintf("Acks are from 3 test servers on this machine, at %s with %s.",
			formatRate(step.Load.Rate()), units.Plural(step.Load.ConsumerCount(), "consumer")))
	}
	if lost != nil {
		footnotes = append(footnotes, "Counted as the slowest (>): "+strings.Join(lost, "; ")+".")
	}
	boundsPercentile := func(t profiles.Threshold) bool {
		return t.Metric == metrics.PublishAck && t.Stat.Name != profiles.StatMax
	}
	if r.Run.Cluster != nil && !slices.ContainsFunc(r.Run.Thresholds, boundsPercentile) {
		footnotes = append(footnotes, "To test a latency objective, add it: --threshold 'publish_ack.p99<50ms'.")
	}
	if r.Verdict.Has(evaluate.RulePlatform) {
		p.Columns[len(p.Columns)-1] = ""
	}
	if n := r.Run.Concurrency; n > 1 {
		footnotes = append(footnotes, fmt.Sprintf("Concurrency of fsync, lastChecksum and WriteFullState: %d.", n))
	}
	p.Rest = strings.Join(footnotes, " ")
	return p
}

// thresholdsPart returns the thresholds that have no row in the latency table.
func (r Check) thresholdsPart() page.Part {
	p := resultTable("CAPACITY AND FAILOVER", r.thresholdRows())
	if r.Run.Cluster != nil {
		p.Columns[0] = "STEADY STATE"
	}
	var footnotes []string
	if rates := r.volumeRates(); rates != "" && len(p.Rows) > 0 {
		footnotes = append(footnotes, "The volume delivers "+rates+". A share is the demand divided by that.")
	}
	if reads := evaluate.RandomReadsOf(r.Run); reads != nil {
		if use := reads.Use(); use.Capacity.Metric == metrics.BlockLoad {
			footnotes = append(footnotes, "For random reads, one stream loads blocks at "+
				formatValue(use.Capacity.Value, units.BytesPerSecond)+".")
		}
		warmup := describeWarmup(reads.Warmup())
		if slices.ContainsFunc(r.rows(), func(f evaluate.Finding) bool { return f.Reason == evaluate.Saturated }) {
			warmup = "The wait during a warm-up is unknown, because requests queue even with a warm cache."
		}
		footnotes = append(footnotes, warmup)
	}
	if seconds := r.Run.Rounds.Readings(metrics.FullScan).Median(); seconds > 0 {
		stream := "the largest stream"
		if unknownSizes(r.Run.Workload) != nil {
			stream += " of known size"
		}
		footnotes = append(footnotes, fmt.Sprintf("A full scan of %s takes %s. A new filtered consumer or source "+
			"can block its publishes for that long; if you add those, use smaller streams.", stream, formatLongTime(seconds)))
	}
	p.Rest = strings.Join(unique(footnotes), " ")
	return p
}

// basis returns what sets a start-up time, or what a share leaves out. It returns "" for any other finding.
func (r Check) basis(f evaluate.Finding) string {
	switch s := evaluate.StartupOf(r.Run, f.Metric()); {
	case f.Metric() == metrics.ThroughputShare && r.Run.Workload.HasRandomReads():
		return "no random reads"
	case r.Run.StepOf(f.Metric()).Fraction > 0:
		return "reduced load"
	case s.Seconds == 0:
		return ""
	case s.CPUBound():
		return "CPU-bound"
	}
	return "disk-bound"
}

// volumeRates returns the capacity that was measured, such as "3,000 IOPS, 125 MB/s written, 125 MB/s read".
func (r Check) volumeRates() string {
	var rates []string
	var quota string
	for _, m := range []metrics.Metric{metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput} {
		c := evaluate.CapacityOf(&r.Run.Recording, m)
		text := formatValue(c.Value, m.Unit())
		switch {
		case len(c.Readings) == 0 || r.Run.HasIncident(results.Stalled):
			continue
		case m == metrics.WriteIOPS:
			text = formatCount(c.Value) + " IOPS"
		case m == metrics.WriteThroughput:
			text += " written"
		default:
			text += " read"
		}
		if c.AtLeast {
			text = "at least " + text
		}
		rates = append(rates, text)
		if c.AtLeast && r.Run.Host.UsableCPUs() < float64(r.Run.Host.CPUs) {
			quota = fmt.Sprintf("under a quota of %.3g CPUs", r.Run.Host.UsableCPUs())
		}
	}
	return withDetail(strings.Join(rates, ", "), quota)
}

// detailParts returns the reasons for each problem, all thresholds, and the measurements that the tables
// of the summary do not have. atLoad, which may be empty, ends the title of those.
func (r Check) detailParts(atLoad string) (parts []page.Part) {
	shown := map[[2]string]bool{} // a statistic that fails has also missed its warning threshold
	for _, f := range r.Verdict.Problems() {
		if f.Outcome != evaluate.NotMeasured && !shown[statisticOf(f)] {
			shown[statisticOf(f)] = f.Threshold != nil
			d := describe(r.Run, f)
			title := strings.ToUpper(outcomeLabel(f.Outcome)) + " " + d.title
			parts = append(parts, page.Part{Status: f.Outcome.Status().String(), Title: title, Lines: d.lines()})
		}
	}
	// Of any other latency, the summary has only the statistic that a threshold bounds.
	rows, others := r.rows(), measurementsPart("Other measurements"+atLoad)
	others.Rest += " The names are those of --threshold."
	addMeasurements(&others, r.Run.Rounds, func(m metrics.Metric) bool {
		hasValue := func(f evaluate.Finding) bool { return f.Metric() == m && f.Value != nil }
		if !m.Is(metrics.Histogram) {
			return slices.ContainsFunc(rows, hasValue)
		}
		return m.Is(metrics.Operation) || r.Run.Cluster != nil && slices.Contains(serverMetrics, m)
	})
	return folded(append(parts, r.allThresholdsPart(), others,
		page.BulletList("Not tested", caveats(r.Run)...),
		page.Part{Title: "Environment", Lines: environment(r.Run)})...)
}

// allThresholdsPart lists every threshold by its level.
func (r Check) allThresholdsPart() page.Part {
	byLevel := map[profiles.Level][]string{}
	for _, t := range r.Run.Thresholds {
		byLevel[t.Level] = append(byLevel[t.Level], strings.ReplaceAll(t.String(), " ", ""))
	}
	p := page.Part{Title: "Thresholds"}
	p.Lines.Add("fails unless", strings.Join(byLevel[profiles.LevelFail], ", "))
	p.Lines.Add("warns unless", strings.Join(byLevel[profiles.LevelWarn], ", "))
	return p
}
