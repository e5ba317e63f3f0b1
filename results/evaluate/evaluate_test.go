package evaluate

import (
	"math"
	"strings"
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

func TestStatistics(t *testing.T) {
	fast := latencies(ops(1000, 1*ms))
	slow := latencies(ops(1000, 50*ms))
	tests := []struct {
		name      string
		threshold string
		rounds    []measure.Round
		want      results.Status
		undecided bool
		reason    string // substring
	}{
		{"quantile passes", "disk.write p99 < 10ms", times(3, fast), results.Pass, false, "within the threshold"},
		{"quantile passes with <=", "disk.write p99 <= 10ms", times(3, fast), results.Pass, false, "within the threshold"},
		{"quantile fails", "disk.write p99 < 10ms", times(3, slow), results.Fail, false, "above the threshold"},
		{"quantile fails with 10% slow", "disk.write p99 < 10ms", times(3, latencies(ops(900, ms), ops(100, 50*ms))), results.Fail, false, "above the threshold"},
		{"quantile passes with 0.1% slow", "disk.write p99 < 10ms", times(3, latencies(ops(9990, ms), ops(10, 50*ms))), results.Pass, false, "within the threshold"},
		{"quantile with exactly 1% slow", "disk.write p99 < 10ms", times(3, latencies(ops(990, ms), ops(10, 50*ms))), results.Inconclusive, true, "not enough data"},
		{"quantile with too few operations", "disk.write p99 < 10ms", times(3, latencies(ops(100, ms))), results.Inconclusive, true, "not enough data"},
		{"p99.9 with too few operations", "disk.write p99.9 < 10ms", times(3, fast), results.Inconclusive, true, "not enough data"},
		{"median with few operations", "disk.write p50 < 10ms", times(3, latencies(ops(100, ms))), results.Pass, false, "within the threshold"},

		{"max passes", "disk.write max < 2s", times(3, fast), results.Pass, false, "within the threshold in the worst of 3 rounds"},
		{"max fails in one round", "disk.write max < 2s", append(times(2, fast), latencies(ops(999, ms), ops(1, 3*time.Second))), results.Fail, false, "stalled 33% of the time: 1.0 s"},
		{"max fails in the first round", "disk.write max < 2s", append([]measure.Round{latencies(ops(999, ms), ops(1, 3*time.Second))}, fast), results.Fail, false, "in the worst of 2 rounds"},
		{"max equals the threshold", "disk.write max < 1ms", times(3, fast), results.Fail, false, "above the threshold"},
		{"max equals the threshold with <=", "disk.write max <= 1ms", times(3, fast), results.Pass, false, "within the threshold"},

		{"value passes", "disk.write value < 4s", values(1, 2, 3), results.Pass, false, "within the threshold in the worst of 3 rounds"},
		{"value fails in one round", "disk.write value < 4s", values(1, 5, 3), results.Fail, false, "above the threshold"},
		{"minimum value passes", "disk.write value > 2s", values(3, 4), results.Pass, false, "within the threshold"},
		{"minimum value fails in one round", "disk.write value >= 2s", values(3, 1, 4), results.Fail, false, "below the threshold"},
		{"value is NaN", "disk.write value < 4s", values(math.NaN()), results.Inconclusive, false, "no data"},
		{"value of latencies", "disk.write value < 4s", times(3, fast), results.Inconclusive, false, "no data"},
		{"quantile of values", "disk.write p99 < 4s", values(1, 2), results.Inconclusive, false, "no data"},
		{"max of values", "disk.write max < 4s", values(1, 2), results.Inconclusive, false, "no data"},

		{"mean passes", "disk.write mean < 10ms", times(3, fast), results.Pass, false, "within the threshold"},
		{"mean fails", "disk.write mean < 10ms", times(3, slow), results.Fail, false, "above the threshold"},
		{"mean CI contains the threshold", "disk.write mean < 10ms", append(times(2, fast), latencies(ops(1000, 12*ms))), results.Inconclusive, true, "the threshold is inside the 95% CI"},
		{"mean of one round", "disk.write mean < 10ms", times(1, fast), results.Inconclusive, true, "CI over 1 round"},
		{"min passes", "disk.write min < 10ms", times(3, latencies(ops(10, 50*ms), ops(1, ms))), results.Pass, false, "within the threshold"},
		{"min fails", "disk.write min < 10ms", times(3, slow), results.Fail, false, "above the threshold"},
		{"rate passes", "disk.write rate > 900/s", times(3, fast), results.Pass, false, "within the threshold"},
		{"rate fails", "disk.write rate > 2000/s", times(3, fast), results.Fail, false, "below the threshold"},
		{"rate CI contains the threshold", "disk.write rate > 1000/s", []measure.Round{fast, latencies(ops(900, ms)), latencies(ops(1500, ms))}, results.Inconclusive, true, "the threshold is inside the 95% CI"},
		{"rate with zero elapsed time", "disk.write rate > 1/s", []measure.Round{{Distribution: fast.Distribution}}, results.Inconclusive, false, "no data"},

		{"one round without operations", "disk.write max < 10ms", []measure.Round{fast, latencies(), fast}, results.Inconclusive, false, "only 2 of 3 rounds"},
		{"a round without operations", "disk.write p99 < 10ms", []measure.Round{latencies()}, results.Inconclusive, false, "no data"},
		{"empty round", "disk.write max < 10ms", []measure.Round{{}}, results.Inconclusive, false, "no data"},
		{"another metric", "disk.read p99 < 10ms", times(3, fast), results.Inconclusive, false, "no data: the step ended before measuring this metric"},
		{"another probe", "tape.write p99 < 10ms", times(3, fast), results.Inconclusive, false, "no data: no step measured this"},
		{"labels that match", "disk.write{size=4*} max < 10ms", times(3, fast), results.Pass, false, "within the threshold"},
		{"labels that do not match", "disk.write{size=8KiB} max < 10ms", times(3, fast), results.Inconclusive, false, "no data: no step measured this"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			run := runOf(t, tt.rounds, tt.threshold)
			v := Run(run)
			if len(v.Findings) != 1 {
				t.Fatalf("%d findings, want 1", len(v.Findings))
			}
			f := v.Findings[0]
			if v.Status != tt.want || f.Status != tt.want || f.Undecided != tt.undecided || !strings.Contains(f.Reason(), tt.reason) {
				t.Errorf("verdict %s, finding %s (undecided %v): %s\nwant %s (undecided %v): %s", v.Status, f.Status, f.Undecided, f.Reason(), tt.want, tt.undecided, tt.reason)
			}
			if (f.Cause != nil) != (tt.want == results.Fail) {
				t.Errorf("unexpected cause %v for status %s", f.Cause, f.Status)
			}
			if undecided := UndecidedSteps(run, measure.Final); undecided["disk"] != tt.undecided {
				t.Errorf("UndecidedSteps() = %v", undecided)
			}
		})
	}
}

