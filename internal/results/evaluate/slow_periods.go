package evaluate

// fsyncs under load are slow whenever they queue behind the workload's own I/O, which other checks cover. This file finds
// the slow periods that this does not explain:
//
//   - Small writes make a queue all the time, so only the latency above the usual one counts. On a busy volume that queue
//     also varies, so its possible length does not count either.
//   - Writeback and cold reads come in bursts, which last as long as their bytes take at the volume's throughput. That
//     much of the slowest time around each burst does not count.
//   - The journal commits the metadata of its files in bursts too, which take a volume with few IOPS a long time.

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

const (
	// periodSeconds is the width of the windows whose median latencies are compared. One slow fsync makes no period.
	periodSeconds = 0.4
	// Slow periods count if together they exceed both a time and a fraction of the load.
	minSlowPeriodSeconds  = 1
	minSlowPeriodFraction = 0.02
	// usualQuantile is that of the windows with the usual latency. It is low, because most of the time may be slow.
	usualQuantile = 0.25
	// minBurstInterval is in seconds, and has five windows.
	minBurstInterval = 2
	// burstOverlap allows for bursts that fill only a part of a window, but enough to raise its median.
	burstOverlap = 1.5
)

// slowPeriods describes the windows of time in which fsyncs under load were slowest. Latencies are in seconds.
type slowPeriods struct {
	// usual is the median latency outside the slow periods, and slow the least within them.
	usual, slow float64
	// medians has the median latency of each window, in ascending order.
	medians []float64
}

// fractionAbove returns the fraction of the time in which the median latency was at least seconds.
func (p slowPeriods) fractionAbove(seconds float64) float64 {
	faster, _ := slices.BinarySearch(p.medians, seconds)
	return 1 - float64(faster)/float64(len(p.medians))
}

// slowPeriodsOf returns the slow periods of a run, or false if it lacks the fsyncs, the demand or the throughput.
func slowPeriodsOf(run *results.Run) (p slowPeriods, ok bool) {
	fsyncs := run.Rounds.Readings(metrics.FsyncUnderLoad)
	if DemandOf(run) == nil || !CapacityOf(&run.Recording, metrics.WriteThroughput).measured() {
		return p, false
	}
	var unexplained []float64
	for _, r := range fsyncs {
		interval, busySeconds := ownBursts(run, r.Round)
		byInterval := map[int][]float64{}
		for _, w := range (measure.Readings{r}).Windows(r.Start, periodSeconds) {
			i := min(int(w.At/interval), len(busySeconds)-1)
			byInterval[i] = append(byInterval[i], cmp.Or(w.P50, w.Max)) // without a median, no fsync completed
		}
		for i, medians := range byInterval {
			slices.Sort(medians)
			busyWindows := int(math.Round(busySeconds[i] / periodSeconds))
			p.medians = append(p.medians, medians...)
			unexplained = append(unexplained, medians[:max(0, len(medians)-busyWindows)]...)
		}
	}
	if len(p.medians) == 0 {
		return p, false
	}
	slices.Sort(p.medians)
	slices.Sort(unexplained)
	p.usual = p.medians[int(usualQuantile*float64(len(p.medians)))]
	seconds := float64(len(p.medians)) * periodSeconds
	ignoredSeconds := max(minSlowPeriodSeconds, minSlowPeriodFraction*seconds) + ownCommitFraction(run)*seconds
	ignored := int(ignoredSeconds / periodSeconds)
	p.slow = p.usual
	if len(unexplained) > ignored {
		p.slow = unexplained[len(unexplained)-1-ignored]
	}
	return p, true
}

