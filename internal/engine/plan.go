package engine

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

const (
	// planTimeFactor is the time of a plan as a multiple of its check's, both as planned and as a limit.
	planTimeFactor = 4
	// A short trial runs the workload and the cluster for these shares of their time in the check, and for
	// at least minTrial, in which a rate can be measured.
	shortWorkload, shortCluster, minTrial = 0.2, 0.5, 3 * time.Second
	// The most trials for each boundary, for the confirmation, and for each other sync mode.
	maxBracketTrials, maxConfirmations, maxSyncTrials = 5, 3, 3
	// shortSyncInterval stands for the values of sync_interval between the default and always.
	shortSyncInterval = workload.SyncInterval(time.Second)
)

// Plan checks the workload of req, and then runs trials with multiples of it. compareSync adds trials with
// other values of sync_interval. req.Duration is the time of the whole plan. An error means that the check
// has no result.
func Plan(ctx context.Context, req Request, compareSync bool) (*results.Plan, error) {
	if req.Profile.Soak {
		return nil, cmderr.Usagef("profile %s is a soak test: choose another --profile for plan", req.Profile.Name)
	}
	began, limit := time.Now(), req.Duration
	req.Duration /= planTimeFactor
	check, err := Prepare(req)
	if err != nil {
		return nil, err
	}
	p := &planner{req: req, deadline: began.Add(cmp.Or(limit, planTimeFactor*check.Runner.TimeLimit))}
	p.later = (planTimeFactor - 1) * time.Duration(check.Run.Profile.Duration)
	check.Runner.Observe = p.observer("")
	run, err := check.run(ctx, false)
	if err != nil {
		return nil, err
	}
	p.plan = results.Plan{Check: *run, Reserve: req.Reserve.On(run.Volume), MaxRecovery: maxRecovery(req)}
	p.runTrials(ctx, compareSync, time.Since(began))
	p.plan.Ended = time.Now().UTC()
	return &p.plan, nil
}

// planner runs the trials of a plan.
type planner struct {
	req      Request
	plan     results.Plan
	deadline time.Time
	later    time.Duration // the estimated time of the trials that have not begun
	// confirmTime is what a full-length trial needs.
	confirmTime time.Duration
}

// runTrials runs all trials, unless the check has shown that they would be of no use.
func (p *planner) runTrials(ctx context.Context, compareSync bool, checkTime time.Duration) {
	check := &p.plan.Check
	v, c := capacity.OfPlan(&p.plan)
	blocked := c.Blocker != nil && c.Blocker.Outcome == evaluate.Failed
	complete := v.Demand != nil && len(check.SkippedSteps()) == 0
	if blocked || !complete || check.HasIncident(endingIncidents...) {
		return
	}
	p.confirmTime = checkTime
	for _, s := range check.Steps {
		if !s.UnderLoad() {
			p.confirmTime -= measure.Duration(float64(s.Rounds) * s.Seconds)
		}
	}
	p.findLimit(ctx, check.Workload, c.Trials)
	if compareSync {
		for _, other := range otherSyncModes(check.Workload) {
			p.trySyncMode(ctx, other)
		}
	}
	p.measureRecovery(ctx)
}

// endingIncidents are those after which no trial may run. Any other may be the effect of an overload.
var endingIncidents = []results.IncidentKind{results.Stalled, results.VolumeError, results.Full, results.Interrupted}

// maxRecovery returns the longest crash recovery that passes, in seconds, or 0 if any does.
func maxRecovery(req Request) (seconds float64) {
	for _, t := range profiles.Override(req.Profile.Thresholds, req.Thresholds...) {
		if t.Metric == measure.CrashRecovery {
			seconds = min(t.Value, cmp.Or(seconds, t.Value))
		}
	}
	return seconds
}

