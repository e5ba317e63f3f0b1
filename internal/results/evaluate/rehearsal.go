package evaluate

// This file judges what real servers did in a rehearsal, by the promises of the verdicts. rehearsal_cause.go finds the cause of
// a problem, and rehearsal_models.go lets the observations overrule the models.

import (
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
)

// RuleRehearsal is about a phase of a rehearsal, or about its end. The Scope of its findings is the title of that.
const RuleRehearsal Rule = "rehearsal"

// The reasons of RuleRehearsal, with the meaning of Value and Bound.
const (
	SlowAcks            Reason = "slow-acks"            // the max ack, and the promise
	LostPublishes       Reason = "lost-publishes"       // so many of Bound
	LostLeaders         Reason = "lost-leaders"         // so many streams
	SlowFailover        Reason = "slow-failover"        // its time, and the promise
	KilledForMemory     Reason = "killed-for-memory"    // the peak, and the limit or 0
	ExceededMemory      Reason = "exceeded-memory"      // the same, for a limit that was not enforced
	MissingMessages     Reason = "missing-messages"     // so many
	UndeliveredMessages Reason = "undelivered-messages" // so many
	NotCompleted        Reason = "not-completed"
)

// PhaseTitles name the phases in findings and reports.
var PhaseTitles = map[measure.PhaseName]string{
	measure.SteadyPhase:  "steady load",
	measure.KillPhase:    "failover",
	measure.RestartPhase: "restart",
	measure.ReplacePhase: "replacement",
}

// JudgePhase returns the finding on a phase of the rehearsal of a run, which may have passed.
func JudgePhase(run *results.Run, p measure.Phase) Finding {
	// The first of the worst is the one that explains the others.
	f := slices.MaxFunc(
		[]Finding{judgeMemory(run.Rehearsal, p), judgeLosses(run, p), judgeFailover(p), judgeAcks(p), judgeEnd(p)},
		func(a, b Finding) int { return int(a.Outcome.Status() - b.Outcome.Status()) })
	f.Rule = RuleRehearsal
	f.Scope = PhaseTitles[p.Name]
	f.duringCatchup = p.Name == measure.ReplacePhase
	if !f.IsProblem() {
		return f
	}
	f.Bottleneck = new(bottleneckOf(run, p, f.Reason))
	if f.Bottleneck.Resource == CPUBottleneck { // a busy machine makes no volume look worse
		f.doubt()
	}
	return f
}

// doubt makes a fault undecided.
func (f *Finding) doubt() {
	switch f.Outcome {
	case Failed:
		f.Outcome = Inconclusive
	case Warned:
		f.Outcome = Undecided
	}
}

func judgeMemory(r *measure.Rehearsal, p measure.Phase) Finding {
	peak, server := r.PeakMemory(p)
	f := Finding{Outcome: Failed, Value: new(float64(peak)), Bound: float64(r.MemoryLimit)}
	switch {
	case r.MemoryLimit > 0 && peak > r.MemoryLimit && !r.Hosts[server].LimitEnforced:
		f.Reason = ExceededMemory
	case p.OutOfMemory != nil:
		f.Reason = KilledForMemory
	default:
		f.Outcome = Passed
	}
	return f
}

func judgeLosses(run *results.Run, p measure.Phase) Finding {
	switch {
	case p.LeadersLost > 0:
		return Finding{Outcome: Failed, Reason: LostLeaders, Value: new(float64(p.LeadersLost))}
	case p.Acks.Lost() == 0:
		return Finding{Outcome: Passed}
	}
	f := Finding{Outcome: Failed, Reason: LostPublishes, Value: new(float64(p.Acks.Lost())), Bound: float64(p.Acks.Attempted())}
	if p.Name == measure.ReplacePhase && acceptsTimeouts(run) {
		f.Outcome = Warned
	}
	return f
}

// acceptsTimeouts reports whether the user has allowed a wait during a replacement that is longer than a client's timeout.
func acceptsTimeouts(run *results.Run) bool {
	return slices.ContainsFunc(run.Thresholds, func(t profiles.Threshold) bool {
		return t.Custom && t.Metric == metrics.ReplacementWait && t.Level == profiles.LevelFail && t.Passes(results.WarnPromise.Ack.Seconds())
	})
}

func judgeFailover(p measure.Phase) Finding {
	if p.Name != measure.KillPhase || p.OutOfMemory != nil {
		return Finding{Outcome: Passed}
	}
	took := func(seconds float64) float64 {
		if seconds == 0 { // the phase ended first
			return p.To - p.From
		}
		return seconds
	}
	pass, warn := results.PassPromise, results.WarnPromise
	streams := byPromises(SlowFailover, took(p.Took), pass.StreamFailover.Seconds(), warn.StreamFailover.Seconds())
	consumers := byPromises(SlowFailover, took(p.ConsumersTook), pass.ConsumerFailover.Seconds(), warn.ConsumerFailover.Seconds())
	if consumers.Outcome.Status() > streams.Outcome.Status() {
		return consumers
	}
	return streams
}

