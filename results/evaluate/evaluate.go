// Package evaluate turns a run into a verdict. It is a pure function of the result file.
package evaluate

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/cause"
	"storebench/results/measure"
)

// Run compares a run with its profile's limits and with the rules that no profile
// changes. It needs nothing but the run. A benchmark has limits only of the user's: its
// verdict says whether every cell was measured. That of a plan whether the volume carries what its profile
// asks, in each dimension, and that of a count whether the device was seen.
func Run(run *results.Run) results.Verdict {
	return verdictWith(slices.Concat(runFindings(run), modeFindings(run)), run)
}

// UndecidedSteps names the steps, by title, that further rounds could decide.
// A look after which
// the run may go on is to be surer (measure.Early) than one that gives a verdict.
func UndecidedSteps(run *results.Run, confidence measure.Confidence) map[string]bool {
	undecided := map[string]bool{}
	for _, f := range findings(run, confidence) {
		if f.Undecided && !f.ByCanary {
			undecided[f.Step] = true
		}
		if f.Canary != "" {
			undecided[f.Canary] = true
		}
	}
	return undecided
}

// EarlyFailure is a failure that stands whatever is measured after it, by the rules or by what a step has
// measured; nil where there is none. A limit that a confidence decides is asked again and again, so it
// must be broken at a surer one (measure.Early), and by two rounds: one bad second says nothing of a volume.
// One that got slower may get faster again. What the whole run showed by then may excuse the step, as it may
// in the verdict: how long this machine delayed threads, and what was seen beside all steps.
//
// suspect says that none is certain yet, but more rounds like those so far would make one so.
func EarlyFailure(run *results.Run, step results.Step) (failure *results.Finding, suspect bool) {
	alone := *withMaxDelay(run)
	alone.Steps = slices.DeleteFunc(slices.Clone(alone.Steps), func(s results.Step) bool { return s.Title() != step.Title() && !s.Beside })
	for _, f := range findings(&alone, measure.Early) {
		own := f.Limit != nil && f.Step == step.Title()
		each := own && mustHoldInEachRound(f.Limit.Stat, f.Unit)
		suspect = suspect || own && !each && looksFailed(f)
		if f.Status != results.Fail || f.Name == results.RulePace || mayBeFirstTouch(f, &alone, step) {
			continue
		}
		if f.Limit == nil || each || own && step.RoundsMeasured() > 1 {
			return &f, false
		}
	}
	return nil, suspect
}

// looksFailed says whether what was observed breaks a limit at level fail, and the machine does not explain it.
func looksFailed(f results.Finding) bool {
	return f.Limit.Level == profiles.LevelFail && f.Observed != nil && !f.Limit.Holds(*f.Observed) && (f.Cause == nil || !f.Cause.OfHost())
}

// findings are those of a verdict, without what a report tells besides. A run asks for them again and
// again, also while a step measures.
func findings(run *results.Run, confidence measure.Confidence) []results.Finding {
	v := results.Verdict{Findings: slices.Concat(runFindings(run), modeFindings(run))}
	evaluateThresholds(&v, run, confidence)
	return v.Findings
}

// modeFindings is what a run says that judges no limit.
func modeFindings(run *results.Run) []results.Finding {
	switch run.Kind() {
	case results.Benchmarking:
		return capacity.BenchFindings(run)
	case results.Planning:
		return capacity.Findings(run, Step)
	case results.Counting:
		return capacity.RequirementsFindings(run)
	}
	return nil
}

// runFindings are the findings of the rules that no profile changes.
func runFindings(run *results.Run) []results.Finding {
	if run.Bench != nil {
		return incidents(run)
	}
	return slices.Concat(persistence(run), incidents(run), fakeSync(run), pace(run), cliff(run), extrapolated(run))
}

// verdictWith judges a run with what the rules found already.
func verdictWith(rules []results.Finding, run *results.Run) results.Verdict {
	run = withMaxDelay(run)
	v := results.Verdict{Findings: rules, Needs: capacity.RequirementsOf(run)}
	evaluateThresholds(&v, run, measure.Final)
	if run.Plan != nil {
		v.Saturation = capacity.SaturationOf(run, Step)
	}
	v.KeyMetrics = keyMetrics(run, v.Findings)
	nameSteps(v.Findings)
	v.FirstTouch = firstTouches(run)
	if d := cliffOf(run); d != nil {
		v.Cliff = &d.Cliff
	}
	v.Status = v.Measured()
	if !run.Needs && len(run.SkippedSteps()) > 0 {
		v.Status = max(v.Status, results.Incomplete)
	}
	if edge := v.Tightest(); edge != nil {
		v.Headroom = edge.Headroom
	}
	return v
}

