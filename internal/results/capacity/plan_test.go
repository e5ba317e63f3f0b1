package capacity_test

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

// rateOf returns the msg/s of a load, or 0 for nil.
func rateOf(l *capacity.TrialLoad) float64 {
	if l == nil {
		return 0
	}
	return l.Rate
}

func TestRecordedPlan(t *testing.T) {
	v, c := capacity.OfPlan(runtest.ReadFile(t, "testdata/plan-with-failures.json.zst").Plan)
	got := []float64{rateOf(c.Recommended), rateOf(c.Limit)}
	if v.Status != results.Pass || !slices.Equal(got, []float64{12500, 25000}) || c.LimitAtLeast {
		t.Errorf("%v with the loads %v", v.Status, got)
	}
}

// checkAt returns a check of factor times a workload of two groups, which needs 400 of a volume's 1,000 IOPS.
func checkAt(t *testing.T, factor float64) results.Run {
	run := runtest.Empty(t, "iops_share < 100%", "throughput_share < 100%", "election.max < 1m")
	run.Workload = workload.Workload{Streams: []workload.StreamGroup{
		{Name: "a", Count: 3, Rate: 900, Size: 1 << 10, Replicas: 3, Consumers: []workload.ConsumerGroup{{Count: 900}}},
		{Name: "b", Count: 1, Rate: 100, Size: 1 << 10, Replicas: 1},
	}}.At(workload.Scenario{Rate: factor})

	runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 400 * factor, Written: 2e6 * factor})
	runtest.AddStep(run, "failover", runtest.LatenciesOf(metrics.Election, runtest.Ops(1, time.Millisecond)))
	runtest.AddScalar(run, metrics.WriteIOPS, 1000)
	runtest.AddScalar(run, metrics.WriteThroughput, 1e9)
	return *runtest.Complete(run)
}

// addElection adds an election of 7 s, during which the CPUs and the device were so busy.
func addElection(t *testing.T, run *results.Run, cpus, device float64) {
	round := runtest.LatenciesOf(metrics.Election, runtest.Ops(1, 7*time.Second))
	round.System.CPU = &measure.CPU{Busy: cpus, Own: cpus}
	round.System.Device = &measure.Device{Name: "vda", Busy: device, WriteSeconds: 1e-3}
	runtest.AddStep(run, "failover", round)
	run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "election.max < 5s", profiles.LevelWarn))
}

func TestOfPlan(t *testing.T) {
	for _, tt := range []struct {
		name    string
		change  func(*results.Plan)
		status  results.Status
		rates   []float64 // recommended, limit
		blocker evaluate.Rule
	}{
		{"bracketed", func(*results.Plan) {}, results.Pass, []float64{2000, 2000}, ""},
		{"the machine runs no more", func(p *results.Plan) { p.Trials = p.Trials[1:] }, results.Pass,
			[]float64{1600, 2000}, ""},
		{"a slow election on a busy device", func(p *results.Plan) { addElection(t, &p.Trials[1].Run, 0.8, 0.95) },
			results.Pass, []float64{1000, 2000}, ""},
		{"a slow election on busy CPUs", func(p *results.Plan) { addElection(t, &p.Trials[1].Run, 0.8, 0.5) },
			results.Pass, []float64{1000, 1600}, ""},
		{"a miss next to a pass", func(p *results.Plan) { addElection(t, &p.Trials[2].Run, 0.1, 0.9) },
			results.Pass, []float64{1000, 2000}, ""},
		{"a miss far below a pass", func(p *results.Plan) { addElection(t, &p.Check, 0.1, 0.9) },
			results.Inconclusive, []float64{0, 0}, ""},
		{"a range was not tried", func(p *results.Plan) { p.Trials, p.Unfinished = p.Trials[:1], true },
			results.Inconclusive, []float64{1000, 1000}, ""},
		{"a trial without data", func(p *results.Plan) { p.Trials[1].Run.Rounds = nil },
			results.Pass, []float64{1000, 1600}, ""},
		{"a trial that ran in part", func(p *results.Plan) {
			step := &p.Trials[1].Run.Steps[0]
			step.Fraction, step.LimitedBy = .5, measure.ResourceMemory
		}, results.Pass, []float64{1000, 1600}, ""},
		{"a hang during the trials", func(p *results.Plan) { p.Incidents = []results.Incident{{Kind: results.Stalled}} },
			results.Fail, []float64{0, 0}, evaluate.RuleIncident},
		{"not durable", func(p *results.Plan) { p.Check.Volume.Durability.State = system.NotDurable },
			results.Fail, []float64{0, 0}, evaluate.RuleDurable},
	} {
		plan := &results.Plan{Check: checkAt(t, 1), MachineLimit: measure.ResourceCPUs, Trials: []results.Trial{
			{Factor: 3, Run: checkAt(t, 3)}, {Factor: 2, Run: checkAt(t, 2)}, {Factor: 1.6, Run: checkAt(t, 1.6)},
		}}
		tt.change(plan)
		v, c := capacity.OfPlan(plan)
		var blocker evaluate.Rule
		if c.Blocker != nil {
			blocker = c.Blocker.Rule
		}
		rates := []float64{rateOf(c.Recommended), rateOf(c.Limit)}
		if v.Status != tt.status || !slices.Equal(rates, tt.rates) || blocker != tt.blocker {
			t.Errorf("%s: %v, %v, %q; want %v, %v, %q", tt.name, v.Status, rates, blocker, tt.status, tt.rates,
				tt.blocker)
		}
	}
}