// Throughput uses all rounds together, or those after a lasting drop.
func TestThroughput(t *testing.T) {
	for name, tt := range map[string]struct {
		rounds []measure.Round
		want   results.Status
	}{
		"one round at zero":                 {values(150e6, 0, 120e6, 160e6, 130e6), results.Pass},
		"all rounds too slow":               {values(1e6, 2e6, 1.5e6, 0), results.Fail},
		"some rounds too slow":              {values(1e6, 9e6, 1e6), results.Inconclusive},
		"too slow after the cache fills":    {values(250e6, 240e6, 1.9e6, 2.1e6, 2e6), results.Fail},
		"cache fills in the last round":     {values(250e6, 240e6, 260e6, 2e6), results.Inconclusive},
		"fast enough after the cache fills": {values(250e6, 240e6, 60e6, 61e6), results.Pass},
	} {
		run := runOf(t, tt.rounds, "disk.write value > 2.5MB/s")
		run.Steps[0].Measurements[0].Unit = measure.BytesPerSecond
		if v := Run(run); v.Status != tt.want {
			t.Errorf("%s: %s (%s), want %s", name, v.Status, v.Findings[0].Reason(), tt.want)
		}
	}
}

// A warm page cache makes a pass inconclusive, but a failure stands.
func TestColdReads(t *testing.T) {
	fast, slow := latencies(ops(1000, 1*ms)), latencies(ops(1000, 50*ms))
	tests := []struct {
		name   string
		round  measure.Round
		caches []*measure.Cache
		want   results.Status
		reason string
	}{
		{"cold", fast, []*measure.Cache{{Pages: 10}, {Pages: 10}}, results.Pass, "within the threshold"},
		{"files in metadata on a fast device", withContext(fast, measure.Context{Device: &measure.Device{ReadSeconds: 1e-4}}), []*measure.Cache{{Pages: 10, InMetadata: 10}}, results.Pass, "within the threshold"},
		{"need not be cold", fast, []*measure.Cache{nil, nil}, results.Pass, "within the threshold"},
		{"warm in one round", fast, []*measure.Cache{{Pages: 10}, {Pages: 1000, Resident: 3}}, results.Inconclusive, "3 of 1,000 pages were still cached"},
		{"residency unknown", fast, []*measure.Cache{{Unknown: "mincore failed"}, nil}, results.Inconclusive, "mincore failed"},
		{"slow despite a warm cache", slow, []*measure.Cache{{Pages: 10, Resident: 10}}, results.Fail, "above the threshold"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var rounds []measure.Round
			for _, c := range tt.caches {
				r := tt.round
				r.Context.Cache = c
				rounds = append(rounds, r)
			}
			f := Run(runOf(t, rounds, "disk.write max < 10ms")).Findings[0]
			if f.Status != tt.want || f.Undecided || !strings.Contains(f.Reason(), tt.reason) {
				t.Errorf("%s (undecided %v): %s; want %s: %s", f.Status, f.Undecided, f.Reason(), tt.want, tt.reason)
			}
		})
	}
}

