package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

const (
	// planTimeFactor is the most time that a plan may take, as a multiple of its check's.
	planTimeFactor = 4
	// A trial runs the workload and the cluster for this share of their time in the check, and for at least
	// minTrial, in which a rate can be measured.
	trialShare, minTrial = 0.4, 3 * time.Second
	// predictedTrials is the number of trials for each boundary after which the search only bisects.
	predictedTrials = 3
)

// Plan checks the workload of req, and then runs trials with multiples of it. compareSync adds one with
// the other sync mode. req.Duration is the time of the whole plan. An error means that the check
// has no result.
func Plan(ctx context.Context, req Request, compareSync bool) (*results.Plan, error) {
	if req.Profile.Soak {
		return nil, cmderr.Usagef("profile %s is a soak test: choose another --profile for plan", req.Profile.Name)
	}
	if !req.Host.Qualifies() {
		return nil, cmderr.Usagef("measuring the capacity of a volume needs Linux; plan --requirements works everywhere")
	}
	began, limit := time.Now(), req.Duration
	req.Duration /= planTimeFactor
	check, err := Prepare(req)
	if err != nil {
		return nil, err
	}
	p := &planner{req: req, deadline: began.Add(cmp.Or(limit, planTimeFactor*check.Runner.TimeLimit))}
	p.later = 2 * time.Duration(check.Run.Profile.Duration)
	check.Runner.Observe = p.observer("")
	run, err := check.run(ctx, false)
	if err != nil {
		return nil, err
	}
	p.plan.Check = *run
	p.plan.Hostname, _ = os.Hostname() // the report can do without it
	p.runTrials(ctx, compareSync)
	p.plan.Ended = time.Now().UTC()
	return &p.plan, nil
}

// planner runs the trials of a plan.
type planner struct {
	req      Request
	plan     results.Plan
	deadline time.Time
	later    time.Duration // the estimated time of the trials that have not begun
	// withCluster is set if real servers did not pass the check, so that each trial needs them.
	withCluster bool
}

// runTrials runs all trials, unless the check has shown that they would be of no use.
func (p *planner) runTrials(ctx context.Context, compareSync bool) {
	check := &p.plan.Check
	v, c := capacity.OfPlan(&p.plan)
	complete := v.Demand != nil && len(check.SkippedSteps()) == 0
	if c.Blocker != nil || !complete || check.HasIncident(endingIncidents...) {
		return
	}
	p.withCluster = slices.ContainsFunc(c.Trials[0].Problems, func(f evaluate.Finding) bool {
		return check.StepOf(f.Metric()).Measures(metrics.PublishAck)
	})
	p.plan.Unfinished = !p.search(ctx, c.Trials)
	if compareSync {
		p.compareSync(ctx)
	}
}

// endingIncidents are those after which no trial may run. Any other may be the effect of an overload.
var endingIncidents = []results.IncidentKind{results.Stalled, results.VolumeError, results.Full, results.Interrupted}

// search finds the highest load that passes, and then the highest that does not fail. trials has the result of
// the check. It reports whether it got to the end.
func (p *planner) search(ctx context.Context, trials []capacity.Trial) (finished bool) {
	w := p.plan.Check.Workload
	top := highestLevel(func(factor float64) bool { return p.shortage(w.Scaled(factor)) == "" })
	p.plan.MachineLimit = p.shortage(w.Scaled(factorAt(top + 1)))
	add := func(level int) bool {
		trial := p.try(ctx, w, factorAt(level))
		if trial != nil {
			p.plan.Trials, trials = append(p.plan.Trials, *trial), append(trials, capacity.OfTrial(*trial))
		}
		return trial != nil
	}
	// One disturbance must not keep the search below the workload while most of the volume is unused.
	const higher = 2
	if check := trials[0]; check.Status > results.Warn && check.Used < 0.5 && top >= higher && !add(higher) {
		return false
	}
	for _, miss := range []results.Status{results.Warn, results.Inconclusive} {
		for n := 0; capacity.Limits(trials).Contradiction == nil; n++ {
			level, more := nextLevel(trials, miss, top, n < predictedTrials)
			if !more {
				break
			} else if !add(level) {
				return false
			}
		}
	}
	return true
}

// compareSync runs the workload as given with sync always, or with the default if it has that.
func (p *planner) compareSync(ctx context.Context) {
	w := p.plan.Check.Workload
	if w.Server.SyncAlways() {
		w.Server.SyncInterval = 0
	} else if w.Server.SyncInterval = workload.SyncAlways; !w.WaitsForFsync() {
		p.note("sync_interval was not compared, because streams with persist_mode async ignore it")
		return
	}
	p.plan.OtherSync = p.try(ctx, w, 1)
}

