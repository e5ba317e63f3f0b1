// Package benchmark derives the tables of a benchmark from its rounds, and finds what they show about the size of the I/O
// semaphore.
package benchmark

import (
	"cmp"
	"math"
	"slices"

	"github.com/montanaflynn/stats"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
)

// Table holds the results of one probe of a benchmark.
type Table struct {
	Probe  string
	Metric metrics.Metric
	Rows   []Row // in the order of the test cases
}

// Row is the result of one test case: a probe with one combination of settings. Times are in seconds, and a value
// that was not measured is nil.
type Row struct {
	results.BenchCase
	Latency measure.Percentiles
	Mean    *float64
	// Rate is the mean of Rates, which has the operations per second of each round.
	Rate  *float64
	Rates []float64
	// SemaphoreWait is the time spent waiting for the I/O semaphore per operation, from nats-server's own
	// counters.
	SemaphoreWait *float64
	// CPUUtilization is the utilization of the CPUs that the probe can use, from 0 to 1. Each concurrent
	// operation can use at most one CPU.
	CPUUtilization *float64
	// Disk is the part of the median latency of lastChecksum that a cached block does not have. Decryption is the rest.
	Disk, Decryption *float64
	// Thresholds are those of a check that apply to the row.
	Thresholds []profiles.Threshold

	rounds     measure.Rounds
	means      []float64 // the mean latency of each round that has one
	deviceBusy float64   // the mean utilization of the device
}

// Tables returns the results of each probe of a benchmark.
func Tables(b *results.Bench) (tables []Table) {
	for _, cases := range results.GroupBy(b.Cases, func(c results.BenchCase) string { return c.Probe }) {
		t := Table{Probe: cases[0].Probe, Metric: cases[0].Metric}
		for _, c := range cases {
			row := newRow(c, b.Rounds.OfStep(c.Step), b.Host)
			row.Thresholds = thresholdsOf(b, c)
			t.Rows = append(t.Rows, row)
		}
		tables = append(tables, t)
	}
	return tables
}

// RoundRows returns a row for each round of a test case that attempted an operation.
func RoundRows(b *results.Bench, benchCase results.BenchCase) (rows []Row) {
	for _, round := range b.Rounds.OfStep(benchCase.Step) {
		row := newRow(benchCase, measure.Rounds{round}, b.Host)
		if row.measured() {
			rows = append(rows, row)
		}
	}
	return rows
}

// Spread returns the largest ratio between the mean latencies of two rounds of one row. It is unknown if no row has
// two rounds.
func (t Table) Spread() (ratio float64, known bool) {
	for _, r := range t.Rows {
		if len(r.means) > 1 && slices.Min(r.means) > 0 {
			ratio = max(ratio, slices.Max(r.means)/slices.Min(r.means))
		}
	}
	return ratio, ratio > 0
}

// Slowest returns the row with the highest mean latency, and whether any row was measured. Operations that timed
// out are the slowest. Otherwise a CPU-bound row counts only if all are, because it shows little of the volume.
func Slowest(tables []Table) (slowest Row, found bool) {
	var measured, ofVolume []Row
	for _, t := range tables {
		for _, r := range t.Rows {
			if !r.measured() {
				continue
			}
			measured = append(measured, r)
			if r.incomplete() || !r.CPUBound() {
				ofVolume = append(ofVolume, r)
			}
		}
	}
	switch {
	case ofVolume != nil:
		return slices.MaxFunc(ofVolume, compareMeans), true
	case measured != nil:
		return slices.MaxFunc(measured, compareMeans), true
	}
	return Row{}, false
}

// compareMeans orders rows by their mean latency. An unknown one is the highest.
func compareMeans(a, b Row) int {
	meanLatency := func(r Row) float64 {
		if r.Mean == nil || r.incomplete() {
			return math.Inf(1)
		}
		return *r.Mean
	}
	return cmp.Compare(meanLatency(a), meanLatency(b))
}