// An operation without a latency exceeds every threshold.
func TestLostOperations(t *testing.T) {
	failed := func(n int64) func(*measure.Distribution) { return func(d *measure.Distribution) { d.Failed = n } }
	missed := func(n int64) func(*measure.Distribution) { return func(d *measure.Distribution) { d.Missed = n } }
	unfinished := func(n int64) func(*measure.Distribution) {
		return func(d *measure.Distribution) { d.Censor(1, 4, n) }
	}
	clamped := func(n int64) func(*measure.Distribution) { return func(d *measure.Distribution) { d.Clamped = n } }
	tests := []struct {
		name      string
		threshold string
		change    func(*measure.Distribution)
		want      results.Status
		atLeast   bool
		reason    string
	}{
		{"one failed of many, quantile", "disk.write p99 < 10ms", failed(1), results.Pass, false, "3 operations failed, which counts against the threshold"},
		{"many failed, quantile", "disk.write p99 < 10ms", failed(100), results.Fail, true, "300 operations failed"},
		{"many missed, quantile", "disk.write p99 < 10ms", missed(100), results.Fail, true, "300 operations could not be sent"},
		{"many unfinished, quantile", "disk.write p99 < 10ms", unfinished(1500), results.Fail, true, "4,500 operations did not finish"},
		{"one clamped, quantile", "disk.write p99 < 10ms", clamped(1), results.Inconclusive, false, "3 operations exceeded the histogram range"},
		{"one failed, max", "disk.write max < 10ms", failed(1), results.Fail, true, "3 operations failed"},
		{"one missed, max", "disk.write max < 10ms", missed(1), results.Fail, true, "3 operations could not be sent"},
		{"one unfinished, max", "disk.write max < 10ms", unfinished(1), results.Fail, true, "3 operations did not finish"},
		{"one clamped, max", "disk.write max < 10ms", clamped(1), results.Fail, true, "3 operations exceeded the histogram range"},
		{"one failed, mean", "disk.write mean < 10ms", failed(1), results.Fail, true, "3 operations failed"},
		{"missed operations alone do not fail a rate", "disk.write rate > 900/s", missed(100), results.Pass, false, "within the threshold"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var rounds []measure.Round
			for range 3 {
				rounds = append(rounds, withLost(latencies(ops(1000, ms)), tt.change))
			}
			f := Run(runOf(t, rounds, tt.threshold)).Findings[0]
			if f.Status != tt.want || f.AtLeast != tt.atLeast || !strings.Contains(f.Reason(), tt.reason) {
				t.Errorf("%s, at least %v: %s\nwant %s, %v: %s", f.Status, f.AtLeast, f.Reason(), tt.want, tt.atLeast, tt.reason)
			}
			if f.AtLeast && f.Margin != nil && *f.Margin >= 1 {
				t.Errorf("margin of a lower bound = %g, want under 1", *f.Margin)
			}
		})
	}
}

func TestAllOperationsTimedOut(t *testing.T) {
	for text, want := range map[string]results.Status{
		"disk.write p99 < 10ms": results.Fail, "disk.write max < 10ms": results.Fail, "disk.write mean < 10ms": results.Fail,
		"disk.write min < 10ms": results.Fail, "disk.write rate > 1/s": results.Fail,
	} {
		t.Run(text, func(t *testing.T) {
			hung := withLost(latencies(), func(d *measure.Distribution) { d.Censor(4, 4, 500) })
			f := Run(runOf(t, times(3, hung), text)).Findings[0]
			if f.Status != want {
				t.Errorf("%s: %s, want %s", f.Status, f.Reason(), want)
			}
			if strings.Contains(f.Threshold.Text, "max") && (f.Observed == nil || *f.Observed != 4) {
				t.Errorf("observed %v, want the 4 s timeout", f.Observed)
			}
		})
	}
}