// findLimit brackets the highest load that passes and the limit, and confirms the load to recommend.
// trials has the result of the check.
func (p *planner) findLimit(ctx context.Context, w workload.Workload, trials []capacity.Trial) {
	largest, limitedBy := p.largestLoad(w)
	s := search{trials: trials, max: largest}
	for _, miss := range []results.Status{results.Warn, results.Fail} {
		for range maxBracketTrials {
			factor := s.next(miss)
			timeForConfirmation := time.Until(p.deadline) > 2*p.confirmTime
			if factor == 0 || !timeForConfirmation || !p.try(ctx, &s, results.Bracketing, w, factor) {
				break
			}
		}
	}
	below, above := capacity.Bracket(s.trials, results.Fail)
	if above == nil && below != nil && s.max <= below.Factor*searchOffset {
		p.plan.MachineLimit = limitedBy
	}
	factor := math.Inf(1)
	for range maxConfirmations {
		if passing := capacity.Limits(s.trials).Passing; passing != nil {
			factor = min(factor, passing.Factor)
		}
		if math.IsInf(factor, 1) {
			return
		}
		factor = roundDownLoad(w, factor*(1-capacity.Reserve))
		if !p.try(ctx, &s, results.Confirming, w, factor) {
			return
		}
		if recommended := capacity.Limits(s.trials).Recommended; recommended != nil && recommended.Factor >= factor {
			return
		}
	}
}

// roundDownLoad lowers factor until the rate of w has two significant digits.
func roundDownLoad(w workload.Workload, factor float64) float64 {
	rate := w.Rate() * factor
	unit := math.Pow(10, math.Floor(math.Log10(rate))-1)
	return math.Floor(rate/unit+1e-9) * unit / w.Rate()
}

// otherSyncModes returns w with each sync_interval of the comparison that it does not have. An interval
// of the user's takes the place of the short one.
func otherSyncModes(w workload.Workload) (others []workload.Workload) {
	with := func(interval workload.SyncInterval) workload.Workload {
		other := w
		other.Server.SyncInterval = interval
		return other
	}
	switch always := with(workload.SyncAlways); {
	case w.Server.SyncAlways():
		return []workload.Workload{with(0), with(shortSyncInterval)}
	case !always.WaitsForFsync(): // all streams are async
		return nil
	case w.Server.SyncInterval != 0:
		return []workload.Workload{always, with(0)}
	default:
		return []workload.Workload{always, with(shortSyncInterval)}
	}
}

// trySyncMode runs w as given, and then looks for the highest load that passes.
func (p *planner) trySyncMode(ctx context.Context, w workload.Workload) {
	var s search
	s.max, _ = p.largestLoad(w)
	for factor := 1.0; factor > 0 && len(s.trials) < maxSyncTrials; factor = s.next(results.Warn) {
		if !p.try(ctx, &s, results.OtherSync, w, factor) {
			return
		}
		for _, f := range s.trials[len(s.trials)-1].Problems {
			if f.Outcome == evaluate.Failed && f.Metric() == measure.Fsync { // no load changes it
				return
			}
		}
	}
}

// largestLoad returns the largest multiple of w that this machine can run in full, and the resource
// that allows no more.
func (p *planner) largestLoad(w workload.Workload) (factor float64, limitedBy measure.Resource) {
	low, high := 1e-5, 1e5
	for high > low*1.01 {
		middle := math.Sqrt(low * high)
		if short := p.shortage(w.Scaled(middle)); short != "" {
			high, limitedBy = middle, short
		} else {
			low = middle
		}
	}
	return roundDownLoad(w, low), limitedBy
}

// shortage returns the resource of the machine that is too small for a short trial of all of w, or "".
func (p *planner) shortage(w workload.Workload) measure.Resource {
	c, err := p.prepare(results.Bracketing, w, false)
	if err != nil {
		return "" // the trial reports it
	}
	limits := runner.Limits(&p.plan.Check.Recording, p.req.Reserve)
	for _, s := range c.Steps {
		if fitter, ok := s.Probe.(probes.Fitter); ok {
			limits.Time = s.Duration
			fitter.Fit(limits)
		}
		switch info := s.Probe.Info(); {
		case info.Fraction > 0:
			return info.LimitedBy
		case info.Footprint.Bytes > limits.Volume:
			return measure.ResourceSpace
		}
	}
	return ""
}

