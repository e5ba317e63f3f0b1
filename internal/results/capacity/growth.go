package capacity

import (
	"cmp"
	"math"
	"runtime"
	"slices"
	"sort"

	"golang.org/x/sync/errgroup"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// Horizon is the last month in which a volume can be found to run out.
const Horizon = 120

// Forecast is what a growing workload needs over time, and when its verdict gets worse. Month 0 is today.
type Forecast struct {
	results.Growth
	// ByMonth has the months from 0 to the end of the period.
	ByMonth []Month `json:"by_month"`
	// Volume has the limits of the volume. Those that are unknown are 0.
	Volume Amounts `json:"volume"`
	// Warns is the first month with a problem that today's load lacks. RunsOut is the first in which the load would not exit 0
	// because of a resource, or exceeds a limit in nats.conf. Each is nil if there is no such month within the Horizon.
	Warns   *RunOut `json:"warns"`
	RunsOut *RunOut `json:"runs_out"`
	// Unknown are the resources that may run out earlier, because the need or the volume's amount is unknown.
	Unknown []Resource `json:"unknown,omitempty"`

	// Last is the verdict at the end of the period.
	Last Predicted `json:"-"`
}

// Month is what one server requires in a month, and the verdict of that load.
type Month struct {
	Month int `json:"month"`
	// Rate is that of the whole cluster, if the workload has one.
	Rate    float64        `json:"messages_per_second"`
	Verdict results.Status `json:"verdict"`
	Amounts
}

// RunOut is the first month in which a server has too little of a resource.
type RunOut struct {
	Month    int      `json:"month"`
	Resource Resource `json:"resource"`
	Setting  string   `json:"setting,omitempty"` // the limit in nats.conf that is too low, if any
	// Finding is the problem that the load then has, and Verdict is that of the load.
	Finding evaluate.Finding `json:"-"`
	Verdict results.Status   `json:"verdict"`
}

// Later returns the findings on the problems that the load has within the period, but not today.
func (f *Forecast) Later() (findings []evaluate.Finding) {
	for _, out := range []*RunOut{f.Warns, f.RunsOut} {
		if out != nil && out.Month > 0 && out.Month <= f.Months {
			findings = append(findings, evaluate.Later(out.Finding))
		}
	}
	return findings
}

// WarnsFirst reports whether the load gets a new problem before anything runs out.
func (f *Forecast) WarnsFirst() bool {
	return f.Warns != nil && (f.RunsOut == nil || f.Warns.Month < f.RunsOut.Month)
}

// ForecastOfPlan returns the forecast for the volume of a plan, or nil if its load does not grow. v and limits are the
// results of OfPlan.
func ForecastOfPlan(plan *results.Plan, v evaluate.Verdict, limits *LoadLimits) *Forecast {
	grows := plan.Growth.PerMonth > 0 && plan.Growth.Months > 0 && plan.Growth.Factor() <= maxGrowth
	if !grows || limits.Recommended == nil {
		return nil
	}
	check := &plan.Check
	saved := SavedPlan(plan, v, limits)
	r := Request{
		Workload: check.Workload, Thresholds: saved.ThresholdsFor(check.Workload, check.BuiltInThresholds()),
		Growth: plan.Growth, HostMemory: check.Host.UsableMemory(), Saved: saved,
	}
	return r.forecast(r.Saved.Predict(r.Workload, r.Thresholds), r.Saved.Predict)
}

// forecast returns the needs of a server over time, and the verdict of each month. today is the verdict of month 0.
func (r Request) forecast(today Predicted, predict predictor) *Forecast {
	f := &Forecast{Growth: r.Growth, Volume: r.amountsOf(today.Run), ByMonth: make([]Month, r.Growth.Months+1)}
	predictFor := func(load workload.Workload) Predicted { return predict(LoadToCheck(load, r.Thresholds), r.Thresholds) }

	// With thousands of groups, each month takes tenths of a second, so the months are judged in parallel.
	verdicts := make([]Predicted, len(f.ByMonth))
	var workers errgroup.Group
	workers.SetLimit(runtime.GOMAXPROCS(0))
	for month := range verdicts {
		workers.Go(func() error {
			load, p := r.loadIn(month), today
			if month > 0 {
				p = predictFor(load)
			}
			rate := units.RoundSignificant(r.Workload.Whole().Rate()*f.FactorIn(month), 6)
			required := sizingOfRun(p.Run, load, r.Thresholds).requirements()
			verdicts[month] = p
			f.ByMonth[month] = Month{month, rate, p.Verdict.Status, required.Amounts()}
			return nil
		})
	}
	_ = workers.Wait() // no worker fails
	f.Last = verdicts[f.Months]

	later := map[int]evaluate.Verdict{} // both searches try mostly the same months
	// first returns the first month that has a problem of some kind.
	first := func(problemsOf func(evaluate.Verdict) []evaluate.Finding) *RunOut {
		for month, p := range verdicts {
			if out := runOut(month, p.Verdict, problemsOf); out != nil {
				return out
			}
		}
		if f.PerMonth == 0 {
			return nil
		}
		// More load never gets a better verdict, so the months after the period can be bisected.
		var earliest *RunOut
		sort.Search(Horizon-f.Months, func(i int) bool {
			month := f.Months + 1 + i
			if f.FactorIn(month) > maxGrowth {
				return true
			}
			if _, known := later[month]; !known {
				later[month] = predictFor(r.loadIn(month)).Verdict
			}
			out := runOut(month, later[month], problemsOf)
			earliest = cmp.Or(out, earliest)
			return out != nil
		})
		return earliest
	}
	f.Warns = first(func(v evaluate.Verdict) []evaluate.Finding { return v.WorseThan(today.Verdict) })
	f.RunsOut = first(func(v evaluate.Verdict) []evaluate.Finding { return exhausted(v, today.Verdict) })
	f.addUnknown(today)
	return f
}

// exhausted returns the problems of v that end the use of a volume: failures, limits in nats.conf, and doubts about a failure
// that today's load does not have.
func exhausted(v, today evaluate.Verdict) []evaluate.Finding {
	isCertain := func(f evaluate.Finding) bool { return f.Outcome == evaluate.Failed || f.Setting() != "" }
	isDoubt := func(f evaluate.Finding) bool { return f.Outcome == evaluate.Inconclusive }
	return append(filter(v.Problems(), isCertain), filter(v.WorseThan(today), isDoubt)...)
}

// runOut returns the first problem of a month that is about a resource, or nil.
func runOut(month int, v evaluate.Verdict, problemsOf func(evaluate.Verdict) []evaluate.Finding) *RunOut {
	for _, f := range problemsOf(v) {
		if resource := resourceOf(f); resource != "" {
			return &RunOut{month, resource, f.Setting(), f, v.Status}
		}
	}
	return nil
}

func (f *Forecast) addUnknown(today Predicted) {
	if today.Run.Workload.HasUnboundedStream() {
		f.Unknown = append(f.Unknown, Space)
	}
	lacksLatency := func(finding evaluate.Finding) bool { return finding.Reason == evaluate.UnknownFsync }
	if slices.ContainsFunc(f.Last.Verdict.Findings, lacksLatency) {
		f.Unknown = append(f.Unknown, FsyncLatency)
	}
}

// amountsOf returns what the volume of a run has. A provisioned type counts with the most that can be provisioned.
func (r Request) amountsOf(run *results.Run) Amounts {
	if r.Volume.Type.Provisioned != nil {
		run = r.Volume.runWith(run.Workload, nil, r.Volume.highestLimits())
	}
	speed := evaluate.SpeedOf(run)
	a := Amounts{IOPS: speed.IOPS, Throughput: speed.Throughput}
	if !speed.FsyncUnknown {
		a.FsyncLatency = speed.Fsync
	}
	if _, available := evaluate.Space(run); run.VolumeSize() != 0 {
		a.Size = math.Round(volumeOffering(available))
	}
	return a
}

// filter returns the items that are kept.
func filter[T any](items []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !keep(item) })
}
