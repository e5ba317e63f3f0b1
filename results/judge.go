package results

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/cause"
	"storebench/internal/measure"
	"storebench/profiles"
)

// Judge compares a run with its profile's limits and with the rules that no profile
// changes. It needs nothing but the run. A benchmark has limits only of the user's: its
// verdict says whether every cell was measured. That of a plan whether the volume carries what its profile
// asks, in each dimension, and that of a count whether the device was seen.
func Judge(run *Run) Verdict { return judgeBy(slices.Concat(ruled(run), found(run)), run) }

// Undecided names the steps, by title, that further rounds could decide.
// A look after which
// the run may go on is to be surer (measure.Early) than one that gives a verdict.
func Undecided(run *Run, sure measure.Confidence) map[string]bool {
	undecided := map[string]bool{}
	for _, f := range findings(run, sure) {
		if f.Undecided && !f.byWatch {
			undecided[f.Step] = true
		}
		if f.watcher != "" {
			undecided[f.watcher] = true
		}
	}
	return undecided
}

// Certain is a failure that stands whatever is measured after it, by the rules or by what a step has
// measured; nil where there is none. A limit that a confidence decides is asked again and again, so it
// must be broken at a surer one (measure.Early), and by two rounds: one bad second says nothing of a volume.
// One that got slower may get faster again. What the whole run showed by then may excuse the step, as it may
// in the verdict: how long this machine delayed threads, and what was seen beside all steps.
//
// suspect says that none is certain yet, but more rounds like those so far would make one so.
func Certain(run *Run, step Step) (failure *Finding, suspect bool) {
	alone := *run.knowingDelays()
	alone.Steps = slices.DeleteFunc(slices.Clone(alone.Steps), func(s Step) bool { return s.Title() != step.Title() && !s.Beside })
	for _, f := range findings(&alone, measure.Early) {
		own := f.Limit != nil && f.Step == step.Title()
		each := own && mustHoldInEachRound(f.Limit.Stat, f.Unit)
		suspect = suspect || own && !each && f.looksFailed()
		if f.Status != Fail || f.Name == paceRule || f.mayBeFirstUse(&alone, step) {
			continue
		}
		if f.Limit == nil || each || own && step.turns() > 1 {
			return &f, false
		}
	}
	return nil, suspect
}

// looksFailed says whether what was observed breaks a limit at level fail, and the machine does not explain it.
func (f Finding) looksFailed() bool {
	return f.Limit.Level == profiles.LevelFail && f.Observed != nil && !f.Limit.Holds(*f.Observed) && (f.Cause == nil || !f.Cause.OfHost())
}

// findings are those of a verdict, without what a report tells besides. A run asks for them again and
// again, also while a step measures.
func findings(run *Run, sure measure.Confidence) []Finding {
	v := Verdict{Findings: slices.Concat(ruled(run), found(run))}
	v.judgeLimits(run, sure)
	return v.Findings
}

// found is what a run says that judges no limit.
func found(run *Run) []Finding {
	switch run.Kind() {
	case Benchmarking:
		return measuredCells(run)
	case Planning:
		return capacities(run)
	case Counting:
		return counted(run)
	}
	return nil
}

// ruled are the findings of the rules that no profile changes.
func ruled(run *Run) []Finding {
	if run.Bench != nil {
		return incidents(run)
	}
	return slices.Concat(persistence(run), incidents(run), doubts(run), pace(run), cliff(run), extrapolated(run))
}

// judgeBy judges a run with what the rules found already.
func judgeBy(rules []Finding, run *Run) Verdict {
	run = run.knowingDelays()
	v := Verdict{Findings: rules, Needs: needOf(run)}
	v.judgeLimits(run, measure.Final)
	if run.Plan != nil {
		v.Saturation = saturation(run)
	}
	v.Carries = carried(run, v.Findings)
	nameSteps(v.Findings)
	v.FirstTouch = firstTouches(run)
	if d := cliffOf(run); d != nil {
		v.Cliff = &d.Cliff
	}
	v.Status = worst(v.Findings)
	if !run.Needs && len(run.SkippedSteps()) > 0 {
		v.Status = max(v.Status, Incomplete)
	}
	if edge := v.Edge(); edge != nil {
		v.Headroom = edge.Headroom
	}
	return v
}

// judgeLimits adds the findings of the profile's limits.
func (v *Verdict) judgeLimits(run *Run, sure measure.Confidence) {
	if run.Plan != nil || run.Needs { // a plan goes on until its limits are not met
		return
	}
	run = run.knowingDelays()
	for i := range run.Profile.Limits {
		v.judgeLimit(run, &run.Profile.Limits[i], sure)
	}
}

