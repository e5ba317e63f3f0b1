package evaluate_test

import (
	"slices"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// Most setups are those of internal/lab/results/calibration-*.csv, and their names have what real servers did.
func TestThroughputVerdicts(t *testing.T) {
	throttled := system.Device{Name: "loop0", Kind: "loop device", ThrottlesWriteback: true, QueueDepth: 128, MaxRequest: 1280 << 10}
	longQueue := system.Device{Name: "loop0", Kind: "loop device", QueueDepth: 128, MaxRequest: 1280 << 10}
	shortQueue := system.Device{Name: "loop0", Kind: "loop device", QueueDepth: 32, MaxRequest: 256 << 10}
	streams := func(count, replicas int, rate float64, size units.Size) workload.StreamGroup {
		return workload.StreamGroup{Count: count, Replicas: replicas, Rate: rate, Size: size}
	}
	buckets := streams(4, 3, 240, 16<<10)
	buckets.Keys = 12_000
	buckets.Config.MaxMsgsPerSubject = 1
	erasing := streams(1, 1, 100, 1<<10)
	erasing.EraseRate = 5

	for name, tt := range map[string]struct {
		group      workload.StreamGroup
		device     system.Device
		throughput float64
		want       results.Status
	}{
		"4 streams on 19 MB/s timed out":     {streams(4, 3, 300, 16<<10), throttled, 19e6, results.Fail},
		"24 streams on 20 MB/s timed out":    {streams(24, 3, 200, 16<<10), throttled, 20e6, results.Fail},
		"buckets on 17 MB/s timed out":       {buckets, throttled, 17e6, results.Fail},
		"a long queue on 125 MB/s timed out": {streams(4, 1, 238, 128<<10), longQueue, 125e6, results.Fail},
		"an unknown queue may be as long":    {streams(4, 1, 238, 128<<10), system.Device{}, 125e6, results.Inconclusive},
		"no queue helps on 19 MB/s":          {streams(4, 3, 300, 16<<10), system.Device{}, 19e6, results.Fail},
		"erases leave nothing dirty":         {erasing, longQueue, 125e6, results.Pass},
		"4 streams on 30 MB/s took 1.5 s":    {streams(4, 3, 375, 16<<10), throttled, 30e6, results.Warn},
		"27 streams on 64 MB/s took 2.2 s":   {streams(27, 3, 143, 16<<10), throttled, 64e6, results.Warn},
		"32 streams on 125 MB/s took 1.3 s":  {streams(32, 3, 128, 128<<10), throttled, 125e6, results.Pass},
		"4 streams at 50% took 0.8 s":        {streams(4, 3, 59, 512<<10), throttled, 125e6, results.Pass},
		"a short queue needs no throttling":  {streams(8, 1, 238, 128<<10), shortQueue, 125e6, results.Pass},
		"a replica took a minute to rejoin":  {streams(4, 3, 77, 512<<10), throttled, 125e6, results.Warn},
		"no volume sustains over 100%":       {streams(4, 1, 500, 128<<10), throttled, 125e6, results.Fail},
	} {
		run := runtest.Empty(t)
		run.Volume.Device = tt.device
		run.Workload = workload.Workload{Server: workload.Server{Memory: 8 << 30}, Streams: []workload.StreamGroup{tt.group}}
		run.Thresholds = slices.DeleteFunc(profiles.ForVolume(run.Workload), func(th profiles.Threshold) bool {
			return th.Metric != metrics.ThroughputUtilization && th.Metric != metrics.WritebackWait
		})
		demand := run.Workload.Demand()
		runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 1, Written: demand.WriteThroughput, Read: demand.ReadThroughput})
		for _, capacity := range []metrics.Metric{metrics.WriteThroughput, metrics.ReadThroughput, metrics.BlockLoad} {
			runtest.AddScalar(run, capacity, tt.throughput)
		}
		if got := evaluate.Run(run).MeasuredStatus(); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}

func TestIOPSLimitThroughput(t *testing.T) {
	for name, tt := range map[string]struct {
		iops, throughput float64
		requests         uint64 // per second, on the device
		want             bool
	}{
		"gp3":                          {3000, 120e6, 480, false},
		"256 KiB count as one":         {546, 131e6, 120, true},
		"requests of 128 KiB":          {500, 62e6, 490, true},
		"any request counts only once": {300, 250e6, 200, false},
	} {
		run := runtest.Empty(t)
		runtest.AddScalar(run, metrics.WriteIOPS, tt.iops)
		round := runtest.Round(measure.Value(metrics.WriteThroughput, tt.throughput))
		round.System.Device = &measure.Device{Name: "vda", Writes: tt.requests}
		runtest.AddStep(run, "throughput", runtest.Repeat(3, round)...)
		if got := evaluate.IOPSLimitThroughput(&run.Recording); got != tt.want {
			t.Errorf("%s: %v, want %v", name, got, tt.want)
		}
	}
}
