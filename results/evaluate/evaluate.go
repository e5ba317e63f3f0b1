// Package evaluate turns a run into a verdict. It is a pure function of the result file.
//
// Each pair of a threshold and a measurement goes through four stages:
//
//  1. estimate the statistic and its confidence interval (estimate.go)
//  2. compare the estimate with the threshold (estimate.go)
//  3. apply the table of confounders (confounders.go)
//  4. explain the outcome as a finding (explain.go)
//
// Rules about the run as a whole are a second table (runrules.go). The verdict is the
// worst finding.
package evaluate

import (
	"slices"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/measure"
)

// Run returns the verdict of a run. For a benchmark it also reports whether every cell was measured.
func Run(run *results.Run) results.Verdict { return newEvaluator(measure.Final).run(run) }

// Document returns a run with its verdict and, for a benchmark, its matrices.
func Document(run *results.Run) results.Document {
	return results.Document{Run: run, Rules: results.Rules, Matrices: capacity.Matrices(run), Verdict: Run(run)}
}

// UndecidedSteps returns the titles of the steps for which more rounds could decide a
// finding. Use measure.Early if the run may continue afterwards.
func UndecidedSteps(run *results.Run, confidence measure.Confidence) map[string]bool {
	e, undecided := newEvaluator(confidence).interim(), map[string]bool{}
	for _, f := range slices.Concat(e.runFindings(run), benchFindings(run)) {
		if f.Undecided {
			undecided[f.Step] = true
		}
	}
	for _, title := range e.evaluateThresholds(run).extend {
		undecided[title] = true
	}
	return undecided
}

// EarlyFailure returns a failure that no later round can reverse, or nil. It considers the
// run rules and the thresholds of one step. Because it is called after every round, a
// threshold with a confidence interval must fail at measure.Early and over two rounds.
//
// suspect reports that there is no such failure yet, but more rounds like these would yield one.
func EarlyFailure(run *results.Run, step results.Step) (failure *results.Finding, suspect bool) {
	// The verdict will use the canary and the scheduling delays of all steps, so these count here too.
	partial := withMaxDelay(run)
	partial.Steps = slices.DeleteFunc(partial.Steps, func(s results.Step) bool { return s.Title() != step.Title() && !s.Background })
	e := newEvaluator(measure.Early).interim()
	for _, f := range slices.Concat(e.runFindings(partial), benchFindings(partial), e.evaluateThresholds(partial).findings) {
		own := f.Threshold != nil && f.Step == step.Title()
		if f.Status == results.Fail && (f.Threshold == nil || own && (perRound(f.Threshold.Stat, f.Unit) || step.RoundsMeasured() > 1)) {
			return &f, false
		}
		suspect = suspect || own && !perRound(f.Threshold.Stat, f.Unit) && likelyFailure(f)
	}
	return nil, suspect
}

// likelyFailure reports whether the observed value violates a fail-level threshold and the
// host does not explain it.
func likelyFailure(f results.Finding) bool {
	return f.Threshold.Level == profiles.LevelFail && f.Observed != nil && !f.Threshold.Passes(*f.Observed) && (f.Cause == nil || !f.Cause.IsHostContention())
}

// evaluator holds the two rule tables and the confidence level.
type evaluator struct {
	confounders []confounder
	runRules    []runRule
	confidence  measure.Confidence
}

func newEvaluator(confidence measure.Confidence) evaluator {
	return evaluator{confounders: confounders, runRules: runRules, confidence: confidence}
}

// interim returns e without the rules that need the finished run.
func (e evaluator) interim() evaluator {
	e.runRules = slices.DeleteFunc(slices.Clone(e.runRules), func(r runRule) bool { return r.finalOnly })
	return e
}

// run returns the verdict of a run under e's rules.
func (e evaluator) run(run *results.Run) results.Verdict {
	v := e.verdict(run, slices.Concat(e.runFindings(run), benchFindings(run)))
	if s, ok := findSlowdown(run); ok && !s.recurring {
		v.ChangePoint = &s.ChangePoint
	}
	return v
}

