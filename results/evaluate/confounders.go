package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// confounders is stage 3: the reasons why the comparison with a threshold may mislead.
// They apply in order, each to the outcome of the one before.
//
// To add one, add an entry here, and its scenario to TestRules. Raise results.Rules if a
// verdict can change.
var confounders = []confounder{
	// First, since the pass that it can grant must still face the others.
	{"CPU contention", discountCPUWait},

	{"warm page cache", withholdPass(warmCache)},
	{"files cached with metadata", withholdPass(inlineFiles)},
	{"missing rounds", withholdPass(missingRounds)},
	{"hang", withholdPass(hungRun)},
	{"histogram overflow", withholdPass(histogramOverflow)},
	{results.GrowingBacklog, withholdPass(growingBacklog)},

	{"short timeout", shortTimeout},
	{"host shortage", hostShortage},
	{"canary tail", canaryTail},
	{"canary median", canaryMedian},
}

// confounder is a named rule. Its function returns the outcome unchanged if it does not apply.
type confounder struct {
	name  string
	apply func(outcome) outcome
}

// applyTo applies the rule, and records its name if it changed the result.
func (c confounder) applyTo(before outcome) outcome {
	after := c.apply(before)
	if after.status != before.status || after.undecided != before.undecided {
		after.changedBy = append(slices.Clip(before.changedBy), c.name)
	}
	return after
}

// outcome is the result so far of evaluating one threshold on one measurement. Stages pass it by value.
type outcome struct {
	check
	estimate
	compared  results.Status // before any confounder
	status    results.Status // Pass, Inconclusive or Fail, whatever the threshold's level
	undecided bool           // more rounds could decide it
	changedBy []string       // names of confounders

	reason string       // if set, replaces the description of the comparison
	notes  []string     // follow the reason
	cause  *cause.Cause // nil until a rule or stage 4 names one

	excluded bool         // the estimate leaves out samples taken under CPU contention
	evidence diskEvidence // found under CPU contention
	origin   *outcome     // the original outcome, if the canary's measurement replaced it
	canary   string       // title of the canary step, if it should run longer
}

// withReason returns o with a new reason in place of the previous reason and notes.
func (o outcome) withReason(format string, args ...any) outcome {
	o.reason, o.notes = fmt.Sprintf(format, args...), nil
	return o
}

// withNote returns o with one more note.
func (o outcome) withNote(format string, args ...any) outcome {
	o.notes = append(slices.Clip(o.notes), fmt.Sprintf(format, args...))
	return o
}

// violates reports whether the point estimate violates the threshold, significantly or not.
func (o outcome) violates() bool { return o.value != nil && !o.threshold.Passes(*o.value) }

// reported applies the threshold's level: a warn-level threshold is at most a warning.
func (o outcome) reported() (status results.Status, undecided bool) {
	if o.threshold.Level != profiles.LevelWarn || o.status == results.Pass {
		return o.status, o.undecided
	}
	return results.Warn, o.undecided || o.status == results.Inconclusive
}

// stepsToExtend returns the titles of the steps whose further rounds could decide o.
func (o outcome) stepsToExtend() (titles []string) {
	if _, undecided := o.reported(); undecided {
		titles = append(titles, o.step.Title())
	}
	if o.canary != "" {
		titles = append(titles, o.canary)
	}
	return titles
}

// withholdPass returns a rule that turns a pass into inconclusive if findReason returns a reason.
func withholdPass(findReason func(check) string) func(outcome) outcome {
	return func(o outcome) outcome {
		if o.status != results.Pass {
			return o
		}
		reason := findReason(o.check)
		if reason == "" {
			return o
		}
		o.status = results.Inconclusive
		return o.withReason("within the threshold, but %s", reason)
	}
}

// warmCache returns a reason if the page cache may have served reads that had to be cold.
func warmCache(c check) string {
	for _, r := range c.m.Rounds {
		if cache := r.Context.Cache; !cache.Cold() {
			return "the page cache may have been warm: " + cmp.Or(cache.Unknown,
				fmt.Sprintf("%s of %s pages were still cached", measure.Comma(cache.Resident), measure.Comma(cache.Pages)))
		}
	}
	return ""
}

// inlineFiles returns a reason if one device read per small file would push a maximum over the
// threshold. btrfs stores such files in its metadata, which cannot be evicted.
func inlineFiles(c check) string {
	for _, r := range c.m.Rounds {
		cache, device := r.Context.Cache, r.Context.Device
		if c.threshold.Stat.Name != profiles.StatMax || cache == nil || device == nil || r.Distribution == nil {
			continue
		}
		extra := float64(cache.InMetadata) * device.ReadSeconds / float64(max(1, r.Distribution.Count()))
		if extra > 0 && !c.threshold.Passes(r.Distribution.Max()+extra) {
			return "small files were cached with the file system's metadata; after a reboot each may need a read, which took " +
				measure.FormatValue(device.ReadSeconds, measure.Seconds)
		}
	}
	return ""
}

