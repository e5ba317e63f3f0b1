// Package planreport builds the reports of plan: on trials, and on the prediction for a load that has not run.
package planreport

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// planBuilder builds the report of a plan: a check of the workload as given, and a search for the highest load. Each
// trial of the search runs the workload at another rate. The verdict is that of the check, plus any problem of the
// search itself, such as an incident in a trial.
type planBuilder struct {
	checkreport.Builder
	plan     *results.Plan
	Capacity *capacity.LoadLimits
	forecast *capacity.Forecast // nil without growth
}

// Of evaluates the check and the trials of a plan.
func Of(plan *results.Plan) report.Report {
	verdict, limits := capacity.OfPlan(plan)
	check := checkreport.BuilderOf(&plan.Check, verdict)
	r := planBuilder{check, plan, limits, capacity.ForecastOfPlan(plan, verdict, limits)}
	p := r.Page()
	p.Title = "Capacity report"
	p.More = "For the check at your load, add -v."
	if r.InterruptedWithoutFault() {
		p.Parts = page.Fold(r.parts()...)
	} else {
		r.addAnswer(&p)
		p.Figures = r.loadFigures()
		p.Parts = r.parts()
	}

	summary := r.Summary()
	summary.Headroom = nil // the trials replace it
	summary.Capacity = limits
	summary.Forecast = r.forecast
	summary.Notes = checkreport.WithAssumptions(r.assumedAtRecommended(), append(summary.Notes, plan.Notes...))
	summary.Duration = plan.Ended.Sub(plan.Check.Started).Round(time.Millisecond).Seconds()
	isInterruption := func(f evaluate.Finding) bool { return f.IsIncident(results.Interrupted) }
	return report.Report{
		Page:        p,
		File:        &results.File{Plan: plan, Verdict: &verdict.Status, Rules: evaluate.Rules},
		Summary:     summary,
		Records:     r.records(),
		Metrics:     r.Metrics("plan", summary),
		Interrupted: slices.ContainsFunc(verdict.Findings, isInterruption),
	}.WithServer(report.NATSServerOf(r.Run))
}

// addAnswer adds the capacity to the answer of the check. The recommended load replaces the headline of a pass.
func (r planBuilder) addAnswer(p *page.Page) {
	c := r.Capacity
	var lines page.Lines
	if r.Verdict.Status == results.Pass && c.Recommended != nil {
		p.Status = ""
		p.Answer[0] = page.Line{Name: prose.FormatRate(c.Recommended.Rate), Value: r.describeMultiple(c.Recommended.Factor)}
	} else {
		lines.Add("Capacity", prose.Sentences(r.describeCapacity(), r.describeFixedWarnings()))
		p.Brief = slices.Concat(r.WorstProblem().BriefOthers(), lines, r.Caveats())
	}
	above := r.trialAboveRecommended()
	sustainsYourLoad := c.Recommended != nil && c.Recommended.Factor >= 1
	var limit, toGrow page.Lines
	if sustainsYourLoad && above != nil && above.Bottleneck != nil {
		bottleneck := checkreport.Describer(above.Run, evaluate.Verdict{Findings: above.Findings}).Describe(*above.Bottleneck)
		limit.Add("Limited by", prose.Sentences(bottleneck.Cause, "That was at "+prose.FormatRate(above.Rate), r.describeLimit(above)))
		toGrow.Add("To grow", "For "+prose.FormatRate(above.Rate)+", "+prose.Uncapitalize(bottleneck.Fix))
	} else if r.limitedByMachine() {
		limit.Add("Limited by", r.describeMachineLimit())
	}
	limit = slices.Concat(r.lifetime(), limit)
	lines = slices.Concat(lines, limit, toGrow)
	lines.Add("Margin", r.describeMargin())
	assumed := prose.SentenceLines("Assumes", r.assumedAtRecommended())
	lines = append(lines, assumed...)
	p.Brief = append(p.Brief, assumed...)
	lines.Add("Lost server", checkreport.DescribeServerLoss(r.ServerLoss()))
	if r.Verdict.Status == results.Pass { // the check has only caveats, which come last
		p.Answer = slices.Insert(p.Answer, 1, lines...)
		p.Brief = slices.Concat(limit, p.Brief)
	} else {
		p.Answer = append(p.Answer, lines...)
	}
}

