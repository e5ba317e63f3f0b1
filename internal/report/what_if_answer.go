package report

// This file puts the answer on another load into words.

import (
	"fmt"
	"slices"

	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
)

const checkThatLoad = "Run a check of that load."

// label returns the word before the headline.
func (r whatIfBuilder) label() string {
	switch {
	case r.Status == results.Pass:
		return "SUFFICES"
	case r.problemDecides():
	case r.Short != nil, r.Status == results.Warn && r.Forecast.Status() != results.Pass:
		return "RUNS OUT"
	}
	return statusLabel(r.Status)
}

// problemDecides reports whether a problem that the volume has at any load is worse than what the model says. A warning
// never is, because the user has asked about the load.
func (r whatIfBuilder) problemDecides() bool {
	return r.Status > results.Warn && r.Problems != nil && r.Problems[0].Outcome.Status() == r.Status
}

// worstProblem returns the answer, with the other problems.
func (r whatIfBuilder) worstProblem() problem {
	p := r.modelProblem()
	others := r.Problems
	if r.problemDecides() {
		var also []string
		if r.Short != nil {
			also = []string{sentences(p.headline(), p.Fix)}
		}
		p = r.describeFinding(others[0])
		p.Also = also
		others = others[1:]
	}
	for _, f := range others {
		other := r.describeFinding(f)
		p.Also = append(p.Also, sentences(other.headline(), other.Cause))
	}
	p.Also = slices.Compact(p.Also)
	return p
}

// describeFinding describes one of the Problems.
func (r whatIfBuilder) describeFinding(f evaluate.Finding) problem {
	p := describe(r.Changed, f)
	if r.Checked.Together() && f.Rule != evaluate.RuleMemory {
		p.Cause = "On " + r.Checked.VolumeName() + ": " + p.Cause
	}
	return p
}

// subject returns what was measured, as the subject of a sentence.
func (r whatIfBuilder) subject() string {
	if r.Checked.Together() {
		return "the slowest volume"
	}
	return "this volume"
}

// modelProblem returns what the model says of the other load.
func (r whatIfBuilder) modelProblem() problem {
	unknown := stating("this run does not show whether " + r.subject() + " can take that load")
	switch {
	case r.Short != nil:
		return r.shortageProblem()
	case r.Checked.StoppedEarly:
		return problem{claim: unknown, Cause: "The check ended at its first failure, so it has not tested everything.", Fix: checkThatLoad}
	case r.Doubt != "":
		p := r.doubtProblem()
		p.claim = unknown
		return p
	case r.Missing.Any():
		p := describeMissing(r.Missing, r.Changed.Workload)
		p.claim = unknown
		return p
	case r.Unmodeled != nil:
		cause := fmt.Sprintf("The model does not cover your threshold %s. Apart from that, the load fits.", r.Unmodeled[0])
		return problem{claim: unknown, Cause: cause, Fix: checkThatLoad}
	}
	headline := "by the model, " + r.subject() + " can take that load."
	if r.Forecast != nil {
		headline = sentences(headline, describeRunOut(r.Forecast, "It"))
		if out := r.Forecast.RunsOut; out != nil && slices.Contains(r.LowerBounds, out.Resource) {
			headline = sentences(headline, "It may last longer, because the test machine limited the measured rate")
		}
	}
	return problem{claim: stating(headline)}
}

// shortageProblem describes what the other load lacks.
func (r whatIfBuilder) shortageProblem() problem {
	first := r.Short[0]
	subject := r.subject()
	if first.Setting != "" { // a limit is not the fault of the volume
		subject = "the workload"
	}
	p := problem{claim: stating(fmt.Sprintf("by the model, %s %s at that load",
		subject, describeShortage(&capacity.RunOut{Resource: first.Resource, Setting: first.Setting})))}
	var figures []string
	for _, short := range r.Short {
		i := slices.IndexFunc(comparedQuantities, func(q comparedQuantity) bool { return q.resource == short.Resource })
		if i < 0 || comparedQuantities[i].of(r.After).Required == 0 {
			continue
		}
		q := comparedQuantities[i]
		required := q.of(r.After)
		p.Cause = sentences(p.Cause, explainRequirement(capitalize(q.name), q.quantity, required, r.Changed.Workload, r.Changed.Thresholds))
		amount := quantityUnits[q.quantity].amount(required.Required)
		if q.quantity == volumetype.FsyncLatency {
			amount = "a median fsync of at most " + amount
		}
		figures = append(figures, amount)
	}
	if figures != nil {
		p.Fix = "Give each server a volume with " + page.JoinNames(figures)
		if r.Checked.Together() {
			p.Fix += ", while all of them are busy"
		}
	}
	var assets *capacity.Shortage
	if i := slices.IndexFunc(r.Short, func(s capacity.Shortage) bool { return s.Resource == capacity.HAAssets }); i >= 0 {
		assets = &r.Short[i]
	}
	p.Fix = sentences(p.Fix, describeLimitsToRaise(r.Changed.Workload, assets))
	return p
}

// doubtProblem returns the cause and the fix of the Doubt.
func (r whatIfBuilder) doubtProblem() problem {
	switch r.Doubt {
	case capacity.Refuted:
		observed := describeObservation(r.Checked, r.Unexplained)
		return problem{Cause: sentences("The model does not explain a problem of the check", capitalize(observed)), Fix: checkThatLoad}
	case capacity.OnlyLowerBound:
		return problem{
			Cause: sentences(r.describeMayBeShort("the check measured"), "The test machine limited that, so the volume may be faster"),
			Fix:   "Check the volume on a machine with more CPUs.",
		}
	case capacity.MoreServers:
		return problem{
			Cause: sentences(r.describeMayBeShort("if the additional servers share the backend, each has")),
			Fix:   "Check the volumes of all servers together.",
		}
	case capacity.UnevenRate:
		return problem{Cause: sentences(r.describeMayBeShort("at its slowest, the volume had about")), Fix: checkThatLoad}
	case capacity.UnknownFact:
		return problem{
			Cause: sentences(r.describeMayBeShort("without burst credits, or on a backend that all servers share, the volume may have")),
			Fix:   "For a cloud volume, add --volume-type and --instance-type. On pooled storage, check the volumes of all servers together.",
		}
	case capacity.NoRates:
	}
	return problem{Cause: "The run has no sustained IOPS and throughput of the volume.", Fix: checkThatLoad}
}

// describeMayBeShort compares the first amount that may be short with its need. offers introduces that amount.
func (r whatIfBuilder) describeMayBeShort(offers string) string {
	short := r.MayBeShort[0]
	unit := quantityUnits[volumetype.Throughput]
	if short.Resource == capacity.IOPS {
		unit = quantityUnits[volumetype.IOPS]
	}
	return fmt.Sprintf("The load needs %s, but %s %s", unit.amount(short.Required), offers, unit.amount(short.Offered))
}
