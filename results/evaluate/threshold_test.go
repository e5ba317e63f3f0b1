package evaluate

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
	"storebench/results/system"
)

const pass, warn, inconclusive, fail = results.Pass, results.Warn, results.Inconclusive, results.Fail

// one returns a single round.
func one(r measure.Round) []measure.Round { return []measure.Round{r} }

// diskRun returns a run with one threshold on the metric disk_write, in the unit of its bound.
func diskRun(t *testing.T, threshold string, rounds []measure.Round) *results.Run {
	run := runOf(t, rounds, "disk_write."+threshold)
	if bound := run.Profile.Thresholds[0]; bound.Stat.Name == profiles.StatValue {
		run.Steps[0].Measurements[0].Unit = bound.Unit
	}
	return run
}

// lowerBounds returns rates that the load generator limited.
func lowerBounds(rates ...float64) []measure.Round {
	rounds := values(rates...)
	for i := range rounds {
		rounds[i].AtLeast = true
	}
	return rounds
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
		return one(withContext(r, measure.Context{Cache: &cache}))
	}
	const within, beyond = results.WithinBound, results.BeyondBound
	for _, tt := range []struct {
		name, threshold string
		rounds          []measure.Round
		status          results.Status
		code            results.ReasonCode
		observed        float64 // 0 if not checked
		atLeast         bool
	}{
		{"100 samples", "p99 < 10ms", one(latencies(ops(100, ms))), pass, within, .001, false},
		{"99 samples", "p99 < 10ms", one(latencies(ops(99, ms))), inconclusive, results.TooFewSamples, .001, false},
		{"pooled samples", "p99 < 10ms", times(2, latencies(ops(50, ms))), pass, within, .001, false},
		{"0.9% slow", "p99 < 10ms", one(latencies(ops(991, ms), ops(9, 50*ms))), pass, within, .001, false},
		{"1.2% slow", "p99 < 10ms", one(latencies(ops(988, ms), ops(12, 50*ms))), fail, beyond, .05, false},
		{"4 of 4 slow", "p99 < 10ms", one(latencies(ops(4, 120*ms))), fail, beyond, .12, false},
		{"1 of 50 slow", "p99 < 10ms", one(latencies(ops(49, ms), ops(1, 50*ms))), inconclusive, results.TooFewSamples, 0, false},
		{"one slow round", "max < 10ms", []measure.Round{fast, slow, fast}, fail, beyond, .05, false},
		{"at the bound", "max < 1ms", one(fast), fail, beyond, .001, false},
		{"at the bound", "max <= 1ms", one(fast), pass, within, .001, false},
		{"pooled", "mean < 10ms", []measure.Round{fast, latencies(ops(10, 102*ms))}, pass, within, .002, false},
		{"pooled", "min < 10ms", []measure.Round{fast, slow}, pass, within, .001, false},
		{"worst round", "value < 4s", values(1, 5, 3), fail, beyond, 5, false},
		{"worst round", "value > 2s", values(3, 1, 4), fail, beyond, 1, false},

		{"one round", "rate > 900/s", one(fast), pass, within, 1000, false},
		{"median round", "value > 100/s", values(150, 0, 120, 160, 130), pass, within, 130, false},
		{"median round", "value > 100B/s", values(50, 900, 60), fail, beyond, 60, false},
		{"cache filled", "value > 100B/s", values(900, 900, 50), fail, results.RateDropped, 50, false},
		{"enough after the cache filled", "value > 100B/s", values(900, 900, 200), pass, within, 200, false},
		{"lower bound", "value > 100/s", lowerBounds(200), pass, within, 200, true},
		{"lower bound", "value > 100/s", lowerBounds(50), inconclusive, results.GeneratorLimited, 50, true},
		{"lower bound in the best round", "value > 100/s", append(lowerBounds(900), values(50, 50)...), fail, beyond, 50, false},

		{"one failed", "max < 10s", failed(1), fail, beyond, 0, true},
		{"one failed", "mean < 10s", failed(1), fail, beyond, 0, true},
		{"one failed", "p99 < 10s", failed(1), pass, within, 0, false},
		{"2% failed", "p99 < 10s", failed(20), fail, beyond, 0, true},
		{"abandoned at the bound", "max <= 4s", abandoned(1), fail, beyond, 4, true},
		{"abandoned before the bound", "max < 10s", abandoned(1), inconclusive, results.Unfinished, 4, true},
		{"2% abandoned after the bound", "p99 < 3s", abandoned(20), fail, beyond, 4, true},
		{"2% abandoned before the bound", "p99 < 10s", abandoned(20), inconclusive, results.Unfinished, 4, true},

		{"cold", "max < 10ms", cached(fast, measure.Cache{Pages: 10}), pass, within, 0, false},
		{"cached", "max < 10ms", cached(fast, measure.Cache{Pages: 10, Resident: 1}), inconclusive, results.WarmCache, 0, false},
		{"maybe cached", "max < 10ms", cached(fast, measure.Cache{Unknown: "mincore failed"}), inconclusive, results.WarmCache, 0, false},
		{"a few pages cached", "max < 10ms", cached(fast, measure.Cache{Pages: 63240, Resident: 3}), pass, within, 0, false},
		{"slow although cached", "max < 10ms", cached(slow, measure.Cache{Pages: 10, Resident: 10}), fail, beyond, 0, false},

		{"an empty round", "max < 10ms", []measure.Round{fast, latencies()}, inconclusive, results.MissingRounds, 0, false},
		{"no operations", "p99 < 10ms", one(latencies()), inconclusive, results.NotMeasured, 0, false},
		{"no rounds", "p99 < 10ms", nil, inconclusive, results.NotMeasured, 0, false},
		{"NaN", "value < 4s", values(math.NaN()), inconclusive, results.NotMeasured, 0, false},
		{"a quantile of values", "p99 < 4s", values(1), inconclusive, results.NotMeasured, 0, false},
	} {
		t.Run(tt.threshold+" "+tt.name, func(t *testing.T) {
			v := Run(diskRun(t, tt.threshold, tt.rounds))
			f := v.Findings[0]
			if v.Status != tt.status || f.Code != tt.code || f.AtLeast != tt.atLeast {
				t.Errorf("%v (%s), at least %v; want %v (%s), at least %v", v.Status, f.Code, f.AtLeast, tt.status, tt.code, tt.atLeast)
			}
			if tt.observed > 0 && math.Abs(*f.Observed/tt.observed-1) > .01 {
				t.Errorf("observed %v, want %v", *f.Observed, tt.observed)
			}
			if (f.Cause != nil) != (tt.status == fail) || len(f.Reasons) == 0 {
				t.Errorf("cause %v, reasons %q", f.Cause, f.Reasons)
			}
		})
	}
}

