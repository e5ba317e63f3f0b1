package engine

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// planSearch plans the steps that a plan begins with: those that the dimensions matter to, with
// what the profile asks. Limits are those of the profile.
func planSearch(o *Options, limits []profiles.Limit) (*plan, error) {
	profile := *o.Profile
	if profile.Steady {
		return nil, usagef("profile %s has one load for hours, and a plan tries many: name another --profile", profile.Name)
	}
	profile.Budget, profile.Planned = profiles.Duration(o.Budget), 0 // rounds keep their length
	o.Profile = &profile
	p, err := newPlan(*o)
	if err != nil {
		return nil, err
	}
	p.search = &results.Plan{}
	wanted := map[string]bool{}
	for _, name := range o.Search {
		if _, err := dimensionOf(name, Dimensions()); err != nil {
			return nil, err
		}
		wanted[name] = true
	}
	var begun []*plannedStep
	for _, known := range dimensions {
		if known.fixed {
			continue
		}
		d := known.of(profile.Workload)
		steps := p.about(d, limits)
		if wanted[d.Name] && len(steps) == 0 {
			return nil, untested(&profile, known)
		}
		if len(wanted) > 0 && !wanted[d.Name] || len(steps) == 0 {
			continue
		}
		if d.Extrapolate {
			for _, s := range o.eachCipher(steps) {
				begun = p.begin(d, begun, s)
			}
			continue
		}
		begun = p.begin(d, begun, steps...)
	}
	if len(begun) == 0 {
		return nil, usagef("no limit at level fail of profile %s depends on its workload: name another --profile", profile.Name)
	}
	for _, s := range p.steps {
		if s.probe.Info().Capped {
			p.notes = append(p.notes, fmt.Sprintf("step %s is not tried here, and may break a limit with less than this plan finds: check runs it", s.Name))
		}
	}
	p.steps = begun
	p.need, p.target, p.peer = probes.Need{}, probes.Need{}, probes.Need{}
	p.addNeeds(*o)
	return p, nil
}

// begin adds a dimension to the plan with the steps that it begins with, and these steps to
// those of the dimensions before it. What the profile says nothing of is asked of all steps
// as it is of the one that has most.
func (p *plan) begin(d results.Dimension, begun []*plannedStep, steps ...*plannedStep) []*plannedStep {
	d.Points = []results.Point{}
	said, most := d.Asked > 0, 0.0
	for _, s := range steps {
		most = max(most, s.value(d))
	}
	if !said || d.Extrapolate {
		d.Asked = max(d.Asked, most)
	}
	for _, s := range steps {
		value := d.Asked
		if d.Extrapolate {
			value, d.With = most, s.stored()
		} else if more, err := s.at(d, value); err == nil && !said && s.value(d) != value {
			s = more
		}
		if !slices.Contains(begun, s) {
			begun = append(begun, s)
		}
		d.Points = append(d.Points, results.Point{Value: value, Of: s.Title(), Step: s.Title()})
	}
	p.search.Dimensions = append(p.search.Dimensions, d)
	return begun
}

// search finds how far each dimension goes. Each gets an equal part of the time that is left,
// so that what one does not need is the next one's.
func (e *engine) search(ctx context.Context) {
	e.plan.search.Reserve = e.main().reserve
	all := e.plan.search.Dimensions
	for i := range all {
		left := time.Until(e.deadline) - closing
		e.searchAlong(ctx, &all[i], time.Now().Add(left/time.Duration(len(all)-i)))
	}
}

