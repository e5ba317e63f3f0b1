package engine

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Search increases the workload, one dimension at a time, until a threshold fails. It needs a Budget.
type Search struct {
	Dimensions []string // empty selects all that a threshold depends on
}

func (m Search) newJob(req *Request) (*job, error) {
	unbudgeted := req.Options
	unbudgeted.Budget = 0 // a short search does not change the profile
	profile, err := checkedProfile(unbudgeted)
	if err != nil {
		return nil, err
	}
	profile.KeyMetrics = nil
	p, search, err := m.plan(req.Options, profile.Thresholds)
	if err != nil {
		return nil, err
	}
	j := baseJob(req, profile, p)
	j.driver, j.result.Plan, j.result.Semaphore.Evaluated = searchDriver{search}, search, p.semaphores(req.Options)
	j.policy.ReuseSpace, j.policy.OpenEnded = true, true
	j.policy.Similar = func(_, _ *runner.Step) bool { return true }
	return j, nil
}

// plan returns the dimensions to search, and the steps that depend on them at the profile's workload.
func (m Search) plan(o Options, thresholds []profiles.Threshold) (*plan, *results.Plan, error) {
	profile := *o.Profile
	if profile.Soak {
		return nil, nil, cmderr.Usagef("profile %s has one load for hours, and a plan tries many: name another --profile", profile.Name)
	}
	profile.MaxDuration, profile.Planned = profiles.Duration(o.Budget), 0 // rounds keep their length
	o.Profile = &profile
	p, err := newPlan(o)
	if err != nil {
		return nil, nil, err
	}
	for _, name := range m.Dimensions {
		if _, err := lookupDimension(name, Dimensions()); err != nil {
			return nil, nil, err
		}
	}
	search := &results.Plan{}
	var initial []*runner.Step
	for _, known := range dimensions {
		named := slices.Contains(m.Dimensions, known.name)
		if known.fixed || len(m.Dimensions) > 0 && !named {
			continue
		}
		d := known.result(profile.Workload)
		switch steps := affectedSteps(p.steps, d, thresholds); {
		case len(steps) == 0 && named:
			return nil, nil, untestedError(&profile, known)
		case len(steps) == 0:
		case d.Extrapolate:
			for _, s := range o.withBothCiphers(steps) {
				initial = addDimension(search, d, initial, s)
			}
		default:
			initial = addDimension(search, d, initial, steps...)
		}
	}
	if len(initial) == 0 {
		return nil, nil, cmderr.Usagef("no limit at level fail of profile %s depends on its workload: name another --profile", profile.Name)
	}
	for _, s := range p.steps {
		if s.Info().LoadCapped {
			p.notes = append(p.notes, fmt.Sprintf("step %s is not tried here, and may break a limit with less than this plan finds: check runs it", s.Name))
		}
	}
	p.steps = initial
	return p, search, nil
}

// addDimension adds d to search with a starting point for each step, and returns initial with the
// steps of those points. If the workload has no value for d, all start at the largest of theirs.
func addDimension(search *results.Plan, d results.Dimension, initial []*runner.Step, steps ...*runner.Step) []*runner.Step {
	d.Points = []results.Point{}
	inWorkload, largest := d.Required > 0, 0.0
	for _, s := range steps {
		largest = max(largest, valueOf(s, d))
	}
	if !inWorkload || d.Extrapolate {
		d.Required = max(d.Required, largest)
	}
	for _, s := range steps {
		value := d.Required
		if d.Extrapolate {
			value, d.With = largest, storeFormat(s)
		} else if raised, err := withValue(s, d, value); err == nil && !inWorkload && valueOf(s, d) != value {
			s = raised
		}
		if !slices.Contains(initial, s) {
			initial = append(initial, s)
		}
		d.Points = append(d.Points, results.Point{Value: value, BaseStep: s.Title(), Step: s.Title()})
	}
	search.Dimensions = append(search.Dimensions, d)
	return initial
}

// searchDriver adds a step for each value that it tries, and records it as a point in search.
type searchDriver struct{ search *results.Plan }

// Prepare changes no step: a value that does not fit is a result of the search.
func (searchDriver) Prepare(*runner.Runner) {}

// Finish adds nothing: Schedule keeps the result's Plan current.
func (searchDriver) Finish(*results.Run) {}

