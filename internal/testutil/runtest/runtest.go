// Package runtest builds synthetic runs and reads recorded ones for tests.
package runtest

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

const ms = time.Millisecond

// Started is the start time of every run.
var Started = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// Threshold parses a threshold and sets its level.
func Threshold(t testing.TB, text string, level profiles.Level) profiles.Threshold {
	t.Helper()
	threshold, err := profiles.ParseThreshold(text)
	if err != nil {
		t.Fatal(err)
	}
	threshold.Level, threshold.Rationale = level, "test rationale"
	return threshold
}

// New returns a run with one step, whose name and probe are "disk" and whose metric is "write",
// with the ID disk_write.
// The thresholds have level fail.
func New(t testing.TB, rounds []measure.Round, thresholds ...string) *results.Run {
	t.Helper()
	run := &results.Run{
		Schema: results.Schema, Rules: results.Rules, Tool: results.Tool{Name: results.ToolName, Version: "test"}, ID: "1",
		Started: Started, Ended: Started.Add(time.Minute), MaxDuration: 60,
		Volume: system.Volume{Path: "/data", FileSystem: "ext4", Durability: system.Durability{State: system.DurabilityAssumed}},
		Profile: profiles.Profile{Name: "test", Steps: []profiles.Step{
			{Name: "disk", Probe: "disk"},
		}},
		Steps: []results.Step{{Name: "disk", Probe: "disk", Topic: "device", Load: "4 KiB writes", Loop: measure.ClosedLoop, Parameters: map[string]string{"size": "4KiB"}, Labels: map[string]string{"size": "4KiB"}, Rounds: len(rounds)}},
	}
	run.Steps[0].Metrics = []measure.Metric{{ID: "disk_write", Unit: measure.Seconds}}
	if len(rounds) > 0 {
		run.Steps[0].Measurements = []measure.Measurement{{Metric: "write", ID: "disk_write", Unit: measure.Seconds, Rounds: rounds}}
	}
	for _, text := range thresholds {
		run.Profile.Thresholds = append(run.Profile.Thresholds, Threshold(t, text, profiles.LevelFail))
	}
	return run
}

// Batch is a number of operations that all took the same time.
type Batch struct {
	n       int
	latency time.Duration
}

// Ops returns a batch of n operations.
func Ops(n int, latency time.Duration) Batch { return Batch{n, latency} }

// Latencies returns a one-second round over which each batch is spread evenly.
func Latencies(batches ...Batch) measure.Round {
	recorder := measure.NewRecorder(1, time.Second)
	for _, b := range batches {
		for i := range b.n {
			recorder.Shard(0).Record(time.Duration(i+1)*time.Second/time.Duration(b.n), b.latency)
		}
	}
	return measure.Round{Start: Started, Elapsed: 1, Distribution: recorder.Distribution()}
}

// WithDistribution returns r after applying change to its distribution, to add failed or missed operations.
func WithDistribution(r measure.Round, change func(*measure.Distribution)) measure.Round {
	change(r.Distribution)
	return r
}

// WithContext returns r with the context c.
func WithContext(r measure.Round, c measure.Context) measure.Round {
	r.Context = c
	return r
}

// Values returns a round for each value.
func Values(all ...float64) []measure.Round {
	var rounds []measure.Round
	for _, x := range all {
		rounds = append(rounds, measure.Round{Start: Started, Elapsed: 1, Value: &x})
	}
	return rounds
}

// Repeat returns n copies of r.
func Repeat(n int, r measure.Round) []measure.Round {
	return slices.Repeat([]measure.Round{r}, n)
}

// Full returns a run that populates every section of the result file.
func Full(t testing.TB) *results.Run {
	slow := WithDistribution(Latencies(Ops(1000, ms), Ops(40, 700*ms)), func(d *measure.Distribution) {
		d.Failed, d.Missed, d.Unfinished = 1, 2, 3
	})
	rotational := true
	run := New(t, []measure.Round{Latencies(Ops(1000, ms)), WithContext(slow, measure.Context{
		Semaphore: &measure.SemaphoreWaits{Size: 6, Waiters: 2, Waits: 9, Seconds: 1.5, Max: .5},
		Device:    &measure.Device{Name: "vdb", Busy: .9, Writes: 7, WriteSeconds: .01},
		Pressure:  &measure.Pressure{IO: .5}, CPU: &measure.CPU{Busy: .1}, GC: &measure.GC{Cycles: 3},
	})}, "disk_write.p99 < 10ms", "disk_write.max < 2s", "disk_write.rate > 10/s")
	run.Volume.Device.Name, run.Volume.Device.Rotational = "vdb", &rotational
	run.Profile.MaxDuration = profiles.Duration(time.Minute)
	run.Labels, run.Skipped, run.Notes = map[string]string{"class": "gp3"}, []string{"tape"}, []string{"a caveat"}
	run.Semaphore = results.Semaphore{Evaluated: []int{4096}, Source: "default"}
	run.Incidents = []results.Incident{{Kind: results.VolumeError, Step: "disk", Round: 2, At: Started.Add(time.Second), Detail: "EIO"}}
	run.Steps[0].Measurements = append(run.Steps[0].Measurements,
		measure.Measurement{Metric: "drain", ID: "disk_drain", Labels: map[string]string{"kind": "own"}, Unit: measure.Seconds, Rounds: Values(1, 2), Warnings: []string{"w"}},
		measure.Measurement{Metric: "lag", ID: "disk_lag", Unit: measure.Count, Rounds: []measure.Round{{Start: Started, Elapsed: 1, Value: new(2.)}}})
	return run
}

