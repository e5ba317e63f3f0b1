package evaluate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// A volume with burst credits is fast until they run out. A run across that point measures a mixture of a
// fast and a slow volume, and the mixture may pass thresholds that the slow volume fails. The slowdown rule
// therefore looks for a change point in the median latencies of the time slices:
//
//	latency
//	   ^                      ______    ______    ______   After
//	   |
//	   |  ______    ______                                 Before
//	   +-----------------+-+--+------------------------> time
//	             lastFast  |  first slow slice
//	                       At

const (
	// minSlowdown is the factor by which latency must rise. It exceeds the noise of shared disks, and is
	// below the ratio of burst to baseline performance of cloud volumes (5 and more).
	minSlowdown = 3.0
	// minSlowSeconds is the minimum latency after the change. On a shared machine 50 µs become
	// 200 µs for reasons unrelated to the volume.
	minSlowSeconds = 1e-3
	// schedulerTickSeconds is how long a thread that wakes on a busy CPU may wait for it: one tick of a
	// Linux kernel with the usual CONFIG_HZ of 250.
	schedulerTickSeconds = 4e-3
	// minAgreement is the fraction of the slices on each side of the change that must be fast or
	// slow, respectively. Noise and credits that refill between rounds account for the rest.
	minAgreement = 0.7
	// minFastSlices and minSlowSlices are the numbers of slices required before and after the change. A
	// slowdown of under a second does not show exhausted credits.
	minFastSlices = 3
	minSlowSlices = 10
)

// Slowdown is a lasting rise in the latency of a metric.
type Slowdown struct {
	At     float64        `json:"at_seconds"`     // since the start of the run
	Metric metrics.Metric `json:"metric"`         // whose latency rose most
	Before float64        `json:"before_seconds"` // the median latency before the change
	After  float64        `json:"after_seconds"`  // the median latency after the change
	// Traffic is the device's I/O until the change, which estimates the size of a burst credit. It is nil if
	// unknown.
	Traffic *results.Traffic `json:"traffic,omitempty"`
	// Failures are the thresholds that the rounds after the change fail.
	Failures []Finding `json:"-"`

	lastFast float64          // when the last fast slice ended
	slow     measure.Readings // the readings that have slices after the change
	rounds   int              // the number of all readings, fast and slow
	// contended reports that CPU contention can explain the slowdown.
	contended bool
}

// sustainedSlowdown warns if latency rose and stayed high. It fails the volume if the rounds after
// the change fail a threshold, since a server runs longer than any burst credit lasts.
func sustainedSlowdown(run *results.Run) []Finding {
	s, ok := findSlowdown(run)
	if !ok {
		return nil
	}
	slowCase := causeCase(run, s.slow)
	slowCase.CPURuledOut = !s.contended
	f := Finding{Rule: RuleSlowdown, Outcome: Warned, Value: &s.After, Slowdown: &s, Cause: new(cause.Find(slowCase))}
	if s.contended {
		f.Outcome = Undecided
		f.Reason = CPUContention
		f.Cause.Name = cause.CPU
	}

	// Evaluate the thresholds on the slow rounds alone, which can make the outcome worse. The last finding that
	// does so gives the cause.
	afterChange := thresholdsAfter(run, s.At)
	for _, inconclusive := range afterChange.With(Inconclusive) {
		if inconclusive.LimitedByCPUs() && inconclusive.Reason != TooFewSamples {
			f.Outcome = Inconclusive
			f.Reason = CPUContention
			f.Cause = inconclusive.Cause
		}
	}
	s.Failures = afterChange.With(Failed)
	for _, failure := range s.Failures {
		f.Outcome = Failed
		f.Reason = ""
		f.Cause = failure.Cause
	}
	return []Finding{f}
}

// thresholdsAfter evaluates the thresholds on the rounds that started at or after a time, in seconds since
// the start of the run. The result has only its Findings set, so that the caller can use Verdict.With.
func thresholdsAfter(run *results.Run, seconds float64) Verdict {
	from := run.Started.Add(units.FromSeconds(seconds))
	endOfTime := run.Started.Add(math.MaxInt64)
	later := *run
	later.Rounds = run.Rounds.Between(from, endOfTime)
	return Verdict{Findings: applyThresholds(&later, thresholdsOf(&later)...)}
}

// findSlowdown returns the largest significant slowdown of a run, and false if there is none.
func findSlowdown(run *results.Run) (Slowdown, bool) {
	slowdowns := significantSlowdowns(detectSlowdowns(run))
	if len(slowdowns) == 0 {
		return Slowdown{}, false
	}
	largest := slices.MaxFunc(slowdowns, func(a, b Slowdown) int {
		return cmp.Compare(a.After/a.Before, b.After/b.Before)
	})
	// The change lies between the last fast slice and the first slow one. Steps take turns, so the first slow
	// slice may belong to another step.
	firstSlow := largest.At
	for _, s := range slowdowns {
		if s.At >= largest.lastFast {
			firstSlow = min(firstSlow, s.At)
		}
	}
	largest.At = (largest.lastFast + firstSlow) / 2
	largest.Traffic = trafficAt(run, largest.At)
	return largest, true
}