// prepare returns a check of w that runs only the steps under load, and has the rounds of the others from
// the plan's check. A short trial has no start-up, and needs real servers only where they decide the rate, or for
// needsAcks.
func (p *planner) prepare(purpose results.Purpose, w workload.Workload, needsAcks bool) (*Prepared, error) {
	req, profile := p.req, *p.req.Profile
	req.Profile, profile.Workload = &profile, w
	// With another sync mode, a step may be absent. Its thresholds then do not apply.
	profile.Thresholds, req.Thresholds = slices.Clone(profile.Thresholds), nil
	for i := range profile.Thresholds {
		profile.Thresholds[i].Inherited = true
	}
	c, err := Prepare(req)
	if err != nil {
		return nil, err
	}
	needsCluster := purpose == results.Confirming || w.WaitsForFsync() || needsAcks
	all := c.Steps
	c.Steps, c.Run.Steps = nil, nil
	for _, s := range all {
		described, isCluster := s.Describe(), s.Probe.Info().RunsCluster()
		switch {
		case !described.UnderLoad():
			c.Run.Steps = append(c.Run.Steps, described)
			c.Run.Rounds = append(c.Run.Rounds, reusableRounds(&p.plan.Check, described)...)
			continue
		case isCluster && !needsCluster, purpose != results.Confirming && described.Measures(measure.Startup):
			continue
		case purpose == results.Confirming:
		case isCluster:
			s.Duration = shorten(s.Duration, shortCluster)
		case described.Measures(measure.Backlog):
			s.Duration = shorten(s.Duration, shortWorkload)
		}
		c.Steps, c.Run.Steps = append(c.Steps, s), append(c.Run.Steps, s.Describe())
	}
	c.Run.Thresholds = profiles.Override(c.Run.Thresholds, p.req.Thresholds...)
	c.Run.Thresholds = slices.DeleteFunc(c.Run.Thresholds, func(t profiles.Threshold) bool {
		return c.Run.StepOf(t.Metric).Name == ""
	})
	return c, nil
}

// reusableRounds returns the rounds of a step of the check that a trial can use. The trial has its own canary, so
// it could not tell which rounds of a capacity fell into a stall.
func reusableRounds(check *results.Run, step results.Step) (rounds measure.Rounds) {
	for _, m := range []measure.Metric{measure.WriteIOPS, measure.WriteThroughput, measure.ReadThroughput} {
		if step.Measures(m) {
			rounds = append(rounds, evaluate.CapacityOf(&check.Recording, m).Readings.Rounds()...)
		}
	}
	if rounds == nil {
		return check.Rounds.OfStep(step.Name)
	}
	return rounds
}

func shorten(d time.Duration, share float64) time.Duration {
	return max(min(d, minTrial), scaled(d, share))
}

// try runs a trial at factor times w, and adds it to the plan and to s. It reports whether it did.
func (p *planner) try(
	ctx context.Context, s *search, purpose results.Purpose, w workload.Workload, factor float64,
) bool {
	w = w.Scaled(factor)
	name := fmt.Sprintf("at %s msg/s", measure.FormatValue(w.Rate(), measure.Count))
	if purpose == results.OtherSync {
		name += " with sync_interval=" + w.Server.SyncInterval.String()
	}
	c, err := p.prepare(purpose, w, purpose == results.OtherSync && factor == 1)
	if err != nil {
		p.note("the trial %s did not run: %v", name, err)
		return false
	}
	run := p.run(ctx, c, name)
	if run == nil {
		return false
	}
	trial := results.Trial{Purpose: purpose, Factor: factor, Run: *run}
	result := capacity.OfTrial(trial)
	if run.HasIncident(results.OutOfTime) && result.Status != results.Fail {
		p.note("the trial %s did not fit in the time limit", name)
		return false
	}
	if result.Partial && factor <= s.max { // free memory has changed
		s.max = factor * (1 - capacity.Reserve)
	}
	p.plan.Trials, s.trials = append(p.plan.Trials, trial), append(s.trials, result)
	return true
}