// CPUBound reports whether the CPUs limited the test case, rather than the volume.
func (r Row) CPUBound() bool {
	// The consumers of a catch-up use all the CPU time that is left, even while the copy waits for the volume.
	saturatedCatchup := r.Metric == metrics.CatchupTime && r.deviceBusy >= cause.DeviceSaturated
	if saturatedCatchup && cause.SlowDevice(r.rounds.Readings(r.Metric)) {
		return false
	}
	return r.CPUUtilization != nil && measure.IsCPUBound(*r.CPUUtilization, r.deviceBusy)
}

// measured reports whether the test case attempted any operation.
func (r Row) measured() bool { return r.Latency.Count > 0 }

// waited reports whether any operation waited for the I/O semaphore.
func (r Row) waited() bool {
	seconds := semaphoreWait(r.rounds, 1)
	return seconds != nil && *seconds > 0
}

// incomplete reports whether any operation of the test case failed or timed out.
func (r Row) incomplete() bool { return r.Latency.Incomplete > 0 }

// newRow summarizes the rounds of a test case. It ignores the rounds without operations.
func newRow(benchCase results.BenchCase, rounds measure.Rounds, host system.Host) Row {
	readings := rounds.Readings(benchCase.Metric)
	row := Row{BenchCase: benchCase, Latency: readings.Percentiles(), Mean: measure.FiniteOrNil(readings.Merged().Mean())}
	var active measure.Rounds
	for _, r := range rounds {
		latencies := measure.Rounds{r}.Readings(benchCase.Metric).Merged() // of all stream groups
		if latencies.Attempted() == 0 {
			continue
		}
		active = append(active, r)
		if rate := roundRate(benchCase, r, latencies); measure.IsFinite(rate) {
			row.Rates = append(row.Rates, rate)
		}
		if latencies.Count() > 0 {
			row.means = append(row.means, latencies.Mean())
		}
	}
	row.Rate = measure.FiniteOrNil(mean(row.Rates))
	if benchCase.Metric != metrics.WriteFullStateStall { // its counters include the sync, and the calls that are no sample
		row.SemaphoreWait = semaphoreWait(active, float64(row.Latency.Count))
	}
	row.CPUUtilization = cpuUtilization(active, benchCase.Concurrency, host)
	row.deviceBusy = active.CPUUse().DeviceBusy
	row.rounds = rounds
	disk := rounds.Readings(metrics.LastChecksumDisk).Percentiles().P50
	if disk != nil && row.Latency.P50 != nil {
		row.Disk = new(min(*disk, *row.Latency.P50))
		row.Decryption = new(*row.Latency.P50 - *row.Disk)
	}
	return row
}

// roundRate returns the operations per second of one round, which has the given latencies.
func roundRate(benchCase results.BenchCase, r measure.Round, latencies *measure.Distribution) float64 {
	if benchCase.Metric == metrics.LastChecksum {
		// The elapsed time includes dropping the page cache and warm reads, so use the time of a cold batch.
		batchSeconds := measure.Rounds{r}.Readings(metrics.LastChecksumBatch).Median()
		return float64(benchCase.Concurrency) / batchSeconds
	}
	return latencies.Rate(r.Elapsed)
}

// semaphoreWait returns the seconds per operation that rounds waited for the I/O semaphore, or nil if no
// round has the counters.
func semaphoreWait(rounds measure.Rounds, operations float64) *float64 {
	perOperation := 0.0
	measured := false
	for _, r := range rounds {
		if waits := r.System.Semaphore; waits != nil {
			perOperation += waits.Seconds / operations
			measured = true
		}
	}
	if !measured {
		return nil
	}
	return &perOperation
}

// cpuUtilization returns the mean utilization of the usable CPUs in some rounds, or nil if that was not measured.
func cpuUtilization(rounds measure.Rounds, concurrency int, host system.Host) *float64 {
	var busy []float64
	for _, r := range rounds {
		if cpu := r.System.CPU; cpu != nil && cpu.Used > 0 {
			busy = append(busy, cpu.Used)
		}
	}
	usable := host.UsableCPUs()
	if concurrency > 0 { // an operation keeps at most one CPU busy
		usable = min(usable, float64(concurrency))
	}
	return measure.FiniteOrNil(min(1, mean(busy)/usable))
}

// mean returns the arithmetic mean, or NaN for no values.
func mean(values []float64) float64 {
	m, _ := stats.Mean(values) // the error is for no values
	return m
}
