// Package capacity finds the limits of a plan among its trials, derives the tables of a benchmark, and
// sizes a volume for a workload.
package capacity

import (
	"cmp"
	"slices"

	"storebench/internal/metrics"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Capacity is how far a workload can grow on a volume. Every Load in it was run.
type Capacity struct {
	// Recommended is the highest load that passed, below any that did not. It is nil if there is none, if
	// Blocker or Contradiction is set, or if the search ended before it had tried the next higher load.
	Recommended *Load `json:"recommended"`
	// Limit is the highest load that passed or warned, below any other; nil if there is none. LimitAtLeast reports
	// that no trial failed right above it.
	Limit        *Load `json:"limit"`
	LimitAtLeast bool  `json:"limit_at_least"`
	// MachineLimit is the resource of the machine that gave out before the volume failed, if one did.
	// EstimatedLimit is then the volume's limit in msg/s, from the shares that the trials used. It was not run.
	MachineLimit   measure.Resource `json:"machine_limit,omitempty"`
	EstimatedLimit float64          `json:"estimated_limit,omitempty"`

	// Blocker is a problem that no lower load solves.
	Blocker *evaluate.Finding `json:"blocker,omitempty"`
	// Contradiction is a load that missed a threshold, and a clearly higher one with a better verdict.
	Contradiction []Load `json:"contradiction,omitempty"`

	Trials []Trial `json:"trials"` // in ascending order of load, including the check
	// SyncModes are the workload as given with its own sync mode and with the other one, if that ran.
	SyncModes []Trial `json:"sync_modes,omitempty"`
}

// Load is the size of a workload that has grown or shrunk as a whole.
type Load struct {
	Factor    float64    `json:"factor"` // of the plan's workload
	Rate      float64    `json:"messages_per_second"`
	Streams   int        `json:"streams"`
	Consumers int        `json:"consumers"`
	Store     units.Size `json:"store,omitempty"` // see workload.StreamGroup.StoreSize
}

// Trial is the evaluation of one load. Times are in seconds.
type Trial struct {
	Load         `json:"load"`
	SyncInterval workload.SyncInterval `json:"sync_interval"`
	Seconds      float64               `json:"seconds"` // for which the workload was to run
	// Status is the verdict of check, without the warnings that no load changes, such as of fsync latency. Unless
	// the volume failed, it is inconclusive if MachineLimit is set.
	Status results.Status `json:"status"`
	// MachineLimit is the resource of the machine that caused a miss, or let only a part of the load run.
	MachineLimit measure.Resource `json:"machine_limit,omitempty"`
	// Problems are the findings that decided Status, the most important first. Those that the CPUs caused are last.
	Problems []evaluate.Finding `json:"problems,omitempty"`
	// Bottleneck is the first of them that warned or failed because of the volume, if any.
	Bottleneck *evaluate.Finding `json:"-"`
	// Shares are those of the volume that the load used, by metrics.Share metric.
	Shares map[metrics.Metric]float64 `json:"shares,omitempty"`
	// Used is the largest of the shares, the used space and the time that a stream waits for its fsyncs, each as a
	// fraction of where it fails.
	Used float64 `json:"-"`

	Run       *results.Run        `json:"-"`
	Findings  []evaluate.Finding  `json:"-"`
	Resources []evaluate.Headroom `json:"-"`
}

// OfPlan returns the verdict of a plan, which is that of its check unless the trials went wrong, and the
// capacity that they show.
func OfPlan(plan *results.Plan) (evaluate.Verdict, *Capacity) {
	check := &plan.Check
	v := evaluate.Run(check)
	trials := []Trial{summarize(check, 1, v)}
	for _, t := range plan.Trials {
		trials = append(trials, OfTrial(t))
	}
	for _, f := range evaluate.Incidents(check, plan.Incidents) {
		v.Findings, v.Status = append(v.Findings, f), max(v.Status, f.Outcome.Status())
	}
	c, blocked := Limits(trials), blocker(check, v)
	v.Resources, v.Headroom = nil, nil // the trials replace these extrapolations
	if blocked != nil {
		return v, &Capacity{Blocker: blocked, Trials: c.Trials}
	}
	passed, missed := Bracket(trials, results.Warn)
	_, end := Bracket(trials, results.Inconclusive)
	switch {
	case plan.Unfinished && (passed == nil || missed == nil || missed.Factor >= clearlyHigher*passed.Factor):
		c = &Capacity{Trials: c.Trials} // the highest load that passed may be far below the capacity
	case plan.Unfinished:
		c.LimitAtLeast, c.MachineLimit = true, ""
	case end == nil && c.Limit != nil:
		c.MachineLimit = plan.MachineLimit
	}
	if c.MachineLimit != "" {
		c.EstimatedLimit = c.estimateLimit()
	}
	if plan.OtherSync != nil {
		c.SyncModes = []Trial{trials[0], OfTrial(*plan.OtherSync)}
	}
	if c.Recommended == nil && v.Status <= results.Warn {
		v.Status = results.Inconclusive
		v.Findings = append(v.Findings, evaluate.Finding{Rule: evaluate.RuleRecommended, Outcome: evaluate.Inconclusive})
	}
	return v, c
}

// blocker returns a problem of a check that no lower load solves, or nil.
func blocker(run *results.Run, v evaluate.Verdict) *evaluate.Finding {
	overloaded := len(v.Resources) > 0 && v.Resources[0].Ratio < 1
	for _, f := range v.Problems() {
		unsafe := f.AboutDurability() && v.Durability.Risk() > 0
		// A short trial can miss a stall that the volume has by itself.
		stalls := f.Metric() == metrics.IOStall && !overloaded
		if unsafe || f.Outcome == evaluate.Failed && (stalls || !dependsOnLoad(run, f)) {
			return &f
		}
	}
	return nil
}

// dependsOnLoad reports whether a smaller or larger workload can change the finding.
func dependsOnLoad(run *results.Run, f evaluate.Finding) bool {
	return f.Metric().Is(metrics.Derived) || f.Rule == evaluate.RuleSpace || run.StepOf(f.Metric()).UnderLoad()
}

// OfTrial evaluates a trial as a check of its workload.
func OfTrial(t results.Trial) Trial { return summarize(&t.Run, t.Factor, evaluate.Run(&t.Run)) }

// summarize returns the result of a run at factor times the plan's workload, which has the verdict v.
func summarize(run *results.Run, factor float64, v evaluate.Verdict) Trial {
	w := run.Workload
	t := Trial{
		Load:         Load{factor, w.Rate(), w.StreamCount(), w.ConsumerCount(), w.StoreSize()},
		SyncInterval: w.Server.SyncInterval, Seconds: run.StepOf(metrics.Backlog).Seconds, Status: results.Pass,
		Run: run, Findings: v.Findings, Resources: v.Resources,
	}
	var byCPUs []evaluate.Finding
	for _, f := range v.Problems() {
		switch status := f.Outcome.Status(); {
		case f.Reason == evaluate.Saturated: // the overload has a finding of its own
		case dependsOnLoad(run, f) && f.LimitedByCPUs():
			t.MachineLimit, byCPUs = measure.ResourceCPUs, append(byCPUs, f)
		case status >= results.Inconclusive, dependsOnLoad(run, f):
			t.Status, t.Problems = max(t.Status, status), append(t.Problems, f)
			if t.Bottleneck == nil && (status == results.Warn || status == results.Fail) {
				t.Bottleneck = &f
			}
		}
	}
	// Steps are left out after a failure or a timeout, which has a finding of its own.
	t.Problems = slices.DeleteFunc(append(t.Problems, byCPUs...), func(f evaluate.Finding) bool {
		return f.Outcome == evaluate.NotMeasured || byCPUs != nil && f.IsIncident(results.Aborted)
	})
	if v.Demand != nil {
		t.addShares(*v.Demand)
		if v.Demand.Fraction < 1 {
			t.MachineLimit = v.Demand.LimitedBy
		}
	}
	if t.MachineLimit != "" || v.Demand == nil || len(v.Deciding()) == 0 || len(run.SkippedSteps()) > 0 {
		t.Status = max(t.Status, results.Inconclusive)
	}
	return t
}

// addShares sets Shares and Used. A share without a threshold is taken to fail at 100%.
func (t *Trial) addShares(d evaluate.Demand) {
	t.Shares = map[metrics.Metric]float64{}
	for _, metric := range []metrics.Metric{metrics.IOPSShare, metrics.ThroughputShare, metrics.TotalThroughputShare} {
		uses := evaluate.Uses(t.Run, d, metric)
		if uses == nil {
			continue
		}
		share := evaluate.TotalShare(uses)
		var bound float64
		for _, threshold := range t.Run.Thresholds {
			if threshold.Metric == metric && threshold.Level == profiles.LevelFail {
				bound = threshold.Value
			}
		}
		if measure.Finite(share) != nil {
			t.Shares[metric], t.Used = share, max(t.Used, share/cmp.Or(bound, 1))
		}
	}
	for _, h := range t.Resources {
		if h.Unit == units.Ratio && h.Limit > 0 { // this covers serial fsyncs, and random reads that grow faster than the load
			t.Used = max(t.Used, 1/h.Limit)
		}
	}
	if required, available := evaluate.Space(t.Run); t.Run.Volume.SizeBytes > 0 {
		t.Used = max(t.Used, required/available)
	}
}