// ownBursts divides a round of the workload into intervals of equal seconds. It returns the time in each for which the
// workload's own bytes can have kept fsyncs waiting. If the device does not show when it wrote those, the round is one
// interval, which also has the messages that were dirty at its start.
func ownBursts(run *results.Run, round *measure.Round) (interval float64, busySeconds []float64) {
	writeThroughput := CapacityOf(&run.Recording, metrics.WriteThroughput).Value
	readThroughput := cmp.Or(CapacityOf(&run.Recording, metrics.ReadThroughput).Value, writeThroughput)
	rounds := measure.Rounds{*round}
	writes := rounds.Readings(metrics.DemandWriteThroughput)
	reads := rounds.Readings(metrics.DemandReadThroughput)
	fromDevice := len(rounds.Readings(metrics.DemandDeviceIOPS)) > 0
	if !fromDevice || !hasSeries(writes) || !hasSeries(reads) {
		dirtyBytes := workload.Sum(run.Workload, workload.StreamGroup.ByteRate) * workload.WritebackAge.Seconds()
		writtenBytes := writes.Median()*round.Elapsed + dirtyBytes
		readBytes := reads.Median() * round.Elapsed
		return math.Inf(1), []float64{writtenBytes/writeThroughput + readBytes/readThroughput}
	}

	interval = max(minBurstInterval, writes[0].Series.Interval, reads[0].Series.Interval)
	add := func(bytesPerSecond *measure.Series, throughput float64) {
		for sample, rate := range bytesPerSecond.Values {
			i := int((float64(sample) + 0.5) * bytesPerSecond.Interval / interval)
			for len(busySeconds) <= i {
				busySeconds = append(busySeconds, 0)
			}
			busySeconds[i] += burstOverlap * rate * bytesPerSecond.Interval / throughput
		}
	}
	add(writes[0].Series, writeThroughput)
	add(reads[0].Series, readThroughput)
	return interval, busySeconds
}

// hasSeries reports whether the first of the readings has its values over time.
func hasSeries(readings measure.Readings) bool {
	return len(readings) > 0 && readings[0].Series != nil && len(readings[0].Series.Values) > 0 && readings[0].Series.Interval > 0
}

// ownCommitFraction returns the fraction of the time that the file system may spend on the workload's metadata: one write
// for each of its files in each periodic commit of the journal.
func ownCommitFraction(run *results.Run) float64 {
	const commitSeconds = 5 // the default of ext4
	iops := CapacityOf(&run.Recording, metrics.WriteIOPS)
	if !iops.measured() {
		return 0
	}
	files := workload.Sum(run.Workload, workload.StreamGroup.AssetsWithFiles) + run.Workload.RaftGroups()
	return min(1, float64(files)/iops.Value/commitSeconds)
}

// ownQueueSeconds returns how long an fsync may wait behind the workload's small writes. Each stream and consumer has at
// most one in flight, and the fraction of them that do is about the fraction of the IOPS that is used.
func ownQueueSeconds(run *results.Run) float64 {
	iops := CapacityOf(&run.Recording, metrics.WriteIOPS)
	if !iops.measured() {
		return 0
	}
	used := min(1, DemandOf(run).WriteIOPS/iops.Value)
	return used * float64(workload.Sum(run.Workload, workload.StreamGroup.AssetsWithFiles)) / iops.Value
}

// fsyncSlowdown derives metrics.FsyncSlowdown.
func fsyncSlowdown(run *results.Run) (derivation, bool) {
	p, ok := slowPeriodsOf(run)
	fsyncs := Capacity{Metric: metrics.FsyncUnderLoad, Readings: run.Rounds.Readings(metrics.FsyncUnderLoad)}
	if !ok {
		return derivation{}, false
	}
	// An fsync can also wait for the flush of the one before it.
	explained := 2*p.usual + ownQueueSeconds(run)
	return derivation{value: max(0, p.slow-explained), capacity: fsyncs}, true
}

func slowPeriodsEvidence(run *results.Run, _ Finding) string {
	p, _ := slowPeriodsOf(run)
	halfway := (p.usual + p.slow) / 2
	return fmt.Sprintf("fsyncs under load usually took %s, but over %s for %.0f%% of the time",
		units.FormatLatency(p.usual), units.FormatLatency(halfway), 100*p.fractionAbove(halfway))
}
