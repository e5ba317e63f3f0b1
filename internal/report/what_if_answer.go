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

// label returns the word before the headline.
func (r whatIfBuilder) label() string {
	switch {
	case r.problemDecides():
		return statusLabel(r.Status)
	case r.Status == results.Pass:
		return "SUFFICES"
	case r.Status == results.Warn, r.Status == results.Fail:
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
			also = []string{sentences(p.Headline, p.Fix)}
		}
		p = r.describeFinding(others[0])
		p.Also = also
		others = others[1:]
	}
	for _, f := range others {
		p.Also = append(p.Also, r.describeFinding(f).Headline)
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
	unknown := "This run does not show whether " + r.subject() + " can take that load."
	switch {
	case r.Short != nil:
		return r.shortageProblem()
	case r.Doubt != "":
		p := r.doubtProblem()
		p.Headline = unknown
		return p
	case r.Missing.Any():
		p := describeMissing(r.Missing, r.Changed.Workload)
		p.Headline = unknown
		return p
	case r.Unmodeled != nil:
		cause := fmt.Sprintf("The model does not cover your threshold %s. Apart from that, the load fits.", r.Unmodeled[0])
		return problem{Headline: unknown, Cause: cause, Fix: "Run a check of that load."}
	}
	headline := "By the model, " + r.subject() + " can take that load."
	if r.Forecast != nil {
		headline = sentences(headline, describeRunOut(r.Forecast, "It"))
		if out := r.Forecast.RunsOut; out != nil && slices.Contains(r.LowerBounds, out.Resource) {
			headline = sentences(headline, "It may last longer, because the test machine limited the measured rate")
		}
	}
	return problem{Headline: headline}
}

// shortageProblem describes what the other load lacks.
func (r whatIfBuilder) shortageProblem() problem {
	first := r.Short[0]
	subject := r.subject()
	if first.Setting != "" { // a limit is not the fault of the volume
		subject = "the workload"
	}
	p := problem{Headline: fmt.Sprintf("By the model, %s %s at that load.",
		subject, describeShortage(&capacity.RunOut{Resource: first.Resource, Setting: first.Setting}))}
	var figures []string
	for _, q := range comparedQuantities {
		required := q.of(r.After)
		if r.outcomeOf(q) != page.Failed || required.Required == 0 {
			continue
		}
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
	const check = "Run a check of that load."
	switch r.Doubt {
	case capacity.Refuted:
		observed := describeObservation(r.Checked, r.Unexplained)
		return problem{Cause: sentences("The model does not explain a problem of the check", capitalize(observed)), Fix: check}
	case capacity.OnlyLowerBound:
		cause := "The load needs " + describeShortages(r.MayBeShort) + ". The test machine limited that measurement, so the volume may be faster."
		return problem{Cause: cause, Fix: "Check the volume on a machine with more CPUs."}
	case capacity.UnknownFact:
		cause := "Without burst credits, or on a backend that all servers share, the load would need " + describeShortages(r.MayBeShort) + "."
		return problem{
			Cause: cause,
			Fix:   "For a cloud volume, add --volume-type and --instance-type. On pooled storage, check the volumes of all servers together.",
		}
	case capacity.NoRates:
	}
	return problem{Cause: "The run has no sustained IOPS and throughput of the volume.", Fix: check}
}
