package report_test

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/report/planreport"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
)

// planRun is a plan of a volume with 500 IOPS and 125 MB/s.
func planRun(t testing.TB) *results.Plan {
	// The demand of a trial is in proportion to its load, and four times that with sync always.
	trial := func(factor float64, sync workload.SyncInterval) results.Trial {
		run := baseRun(t)
		load := factor
		run.Workload = run.Workload.At(workload.Scenario{Rate: factor})
		run.Workload.Server.SyncInterval = sync
		if sync == workload.SyncAlways {
			load *= 4
		}
		runtest.AddStep(run, "fsync", rounds(metrics.Fsync, 500*us, 800*us, 100)...)
		addCapacity(t, run, 500, 125e6, load)
		if sync != workload.SyncAlways {
			complete(run)
		}
		return results.Trial{Factor: factor, Run: *run}
	}
	return &results.Plan{
		Check: trial(1, 0).Run, Ended: started.Add(5 * time.Minute), Hostname: "nats-0",
		Trials: []results.Trial{trial(1.25, 0), trial(.8, 0)}, OtherSync: new(trial(1, workload.SyncAlways)),
	}
}

// limitedBy returns a change after which the search ended at a limit of the test machine.
func limitedBy(resource measure.Resource) func(*results.Plan) {
	return func(p *results.Plan) {
		p.Trials = p.Trials[1:]
		p.MachineLimit = resource
	}
}

func TestPlanAnswers(t *testing.T) {
	var all answers
	add := func(name string, change func(*results.Plan)) {
		plan := planRun(t)
		change(plan)
		r := planreport.Of(plan)
		checkVerdict(t, r)
		checkTerminal(t, r)
		all.add(t, name, r)
	}
	add("limited by IOPS", func(*results.Plan) {})
	add("limited by the CPUs", limitedBy(measure.ResourceCPUs))
	growth := results.Growth{PerMonth: 0.08, Months: 12}
	add("with growth", func(p *results.Plan) { p.Growth = growth })
	add("a cluster with growth, limited by the CPUs", func(p *results.Plan) {
		limitedBy(measure.ResourceCPUs)(p)
		p.Growth = growth
		for _, run := range (results.File{Plan: p}).Runs() {
			run.Workload.Servers = 3
			run.Workload = run.Workload.At(workload.Scenario{})
		}
	})
	add("limited by memory, with IOPS to spare", func(p *results.Plan) {
		limitedBy(measure.ResourceMemory)(p)
		for _, r := range p.Check.Rounds.Readings(metrics.WriteIOPS) {
			*r.Value *= 10
		}
	})
	add("the CPUs ran only a part of the workload", func(p *results.Plan) {
		limitedBy(measure.ResourceCPUs)(p)
		i := slices.IndexFunc(p.Check.Steps, func(s results.Step) bool { return s.Seconds == 40 })
		p.Check.Steps[i].Fraction = 0.9
		p.Check.Steps[i].LimitedBy = measure.ResourceCPUs
		p.Check.Workload.Server.Semaphore = 16 // so that the part does not stand for the whole
	})
	add("unfinished", func(p *results.Plan) {
		p.Trials = nil
		p.Unfinished = true
		p.Notes = []string{"it was interrupted"}
	})
	add("contradiction", func(p *results.Plan) { p.Trials[1].Factor = 2 })
	add("interrupted", func(p *results.Plan) { p.Check.Incidents = []results.Incident{{Kind: results.Interrupted}} })
	add("not durable", func(p *results.Plan) {
		p.Check.Volume.Durability = system.Durability{State: system.NotDurable, Reason: "tmpfs is in memory"}
	})
	add("the workload fails", func(p *results.Plan) {
		passed := p.Check
		p.Check = p.Trials[0].Run
		p.Trials = []results.Trial{{Factor: 0.63, Run: passed}}
	})
	add("only a trial ran the recommended load", func(p *results.Plan) {
		lower := p.Trials[1].Run
		p.Trials = []results.Trial{{Factor: 1.25, Run: p.Check}, {Factor: 2, Run: p.Trials[0].Run}}
		p.Check = lower
	})
	add("a safety margin", func(p *results.Plan) {
		passed := p.Check
		p.Check = p.Trials[1].Run
		p.Trials = []results.Trial{{Factor: 1.25, Run: passed}, {Factor: 1.6, Run: p.Trials[0].Run}}
	})
	add("a small volume stands in", func(p *results.Plan) { p.Check.GivenVolumeSize = 4 << 40 })
	compareGolden(t, "answers-plan.txt", all.String())
}

// The answer describes only the worst problem, so the others need their rows.
func TestPlanShowsEveryWarning(t *testing.T) {
	plan := planRun(t)
	setRounds(&plan.Check, "fsync", rounds(metrics.Fsync, 20*ms, 30*ms, 1000)...)
	addStartup(t, &plan.Check, 1200, 100)
	warnUnless(t, &plan.Check, "fsync.p99 < 10ms", "Elections are slow.")
	marks := marksOf(planreport.Of(plan))
	if marks["fsync p99"] != page.Warned || marks[metrics.Startup.Title()] != page.Warned {
		t.Errorf("the marks are %v", marks)
	}
}

func TestPlanChartsWhatSetItsLimit(t *testing.T) {
	c := chartsIn(planreport.Of(planRun(t)))[0]
	checkContains(t, c.Title, metrics.IOPSUtilization.Title())
	if c.X != page.ByLoad || len(c.Dots) != 3 || len(c.Levels) != 1 || c.Suitable == nil || c.Suitable.To != 1000 {
		t.Errorf("want three trials, their threshold and the recommended load: %+v", c)
	}
}