// Bench returns a benchmark of the probe "disk". rates returns the throughput of each round of
// a cell; 0 is a round in which no operation completed.
func Bench(axes []results.Axis, rates func(at map[string]string) []float64) *results.Run {
	run := &results.Run{
		Schema: results.Schema, Rules: results.Rules, Tool: results.Tool{Name: results.ToolName, Version: "test"}, ID: "1", Started: Started, Ended: Started, MaxDuration: 60,
		Bench: &results.Bench{Operations: []results.BenchOp{{Probe: "disk", Axes: axes, Metric: "write"}}},
	}
	cells := []map[string]string{{}}
	for _, a := range axes {
		var next []map[string]string
		for _, at := range cells {
			for _, value := range a.Values {
				cell := maps.Clone(at)
				cell[a.Parameter] = value
				next = append(next, cell)
			}
		}
		cells = next
	}
	for _, at := range cells {
		step := results.Step{Name: "disk", Probe: "disk", Variant: strings.Join(results.LabelPairs(at), " "), Labels: at, Parameters: at, Loop: measure.ClosedLoop}
		var rounds []measure.Round
		for _, rate := range rates(at) {
			r := Latencies(Ops(20, ms))
			r.Elapsed = 20 / rate
			if rate == 0 {
				r.Distribution, r.Elapsed = &measure.Distribution{Unfinished: 20}, 4
			}
			rounds = append(rounds, r)
		}
		if rounds != nil {
			step.Measurements = []measure.Measurement{{Metric: "write", ID: "disk_write", Unit: measure.Seconds, Rounds: rounds}}
		}
		run.Steps = append(run.Steps, step)
	}
	return run
}

// Read returns the run in a result file.
func Read(t testing.TB, path string) *results.Run {
	t.Helper()
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	run, err := results.Read(path, file)
	if err != nil {
		t.Fatal(err)
	}
	return run
}

// AddScalar adds a step with three rounds of one metric whose value is x.
func AddScalar(run *results.Run, id string, unit measure.Unit, x float64) {
	run.Steps = append(run.Steps, results.Step{
		Name: id, Probe: id, Parameters: map[string]string{}, Rounds: 3,
		Metrics:      []measure.Metric{{ID: id, Unit: unit, Scalar: true}},
		Measurements: []measure.Measurement{{Metric: id, ID: id, Unit: unit, Rounds: Values(x, x, x)}},
	})
}

// Demand is what a workload step measured, in operations and bytes per second.
type Demand struct {
	IOPS, RequestedIOPS float64
	Written, Buffered   float64
	Source              string
}

// AddDemand adds a workload step that measured d, and returns it.
func AddDemand(run *results.Run, d Demand) *results.Step {
	demand := func(metric string, unit measure.Unit, x float64) measure.Measurement {
		return measure.Measurement{Metric: metric, ID: "workload_" + metric, Unit: unit, Kind: measure.Demand, Rounds: Values(x)}
	}
	iops := demand(measure.DemandIOPS, measure.PerSecond, d.IOPS)
	iops.Labels = map[string]string{measure.SourceLabel: cmp.Or(d.Source, measure.SourceDevice)}
	run.Steps = append(run.Steps, results.Step{
		Name: "workload", Probe: "workload", Topic: "workload", Parameters: map[string]string{"fraction": "1"}, Rounds: 1,
		Metrics: []measure.Metric{{ID: measure.WorkloadIOPS, Unit: measure.PerSecond, Scalar: true}},
		Measurements: []measure.Measurement{
			iops,
			demand(measure.DemandRequestedIOPS, measure.PerSecond, d.RequestedIOPS),
			demand(measure.DemandWritten, measure.BytesPerSecond, d.Written),
			demand(measure.DemandBuffered, measure.BytesPerSecond, d.Buffered),
		},
	})
	return &run.Steps[len(run.Steps)-1]
}
