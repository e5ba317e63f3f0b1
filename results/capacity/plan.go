// Package capacity derives how much load a volume sustains and what a workload requires: the
// search of a plan, benchmark matrices, extrapolation and requirements.
package capacity

import (
	"fmt"
	"math"
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Trials are the values that one step was tried at. What is undecided was not carried; a larger
// or smaller value at which the user ended the run says nothing.
func (s Search) Trials(of string) []Trial {
	var all []Trial
	for _, p := range s.Points {
		if p.BaseStep != of {
			continue
		}
		finding := s.Evaluate(s.Run, p.Step, measure.Final)
		if finding.Name == results.RuleInterrupted && p.Step != of {
			continue
		}
		all = append(all, Trial{Load: p.Value, Sustained: p.SkipReason == "" && finding.Status == results.Pass, Refused: p.SkipReason != ""})
	}
	return all
}

// proportionalCapacity is what a step carries that is judged by such a limit, which takes no more than one value; 0 for others.
func (s Search) proportionalCapacity(of string) float64 {
	finding := s.Evaluate(s.Run, of, measure.Final)
	if finding.Threshold == nil || finding.Observed == nil || !s.Scales(*finding.Threshold) {
		return 0
	}
	x := rounded(s.Required * *finding.Observed / finding.Threshold.Bound)
	if finding.Status != results.Pass && x >= s.Required { // what is undecided is not carried
		return math.Floor(s.Required / tolerance)
	}
	return x
}

// Edge is what a step carries.
func (s Search) Edge(of string) Edge {
	if x := s.proportionalCapacity(of); x > 0 {
		return Edge{Sustained: x, Failed: x}
	}
	return EdgeOf(s.Trials(of))
}

// Next is what to try with a step: see NextLoad.
func (s Search) Next(of string, most float64) (load float64, more bool) {
	if s.proportionalCapacity(of) > 0 {
		return 0, false
	}
	return NextLoad(s.Trials(of), most)
}

// edge is what all steps carry, and the point where the first of them did not.
func (s Search) edge() (Edge, results.Point) {
	whole, first := Edge{Sustained: math.Inf(1), Failed: math.Inf(1)}, results.Point{}
	for i, p := range s.Points {
		if slices.ContainsFunc(s.Points[:i], func(earlier results.Point) bool { return earlier.BaseStep == p.BaseStep }) {
			continue
		}
		e := s.Edge(p.BaseStep)
		whole.Sustained = min(whole.Sustained, e.Sustained)
		if e.Failed < whole.Failed {
			whole.Failed, first = e.Failed, p
			if i := slices.IndexFunc(s.Points, func(q results.Point) bool { return q.BaseStep == p.BaseStep && q.Value == e.Failed }); i >= 0 {
				first = s.Points[i]
			}
		}
	}
	return whole, first
}

// Findings hold what a volume carries against what the profile asks, for each dimension.
func Findings(run *results.Run, evaluate StepEvaluator) []results.Finding {
	var all []results.Finding
	for _, d := range run.Plan.Dimensions {
		all = append(all, Search{d, run, evaluate}.finding())
	}
	return all
}

func (s Search) finding() results.Finding {
	limit, err := profiles.ParseThreshold(fmt.Sprintf("%s.%s value >= %s", results.PlanProbe, s.Name, s.FormatThreshold(s.Required)))
	limit.Labels, limit.Level = s.With, profiles.LevelFail
	limit.Text = limit.String()
	f := results.Finding{Name: limit.Text, Title: s.FullTitle(), Topic: "capacity", Threshold: &limit, Unit: s.Unit}
	if err != nil || len(s.Points) == 0 {
		f.NoData, f.Reasons = true, []string{"no data: nothing was tried"}
		return f
	}
	edge, first := s.edge()
	f.Status, f.High = results.Pass, results.Finite(edge.Failed)
	if edge.Sustained > 0 {
		f.Observed, f.Low = results.Finite(edge.Sustained), results.Finite(edge.Sustained)
		f.Headroom = results.Headroom(&limit, f.Observed, f.AtLeast)
	}
	switch {
	case s.Extrapolate && (math.IsInf(edge.Failed, 1) || first.SkipReason != ""):
		s.extrapolateCapacity(&f, edge.Sustained)
	case math.IsInf(edge.Failed, 1):
		setReason(&f, "no limit broke before the time was over: it may carry more")
	case first.SkipReason != "":
		f.High = nil
		setReason(&f, "no limit broke up to here, and more cannot be tried: %s", first.SkipReason)
	default:
		s.explainBottleneck(&f, edge, s.Evaluate(s.Run, first.Step, measure.Final))
	}
	if edge.Sustained < s.Required && !s.Extrapolate {
		s.statusAtRequired(&f)
	}
	return f
}

// statusAtRequired takes the status from the steps that did not carry what is asked: a smaller value says nothing of that.
func (s Search) statusAtRequired(f *results.Finding) {
	f.Status = results.Inconclusive
	for _, p := range s.Points {
		if p.Value == s.Required && s.Edge(p.BaseStep).Sustained < s.Required && s.Evaluate(s.Run, p.Step, measure.Final).Status == results.Fail {
			f.Status, f.Undecided = results.Fail, false
		}
	}
}

// explainBottleneck tells what ended the search: the limit that was not met first, and why.
func (s Search) explainBottleneck(f *results.Finding, edge Edge, by results.Finding) {
	if edge.Sustained < s.Required {
		f.Status, f.Undecided, f.NoData = by.Status, by.Undecided, by.NoData
	}
	f.Step, f.Cause, f.Fix, f.Log, f.Impact = by.Step, by.Cause, by.Fix, by.Log, by.Impact
	at, what := s.Format(edge.Failed), by.Title
	grows := by.Threshold != nil && by.Observed != nil && s.Scales(*by.Threshold)
	if grows {
		what += ": this volume has " + measure.FormatValue(*by.Observed, by.Unit)
	} else if by.Threshold != nil && by.Observed != nil {
		over := ""
		if by.AtLeast {
			over = "over "
		}
		what += fmt.Sprintf(": %s%s, limit %s %s", over, measure.FormatValue(*by.Observed, by.Unit), by.Threshold.Op, measure.FormatValue(by.Threshold.Bound, by.Unit))
	}
	switch {
	case by.Cause != nil && by.Cause.OfHost():
		f.High = nil
		setReason(f, "at %s: %s; %s", at, what, by.Cause.Caveat())
	case slices.Contains(by.Confounders, results.GrowingBacklog):
		setReason(f, "at %s: operations arrived faster than they completed, so the backlog grew", at)
	case by.Status == results.Fail || grows && by.Status == results.Pass:
		setReason(f, "at %s: %s", at, what)
	default:
		setReason(f, "at %s: %s, undecided, which counts as not carried (%s)", at, what, by.Reasons[0])
	}
	if edge.Sustained > 0 && edge.Failed > tolerance*tolerance*edge.Sustained+1 {
		f.Reasons[0] += "; the time was over before the values below that were tried (raise --duration)"
	}
}

// setReason gives the reason that decided, in the place of all before it.
func setReason(f *results.Finding, format string, args ...any) {
	f.Reasons = []string{fmt.Sprintf(format, args...)}
}

// addReason adds a reason.
func addReason(f *results.Finding, format string, args ...any) {
	f.Reasons = append(f.Reasons, fmt.Sprintf(format, args...))
}

// StepEvaluator returns the worst finding of a step's fail-level thresholds.
type StepEvaluator func(run *results.Run, title string, confidence measure.Confidence) results.Finding

// Search is the search for the largest sustainable load along one dimension of a plan.
type Search struct {
	results.Dimension
	Run      *results.Run
	Evaluate StepEvaluator
}
