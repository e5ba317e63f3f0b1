package evaluate

// This file judges a run that has a results.Prediction. It has no thresholds or rules of its own. It only chooses the value of
// each statistic:
//
//   - What does not depend on the load, such as the latency of an idle fsync, stays as it was observed.
//   - A derived metric is computed as for any run, from the predicted demand.
//   - A latency under the load starts from what was observed, and changes by as much as the model's formula does.
//
// A problem or a doubt of the tested load remains, unless the other load or volume is known to remove it.

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/text/units"
)

// The reasons of a threshold in a prediction.
const (
	Unmodeled       Reason = "unmodeled"      // the model has no value for the statistic
	Unexplained     Reason = "unexplained"    // the tested load exceeded the threshold, and the model does not show why
	OnlyInWorstCase Reason = "worst-case"     // the model has only a worst case, and that exceeds the threshold
	BetweenTrials   Reason = "between-trials" // a lighter trial was within the threshold, and a heavier one may not have been
	UnknownFsync    Reason = "unknown-fsync"  // the value depends on an fsync latency that is not published
)

// hasGivenSpeed reports whether a run stands for a volume that was not measured.
func hasGivenSpeed(run *results.Run) bool {
	return run.Prediction != nil && run.Prediction.Volume != nil
}

// wasMeasured reports whether any load has run for a run.
func wasMeasured(run *results.Run) bool { return run.Prediction == nil || run.Prediction.Tested != nil }

// testedRun returns the run from which a prediction starts, with the same assumptions. Without one, it returns run itself.
func testedRun(run *results.Run) *results.Run {
	if run.Prediction == nil || run.Prediction.Tested == nil {
		return run
	}
	tested := *run
	tested.Workload = run.Prediction.Tested.Workload
	tested.Prediction = nil
	return &tested
}

// predictor makes the findings of a run that has a prediction.
type predictor struct {
	run   *results.Run
	speed results.Speed
	results.TestedLoad
	// observed has the findings of the tested load, by the thresholds of the predicted one.
	observed Verdict
	// overload is the status of the tested volume's rates under its steady load.
	overload results.Status
}

// predictedFindings is knownFindings for a run that has a prediction.
func predictedFindings(run *results.Run) (findings []Finding) {
	p := predictor{run: run, speed: SpeedOf(run), overload: results.Pass}
	if wasMeasured(run) {
		p.TestedLoad = *run.Prediction.Tested
		p.observed.Findings = knownFindings(testedRun(run))
		p.overload = p.observed.StatusOf(showsShortage)
	}
	for _, t := range thresholdsOf(run) {
		findings = append(findings, p.applyThreshold(t)...)
	}
	for i, f := range findings {
		if p.LighterExitsZero && f.Outcome == Failed && DependsOnLoad(run, f) {
			findings[i].Outcome = Inconclusive
			findings[i].Reason = BetweenTrials
		}
	}
	for _, f := range p.observed.Findings {
		if !f.IsThreshold() && p.stillHolds(f) {
			findings = append(findings, f)
		}
	}
	return applyRules(run, findings, func(c Check) bool { return c.ofWorkload })
}

// showsShortage reports whether f shows that the volume's rates are too low for the steady load.
func showsShortage(f Finding) bool { return f.IsFault() && f.AboutShortage() && !f.AboutReplacement() }

// HadRatesToSpare reports whether the load that was measured for a run caused no shortage. Higher rates are then not known to
// remove its latencies, whatever another load needs.
func HadRatesToSpare(run *results.Run) bool {
	tested := testedRun(run)
	return wasMeasured(run) && !slices.ContainsFunc(applyThresholds(tested, thresholdsOf(tested)...), showsShortage)
}

// stillHolds reports whether the finding of an incident or a rule also applies to the predicted load.
func (p predictor) stillHolds(f Finding) bool {
	switch {
	case f.Check().ofWorkload: // it is applied again
		return false
	case f.IsIncident(results.Aborted), f.Rule == RuleStalls, f.Rule == RuleSlowdown:
		return !p.overloadExplains(f)
	case f.Rule == RuleFullLoad:
		return p.exceedsPartThatRan(*f.Value)
	}
	return true
}

