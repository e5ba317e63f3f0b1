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
	for _, f := range slices.Concat(e.runFindings(run), modeFindings(run)) {
		if f.Undecided {
			undecided[f.Step] = true
		}
	}
	for _, title := range e.thresholds(run).extend {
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
	alone := withMaxDelay(run)
	alone.Steps = slices.DeleteFunc(alone.Steps, func(s results.Step) bool { return s.Title() != step.Title() && !s.Background })
	e := newEvaluator(measure.Early).interim()
	for _, f := range slices.Concat(e.runFindings(alone), modeFindings(alone), e.thresholds(alone).findings) {
		own := f.Threshold != nil && f.Step == step.Title()
		if f.Status == results.Fail && (f.Threshold == nil || own && (perRound(f.Threshold.Stat, f.Unit) || step.RoundsMeasured() > 1)) {
			return &f, false
		}
		suspect = suspect || own && !perRound(f.Threshold.Stat, f.Unit) && looksFailed(f)
	}
	return nil, suspect
}

// looksFailed reports whether the observed value violates a fail-level threshold and the
// host does not explain it.
func looksFailed(f results.Finding) bool {
	return f.Threshold.Level == profiles.LevelFail && f.Observed != nil && !f.Threshold.Passes(*f.Observed) && (f.Cause == nil || !f.Cause.OfHost())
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

func (e evaluator) run(run *results.Run) results.Verdict {
	v := e.verdict(run, slices.Concat(e.runFindings(run), modeFindings(run)))
	if s, ok := findSlowdown(run); ok && !s.recurring {
		v.ChangePoint = &s.ChangePoint
	}
	return v
}

// verdict adds the thresholds to the findings about the run as a whole.
func (e evaluator) verdict(run *results.Run, findings []results.Finding) results.Verdict {
	t := e.thresholds(run)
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

// modeFindings returns the findings of a benchmark.
func modeFindings(run *results.Run) []results.Finding {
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

// thresholds evaluates all thresholds of the run's profile.
func (e evaluator) thresholds(run *results.Run) (all thresholdResults) {
	run = withMaxDelay(run)
	for i := range run.Profile.Thresholds {
		t := e.threshold(run, &run.Profile.Thresholds[i])
		all.findings, all.informative = append(all.findings, t.findings...), append(all.informative, t.informative...)
		all.skipped, all.extend = append(all.skipped, t.skipped...), append(all.extend, t.extend...)
	}
	return all
}

// threshold evaluates one threshold on every measurement that it matches. Unless its steps
// were skipped, a threshold without a measurement is inconclusive.
func (e evaluator) threshold(run *results.Run, limit *profiles.Threshold) (t thresholdResults) {
	expected, reason := results.Step{}, "no step measured this"
	for _, step := range run.Steps {
		for _, m := range step.Measurements {
			if !limit.Matches(step.Subject(m)) {
				continue
			}
			o := decide(check{evaluator: e, run: run, step: step, m: m, limit: scaledThreshold(limit, step)})
			if f := extrapolate(explain(o), limit, step); step.Informative {
				t.informative = append(t.informative, f)
			} else if t.findings = append(t.findings, f); !f.Contended {
				t.extend = append(t.extend, o.stepsToExtend()...)
			}
			if o.origin != nil { // the canary's finding comes in addition to the step's own
				t.findings = append(t.findings, explain(*o.origin))
			}
		}
		if step.MayMeasure(limit) {
			expected, reason = step, "no round of this step got this far"
			if len(step.Measurements) == 0 {
				t.findings = append(t.findings, noData(limit, step, "no round of this step was measured"))
			}
		}
	}
	switch {
	case len(t.findings) > 0:
	case wouldMeasure(run, limit, run.Skipped):
		t.skipped = []string{limit.Text}
	case !wouldMeasure(run, limit, run.NotApplicable):
		t.findings = []results.Finding{noData(limit, expected, reason)}
	}
	return t
}

// wouldMeasure reports whether one of the named steps of the profile could match limit.
func wouldMeasure(run *results.Run, limit *profiles.Threshold, steps []string) bool {
	return slices.ContainsFunc(run.Profile.Steps, func(s profiles.Step) bool {
		return !s.Informative && slices.Contains(steps, s.Name) && limit.MayMatch(s)
	})
}

// check is the input of the pipeline: one threshold and one measurement.
type check struct {
	evaluator
	run   *results.Run
	step  results.Step
	m     measure.Measurement
	limit *profiles.Threshold
}

// unit returns the unit of the threshold's statistic.
func (c check) unit() measure.Unit { return c.limit.Stat.Unit(c.m.Unit) }

// amount formats a value of the threshold's statistic.
func (c check) amount(x float64) string { return measure.FormatValue(x, c.unit()) }

// perRound reports whether the threshold must hold in every round.
func (c check) perRound() bool { return perRound(c.limit.Stat, c.unit()) }

// decide runs the first three stages.
func decide(c check) outcome {
	o := c.compareOn(c.m.Rounds)
	for _, rule := range c.confounders {
		o = rule.applyTo(o)
	}
	return o
}