// missingRounds returns a reason if some rounds of the step did not produce the metric.
func missingRounds(c check) string {
	measured, total := 0, c.step.RoundsMeasured()
	for _, r := range c.m.Rounds {
		if _, ok := results.StatOf(c.threshold.Stat, r); ok {
			measured++
		}
	}
	if measured == total {
		return ""
	}
	return fmt.Sprintf("measured in only %d of %d rounds", measured, total)
}

// histogramOverflow returns a reason if latencies exceeded the histogram's range.
func histogramOverflow(c check) string {
	if clamped := measure.LostIn(c.m.Rounds).Clamped; clamped > 0 {
		return measure.Plural(clamped, "operation") + " exceeded the histogram range, so the tail is unknown"
	}
	return ""
}

// growingBacklog returns a reason if an open-loop latency rose throughout most rounds, and at least
// two. Only the end of the round kept it under the threshold.
func growingBacklog(c check) string {
	if c.step.Loop != measure.OpenLoop || c.m.Kind != measure.Latency {
		return ""
	}
	growing := 0
	for _, r := range c.m.Rounds {
		if latencyGrows(r) {
			growing++
		}
	}
	if growing <= max(1, len(c.m.Rounds)/2) {
		return ""
	}
	return "only because rounds are short: operations arrived faster than they completed, so the backlog grew"
}

// latencyGrows reports whether the median latency rose in each quarter of a round.
func latencyGrows(r measure.Round) bool {
	// The least growth, as a share of the round's duration. A 5% overload reaches it.
	const minGrowth = 0.03
	if r.Distribution == nil {
		return false
	}
	var quarters [4]float64
	all := r.Distribution.Slices()
	if len(all) < len(quarters) {
		return false
	}
	for i := range quarters {
		var medians []float64
		for _, s := range all[i*len(all)/4 : (i+1)*len(all)/4] {
			medians = append(medians, s.Median)
		}
		quarters[i] = measure.Median(medians)
	}
	growth := minGrowth * r.Elapsed // a third of it by the third quarter, or it is a stall at the end
	return slices.IsSorted(quarters[:]) && quarters[3]-quarters[0] > growth && quarters[2]-quarters[0] > growth/3
}

// shortTimeout handles a threshold that is inconclusive only because operations timed out
// before reaching it. More rounds cannot decide that; a longer timeout can.
func shortTimeout(o outcome) outcome {
	if o.status != results.Inconclusive {
		return o
	}
	all := measure.MergedRounds(o.m.Rounds)
	if len(all.Censored) == 0 {
		return o
	}
	completed := mapRounds(o.m.Rounds, func(r measure.Round) measure.Round {
		if r.Distribution != nil {
			r.Distribution = r.Distribution.AtLeast()
		}
		return r
	})
	if o.compareOn(completed).status != results.Pass {
		return o
	}
	timeout := duration(all.Censored[len(all.Censored)-1].Seconds).Round(100 * time.Millisecond)
	o.undecided = false
	o = o.withReason("%s within the timeout of %s, which is shorter than the threshold", all.DescribeLost(), timeout)
	if o.m.TimeoutParam != "" {
		o = o.withNote("check --set %s.%s=%v raises the timeout", o.step.Probe, o.m.TimeoutParam, duration(o.threshold.Value))
	}
	return o
}

// hostShortage makes a failure inconclusive if its most likely cause is the host's lack of
// CPU or memory. Unlike discountCPUWait it needs only averages over whole rounds.
func hostShortage(o outcome) outcome {
	if o.status != results.Fail || o.beyondCPU() {
		return o
	}
	if found := findCause(o); found.IsHostContention() {
		return o.blameHost(found)
	}
	return o
}

// blameHost returns o as inconclusive because of a shortage on the host. Later rounds may
// still decide it, unless every round must meet the threshold.
func (o outcome) blameHost(by cause.Cause) outcome {
	o.status, o.undecided, o.cause = results.Inconclusive, !o.perRound(), &by
	return o.withNote("%s: rerun on an idle machine", by.Caveat())
}

// mapRounds returns a copy of rounds with f applied to each.
func mapRounds(rounds []measure.Round, f func(measure.Round) measure.Round) []measure.Round {
	mapped := make([]measure.Round, len(rounds))
	for i, r := range rounds {
		mapped[i] = f(r)
	}
	return mapped
}

// duration converts seconds to a time.Duration.
func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(seconds * float64(time.Second)))
}

// hungRun returns a reason for the canary's max latency in a run that hung, because the write that
// hung was never recorded.
func hungRun(c check) string {
	if c.m.Kind == measure.Canary && c.threshold.Stat.Name == profiles.StatMax && slices.ContainsFunc(c.run.Incidents, func(in results.Incident) bool { return in.Kind == results.Stalled }) {
		return "the volume hung for longer than any completed write shows"
	}
	return ""
}