// Schedule gives each dimension an equal share of the time that remains when it starts.
func (d searchDriver) Schedule(ctx context.Context, r *runner.Runner) {
	d.search.Reserve = r.Space().Reserve
	all := d.search.Dimensions
	for i := range all {
		left := time.Until(r.Deadline) - runner.CleanupTime
		searchDimension(ctx, r, &all[i], time.Now().Add(left/time.Duration(len(all)-i)))
	}
}

// searchDimension first runs the starting points until one fails. It then raises the value for
// each step in turn, at most to what the preceding steps sustained.
func searchDimension(ctx context.Context, r *runner.Runner, d *results.Dimension, until time.Time) {
	starts := slices.DeleteFunc(slices.Clone(d.Points), func(p results.Point) bool { return p.Step != p.BaseStep })
	sustained := func(p results.Point) float64 { return evaluate.Search(r.Result(), *d).Edge(p.BaseStep).Sustained }
	for _, p := range starts {
		if tryPoint(ctx, r, d, p); sustained(p) == 0 {
			break
		}
	}
	ceiling := math.Inf(1)
	growth := time.Duration(1)
	if d.Extrapolate { // the next value takes twice as long
		growth = 2
	}
	for _, p := range starts {
		s := stepTitled(r.Steps, p.BaseStep)
		for last := time.Duration(0); r.Halted() == nil && time.Until(until) > growth*last && r.HasTime(retryOf(s)); {
			value, more := evaluate.Search(r.Result(), *d).Next(p.BaseStep, ceiling)
			if !more {
				break
			}
			start := time.Now()
			if next, ok := addPoint(r, d, s, value); ok {
				tryPoint(ctx, r, d, next)
			}
			last = time.Since(start)
		}
		if ceiling = min(ceiling, sustained(p)); ceiling == 0 {
			return
		}
	}
}

// stepTitled returns the step with the given title, or nil.
func stepTitled(steps []*runner.Step, title string) *runner.Step {
	if i := slices.IndexFunc(steps, func(s *runner.Step) bool { return s.Title() == title }); i >= 0 {
		return steps[i]
	}
	return nil
}

// tryPoint measures a point. It starts over once if this machine's CPU or memory made the result
// inconclusive in a way that more rounds cannot fix, as with a max latency.
func tryPoint(ctx context.Context, r *runner.Runner, d *results.Dimension, p results.Point) {
	s := stepTitled(r.Steps, p.Step)
	runUntilDecided(ctx, r, s)
	retry := retryOf(s)
	if !r.HasTime(retry) {
		return
	}
	found := evaluate.Step(r.Result(), p.Step, measure.Final)
	if found.Status != results.Inconclusive || found.Undecided || found.Cause == nil || !found.Cause.OfHost() {
		return
	}
	if known := stepTitled(r.Steps, retry.Title()); known != nil {
		retry = known // from another dimension
	} else {
		r.Steps = append(r.Steps, retry)
	}
	p.Step = retry.Title()
	d.Points = append(d.Points, p)
	runUntilDecided(ctx, r, retry)
}

// addPoint adds a point for s at value, and reports whether it can run. If not, the point records why.
func addPoint(r *runner.Runner, d *results.Dimension, s *runner.Step, value float64) (p results.Point, ok bool) {
	p = results.Point{Value: value, BaseStep: s.Title(), Step: s.Name + " " + variantAt(s, *d, value)}
	next, err := withValue(s, *d, value)
	if err == nil {
		err = r.CheckStep(next)
	}
	if err != nil {
		p.SkipReason = err.Error()
	} else {
		r.Steps = append(r.Steps, next)
	}
	d.Points = append(d.Points, p)
	return p, err == nil
}

// runUntilDecided runs s until its fail thresholds are decided: fewer rounds than planned if it
// fails, and up to twice as many if it is undecided.
func runUntilDecided(ctx context.Context, r *runner.Runner, s *runner.Step) {
	if s.Done > 0 {
		return // measured for another dimension
	}
	for s.Done < 2*s.Rounds && roundOrExtra(ctx, r, s) {
		confidence := measure.Early // stricter, because of the repeated evaluation
		if s.Done == s.Rounds || s.Done == 2*s.Rounds {
			confidence = measure.Final
		}
		found := evaluate.Step(r.Result(), s.Title(), confidence)
		if found.Status == results.Fail || s.Done >= s.Rounds && !found.Undecided {
			break
		}
	}
}
