package engine

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"

	"storebench/internal/engine/runner"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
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
	p.notes = append(p.notes, profile.Workload.Assumptions()...)
	j := baseJob(req, profile, p)
	j.result.Semaphore.Evaluated = p.evaluatedSemaphores(req.Options)
	j.policy.FinalSync, j.policy.ReportWaits = true, true
	if profile.Name != "quick" {
		j.policy.Hints.LessSpace = "--profile quick, " + j.policy.Hints.LessSpace
	}
	j.policy.Hints.LiveData = "--allow-live runs only rate-limited steps, and stops if latency rises"
	j.policy.Hints.NoMemoryDir = ", or skip these steps with --skip " + strings.Join(p.clusterSteps(), ",")
	base := profileDriver{req: req, profile: profile}
	if profile.Soak {
		j.driver, j.policy = &soakDriver{base}, soakPolicy(j.policy)
	} else {
		j.driver = newCheckDriver(base)
	}
	req.MaxDuration = p.timeLimit(req.Options)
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

// checkDriver runs the planned rounds.
type checkDriver struct {
	profileDriver
	// certainFailure returns a failure that no later round can reverse, or nil. It is nil if the
	// run may not end early.
	certainFailure func(*results.Run) *results.Finding
}

func newCheckDriver(base profileDriver) *checkDriver {
	d := &checkDriver{profileDriver: base}
	if base.req.FailFast {
		d.certainFailure = evaluate.CertainFailure
	}
	return d
}

// Schedule implements runner.Driver.
func (d *checkDriver) Schedule(ctx context.Context, r *runner.Runner) {
	if d.certainFailure != nil {
		d.runUntilFailure(ctx, r)
	} else {
		d.runPlanned(ctx, r)
	}
	d.applyBaseline(r)
}

// runPlanned runs all planned rounds.
func (*checkDriver) runPlanned(ctx context.Context, r *runner.Runner) {
	for s := range plannedRounds(r) {
		r.Round(ctx, s)
	}
}

// plannedRounds yields the step of each round that is due. It spreads a step's rounds over the run
// and shuffles each set, so that neither a slow period nor the preceding step biases a result. The
// first set keeps the profile's order, in which storms come last: on a very slow volume they leave
// writes in flight for a long time.
func plannedRounds(r *runner.Runner) iter.Seq[*runner.Step] {
	return func(yield func(*runner.Step) bool) {
		sets := countSets(r.Steps)
		for set := 1; set <= sets; set++ {
			order := r.Steps
			if set > 1 {
				order = shuffled(order)
			}
			for _, s := range order {
				if s.Stopped || !isDue(s, set, sets) {
					continue
				}
				if !yield(s) {
					return
				}
			}
		}
	}
}

// shuffled returns steps in random order.
func shuffled(steps []*runner.Step) []*runner.Step {
	order := slices.Clone(steps)
	rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	return order
}
