package engine

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/internal/nats/natsfs"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Capacity is a check followed by trials at other loads, for a capacity report.
type Capacity struct {
	// CompareSync adds trials with other values of sync_interval.
	CompareSync bool
}

const (
	// planTimeFactor is the time of a plan as a multiple of its check's, both as planned and as a limit.
	planTimeFactor = 4
	// A short trial runs the workload and the cluster for these shares of their time in the check.
	shortWorkload, shortCluster = 0.2, 0.5
	// The most trials for each boundary, for the confirmation, and for each other sync mode.
	maxBracketTrials, maxConfirmations, maxSyncTrials = 5, 3, 3
	// shortSyncInterval stands for the values of sync_interval between the default and always.
	shortSyncInterval = time.Second
)

// sizeParameters are the probe parameters that a plan scales, and that therefore must not be overridden.
var sizeParameters = []string{"rate", "streams", "consumers", "groups", "fraction"}

func (c Capacity) newJob(req *Request) (*job, error) {
	if req.Profile.Soak {
		return nil, cmderr.Usagef("profile %s is a soak test: choose another --profile for plan", req.Profile.Name)
	}
	for _, o := range req.Set {
		if slices.Contains(sizeParameters, o.Parameter) {
			return nil, cmderr.Usagef("--set %s.%s: plan varies this; use the workload flags, such as --rate", o.Probe, o.Parameter)
		}
	}
	req.MaxDuration /= planTimeFactor
	d := &capacityDriver{Capacity: c, checkTime: req.MaxDuration, checkStep: (*runner.Runner).CheckStep}
	j, err := Check{}.newJob(req)
	if err != nil {
		return nil, err
	}
	req.MaxDuration *= planTimeFactor
	d.checkDriver = j.driver.(*checkDriver)
	j.driver, j.result.Plan = d, &d.plan
	if c.CompareSync && !runner.UsesCluster(j.steps) { // a profile may run its cluster only with sync always
		j.policy.LaterCluster, j.policy.Hints.NoMemoryDir = true, ", or pass --compare-sync=false"
	}
	return j, nil
}

// capacityDriver runs a check, and then the trials of a plan.
type capacityDriver struct {
	Capacity
	*checkDriver
	plan      results.Plan
	checkTime time.Duration // the time limit of the check, to which its rounds are scaled; 0 if they are not
	// confirmTime is the time that the steps under load took in the check, and so what a confirmation needs.
	confirmTime time.Duration
	// checkStep returns an error if a step does not fit the targets. Tests of scheduling replace it.
	checkStep func(*runner.Runner, *runner.Step) error
}

// Schedule implements runner.Driver.
func (d *capacityDriver) Schedule(ctx context.Context, r *runner.Runner) {
	d.plan.Reserve, d.plan.MaxRecovery = r.Space().Reserve, maxRecovery(cmp.Or(d.req.unresolved, d.req.Profile))
	r.Later = (planTimeFactor - 1) * cmp.Or(d.checkTime, d.profile.PlannedTime())
	d.runPlanned(ctx, r)

	v := evaluate.Run(r.Result())
	blocked := v.Capacity.Blocker != nil && v.Capacity.Blocker.Status == results.Fail
	runsWorkload := slices.ContainsFunc(r.Steps, func(s *runner.Step) bool { return s.Expects(measure.WorkloadIOPS) })
	complete := runsWorkload && len(r.Result().SkippedSteps()) == 0
	if blocked || !complete || r.Halted() != nil {
		return
	}
	for _, s := range r.Steps {
		if s.UnderLoad() {
			d.confirmTime += time.Duration(s.Done) * s.MaxRoundTime
		}
	}
	w := d.req.Profile.Workload
	d.findLimit(ctx, r, w, v.Capacity.Trials)
	if d.CompareSync {
		for _, other := range d.otherSyncModes(w) {
			d.trySyncMode(ctx, r, other)
		}
	}
	if w.Stored == 0 && r.Halted() == nil { // otherwise the check has measured it
		d.measureRecovery(ctx, r)
	}
}

// maxRecovery returns the longest crash recovery that passes p, in seconds, or 0 if any does.
func maxRecovery(p *profiles.Profile) (seconds float64) {
	for _, t := range p.Thresholds {
		if t.Metric == measure.CrashRecovery {
			seconds = min(t.Value, cmp.Or(seconds, t.Value))
		}
	}
	return seconds
}

