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
// are not among them, because they vary severalfold between runs on one volume. Headroom is not either: it
// follows from these rates, or from such a maximum.
var (
	volumeMetrics = []metric{
		{metrics.Fsync, median}, {metrics.WriteIOPS, value}, {metrics.WriteThroughput, value}, {metrics.ReadThroughput, value},
	}
	clusterMetrics = []metric{{metrics.PublishAck, median}, {metrics.Erase, median}}
)

// series is one metric across the runs of a candidate.
type series struct {
	id   string // stable ID, such as fsync.p50
	name string // id with the subject, if there is one; equal for the same series of different candidates
	unit units.Unit
	// runs has the value of each round of each run.
	runs   [][]float64
	rounds measure.Rounds
}

// minRuns is the number of runs from which their medians are the samples rather than their rounds.
const minRuns = 3

// samples returns the values whose spread is the noise of the series. Rounds are close in time, so
// they are used only if there are too few runs.
func (s *series) samples() (all []float64) {
	if len(s.runs) < minRuns {
		return slices.Concat(s.runs...)
	}
	for _, rounds := range s.runs {
		all = append(all, measure.Median(rounds))
	}
	return all
}

// logSamples returns the natural logarithms of the samples, in which a difference is a ratio.
func (s *series) logSamples() (logs []float64) {
	for _, x := range s.samples() {
		logs = append(logs, math.Log(x))
	}
	return logs
}

// generatorShare is the share of all CPUs from which a probe cannot keep a fast device's queue full. On
// two CPUs, write-iops used 0.28 to 0.43 at its ceiling, and under 0.19 at a limit of 3,000 IOPS.
const generatorShare = 0.25

// cpuBound reports whether the probe's own CPU use limited every round.
func (s *series) cpuBound() bool {
	return !slices.ContainsFunc(s.rounds, func(r measure.Round) bool {
		return r.System.CPU == nil || r.System.CPU.Own < generatorShare
	})
}

// summary returns the series as one side of a change.
func (s *series) summary() results.Sample {
	return results.Sample{
		Runs: len(s.runs), Rounds: len(s.rounds),
		Median: measure.Median(s.samples()), CPUContention: s.rounds.CPULost(),
	}
}

// seriesOf returns the series of some runs.
func seriesOf(sources []Source) (all []*series) {
	byName := map[string]*series{}
	for _, run := range runsOf(sources) {
		compared := volumeMetrics
		if run.Cluster != nil {
			compared = clusterMetrics
		}
		for _, m := range compared {
			readings := run.Rounds.Readings(m.Metric)
			for _, subject := range readings.Subjects() {
				found := newSeries(m, readings.Of(subject))
				switch s := byName[found.name]; {
				case len(found.runs[0]) == 0:
				case s == nil:
					byName[found.name], all = found, append(all, found)
				default:
					s.runs, s.rounds = append(s.runs, found.runs...), append(s.rounds, found.rounds...)
				}
			}
		}
	}
	return all
}

// newSeries returns the series of the readings of one run and subject.
func newSeries(m metric, readings measure.Readings) *series {
	id := m.stat.ID(m.Metric)
	s := &series{id: id, name: id, unit: m.Unit(), runs: make([][]float64, 1), rounds: readings.Rounds()}
	if subject := readings[0].Subject; subject != "" {
		s.name += " (" + subject + ")"
	}
	for _, r := range readings {
		if x, ok := results.StatOf(m.stat, r); ok && measure.Finite(x) != nil {
			s.runs[0] = append(s.runs[0], x)
		}
	}
	return s
}