// detectSlowdowns returns the slowdown of each metric and scope that has one.
func detectSlowdowns(run *results.Run) (slowdowns []Slowdown) {
	for _, metric := range run.Rounds.Metrics() {
		// Outside a soak, use only the metrics that are measured in isolation. The latency of the
		// open-loop steps and of the canary (see results.Step) depends on what ran before.
		comparableOverTime := metric.Is(metrics.Isolated) || run.Profile.Soak
		if !comparableOverTime || metric == metrics.ClientDelay {
			continue
		}
		readings := run.Rounds.Readings(metric)
		if !metric.Is(metrics.Isolated) {
			readings = untilEndOfLoad(run, readings)
		}
		for _, scope := range readings.Scopes() {
			if s, ok := detectSlowdown(readings.Of(scope), run.Started); ok {
				slowdowns = append(slowdowns, s)
			}
		}
	}
	return slowdowns
}

// untilEndOfLoad drops the readings after the last round of the workload. The final steps of a soak saturate the
// volume, which slows the canary down on any volume.
func untilEndOfLoad(run *results.Run, readings measure.Readings) measure.Readings {
	load := run.Rounds.Readings(metrics.Backlog)
	if len(load) == 0 {
		return readings
	}
	last := load[len(load)-1]
	end := last.Start.Add(units.FromSeconds(last.Elapsed))
	return readings.Where(func(r measure.Reading) bool { return r.Start.Before(end) })
}

// significantSlowdowns drops the slowdowns that may be only a bad period at the end of the run. Of n rounds,
// √n and at least 2 must be slow, which approximates the 1% level of Pettitt's test. One round fewer
// suffices if a second step slowed down too.
func significantSlowdowns(slowdowns []Slowdown) []Slowdown {
	step := func(s Slowdown) string { return s.slow[0].Step }
	inSeveralSteps := slices.ContainsFunc(slowdowns, func(s Slowdown) bool { return step(s) != step(slowdowns[0]) })
	return slices.DeleteFunc(slowdowns, func(s Slowdown) bool {
		needed := max(2, int(math.Sqrt(float64(s.rounds))))
		if inSeveralSteps {
			needed--
		}
		return len(s.slow) < needed
	})
}

// sliceLatency is the median latency of one time slice of a round.
type sliceLatency struct {
	start, end float64 // seconds
	latency    float64 // median
	round      int     // the index of its reading
}

// detectSlowdown looks for a change point in the time slices of one metric and scope. Times count from
// origin, and the At of the result is the start of the first slow slice.
func detectSlowdown(readings measure.Readings, origin time.Time) (Slowdown, bool) {
	samples := sliceLatencies(readings, origin)
	latencies := make([]float64, len(samples))
	for i, sample := range samples {
		latencies[i] = sample.latency
	}
	split, ok := splitPoint(latencies)
	if !ok {
		return Slowdown{}, false
	}

	isSlow := make([]bool, len(readings))
	for _, sample := range samples[split:] {
		isSlow[sample.round] = true
	}
	var fast, slow measure.Readings
	for i, r := range readings {
		if isSlow[i] {
			slow = append(slow, r)
		} else {
			fast = append(fast, r)
		}
	}

	s := Slowdown{
		At:       samples[split].start,
		Metric:   readings[0].Metric,
		Before:   measure.Median(latencies[:split]),
		After:    measure.Median(latencies[split:]),
		lastFast: samples[split-1].end,
		slow:     slow,
		rounds:   len(readings),
	}
	s.contended = contentionExplains(s, fast.Rounds().CPUUse(), slow.Rounds().CPUUse())
	return s, true
}

// contentionExplains reports whether CPU contention can explain a slowdown, given the use of the CPUs
// before and after the change.
func contentionExplains(s Slowdown, before, after measure.CPUUse) bool {
	if after.Limit() < measure.CPUsContended {
		return false
	}
	contentionDoubled := after.Lost >= 2*before.Lost

	factor := s.After / s.Before
	availableBefore, availableAfter := 1-before.Lost, 1-after.Lost
	cpuTimeFellAsMuch := availableBefore >= factor*availableAfter

	// Even constant contention explains a small slowdown: the scheduler may run a waking thread at once for a
	// while, and later only at the next tick.
	withinOneTick := s.After-s.Before <= schedulerTickSeconds
	return contentionDoubled || cpuTimeFellAsMuch || withinOneTick
}

