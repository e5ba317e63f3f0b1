package engine

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/internal/engine/runner"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Check runs the steps of the profile to evaluate its thresholds. A soak profile runs them until
// the time limit.
type Check struct{}

func (Check) newJob(req *Request) (*job, error) {
	profile, err := canonicalProfile(req.Options)
	if err != nil {
		return nil, err
	}
	p, err := newPlan(req.Options)
	if err != nil {
		return nil, err
	}
	p.notes = append(p.notes, p.workloadNotes(profile.Workload)...)
	j := baseJob(req, profile, p)
	j.result.Semaphore.Evaluated = p.evaluatedSemaphores(req.Options)
	j.policy.FinalSync, j.policy.ReportWaits = true, true
	if profile.Name != "quick" {
		j.policy.Hints.LessSpace = "--profile quick, " + j.policy.Hints.LessSpace
	}
	j.policy.Hints.LiveData = "--allow-live runs only rate-limited steps, and stops if latency rises"
	j.policy.Hints.NoMemoryDir = ", or skip these steps with --skip " + strings.Join(p.peerSteps(), ",")
	base := profileDriver{req: req, profile: profile}
	if profile.Soak {
		j.driver, j.policy = &soakDriver{base}, soakPolicy(j.policy)
	} else {
		j.driver = &checkDriver{profileDriver: base}
	}
	return j, nil
}

// profileDriver is what the check and soak drivers have in common.
type profileDriver struct {
	req     *Request
	profile profiles.Profile // from canonicalProfile
}

// Finish adds nothing: the steps and the profile are the whole result.
func (*profileDriver) Finish(*results.Run) {}

// applyBaseline records regressions from the baseline, if there is one, as incidents.
func (d *profileDriver) applyBaseline(r *runner.Runner) {
	if run := r.Result(); d.req.Baseline != nil && !run.Interrupted {
		d.req.Baseline.Apply(run)
	}
}

// countSets returns the number of sets that the planned rounds need. A set is one pass over the
// steps, in which each has at most one round.
func countSets(steps []*runner.Step) (sets int) {
	for _, s := range steps {
		sets = max(sets, s.Rounds)
	}
	return sets
}

// isDue reports whether s has a round in the given set. After every set it has had at least its
// proportional share of rounds, so a run that ends early leaves no step with too few.
func isDue(s *runner.Step, set, sets int) bool { return s.Done*sets < s.Rounds*set }

// checkDriver runs the planned rounds, and then extra rounds until every threshold is decided.
type checkDriver struct {
	profileDriver
	failFast *failFast // nil if the run may not end early
}

// Schedule implements runner.Driver.
func (d *checkDriver) Schedule(ctx context.Context, r *runner.Runner) {
	if d.req.FailFast && !d.synchronized() {
		var cancel context.CancelCauseFunc
		ctx, cancel = context.WithCancelCause(ctx)
		defer cancel(nil)
		d.failFast = newFailFast(r, d.profile.PlannedTime(), cancel)
	}
	d.runPlanned(ctx, r)
	d.runExtra(ctx, r)
	if d.failFast != nil {
		d.failFast.finish()
	}
	d.applyBaseline(r)
}

// synchronized reports whether the run starts together with others. Such runs are compared with
// each other, which needs all rounds of every step.
func (d *checkDriver) synchronized() bool { return !d.req.StartAt.IsZero() }

// round runs one round of s, under fail-fast if that is enabled, and reports whether it ran.
func (d *checkDriver) round(ctx context.Context, r *runner.Runner, s *runner.Step) bool {
	if d.failFast != nil {
		return d.failFast.round(ctx, s)
	}
	return runRound(ctx, r, s)
}

// minSets is the number of sets before the first evaluation. It takes three rounds to estimate
// the variation between rounds.
const minSets = 3

// runPlanned spreads each step's rounds over the run and shuffles each set, so that neither a slow
// period nor the preceding step biases a result. The first set keeps the profile's order, in which
// storms come last: on a very slow volume they leave writes in flight, and nothing can follow.
func (d *checkDriver) runPlanned(ctx context.Context, r *runner.Runner) {
	sets := countSets(r.Steps)
	for set := 1; set <= sets; set++ {
		if set > minSets && !d.synchronized() {
			d.trimDecided(r)
		}
		order := r.Steps
		if set > 1 {
			order = r.Shuffled(order)
		}
		for _, s := range order {
			if isDue(s, set, sets) && d.round(ctx, r, s) && d.failFast != nil {
				d.failFast.confirmSuspects(ctx)
			}
		}
	}
}

// trimDecided drops the remaining rounds of decided steps if an undecided one can use the time.
// A step with a threshold on its max latency keeps them, since any round may exceed that.
func (d *checkDriver) trimDecided(r *runner.Runner) {
	undecided := d.undecided(r, measure.Early)
	needsTime := func(s *runner.Step) bool { return undecided[s.Title()] && !s.Stopped && !s.Background }
	if !slices.ContainsFunc(r.Steps, needsTime) {
		return
	}
	onMax := func(t profiles.Threshold) bool { return t.Stat.Name == profiles.StatMax }
	for _, s := range r.Steps {
		if !needsTime(s) && !hasThreshold(s, d.profile.Thresholds, onMax) {
			s.Rounds = min(s.Rounds, max(s.Done, minSets))
		}
	}
}

// undecided returns the titles of the steps for which more rounds could decide a threshold or
// the comparison with the baseline.
func (d *checkDriver) undecided(r *runner.Runner, confidence measure.Confidence) map[string]bool {
	run := r.Result()
	undecided := evaluate.UndecidedSteps(run, confidence)
	if d.req.Baseline != nil {
		maps.Copy(undecided, d.req.Baseline.Undecided(run, confidence))
	}
	return undecided
}

// runExtra runs sets of the undecided steps until they are decided or time runs out. The first
// evaluation uses the verdict's confidence level. The repeated ones use a higher level, so that
// evaluating often does not produce a decision by chance.
func (d *checkDriver) runExtra(ctx context.Context, r *runner.Runner) {
	undecided := d.undecided(r, measure.Final)
	for ran := true; ran; {
		ran = false
		for _, s := range r.Shuffled(extraSet(r.Steps, undecided)) {
			ran = d.round(ctx, r, s) || ran
		}
		remaining := d.undecided(r, measure.Early)
		maps.DeleteFunc(undecided, func(title string, _ bool) bool { return !remaining[title] })
		if canary := runner.CanaryOf(r.Steps); canary != nil && remaining[canary.Title()] { // the extra rounds may have made it undecided
			undecided[canary.Title()] = true
		}
	}
}

// maxRoundsPerSet keeps a short step from running long after it is decided.
const maxRoundsPerSet = 5

// extraSet repeats each undecided step as often as its round fits into the longest of theirs;
// otherwise a cluster step would take most of the time. The canary runs alone only when no other
// step is undecided, because it can only revoke a pass that the others must earn first.
func extraSet(all []*runner.Step, undecided map[string]bool) (set []*runner.Step) {
	steps := slices.DeleteFunc(slices.Clone(all), func(s *runner.Step) bool { return !undecided[s.Title()] || s.Stopped })
	if len(steps) > 1 {
		steps = slices.DeleteFunc(steps, func(s *runner.Step) bool { return s.Background })
	}
	var longest time.Duration
	for _, s := range steps {
		longest = max(longest, s.MaxRoundTime)
	}
	for _, s := range steps {
		times := max(1, min(longest/max(s.MaxRoundTime, 1), maxRoundsPerSet))
		set = append(set, slices.Repeat([]*runner.Step{s}, int(times))...)
	}
	return set
}