// evaluateThresholds adds the findings of the profile's limits.
func evaluateThresholds(v *results.Verdict, run *results.Run, confidence measure.Confidence) {
	if run.Plan != nil || run.Needs { // a plan goes on until its limits are not met
		return
	}
	run = withMaxDelay(run)
	for i := range run.Profile.Limits {
		evaluateThreshold(v, run, &run.Profile.Limits[i], confidence)
	}
}

// evaluateThreshold judges one limit against every measurement that it matches.
func evaluateThreshold(v *results.Verdict, run *results.Run, limit *profiles.Limit, confidence measure.Confidence) {
	evaluated, could, reason := len(v.Findings), results.Step{}, "no step measured this"
	for _, step := range run.Steps {
		for _, m := range step.Measurements {
			switch {
			case !limit.Matches(step.Subject(m)):
			case step.Informative:
				v.Informative = append(v.Informative, evaluateMeasurement(run, limit, m, step, confidence))
			default:
				v.Findings = append(v.Findings, withCanary(run, evaluateMeasurement(run, limit, m, step, confidence), m, confidence))
			}
		}
		if step.MayMeasure(limit) {
			could, reason = step, "no round of this step got this far"
			if len(step.Measurements) == 0 {
				v.Findings = append(v.Findings, noData(limit, step, "no round of this step was measured"))
			}
		}
	}
	switch {
	case len(v.Findings) > evaluated:
	case wouldMeasure(run, limit, run.Skipped):
		v.Skipped = append(v.Skipped, limit.Text)
	case wouldMeasure(run, limit, run.Needless):
	default:
		v.Findings = append(v.Findings, noData(limit, could, reason))
	}
}

// noData is the finding of a limit that nothing was measured for.
func noData(limit *profiles.Limit, step results.Step, reason string) results.Finding {
	f := newFinding(limit, step)
	f.Status, f.NoData, f.Reasons = results.Inconclusive, true, []string{"no data: " + reason}
	return f
}

// wouldMeasure says of a limit that no step of the run measured whether one of those would
// have that are named. Its sisters of the same probe may have run: they measure what their
// parameters ask for.
func wouldMeasure(run *results.Run, limit *profiles.Limit, steps []string) bool {
	return slices.ContainsFunc(run.Profile.Steps, func(s profiles.Step) bool {
		return !s.Informative && slices.Contains(steps, s.Name) && limit.MayMatch(s)
	})
}

// evaluateMeasurement holds a limit against a measurement. What is certain decides; then a doubt
// takes a pass away and an excuse takes a fail away, and neither gives one.
func evaluateMeasurement(run *results.Run, limit *profiles.Limit, m measure.Measurement, step results.Step, confidence measure.Confidence) results.Finding {
	f, evidence := newFindingOf(limit, step, m), diskEvidence{}
	evaluateStat(&f, limit, m.Rounds, confidence)
	if f.Status == results.Fail {
		discountFirstTouch(&f, run, limit, m, confidence)
	}
	if f.Status != results.Pass {
		evidence = discountCPUWait(&f, limit, m, step, confidence)
	}
	if f.Status == results.Pass {
		if reason := unproven(limit, m, step); reason != "" {
			f.Status, f.Reasons = results.Inconclusive, []string{reason}
		}
	}
	explainCensored(&f, limit, m, step, confidence)
	f.Headroom = results.Headroom(limit, f.Observed, f.AtLeast)
	f.Reasons = append(f.Reasons, m.Warnings...)
	explainFinding(&f, run, limit, step, m, evidence)
	if limit.Level == profiles.LevelWarn { // broken or undecided, it is at most a warning
		switch f.Status {
		case results.Fail:
			f.Status = results.Warn
		case results.Inconclusive:
			f.Status, f.Undecided = results.Warn, true
		}
	}
	return f
}

// explainFinding says why a limit is broken, or what would decide one that is open. Where the machine may
// be the cause, it says besides what speaks against the volume: what is known already, and its device.
func explainFinding(f *results.Finding, run *results.Run, limit *profiles.Limit, step results.Step, m measure.Measurement, evidence diskEvidence) {
	if step.Raft { // of other processes it is not known when they lacked CPU
		evidence = diskEvidence{}
	}
	switch {
	case f.Status == results.Fail:
		findCause(f, run, limit, step, m, evidence.always)
	case f.Undecided && f.Cause == nil:
		explainUndecided(f, m.Rounds)
	}
	if f.Cause == nil || !f.Cause.OfHost() {
		return
	}
	speaks := cause.Against(breaking(limit, m.Rounds))
	if f.Cause.Name == cause.CPU && evidence.words != "" {
		speaks = slices.Insert(speaks, 0, evidence.words)
	}
	if len(speaks) > 0 {
		f.Cause.Evidence = append(f.Cause.Evidence, "against the volume: "+strings.Join(speaks, ", "))
	}
	if f.Cause.Name == cause.CPU {
		explainCPUQuota(f, run, m.Rounds)
	}
}

