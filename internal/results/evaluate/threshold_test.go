package evaluate

import (
	"math"
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

const pass, warn, inconclusive, fail = results.Pass, results.Warn, results.Inconclusive, results.Fail

// one returns a single round.
func one(r measure.Round) []measure.Round { return []measure.Round{r} }

// thresholdRun returns a run with one threshold, and one step that is expected to measure its metric.
func thresholdRun(t *testing.T, threshold string, rounds []measure.Round) *results.Run {
	run := runtest.Empty(t, threshold)
	runtest.AddStep(run, "disk", rounds...).Metrics = []metrics.Metric{run.Thresholds[0].Metric}
	return run
}

// lowerBounds returns write IOPS that the load generator limited.
func lowerBounds(rates ...float64) []measure.Round {
	rounds := values(metrics.WriteIOPS, rates...)
	for _, r := range rounds {
		r.Measurements[0].AtLeast = true
	}
	return rounds
}

// A run that does not meet a threshold gets the problem of its check, and not the general one.
func TestProblemOfLatency(t *testing.T) {
	for _, tt := range []struct {
		threshold string
		metric    metrics.Metric
		latency   time.Duration
		want      string
	}{
		{"fsync.p99 < 10ms", metrics.Fsync, 50 * ms, "This volume has slow fsyncs"},
		{"election.max < 2s", metrics.Election, 3 * time.Second, "This volume makes Raft elections too slow"},
	} {
		run := thresholdRun(t, tt.threshold, one(latenciesOf(tt.metric, ops(1000, tt.latency))))
		f := Run(run).Findings[0]
		if got := f.Check().Problem(run, f).About("This volume"); f.Outcome != Failed || got != tt.want {
			t.Errorf("%s: %v with the problem %q, want %q", tt.threshold, f.Outcome, got, tt.want)
		}
	}
}

func TestOneValueOneBound(t *testing.T) {
	fast, slow := latencies(ops(1000, ms)), latencies(ops(1000, 50*ms))
	failed := func(n int64) []measure.Round {
		return one(withLost(latencies(ops(1000, ms)), func(d *measure.Distribution) { d.Failed = n }))
	}
	abandoned := func(n int64) []measure.Round { // after 4 s
		return one(withLost(latencies(ops(1000, ms)), func(d *measure.Distribution) { d.Censor(4, 4, n) }))
	}
	cached := func(r measure.Round, cache measure.Cache) []measure.Round {
		return one(withSystem(r, measure.SystemStats{Cache: &cache}))
	}
	for _, tt := range []struct {
		name, threshold string
		rounds          []measure.Round
		outcome         Outcome
		reason          Reason
		observed        float64 // 0 if not checked
		atLeast         bool
	}{
		{"100 samples", "fsync.p99 < 10ms", one(latencies(ops(100, ms))), Passed, "", .001, false},
		{"99 samples", "fsync.p99 < 10ms", one(latencies(ops(99, ms))), Inconclusive, TooFewSamples, .001, false},
		{"pooled samples", "fsync.p99 < 10ms", times(2, latencies(ops(50, ms))), Passed, "", .001, false},
		{"0.9% slow", "fsync.p99 < 10ms", one(latencies(ops(991, ms), ops(9, 50*ms))), Passed, "", .001, false},
		{"1.2% slow", "fsync.p99 < 10ms", one(latencies(ops(988, ms), ops(12, 50*ms))), Failed, "", .05, false},
		{"4 of 4 slow", "fsync.p99 < 10ms", one(latencies(ops(4, 120*ms))), Failed, "", .12, false},
		{"1 of 50 slow", "fsync.p99 < 10ms", one(latencies(ops(49, ms), ops(1, 50*ms))), Inconclusive, TooFewSamples, 0,
			false},
		{"one slow round", "fsync.max < 10ms", []measure.Round{fast, slow, fast}, Failed, "", .05, false},
		{"at the bound", "fsync.max < 1ms", one(fast), Failed, "", .001, false},
		{"at the bound", "fsync.max <= 1ms", one(fast), Passed, "", .001, false},
		{"pooled", "fsync.mean < 10ms", []measure.Round{fast, latencies(ops(10, 102*ms))}, Passed, "", .002, false},
		{"pooled", "fsync.min < 10ms", []measure.Round{fast, slow}, Passed, "", .001, false},
		{"worst round", "backlog < 4s", values(metrics.Backlog, 1, 5, 3), Failed, "", 5, false},
		{"worst round", "backlog > 2s", values(metrics.Backlog, 3, 1, 4), Failed, "", 1, false},

		{"one round", "fsync.rate > 900/s", one(fast), Passed, "", 1000, false},
		{"median round", "write_iops > 100/s", values(metrics.WriteIOPS, 150, 0, 120, 160, 130), Passed, "", 130,
			false},
		{"median round", "write_throughput > 100B/s", values(metrics.WriteThroughput, 50, 900, 60), Failed, "", 60,
			false},
		{"cache filled", "write_throughput > 100B/s", values(metrics.WriteThroughput, 900, 900, 900, 40, 50),
			Inconclusive, RateUncertain, 900, false},
		{"enough after the cache filled", "write_throughput > 100B/s",
			values(metrics.WriteThroughput, 900, 900, 900, 200, 200), Passed, "", 900, false},
		{"lower bound", "write_iops > 100/s", lowerBounds(200), Passed, "", 200, true},
		{"lower bound", "write_iops > 100/s", lowerBounds(50), Inconclusive, GeneratorLimited, 50, true},
		{"lower bound in the best round", "write_iops > 100/s",
			append(lowerBounds(900), values(metrics.WriteIOPS, 50, 50)...), Failed, "", 50, false},

		{"one failed", "fsync.max < 10s", failed(1), Failed, "", 0, true},
		{"one failed", "fsync.mean < 10s", failed(1), Failed, "", 0, true},
		{"one failed", "fsync.p99 < 10s", failed(1), Passed, "", 0, false},
		{"2% failed", "fsync.p99 < 10s", failed(20), Failed, "", 0, true},
		{"abandoned at the bound", "fsync.max <= 4s", abandoned(1), Failed, "", 4, true},
		{"abandoned before the bound", "fsync.max < 10s", abandoned(1), Inconclusive, Unfinished, 4, true},
		{"2% abandoned after the bound", "fsync.p99 < 3s", abandoned(20), Failed, "", 4, true},
		{"2% abandoned before the bound", "fsync.p99 < 10s", abandoned(20), Inconclusive, Unfinished, 4, true},

		{"cold", "fsync.max < 10ms", cached(fast, measure.Cache{Pages: 10}), Passed, "", 0, false},
		{"cached", "fsync.max < 10ms", cached(fast, measure.Cache{Pages: 10, Resident: 1}), Inconclusive, WarmCache, 0,
			false},
		{"maybe cached", "fsync.max < 10ms", cached(fast, measure.Cache{Unknown: "mincore failed"}), Inconclusive,
			WarmCache, 0, false},
		{"a few pages cached", "fsync.max < 10ms", cached(fast, measure.Cache{Pages: 63240, Resident: 3}), Passed, "",
			0, false},
		{"slow although cached", "fsync.max < 10ms", cached(slow, measure.Cache{Pages: 10, Resident: 10}), Failed, "",
			0, false},

		{"an empty round", "fsync.max < 10ms", []measure.Round{fast, latencies()}, Inconclusive, MissingRounds, 0,
			false},
		{"no operations", "fsync.p99 < 10ms", one(latencies()), NotMeasured, "", 0, false},
		{"no rounds", "fsync.p99 < 10ms", nil, NotMeasured, "", 0, false},
		{"NaN", "backlog < 4s", values(metrics.Backlog, math.NaN()), NotMeasured, "", 0, false},
		{"a quantile of values", "fsync.p99 < 4s", values(metrics.Fsync, 1), NotMeasured, "", 0, false},
	} {
		t.Run(tt.threshold+" "+tt.name, func(t *testing.T) {
			v := Run(thresholdRun(t, tt.threshold, tt.rounds))
			f := v.Findings[0]
			kind := Exact
			if tt.atLeast {
				kind = LowerBound
			}
			if f.Outcome != tt.outcome || f.Reason != tt.reason || f.ValueKind != kind {
				t.Errorf("%v (%s), value kind %v; want %v (%s), value kind %v",
					f.Outcome, f.Reason, f.ValueKind, tt.outcome, tt.reason, kind)
			}
			if tt.observed > 0 && math.Abs(*f.Value/tt.observed-1) > .01 {
				t.Errorf("observed %v, want %v", *f.Value, tt.observed)
			}
			if v.MeasuredStatus() != tt.outcome.Status() || (f.Cause != nil) != (tt.outcome == Failed) {
				t.Errorf("verdict %v with cause %v", v.MeasuredStatus(), f.Cause)
			}
		})
	}
}

func TestCanaryOfHungRun(t *testing.T) {
	run := thresholdRun(t, "io_stall.max < 2s", one(latenciesOf(metrics.IOStall, ops(100, ms))))
	run.Incidents = []results.Incident{{Kind: results.Stalled}}
	if f := Run(run).Findings[1]; f.Outcome != Inconclusive || f.Reason != Hung {
		t.Errorf("%v (%s), want inconclusive because of the hang", f.Outcome, f.Reason)
	}
}

func TestCPUContention(t *testing.T) {
	// beside returns r on a machine with cpu, whose device took flush seconds per flush.
	beside := func(cpu measure.CPU, flush float64, r measure.Round) []measure.Round {
		return one(withSystem(r, measure.SystemStats{
			CPU: &cpu, Pressure: &measure.Pressure{CPU: cpu.Busy},
			Device: &measure.Device{Name: "vdb", Busy: 1, FlushSeconds: flush},
		}))
	}
	burners, ownLoad := measure.CPU{Busy: 1}, measure.CPU{Busy: .95, Own: .95}
	quota, idle := measure.CPU{Throttled: .5}, measure.CPU{}
	fast, slow := latencies(ops(200, ms)), latencies(ops(200, 30*ms))
	stall := latenciesOf(metrics.IOStall, ops(1, 3*time.Second))
	hundred := func(m metrics.Metric) measure.Round { return values(m, 100)[0] }
	const p99, maxStall, iops = "fsync.p99 < 10ms", "io_stall.max < 2s", "write_iops > 400/s"
	for _, tt := range []struct {
		name, threshold string
		rounds          []measure.Round
		want            Outcome
	}{
		{"healthy disk beside burners", p99, beside(burners, .001, slow), Inconclusive},
		{"healthy disk under a quota", maxStall, beside(quota, .001, stall), Inconclusive},
		{"our own load", "backlog < 1s", beside(ownLoad, .001, hundred(metrics.Backlog)), Inconclusive},
		{"few IOPS on a fast device", iops, beside(burners, .001, hundred(metrics.WriteIOPS)), Inconclusive},
		{"a pass stands", "fsync.p99 < 50ms", beside(burners, .001, slow), Passed},
		{"idle machine", p99, beside(idle, .001, slow), Failed},
		{"flush 15 ms beside burners", p99, beside(burners, .015, slow), Failed},
		{"device stall beside burners", maxStall, beside(burners, .06, stall), Failed},
		{"100 IOPS beside burners", iops, beside(burners, .3, hundred(metrics.WriteIOPS)), Failed},
		{"contention in other rounds", p99, slices.Concat(beside(burners, .001, fast), beside(idle, .001, slow)),
			Failed},
		{"one of two stalls without contention", maxStall,
			slices.Concat(beside(burners, .001, stall), beside(idle, .001, stall)), Failed},
		{"data loss", "catchup_missing < 1", beside(burners, .001, hundred(metrics.CatchupMissing)), Failed},
		{"server memory", "server_memory < 10B", beside(burners, .001, hundred(metrics.ServerMemory)), Failed},
		{"memory pressure", p99, one(withSystem(slow, measure.SystemStats{Pressure: &measure.Pressure{Memory: .6}})),
			Failed},
	} {
		run := thresholdRun(t, tt.threshold, tt.rounds)
		if f := Run(run).Deciding()[0]; f.Outcome != tt.want || (tt.want == Inconclusive) != f.LimitedByCPUs() {
			t.Errorf("%s: %v (%s), want %v", tt.name, f.Outcome, f.Reason, tt.want)
		}
		run.Thresholds[0].Level = profiles.LevelWarn
		want := map[Outcome]Outcome{Passed: Passed, Inconclusive: Undecided, Failed: Warned}[tt.want]
		if got := Run(run).Deciding()[0].Outcome; got != want {
			t.Errorf("%s, at level warn: %v, want %v", tt.name, got, want)
		}
	}
}

// A rate that the volume does not sustain has a cause even without the system's statistics.
func TestShortfall(t *testing.T) {
	for threshold, metric := range map[string]metrics.Metric{
		"write_throughput > 400B/s": metrics.WriteThroughput,
		"backlog < 1s":              metrics.Backlog,
		"publish_rate > 400/s":      metrics.PublishRate,
	} {
		run := thresholdRun(t, threshold, values(metric, 100))
		run.Volume.Device.Name = "vdb"
		if f := Run(run).Findings[0]; f.Outcome != Failed || f.Cause.Name != cause.Device || !f.AboutCapacity() {
			t.Errorf("%s: %v because of %+v", threshold, f.Outcome, f.Cause)
		}
	}
}

func TestShortfallRanksBeforeBacklog(t *testing.T) {
	for _, iops := range []float64{0, 399} {
		run := runtest.Empty(t, "backlog < 1s", "write_iops > 400/s")
		runtest.AddScalar(run, metrics.Backlog, 30)
		runtest.AddScalar(run, metrics.WriteIOPS, iops)
		if first := Run(run).Problems()[0]; first.Metric() != metrics.WriteIOPS {
			t.Errorf("at %v IOPS the first problem is %s", iops, first.ID())
		}
	}
}

// A busy volume does not explain a server's memory use, but the largest part does.
func TestCauseOfMemoryUse(t *testing.T) {
	busy := measure.SystemStats{
		Device:   &measure.Device{Name: "sda", Busy: 1, Writes: 100, WriteSeconds: 1},
		Pressure: &measure.Pressure{IO: 1, IOFull: 1},
	}
	peak := func(server string, bytes float64, parts ...measure.MemoryPart) measure.Measurement {
		m := measure.Value(metrics.CatchupMemory, bytes).Of(server)
		m.Parts = parts
		return m
	}
	cache := measure.MemoryPart{Name: "cache", Bytes: 3}
	round := runtest.Round(peak("a", 10, cache), peak("b", 10), peak("c", 4, cache),
		measure.Value(metrics.ReplicaLag, 10))
	run := runtest.Empty(t, "catchup_memory < 5B", "replica_lag < 5")
	runtest.AddStep(run, "catchup", withSystem(round, busy))
	want := []string{"a: failed, largest part", "b: failed, unknown", "c: passed", ": failed, device"}
	if got := summaries(Run(run).Findings); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// summaries returns the scope, outcome, reason and cause of each finding.
func summaries(findings []Finding) (all []string) {
	for _, f := range findings {
		text := f.Scope + ": " + string(f.Outcome)
		if f.Reason != "" {
			text += ", " + string(f.Reason)
		}
		if f.Cause != nil {
			text += ", " + string(f.Cause.Name)
		}
		all = append(all, text)
	}
	return all
}

// twoGroups is a workload of a busy and a quiet stream group.
func twoGroups() workload.Workload {
	return workload.Workload{Streams: []workload.StreamGroup{
		{Name: "busy", Count: 4, Rate: 1000, Size: 1 << 10, Replicas: 3},
		{Name: "quiet", Count: 1, Rate: 10, Size: 1 << 10, Replicas: 1},
	}}
}

// A threshold must hold for each stream group, and a miss names its group.
func TestStreamGroups(t *testing.T) {
	acks := func(group string, batches ...runtest.Batch) measure.Measurement {
		return measure.Latency(metrics.PublishAck, runtest.Distribution(batches...)).Of(group)
	}
	rate := func(group string, x float64) measure.Measurement {
		return measure.Value(metrics.PublishRate, x).Of(group)
	}
	round, busy := runtest.Round, acks("busy", ops(10000, ms))
	const p99, passed = "publish_ack.p99 < 10ms", "busy: passed"
	for _, tt := range []struct {
		name, threshold string
		rounds          []measure.Round
		want            []string
	}{
		{"a slow group that a pooled percentile would hide", p99, one(round(busy, acks("quiet", ops(10, 50*ms)))),
			[]string{passed, "quiet: failed, unknown"}},
		{"few samples, all fast", p99, one(round(busy, acks("quiet", ops(10, ms)))), []string{passed, "quiet: passed"}},
		{"few samples, one slow", p99, one(round(busy, acks("quiet", ops(49, ms), ops(1, 50*ms)))),
			[]string{passed, "quiet: inconclusive, too-few-samples"}},
		{"few samples in all groups", p99, one(round(acks("busy", ops(20, ms)), acks("quiet", ops(10, ms)))),
			[]string{"busy: inconclusive, too-few-samples", "quiet: inconclusive, too-few-samples"}},
		{"no samples", p99, one(round(busy, acks("quiet"))), []string{passed, "quiet: not-measured"}},
		{"no turn in one round", p99, []measure.Round{round(busy), round(busy, acks("quiet", ops(1, ms)))},
			[]string{passed, "quiet: passed"}},
		{"a bound relative to each group's rate", "publish_rate > 2x",
			one(round(rate("busy", 1500), rate("quiet", 30))),
			[]string{"busy: failed, device", "quiet: passed"}},
	} {
		run := thresholdRun(t, tt.threshold, tt.rounds)
		run.Workload = twoGroups()
		v := Run(run)
		if got := summaries(v.Findings); !slices.Equal(got, tt.want) || len(v.Deciding()) != 2 {
			t.Errorf("%s: %q in %d rows, want %q", tt.name, got, len(v.Deciding()), tt.want)
		}
	}
}

// A test cluster runs less than the workload on a small machine, so its acks cannot reach the full rate.
func TestRelativeRateOfReducedLoad(t *testing.T) {
	acks := runtest.LatenciesOf(metrics.PublishAck, runtest.Ops(500, time.Millisecond))
	run := thresholdRun(t, "publish_ack.rate > 0.9x", one(acks))
	run.Steps[0].Load = new(run.Workload.At(workload.Scenario{Rate: 0.5}))
	if f := applyThresholds(run, run.Thresholds...)[0]; f.Outcome != Passed || f.Threshold.Value != 450 {
		t.Errorf("%v: %s, want a bound of 450/s that passes", f.Threshold, f.Outcome)
	}
}
