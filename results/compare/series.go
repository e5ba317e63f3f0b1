package compare

import (
	"slices"
	"strings"

	"golang.org/x/perf/benchmath"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// series is one statistic of a measurement across the runs of a candidate, with one sample per round.
type series struct {
	key    string // equal for the same series of different candidates
	id     string // stable ID, such as fsync.p99
	step   string // title
	labels map[string]string
	stat   profiles.Stat
	unit   measure.Unit
	// direction is 1 if more is better, -1 if less is, and 0 if neither.
	direction int
	// A threshold that counts for the verdict applies to the metric, or to this very statistic of it.
	metricGated, statGated bool

	values []float64
	rounds []measure.Round
	runs   int
}

func (s *series) sample() *benchmath.Sample {
	return benchmath.NewSample(s.values, &benchmath.DefaultThresholds)
}

// summary returns the round count, median and mean CPU contention of the series.
func (s *series) summary() Sample {
	sorted, n := slices.Sorted(slices.Values(s.values)), len(s.values)
	return Sample{Rounds: n, Median: (sorted[(n-1)/2] + sorted[n/2]) / 2, CPUContention: measure.MeanCPULost(s.rounds)}
}

// seriesOf returns the series of some runs.
func seriesOf(sources []Source) (all []*series) {
	byKey := map[string]*series{}
	for _, run := range runsOf(sources) {
		for step, m := range run.Measurements() {
			thresholds := slices.DeleteFunc(slices.Clone(run.Profile.Thresholds), func(t profiles.Threshold) bool { return t.Metric != m.ID })
			for _, stat := range statsOf(m, thresholds) {
				values := results.FiniteStats(stat, m.Rounds)
				if len(values) == 0 {
					continue
				}
				key := strings.Join([]string{step.Name, step.Probe, m.Metric, stat.String(), labelText(step.LabelsOf(m))}, "\x00")
				s := byKey[key]
				if s == nil {
					s = newSeries(step, m, stat, thresholds)
					s.key, byKey[key], all = key, s, append(all, s)
				}
				s.values, s.rounds, s.runs = append(s.values, values...), append(s.rounds, m.Rounds...), s.runs+1
			}
		}
	}
	return all
}

// statsOf returns the statistics of m that are compared: the median and p99 of a distribution,
// and any other that has a threshold.
func statsOf(m measure.Measurement, thresholds []profiles.Threshold) []profiles.Stat {
	// Harness delays and demand are not the volume's, parts are covered by their whole, and the canary has no planned rounds.
	if m.Kind == measure.Harness || m.Kind == measure.Part || m.Kind == measure.Canary || m.Kind == measure.Demand || len(m.Rounds) == 0 {
		return nil
	}
	if measure.IsScalar(m.Rounds) {
		return []profiles.Stat{{Name: profiles.StatValue}}
	}
	stats := []profiles.Stat{{Name: profiles.StatQuantile, Quantile: .5}, {Name: profiles.StatQuantile, Quantile: .99}}
	for _, t := range thresholds {
		if !slices.Contains(stats, t.Stat) {
			stats = append(stats, t.Stat)
		}
	}
	return stats
}

// directionByUnit applies to a statistic without a threshold. A plain count has no direction.
var directionByUnit = map[measure.Unit]int{measure.Seconds: -1, measure.Bytes: -1, measure.PerSecond: 1, measure.BytesPerSecond: 1}

// newSeries returns an empty series. thresholds are those that apply to m.
func newSeries(step results.Step, m measure.Measurement, stat profiles.Stat, thresholds []profiles.Threshold) *series {
	s := &series{
		id: profiles.StatID(m.ID, stat), step: step.Title(), labels: m.Labels,
		stat: stat, unit: stat.Unit(m.Unit), metricGated: !step.Informative && len(thresholds) > 0,
	}
	s.direction = directionByUnit[s.unit]
	if i := slices.IndexFunc(thresholds, func(t profiles.Threshold) bool { return t.Stat == stat }); i >= 0 {
		s.statGated, s.direction = s.metricGated, -1
		if thresholds[i].Op.HigherIsBetter() {
			s.direction = 1
		}
	}
	return s
}