func TestTimeoutHintNamesParameter(t *testing.T) {
	run := diskRun(t, "max < 10s", one(withLost(latencies(), func(d *measure.Distribution) { d.Censor(4, 4, 1) })))
	run.Steps[0].Measurements[0].TimeoutParam = "timeout"
	if f := Run(run).Findings[0]; !strings.Contains(f.Reason(), "--set disk.timeout=10s") {
		t.Errorf("reason %q does not name the parameter", f.Reason())
	}
}

func TestCanaryOfHungRun(t *testing.T) {
	run := diskRun(t, "max < 2s", one(latencies(ops(100, ms))))
	run.Steps[0].Measurements[0].Kind, run.Incidents = measure.Canary, []results.Incident{{Kind: results.Stalled}}
	if f := Run(run).Findings[1]; f.Status != inconclusive || f.Code != results.Hung {
		t.Errorf("%v (%s), want inconclusive because of the hang", f.Status, f.Code)
	}
}

func TestCPUContention(t *testing.T) {
	// beside returns r on a machine with cpu, whose device took flush seconds per flush.
	beside := func(cpu measure.CPU, flush float64, r measure.Round) []measure.Round {
		return one(withContext(r, measure.Context{CPU: &cpu, Pressure: &measure.Pressure{CPU: cpu.Busy}, Device: &measure.Device{Name: "vdb", Busy: 1, FlushSeconds: flush}}))
	}
	burners, ownLoad, quota, idle := measure.CPU{Busy: 1}, measure.CPU{Busy: .95, Own: .95}, measure.CPU{Throttled: .5}, measure.CPU{}
	slow, stall, hundred := latencies(ops(200, 30*ms)), latencies(ops(1, 3*time.Second)), values(100)[0]
	for _, tt := range []struct {
		name, threshold string
		kind            measure.Kind
		rounds          []measure.Round
		want            results.Status
	}{
		{"healthy disk beside burners", "p99 < 10ms", measure.FileSync, beside(burners, .001, slow), inconclusive},
		{"healthy disk under a quota", "max < 2s", measure.Canary, beside(quota, .001, stall), inconclusive},
		{"our own load", "value < 1s", measure.Backlog, beside(ownLoad, .001, values(5)[0]), inconclusive},
		{"few IOPS on a fast device", "value > 400/s", "", beside(burners, .001, hundred), inconclusive},
		{"a pass stands", "p99 < 50ms", "", beside(burners, .001, slow), pass},
		{"idle machine", "p99 < 10ms", measure.FileSync, beside(idle, .001, slow), fail},
		{"flush 15 ms beside burners", "p99 < 10ms", measure.FileSync, beside(burners, .015, slow), fail},
		{"device stall beside burners", "max < 2s", measure.Canary, beside(burners, .06, stall), fail},
		{"100 IOPS beside burners", "value > 400/s", "", beside(burners, .3, hundred), fail},
		{"contention in other rounds", "p99 < 10ms", "", slices.Concat(beside(burners, .001, latencies(ops(200, ms))), beside(idle, .001, slow)), fail},
		{"one of two stalls without contention", "max < 2s", "", slices.Concat(beside(burners, .001, stall), beside(idle, .001, stall)), fail},
		{"data loss", "value < 1", measure.Integrity, beside(burners, .001, hundred), fail},
		{"server memory", "value < 10B", measure.Memory, beside(burners, .001, hundred), fail},
		{"memory pressure", "p99 < 10ms", "", one(withContext(slow, measure.Context{Pressure: &measure.Pressure{Memory: .6}})), fail},
	} {
		run := diskRun(t, tt.threshold, tt.rounds)
		run.Steps[0].Measurements[0].Kind = tt.kind
		excused := tt.want == inconclusive
		if f := Run(run).Findings[0]; f.Status != tt.want || excused != (f.Code == results.CPUContention) {
			t.Errorf("%s: %v (%s), want %v", tt.name, f.Status, f.Code, tt.want)
		}
		run.Profile.Thresholds[0].Level = profiles.LevelWarn
		if f := Run(run).Findings[0]; f.Contended != excused || f.Warned() != (tt.want == fail) {
			t.Errorf("%s, at level warn: contended %v, warned %v", tt.name, f.Contended, f.Warned())
		}
	}
}

