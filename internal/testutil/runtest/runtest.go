// Package runtest builds synthetic runs and reads recorded ones for tests.
package runtest

import (
	"fmt"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/text/units"
)

const ms = time.Millisecond

// Started is the start time of every run and round.
var Started = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// Threshold parses a threshold and sets its level.
func Threshold(t testing.TB, text string, level profiles.Level) profiles.Threshold {
	t.Helper()
	threshold, err := profiles.ParseThreshold(text)
	if err != nil {
		t.Fatal(err)
	}
	threshold.Level = level
	threshold.Why = "test rationale"
	return threshold
}

// Workload returns the workload of every run: 4 replicated streams at 1,000 msg/s with 43 consumers.
func Workload() workload.Workload {
	return workload.Workload{
		Server: workload.Server{Semaphore: 4096},
		Streams: []workload.StreamGroup{
			{Count: 4, Rate: 1000, Size: 1 << 10, Replicas: 3, Consumers: []workload.ConsumerGroup{{Count: 43}}},
		},
	}
}

func recording() results.Recording {
	return results.Recording{
		ID: "1", Started: Started, Ended: Started.Add(time.Minute),
		Tool: results.Tool{Name: results.ToolName, Version: "test"},
		Volume: system.Volume{
			Path: "/data", FileSystem: "ext4", Durability: system.Durability{State: system.DurabilityAssumed},
			Device: system.Device{Name: "nvme0n1", Kind: "NVMe", ThrottlesWriteback: true},
		},
	}
}

// Empty returns a run without steps. The thresholds have level fail.
func Empty(t testing.TB, thresholds ...string) *results.Run {
	t.Helper()
	run := &results.Run{
		Recording: recording(), Workload: Workload(), Concurrency: 1,
		Profile: results.Profile{Name: "test", Duration: units.Duration(time.Minute)},
	}
	for _, text := range thresholds {
		run.Thresholds = append(run.Thresholds, Threshold(t, text, profiles.LevelFail))
	}
	return run
}

// New returns a run with one step, named fsync, that has the given rounds and is expected to measure
// metrics.Fsync. The thresholds have level fail.
func New(t testing.TB, rounds []measure.Round, thresholds ...string) *results.Run {
	t.Helper()
	run := Empty(t, thresholds...)
	step := AddStep(run, "fsync", rounds...)
	if !step.Measures(metrics.Fsync) {
		step.Metrics = append(step.Metrics, metrics.Fsync)
	}
	return run
}

// AddStep adds a step that is expected to measure the metrics of its rounds, and the utilizations that are derived
// from them. The returned pointer is valid until the next step is added.
func AddStep(run *results.Run, name string, rounds ...measure.Round) *results.Step {
	for _, r := range rounds {
		r.Step = name
		r.Measurements = slices.Clone(r.Measurements)
		run.Rounds = append(run.Rounds, r)
	}
	step := results.Step{Name: name, Metrics: measure.Rounds(rounds).Metrics(), Rounds: len(rounds), Seconds: 1}
	if step.Measures(metrics.WriteIOPS) {
		step.Metrics = append(step.Metrics, metrics.IOPSUtilization)
	}
	if step.Measures(metrics.WriteThroughput) {
		step.Metrics = append(step.Metrics, metrics.ThroughputUtilization, metrics.WritebackWait)
	}
	slices.SortFunc(step.Metrics, func(a, b metrics.Metric) int { return a.Order() - b.Order() })
	run.Steps = append(run.Steps, step)
	return &run.Steps[len(run.Steps)-1]
}

// AddScalar adds a step, named after the metric, with three rounds of the same value.
func AddScalar(run *results.Run, metric metrics.Metric, value float64) *results.Step {
	return AddStep(run, string(metric), Values(metric, value, value, value)...)
}

// WorkloadIO is what a workload step measured, in operations and bytes per second.
type WorkloadIO struct {
	IOPS          float64 // on the device; 0 if that was not visible
	RequestedIOPS float64
	Written, Read float64
}

// AddDemand adds a step, named workload, that measured d and no backlog, and returns it.
func AddDemand(run *results.Run, d WorkloadIO) *results.Step {
	r := Round(
		measure.Value(metrics.Backlog, 0),
		measure.Value(metrics.DemandProcessIOPS, d.RequestedIOPS),
		measure.Value(metrics.DemandWriteThroughput, d.Written),
		measure.Value(metrics.DemandReadThroughput, d.Read),
	)
	if d.IOPS > 0 {
		r.Add(measure.Value(metrics.DemandDeviceIOPS, d.IOPS))
	}
	return AddStep(run, "workload", r)
}

// Batch is a number of operations that all took the same time.
type Batch struct {
	n       int
	latency time.Duration
}

// Ops returns a batch of n operations.
func Ops(n int, latency time.Duration) Batch { return Batch{n, latency} }

// Distribution returns the latencies of one second, over which each batch is spread evenly.
func Distribution(batches ...Batch) *measure.Distribution {
	return Record(func(shard *measure.Shard) {
		for _, b := range batches {
			for i := range b.n {
				end := time.Duration(i+1) * time.Second / time.Duration(b.n)
				shard.Record(end, b.latency)
			}
		}
	})
}

// A recorder takes about 0.5 MB and tests build thousands of distributions, so Record reuses its recorders.
var (
	recorders  = sync.Pool{New: func() any { return newRecorder() }}
	emptyShard = sync.OnceValue(func() *measure.Shard { return newRecorder().Shard(0) })
)

func newRecorder() *measure.Recorder { return measure.NewRecorder(1, time.Second) }

