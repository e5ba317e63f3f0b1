package evaluate

import (
	"cmp"
	"math"
	"slices"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// A volume with burst credits is fast until they run out. A run across that point measures a
// mixture of two volumes, which may meet thresholds that the slow one does not.
const (
	// minSlowdown exceeds the noise of shared disks, and is below the ratio of burst to baseline
	// performance of cloud volumes (5 and more).
	minSlowdown = 3.0
	// minSlowSeconds is the least latency after the change. On a shared machine 50 µs become
	// 200 µs for reasons unrelated to the volume.
	minSlowSeconds = 1e-3
	// schedulerTickSeconds is how long a thread that wakes on a busy CPU may wait for it: one tick of a
	// Linux kernel with the usual CONFIG_HZ of 250.
	schedulerTickSeconds = 4e-3
	// minAgreement is the share of the slices on each side of the change that must be fast or
	// slow, respectively. Noise and credits that refill between rounds account for the rest.
	minAgreement = 0.7
	// Each side needs this many slices: a slowdown of under a second is no exhausted credit.
	minFastSlices, minSlowSlices = 3, 10
)

// Slowdown is a lasting rise in the latency of a metric.
type Slowdown struct {
	At     float64        `json:"at_seconds"` // since the start of the run
	Metric metrics.Metric `json:"metric"`     // whose latency rose most
	Before float64        `json:"before_seconds"`
	After  float64        `json:"after_seconds"` // median latency
	// Traffic is the device's I/O until then, which estimates the size of a burst credit. It is nil if unknown.
	Traffic *results.Traffic `json:"traffic,omitempty"`
	// Failures are the thresholds that the rounds after it fail.
	Failures []Finding `json:"-"`

	lastFast float64          // when the last fast slice ended
	slow     measure.Readings // those with slices after the change
	rounds   int              // of the metric
	// contended reports that CPU contention can explain it.
	contended bool
}

// sustainedSlowdown warns if latency rose and stayed high. It fails the volume if the rounds after
// the change fail a threshold, since a server runs longer than any burst credit lasts.
func sustainedSlowdown(run *results.Run) []Finding {
	s, ok := findSlowdown(run)
	if !ok {
		return nil
	}
	after := causeCase(run, s.slow)
	after.CPURuledOut = !s.contended
	f := Finding{Rule: RuleSlowdown, Outcome: Warned, Value: &s.After, Slowdown: &s, Cause: new(cause.Find(after))}
	if s.contended {
		f.Outcome, f.Reason = Undecided, CPUContention
		f.Cause.Name = cause.CPU
	}

	later := *run
	later.Rounds = run.Rounds.Between(run.Started.Add(units.FromSeconds(s.At)), run.Started.Add(math.MaxInt64))
	afterwards := Verdict{Findings: applyThresholds(&later)}
	for _, undecided := range afterwards.With(Inconclusive) {
		if undecided.LimitedByCPUs() && undecided.Reason != TooFewSamples {
			f.Outcome, f.Reason = Inconclusive, CPUContention
			f.Cause = undecided.Cause
		}
	}
	s.Failures = afterwards.With(Failed)
	for _, failure := range s.Failures {
		f.Outcome, f.Reason = Failed, ""
		f.Cause = failure.Cause
	}
	return []Finding{f}
}

// findSlowdown returns the largest slowdown of a run.
func findSlowdown(run *results.Run) (Slowdown, bool) {
	var lasting []Slowdown
	for _, metric := range run.Rounds.Metrics() {
		// In a short run, the latency of open-loop steps and of the canary depends on what ran before.
		if metric == metrics.ClientDelay || !metric.Is(metrics.Isolated) && !run.Profile.Soak {
			continue
		}
		readings := run.Rounds.Readings(metric)
		for _, subject := range readings.Subjects() {
			if s, ok := detectSlowdown(readings.Of(subject), run.Started); ok {
				lasting = append(lasting, s)
			}
		}
	}
	if lasting = significantSlowdowns(lasting); len(lasting) == 0 {
		return Slowdown{}, false
	}
	largest := slices.MaxFunc(lasting, func(a, b Slowdown) int {
		return cmp.Compare(a.After/a.Before, b.After/b.Before)
	})
	for _, s := range lasting { // steps take turns, so another one may have seen it first
		if s.At >= largest.lastFast {
			largest.At = min(largest.At, s.At)
		}
	}
	largest.At = (largest.lastFast + largest.At) / 2
	largest.Traffic = trafficAt(run, largest.At)
	return largest, true
}

// significantSlowdowns drops the slowdowns that may be a bad period at the end of the run. Of n rounds,
// √n and at least 2 must be slow, which approximates the 1% level of Pettitt's test. One fewer
// suffices if a second step slowed down too.
func significantSlowdowns(all []Slowdown) []Slowdown {
	confirmed := slices.ContainsFunc(all, func(s Slowdown) bool { return s.slow[0].Step != all[0].slow[0].Step })
	return slices.DeleteFunc(all, func(s Slowdown) bool {
		needed := max(2, int(math.Sqrt(float64(s.rounds))))
		if confirmed {
			needed--
		}
		return len(s.slow) < needed
	})
}

// sliceLatency is the median latency of one time slice of a round.
type sliceLatency struct {
	start, end float64 // seconds
	latency    float64 // median
	round      int
}

// detectSlowdown looks for a change point in the slices of one metric. Times count from origin.
func detectSlowdown(readings measure.Readings, origin time.Time) (s Slowdown, ok bool) {
	samples := sliceLatencies(readings, origin)
	latencies := make([]float64, len(samples))
	for i, x := range samples {
		latencies[i] = x.latency
	}
	at, ok := splitPoint(latencies)
	if !ok {
		return s, false
	}
	s = Slowdown{
		At: samples[at].start, Metric: readings[0].Metric, lastFast: samples[at-1].end, rounds: len(readings),
		Before: measure.Median(latencies[:at]), After: measure.Median(latencies[at:]),
	}
	var fast measure.Readings
	for i, r := range readings {
		if slices.ContainsFunc(samples[at:], func(x sliceLatency) bool { return x.round == i }) {
			s.slow = append(s.slow, r)
		} else {
			fast = append(fast, r)
		}
	}
	s.contended = contentionExplains(s, fast.Rounds().CPULost(), s.slow.Rounds().CPULost())
	return s, true
}

// contentionExplains reports whether CPU contention can explain a slowdown, given the shares of lost CPU time
// before and after it. Even constant contention explains a small one, since the scheduler may run a waking
// thread at once for a while, and then only at the next tick.
func contentionExplains(s Slowdown, lostBefore, lostAfter float64) bool {
	if lostAfter < measure.CPUContentionHigh {
		return false
	}
	doubled := lostAfter >= 2*lostBefore
	remainderShrankAsMuch := 1-lostBefore >= s.After/s.Before*(1-lostAfter)
	withinOneTick := s.After-s.Before <= schedulerTickSeconds
	return doubled || remainderShrankAsMuch || withinOneTick
}

// sliceLatencies returns the slices of rounds in order of time. It skips the last partial slice of
// each round, which holds mostly slow operations.
func sliceLatencies(rounds measure.Readings, origin time.Time) (all []sliceLatency) {
	for i, r := range rounds {
		if r.Latency == nil {
			continue
		}
		for _, s := range r.Latency.Slices() {
			if start := r.Start.Sub(origin).Seconds() + s.Start; s.Start+s.Width <= r.Elapsed {
				all = append(all, sliceLatency{start, start + s.Width, s.Median, i})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b sliceLatency) int { return cmp.Compare(a.start, b.start) })
	return all
}

// splitPoint returns the index from which latencies are consistently and substantially higher.
func splitPoint(latencies []float64) (at int, ok bool) {
	rough := pettitt(latencies)
	if rough == 0 {
		return 0, false
	}
	// Ranks locate the change only roughly. Refine it to the split that misclassifies the fewest
	// slices. The cut-off is capped because a queue makes the later latencies arbitrarily large.
	before, after := measure.Median(latencies[:rough]), measure.Median(latencies[rough:])
	cutoff := min(10*before, math.Sqrt(before*after))
	slow, slowBefore, best := 0, 0, 0
	for i, x := range latencies {
		if x > cutoff {
			slow++
		} else if lead := i + 1 - 2*slow; lead > best { // fast minus slow slices so far
			best, at, slowBefore = lead, i+1, slow
		}
	}
	later := len(latencies) - at
	if at < minFastSlices || later < minSlowSlices {
		return 0, false
	}
	before, after = measure.Median(latencies[:at]), measure.Median(latencies[at:])
	fastBefore := float64(at-slowBefore) >= minAgreement*float64(at)
	slowAfter := float64(slow-slowBefore) >= minAgreement*float64(later)
	return at, fastBefore && slowAfter && before > 0 && after >= max(minSlowSeconds, minSlowdown*before)
}

// pettitt returns the index before which values rise most clearly, or 0 if they never do
// (Pettitt, Applied Statistics 28, 1979). It uses ranks, so no single stall can move it.
func pettitt(values []float64) (at int) {
	sorted := slices.Sorted(slices.Values(values))
	sum, best := 0, 0
	for i, x := range values {
		smaller, _ := slices.BinarySearch(sorted, x)
		notLarger, _ := slices.BinarySearch(sorted, math.Nextafter(x, math.Inf(1)))
		if sum += len(sorted) - notLarger - smaller; sum > best {
			best, at = sum, i+1
		}
	}
	return at
}

// trafficAt interpolates the device's cumulative I/O at a second of the run. It returns nil if
// that is unknown.
func trafficAt(run *results.Run, at float64) *results.Traffic {
	var last results.Traffic
	for _, t := range run.Traffic {
		if t.At < at {
			last = t
			continue
		}
		share := (at - last.At) / (t.At - last.At)
		interpolate := func(a, b uint64) uint64 { return a + uint64(share*float64(b-a)) }
		return &results.Traffic{
			At: at, Operations: interpolate(last.Operations, t.Operations), Bytes: interpolate(last.Bytes, t.Bytes),
		}
	}
	return nil
}
