package capacity

import (
	"runtime"
	"sort"

	"golang.org/x/sync/errgroup"

	"storebench/internal/results"
	"storebench/internal/text/units"
)

// Horizon is the last month in which a volume can be found to run out.
const Horizon = 120

// Forecast is what a growing workload needs over time, and when a volume or a limit no longer suffices. Month 0 is today.
type Forecast struct {
	results.Growth
	// ByMonth has the months from 0 to the end of the period.
	ByMonth []Month `json:"by_month"`
	// Volume has the limits of the volume. Those that are unknown are 0.
	Volume Amounts `json:"volume"`
	// VolumeType is the name of the volumetype.Type from which those limits come, if any.
	VolumeType string `json:"volume_type,omitempty"`
	// MaxRate is the msg/s above which the volume is known to run out, or 0.
	MaxRate float64 `json:"max_messages_per_second,omitempty"`
	// RunsOut is nil if nothing is known to run out within the Horizon, or today for a workload that does not grow.
	RunsOut *RunOut `json:"runs_out"`
	// Unknown are the resources that may run out earlier; see Assessment.
	Unknown []Resource `json:"unknown,omitempty"`
}

// Month is what one server requires in a month.
type Month struct {
	Month int `json:"month"`
	// Rate is that of the whole cluster, if the workload has one.
	Rate float64 `json:"messages_per_second"`
	Amounts
}

// RunOut is the first month in which a server has too little of a resource.
type RunOut struct {
	Month    int      `json:"month"`
	Resource Resource `json:"resource"`
	Setting  string   `json:"setting,omitempty"` // as in Shortage
}

// Status returns Fail if something runs out today, Warn if it does within the period, and otherwise Pass.
func (f *Forecast) Status() results.Status {
	switch {
	case f == nil || f.RunsOut == nil || f.RunsOut.Month > f.Months:
		return results.Pass
	case f.RunsOut.Month == 0:
		return results.Fail
	}
	return results.Warn
}

// lifetime returns the month in which something runs out, or one beyond the Horizon. f may be nil.
func (f *Forecast) lifetime() int {
	if f == nil || f.RunsOut == nil {
		return Horizon + 1
	}
	return f.RunsOut.Month
}

// ForecastOfPlan returns the forecast for the volume of a plan whose trials showed c. It returns nil if the load does
// not grow, or if none is recommended. The sizing model judges every load that the trials do not cover.
func ForecastOfPlan(plan *results.Plan, c *LoadLimits) *Forecast {
	grows := plan.Growth.PerMonth > 0 && plan.Growth.Months > 0 && plan.Growth.Factor() <= maxGrowth
	if !grows || c.Recommended == nil {
		return nil
	}
	check := withBuiltInLatencies(&plan.Check)
	measured, isMeasured := worstVolumeOf(check)
	volume := measured.supplyFor(check)
	if !isMeasured {
		volume.Limits = nil
	}
	trial := scaledRun(check, c.Recommended.Factor).Workload
	_, notPassed := Bracket(c.Trials, results.Warn)
	volume.proven = &provenLoad{
		rate:      trial.Whole().Rate(),
		required:  Assess(trial, check.Thresholds, volume).Required.Amounts(),
		isHighest: showsSpeedLimit(notPassed),
	}
	request := Request{
		Workload: check.Workload, Thresholds: check.Thresholds, Growth: plan.Growth, HostMemory: check.Host.UsableMemory(),
	}
	f := request.forecast(volume)
	if volume.proven.isHighest || !isMeasured {
		f.MaxRate = c.Recommended.Rate
	}
	return f
}

// forecast returns the needs of a server over time, and when they exceed a volume or a limit.
func (r Request) forecast(volume Supply) *Forecast {
	f := &Forecast{Growth: r.Growth, Volume: volume.amounts()}
	assessIn := func(month int) Assessment { return Assess(r.loadIn(month), r.Thresholds, volume) }
	noteShortage := func(month int, a Assessment) {
		if f.RunsOut == nil && a.Status == results.Fail {
			f.RunsOut = &RunOut{month, a.Short[0].Resource, a.Short[0].Setting}
		}
	}
	// A month of a workload with thousands of groups takes a tenth of a second.
	assessments := make([]Assessment, f.Months+1)
	var workers errgroup.Group
	workers.SetLimit(runtime.GOMAXPROCS(0))
	for month := range assessments {
		workers.Go(func() error {
			assessments[month] = assessIn(month)
			return nil
		})
	}
	_ = workers.Wait() // no worker fails
	for month, a := range assessments {
		rate := units.RoundSignificant(r.Workload.Whole().Rate()*f.FactorIn(month), 6)
		f.ByMonth = append(f.ByMonth, Month{month, rate, a.Required.Amounts()})
		f.Unknown = a.Unknown
		noteShortage(month, a)
	}
	if f.RunsOut != nil || f.PerMonth == 0 {
		return f
	}

	// More load never needs less, so the months after the period can be bisected.
	end := sort.Search(Horizon+1, func(month int) bool { return f.FactorIn(month) > maxGrowth })
	month := sort.Search(end, func(month int) bool { return month > f.Months && assessIn(month).Status == results.Fail })
	if month < end {
		noteShortage(month, assessIn(month))
	}
	return f
}
