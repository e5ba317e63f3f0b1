package planreport

import (
	"math"
	"slices"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/page"
	"storebench/internal/report/plot"
	"storebench/internal/report/prose"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// limitChart plots the value that limits the load against the load. If no trial found a limit, it plots the value that
// came closest to its threshold.
func (r planBuilder) limitChart() *page.Chart {
	trials := r.Capacity.Trials
	limiting := slices.DeleteFunc(slices.Clone(trials[len(trials)-1].Findings), func(f evaluate.Finding) bool {
		return !f.IsThreshold() || !evaluate.DependsOnLoad(r.Run, f)
	})
	slices.SortStableFunc(limiting, evaluate.BySeverity)
	if above := r.trialAboveRecommended(); above != nil && above.Bottleneck != nil {
		limiting = slices.Insert(limiting, 0, *above.Bottleneck)
	}
	switch {
	case len(limiting) == 0:
		return &page.Chart{}
	case limiting[0].IsThreshold():
		return r.thresholdChart(*limiting[0].Threshold)
	}
	c := r.loadChart("required space", units.Bytes, func(t capacity.Trial) float64 {
		required, _ := evaluate.Space(t.Run)
		return required
	})
	_, available := evaluate.Space(r.Run)
	c.AddLevel(available, prose.FormatValue(available, units.Bytes)+" free", page.FailColor)
	return c
}

// thresholdChart plots the statistic of a threshold against the load, for the worst stream group of each
// trial.
func (r planBuilder) thresholdChart(threshold profiles.Threshold) *page.Chart {
	name := prose.FindingTitle(evaluate.Finding{Threshold: &threshold})
	c := r.loadChart(name, threshold.BaseUnit(), func(t capacity.Trial) float64 {
		findings := slices.DeleteFunc(slices.Clone(t.Findings), func(f evaluate.Finding) bool {
			return f.ID() != threshold.ID() || f.Value == nil
		})
		if len(findings) == 0 {
			return math.NaN()
		}
		worst := slices.MinFunc(findings, evaluate.BySeverity)
		return *worst.Value
	})
	c.InSeconds = c.Unit == units.Seconds && threshold.Metric.Is(metrics.Elapsed)
	for _, level := range []profiles.Level{profiles.LevelWarn, profiles.LevelFail} {
		r.addTrialThreshold(c, threshold.ID(), level)
	}
	return c
}

// addTrialThreshold draws a threshold as a level, or as a series if it grows with the load, like a required
// rate.
func (r planBuilder) addTrialThreshold(c *page.Chart, id string, level profiles.Level) {
	s := page.Series{Label: "threshold to " + string(level), Color: string(level), Dash: plot.DashPatterns[1]}
	var thresholds []profiles.Threshold
	for _, trial := range r.Capacity.Trials {
		for _, t := range trial.Run.Thresholds {
			if t.ID() == id && t.Level == level {
				s.Add(trial.Rate, t.Value)
				thresholds = append(thresholds, t)
			}
		}
	}
	if len(thresholds) == 0 {
		return
	}
	first, last := thresholds[0], thresholds[len(thresholds)-1]
	sameAtEveryLoad := first.Value == last.Value
	if sameAtEveryLoad {
		c.AddLevel(first.Value, plot.DescribeLevel(first), string(level))
	} else {
		c.AddSeries(s)
	}
}

// loadChart plots a value of each trial against its load. value returns NaN if the trial did not measure it.
func (r planBuilder) loadChart(name string, unit units.Unit, value func(capacity.Trial) float64) *page.Chart {
	c := &page.Chart{
		X: page.ByLoad, XLabel: "msg/s", Unit: unit, Title: "By load: " + name,
		Note:   "Each point is a trial, in the color of its verdict.",
		Events: []page.Mark{{X: r.Run.Workload.Whole().Rate(), Label: "your load", Color: page.InkColor}},
	}
	s := page.Series{Label: name, Color: page.SeriesColor(0), Style: page.BoldLine}
	for _, t := range r.Capacity.Trials {
		if y := value(t); c.CanShow(y) {
			s.Add(t.Rate, y)
			c.Dots = append(c.Dots, page.Mark{X: t.Rate, Y: y, Label: prose.StatusLabel(t.Status), Color: t.Status.String()})
		}
	}
	c.AddSeries(s)
	if recommended := r.Capacity.Recommended; recommended != nil {
		c.Suitable = &page.Span{To: recommended.Rate, Label: "Recommended: up to " + prose.FormatRate(recommended.Rate)}
	}
	return c
}