// assumedAtRecommended returns what the recommended load assumes of the backend, unless the check already does.
func (r planBuilder) assumedAtRecommended() []string {
	recommended := r.Capacity.Recommended
	if recommended == nil || r.Verdict.AssumesSeparateBackends() {
		return nil
	}
	for _, t := range r.Capacity.Trials {
		if t.Factor == recommended.Factor && t.AssumesSeparateBackends() {
			return []string{checkreport.SeparateBackendsAssumption(t.Run)}
		}
	}
	return nil
}

// lifetime returns a line on when the verdict gets worse, or nothing for a constant load.
func (r planBuilder) lifetime() (lines page.Lines) {
	if r.forecast == nil {
		return nil
	}
	lines.Add("Growth", "At "+describeGrowthRate(r.forecast.Growth)+", "+prose.Uncapitalize(describeForecast(r.forecast)))
	return lines
}

// describeLimit states the highest load that did not fail, or returns "" unless that is above the first load that did
// not pass.
func (r planBuilder) describeLimit(firstNotPassed *capacity.Trial) string {
	c := r.Capacity
	if c.Limit == nil || c.Limit.Rate <= firstNotPassed.Rate {
		return ""
	}
	return "Up to " + prose.FormatRate(c.Limit.Rate) + ", no trial failed"
}

// describeMultiple returns the headline for a recommended load that is some factor of the user's.
func (r planBuilder) describeMultiple(factor float64) string {
	load := "your load"
	if factor != 1 {
		load = prose.FormatCount(units.RoundSignificant(factor, 3)) + " times " + load
	}
	switch {
	case r.Capacity.RecommendedAtLeast:
		return "This volume can sustain at least " + load + "."
	case factor == 1:
		return "This volume can sustain your load, but no more is recommended."
	}
	return "This volume can sustain " + load + "."
}

// describeCapacity states the recommended load, or why there is none.
func (r planBuilder) describeCapacity() string {
	c := r.Capacity
	const none = "No load is recommended, because "
	switch {
	case c.Blocker != nil:
		return none + "a lower rate does not solve the problem with " + prose.FindingTitle(*c.Blocker) + "."
	case c.Contradiction != nil:
		return fmt.Sprintf(none+"%s did worse than %s. Run the plan again while nothing else uses the machine or the volume.",
			prose.FormatRate(c.Contradiction[0].Rate), prose.FormatRate(c.Contradiction[1].Rate))
	case r.Run.HasIncident(results.Interrupted):
		return none + "the run was interrupted."
	case r.Verdict.Missing.InEveryRun():
		return none + "every trial would lack the same evidence."
	case c.Recommended == nil && r.plan.Unfinished:
		return none + "the search ended early" + prose.WithPrefix(": ", strings.Join(r.plan.Notes, "; ")) + "."
	case c.Recommended == nil:
		return none + "none passed with a margin, down to " + prose.FormatRate(c.Trials[0].Rate) + "."
	case c.RecommendedAtLeast && r.plan.Unfinished:
		return "The search ended early. So far, it has shown that this volume can sustain " + prose.FormatRate(c.Recommended.Rate) + "."
	case c.RecommendedAtLeast:
		return "This volume can sustain at least " + prose.FormatRate(c.Recommended.Rate) + ", with the same streams and consumers."
	}
	return "The recommended load is " + prose.FormatRate(c.Recommended.Rate) + ", with the same streams and consumers."
}

// describeMargin explains why a higher load that passed is not recommended, or returns "" if there is none.
func (r planBuilder) describeMargin() string {
	passed := r.passedAboveRecommended()
	if passed == nil {
		return ""
	}
	if r.Capacity.RecommendedAtLeast {
		return prose.FormatRate(passed.Rate) + " also passed a short trial, but the limit may be just above it."
	}
	return prose.FormatRate(passed.Rate) + " also passed a short trial, but is too close to the limit to pass every time."
}

// describeFixedWarnings names the warnings that did not limit the load, or returns "" if there are none.
func (r planBuilder) describeFixedWarnings() string {
	var titles []string
	for _, f := range r.Capacity.FixedWarnings {
		titles = append(titles, prose.FindingTitle(f))
	}
	if titles == nil {
		return ""
	}
	return "No lower rate removes the warning about " + page.JoinNames(prose.Unique(titles)) + ", so the trials leave it out."
}