func TestFindingValues(t *testing.T) {
	tests := []struct {
		name                        string
		threshold                   string
		rounds                      []measure.Round
		observed, low, high, margin float64
	}{
		{"quantile", "disk.write p99 < 10ms", times(3, latencies(ops(1000, 2*ms))), .002, .002, .002, 5},
		{"max", "disk.write max < 10ms", []measure.Round{latencies(ops(10, 2*ms)), latencies(ops(10, 5*ms))}, .005, 0, 0, 2},
		{"failed", "disk.write max < 10ms", times(2, latencies(ops(10, 20*ms))), .02, 0, 0, .5},
		{"higher is better", "disk.write rate > 500/s", times(3, latencies(ops(1000, ms))), 1000, 1000, 1000, 2},
		{"mean with an interval clamped at 0", "disk.write mean < 100ms", []measure.Round{latencies(ops(10, ms)), latencies(ops(10, 3*ms))}, .002, 0, .0147, 50},
	}
	near := func(got *float64, want float64) bool {
		return got == nil && want == 0 || got != nil && math.Abs(*got-want) <= .01*want
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			f := Run(runOf(t, tt.rounds, tt.threshold)).Findings[0]
			if !near(f.Observed, tt.observed) || !near(f.Low, tt.low) || !near(f.High, tt.high) || !near(f.Margin, tt.margin) {
				t.Errorf("%s: observed %s, interval %s to %s, margin %s", f.Status, deref(f.Observed), deref(f.Low), deref(f.High), deref(f.Margin))
			}
			if f.Load != "4 KiB writes" || f.Impact != "test rationale" {
				t.Errorf("Load = %q, Impact = %q", f.Load, f.Impact)
			}
		})
	}
}

// deref returns *x, or nil, for printing.
func deref(x *float64) any {
	if x == nil {
		return nil
	}
	return *x
}

// A variant without measurements prevents a pass, however well the other variants did.
func TestUnmeasuredVariant(t *testing.T) {
	run := runOf(t, times(3, latencies(ops(1000, ms))), "disk.write p99 < 10ms")
	variant := run.Steps[0]
	variant.Variant, variant.Labels, variant.Measurements = "size=1GiB", map[string]string{"size": "1GiB"}, nil
	run.Steps = append(run.Steps, variant)
	v := Run(run)
	if v.Status != results.Inconclusive || len(v.Findings) != 2 {
		t.Errorf("%s with %d findings, want inconclusive with one finding per variant", v.Status, len(v.Findings))
	}
	run.Steps[1].Informative = true
	if v := Run(run); v.Status != results.Pass {
		t.Errorf("%s, want pass: an informative variant changes nothing", v.Status)
	}
}

// A threshold can select by any step parameter, not only by labels.
func TestByParameter(t *testing.T) {
	run := runOf(t, times(3, latencies(ops(1000, ms))), "disk.write{cipher=none} p99 < 10ms")
	run.Steps[0].Parameters = map[string]string{"cipher": "none"}
	if v := Run(run); v.Status != results.Pass {
		t.Errorf("%s (%s), want pass", v.Status, v.Findings[0].Reason())
	}
}

// The duration of an election storm that timed out is projected from its write progress, since most
// groups finish late. CPU contention is compared with that projection.
func TestStormTimeout(t *testing.T) {
	for _, test := range []struct {
		progress, steal float64
		want            results.Status
	}{
		{.6, .3, results.Inconclusive}, // projected 6.7 s is 1.7× the threshold; steal explains up to 2.9×
		{.6, .1, results.Fail},
		{.1, .19, results.Fail},
		{0, .19, results.Fail},         // little was done
		{.1, .2, results.Inconclusive}, // high steal and no other evidence
	} {
		round := latencies(ops(20, 3*time.Second))
		round.Distribution.Censor(4, 4, 1980)
		round.Elapsed, round.Progress = 4, test.progress
		round.Context.CPU = &measure.CPU{Steal: test.steal}
		run := runOf(t, []measure.Round{round}, "disk.storm max < 4s")
		run.Steps[0].Measurements[0].Metric, run.Steps[0].Measurements[0].Kind = "storm", measure.Batch
		if v := Run(run); v.Status != test.want {
			t.Errorf("%.0f%% done, %.0f%% steal: %s (%s), want %s", 100*test.progress, 100*test.steal, v.Status, v.Findings[0].Reason(), test.want)
		}
	}
}

