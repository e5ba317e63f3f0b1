package planreport

// This file puts the answer on another load into words.

import (
	"fmt"
	"slices"

	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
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
	return prose.StatusLabel(r.Status)
}

// problemDecides reports whether a problem that the volume has at any load is worse than what the model says. A warning
// never is, because the user has asked about the load.
func (r whatIfBuilder) problemDecides() bool {
	return r.Status > results.Warn && r.Problems != nil && r.Problems[0].Outcome.Status() == r.Status
}

// worstProblem returns the answer, with the other problems.
func (r whatIfBuilder) worstProblem() checkreport.Problem {
	p := r.modelProblem()
	others := r.distinctProblems()
	if r.problemDecides() {
		model := p
		p = r.describeFinding(others[0])
		if p.Removes != nil { // that volume also has the rates
			model.Fix = ""
		}
		if r.Short != nil {
			p.Also = []string{prose.Sentences(model.Headline(), model.Fix)}
		}
		others = others[1:]
	}
	for _, f := range others {
		other := r.describeFinding(f)
		p.Also = append(p.Also, prose.Sentences(other.Headline(), other.Cause))
	}
	return p
}

// distinctProblems returns the worst of the Problems of each check.
func (r whatIfBuilder) distinctProblems() (worst []evaluate.Finding) {
	for _, same := range results.GroupBy(r.Problems, func(f evaluate.Finding) string { return f.Check().Name }) {
		worst = append(worst, same[0])
	}
	return worst
}

// describeFinding describes one of the Problems.
func (r whatIfBuilder) describeFinding(f evaluate.Finding) checkreport.Problem {
	p := checkreport.Describe(r.Changed, f, r.Problems...)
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
func (r whatIfBuilder) modelProblem() checkreport.Problem {
	unknown := checkreport.Stating("this run does not show whether " + r.subject() + " can take that load")
	switch {
	case r.Short != nil:
		return r.shortageProblem()
	case r.Checked.StoppedEarly:
		return checkreport.Problem{Claim: unknown, Cause: "The check ended at its first failure, so it has not tested everything.", Fix: checkThatLoad}
	case r.Doubt != "":
		p := r.doubtProblem()
		p.Claim = unknown
		return p
	case r.Missing.Any():
		p := checkreport.DescribeMissing(r.Missing, r.Changed.Workload)
		p.Claim = unknown
		return p
	case r.Unmodeled != nil:
		cause := fmt.Sprintf("The model does not cover your threshold %s. Apart from that, the load fits.", r.Unmodeled[0])
		return checkreport.Problem{Claim: unknown, Cause: cause, Fix: checkThatLoad}
	}
	headline := "by the model, " + r.subject() + " can take that load."
	if r.Forecast != nil {
		headline = prose.Sentences(headline, describeRunOut(r.Forecast, "It"))
		if out := r.Forecast.RunsOut; out != nil && slices.Contains(r.LowerBounds, out.Resource) {
			headline = prose.Sentences(headline, "It may last longer, because the test machine limited the measured rate")
		}
	}
	return checkreport.Problem{Claim: checkreport.Stating(headline)}
}

// shortageProblem describes what the other load lacks.
func (r whatIfBuilder) shortageProblem() checkreport.Problem {
	first := r.Short[0]
	subject := r.subject()
	if first.Setting != "" { // a limit is not the fault of the volume
		subject = "the workload"
	}
	p := checkreport.Problem{Claim: checkreport.Stating(fmt.Sprintf("by the model, %s %s at that load",
		subject, describeShortage(&capacity.RunOut{Resource: first.Resource, Setting: first.Setting})))}
	var figures []string
	for _, short := range r.Short {
		i := slices.IndexFunc(comparedQuantities, func(q comparedQuantity) bool { return q.resource == short.Resource })
		if i < 0 || comparedQuantities[i].of(r.After).Required == 0 {
			continue
		}
		q := comparedQuantities[i]
		required := q.of(r.After)
		p.Cause = prose.Sentences(p.Cause, explainRequirement(prose.Capitalize(q.name), q.quantity, required, r.Changed.Workload, r.Changed.Thresholds))
		amount := prose.QuantityUnits[q.quantity].Amount(required.Required)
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
	p.Fix = prose.Sentences(p.Fix, checkreport.DescribeLimitsToRaise(r.Changed.Workload, assets))
	return p
}

// doubtProblem returns the cause and the fix of the Doubt.
func (r whatIfBuilder) doubtProblem() checkreport.Problem {
	switch r.Doubt {
	case capacity.Refuted:
		observed := checkreport.DescribeObservation(r.Checked, r.Unexplained)
		return checkreport.Problem{Cause: prose.Sentences("The model does not explain a problem of the check", prose.Capitalize(observed)), Fix: checkThatLoad}
	case capacity.OnlyLowerBound:
		return checkreport.Problem{
			Cause: prose.Sentences(r.describeMayBeShort("the check measured"), "The test machine limited that, so the volume may be faster"),
			Fix:   "Check the volume on a machine with more CPUs.",
		}
	case capacity.MoreServers:
		return checkreport.Problem{
			Cause: prose.Sentences(r.describeMayBeShort("if the additional servers share the backend, each has")),
			Fix:   "Check the volumes of all servers together.",
		}
	case capacity.UnevenRate:
		return checkreport.Problem{Cause: prose.Sentences(r.describeMayBeShort("at its slowest, the volume had about")), Fix: checkThatLoad}
	case capacity.UnknownFact:
		return checkreport.Problem{
			Cause: prose.Sentences(r.describeMayBeShort("without burst credits, or on a backend that all servers share, the volume may have")),
			Fix:   "For a cloud volume, add --volume-type and --instance-type. On pooled storage, check the volumes of all servers together.",
		}
	case capacity.NoRates:
	}
	return checkreport.Problem{Cause: "The run has no sustained IOPS and throughput of the volume.", Fix: checkThatLoad}
}

// describeMayBeShort compares the first amount that may be short with its need. offers introduces that amount.
func (r whatIfBuilder) describeMayBeShort(offers string) string {
	short := r.MayBeShort[0]
	unit := prose.QuantityUnits[volumetype.Throughput]
	if short.Resource == capacity.IOPS {
		unit = prose.QuantityUnits[volumetype.IOPS]
	}
	return fmt.Sprintf("The load needs %s, but %s %s", unit.Amount(short.Required), offers, unit.Amount(short.Offered))
}
