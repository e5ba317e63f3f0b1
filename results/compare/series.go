package compare

import (
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

var (
	median = profiles.Stat{Name: profiles.StatQuantile, Quantile: .5}
	value  = profiles.Stat{Name: profiles.StatValue}
)

// metric is a statistic that is compared between runs.
type metric struct {
	metrics.Metric
	stat profiles.Stat
}

// The compared metrics are medians and rates that are measured in several rounds. Tail latencies and maxima
// are not among them, because they vary severalfold between runs on one volume. Nor is headroom,
// which follows from these rates or from such a maximum.
var (
	volumeMetrics = []metric{
		{metrics.Fsync, median},
		{metrics.WriteIOPS, value},
		{metrics.WriteThroughput, value},
		{metrics.ReadThroughput, value},
	}
	clusterMetrics = []metric{{metrics.PublishAck, median}, {metrics.Erase, median}}
)

// series is one metric across the runs of a candidate.
type series struct {
	id   string // stable ID, such as fsync.p50
	name string // id with the stream group or server, if any; matches the series across candidates
	unit units.Unit
	// runs has the value of each round of each run.
	runs   [][]float64
	rounds measure.Rounds
}

// minRuns is the number of runs from which a series uses each run's median as a sample. With fewer runs, each
// round is a sample.
const minRuns = 3

// samples returns the values whose spread is the noise of the series. Rounds are close in time, so
// they are used only if there are too few runs.
func (s *series) samples() []float64 {
	if len(s.runs) < minRuns {
		return slices.Concat(s.runs...)
	}
	var medians []float64
	for _, rounds := range s.runs {
		medians = append(medians, measure.Median(rounds))
	}
	return medians
}

// logSamples returns the natural logarithms of the samples, in which a difference is a ratio.
func (s *series) logSamples() (logs []float64) {
	for _, x := range s.samples() {
		logs = append(logs, math.Log(x))
	}
	return logs
}

// cpuBound reports whether the probe's own CPU use limited every round.
func (s *series) cpuBound() bool {
	for _, r := range s.rounds {
		own := measure.CPUUse{Own: r.System.CPUUse().Own} // a busy machine must not let a regression pass
		if own.Limit() < measure.CPUsInvolved {
			return false
		}
	}
	return true
}

// summary returns the series as one side of a change.
func (s *series) summary() results.Sample {
	return results.Sample{
		Runs: len(s.runs), Rounds: len(s.rounds),
		Median: measure.Median(s.samples()), CPUContention: s.rounds.CPUUse().Lost,
	}
}

// seriesOf returns a series for each compared metric and subject that any of the runs has measured.
func seriesOf(sources []Source) (list []*series) {
	for _, run := range runsOf(sources) {
		for _, s := range seriesOfRun(run) {
			earlier := findSeries(list, s.name)
			if earlier == nil {
				list = append(list, s)
				continue
			}
			earlier.runs = append(earlier.runs, s.runs...)
			earlier.rounds = append(earlier.rounds, s.rounds...)
		}
	}
	return list
}

// findSeries returns the series with the given name, or nil.
func findSeries(list []*series, name string) *series {
	for _, s := range list {
		if s.name == name {
			return s
		}
	}
	return nil
}

// seriesOfRun returns the series of one run.
func seriesOfRun(run *results.Run) (list []*series) {
	compared := volumeMetrics
	if run.ChecksCluster() {
		compared = clusterMetrics
	}
	for _, m := range compared {
		readings := run.Rounds.Readings(m.Metric)
		for _, subject := range readings.Subjects() {
			if s := newSeries(m, readings.Of(subject)); s != nil {
				list = append(list, s)
			}
		}
	}
	return list
}

// newSeries returns the series of the readings of one run and subject, or nil if none has a finite value.
func newSeries(m metric, readings measure.Readings) *series {
	var values []float64
	for _, r := range readings {
		if x, ok := results.StatOf(m.stat, r); ok && measure.IsFinite(x) {
			values = append(values, x)
		}
	}
	if len(values) == 0 {
		return nil
	}
	id := m.stat.ID(m.Metric)
	s := &series{id: id, name: id, unit: m.Unit(), runs: [][]float64{values}, rounds: readings.Rounds()}
	if subject := readings[0].Subject; subject != "" {
		s.name += " (" + subject + ")"
	}
	return s
}