func TestShortfall(t *testing.T) {
	for _, tt := range []struct {
		name, threshold, sync string
		kind                  measure.Kind
		workload              profiles.Workload
		fix                   string
	}{
		{"throughput", "value > 400B/s", "always", "", profiles.Workload{}, throughputFix},
		{"backlog", "value < 1s", "default", measure.Backlog, profiles.Workload{}, backlogFix},
		{"backlog, sync always", "value < 1s", "always", measure.Backlog, profiles.Workload{}, fsyncFix},
		{"message rate, sync always", "value > 400/s", "always", "", profiles.Workload{}, fsyncFix},
		{"before 2.15", "value > 400/s", "always", "", profiles.Workload{FsyncPerMessage: true}, fsyncFix + groupCommitFix},
		{"before 2.15, one replica", "value > 400/s", "always", "", profiles.Workload{FsyncPerMessage: true, Replicas: 1}, fsyncFix},
	} {
		run := diskRun(t, tt.threshold, values(100))
		run.Volume.Device.Name, run.Profile.Workload = "vdb", tt.workload
		run.Profile.Workload.Sync, run.Steps[0].Measurements[0].Kind = tt.sync, tt.kind
		if f := Run(run).Findings[0]; f.Status != fail || f.Cause.Name != cause.Device || f.Advice() != tt.fix {
			t.Errorf("%s: %v because of %+v, with the fix %q", tt.name, f.Status, f.Cause, f.Advice())
		}
	}
}

func TestShortfallRanksBeforeBacklog(t *testing.T) {
	for _, iops := range []float64{0, 399} {
		run := runOf(t, values(30), "disk_write < 1s", "disk_iops > 400/s")
		step := &run.Steps[0]
		step.Measurements[0].Kind = measure.Backlog
		step.Measurements = append(step.Measurements, measure.Measurement{Metric: "iops", ID: "disk_iops", Unit: measure.PerSecond, Rounds: values(iops)})
		if first := Run(run).Problems()[0]; first.Metric != "disk_iops" {
			t.Errorf("at %v IOPS the first problem is %s", iops, first.Name)
		}
	}
}

func TestCertainFailure(t *testing.T) {
	slow := latencies(ops(1000, 50*ms))
	contended := withContext(slow, measure.Context{CPU: &measure.CPU{Steal: .5}})
	for _, tt := range []struct {
		name, threshold string
		rounds          []measure.Round
		planned         int
		want            bool
	}{
		{"not started", "max < 10ms", nil, 5, false},
		{"passes", "max < 1s", one(slow), 5, false},
		{"first round", "max < 10ms", one(slow), 5, true},
		{"CPU contention", "max < 10ms", one(contended), 1, false},
		{"first round", "value < 1s", values(2), 5, true},
		{"first round", "p99 < 10ms", one(slow), 5, false},
		{"second round", "p99 < 10ms", times(2, slow), 5, true},
		{"only round", "p99 < 10ms", one(slow), 1, true},
		{"first round", "value > 400/s", values(100), 5, false},
		{"second round", "value > 400/s", values(100, 100), 5, true},
		{"a dip", "value > 400/s", values(900, 100), 5, false},
		{"a drop in the last round", "value > 400/s", values(900, 100), 2, true},
	} {
		run := diskRun(t, tt.threshold, tt.rounds)
		run.Steps[0].Rounds = tt.planned
		if got := CertainFailure(run) != nil; got != tt.want {
			t.Errorf("%s, %s: certain failure %v, want %v", tt.threshold, tt.name, got, tt.want)
		}
		run.Profile.Thresholds[0].Level = profiles.LevelWarn
		if f := CertainFailure(run); f != nil {
			t.Errorf("%s, %s: certain failure at level warn", tt.threshold, tt.name)
		}
	}
	run := runOf(t, nil)
	run.Volume.Durability.State = system.NotDurable
	if f := CertainFailure(run); f == nil || f.Name != results.RuleDurable {
		t.Errorf("certain failure of a volume that is not durable: %+v", f)
	}
}
