package render

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// planRun is a plan of a volume with 500 IOPS and 125 MB/s.
func planRun(t testing.TB) *results.Plan {
	// The demand of a trial is in proportion to its load, and four times that with sync always.
	trial := func(purpose results.Purpose, factor float64, sync workload.SyncInterval) results.Trial {
		run, load := baseRun(t), factor
		run.Workload = run.Workload.Scaled(factor)
		if run.Workload.Server.SyncInterval = sync; sync == workload.SyncAlways {
			load *= 4
		}
		addCapacity(t, run, 500, 125e6, load)
		return results.Trial{Purpose: purpose, Factor: factor, Run: *run}
	}
	return &results.Plan{
		Check: trial(results.Checking, 1, 0).Run, Ended: started.Add(5 * time.Minute),
		Reserve: 25 << 30, MaxRecovery: 300, RecoverySpeed: 100e6,
		Trials: []results.Trial{
			trial(results.Bracketing, 1.2, 0), trial(results.Confirming, .8, 0),
			trial(results.OtherSync, 1, workload.SyncAlways),
		},
	}
}

func TestPlanHeadline(t *testing.T) {
	const recommended = "Recommended load: 800 msg/s with 3 streams and 34 consumers. "
	const limit = "Limit: 1,200 msg/s, which failed. Bottleneck there: "
	for _, tt := range []struct {
		want   string
		change func(*results.Plan)
	}{
		{recommended + limit + "IOPS.", func(*results.Plan) {}},
		{recommended + "Limit: at least 1,000 msg/s; this machine's CPUs allowed no higher load. " +
			"Extrapolated, the bottleneck is IOPS, at 1,100 msg/s.",
			func(p *results.Plan) { p.Trials, p.MachineLimit = p.Trials[1:], measure.ResourceCPUs }},
		{"No load is recommended, because no full-length trial confirmed one. " + limit + "IOPS.",
			func(p *results.Plan) { p.Trials = p.Trials[:1] }},
		{"No load is recommended: the volume is not durable.",
			func(p *results.Plan) { p.Check.Volume.Durability.State = system.NotDurable }},
		{recommended + limit + "workload backlog, sustained (jobs).",
			func(p *results.Plan) {
				run := groupsRun(t)
				run.Workload.Streams[0].Rate = 900
				run.Rounds[len(run.Rounds)-1].Add(
					measure.Value(measure.DemandProcessIOPS, 100), measure.Value(measure.DemandWriteThroughput, 1e6))
				p.Trials[0].Run = *run
			}},
	} {
		plan := planRun(t)
		tt.change(plan)
		r := NewPlan(plan)
		if got := r.describeCapacity(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
		if recommends := strings.HasPrefix(tt.want, "Recommended"); recommends != (r.natsConf() != "") {
			t.Errorf("%q: settings %q", tt.want, r.natsConf())
		}
	}
}

// The printed pages have every warning, not only the first.
func TestPlanListsEveryWarning(t *testing.T) {
	plan := planRun(t)
	runtest.AddStep(&plan.Check, "fsync", rounds(measure.Fsync, 20*ms, 30*ms, 1000)...)
	warnUnless(t, &plan.Check, "fsync.p50 < 5ms", "Elections are slow.")
	warnUnless(t, &plan.Check, "fsync.p99 < 10ms", "Elections are slow.")
	checkContains(t, output(t, NewPlan(plan), "text"),
		"(threshold < 5 ms): warned", "(threshold < 10 ms): warned", "Recommended load: 800 msg/s")
}

func TestCheckShowsHeadroom(t *testing.T) {
	checkContains(t, output(t, NewCheck(&planRun(t).Check), "text"),
		"1.13× headroom: the workload uses 88.6% of the volume's IOPS", "443 IOPS,", "delivers 500 IOPS")
}