// run runs a trial until its first certain failure. It returns nil, after a note if that is news, if the
// trial has no result or an incident has ended the plan.
func (p *planner) run(ctx context.Context, c *Prepared, name string) *results.Run {
	left := time.Until(p.deadline)
	if len(p.plan.Incidents) > 0 {
		return nil
	} else if planned, _ := runner.PlannedTime(c.Steps); left < planned {
		p.note("the trial %s did not fit in the time limit", name)
		return nil
	}
	c.Runner.TimeLimit, c.Runner.Searched, c.Runner.Observe, c.Runner.Notes = left, true, p.observer(name), nil
	run, err := c.run(ctx, true)
	p.later = max(p.confirmTime/2, p.later-(left-time.Until(p.deadline)))
	if err != nil && ctx.Err() != nil {
		interrupted := results.Incident{Kind: results.Interrupted, At: time.Now().UTC(), Detail: ctx.Err().Error()}
		p.plan.Incidents = append(p.plan.Incidents, interrupted)
	}
	if err != nil {
		p.note("the trial %s did not run: %v", name, err)
		return nil
	}
	for _, in := range run.Incidents {
		if slices.Contains(endingIncidents, in.Kind) {
			p.plan.Incidents = append(p.plan.Incidents, in)
		} else if in.Kind == results.ToolError {
			p.note("the trial %s had an error: %s", name, in.Detail)
		}
	}
	if len(p.plan.Incidents) > 0 {
		p.note("the run ended before the trial %s had finished", name)
		return nil
	}
	return run
}

// measureRecovery sets the speed of a start-up after a crash, for a store that is so large that nothing else counts.
// The canary does not watch that, because it saturates the volume.
func (p *planner) measureRecovery(ctx context.Context) {
	const stored = 1 << 40
	w := p.plan.Check.Workload.Clone()
	for i, g := range w.Streams {
		w.Streams[i].Stored = max(g.Size, measure.Size(stored*g.ByteRate()/workload.Sum(w, workload.StreamGroup.ByteRate)))
	}
	step := runner.Step{Name: "startup", Probe: &probes.Startup{Workload: w}, Rounds: 1, Duration: ms}
	c := &Prepared{Runner: p.req.Runner, Steps: []runner.Step{step}}
	c.Run.Steps, p.later, p.confirmTime = []results.Step{step.Describe()}, 0, 0
	run := p.run(ctx, c, "of a crash recovery")
	if run == nil {
		return
	}
	if seconds := run.Rounds.Readings(measure.CrashRecovery).Median(); seconds > 0 {
		p.plan.RecoverySpeed = stored / seconds
	} else {
		p.note("crash recovery was not measured")
	}
}

// observer returns a function that reports the progress of one run as that of the whole plan.
func (p *planner) observer(trial string) func(runner.Progress) {
	return func(progress runner.Progress) {
		if trial != "" && progress.Step != "" {
			progress.Step += " " + trial
		}
		progress.Remaining = min(progress.Remaining+p.later, time.Until(p.deadline))
		repeatsWarning := trial != "" && progress.Note != "" && slices.Contains(p.plan.Check.Notes, progress.Note)
		if observe := p.req.Observe; observe != nil && !repeatsWarning {
			observe(progress)
		}
	}
}

func (p *planner) note(format string, args ...any) {
	p.plan.Notes = append(p.plan.Notes, fmt.Sprintf(format, args...))
}
