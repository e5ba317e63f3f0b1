package capacity

import (
	"cmp"
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// Table holds the results of one probe of a benchmark.
type Table struct {
	Probe  string
	Metric metrics.Metric
	Rows   []Row // in the order of the cells
	// Semaphore is nil unless two sizes of the I/O semaphore were measured.
	Semaphore *SemaphoreEffect
}

// Row is the result of one cell. Times are in seconds, and a value that was not measured is nil.
type Row struct {
	results.Cell
	Latency measure.Percentiles
	Mean    *float64
	// Rate is the operations per second, as the mean of Rates, which has those of the rounds.
	Rate  *float64
	Rates []float64
	// SemaphoreWait is the time spent waiting for the I/O semaphore per operation, from nats-server's own
	// counters.
	SemaphoreWait *float64
	// CPUShare is the share of its usable CPUs that the probe kept busy, from 0 to 1. An operation can use one.
	CPUShare *float64

	means []float64 // the mean latency of each round that has one
}

// The size of the I/O semaphore matters if a smaller one makes the mean latency MinSemaphoreFactor
// times as long, and longer by MinSemaphoreDelay seconds. That delay is the one at which check reports a
// backlog. A few of them in a row, such as the two writes of a vote, approach Raft's 1 s heartbeat interval.
const (
	MinSemaphoreFactor = 2
	MinSemaphoreDelay  = 0.25
)

// SemaphoreOutcome is whether the size of the I/O semaphore mattered.
type SemaphoreOutcome string

// The outcomes of comparing two semaphore sizes.
const (
	SemaphoreIrrelevant SemaphoreOutcome = "irrelevant"
	// SemaphoreInconclusive is a large difference that did not repeat in every round or was not spent
	// waiting for the semaphore, or a missing measurement.
	SemaphoreInconclusive SemaphoreOutcome = "inconclusive"
	SemaphoreMatters      SemaphoreOutcome = "matters"
)

// SemaphoreEffect compares the same load at the smallest and the largest size of the I/O semaphore.
type SemaphoreEffect struct {
	Small, Large Row
	Outcome      SemaphoreOutcome
}

// Tables returns the results of each probe of a benchmark.
func Tables(b *results.Bench) (tables []Table) {
	for _, cells := range results.GroupBy(b.Cells, func(c results.Cell) string { return c.Probe }) {
		t := Table{Probe: cells[0].Probe, Metric: cells[0].Metric}
		for _, c := range cells {
			t.Rows = append(t.Rows, newRow(c, b.Rounds.OfStep(c.Step), b.Host))
		}
		t.Semaphore = semaphoreEffect(t.Rows)
		tables = append(tables, t)
	}
	return tables
}

// CPUBoundShare is the share of its usable CPUs from which a probe is CPU-bound. It leaves room for
// the kernel's threads and for the last operations of a round.
const CPUBoundShare = 0.75

// CPUBound reports whether the CPUs limited the cell, rather than the volume.
func (r Row) CPUBound() bool { return r.CPUShare != nil && *r.CPUShare >= CPUBoundShare }

// newRow summarizes the rounds of a cell.
func newRow(cell results.Cell, rounds measure.Rounds, host system.Host) Row {
	readings := rounds.Readings(cell.Metric)
	row := Row{Cell: cell, Latency: readings.Percentiles(), Mean: measure.Finite(readings.Merged().Mean())}
	var cpus []float64
	for i, r := range rounds {
		d := rounds[i : i+1].Readings(cell.Metric).Merged() // of all stream groups
		if d.Count()+d.Lost() == 0 {
			continue
		}
		rate := d.Rate(r.Elapsed)
		if cell.Metric == metrics.LastChecksum { // a round also drops the page cache and reads warm
			rate = float64(cell.Concurrency) / rounds[i:i+1].Readings(metrics.LastChecksumBatch).Median()
		}
		if measure.Finite(rate) != nil {
			row.Rates = append(row.Rates, rate)
		}
		if d.Count() > 0 {
			row.means = append(row.means, d.Mean())
		}
		if cpu := r.System.CPU; cpu != nil && cpu.Used > 0 {
			cpus = append(cpus, cpu.Used)
		}
		if waits := r.System.Semaphore; waits != nil {
			row.SemaphoreWait = new(*cmp.Or(row.SemaphoreWait, new(0.0)) + waits.Seconds/float64(row.Latency.Count))
		}
	}
	usable := host.UsableCPUs()
	if cell.Concurrency > 0 { // an operation keeps at most one CPU busy
		usable = min(usable, float64(cell.Concurrency))
	}
	row.Rate, row.CPUShare = measure.Finite(measure.Mean(row.Rates)), measure.Finite(min(1, measure.Mean(cpus)/usable))
	return row
}

// semaphorePairs returns the measured rows with the smallest and the largest semaphore, for each combination
// of the other settings that has two.
func semaphorePairs(rows []Row) (pairs [][2]Row) {
	measured := slices.DeleteFunc(slices.Clone(rows), func(r Row) bool { return r.Latency.Count == 0 })
	others := func(r Row) results.Settings {
		r.Semaphore = 0
		return r.Settings
	}
	order := func(a, b Row) int { return a.Semaphore - b.Semaphore }
	for _, line := range results.GroupBy(measured, others) {
		if len(line) > 1 {
			pairs = append(pairs, [2]Row{slices.MinFunc(line, order), slices.MaxFunc(line, order)})
		}
	}
	return pairs
}

// semaphoreEffect compares the smallest semaphore size with the largest at each load, and returns the
// comparison that shows the most. It returns nil for a benchmark of one size.
func semaphoreEffect(rows []Row) *SemaphoreEffect {
	var effects []SemaphoreEffect
	for _, pair := range semaphorePairs(rows) {
		effects = append(effects, SemaphoreEffect{pair[0], pair[1], semaphoreOutcome(pair[0], pair[1])})
	}
	varies := slices.ContainsFunc(rows, func(r Row) bool { return r.Semaphore != rows[0].Semaphore })
	for _, r := range rows {
		if r.Latency.Count == 0 && varies { // it may have been the slow one
			effects = append(effects, SemaphoreEffect{r, r, SemaphoreInconclusive})
		}
	}
	if effects == nil {
		return nil
	}
	return new(slices.MaxFunc(effects, compareEffects))
}

// semaphoreOutcome returns whether the semaphore of small delayed its operations by enough to matter.
func semaphoreOutcome(small, large Row) SemaphoreOutcome {
	var evidence bool // that the semaphore caused a large difference
	switch {
	case large.Mean == nil || large.Latency.Incomplete > 0 || small.SemaphoreWait == nil:
	case small.Latency.Incomplete > 0: // a timeout ends the cell's rounds, and waits that did not end are not counted
		evidence = *small.SemaphoreWait > 0 && small.Latency.Max != nil && muchSlower(*small.Latency.Max, *large.Mean)
	case small.Mean == nil || !muchSlower(*small.Mean, *large.Mean):
		return SemaphoreIrrelevant
	case min(len(small.means), len(large.means)) > 1:
		repeated := muchSlower(slices.Min(small.means), slices.Max(large.means))
		evidence = repeated && *small.SemaphoreWait >= MinSemaphoreDelay
	}
	if evidence {
		return SemaphoreMatters
	}
	return SemaphoreInconclusive
}

// muchSlower reports whether latency a exceeds b by enough to matter.
func muchSlower(a, b float64) bool { return a >= MinSemaphoreFactor*b && a-b >= MinSemaphoreDelay }

// compareEffects orders effects by outcome, and then by how much longer the mean latency is with
// the small semaphore. A timeout is the longest.
func compareEffects(a, b SemaphoreEffect) int {
	outcomes := []SemaphoreOutcome{SemaphoreIrrelevant, SemaphoreInconclusive, SemaphoreMatters}
	delay := func(e SemaphoreEffect) float64 {
		if e.Small.Latency.Incomplete > 0 || e.Small.Mean == nil || e.Large.Mean == nil {
			return math.Inf(1)
		}
		return *e.Small.Mean - *e.Large.Mean
	}
	return cmp.Or(slices.Index(outcomes, a.Outcome)-slices.Index(outcomes, b.Outcome), cmp.Compare(delay(a), delay(b)))
}

// MostAffected returns the largest effect of the size of the I/O semaphore, or nil if no probe was measured
// with two sizes.
func MostAffected(tables []Table) (most *SemaphoreEffect) {
	for _, t := range tables {
		if t.Semaphore != nil && (most == nil || compareEffects(*t.Semaphore, *most) > 0) {
			most = t.Semaphore
		}
	}
	return most
}

// defaultSemaphore is max_concurrent_io in every nats-server that has the setting.
const defaultSemaphore = 4096

// RecommendedSemaphore returns the value to set max_concurrent_io to: the default, unless a size of at least
// that was measured to be much slower than a larger one.
func RecommendedSemaphore(tables []Table) int {
	size := defaultSemaphore
	for _, t := range tables {
		large := slices.DeleteFunc(slices.Clone(t.Rows), func(r Row) bool { return r.Semaphore < defaultSemaphore })
		if e := semaphoreEffect(large); e != nil && e.Outcome == SemaphoreMatters {
			size = max(size, e.Large.Semaphore)
		}
	}
	return size
}
