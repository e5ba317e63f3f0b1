package evaluate

import (
	"fmt"
	"slices"
	"strings"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// findCause returns the most likely cause of a violated threshold.
func findCause(o outcome) cause.Cause {
	if parts := o.step.PartsOf(o.m); len(parts) > 0 {
		return largestPart(parts)
	}
	if o.m.Kind == measure.Memory { // the rules of package cause are about latency
		return cause.Cause{Name: cause.Unknown}
	}
	rounds := o.violatingRounds()
	c := causeCase(o.run, o.step, rounds)
	c.Kind, c.Max, c.FailsWithoutCPUWait = o.m.Kind, o.threshold.Stat.Name == profiles.StatMax, o.ownEvidence().conclusive
	if o.unit() == measure.Seconds && o.value != nil {
		c.Seconds = max(*o.value, o.threshold.Value)
	}
	if c.Max && o.m.Kind == measure.Batch {
		c.Excess = projectedDuration(rounds) / o.threshold.Value
	} else if !o.perRound() { // an average loss of CPU time cannot explain one operation
		c.Excess = c.Seconds / o.threshold.Value
	}
	found := cause.Find(c)
	if found.IsHostContention() && o.beyondCPU() {
		return cause.Cause{Name: cause.Unknown, Evidence: []string{"the shortfall is too large for CPU contention"}}
	}
	return found
}

// causeCase returns the input of cause.Find for some rounds of a step.
func causeCase(run *results.Run, step results.Step, rounds []measure.Round) cause.Case {
	c := cause.Case{FileSystems: results.FileSystems(run.Volumes(step)), Rounds: rounds}
	c.IOLimit, c.IOLimitBelow = reachedIOLimit(run, rounds)
	return c
}

// ownEvidence returns the signs of a slow disk found under CPU contention. It returns none for a
// Raft step, because the CPU waits of its servers are unknown.
func (o outcome) ownEvidence() diskEvidence {
	if o.step.Raft {
		return diskEvidence{}
	}
	return o.evidence
}

// violatingRounds returns the rounds that violate the threshold on their own, or all if none does.
func (c check) violatingRounds() []measure.Round {
	var violating []measure.Round
	for _, r := range c.m.Rounds {
		x, ok := results.StatOf(c.threshold.Stat, r)
		if d := r.Distribution; ok && (!c.threshold.Passes(x) || d != nil && d.Lost() > 0) {
			violating = append(violating, r)
		}
	}
	if len(violating) == 0 {
		return c.m.Rounds
	}
	return violating
}

// projectedDuration returns how many seconds the slowest election storm would have taken without
// its timeout, or infinity if it made no progress. It prefers progress in writes, since most
// groups finish near the end.
func projectedDuration(rounds []measure.Round) (worst float64) {
	for _, r := range rounds {
		done := r.Progress
		if d := r.Distribution; done == 0 && d != nil {
			done = float64(d.Count()) / float64(d.Count()+d.Lost())
		}
		worst = max(worst, r.Elapsed/done)
	}
	return worst
}

// largestPart names the largest parts of a value that is too large.
func largestPart(parts []results.Part) cause.Cause {
	first := parts[0]
	c := cause.Cause{Name: cause.Part, Evidence: []string{fmt.Sprintf("%s accounts for %.0f%% (%s)", first.Name, 100*first.Share, first.Description)}}
	var next []string
	for _, p := range parts[1:min(maxListed, len(parts))] {
		next = append(next, fmt.Sprintf("%s %.0f%%", p.Name, 100*p.Share))
	}
	if len(next) > 0 {
		c.Evidence = append(c.Evidence, "then "+strings.Join(next, ", "))
	}
	return c
}

// partsFix returns the fix for the largest part that has one, and a different fix for another
// sizable part.
func partsFix(parts []results.Part) string {
	const maxFixes, minShare = 2, 0.1
	var fixes []string
	for _, p := range parts {
		repeated := slices.ContainsFunc(fixes, func(s string) bool { return strings.Contains(s, p.Fix) || strings.Contains(p.Fix, s) })
		if p.Fix != "" && !repeated && (len(fixes) == 0 || len(fixes) < maxFixes && p.Share >= minShare) {
			fixes = append(fixes, p.Fix)
		}
	}
	return strings.Join(fixes, "; ")
}

// cpusNeeded returns the CPUs that throttled rounds used plus those they were denied, or 0 if no
// CPU quota throttled them.
func cpusNeeded(run *results.Run, rounds []measure.Round) (needed float64) {
	for _, r := range rounds {
		if c := r.Context.CPU; c != nil && c.Throttled >= measure.CPUContentionLow {
			needed = max(needed, c.Own*float64(run.Host.CPUs)+c.Throttled)
		}
	}
	return needed
}

// quotaFix returns the fix for a run that a CPU quota throttled.
func quotaFix(run *results.Run) string {
	fix := fmt.Sprintf("give this run at least %.1f CPUs", cpusNeeded(run, run.Rounds()))
	if limits := run.Host.Limits; limits != nil && limits.CPUs > 0 {
		fix += fmt.Sprintf("; its CPU quota is %.3g", limits.CPUs)
	}
	return fix
}

// reachedIOLimit describes the cgroup I/O limit that rounds came close to, if any. below reports
// that it is on an underlying device: systemd sets it on the disk below a logical volume.
func reachedIOLimit(run *results.Run, rounds []measure.Round) (text string, below bool) {
	// Rounds have idle moments, so half of a limit is close. On an underlying device only a close
	// match distinguishes the limit from a saturated disk.
	const nearShare, nearShareBelow = 0.5, 0.9
	for _, r := range rounds {
		d := r.Context.Device
		if d == nil {
			continue
		}
		names := []string{d.Name}
		if d.Name == run.Volume.Device.Name {
			names = run.Volume.Devices()
		}
		for _, name := range names {
			share := nearShare
			if name != d.Name {
				share = nearShareBelow
			}
			near := func(done uint64, maxRate int64) bool {
				return maxRate > 0 && float64(done) >= share*float64(maxRate)*r.Elapsed
			}
			if l := run.Host.Limits.IOLimitOn(name); l != nil &&
				(near(d.Reads, l.Reads) || near(d.Writes, l.Writes) || near(d.ReadBytes, l.ReadBytes) || near(d.WrittenBytes, l.WriteBytes)) {
				return fmt.Sprintf("a cgroup limits %s to %s", l.Name, results.FormatIOLimit(*l)), name != d.Name
			}
		}
	}
	return "", false
}
