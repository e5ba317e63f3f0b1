// Package capacity finds the limits of a plan among its trials, derives the tables of a benchmark, and
// sizes a volume for a workload.
package capacity

import (
	"cmp"
	"slices"
	"time"

	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// Reserve is the share of the highest passing load that a recommendation leaves unused, for bursts
// and for the variation between runs.
const Reserve = 0.2

// Capacity is how far a workload can grow on a volume. Every Load in it was run.
type Capacity struct {
	// Recommended is at least Reserve below Passing, and passed a full-length trial. It is nil if no
	// such trial passed, or if Blocker is set.
	Recommended *Load `json:"recommended"`
	// Blocker is a problem that no lower load solves.
	Blocker *evaluate.Finding `json:"blocker,omitempty"`
	// Passing is the highest load that passed, below any that warned or failed; nil if none did.
	Passing *Load `json:"highest_passing"`
	// Limit is the lowest load that failed. If none did, it is the highest load that passed or warned,
	// and LimitAtLeast is set. It is nil if there is neither.
	Limit        *Load `json:"limit"`
	LimitAtLeast bool  `json:"limit_at_least"`
	// ExtrapolatedLimit is the msg/s at which Bottleneck would fail, if LimitAtLeast is set. It was not run.
	ExtrapolatedLimit float64 `json:"extrapolated_limit,omitempty"`
	// Bottleneck is the resource, or else the metric or the rule, that sets the limit.
	Bottleneck measure.Metric `json:"bottleneck,omitempty"`

	Trials    []Trial    `json:"trials"`               // in ascending order of load
	SyncModes []SyncMode `json:"sync_modes,omitempty"` // the longest interval first

	// MaxStored is the stored bytes that pass, extrapolated, and MaxStoredBy the resource that allows no
	// more: free space or the crash recovery. Both are zero if no crash recovery was measured.
	MaxStored   float64        `json:"max_stored,omitempty"`
	MaxStoredBy measure.Metric `json:"max_stored_by,omitempty"`
}

// Load is the size of a workload that has grown or shrunk as a whole.
type Load struct {
	Factor     float64 `json:"factor"` // of the plan's workload
	Rate       float64 `json:"messages_per_second"`
	Streams    int     `json:"streams"`
	Consumers  int     `json:"consumers"`
	RaftGroups int     `json:"raft_groups"`
	Stored     int64   `json:"stored,omitempty"` // bytes
}

// NewLoad returns the size of w, which is factor times the plan's workload.
func NewLoad(w workload.Workload, factor float64) Load {
	return Load{factor, w.Rate(), w.StreamCount(), w.ConsumerCount(), w.RaftGroups(), int64(w.Stored())}
}

// Trial is the evaluation of one load. Times are in seconds.
type Trial struct {
	Load    `json:"load"`
	Purpose results.Purpose `json:"purpose"`
	Seconds float64         `json:"seconds"` // for which the workload was to run
	// Partial reports that only a fraction of the load ran, because the machine is too small.
	Partial bool `json:"partial,omitempty"`
	// Status is the verdict of check, without the warnings that no load changes, such as of fsync latency,
	// and with those that CPU contention left undecided.
	Status results.Status `json:"status"`
	// Problems are the findings that decided Status, the most important first.
	Problems  []evaluate.Finding  `json:"problems,omitempty"`
	Resources []evaluate.Headroom `json:"resources,omitempty"` // the scarcest first

	BlockWrite measure.Percentiles `json:"block_write"`
	PublishAck measure.Percentiles `json:"publish_ack"`
	Election   measure.Percentiles `json:"election"`
	Restart    measure.Percentiles `json:"restart"`
}

// SyncMode is what a volume sustains with one sync_interval.
type SyncMode struct {
	Interval workload.SyncInterval `json:"sync_interval"`
	// AtWorkload is the trial of the workload as given, and Passing the highest load that passed.
	AtWorkload Trial `json:"at_workload"`
	Passing    *Load `json:"highest_passing"`
}

// OfPlan returns the verdict of a plan, which is that of its check unless the trials went wrong, and the
// capacity that they show.
func OfPlan(plan *results.Plan) (evaluate.Verdict, *Capacity) {
	check := &plan.Check
	v := evaluate.Run(check)
	own := []Trial{summarize(results.Trial{Purpose: results.Checking, Factor: 1, Run: *check}, v)}
	modes := map[workload.SyncInterval][]Trial{}
	for _, t := range plan.Trials {
		if interval := t.Run.Workload.Server.SyncInterval; t.Purpose == results.OtherSync {
			modes[interval] = append(modes[interval], OfTrial(t))
		} else {
			own = append(own, OfTrial(t))
		}
	}
	for _, f := range evaluate.Incidents(check, plan.Incidents) {
		v.Findings, v.Status = append(v.Findings, f), max(v.Status, f.Outcome.Status())
	}

	c := Limits(own)
	if c.Blocker = blocker(check, v); c.Blocker != nil {
		if c.Recommended = nil; c.Blocker.Outcome == evaluate.Failed {
			return v, &Capacity{Blocker: c.Blocker, Trials: c.Trials}
		}
	}
	if v.Resources = Correct(v.Resources, c.Trials); v.Headroom != nil {
		v.Headroom = &v.Resources[0]
	}
	c.MaxStored, c.MaxStoredBy = maxStored(plan)
	if len(modes) > 0 {
		modes[check.Workload.Server.SyncInterval] = own
	}
	c.SyncModes = syncModes(modes)
	if c.Recommended == nil && c.Blocker == nil && v.Status <= results.Warn {
		v.Status = results.Inconclusive
		v.Findings = append(v.Findings, evaluate.Finding{Rule: evaluate.RuleConfirmed, Outcome: evaluate.Inconclusive})
	}
	return v, c
}

// syncModes summarizes the trials of each sync interval, the longest first. The first trial of each is the
// workload as given.
func syncModes(trials map[workload.SyncInterval][]Trial) (modes []SyncMode) {
	for interval, of := range trials {
		modes = append(modes, SyncMode{Interval: interval, AtWorkload: of[0], Passing: Limits(of).Passing})
	}
	length := func(m SyncMode) time.Duration { return cmp.Or(time.Duration(m.Interval), workload.DefaultSyncInterval) }
	slices.SortFunc(modes, func(a, b SyncMode) int { return cmp.Compare(length(b), length(a)) })
	return modes
}

// blocker returns a problem of a check that no lower load solves, or nil.
func blocker(run *results.Run, v evaluate.Verdict) *evaluate.Finding {
	overloaded := len(v.Resources) > 0 && v.Resources[0].Ratio < 1
	for _, f := range v.Problems() {
		unsafe := f.AboutDurability() && v.Durability.Risk() > 0
		// A short trial can miss a stall that the volume has by itself.
		stalls := f.Metric() == measure.IOStall && !overloaded
		if unsafe || f.Outcome == evaluate.Failed && (stalls || !dependsOnLoad(run, f)) {
			return &f
		}
	}
	return nil
}

// dependsOnLoad reports whether a smaller or larger workload can change the finding.
func dependsOnLoad(run *results.Run, f evaluate.Finding) bool {
	return f.Metric().Is(measure.Share) || f.Rule == evaluate.RuleSpace || run.StepOf(f.Metric()).UnderLoad()
}

// OfTrial evaluates a trial as a check of its workload.
func OfTrial(t results.Trial) Trial { return summarize(t, evaluate.Run(&t.Run)) }

// summarize returns the result of a trial with the verdict v.
func summarize(trial results.Trial, v evaluate.Verdict) Trial {
	run := &trial.Run
	latency := func(m measure.Metric) measure.Percentiles { return run.Rounds.Readings(m).Percentiles() }
	t := Trial{
		Load: NewLoad(run.Workload, trial.Factor), Purpose: trial.Purpose, Seconds: run.StepOf(measure.Backlog).Seconds,
		Status: results.Pass, Resources: v.Resources, Partial: v.Demand != nil && v.Demand.Fraction < 1,
		BlockWrite: latency(measure.BlockWrite), PublishAck: latency(measure.PublishAck),
		Election: latency(measure.Election), Restart: latency(measure.Restart),
	}
	for _, f := range v.Problems() {
		if status := f.Outcome.Status(); status >= results.Inconclusive || dependsOnLoad(run, f) {
			t.Status, t.Problems = max(t.Status, status), append(t.Problems, f)
		}
	}
	for _, f := range v.With(evaluate.Contended) {
		if dependsOnLoad(run, f) { // it does not count against the volume, but does not confirm the load
			t.Status, t.Problems = max(t.Status, results.Warn), append(t.Problems, f)
		}
	}
	if v.Demand == nil || len(v.Deciding()) == 0 || len(run.SkippedSteps()) > 0 {
		t.Status = max(t.Status, results.Inconclusive)
	}
	if t.Status == results.Fail { // steps are left out once a trial has failed
		t.Problems = slices.DeleteFunc(t.Problems, func(f evaluate.Finding) bool {
			return f.Outcome == evaluate.NotMeasured
		})
	}
	return t
}

// maxStored returns Capacity.MaxStored and Capacity.MaxStoredBy.
func maxStored(plan *results.Plan) (bytes float64, by measure.Metric) {
	if plan.RecoverySpeed == 0 {
		return 0, ""
	}
	bytes, by = workload.StoreShare*float64(plan.Check.Volume.AvailableBytes), evaluate.FreeSpace
	if required, available := evaluate.Space(&plan.Check); required > 0 { // with its overhead
		bytes = float64(plan.Check.Workload.Stored()) * available / required
	}
	if inTime := plan.RecoverySpeed * plan.MaxRecovery; inTime > 0 && inTime < bytes {
		bytes, by = inTime, measure.CrashRecovery
	}
	return bytes, by
}
