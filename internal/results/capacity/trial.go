package capacity

import (
	"slices"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/text/units"
)

// TrialLoad is a plan's workload at another rate, with the same streams and consumers. If the workload has a cluster, only
// Store is that of one server.
type TrialLoad struct {
	Factor    float64    `json:"factor"` // on the rates; see workload.Scenario
	Rate      float64    `json:"messages_per_second"`
	Streams   int        `json:"streams"`
	Consumers int        `json:"consumers"`
	Store     units.Size `json:"store,omitempty"` // see workload.StreamGroup.StoreSize
}

// Trial is the evaluation of one load. Times are in seconds.
type Trial struct {
	TrialLoad    `json:"load"`
	SyncInterval workload.SyncInterval `json:"sync_interval"`
	Seconds      float64               `json:"seconds"` // for which the workload was to run
	// FullCheck reports that this is the plan's check, rather than a short trial.
	FullCheck bool `json:"-"`
	// Status is the verdict of check, without the warnings that do not depend on the load, such as about
	// fsync latency. Unless the volume failed, it is inconclusive if MachineLimit is set.
	Status results.Status `json:"status"`
	// MachineLimit is the resource of the machine that made the trial exceed a threshold, or let only a part of the
	// load run.
	MachineLimit measure.Resource `json:"machine_limit,omitempty"`
	// Problems are the findings that decided Status, the most important first. Findings that the CPUs
	// caused are last.
	Problems []evaluate.Finding `json:"problems,omitempty"`
	// Bottleneck is the first of Problems that warned or failed because of the volume, or would on its pool, if any.
	Bottleneck *evaluate.Finding `json:"-"`
	// Utilizations are the fractions of the volume's capacity that the load used, by metric, such as
	// metrics.IOPSUtilization.
	Utilizations map[metrics.Metric]float64 `json:"shares,omitempty"`

	Run      *results.Run       `json:"-"`
	Findings []evaluate.Finding `json:"-"`

	verdict evaluate.Verdict
	// needsWholeLoad reports that a part of the workload cannot stand for all of it.
	needsWholeLoad bool
}

// OfTrial evaluates a trial as a check of its workload.
func OfTrial(trial results.Trial) Trial {
	t := summarize(&trial.Run, trial.Factor, evaluate.Run(&trial.Run))
	t.needsWholeLoad = true
	return t.judged(nil)
}

// ofCheck evaluates the check of a plan, which has the verdict v, as the trial of the workload as given.
func ofCheck(plan *results.Plan, v evaluate.Verdict) Trial {
	const unscaled = 1
	t := summarize(&plan.Check, unscaled, v)
	t.FullCheck = true
	// Unlike a trial, a check can decide from a part of the workload. RuleFullLoad says when it cannot.
	t.needsWholeLoad = v.Has(evaluate.RuleFullLoad)
	return t.judged(nil)
}

// LimitedByMachine reports whether the test machine kept the trial from judging the volume.
func (t Trial) LimitedByMachine() bool {
	return t.Status == results.Inconclusive && t.MachineLimit != ""
}

// AssumesSeparateBackends reports whether the trial holds only if the servers do not share a backend.
func (t Trial) AssumesSeparateBackends() bool { return t.verdict.AssumesSeparateBackends() }

// Overruled reports whether t warned, and another of the trials passed at the same load.
func (t Trial) Overruled(trials []Trial) bool {
	passedSameLoad := func(other Trial) bool { return other.Factor == t.Factor && other.Status == results.Pass }
	return t.Status == results.Warn && slices.ContainsFunc(trials, passedSameLoad)
}

// judged returns t with its Status, and the reasons for that. It leaves out the warnings of the same checks as ignored,
// and the memory, which says nothing about the volume.
func (t Trial) judged(ignored []evaluate.Finding) Trial {
	t.Status = results.Pass
	t.MachineLimit = ""
	t.Problems = nil
	t.Bottleneck = nil
	t.addProblems(slices.DeleteFunc(t.verdict.Problems(), func(f evaluate.Finding) bool {
		return f.Rule == evaluate.RuleMemory || f.Outcome == evaluate.Warned && hasFindingLike(ignored, f)
	}))
	demand := evaluate.DemandOf(t.Run)
	if t.needsWholeLoad && demand != nil && demand.Fraction < 1 {
		t.MachineLimit = demand.LimitedBy
		t.Status = max(t.Status, results.Inconclusive)
	}
	if t.MachineLimit != "" || t.verdict.Missing.Any() {
		t.Status = max(t.Status, results.Inconclusive)
	}
	return t
}

// summarize describes a run at factor times the plan's workload, which has the verdict v. The result is not judged yet.
func summarize(run *results.Run, factor float64, v evaluate.Verdict) Trial {
	w := run.Workload
	whole := w.Whole()
	t := Trial{
		TrialLoad: TrialLoad{
			Factor: factor, Rate: whole.Rate(), Streams: whole.StreamCount(), Consumers: whole.ConsumerCount(),
			Store: w.StoreSize(),
		},
		SyncInterval: w.Server.SyncInterval,
		Seconds:      run.WorkloadStep().Seconds,
		Run:          run,
		Findings:     v.Findings,
		verdict:      v,
	}
	if v.Demand != nil {
		t.Utilizations = utilizationsOf(run)
	}
	return t
}

// addProblems sets Problems, Status and Bottleneck from the problems of the trial's verdict. A problem that
// the CPUs caused sets MachineLimit instead of Status. A warning that does not depend on the load is left
// out.
func (t *Trial) addProblems(problems []evaluate.Finding) {
	var causedByCPUs []evaluate.Finding
	for _, f := range problems {
		status := f.Outcome.Status()
		switch {
		case f.Reason == evaluate.Saturated: // the overload has a finding of its own
		case evaluate.DependsOnLoad(t.Run, f) && f.LimitedByCPUs():
			t.MachineLimit = measure.ResourceCPUs
			causedByCPUs = append(causedByCPUs, f)
		case status >= results.Inconclusive, evaluate.DependsOnLoad(t.Run, f):
			t.Status = max(t.Status, status)
			t.Problems = append(t.Problems, f)
			blamesVolume := status == results.Warn || status == results.Fail || f.Rule == evaluate.RuleBackend
			if blamesVolume && t.Bottleneck == nil {
				t.Bottleneck = &f
			}
		}
	}
	t.Problems = append(t.Problems, causedByCPUs...)
	// Drop the findings that only follow from another one: thresholds that were not measured after a failure
	// or a timeout, and rounds that were aborted while the CPUs were the limit.
	t.Problems = slices.DeleteFunc(t.Problems, func(f evaluate.Finding) bool {
		abortedByCPUs := len(causedByCPUs) > 0 && f.IsIncident(results.Aborted)
		return f.Outcome == evaluate.NotMeasured || abortedByCPUs
	})
}

// utilizationsOf returns Trial.Utilizations.
func utilizationsOf(run *results.Run) map[metrics.Metric]float64 {
	utilizations := map[metrics.Metric]float64{}
	for _, metric := range []metrics.Metric{metrics.IOPSUtilization, metrics.ThroughputUtilization} {
		if utilization := evaluate.ValueOf(run, metric); utilization != nil {
			utilizations[metric] = *utilization
		}
	}
	return utilizations
}