// findLimit brackets the highest load that passes and the limit, and confirms the load to recommend.
// trials has the result of the check.
func (d *capacityDriver) findLimit(ctx context.Context, r *runner.Runner, w profiles.Workload, trials []results.TrialResult) {
	largest, limitedBy := d.largestLoad(r, w)
	s := search{trials: trials, max: largest}
	for _, miss := range []results.Status{results.Warn, results.Fail} {
		for range maxBracketTrials {
			factor := s.next(miss)
			timeForConfirmation := time.Until(r.Deadline) > 2*d.confirmTime
			if factor == 0 || !timeForConfirmation || !d.try(ctx, r, &s, results.Bracketing, w, factor) {
				break
			}
		}
	}
	if below, above := capacity.Bracket(s.trials, results.Fail); above == nil && below != nil && s.max <= below.Factor*searchOffset {
		d.plan.MachineLimit = limitedBy
	}

	factor := math.Inf(1)
	for range maxConfirmations {
		if passing := capacity.Limits(s.trials).Passing; passing != nil {
			factor = min(factor, passing.Factor)
		}
		if math.IsInf(factor, 1) {
			return
		}
		factor = roundDownLoad(w, factor*(1-results.Reserve))
		if !d.try(ctx, r, &s, results.Confirming, w, factor) {
			return
		}
		if recommended := capacity.Limits(s.trials).Recommended; recommended != nil && recommended.Factor >= factor {
			return
		}
	}
}

// roundDownLoad lowers factor until the rate of w has two significant digits.
func roundDownLoad(w profiles.Workload, factor float64) float64 {
	rate := w.Rate * factor
	unit := math.Pow(10, math.Floor(math.Log10(rate))-1)
	return math.Floor(rate/unit+1e-9) * unit / w.Rate
}

// otherSyncModes returns w with each sync_interval of the comparison that it does not have. An interval
// of the user's takes the place of the short one.
func (d *capacityDriver) otherSyncModes(w profiles.Workload) (others []profiles.Workload) {
	periodic, short, always := w, w, w
	periodic.Sync, periodic.SyncInterval, periodic.FsyncPerMessage = "default", 0, false
	short.Sync, short.SyncInterval, short.FsyncPerMessage = "default", profiles.Duration(shortSyncInterval), false
	always.Sync, always.SyncInterval = "always", 0
	always.FsyncPerMessage = d.req.ServerVersion != "" && !natsfs.BatchesFsyncs(d.req.ServerVersion)
	switch {
	case w.Sync == "always":
		return []profiles.Workload{periodic, short}
	case w.Async(): // it ignores always
		return nil
	case w.SyncInterval != 0:
		return []profiles.Workload{always, periodic}
	}
	return []profiles.Workload{always, short}
}

// trySyncMode runs w as given, and then looks for the highest load that passes.
func (d *capacityDriver) trySyncMode(ctx context.Context, r *runner.Runner, w profiles.Workload) {
	var s search
	s.max, _ = d.largestLoad(r, w)
	for factor := 1.0; factor > 0 && len(s.trials) < maxSyncTrials; factor = s.next(results.Warn) {
		if !d.try(ctx, r, &s, results.OtherSync, w, factor) {
			return
		}
		for _, f := range s.trials[len(s.trials)-1].Problems {
			if f.Status == results.Fail && f.Metric == measure.Fsync { // no load changes it
				return
			}
		}
	}
}

// largestLoad returns the largest multiple of w that this machine can run in full, and the resource
// that allows no more.
func (d *capacityDriver) largestLoad(r *runner.Runner, w profiles.Workload) (factor float64, limitedBy string) {
	low, high := 1e-5, 1e5
	for high > low*1.01 {
		middle := math.Sqrt(low * high)
		_, steps, err := d.trialSteps(r, results.Trial{Purpose: results.Bracketing, Workload: w.Scaled(middle)})
		partial := slices.IndexFunc(steps, func(s *runner.Step) bool { return s.Fraction > 0 })
		switch {
		case err != nil:
			high, limitedBy = middle, "size"
		case partial >= 0:
			high, limitedBy = middle, steps[partial].LimitedBy
		default:
			low = middle
		}
	}
	return roundDownLoad(w, low), limitedBy
}

// trialSteps returns the thresholds and the steps of a trial, shrunk to fit the machine.
func (d *capacityDriver) trialSteps(r *runner.Runner, t results.Trial) ([]profiles.Threshold, []*runner.Step, error) {
	o, err := d.req.forWorkload(t.Workload)
	if err != nil {
		return nil, nil, err
	}
	o.MaxDuration = d.checkTime
	p, err := newPlan(o)
	if err != nil {
		return nil, nil, err
	}
	// A short trial needs real servers only where they decide the rate, or to compare ack latency.
	comparesAcks := t.Purpose == results.OtherSync && t.Factor == 1
	needsCluster := t.Purpose == results.Confirming || t.Workload.SyncAlways() || comparesAcks
	steps := slices.DeleteFunc(p.steps, func(s *runner.Step) bool { return !s.UnderLoad() || s.Raft && !needsCluster })
	for _, s := range steps {
		switch {
		case t.Purpose == results.Confirming:
		case s.Raft:
			s.Duration = shorten(s.Duration, shortCluster)
		case s.Expects(measure.WorkloadIOPS):
			s.Duration = shorten(s.Duration, shortWorkload)
		}
	}
	shrinkToFit(r, steps, r.Space())
	for _, s := range steps {
		if err := d.checkStep(r, s); err != nil {
			return nil, nil, err
		}
	}
	return o.Profile.Thresholds, steps, nil
}

