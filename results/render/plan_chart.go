package render

import (
	"fmt"
	"math"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// figures returns the chart of what set the limit, the other charts of the trials, and those of the check. A plan
// without trials leads with the deciding finding of its check.
func (r Plan) figures(set *chartSet) (lead, trials, check page.Figure) {
	searched := len(r.Capacity.Trials) > 1 || r.Capacity.MachineLimit != ""
	if set == nil || !searched {
		lead, check = r.Check.figures(set)
		return lead, page.Figure{}, check
	}
	lead, trials = set.addWithLead(r.trialCharts())
	charts, _ := NewCheck(r.Run).charts() // the verdict of the plan also has the incidents of its trials
	return lead, trials, set.add(charts...)
}

// trialCharts plots against the load whatever the trials above the recommended load and above the limit missed, and
// the resource of the machine that ended the search. If none missed anything, it adds the closest threshold.
func (r Plan) trialCharts() (charts []*chart) {
	trials := r.Capacity.Trials
	plotted := map[string]bool{}
	for _, miss := range []results.Status{results.Warn, results.Inconclusive} {
		_, trial := capacity.Bracket(trials, miss)
		if trial == nil {
			continue
		}
		for _, f := range trial.Problems {
			c := r.problemChart(f)
			if c == nil || plotted[f.ID()] {
				continue
			}
			plotted[f.ID()] = true
			c.status = f.Outcome.Status().String()
			c.finding = "At " + formatRate(trial.Rate) + ", " + describe(trial.Run, f).titleWithValue()
			charts = append(charts, c)
		}
	}
	if closest := closestThreshold(trials, loadMetrics...); closest != nil && charts == nil {
		c := r.thresholdChart(*closest)
		c.note = "The trials came closest to this threshold. " + c.note
		charts = append(charts, c)
	}
	if r.Capacity.MachineLimit == "" {
		return charts
	}
	if _, missed := capacity.Bracket(trials, results.Warn); missed != nil && missed.Bottleneck != nil {
		return append(charts, r.machineChart())
	}
	return slices.Insert(charts, 0, r.machineChart())
}

// loadMetrics are those that grow with the load.
var loadMetrics = []metrics.Metric{
	metrics.IOPSShare, metrics.ThroughputShare, metrics.TotalThroughputShare, metrics.StreamUtilization,
	metrics.BlockWrite, metrics.Election, metrics.Startup, metrics.CrashRecovery,
}

// problemChart plots what a trial missed. It returns nil if that has no value.
func (r Plan) problemChart(f evaluate.Finding) *chart {
	switch {
	case f.Threshold != nil:
		return r.thresholdChart(*f.Threshold)
	case f.Rule == evaluate.RuleSpace:
		c := r.loadChart("required space", units.Bytes, func(t capacity.Trial) float64 {
			required, _ := evaluate.Space(t.Run)
			return required
		})
		_, available := evaluate.Space(r.Run)
		c.addLevel(available, formatValue(available, units.Bytes)+" free", "fail")
		return c
	}
	return nil
}

// thresholdChart plots the statistic that a threshold bounds, for the worst stream group of each trial.
func (r Plan) thresholdChart(threshold profiles.Threshold) *chart {
	name := thresholdTitle(evaluate.Finding{Threshold: &threshold})
	c := r.loadChart(name, threshold.BaseUnit(), func(t capacity.Trial) float64 {
		findings := slices.DeleteFunc(slices.Clone(t.Findings), func(f evaluate.Finding) bool {
			return f.ID() != threshold.ID() || f.Value == nil
		})
		if len(findings) == 0 {
			return math.NaN()
		}
		return *slices.MinFunc(findings, evaluate.BySeverity).Value
	})
	c.InSeconds = c.Unit == units.Seconds && threshold.Metric.Is(metrics.Elapsed)
	for _, level := range []profiles.Level{profiles.LevelWarn, profiles.LevelFail} {
		r.addTrialThreshold(c, threshold.ID(), level)
	}
	return c
}

// addTrialThreshold draws a threshold as a level, or as a series if it grows with the load, like a required rate.
func (r Plan) addTrialThreshold(c *chart, id string, level profiles.Level) {
	s := series{Label: "threshold to " + string(level), Color: string(level), Dash: dashPatterns[1]}
	var bounds []profiles.Threshold
	for _, trial := range r.Capacity.Trials {
		for _, t := range trial.Run.Thresholds {
			if t.ID() == id && t.Level == level {
				s.add(trial.Rate, t.Value)
				bounds = append(bounds, t)
			}
		}
	}
	if len(bounds) > 0 && bounds[0].Value == bounds[len(bounds)-1].Value {
		c.addLevel(bounds[0].Value, describeLevel(bounds[0]), string(level))
		return
	}
	c.addSeries(s)
}

// machineChart plots the resource of the machine that ended the search.
func (r Plan) machineChart() (c *chart) {
	switch r.Capacity.MachineLimit {
	case measure.ResourceCPUs:
		c = r.cpuChart()
	case measure.ResourceMemory:
		c = r.loadChart("peak memory of the test", units.Bytes, func(t capacity.Trial) float64 {
			return float64(t.Run.StepOf(metrics.Backlog).PeakMemory)
		})
		memory := r.Run.Host.UsableMemory()
		c.addLevel(float64(memory), "this machine has "+formatBytes(memory), "inconclusive")
	case measure.ResourceSpace:
		c = r.loadChart("message data to store", units.BytesPerSecond, func(t capacity.Trial) float64 {
			return workload.Sum(t.Run.Workload, workload.StreamGroup.ByteRate)
		})
	default:
		c = r.loadChart("streams and consumers to set up", units.Count, func(t capacity.Trial) float64 {
			return float64(t.Streams + t.Consumers)
		})
	}
	c.status = results.Inconclusive.String()
	c.finding = r.describeMachineLimit()
	return c
}

// cpuChart plots the share of the CPUs that each trial used, beside its shares of the volume.
func (r Plan) cpuChart() *chart {
	c := r.loadChart("share of this machine's CPUs", units.Ratio, func(t capacity.Trial) float64 {
		var shares []float64
		for _, round := range t.Run.Rounds.Readings(metrics.Backlog).Rounds() {
			if cpu := round.System.CPU; cpu != nil {
				shares = append(shares, cpu.Used/t.Run.Host.UsableCPUs())
			}
		}
		return measure.Mean(shares)
	})
	for i, m := range []metrics.Metric{metrics.IOPSShare, metrics.ThroughputShare} {
		s := series{Label: "share of the volume's " + resourceNames[m], Color: seriesColor(i + 1), Style: thinLine}
		for _, t := range r.Capacity.Trials {
			if share, ok := t.Shares[m]; ok {
				s.add(t.Rate, share)
			}
		}
		c.addSeries(s)
	}
	c.addLevel(measure.CPUBudget, fmt.Sprintf("CPU budget of a trial: %.0f%%", 100*measure.CPUBudget), "inconclusive")
	c.note += " A load is tried only if an estimate of its CPU use is within the budget, " +
		"since latency above it would measure the CPUs."
	return c
}

// loadChart plots a value of each trial, which is NaN if it was not measured, with the verdicts and the limits.
func (r Plan) loadChart(name string, unit units.Unit, value func(capacity.Trial) float64) *chart {
	c := &chart{
		X: byLoad, XLabel: "msg/s", Unit: unit, title: "Trials: " + name,
		note: "Each point is a trial, labeled with its overall verdict.",
	}
	s := series{Label: name, Color: seriesColor(0), Style: boldLine}
	for _, t := range r.Capacity.Trials {
		if y := value(t); c.canShow(y) {
			s.add(t.Rate, y)
			c.Dots = append(c.Dots, mark{t.Rate, y, trialCells(t)[0], t.Status.String()})
		}
	}
	c.addSeries(s)
	recommended, limit := r.Capacity.Recommended, r.Capacity.Limit
	if recommended != nil {
		c.Events = append(c.Events, mark{X: recommended.Rate, Label: "recommended", Color: "pass"})
	}
	if limit != nil && !r.Capacity.LimitAtLeast {
		c.Events = append(c.Events, mark{X: limit.Rate, Label: "limit", Color: "fail"})
	}
	return c
}