func judgeAcks(p measure.Phase) Finding {
	if p.Acks.Count() == 0 {
		return Finding{Outcome: Passed}
	}
	return byPromises(SlowAcks, p.Acks.Max(), results.PassPromise.Ack.Seconds(), results.WarnPromise.Ack.Seconds())
}

// byPromises compares some seconds with what PASS and WARN promise.
func byPromises(reason Reason, seconds, pass, warn float64) Finding {
	switch {
	case seconds < pass:
		return Finding{Outcome: Passed}
	case seconds < warn:
		return Finding{Outcome: Warned, Reason: reason, Value: &seconds, Bound: pass}
	}
	return Finding{Outcome: Failed, Reason: reason, Value: &seconds, Bound: warn}
}

// judgeEnd leaves a server that has not caught up undecided, because no verdict promises a time for that.
func judgeEnd(p measure.Phase) Finding {
	if p.TimedOut {
		return Finding{Outcome: Inconclusive, Reason: NotCompleted}
	}
	return Finding{Outcome: Passed}
}

// JudgeReplicas returns the finding on the end of a rehearsal, which passes only if all of it has run.
func JudgeReplicas(r *measure.Rehearsal) Finding {
	f := Finding{Rule: RuleRehearsal, Outcome: Failed, Scope: "replicas"}
	v := r.Verification
	lacksPhase := r.Phase(measure.SteadyPhase) == nil || r.Phase(measure.RestartPhase) == nil
	switch {
	case v == nil, v.Acked == 0, len(v.Missing) == 0, lacksPhase:
		return Finding{Rule: RuleRehearsal, Outcome: Inconclusive, Reason: NotCompleted}
	case slices.Max(v.Missing) > 0:
		f.Reason = MissingMessages
		f.Value = new(float64(slices.Max(v.Missing)))
		f.Bottleneck = &Bottleneck{Server: slices.Index(v.Missing, slices.Max(v.Missing))}
	case v.Undelivered > 0:
		f.Reason = UndeliveredMessages
		f.Value = new(float64(v.Undelivered))
	default:
		f.Outcome = Passed
	}
	return f
}

// rehearsalProblems returns the problems of the rehearsal of a run, if it has one.
func rehearsalProblems(run *results.Run) (problems []Finding) {
	r := run.Rehearsal
	if r == nil {
		return nil
	}
	endedByPhase := false
	for _, p := range r.Phases {
		f := JudgePhase(run, p)
		endedByPhase = f.IsProblem() && (p.TimedOut || p.OutOfMemory != nil)
		if f.IsProblem() {
			problems = append(problems, f)
		}
	}
	if end := JudgeReplicas(r); end.IsProblem() && !endedByPhase {
		problems = append(problems, end)
	}
	return forOtherSetup(run, problems)
}

// forOtherSetup returns what the problems of a rehearsal mean for a run that may stand for a lighter load, another volume or
// other memory settings. Only the wait for a volume has a model, so any other problem remains as a doubt.
func forOtherSetup(run *results.Run, problems []Finding) (remaining []Finding) {
	prediction := run.Prediction
	hasOtherLoad := prediction != nil && (hasGivenSpeed(run) || prediction.Tested == nil || !prediction.Tested.NoLighter)
	server := run.Workload.Server
	hasMoreMemory := run.Rehearsal.MemoryLimit > 0 && int64(server.Memory) > run.Rehearsal.MemoryLimit
	hasOtherMemory := hasMoreMemory || int64(server.GoMemLimit) != run.Rehearsal.GoMemLimit
	for _, f := range problems {
		isOfMemory := f.Bottleneck != nil && f.Bottleneck.Resource == MemoryBottleneck
		switch {
		case hasOtherLoad && isWaitForVolume(f) && run.Rehearsal.Verification != nil: // see overruleReplacement
			continue
		case f.Reason == MissingMessages:
		case hasOtherLoad, hasOtherMemory && isOfMemory:
			f.otherSetup = f.IsFault()
			f.doubt()
		}
		remaining = append(remaining, f)
	}
	return remaining
}

// isWaitForVolume reports whether f is about publishes that waited for a volume during a replacement.
func isWaitForVolume(f Finding) bool {
	isWait := f.Reason == SlowAcks || f.Reason == LostPublishes
	return isWait && f.duringCatchup && f.Bottleneck.Resource == VolumeBottleneck
}
