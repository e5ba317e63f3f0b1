package simrun

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/sim"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
)

// Outcome is how a verdict compares with the ground truth.
type Outcome string

// The outcomes. A false pass is any verdict but fail or inconclusive on a volume that should fail.
const (
	Correct       Outcome = "correct"
	Inconclusive  Outcome = "inconclusive"
	FalsePass     Outcome = "false-pass"
	FalseFail     Outcome = "false-fail"
	FalseWarning  Outcome = "false-warning"
	MissedWarning Outcome = "missed-warning"
)

// Outcomes lists all outcomes.
var Outcomes = []Outcome{Correct, Inconclusive, FalsePass, FalseFail, FalseWarning, MissedWarning}

// Wrong reports whether the verdict contradicts the truth.
func (o Outcome) Wrong() bool { return o != Correct && o != Inconclusive }

// Score is the verdict of a run next to the ground truth of its volume.
type Score struct {
	Scenario Scenario
	Verdict  results.Verdict
	Truth    results.Status
	// Margin is the factor by which the volume is away from another true verdict: one of
	// sim.Margins, or 1 for a borderline volume.
	Margin  float64
	Outcome Outcome

	thresholds []thresholdTruth
}

// Score evaluates a run of the scenario and compares the verdict with the truth.
func (s Scenario) Score(run *results.Run) Score {
	score := Score{Scenario: s, Verdict: evaluate.Run(run), thresholds: thresholdTruths(s.Volume, run)}
	score.Truth, score.Margin = trueStatus(score.thresholds)
	score.Outcome = classify(score.Verdict, score.Truth)
	return score
}

// trueStatus returns the correct verdict and its margin: one clearly violated threshold is
// a clear fail, and a clear pass needs all thresholds to be clearly met.
func trueStatus(all []thresholdTruth) (status results.Status, margin float64) {
	margin = sim.Margins[0]
	for _, level := range []profiles.Level{profiles.LevelFail, profiles.LevelWarn} {
		violated := 0.0
		for _, th := range all {
			if th.threshold.Level == level && !th.met {
				violated = max(violated, th.margin)
			}
		}
		if violated > 0 && level == profiles.LevelFail {
			return results.Fail, violated
		}
		if violated > 0 {
			return results.Warn, min(margin, violated)
		}
		for _, th := range all {
			if th.threshold.Level == level {
				margin = min(margin, th.margin)
			}
		}
	}
	return results.Pass, margin
}

// classify compares a verdict with the true status. It ignores warnings that belong to no
// threshold, such as a change point.
func classify(v results.Verdict, truth results.Status) Outcome {
	got, inconclusiveWarning := results.Pass, false
	for _, f := range v.Findings {
		switch {
		case f.Contended: // it does not affect the verdict
		case f.Status != results.Warn || f.Threshold != nil && !f.Undecided:
			got = max(got, f.Status)
		case f.Threshold != nil:
			inconclusiveWarning = true
		}
	}
	switch {
	case got == results.Inconclusive:
		return Inconclusive
	case got != truth && got == results.Fail:
		return FalseFail
	case got != truth && truth == results.Fail:
		return FalsePass
	case got == results.Pass && inconclusiveWarning:
		return Inconclusive
	case got == truth:
		return Correct
	case truth == results.Warn:
		return MissedWarning
	}
	return FalseWarning
}

// finding returns the finding for the threshold, if the verdict has one.
func (th thresholdTruth) finding(v results.Verdict) (results.Finding, bool) {
	i := slices.IndexFunc(v.Findings, func(f results.Finding) bool {
		return f.Threshold != nil && f.Threshold.Text == th.threshold.Text && f.Step == th.step
	})
	if i < 0 {
		return results.Finding{}, false
	}
	return v.Findings[i], true
}

// Explain describes the scenario and each finding that differs from a clear truth.
func (s Score) Explain() string {
	var b strings.Builder
	fmt.Fprintf(&b, "  verdict  %v, truth %v by a factor of %v\n  volume   %v\n  machine  %v\n", s.Verdict.Status, s.Truth, s.Margin, s.Scenario.Volume, s.Scenario.Machine)
	for _, th := range s.thresholds {
		if f, ok := th.finding(s.Verdict); ok && th.margin > 1 && (f.Undecided || f.Status == results.Inconclusive || th.met != (f.Status == results.Pass)) {
			fmt.Fprintf(&b, "  %s, %s\n    truth  met: %v, by a factor of %v\n    got    %v: %s\n", th.threshold.Text, th.step, th.met, th.margin, f.Status, f.Reason())
		}
	}
	for _, f := range s.Verdict.Findings {
		if f.Threshold == nil {
			fmt.Fprintf(&b, "  %s: %s\n", f.Name, f.Reason())
		}
	}
	return b.String()
}
