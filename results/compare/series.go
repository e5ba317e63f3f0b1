package compare

import (
	"cmp"
	"math"
	"slices"
	"strings"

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
	id   string
	stat profiles.Stat
}

// The compared metrics are medians and rates that are measured in several rounds. Tail latencies and maxima
// are not among them, because they vary severalfold between runs on one volume. Headroom is not either: it
// follows from these rates, or from such a maximum.
var (
	volumeMetrics  = []metric{{measure.Fsync, median}, {measure.WriteIOPS, value}, {measure.WriteThroughput, value}}
	clusterMetrics = []metric{{measure.PublishAck, median}, {measure.Erase, median}}
)

// series is one metric across the runs of a candidate.
type series struct {
	key  string // equal for the same series of different candidates
	id   string // stable ID, such as fsync.p50
	step string // the title of its step, or the name of its server
	unit measure.Unit
	// runs has the value of each round of each run.
	runs   [][]float64
	rounds []measure.Round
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
	return !slices.ContainsFunc(s.rounds, func(r measure.Round) bool { return r.Context.CPU == nil || r.Context.CPU.Own < generatorShare })
}

// summary returns the series as one side of a change.
func (s *series) summary() Sample {
	return Sample{Runs: len(s.runs), Rounds: len(s.rounds), Median: measure.Median(s.samples()), CPUContention: measure.MeanCPULost(s.rounds)}
}

// seriesOf returns the series of some runs.
func seriesOf(sources []Source) (all []*series) {
	byKey := map[string]*series{}
	for _, run := range runsOf(sources) {
		metrics := volumeMetrics
		if run.Cluster != nil {
			metrics = clusterMetrics
		}
		for step, m := range run.Measurements() {
			i := slices.IndexFunc(metrics, func(x metric) bool { return x.id == m.ID })
			if i < 0 {
				continue
			}
			stat := metrics[i].stat
			values := results.FiniteStats(stat, m.Rounds)
			if len(values) == 0 {
				continue
			}
			key := strings.Join([]string{step.Name, m.ID, labelText(step.LabelsOf(m))}, "\x00")
			s := byKey[key]
			if s == nil {
				s = &series{key: key, id: profiles.StatID(m.ID, stat), step: cmp.Or(labelValues(m.Labels, []string{"server"}), step.Title()), unit: m.Unit}
				byKey[key], all = s, append(all, s)
			}
			s.runs, s.rounds = append(s.runs, values), append(s.rounds, m.Rounds...)
		}
	}
	return all
}