// exceedsPartThatRan reports whether the predicted load needs more than a fraction of the tested one.
func (p predictor) exceedsPartThatRan(fraction float64) bool {
	tested, predicted := p.Workload.Demand(), p.run.Workload.Demand()
	return predicted.IOPS() > fraction*tested.IOPS() || predicted.Throughput() > fraction*tested.Throughput()
}

// overloadExplains reports whether the tested load has caused a problem by overloading the volume, which the predicted one
// may not do. The thresholds on the rates then show whether it does.
func (p predictor) overloadExplains(f Finding) bool {
	return !p.NoLighter && p.overload >= f.Outcome.Status()
}

// applyThreshold returns the findings of a threshold, one for each scope in which it was observed.
func (p predictor) applyThreshold(t profiles.Threshold) (findings []Finding) {
	observed := slices.DeleteFunc(slices.Clone(p.observed.Findings), func(f Finding) bool {
		isSame := f.IsThreshold() && f.Threshold.HasID(t.ID()) && f.Threshold.Level == t.Level && f.Threshold.When == t.When
		return !isSame || f.Threshold.Op != t.Op || p.run.StepOf(t.Metric).Name == ""
	})
	if t.Metric.Is(metrics.Derived) && t.Metric != metrics.FsyncSlowdown {
		return []Finding{p.noBetterThan(observed, applyThresholds(p.run, t)[0])}
	}
	if len(observed) == 0 {
		return []Finding{p.predict(t, "", nil)}
	}
	for _, f := range observed {
		findings = append(findings, p.fromObservation(t, f))
	}
	return findings
}

// noBetterThan returns predicted, unless a load that was no heavier has done worse. A busy stream can stay in the page cache,
// and so need less than a quiet one, but its volume must serve the quiet hours too.
func (p predictor) noBetterThan(observed []Finding, predicted Finding) Finding {
	for _, f := range observed {
		if p.NoLighter && f.Outcome.Status() > predicted.Outcome.Status() {
			return f
		}
	}
	return predicted
}

// fromObservation returns the finding of a threshold for the predicted load, given that for the tested one.
func (p predictor) fromObservation(t profiles.Threshold, observed Finding) Finding {
	underLoad := DependsOnLoad(p.run, observed)
	// A Fix states what its volume must meet, so that volume has none of the problems that a faster one removes.
	isReplaced := hasGivenSpeed(p.run) && NeedsFasterVolume(p.run, observed) && observed.IsProblem()
	switch {
	case isReplaced:
		return p.predict(t, observed.Scope, nil)
	case !underLoad, observed.Outcome == Skipped, p.NoHeavier && observed.Outcome == Passed && hasGivenSpeed(p.run):
		return observed
	case observed.IsProblem() && p.overloadExplains(observed):
		return p.predict(t, observed.Scope, nil)
	}

	predicted := p.predict(t, observed.Scope, observed.Value)
	if predicted.Outcome == Failed && observed.LimitedByCPUs() { // the observation shows nothing about the volume
		predicted = p.predict(t, observed.Scope, nil)
	}
	lacksModel := predicted.Value == nil && !predicted.IsFault()
	switch {
	case !observed.IsProblem() && lacksModel && p.NoHeavier:
		return observed
	case !observed.IsProblem(), predicted.Outcome.Status() > observed.Outcome.Status():
		return predicted
	case !observed.IsFault(), t.Metric == metrics.IOStall:
		return observed
	case p.formulaExplains(t, observed) && (!p.NoLighter || predicted.IsFault()):
		return predicted
	case p.NoLighter:
		observed.LimitedBy = predicted.LimitedBy
		return observed
	}
	doubt := decision{Finding: observed}
	doubt.setInconclusive(Unexplained)
	doubt.applyLevel()
	return doubt.Finding
}

