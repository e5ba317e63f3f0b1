package render

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// TestDescribe checks the sentences about the most severe problem of a run.
func TestDescribe(t *testing.T) {
	type change = func(*results.Run)
	measured := func(threshold string, all ...measure.Round) change {
		return func(run *results.Run) {
			runtest.AddStep(run, "step", all...)
			failUnless(t, run, threshold, "Why.")
		}
	}
	slowFsync := func(stats measure.SystemStats) change {
		return measured("fsync.p99 < 10ms", withSystem(stats, rounds(metrics.Fsync, 100*ms, 100*ms, 100))...)
	}
	shortfall := func(threshold string, m metrics.Metric) change {
		return measured(threshold, runtest.Values(m, 100)...)
	}
	incident := func(kind results.IncidentKind, detail string) change {
		return func(run *results.Run) {
			run.Incidents = []results.Incident{{Kind: kind, At: started.Add(time.Second), Detail: detail}}
		}
	}
	ioLimit := func(l system.IOLimit) change {
		return func(run *results.Run) {
			l.Name, run.Host.Limits = "nvme1n1", &system.Limits{}
			run.Host.Limits.IO = []system.IOLimit{l}
			slowFsync(measure.SystemStats{
				Device: &measure.Device{
					Name: l.Name, Busy: .12, Writes: 50, WrittenBytes: 1 << 20, WriteSeconds: .02,
				},
				Pressure: &measure.Pressure{IO: .5},
			})(run)
		}
	}
	quota := func(run *results.Run) { run.Host.CPUs, run.Host.Limits = 2, &system.Limits{CPUs: .5} }
	always := func(run *results.Run) { run.Workload.Server.SyncInterval = workload.SyncAlways }
	noGroupCommit := func(run *results.Run) { run.Workload.Server.FsyncPerMessage = true }
	r1 := func(run *results.Run) { run.Workload.Streams[0].Replicas = 1 }
	thin := func(run *results.Run) { run.Volume.ThinPool = &system.ThinPoolInfo{} }
	cluster := func(run *results.Run) { run.Cluster = &results.Cluster{} }
	tmpfs := func(run *results.Run) {
		run.Volume.Durability = system.Durability{State: system.NotDurable, Reason: "tmpfs is in memory"}
	}
	backlog := shortfall("backlog < 1s", metrics.Backlog)
	publishRate := shortfall("publish_rate > 400/s", metrics.PublishRate)

	stalls := runtest.Latencies(runtest.Ops(1000, ms))
	for _, s := range []struct{ at, took float64 }{{3, 2}, {3.5, 2}, {2, .6}, {10, 1}, {.5, 4}} {
		stalls.Measurements[0].Latency.Censor(s.at, s.took, 1)
	}
	stalls.Elapsed = 20
	rejected := runtest.LatenciesOf(metrics.PublishAck, runtest.Ops(100, ms))
	rejected.Measurements[0].Latency.Failed, rejected.Warnings = 5, []string{"first error: publish: denied"}
	memory := measure.Value(metrics.CatchupMemory, 100).Of("a")
	memory.Parts = []measure.Part{
		{Name: "cache", Description: "Blocks", Bytes: 80, Fix: "reduce cache"},
		{Name: "index", Bytes: 15, Fix: "reduce index"}, {Name: "timers", Bytes: 5, Fix: "reduce timers"},
	}

	const fsyncFix = "lower fsync latency (a median of at most … IOPS), or lower the message rate"
	for _, tt := range []struct {
		name      string
		changes   []change
		want, not string // the parts of want are separated by " … "
	}{
		{"device", []change{slowFsync(slowDevice())}, "nvme1n1 was at 98% … Fix: use a volume with lower fsync latency",
			""},
		{"semaphore", []change{slowFsync(measure.SystemStats{Semaphore: &measure.SemaphoreWaits{Size: 4, Seconds: 9}})},
			"90% of the latency was spent waiting for a semaphore of 4 … max_concurrent_io", ""},
		{"memory pressure", []change{slowFsync(measure.SystemStats{Pressure: &measure.Pressure{Memory: .5}})},
			"waited for memory 50% … free memory", ""},
		{"no statistics", []change{slowFsync(measure.SystemStats{})}, "neither PSI nor … other load", ""},
		{"too few samples", []change{measured("fsync.p99 < 10ms", round(metrics.Fsync, 0, ms, ms, 60))},
			"p99 needs 100 samples, got 60 … longer --duration", ""},
		{"CPU quota",
			[]change{quota, slowFsync(measure.SystemStats{CPU: &measure.CPU{Busy: .5, Own: .25, Throttled: .7}})},
			"give this run at least 1.2 CPUs; its CPU quota is 0.5", ""},
		{"CPU steal", []change{quota, slowFsync(measure.SystemStats{CPU: &measure.CPU{Steal: .5, Throttled: .01}})},
			"steal time was 50% … idle machine", "quota"},
		{"throughput limit", []change{ioLimit(system.IOLimit{WriteBytes: 1 << 20})}, "1.05 MB/s write … io.max", ""},
		{"IOPS limit", []change{ioLimit(system.IOLimit{Writes: 50})}, "50 write IOPS … io.max", ""},
		{"hang under a limit", []change{ioLimit(system.IOLimit{Writes: 50}), incident(results.Stalled, "timed out")},
			"I/O hang … io.max", "dmesg"},

		{"throughput", []change{shortfall("write_throughput > 400B/s", metrics.WriteThroughput)}, "more throughput",
			""},
		{"IOPS", []change{shortfall("write_iops > 400/s", metrics.WriteIOPS)}, "more IOPS (the model requires 578 IOPS and 6.69 MB/s … or put fewer", ""},
		{"hang after a shortfall",
			[]change{shortfall("write_iops > 400/s", metrics.WriteIOPS), incident(results.Stalled, "")},
			"I/O hang … dmesg", "IOPS"},
		{"backlog", []change{backlog}, "at least 578 IOPS and 6.69 MB/s", "fsync latency"},
		{"backlog with sync always", []change{always, r1, backlog}, fsyncFix, "2.15"},
		{"publish rate", []change{always, publishRate}, "at least 5,570 IOPS and 34.9 MB/s, or lower the message rate", "2.15"},
		{"no group commit", []change{always, noGroupCommit, publishRate}, fsyncFix + " … 2.15 shares fsyncs", ""},
		{"no group commit for R1", []change{always, noGroupCommit, r1, publishRate}, fsyncFix, "2.15"},

		{"overlapping stalls", []change{measured("fsync.max < 2s", stalls)},
			"stalled 20% of the time: 2.5 s at 12:00:01.0 UTC, 1.0 s at 12:00:09.0 UTC, 0.5 s at 12:00:00.0 UTC", ""},
		{"largest part", []change{measured("catchup_memory < 50B", runtest.Round(memory))},
			"during catch-up (a) … cache accounts for 80% (Blocks); then index 15%, timers 5% … " +
				"reduce cache; reduce index",
			"reduce timers"},
		{"not durable", []change{tmpfs}, "not durable … tmpfs is in memory", ""},
		{"failed publish", []change{cluster, measured("publish_ack.max < 2s", rejected)},
			"first error: publish: denied", ""},

		{"detail", []change{incident(results.ToolError, "DETAIL")}, "could not be run … after 1 s: DETAIL", ""},
		{"unknown incident", []change{incident("new", "DETAIL")}, "Unknown incident … DETAIL", ""},
		{"hang on a thin volume", []change{thin, incident(results.Stalled, "DETAIL")}, "DETAIL … lvs", ""},
		{"error on a thin volume", []change{thin, incident(results.VolumeError, "DETAIL")}, "DETAIL … lvs", ""},
		{"full thin volume", []change{thin, incident(results.Full, "DETAIL")}, "DETAIL … lvs", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			run := baseRun(t)
			for _, change := range tt.changes {
				change(run)
			}
			d := describe(run, evaluate.Run(run).Problems()[0])
			got := d.title
			for _, line := range d.lines() {
				got += "\n" + line.Name + ": " + line.Value
			}
			checkContains(t, got, strings.Split(tt.want, " … ")...)
			if tt.not != "" && strings.Contains(got, tt.not) {
				t.Errorf("%q is in:\n%s", tt.not, got)
			}
		})
	}
}