// shortage returns the resource of the machine that is too small for a trial of all of w, or "".
func (p *planner) shortage(w workload.Workload) measure.Resource {
	c, err := p.prepare(w)
	if err != nil {
		return "" // the trial reports it
	}
	limits := runner.Limits(&p.plan.Check.Recording, p.req.Reserve)
	for _, s := range c.Steps {
		s, _ = s.Fit(limits)
		switch info := s.Probe.Info(); {
		case info.Fraction > 0:
			return info.LimitedBy
		case limits.Memory > 0 && info.TotalMemory(limits.ServersInMemory) > limits.Memory:
			return measure.ResourceMemory
		case info.Footprint.Bytes > limits.Volume:
			return measure.ResourceSpace
		}
	}
	return ""
}

// prepare returns a check of w that runs only the steps under load, and has the rounds of the others from
// the plan's check. Three servers on one machine run only a small load, so a trial has them only where they decide.
func (p *planner) prepare(w workload.Workload) (*Prepared, error) {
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
	all := c.Steps
	c.Steps, c.Run.Steps = nil, nil
	for _, s := range all {
		described, isCluster := s.Describe(), s.Probe.Info().RunsCluster()
		switch {
		case !described.UnderLoad():
			c.Run.Steps = append(c.Run.Steps, described)
			c.Run.Rounds = append(c.Run.Rounds, reusableRounds(&p.plan.Check, described)...)
			continue
		case isCluster && !w.WaitsForFsync() && !p.withCluster:
			continue
		case isCluster, described.Measures(metrics.Backlog):
			s.Duration = max(min(s.Duration, minTrial), scaled(s.Duration, trialShare))
		}
		c.Steps, c.Run.Steps = append(c.Steps, s), append(c.Run.Steps, s.Describe())
	}
	c.Run.Thresholds = profiles.Override(c.Run.Thresholds, w.Rate(), p.req.Thresholds...)
	c.Run.Thresholds = slices.DeleteFunc(c.Run.Thresholds, func(t profiles.Threshold) bool {
		return c.Run.StepOf(t.Metric).Name == ""
	})
	return c, nil
}

// reusableRounds returns the rounds of a step of the check that a trial can use. The trial has its own canary, so
// it could not tell which rounds of a capacity fell into a stall.
func reusableRounds(check *results.Run, step results.Step) (rounds measure.Rounds) {
	for _, m := range []metrics.Metric{metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput} {
		if step.Measures(m) {
			rounds = append(rounds, evaluate.CapacityOf(&check.Recording, m).Readings.Rounds()...)
		}
	}
	if rounds == nil {
		return check.Rounds.OfStep(step.Name)
	}
	return rounds
}

// try runs a trial at factor times w, until its first certain failure. It returns nil, after a note if that is
// news, if the trial has no result or an incident has ended the plan.
func (p *planner) try(ctx context.Context, w workload.Workload, factor float64) *results.Trial {
	w = w.Scaled(factor)
	name := fmt.Sprintf("at %s msg/s", units.FormatValue(w.Rate(), units.Count))
	if w.Server != p.plan.Check.Workload.Server {
		name += " with sync_interval=" + w.Server.SyncInterval.String()
	}
	if len(p.plan.Incidents) > 0 {
		return nil
	}
	run, err := p.run(ctx, w, name)
	if err != nil {
		if ctx.Err() != nil {
			interrupted := results.Incident{Kind: results.Interrupted, At: time.Now().UTC(), Detail: ctx.Err().Error()}
			p.plan.Incidents = append(p.plan.Incidents, interrupted)
		}
		p.note("the trial %s did not run: %v", name, err)
		return nil
	}
	for _, in := range run.Incidents {
		if slices.Contains(endingIncidents, in.Kind) {
			p.plan.Incidents = append(p.plan.Incidents, in)
		}
	}
	trial := &results.Trial{Factor: factor, Run: *run}
	toolError := slices.IndexFunc(run.Incidents, func(in results.Incident) bool {
		return in.Kind == results.ToolError || in.Kind == results.OutOfMemory
	})
	switch failed := capacity.OfTrial(*trial).Status == results.Fail; {
	case len(p.plan.Incidents) > 0:
		p.note("the run ended before the trial %s had finished", name)
	case toolError >= 0 && !failed:
		p.note("the trial %s had an error: %s", name, run.Incidents[toolError].Detail)
	case run.HasIncident(results.OutOfTime) && !failed:
		p.note("the trial %s did not finish: %v", name, errNoTime)
	default:
		return trial
	}
	return nil
}

var errNoTime = errors.New("no time was left; use a longer --duration")

// run runs the steps of a trial of w.
func (p *planner) run(ctx context.Context, w workload.Workload, name string) (*results.Run, error) {
	c, err := p.prepare(w)
	if err != nil {
		return nil, err
	}
	left := time.Until(p.deadline)
	planned, _ := runner.PlannedTime(c.Steps)
	if left < planned {
		return nil, errNoTime
	}
	p.later = max(planned, p.later-planned) // the number of trials is unknown, so one more is always expected
	c.Runner.TimeLimit, c.Runner.Searched, c.Runner.Observe, c.Runner.Notes = left, true, p.observer(name), nil
	return c.run(ctx, true)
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