// unproven says why a limit that holds by its figures is no pass all the same; empty where
// there is no such reason.
func unproven(limit *profiles.Limit, m measure.Measurement, step results.Step) string {
	with, turns, clamped := 0, step.RoundsMeasured(), int64(0)
	for _, r := range m.Rounds {
		if r.Distribution != nil {
			clamped += r.Distribution.Clamped
		}
		if _, ok := results.StatOf(limit.Stat, r); ok {
			with++
		}
		if c := r.Context.Cache; !c.Cold() { // what it answered does not make a volume fast enough
			return "met, but the page cache should have been empty, and " + cmp.Or(c.Unknown,
				fmt.Sprintf("%s of %s pages were still in it", measure.Grouped(c.Resident), measure.Grouped(c.Pages)))
		}
		if unread := unread(r); limit.Stat.Name == profiles.StatMax && unread > 0 && !limit.Holds(r.Distribution.Max()+unread) {
			return fmt.Sprintf("met, but small files came from memory, where their file system keeps them with its metadata: after a reboot each may take a read, which took %s here",
				measure.Amount(r.Context.Device.ReadSeconds, measure.Seconds))
		}
	}
	if with < turns { // the others do not speak for a round in which nothing was measured
		return fmt.Sprintf("met, but measured in only %d of %d rounds", with, turns)
	}
	if clamped > 0 {
		return measure.Counted(clamped, "operation") + " took longer than can be recorded, so the tail is not known"
	}
	if step.Loop == measure.AtRate && m.Kind == measure.Latency && backlogGrows(m.Rounds) {
		return capacity.BacklogReason
	}
	return ""
}

// unread is by how much longer an operation of a round would have taken, at most, had the device been asked as
// well for the files that lie among the metadata of their file system, in seconds.
func unread(r measure.Round) float64 {
	c, d := r.Context.Cache, r.Context.Device
	if c == nil || d == nil || r.Distribution == nil {
		return 0
	}
	return float64(c.InMetadata) * d.ReadSeconds / float64(max(1, r.Distribution.Count()))
}

// setReason gives the reason that decided, in the place of all before it.
func setReason(f *results.Finding, format string, args ...any) {
	f.Reasons = []string{fmt.Sprintf(format, args...)}
}

// addReason adds a reason.
func addReason(f *results.Finding, format string, args ...any) {
	f.Reasons = append(f.Reasons, fmt.Sprintf(format, args...))
}

// Step is the finding that decides whether a step met the limits at level fail: the worst.
func Step(run *results.Run, title string, confidence measure.Confidence) results.Finding {
	step, alone := run.Step(title), *run
	alone.Steps, alone.Skipped, alone.Interrupted, alone.Plan = []results.Step{step}, nil, false, nil
	alone.Incidents = slices.DeleteFunc(slices.Clone(run.Incidents), func(in results.Incident) bool {
		return in.Step != title || in.Kind == results.Cut // what it did until then is its figure
	})
	v := results.Verdict{Findings: incidents(&alone)}
	for i := range run.Profile.Limits {
		if limit := &run.Profile.Limits[i]; limit.Level == profiles.LevelFail && step.MayMeasure(limit) {
			evaluateThreshold(&v, &alone, limit, confidence)
		}
	}
	worst := results.Finding{Status: results.Inconclusive, NoData: true, Reasons: []string{"no limit was judged"}}
	for i, f := range v.Findings {
		if slices.Contains(f.Reasons, capacity.BacklogReason) && measure.MeanLost(alone.Rounds()) < measure.CPUMuch {
			f.Status = results.Fail // no latency is over its bound yet, but this load is not carried
		}
		if i == 0 || f.Status > worst.Status || f.Status == worst.Status && closer(f, worst) {
			worst = f
		}
	}
	return worst
}

// closer says whether a finding has less headroom than another.
func closer(f, other results.Finding) bool {
	return f.Headroom != nil && (other.Headroom == nil || *f.Headroom < *other.Headroom)
}

// Search returns the capacity search along one dimension of a plan.
func Search(run *results.Run, d results.Dimension) capacity.Search {
	return capacity.Search{Dimension: d, Run: run, Evaluate: Step}
}

// Document judges a run and evaluates the matrices of a benchmark.
func Document(run *results.Run) results.Document {
	return results.Document{Run: run, Rules: results.Rules, Matrices: capacity.Matrices(run), Verdict: Run(run)}
}