// An operation that timed out took at least as long as the timeout. It fails thresholds up to the
// timeout and leaves higher ones inconclusive, whatever the metric.
func TestShortTimeout(t *testing.T) {
	tests := []struct {
		name         string
		threshold    string
		timeoutParam string // name of the timeout parameter
		change       func(*measure.Distribution)
		want         results.Status
	}{
		{"threshold above the timeout", "disk.storm max < 10s", "timeout", nil, results.Inconclusive},
		{"another metric", "disk.write max < 10s", "", nil, results.Inconclusive},
		{"a quantile", "disk.write p99 < 10s", "timeout", nil, results.Inconclusive},
		{"a mean", "disk.write mean < 10s", "timeout", nil, results.Inconclusive},
		{"mean already above the threshold", "disk.write mean < 3s", "timeout", nil, results.Fail},
		{"a minimum", "disk.write min < 10s", "timeout", nil, results.Inconclusive},
		{"threshold equals the timeout", "disk.write max < 4s", "timeout", nil, results.Fail},
		{"threshold equals the timeout with <=", "disk.write max <= 4s", "timeout", nil, results.Fail},
		{"threshold below the timeout", "disk.write max < 3500ms", "timeout", nil, results.Fail},
		{"quantile threshold below the timeout", "disk.write p99 < 3500ms", "timeout", nil, results.Fail},
		{"failed operations", "disk.write max < 10s", "timeout", func(d *measure.Distribution) { d.Failed = 1 }, results.Fail},
		{"all operations finished", "disk.write max < 10s", "timeout", func(d *measure.Distribution) { d.Unfinished, d.Stalls, d.Censored = 0, nil, nil }, results.Pass},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var rounds []measure.Round
			for range 3 {
				round := latencies(ops(1000, 3*time.Second))
				round.Elapsed = 4
				round.Distribution.Censor(4, 4, 1000)
				if test.change != nil {
					test.change(round.Distribution)
				}
				rounds = append(rounds, round)
			}
			run := runOf(t, rounds, test.threshold)
			run.Steps[0].Measurements[0].Metric, run.Steps[0].Measurements[0].TimeoutParam = run.Profile.Thresholds[0].Metric, test.timeoutParam
			f := Run(run).Findings[0]
			if f.Status != test.want {
				t.Errorf("%s (%s), want %s", f.Status, f.Reason(), test.want)
			}
			const advice = "--set disk.timeout=10s"
			if undecided := f.Status == results.Inconclusive; strings.Contains(f.Reason(), advice) != (undecided && test.timeoutParam != "") || undecided && (f.Undecided || f.Margin != nil) {
				t.Errorf("reason %q, undecided %v, margin %s", f.Reason(), f.Undecided, deref(f.Margin))
			}
		})
	}
}

// If there are too few samples anyway, a timed-out operation does not prevent more rounds.
func TestTooLittleData(t *testing.T) {
	for threshold, took := range map[string][2]time.Duration{
		"disk.write p99 < 10ms":  {ms, ms},
		"disk.write mean < 10ms": {9 * ms, 12 * ms},
	} {
		last := withLost(latencies(ops(100, took[1])), func(d *measure.Distribution) { d.Censor(1, 0.001, 1) })
		f := Run(runOf(t, append(times(2, latencies(ops(100, took[0]))), last), threshold)).Findings[0]
		if f.Status != results.Inconclusive || !f.Undecided || strings.Contains(f.Reason(), "shorter than the threshold") {
			t.Errorf("%s: %s, undecided %v: %s", threshold, f.Status, f.Undecided, f.Reason())
		}
	}
}

// An unfinished operation of unknown duration neither violates a maximum nor hides a violation.
func TestUnknownDuration(t *testing.T) {
	unknown := withLost(latencies(), func(d *measure.Distribution) { d.Unfinished = 1 })
	for _, tt := range []struct {
		name   string
		others measure.Round
		want   results.Status
	}{{"other rounds pass", latencies(ops(100, ms)), results.Inconclusive}, {"another round fails", latencies(ops(100, 20*ms)), results.Fail}} {
		f := Run(runOf(t, []measure.Round{tt.others, unknown, tt.others}, "disk.write max < 10ms")).Findings[0]
		if f.Status != tt.want || f.Observed == nil {
			t.Errorf("%s: %s, observed %v (%s), want %s", tt.name, f.Status, f.Observed, f.Reason(), tt.want)
		}
	}
}
