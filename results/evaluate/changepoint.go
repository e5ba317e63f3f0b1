package evaluate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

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
	// minAgreement is the share of the slices on each side of the change that must be fast or
	// slow, respectively. Noise and credits that refill between rounds account for the rest.
	minAgreement = 0.7
	// Each side needs this many slices: a slowdown of under a second is no exhausted credit.
	minFastSlices, minSlowSlices = 3, 10
)

// changePoint warns if latency rose and stayed high. It fails the volume if the rounds after
// the change fail a threshold, since a server runs longer than any burst credit lasts.
func changePoint(run *results.Run) []results.Finding {
	s, ok := findSlowdown(run)
	if !ok {
		return nil
	}
	step := run.Step(s.Step)
	after := causeCase(run, s.slow)
	after.CPURuledOut = true // by detectSlowdown
	f := results.Finding{
		Name: "no sustained slowdown", Title: "Sustained slowdown", Status: results.Warn, Code: results.SustainedSlowdown,
		Step: s.Step, Load: step.Load, Unit: measure.Seconds, Observed: results.Finite(s.After),
		Cause:  new(cause.Find(after)),
		Impact: "this is typical of exhausted burst credits; a long-running server sees the lower performance",
		Fix:    "use a volume whose baseline performance is sufficient without burst credits",
	}
	rose := fmt.Sprintf("median %s latency of %s rose from %s to %s", s.Metric, s.Step, measure.FormatValue(s.Before, measure.Seconds), measure.FormatValue(s.After, measure.Seconds))
	f.Reasons = []string{fmt.Sprintf("%s at %s, %s into the run, and did not recover",
		rose, run.Started.Add(duration(s.At)).UTC().Format("15:04:05 UTC"), duration(s.At).Truncate(time.Second))}
	if s.Traffic != nil {
		f.Reasons = append(f.Reasons, fmt.Sprintf("by then the device had transferred %s in %s operations: the size of the burst credit, if that is what ran out",
			measure.Size(s.Traffic.Bytes).Human(), measure.Comma(int64(s.Traffic.Operations))))
	}
	var failed []string
	later := evaluateThresholds(run.Window(s.At, math.Inf(1)))
	for _, g := range later.findings {
		if g.Status == results.Fail {
			failed, f.Status, f.Cause = append(failed, g.Title), results.Fail, g.Cause
		}
	}
	if len(failed) > 0 {
		f.Reasons = append(f.Reasons, "thresholds failed after the slowdown: "+strings.Join(failed, "; "))
	}
	return []results.Finding{f}
}

// slowdown is a lasting rise in the latency of one measurement.
type slowdown struct {
	results.ChangePoint
	lastFast float64         // when the last fast slice ended; At is when the first slow one began
	slow     []measure.Round // the rounds with slices after the change
	rounds   int             // of the measurement
}

// findSlowdown returns the largest slowdown of a run.
func findSlowdown(run *results.Run) (slowdown, bool) {
	var lasting []slowdown
	for step, m := range run.Measurements() {
		// In a short run, the latency of open-loop steps and of the canary depends on what ran before.
		closedLoop := step.Loop != measure.OpenLoop && !step.Background
		volumeLatency := m.Unit == measure.Seconds && m.Kind != measure.Harness && !step.Informative
		if !volumeLatency || !closedLoop && !run.Profile.Soak {
			continue
		}
		if s, ok := detectSlowdown(step, m, run.Started); ok {
			lasting = append(lasting, s)
		}
	}
	if lasting = significantSlowdowns(lasting); len(lasting) == 0 {
		return slowdown{}, false
	}
	largest := slices.MaxFunc(lasting, func(a, b slowdown) int { return cmp.Compare(a.After/a.Before, b.After/b.Before) })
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
func significantSlowdowns(all []slowdown) []slowdown {
	confirmed := slices.ContainsFunc(all, func(s slowdown) bool { return s.Step != all[0].Step })
	return slices.DeleteFunc(all, func(s slowdown) bool {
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

// detectSlowdown looks for a change point in the slices of m. Times count from origin.
func detectSlowdown(step results.Step, m measure.Measurement, origin time.Time) (s slowdown, ok bool) {
	samples := sliceLatencies(m.Rounds, origin)
	latencies := make([]float64, len(samples))
	for i, x := range samples {
		latencies[i] = x.latency
	}
	at, ok := splitPoint(latencies)
	if !ok {
		return s, false
	}
	s = slowdown{lastFast: samples[at-1].end, rounds: len(m.Rounds), ChangePoint: results.ChangePoint{
		At: samples[at].start, Step: step.Title(), Metric: m.Metric, Before: measure.Median(latencies[:at]), After: measure.Median(latencies[at:]),
	}}
	var fast []measure.Round
	for i, r := range m.Rounds {
		if slices.ContainsFunc(samples[at:], func(x sliceLatency) bool { return x.round == i }) {
			s.slow = append(s.slow, r)
		} else {
			fast = append(fast, r)
		}
	}
	return s, !contentionExplains(measure.MeanCPULost(fast), measure.MeanCPULost(s.slow), s.After/s.Before)
}

// contentionExplains reports whether a rise in the share of lost CPU time explains a slowdown:
// contention is heavy, and it doubled or the remaining CPU time shrank by the same ratio.
func contentionExplains(lostBefore, lostAfter, ratio float64) bool {
	return lostAfter >= measure.CPUContentionHigh && (lostAfter >= 2*lostBefore || 1-lostBefore >= ratio*(1-lostAfter))
}

// sliceLatencies returns the slices of rounds in order of time. It skips the last partial slice of
// each round, which holds mostly slow operations.
func sliceLatencies(rounds []measure.Round, origin time.Time) (all []sliceLatency) {
	for i, r := range rounds {
		if r.Distribution == nil {
			continue
		}
		for _, s := range r.Distribution.Slices() {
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
	consistent := float64(at-slowBefore) >= minAgreement*float64(at) && float64(slow-slowBefore) >= minAgreement*float64(later)
	return at, consistent && before > 0 && after >= max(minSlowSeconds, minSlowdown*before)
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
		return &results.Traffic{At: at, Operations: interpolate(last.Operations, t.Operations), Bytes: interpolate(last.Bytes, t.Bytes)}
	}
	return nil
}
