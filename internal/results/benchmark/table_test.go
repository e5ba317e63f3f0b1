package benchmark_test

import (
	"math"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

func steadyRate(results.Settings) []float64 { return []float64{100} }

func TestRows(t *testing.T) {
	cases := []results.Settings{{Concurrency: 2}, {Concurrency: 16}}
	bench := runtest.Bench(cases, func(s results.Settings) []float64 {
		if s.Concurrency == 16 {
			return nil
		}
		return []float64{90, 100, 110}
	})
	bench.Rounds[0].System.Semaphore = &measure.SemaphoreWaits{Waits: 3, Seconds: .03}
	rows := benchmark.Tables(bench)[0].Rows
	if r := rows[0]; r.Latency.Count != 60 || math.Abs(*r.Rate-100) > 1e-9 || math.Abs(*r.SemaphoreWait-.0005) > 1e-9 {
		t.Errorf("%d operations at %v/s that waited %v s, want 60, 100 and 0.0005",
			r.Latency.Count, *r.Rate, *r.SemaphoreWait)
	}
	if r := rows[1]; r.Latency.Max != nil || r.Mean != nil || r.Rate != nil || r.SemaphoreWait != nil {
		t.Errorf("a cell without data has values: %+v", r)
	}
}

func TestRowOfSeveralGroups(t *testing.T) {
	bench := runtest.Bench([]results.Settings{{}}, steadyRate)
	round := &bench.Rounds[0]
	round.Measurements = []measure.Measurement{round.Measurements[0].Of("a"), round.Measurements[0].Of("b")}
	if r := benchmark.Tables(bench)[0].Rows[0]; r.Latency.Count != 40 || math.Abs(*r.Rate-200) > 1e-9 {
		t.Errorf("%d operations at %v/s, want the sums of both groups, 40 and 200", r.Latency.Count, *r.Rate)
	}
}

func TestCPUBound(t *testing.T) {
	for _, test := range []struct {
		concurrency int
		used, quota float64
		want        bool
	}{
		{1, 0.95, 0, true},
		{1, 0.3, 0, false},
		{64, 0.95, 0, false},
		{64, 7.5, 0, true},
		{64, 1.9, 2, true},
		{64, 0, 0, false},
	} {
		run := runtest.Bench([]results.Settings{{Concurrency: test.concurrency}}, steadyRate)
		run.Host.CPUs, run.Host.Limits = 8, &system.Limits{CPUs: test.quota}
		run.Rounds[0].System.CPU = &measure.CPU{Busy: 1, Used: test.used}
		if got := benchmark.Tables(run)[0].Rows[0].CPUBound(); got != test.want {
			t.Errorf("%+v: CPU-bound = %v", test, got)
		}
	}
}

// The consumers of a catch-up keep the CPUs busy on any volume.
func TestCatchupOnSaturatedDevice(t *testing.T) {
	for busy, want := range map[float64]bool{0.95: false, 0.6: true} {
		bench := runtest.Bench([]results.Settings{{}}, steadyRate)
		bench.Host.CPUs = 2
		bench.Cases[0].Metric = metrics.CatchupTime
		round := &bench.Rounds[0]
		round.Measurements[0].Metric = metrics.CatchupTime
		round.System.CPU = &measure.CPU{Busy: 1, Used: 2}
		round.System.Device = &measure.Device{Name: "vda", Busy: busy, Writes: 1000, WriteSeconds: 1}
		if got := benchmark.Tables(bench)[0].Rows[0].CPUBound(); got != want {
			t.Errorf("device %v busy: CPU-bound = %v", busy, got)
		}
	}
}

func TestRowSeparatesDiskFromDecryption(t *testing.T) {
	bench := runtest.Bench([]results.Settings{{Concurrency: 1}}, steadyRate)
	bench.Cases[0].Metric = metrics.LastChecksum
	bench.Rounds[0].Measurements = []measure.Measurement{
		measure.Latency(metrics.LastChecksum, runtest.Distribution(runtest.Ops(20, units.FromSeconds(0.1)))),
		measure.Latency(metrics.LastChecksumDisk, runtest.Distribution(runtest.Ops(20, units.FromSeconds(0.07)))),
	}
	r := benchmark.Tables(bench)[0].Rows[0]
	if math.Abs(*r.Disk-0.07) > 0.001 || math.Abs(*r.Decryption-0.03) > 0.001 {
		t.Errorf("disk %v s and decryption %v s, want 0.07 and 0.03", *r.Disk, *r.Decryption)
	}
}