// Record returns the distribution of the operations that record adds to an empty shard. The shard is valid
// only during that call.
func Record(record func(*measure.Shard)) *measure.Distribution {
	recorder := recorders.Get().(*measure.Recorder)
	defer recorders.Put(recorder)
	shard := recorder.Shard(0)
	*shard = *emptyShard()
	record(shard)
	return recorder.Distribution()
}

// Round returns a one-second round of the given measurements.
func Round(measured ...measure.Measurement) measure.Round {
	return measure.NewRound(Started, time.Second, measure.SystemStats{}, measured...)
}

// Latencies returns a one-second round of metrics.Fsync.
func Latencies(batches ...Batch) measure.Round { return LatenciesOf(metrics.Fsync, batches...) }

// LatenciesOf returns a one-second round of a metric.
func LatenciesOf(metric metrics.Metric, batches ...Batch) measure.Round {
	return Round(measure.Latency(metric, Distribution(batches...)))
}

// WithDistribution applies change to the latencies of the first measurement of r, for example to add failed
// or unsent operations, and returns r.
func WithDistribution(r measure.Round, change func(*measure.Distribution)) measure.Round {
	change(r.Measurements[0].Latency)
	return r
}

// WithSystem returns r with the system's statistics.
func WithSystem(r measure.Round, stats measure.SystemStats) measure.Round {
	r.System = stats
	return r
}

// Values returns a round for each value of a metric.
func Values(metric metrics.Metric, values ...float64) (rounds []measure.Round) {
	for _, value := range values {
		rounds = append(rounds, Round(measure.Value(metric, value)))
	}
	return rounds
}

// Saturated returns the round of a saturation whose windows of one second had the given rates.
func Saturated(metric metrics.Metric, rates ...float64) measure.Round {
	s := &measure.Saturation{Seconds: float64(len(rates))}
	for _, rate := range rates {
		s.Windows = append(s.Windows, measure.RateWindow{Seconds: 1, Rate: rate})
	}
	m := measure.Value(metric, s.Rate())
	m.Saturation = s
	return Round(m)
}

// Repeat returns n copies of r.
func Repeat(n int, r measure.Round) []measure.Round {
	return slices.Repeat([]measure.Round{r}, n)
}

// Full returns a run that populates every section of a check of a volume.
func Full(t testing.TB) *results.Run {
	t.Helper()
	slow := WithDistribution(Latencies(Ops(1000, ms), Ops(40, 700*ms)), func(d *measure.Distribution) {
		d.Failed = 1
		d.Unsent = 2
		d.Unfinished = 3
	})
	slow.System = measure.SystemStats{
		Semaphore: &measure.SemaphoreWaits{Size: 6, Waiters: 2, Waits: 9, Seconds: 1.5, Max: .5},
		Device:    &measure.Device{Name: "vdb", Busy: .9, Writes: 7, WriteSeconds: .01},
		Pressure:  &measure.Pressure{IO: .5}, CPU: &measure.CPU{Busy: .1}, GC: &measure.GC{Cycles: 3},
	}
	slow.Warnings = []string{"w"}
	slow.Add(measure.Value(metrics.LastChecksumBatch, 1).Of("own"), measure.Value(metrics.ReplicaLag, 2))
	run := New(t, []measure.Round{Latencies(Ops(1000, ms)), slow},
		"fsync.p99 < 10ms", "fsync.max < 2s", "fsync.rate > 10/s")
	run.Steps = append(run.Steps, results.Step{Name: "tape", Metrics: []metrics.Metric{metrics.DirSync}, Skipped: true})
	run.Volume.Device.Name = "vdb"
	run.Volume.Device.Rotational = new(true)
	run.Labels = map[string]string{"class": "gp3"}
	run.Notes = []string{"a caveat"}
	run.Incidents = []results.Incident{
		{Kind: results.VolumeError, Step: "fsync", Round: 2, At: Started.Add(time.Second), Detail: "EIO"},
	}
	return run
}

// Bench returns a benchmark of the probe block-write with one test case for each of the settings. rates returns
// the throughput of each round of a test case; 0 is a round in which no operation completed.
func Bench(cases []results.Settings, rates func(results.Settings) []float64) *results.Bench {
	const opsPerRound = 20
	bench := &results.Bench{Recording: recording(), Workload: Workload(), Thresholds: profiles.ForVolume(Workload())}
	for i, settings := range cases {
		benchCase := results.BenchCase{
			Step: fmt.Sprint("block-write ", i+1), Probe: "block-write", Metric: metrics.BlockWrite, Settings: settings,
		}
		step := results.Step{Name: benchCase.Step, Metrics: []metrics.Metric{benchCase.Metric}, Seconds: 1}
		for _, rate := range rates(settings) {
			r := LatenciesOf(benchCase.Metric, Ops(opsPerRound, ms))
			r.Step = benchCase.Step
			r.Elapsed = opsPerRound / rate
			if rate == 0 {
				r.Measurements[0].Latency = &measure.Distribution{Unfinished: opsPerRound}
				r.Elapsed = 4
			}
			bench.Rounds = append(bench.Rounds, r)
			step.Rounds++
		}
		bench.Cases = append(bench.Cases, benchCase)
		bench.Steps = append(bench.Steps, step)
	}
	return bench
}

// ReadFile returns the content of a result file.
func ReadFile(t testing.TB, path string) results.File {
	t.Helper()
	in, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	file, err := results.Read(path, in)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Read returns the run in the result file of a check of one volume or a running cluster.
func Read(t testing.TB, path string) *results.Run {
	t.Helper()
	check := ReadFile(t, path).Check
	if check == nil || len(check.Volumes) != 1 {
		t.Fatalf("%s is not a check of one volume", path)
	}
	return check.Volumes[0]
}