// judgeLimit judges one limit against every measurement that it matches.
func (v *Verdict) judgeLimit(run *Run, limit *profiles.Limit, sure measure.Confidence) {
	judged, could, reason := len(v.Findings), Step{}, "no step measured this"
	for _, step := range run.Steps {
		for _, m := range step.Measurements {
			switch {
			case !limit.Matches(step.subject(m)):
			case step.Informative:
				v.Informative = append(v.Informative, judgeOne(run, limit, m, step, sure))
			default:
				v.Findings = append(v.Findings, between(run, judgeOne(run, limit, m, step, sure), m, sure))
			}
		}
		if step.judgedBy(limit) {
			could, reason = step, "no round of this step got this far"
			if len(step.Measurements) == 0 {
				v.Findings = append(v.Findings, noData(limit, step, "no round of this step was measured"))
			}
		}
	}
	switch {
	case len(v.Findings) > judged:
	case run.leftOut(limit, run.Skipped):
		v.Skipped = append(v.Skipped, limit.Text)
	case run.leftOut(limit, run.Needless):
	default:
		v.Findings = append(v.Findings, noData(limit, could, reason))
	}
}

// judgedBy says whether a step could measure what a limit is judged by. Informative ones
// cannot: no limit is judged by them.
func (s Step) judgedBy(limit *profiles.Limit) bool {
	return !s.Informative && limit.MayMatch(profiles.Step{Name: s.Name, Probe: s.Probe, Set: s.Parameters})
}

// noData is the finding of a limit that nothing was measured for.
func noData(limit *profiles.Limit, step Step, reason string) Finding {
	f := newFinding(limit, step)
	f.Status, f.NoData, f.Reasons = Inconclusive, true, []string{"no data: " + reason}
	return f
}

// SkippedSteps returns the names of the steps that count toward the verdict and did not run.
func (run *Run) SkippedSteps() []string {
	return slices.DeleteFunc(slices.Clone(run.Skipped), func(name string) bool {
		return slices.ContainsFunc(run.Profile.Steps, func(s profiles.Step) bool { return s.Name == name && s.Informative })
	})
}

// leftOut says of a limit that no step of the run measured whether one of those would
// have that are named. Its sisters of the same probe may have run: they measure what their
// parameters ask for.
func (run *Run) leftOut(limit *profiles.Limit, steps []string) bool {
	return slices.ContainsFunc(run.Profile.Steps, func(s profiles.Step) bool {
		return !s.Informative && slices.Contains(steps, s.Name) && limit.MayMatch(s)
	})
}

// judgeOne holds a limit against a measurement. What is certain decides; then a doubt
// takes a pass away and an excuse takes a fail away, and neither gives one.
func judgeOne(run *Run, limit *profiles.Limit, m measure.Measurement, step Step, sure measure.Confidence) Finding {
	f, spoken := newFindingOf(limit, step, m), against{}
	f.hold(limit, m.Rounds, sure)
	if f.Status == Fail {
		f.firstUse(run, limit, m, sure)
	}
	if f.Status != Pass {
		spoken = f.giveBack(limit, m, step, sure)
	}
	if f.Status == Pass {
		if reason := unproven(limit, m, step); reason != "" {
			f.Status, f.Reasons = Inconclusive, []string{reason}
		}
	}
	f.givenUp(limit, m, step, sure)
	f.headroom(limit)
	f.Reasons = append(f.Reasons, m.Warnings...)
	f.explain(run, limit, step, m, spoken)
	if limit.Level == profiles.LevelWarn { // broken or undecided, it is at most a warning
		switch f.Status {
		case Fail:
			f.Status = Warn
		case Inconclusive:
			f.Status, f.Undecided = Warn, true
		}
	}
	return f
}

// explain says why a limit is broken, or what would decide one that is open. Where the machine may
// be the cause, it says besides what speaks against the volume: what is known already, and its device.
func (f *Finding) explain(run *Run, limit *profiles.Limit, step Step, m measure.Measurement, spoken against) {
	if step.Raft { // of other processes it is not known when they lacked CPU
		spoken = against{}
	}
	switch {
	case f.Status == Fail:
		f.blame(run, limit, step, m, spoken.always)
	case f.Undecided && f.Cause == nil:
		f.hurry(m.Rounds)
	}
	if f.Cause == nil || !f.Cause.OfHost() {
		return
	}
	speaks := cause.Against(breaking(limit, m.Rounds))
	if f.Cause.Name == cause.CPU && spoken.words != "" {
		speaks = slices.Insert(speaks, 0, spoken.words)
	}
	if len(speaks) > 0 {
		f.Cause.Evidence = append(f.Cause.Evidence, "against the volume: "+strings.Join(speaks, ", "))
	}
	if f.Cause.Name == cause.CPU {
		f.rationed(run, m.Rounds)
	}
}

// unproven says why a limit that holds by its figures is no pass all the same; empty where
// there is no such reason.
func unproven(limit *profiles.Limit, m measure.Measurement, step Step) string {
	with, turns, clamped := 0, step.turns(), int64(0)
	for _, r := range m.Rounds {
		if r.Distribution != nil {
			clamped += r.Distribution.Clamped
		}
		if _, ok := statOf(limit.Stat, r); ok {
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
	if step.Loop == measure.AtRate && m.Kind == measure.Latency && fallsBehind(m.Rounds) {
		return behindReason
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