func TestLimitsKeepTheMargin(t *testing.T) {
	at := func(factor float64, status results.Status) capacity.Trial {
		return capacity.Trial{TrialLoad: capacity.TrialLoad{Factor: factor, Rate: factor}, Status: status}
	}
	pass := func(factor float64) capacity.Trial { return at(factor, results.Pass) }
	check := pass(1)
	check.FullCheck = true
	outOfCPUs := at(4, results.Inconclusive)
	outOfCPUs.MachineLimit = measure.ResourceCPUs
	outOfSpace := at(4, results.Fail)
	outOfSpace.Problems = []evaluate.Finding{{Rule: evaluate.RuleSpace, Outcome: evaluate.Failed}}
	for name, tt := range map[string]struct {
		trials  []capacity.Trial
		want    float64
		atLeast bool
	}{
		"below a warning":            {[]capacity.Trial{pass(2.5), pass(3.15), at(4, results.Warn)}, 2.5, false},
		"below an undecided trial":   {[]capacity.Trial{pass(2.5), pass(3.15), at(4, results.Inconclusive)}, 2.5, false},
		"the CPUs ran out":           {[]capacity.Trial{pass(2.5), pass(3.15), outOfCPUs}, 3.15, true},
		"the space ran out":          {[]capacity.Trial{pass(2.5), pass(3.15), outOfSpace}, 3.15, false},
		"every trial passed":         {[]capacity.Trial{pass(2.5), pass(3.15)}, 3.15, true},
		"the check needs no margin":  {[]capacity.Trial{pass(0.8), at(1.25, results.Warn)}, 1, false},
		"a warning did not recur":    {[]capacity.Trial{at(2, results.Warn), pass(2), pass(4), at(6.3, results.Warn)}, 4, false},
		"a failure is not overruled": {[]capacity.Trial{at(2, results.Fail), pass(2), pass(1.25)}, 1.25, false},
		"a warning far below a pass": {[]capacity.Trial{at(2, results.Warn), pass(4)}, 0, false},
	} {
		c := capacity.Limits(append(tt.trials, check), capacity.SafetyMargin)
		if got := rateOf(c.Recommended); got != tt.want || c.RecommendedAtLeast != tt.atLeast {
			t.Errorf("%s: %v, at least: %v; want %v, %v", name, got, c.RecommendedAtLeast, tt.want, tt.atLeast)
		}
	}
}

// The size that the requirements name is the smallest for which a small test volume passes.
func TestGivenVolumeSizeAgreesWithRequirements(t *testing.T) {
	run := checkAt(t, 1)
	run.Workload.Streams[0].Stored = 2 << 40
	run.GivenVolumeSize = int64(capacity.Require(run.Workload, run.Thresholds).Size.Required)
	if evaluate.LacksSpace(&run) {
		t.Errorf("the required %d bytes are too few", run.GivenVolumeSize)
	}
	run.GivenVolumeSize -= 1 << 30
	if !evaluate.LacksSpace(&run) {
		t.Error("1 GiB less than the required size is enough")
	}
}