// Every finding has a title and a reason, every cause its evidence, and only a problem a fix.
func TestEveryFindingIsDescribed(t *testing.T) {
	var runs []*results.Run
	for _, fixture := range fixtures {
		if run := fixture.make(t).Check; run != nil {
			runs = append(runs, run)
		}
	}
	for _, kind := range []results.IncidentKind{
		results.OutOfMemory,
		results.Stalled, results.VolumeError, results.Corruption, results.ToolError, results.Full, results.LiveImpact, results.Unresponsive,
		results.Rejected, results.StoreFull, results.Interrupted, results.Aborted, results.SlowOperation,
	} {
		for _, run := range []*results.Run{baseRun(t), runningClusterRun(t)} {
			run.Incidents = []results.Incident{{Kind: kind, Detail: "detail"}}
			runs = append(runs, run)
		}
	}
	for _, run := range runs {
		for _, f := range evaluate.Run(run).Findings {
			d := describe(run, f)
			named := d.title != "" && d.title != "Unknown incident" && d.reasons[0] != ""
			needsFix := f.IsProblem() && !f.IsIncident(results.Interrupted)
			hasFix := (d.fix != "") == needsFix
			if !named || !hasFix || d.cause != "" && len(d.evidence) == 0 {
				t.Errorf("%s, %s: %q: %v", f.ID(), f.Outcome, d.title, d.lines())
			}
		}
	}
}