// searchAlong makes a dimension larger until a step does not meet its limits. First the steps are
// run with what the profile asks, which other dimensions may have done, until one does not meet
// them; then each step is taken as far as the ones before it came.
func (e *engine) searchAlong(ctx context.Context, d *results.Dimension, until time.Time) {
	asked := slices.DeleteFunc(slices.Clone(d.Points), func(p results.Point) bool { return p.Step != p.Of })
	carried := func(p results.Point) float64 { return evaluate.Search(e.end(), *d).Edge(p.Of).Sustained }
	for _, p := range asked {
		if e.tryPoint(ctx, d, p); carried(p) == 0 {
			break
		}
	}
	most := math.Inf(1)
	longer := time.Duration(1)
	if d.Extrapolate { // the next value takes twice as long
		longer = 2
	}
	for _, p := range asked {
		s := e.plan.titled(p.Of)
		for spent := time.Duration(0); e.halted == nil && time.Until(until) > longer*spent && e.timeFor(s.again()); {
			load, more := evaluate.Search(e.end(), *d).Next(p.Of, most)
			if !more {
				break
			}
			began := time.Now()
			if next, ok := e.point(d, s, load); ok {
				e.tryPoint(ctx, d, next)
			}
			spent = time.Since(began)
		}
		if most = min(most, carried(p)); most == 0 {
			return
		}
	}
}

// titled is the step with a title, nil where there is none.
func (p *plan) titled(title string) *plannedStep {
	i := slices.IndexFunc(p.steps, func(s *plannedStep) bool { return s.Title() == title })
	if i < 0 {
		return nil
	}
	return p.steps[i]
}

// tryPoint tries a value, and once more where this machine's own CPU or memory spoiled it in a
// way that further rounds cannot mend: a maximum stands.
func (e *engine) tryPoint(ctx context.Context, d *results.Dimension, p results.Point) {
	s := e.plan.titled(p.Step)
	e.try(ctx, s)
	if !e.timeFor(s.again()) {
		return
	}
	held := evaluate.Step(e.end(), p.Step, measure.Final)
	if held.Status != results.Inconclusive || held.Undecided || held.Cause == nil || !held.Cause.OfHost() {
		return
	}
	second := s.again()
	if known := e.plan.titled(second.Title()); known != nil {
		second = known // for another dimension
	} else {
		e.plan.steps = append(e.plan.steps, second)
	}
	p.Step = second.Title()
	d.Points = append(d.Points, p)
	e.try(ctx, second)
}

// point adds a step with a larger or smaller value to the run. It is not ok where that cannot
// be run, which the dimension tells.
func (e *engine) point(d *results.Dimension, s *plannedStep, value float64) (p results.Point, ok bool) {
	p = results.Point{Value: value, Of: s.Title(), Step: s.Name + " " + s.variantAt(*d, value)}
	next, err := s.at(*d, value)
	if err == nil {
		err = e.holds(next)
	}
	if err != nil {
		p.Refused = err.Error()
	} else {
		e.plan.steps = append(e.plan.steps, next)
	}
	d.Points = append(d.Points, p)
	return p, err == nil
}

// holds says whether a step has the room that it needs.
func (e *engine) holds(s *plannedStep) error {
	if unfit := s.probe.Info().Unfit; unfit != "" {
		return errors.New(unfit)
	}
	if err := s.fitsInMemory(freeMemory()); err != nil {
		return err
	}
	alone := plan{steps: []*plannedStep{s}}
	alone.addNeeds(e.req.Options)
	for i, g := range groundsOf(e.req, &alone) {
		facts := e.grounds[i].Facts
		if free := facts.AvailableBytes - e.grounds[i].reserve; g.need.Bytes > free {
			return fmt.Errorf("%s would need %s, and %s has %s besides the reserve", s.Title(), size(g.need.Bytes), facts.Path, size(max(0, free)))
		}
		if e.grounds[i].lacksFiles(g.need) {
			return fmt.Errorf("%s would need %d inodes, and %s has %d free", s.Title(), g.need.Files, facts.Path, facts.InodesFree)
		}
	}
	return nil
}

// try runs the rounds of a step until its limits at level fail are decided: not all where it
// does not meet them, up to twice as many where that is open.
func (e *engine) try(ctx context.Context, s *plannedStep) {
	if s.done > 0 {
		return // for another dimension
	}
	held := results.Finding{}
	for s.done < 2*s.Rounds && e.round(ctx, s) {
		sure := measure.Early // the looks that are more than one verdict has
		if s.done == s.Rounds || s.done == 2*s.Rounds {
			sure = measure.Final
		}
		held = evaluate.Step(e.end(), s.Title(), sure)
		if held.Status == results.Fail || s.done >= s.Rounds && !held.Undecided {
			break
		}
	}
}