// describeMachineLimit states how a resource of the test machine ended the search.
func (r planBuilder) describeMachineLimit() string {
	text := "The volume may sustain more, but " + r.Capacity.MachineLimit.Title() + " did not allow a higher load."
	if estimate := r.Capacity.Estimate; estimate > 0 {
		text += " The sizing model estimates " + prose.FormatRate(estimate) + "."
	}
	return text
}

// loadFigures returns the user's load, the recommended one, and those of the first warning and the first failure.
func (r planBuilder) loadFigures() []page.Figure {
	figure := func(name string, rate float64, note string, status results.Status) page.Figure {
		return page.Figure{Name: name, Value: prose.FormatCount(rate), Note: "msg/s" + note, Status: status.String()}
	}
	verdict := r.Verdict.Status
	figures := []page.Figure{figure("Your load", r.Run.Workload.Whole().Rate(), ": "+prose.StatusLabel(verdict), verdict)}
	if recommended := r.Capacity.Recommended; recommended != nil {
		note := ""
		if r.Capacity.RecommendedAtLeast {
			note = " or more"
		} else if r.passedAboveRecommended() != nil {
			note = ", with a safety margin"
		}
		figures = append(figures, figure("Recommended", recommended.Rate, note, results.Pass))
	}
	trials := capacity.Standing(r.Capacity.Trials)
	addFirst := func(name string, status results.Status) {
		if i := slices.IndexFunc(trials, func(t capacity.Trial) bool { return t.Status == status }); i >= 0 {
			figures = append(figures, figure(name, trials[i].Rate, "", status))
		}
	}
	addFirst("First warning", results.Warn)
	addFirst("First failure", results.Fail)
	return figures
}

// parts returns the trials with their chart, and then the check at the user's load. That is a detail, unless there
// was no search.
func (r planBuilder) parts() []page.Part {
	if len(r.Capacity.Trials) < 2 {
		search := []page.Part{r.syncPart(), page.BulletList("Notes on the search", r.plan.Notes...)}
		return slices.Concat(r.SummaryParts(), growthParts(r.forecast, "volume"), search, r.DetailParts())
	}
	situations := r.SituationsPart(r.ProblemRows())
	situations.Title += " at your load"
	situations.Columns[0] = "At your load" // in its abridged copy too
	search := []page.Part{
		{Charts: plot.ChartsOf(r.limitChart())}, r.trialsPart(), r.syncPart(),
		situations,
		page.BulletList("Notes", append(r.MainNotes(), r.plan.Notes...)...),
	}
	latencies := r.LatencyPart()
	latencies.Title += " at your load"
	latencies.Charts = r.MainCharts()
	return slices.Concat(growthParts(r.forecast, "volume"), search, page.Fold(latencies), r.DetailParts())
}

// trialDuration formats the time for which each trial ran its workload. The plan must have a trial.
func (r planBuilder) trialDuration() string {
	var seconds []float64
	for _, t := range r.plan.Trials {
		seconds = append(seconds, t.Run.WorkloadStep().Seconds)
	}
	shortest, longest := prose.FormatCount(slices.Min(seconds)), prose.FormatCount(slices.Max(seconds))
	if shortest == longest {
		return shortest + " s"
	}
	return shortest + " to " + longest + " s"
}

// limitedByMachine reports whether the test machine ran out of a resource before the volume failed.
func (r planBuilder) limitedByMachine() bool { return r.Capacity.MachineLimit != "" }

// passedAboveRecommended returns the highest trial that passed, or nil unless the safety margin keeps the recommended
// load below it.
func (r planBuilder) passedAboveRecommended() *capacity.Trial {
	passed, _ := capacity.Bracket(r.Capacity.Trials, results.Warn)
	if r.Capacity.Recommended == nil || passed.Factor == r.Capacity.Recommended.Factor {
		return nil
	}
	return passed
}

// trialAboveRecommended returns the trial with the lowest load that did not pass, or nil.
func (r planBuilder) trialAboveRecommended() *capacity.Trial {
	_, above := capacity.Bracket(r.Capacity.Trials, results.Warn)
	return above
}