// verdict adds the thresholds to the findings about the run as a whole.
func (e evaluator) verdict(run *results.Run, findings []results.Finding) results.Verdict {
	t := e.evaluateThresholds(run)
	v := results.Verdict{
		Findings: blameThinPool(run.Volume.ThinPool, slices.Concat(findings, t.findings)), Informative: t.informative, Skipped: t.skipped,
		Durability: durabilityOf(run.Volume, findings), NoopSyncTested: noopSyncTested(run), FirstTouch: firstTouches(run),
	}
	var complete bool
	v.Resources, complete = capacity.Headrooms(run, v.Findings)
	if len(v.Resources) > 0 && (complete || v.Resources[0].Ratio < 1) {
		v.Headroom = &v.Resources[0]
	}
	if run.Plan != nil && complete {
		v.Capacity = capacity.Limits(run, v.Resources)
	}
	v.KeyMetrics = keyMetrics(run, v.Findings)
	v.Findings = withDistinctTitles(v.Findings)
	v.Status = v.Measured()
	if len(run.SkippedSteps()) > 0 {
		v.Status = max(v.Status, results.Incomplete)
	}
	return v
}

// benchFindings returns the findings of a benchmark, and nil for other runs.
func benchFindings(run *results.Run) []results.Finding {
	if run.Kind() == results.Benchmarking {
		return capacity.BenchFindings(run)
	}
	return nil
}

// thresholdResults is what the evaluation of one or more thresholds yields.
type thresholdResults struct {
	findings, informative []results.Finding
	skipped               []string // thresholds whose steps the user skipped
	extend                []string // titles of the steps that should get more rounds
}

// evaluateThresholds evaluates all thresholds of the run's profile.
func (e evaluator) evaluateThresholds(run *results.Run) (all thresholdResults) {
	run = withMaxDelay(run)
	for i := range run.Profile.Thresholds {
		t := e.evaluateThreshold(run, &run.Profile.Thresholds[i])
		all.findings, all.informative = append(all.findings, t.findings...), append(all.informative, t.informative...)
		all.skipped, all.extend = append(all.skipped, t.skipped...), append(all.extend, t.extend...)
	}
	return all
}

// evaluateThreshold evaluates one threshold on every measurement that it matches. Unless its steps
// were skipped, a threshold without a measurement is inconclusive.
func (e evaluator) evaluateThreshold(run *results.Run, threshold *profiles.Threshold) (t thresholdResults) {
	expected, reason := results.Step{}, "no step measured this metric"
	for _, step := range run.Steps {
		for _, m := range step.Measurements {
			if !threshold.Matches(step.Subject(m)) {
				continue
			}
			o := decide(check{evaluator: e, run: run, step: step, m: m, threshold: scaledThreshold(threshold, step)})
			if f := extrapolate(explain(o), threshold, step); step.Informative {
				t.informative = append(t.informative, f)
			} else if t.findings = append(t.findings, f); !f.Contended {
				t.extend = append(t.extend, o.stepsToExtend()...)
			}
			if o.origin != nil { // the canary's finding comes in addition to the step's own
				t.findings = append(t.findings, explain(*o.origin))
			}
		}
		if step.MayMeasure(threshold) {
			expected, reason = step, "the step ended before measuring this metric"
			if len(step.Measurements) == 0 {
				t.findings = append(t.findings, noData(threshold, step, "the step completed no rounds"))
			}
		}
	}
	switch {
	case len(t.findings) > 0:
	case wouldMeasure(run, threshold, run.Skipped):
		t.skipped = []string{threshold.Text}
	case !wouldMeasure(run, threshold, run.NotApplicable):
		t.findings = []results.Finding{noData(threshold, expected, reason)}
	}
	return t
}

// wouldMeasure reports whether one of the named steps of the profile could match threshold.
func wouldMeasure(run *results.Run, threshold *profiles.Threshold, steps []string) bool {
	return slices.ContainsFunc(run.Profile.Steps, func(s profiles.Step) bool {
		return !s.Informative && slices.Contains(steps, s.Name) && threshold.MayMatch(s)
	})
}

// check is the input of the pipeline: one threshold and one measurement.
type check struct {
	evaluator
	run       *results.Run
	step      results.Step
	m         measure.Measurement
	threshold *profiles.Threshold
}

// unit returns the unit of the threshold's statistic.
func (c check) unit() measure.Unit { return c.threshold.Stat.Unit(c.m.Unit) }

// format formats a value of the threshold's statistic.
func (c check) format(x float64) string { return measure.FormatValue(x, c.unit()) }

// perRound reports whether the threshold must hold in every round.
func (c check) perRound() bool { return perRound(c.threshold.Stat, c.unit()) }

// decide estimates the statistic, compares it with the threshold and applies the confounders.
func decide(c check) outcome {
	o := c.compareOn(c.m.Rounds)
	for _, rule := range c.confounders {
		o = rule.applyTo(o)
	}
	return o
}