// formulaExplains reports whether the model knows how an exceeded threshold changes with the load. It does if it expects the
// threshold to be exceeded too, or if the value is a rate or grows with the size of the store.
func (p predictor) formulaExplains(t profiles.Threshold, observed Finding) bool {
	before, covered := testedEstimate(p.run, t)
	return covered && (!observed.Threshold.Passes(before.Value) || observed.AboutCapacity() || observed.AboutColdStart())
}

// predict compares a threshold with the value of the model. observed is the value at the tested load, or nil.
func (p predictor) predict(t profiles.Threshold, scope string, observed *float64) Finding {
	rate := p.run.Workload.Only(scope).Rate()
	if t.Relative() && rate == 0 { // the other load lacks the group that was observed
		scope = ""
		rate = p.run.Workload.Rate()
		observed = nil
	}
	c := decision{run: p.run, Finding: Finding{Rule: RuleThreshold, Threshold: new(t.Absolute(rate)), Scope: scope}}
	estimate, covered := p.run.Prediction.Formula(t, p.speed)
	switch {
	case covered:
		c.compareDerived(predictedValue(t, observed))
		c.Readings = nil // they are those of a saturation
	case t.Custom && !p.run.Prediction.ToBeChosen:
		c.setInconclusive(Unmodeled)
	default: // the thresholds on the rates stand for it
		c.Outcome = Skipped
	}
	if c.Outcome == Failed && !isLikelyExceeded(c.Threshold, estimate, observed) {
		c.setInconclusive(OnlyInWorstCase)
	}
	if c.Outcome == Passed && estimate.UsesFsync && p.speed.FsyncUnknown {
		c.setInconclusive(UnknownFsync)
	}
	c.applyLevel()
	return c.Finding
}

// isLikelyExceeded reports whether more than a worst case of the model exceeds a threshold. observed is the value at the tested
// load, or nil. An observed rate or ratio replaces the model's, which then only scales it.
func isLikelyExceeded(t *profiles.Threshold, estimate results.Estimate, observed *float64) bool {
	if observed != nil && (t.BaseUnit() != units.Seconds || !t.Passes(*observed)) {
		return true
	}
	isOnlyFormula := estimate.Likely != nil && *estimate.Likely == estimate.Value
	return isOnlyFormula || estimate.Likely != nil && !t.Passes(*estimate.Likely)
}

// predictedValue returns the function that computes a statistic in a run with a prediction. observed is its value at the
// tested load, or nil.
func predictedValue(t profiles.Threshold, observed *float64) deriver {
	return func(run *results.Run) (derivation, bool) {
		speed := SpeedOf(run)
		estimate, covered := run.Prediction.Formula(t, speed)
		if !covered || speed.IOPS == 0 || speed.Throughput == 0 {
			return derivation{}, false
		}
		d := derivation{value: estimate.Value, capacity: Capacity{Metric: estimate.LimitedBy}}
		switch estimate.LimitedBy {
		case metrics.WriteIOPS:
			d.capacity = SustainedCapacityOf(run, metrics.WriteIOPS)
		case metrics.WriteThroughput:
			d.capacity = lowerThroughput(run)
		}
		if observed != nil {
			before, _ := testedEstimate(run, t) // 0 if the tested load lacks the cause
			d.value = results.Extrapolate(*observed, before.Value, estimate.Value)
			if t.BaseUnit() != units.Seconds && before.Value > 0 && before.Value != estimate.Value { // unlike a wait, it has no fixed part
				d.value = *observed * estimate.Value / before.Value
			}
		}
		return d, true
	}
}

// testedEstimate returns what the model gives for the tested load on the tested volume.
func testedEstimate(run *results.Run, t profiles.Threshold) (results.Estimate, bool) {
	speed := ratesOf(testedRun(run))
	speed.Fsync = run.Prediction.Tested.Fsync
	return run.Prediction.Tested.Formula(t, speed)
}

// Later returns the finding on a problem that a growing load has later in the planned period. Today's load decides the exit
// code, so it is at worst a warning.
func Later(problem Finding) Finding {
	f := Finding{Rule: RuleGrowth, Outcome: Undecided, WorstCase: []Finding{problem}}
	if problem.IsFault() {
		f.Outcome = Warned
	}
	return f
}
