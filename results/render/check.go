package render

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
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

// detailParts returns the reasons for each problem, all thresholds, and the measurements that the tables
// of the summary do not have. atLoad, which may be empty, ends the title of those.
func (r Check) detailParts(atLoad string) (parts []page.Part) {
	shown := map[[2]string]bool{} // a statistic that fails has also missed its warning threshold
	for _, f := range r.Verdict.Problems() {
		if f.Outcome != evaluate.NotMeasured && !shown[statisticKey(f)] {
			shown[statisticKey(f)] = f.Threshold != nil
			d := describe(r.Run, f)
			title := strings.ToUpper(outcomeLabel(f.Outcome)) + " " + d.title
			parts = append(parts, page.Part{Status: f.Outcome.Status().String(), Title: title, Lines: d.lines()})
		}
	}
	// Of any other latency, the summary has only the statistic that a threshold bounds.
	rows, others := r.rowFindings(), measurementsPart("Other measurements"+atLoad)
	others.Rest += " The names are those of --threshold."
	addMeasurements(&others, r.Run.Rounds, func(m metrics.Metric) bool {
		hasValue := func(f evaluate.Finding) bool { return f.Metric() == m && f.Value != nil }
		if !m.Is(metrics.Histogram) {
			return slices.ContainsFunc(rows, hasValue)
		}
		return m.Is(metrics.Operation) || r.Run.Cluster != nil && slices.Contains(serverMetrics, m)
	})
	return folded(append(parts, r.allThresholdsPart(), others,
		page.BulletList("Not tested", volumeCaveats(r.Run)...),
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
