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

// findCause returns the most likely cause of a missed threshold.
func findCause(o outcome) cause.Cause {
	if o.run.Cluster != nil {
		return clusterCause(o)
	}
	found := cause.Cause{Name: cause.Unknown}
	if o.m.Kind != measure.Memory { // neither the volume nor the CPUs explain memory use
		found = cause.Find(o.causeCase(o.roundsToExplain()))
	}
	if found.Name == cause.CPU {
		return found
	}
	if parts := o.step.PartsOf(o.m); len(parts) > 0 {
		return largestPart(parts)
	}
	if o.fsyncBound() {
		found.Evidence = slices.Insert(found.Evidence, 0, "the fsync rate is below the message rate")
	}
	return found
}

// roundsToExplain returns the violating rounds. If one round is enough for a miss, CPU contention
// must explain each of them, so it prefers a round that it does not explain.
func (o outcome) roundsToExplain() []measure.Round {
	rounds := o.violatingRounds()
	contended := func(rounds ...measure.Round) bool { return cause.Find(o.causeCase(rounds)).Name == cause.CPU }
	if !worstRoundDecides(o.threshold, o.unit()) || !contended(rounds...) {
		return rounds
	}
	for _, r := range rounds {
		if !contended(r) {
			return []measure.Round{r}
		}
	}
	return rounds
}

// causeCase returns the input of cause.Find for some rounds of o's measurement.
func (o outcome) causeCase(rounds []measure.Round) cause.Case {
	c := causeCase(o.run, rounds)
	c.Kind, c.Max, c.Shortfall = o.m.Kind, o.threshold.Stat.Name == profiles.StatMax, o.isCapacity()
	if o.unit() == measure.Seconds && !c.Shortfall {
		c.Bound, c.Seconds = o.threshold.Value, o.threshold.Value
		if o.value != nil {
			c.Seconds = max(*o.value, c.Bound)
		}
	}
	return c
}

// isCapacity reports whether a miss means that the volume does not sustain a rate.
func (c check) isCapacity() bool {
	return c.threshold.Op.HigherIsBetter() || c.m.Kind == measure.Backlog
}

// measuresIOPS reports whether the metric is the volume's write IOPS.
func (c check) measuresIOPS() bool {
	return c.m.ID == measure.WriteIOPS
}

// fsyncBound reports whether the threshold is on the message rate or backlog of a workload whose
// messages wait for an fsync.
func (c check) fsyncBound() bool {
	messageRate := c.isCapacity() && c.unit() == measure.PerSecond && !c.measuresIOPS()
	return c.run.Profile.Workload.SyncAlways() && (messageRate || c.m.Kind == measure.Backlog)
}

// findFix returns a fix that is more specific than the usual one for o's cause, or "".
func findFix(o outcome) string {
	if o.cause == nil {
		return ""
	}
	if o.run.Cluster != nil {
		return clusterFix(*o.cause)
	}
	switch o.cause.Name {
	case cause.Part:
		return partsFix(o.step.PartsOf(o.m))
	case cause.CPU:
		if cpusNeeded(o.run, o.m.Rounds) > 0 {
			return quotaFix(o.run)
		}
	case cause.Device, cause.Network, cause.FileSystem:
		if o.isCapacity() {
			return capacityFix(o.check)
		}
	}
	return ""
}

// The fixes for a volume that does not sustain a rate.
const (
	fsyncFix       = "use a volume with lower fsync latency, or lower the message rate (more IOPS do not help)"
	groupCommitFix = "; nats-server 2.15 shares fsyncs between the messages of a replicated stream"
	throughputFix  = "use a volume with more throughput (more provisioned MB/s, or a local SSD), or lower the message rate or size"
	iopsFix        = "use a volume with more provisioned IOPS, or put fewer active consumers on it"
	backlogFix     = "use a volume with more IOPS or throughput, or lower the message rate"
)

// capacityFix returns the fix for the resource that is short.
func capacityFix(c check) string {
	w := c.run.Profile.Workload
	switch {
	case c.fsyncBound() && w.FsyncPerMessage && w.Replicated():
		return fsyncFix + groupCommitFix
	case c.fsyncBound():
		return fsyncFix
	case c.unit() == measure.BytesPerSecond:
		return throughputFix
	case c.measuresIOPS():
		return iopsFix
	}
	return backlogFix
}

// causeCase returns the input of cause.Find for some rounds.
func causeCase(run *results.Run, rounds []measure.Round) cause.Case {
	c := cause.Case{FileSystem: run.Volume.FileSystem, BlockDevice: run.Volume.Device.Name != "", Rounds: rounds}
	c.IOLimit, c.IOLimitBelow = reachedIOLimit(run, rounds)
	return c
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
		worthListing := len(fixes) == 0 || len(fixes) < maxFixes && p.Share >= minShare
		if p.Fix != "" && !repeated && worthListing {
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
			if l := run.Host.Limits.IOLimitOn(name); l != nil {
				nearIOPS := near(d.Reads, l.Reads) || near(d.Writes, l.Writes)
				nearThroughput := near(d.ReadBytes, l.ReadBytes) || near(d.WrittenBytes, l.WriteBytes)
				if nearIOPS || nearThroughput {
					return fmt.Sprintf("a cgroup limits %s to %s", l.Name, results.FormatIOLimit(*l)), name != d.Name
				}
			}
		}
	}
	return "", false
}