// What a round recorded about its values reaches the reader.
func TestWarningOfRoundIsQuoted(t *testing.T) {
	checkContains(t, outputWith(t, NewCheck(inconclusiveRun(t)), "text", Options{Detail: Full}),
		"fsync: the first round was cold")
}

// A slow start names the setting that would allow it, and what sets its time.
func TestSlowStartup(t *testing.T) {
	for cached, want := range map[float64][]string{
		100:  {"(disk-bound)", "failureThreshold to at least 240", "duplicate_window", "more read throughput"},
		1100: {"(CPU-bound)", "CPU speed", "1,100 s (18 min)", "a faster volume is not enough"},
	} {
		run := complete(passRun(t))
		addStartup(t, run, 1200, cached)
		checkContains(t, strings.Join(strings.Fields(outputWith(t, NewCheck(run), "text", Options{})), " "), want...)
	}
}

// With a known size the report has the time of a full scan, and without one it lists that as not tested.
func TestFullScan(t *testing.T) {
	for stored, want := range map[units.Size]string{
		0:    "lagging or replaying consumers, start-up after a crash and full scans (use --stored)",
		90e9: "a full scan of the largest stream takes 840 s (14 min)",
	} {
		run := workloadRun(t)
		run.Workload.Streams[0].Stored = stored
		if stored > 0 {
			runtest.AddScalar(run, metrics.FullScan, 840)
		}
		checkContains(t, strings.Join(strings.Fields(outputWith(t, NewCheck(run), "text", Options{Detail: Full})), " "), want)
	}
}

func TestSlowReadsGetAFixForReads(t *testing.T) {
	run := complete(passRun(t))
	round := runtest.Round(latency(metrics.Get, 0, 900*ms, 2000*ms, 200))
	round.System = slowDevice()
	runtest.AddStep(run, "gets", round)
	warnUnless(t, run, "get.max < 1s", "Gets are slow.")
	checkContains(t, output(t, NewCheck(run), "text"), "Use a volume with lower read latency or more read throughput")
}