// shorten returns a share of d, but no less than the 3 s in which a rate can be measured.
func shorten(d time.Duration, share float64) time.Duration {
	return max(min(d, 3*time.Second), scaleDuration(profiles.Duration(d), share))
}

// try runs a trial at factor times w, and adds it to the plan and to s. It reports whether it did.
func (d *capacityDriver) try(ctx context.Context, r *runner.Runner, s *search, purpose results.Purpose, w profiles.Workload, factor float64) bool {
	t := results.Trial{Purpose: purpose, Factor: factor, Workload: w.Scaled(factor)}
	name := fmt.Sprintf("at %s msg/s", measure.FormatValue(t.Workload.Rate, measure.Count))
	if purpose == results.OtherSync {
		name += " with sync_interval=" + t.Workload.SyncText()
	}
	thresholds, steps, err := d.trialSteps(r, t)
	if err != nil {
		r.Note("the trial %s did not run: %v", name, err)
		return false
	}
	t.Thresholds = thresholds
	for _, step := range steps {
		step.Variant = strings.TrimSpace(step.Variant + " " + name)
	}
	began := time.Now()
	t.Steps, t.Incidents = runApart(ctx, r, steps, func(done []results.Step) bool {
		t.Steps = done
		return evaluate.Trial(r.Result(), t).Status == results.Fail
	})
	r.Later = max(d.confirmTime/2, r.Later-time.Since(began))
	if r.Halted() != nil {
		r.Note("the run ended before the trial %s had finished", name)
		return false
	}
	result := evaluate.Trial(r.Result(), t)
	outOfTime := slices.ContainsFunc(t.Incidents, func(in results.Incident) bool { return in.Kind == results.OutOfTime })
	if outOfTime && result.Status != results.Fail {
		r.Note("the trial %s did not fit in the time limit", name)
		return false
	}
	if result.Partial && factor <= s.max { // free memory has changed
		s.max = factor * (1 - results.Reserve)
	}
	d.plan.Trials, s.trials = append(d.plan.Trials, t), append(s.trials, result)
	return true
}

// runApart runs the rounds of steps that are not part of the check, until failed returns true for the
// results so far. It returns those and their incidents. An I/O error, and an incident that halts the run,
// also count for the run; any other may be the effect of an overload.
func runApart(ctx context.Context, r *runner.Runner, steps []*runner.Step, failed func([]results.Step) bool) (done []results.Step, incidents []results.Incident) {
	run, ofCheck := r.Result(), r.Steps
	before := len(run.Incidents)
	r.Steps = steps
	for s := range plannedRounds(r) {
		r.Round(ctx, s)
		done, r.Steps = r.Result().Steps, ofCheck
		if failed(done) {
			break
		}
		r.Steps = steps
	}
	r.Steps = ofCheck
	run.Incidents, incidents = run.Incidents[:before], slices.Clone(run.Incidents[before:])
	for _, in := range incidents {
		switch {
		case in.Kind == results.Aborted, in.Kind == results.OutOfTime:
		case in.Kind == results.ToolError && r.Halted() == nil:
			r.Note("%s could not be run: %s", in.Step, in.Detail)
		default:
			run.Incidents = append(run.Incidents, in)
		}
	}
	return done, incidents
}

// measureRecovery adds an informative step that times the crash recovery of one stream, with a minimal
// load and failover before it. It runs without the canary, because it saturates the volume.
func (d *capacityDriver) measureRecovery(ctx context.Context, r *runner.Runner) {
	spec, err := newStepSpec(profiles.Step{
		Name: "crash-recovery", Probe: "failover", Rounds: 1, Informative: true, Duration: profiles.Duration(time.Millisecond),
		Set: map[string]string{"store-size": "64MiB", "streams": "1", "consumers": "0", "keys": "0", "groups": "1", "rate": "1", "erase-rate": "0"},
	})
	var steps []*runner.Step
	if err == nil {
		steps, err = expand(d.req.Options, spec, 1)
	}
	if err == nil {
		err = d.checkStep(r, steps[0])
	}
	if err != nil {
		r.Note("crash recovery was not measured: %v", err)
		return
	}
	r.Later = 0
	runApart(ctx, r, steps[:1], func([]results.Step) bool { return false })
	if r.Steps = append(r.Steps, steps[0]); len(steps[0].Measurements) == 0 {
		r.Note("crash recovery was not measured")
	}
}