// sliceLatencies returns the time slices of the readings in order of time. It skips the last partial slice of
// each round, which holds mostly slow operations.
func sliceLatencies(readings measure.Readings, origin time.Time) (samples []sliceLatency) {
	for i, r := range readings {
		if r.Latency == nil {
			continue
		}
		roundStart := r.Start.Sub(origin).Seconds()
		for _, s := range r.Latency.Slices() {
			if s.Start+s.Width > r.Elapsed {
				continue
			}
			start := roundStart + s.Start
			samples = append(samples, sliceLatency{start: start, end: start + s.Width, latency: s.Median, round: i})
		}
	}
	slices.SortStableFunc(samples, func(a, b sliceLatency) int { return cmp.Compare(a.start, b.start) })
	return samples
}

// splitPoint returns the index from which latencies are consistently and substantially higher. ok is false if
// there is no such index.
func splitPoint(latencies []float64) (split int, ok bool) {
	rough := pettitt(latencies)
	neverRises := rough == 0
	if neverRises {
		return 0, false
	}
	// Ranks locate the change only roughly, so refine it with a cutoff between fast and slow.
	cutoff := slowCutoff(latencies[:rough], latencies[rough:])
	split = bestSplit(latencies, cutoff)
	before, after := latencies[:split], latencies[split:]
	if len(before) < minFastSlices || len(after) < minSlowSlices {
		return 0, false
	}
	return split, isConsistent(before, after, cutoff) && isSubstantial(before, after)
}

// slowCutoff returns the latency above which a slice counts as slow: the geometric mean of the medians before
// and after a change.
func slowCutoff(before, after []float64) float64 {
	// A queue makes the later latencies arbitrarily large, so the cutoff is capped at this multiple of the
	// earlier median.
	const maxFactor = 10
	fast, slow := measure.Median(before), measure.Median(after)
	return min(maxFactor*fast, math.Sqrt(fast*slow))
}

// bestSplit returns the index that misclassifies the fewest latencies, if those before it are taken to be
// fast and the rest slow. That is where the fast latencies have their largest lead over the slow ones.
func bestSplit(latencies []float64, cutoff float64) (split int) {
	var lead, maxLead int
	for i, latency := range latencies {
		if latency > cutoff {
			lead--
		} else {
			lead++
		}
		if lead > maxLead {
			maxLead = lead
			split = i + 1
		}
	}
	return split
}

// isConsistent reports whether most latencies before a change are fast, and most latencies after it are slow.
func isConsistent(before, after []float64, cutoff float64) bool {
	fastBefore := len(before) - countAbove(before, cutoff)
	slowAfter := countAbove(after, cutoff)
	mostlyFast := float64(fastBefore) >= minAgreement*float64(len(before))
	mostlySlow := float64(slowAfter) >= minAgreement*float64(len(after))
	return mostlyFast && mostlySlow
}

// isSubstantial reports whether the median latency rose by a factor of minSlowdown, and to minSlowSeconds.
func isSubstantial(before, after []float64) bool {
	fast, slow := measure.Median(before), measure.Median(after)
	return fast > 0 && slow >= max(minSlowSeconds, minSlowdown*fast)
}

func countAbove(values []float64, cutoff float64) (count int) {
	for _, value := range values {
		if value > cutoff {
			count++
		}
	}
	return count
}

// pettitt returns the index at which values rise most clearly, or 0 if they never rise (Pettitt, Applied
// Statistics 28, 1979). It uses ranks, so no single stall can move the result.
func pettitt(values []float64) (split int) {
	sorted := slices.Sorted(slices.Values(values))
	// Of the pairs with one value up to index i and one after it, statistic counts the rising pairs minus the
	// falling pairs.
	var statistic, maxStatistic int
	for i, value := range values {
		smaller, _ := slices.BinarySearch(sorted, value)
		notLarger, _ := slices.BinarySearch(sorted, math.Nextafter(value, math.Inf(1)))
		larger := len(sorted) - notLarger
		statistic += larger - smaller
		if statistic > maxStatistic {
			maxStatistic = statistic
			split = i + 1
		}
	}
	return split
}

// trafficAt interpolates the device's cumulative I/O at a time, in seconds since the start of the run. It
// returns nil if the run has no sample at or after that time.
func trafficAt(run *results.Run, at float64) *results.Traffic {
	var previous results.Traffic
	for _, next := range run.Traffic {
		if next.At < at {
			previous = next
			continue
		}
		fraction := (at - previous.At) / (next.At - previous.At)
		interpolate := func(from, to uint64) uint64 { return from + uint64(fraction*float64(to-from)) }
		return &results.Traffic{
			At:         at,
			Operations: interpolate(previous.Operations, next.Operations),
			Bytes:      interpolate(previous.Bytes, next.Bytes),
		}
	}
	return nil
}
