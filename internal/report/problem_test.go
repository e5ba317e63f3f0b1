package report_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/results/volumetype"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// addCheck adds the answer of a check, after asserting that its marks and its effects agree with it.
func (a *answers) addCheck(t *testing.T, name string, run *results.Run) {
	t.Helper()
	r := checkreport.Of(run.Whole())
	checkVerdict(t, r)
	a.add(t, name, r)
}

// The cause of a problem decides its fix.
func TestAnswersByCause(t *testing.T) {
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
			l.Name = "nvme1n1"
			run.Host.Limits = &system.Limits{IO: []system.IOLimit{l}}
			slowFsync(measure.SystemStats{
				Device: &measure.Device{
					Name: l.Name, Busy: .12, Writes: 50, WrittenBytes: 1 << 20, WriteSeconds: .02,
				},
				Pressure: &measure.Pressure{IO: .5},
			})(run)
		}
	}
	quota := func(run *results.Run) {
		run.Host.CPUs = 2
		run.Host.Limits = &system.Limits{CPUs: .5}
	}
	always := func(run *results.Run) { run.Workload.Server.SyncInterval = workload.SyncAlways }
	noGroupCommit := func(run *results.Run) { run.Workload.Server.FsyncPerMessage = true }
	r1 := func(run *results.Run) { run.Workload.Streams[0].Replicas = 1 }
	thin := func(run *results.Run) { run.Volume.ThinPool = &system.ThinPoolInfo{} }
	cluster := func(run *results.Run) { run.Cluster = &results.RunningCluster{} }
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
	rejected.Measurements[0].Latency.Failed = 5
	rejected.Warnings = []string{"first error: publish: denied"}
	memory := measure.Value(metrics.CatchupMemory, 100).Of("a")
	memory.Parts = []measure.MemoryPart{
		{Name: "cache", Description: "Blocks", Bytes: 80, Fix: "reduce cache"},
		{Name: "index", Bytes: 15, Fix: "reduce index"}, {Name: "timers", Bytes: 5, Fix: "reduce timers"},
	}

	var all answers
	add := func(name string, changes ...change) {
		run := baseRun(t)
		for _, change := range changes {
			change(run)
		}
		all.addCheck(t, name, run)
	}
	add("device", slowFsync(slowDevice()))
	add("semaphore", slowFsync(measure.SystemStats{Semaphore: &measure.SemaphoreWaits{Size: 4, Seconds: 9}}))
	add("memory pressure", slowFsync(measure.SystemStats{Pressure: &measure.Pressure{Memory: .5}}))
	add("too few samples", measured("fsync.p99 < 10ms", round(metrics.Fsync, 0, ms, ms, 60)))
	add("CPU quota", quota, slowFsync(measure.SystemStats{CPU: &measure.CPU{Busy: .5, Own: .25, Throttled: .7}}))
	add("CPU steal", quota, slowFsync(measure.SystemStats{CPU: &measure.CPU{Steal: .5, Throttled: .01}}))
	add("throughput limit", ioLimit(system.IOLimit{WriteBytes: 1 << 20}))
	add("IOPS limit", ioLimit(system.IOLimit{Writes: 50}))
	add("hang under a limit", ioLimit(system.IOLimit{Writes: 50}), incident(results.Stalled, "timed out"))
	add("too few IOPS", shortfall("write_iops > 400/s", metrics.WriteIOPS))
	add("hang with too few IOPS", shortfall("write_iops > 400/s", metrics.WriteIOPS), incident(results.Stalled, "timed out"))
	add("backlog", backlog)
	add("backlog with sync always", always, r1, backlog)
	add("publish rate", always, publishRate)
	add("no group commit", always, noGroupCommit, publishRate)
	add("no group commit for R1", always, noGroupCommit, r1, publishRate)
	add("stalls", measured("fsync.max < 2s", stalls))
	add("largest part of the memory", measured("catchup_memory < 50B", runtest.Round(memory)))
	add("not durable", tmpfs)
	add("failed publishes", cluster, measured("publish_ack.max < 2s", rejected))
	add("unknown incident", incident("new", "the detail"))
	add("hang on a thin volume", thin, incident(results.Stalled, "the detail"))
	add("full thin volume", thin, incident(results.Full, "the detail"))
	compareGolden(t, "answers-causes.txt", all.String())
}

// shortRun returns a check of 4 streams with 31 MB/s. Its device was 98% busy in the saturation tests, and 41% under
// the workload.
func shortRun(t *testing.T, iops, throughput float64) *results.Run {
	t.Helper()
	run := runtest.Empty(t)
	run.Volume.Device.Name = "vda"
	run.Workload.Streams[0].Size = 30 << 10
	run.Workload.Streams[0].Consumers[0].Count = 4
	for _, threshold := range profiles.ForVolume(run.Workload) {
		if threshold.Metric.Is(metrics.Derived) {
			run.Thresholds = append(run.Thresholds, threshold)
		}
	}
	runtest.AddScalar(run, metrics.WriteIOPS, iops)
	runtest.AddScalar(run, metrics.WriteThroughput, throughput)
	runtest.AddScalar(run, metrics.ReadThroughput, throughput)
	runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 150, Written: 31e6, Read: 31e6})
	for i, round := range run.Rounds {
		device := &measure.Device{Name: "vda", Busy: 0.98, WriteSeconds: 0.09}
		if round.Step == "workload" {
			device = &measure.Device{Name: "vda", Busy: 0.41}
		}
		run.Rounds[i].System.Device = device
	}
	return run
}

// burstingRun passes, but on a new cloud volume of an unknown type, which may have run on burst credits.
func burstingRun(t *testing.T) *results.Run {
	run := runtest.Empty(t)
	runtest.AddScalar(run, metrics.WriteIOPS, 3000)
	runtest.AddScalar(run, metrics.WriteThroughput, 125e6)
	complete(run)
	run.Host.InstanceType = "m6i.32xlarge" // it has no burst credits
	run.Volume.Device.Model = "Amazon Elastic Block Store"
	run.Volume.SizeBytes = 10 << 30
	run.Volume.AvailableBytes = run.Volume.SizeBytes
	run.VolumeType = &results.VolumeType{}
	return run
}

func TestAnswersByCheck(t *testing.T) {
	var all answers
	add := func(name string, run *results.Run, change func(*results.Run)) {
		change(run)
		all.addCheck(t, name, run)
	}
	longQueue := func(run *results.Run) {
		run.Volume.Device = system.Device{Name: "vda", QueueDepth: 128, MaxRequest: 1280 << 10}
	}
	all.addCheck(t, "throughput", shortRun(t, 3000, 70e6))
	all.addCheck(t, "IOPS limit the throughput", shortRun(t, 280, 70e6))
	all.addCheck(t, "IOPS", shortRun(t, 150, 500e6))
	add("long queue", shortRun(t, 3000, 125e6), longQueue)
	add("long queue, and too slow without it", shortRun(t, 3000, 70e6), longQueue)
	add("long queue, and overloaded", shortRun(t, 3000, 55e6), longQueue)
	all.addCheck(t, "undecided", complete(undecidedRun(t)))
	all.addCheck(t, "may be burstable", burstingRun(t))
	add("is burstable", burstingRun(t), func(run *results.Run) { run.SetVolumeType("gp2", 0) })
	add("slow start", complete(passRun(t)), func(run *results.Run) { addStartup(t, run, 1200, 100) })
	add("slow start, limited by the CPUs", complete(passRun(t)), func(run *results.Run) { addStartup(t, run, 1200, 1100) })
	add("slow gets", complete(passRun(t)), func(run *results.Run) {
		round := runtest.Round(latency(metrics.Get, 0, 900*ms, 2000*ms, 200))
		round.System = slowDevice()
		runtest.AddStep(run, "gets", round)
		warnUnless(t, run, "get.max < 1s", "")
	})
	add("too little space", complete(passRun(t)), func(run *results.Run) { run.Workload.Streams[0].Stored = 1 << 50 })
	add("max_bytes reserves too much", complete(workloadRun(t)), func(run *results.Run) {
		run.Workload.Streams[0].Stored = 1 << 30
		run.Workload.Streams[0].Config.MaxBytes = 3 << 40
	})
	add("max_file_store", complete(workloadRun(t)), func(run *results.Run) {
		run.Workload.Server.MaxFileStore = 1 << 30
		run.Workload.Streams[0].Config.MaxAge = units.Duration(time.Hour)
	})
	add("max_file of an account", complete(workloadRun(t)), func(run *results.Run) {
		run.Workload.Accounts = []workload.Account{{Name: "APP", MaxFile: 8 << 30}}
		run.Workload.Streams[0].Config.MaxAge = units.Duration(time.Hour)
	})
	add("failed operations", scaledRun(t, 1), func(run *results.Run) {
		run.Rounds.Readings(metrics.Fsync)[0].Latency.Failed = 100
	})
	add("a threshold of the user", corpusRun(t, "healthy"), func(run *results.Run) {
		threshold := runtest.Threshold(t, "fsync.p50 < 100us", profiles.LevelFail)
		threshold.Why = "" // as with --threshold
		if err := run.Override(threshold); err != nil {
			t.Fatal(err)
		}
	})
	add("not Linux", workloadRun(t), func(run *results.Run) { run.Host.OS = "darwin" })
	compareGolden(t, "answers-checks.txt", all.String())
}

// Each incident marks a row and has a cause and a fix, on a volume and on a running cluster.
func TestEveryIncidentIsDescribed(t *testing.T) {
	for _, kind := range []results.IncidentKind{
		results.Stalled, results.VolumeError, results.Corruption, results.ToolError, results.OutOfMemory, results.Full,
		results.LiveImpact, results.Unresponsive, results.Rejected, results.StoreFull, results.Aborted, results.SlowOperation,
	} {
		for _, run := range []*results.Run{complete(passRun(t)), runningClusterRun(t)} {
			run.Incidents = []results.Incident{{Kind: kind, Detail: "the detail"}}
			r := checkreport.Of(run.Whole())
			checkVerdict(t, r)
			title := evaluate.CheckOf(string(kind)).Title
			c := checkNamed(t, r, title)
			checkContains(t, c.Message, "the detail")
			if marksOf(r)[title] != c.Outcome || valueOf(c.Details, "Fix") == "" {
				t.Errorf("%s has the mark %q and the details %v", kind, marksOf(r)[title], c.Details)
			}
		}
	}
}

func TestBurstableVolumeNamesEachType(t *testing.T) {
	r := checkreport.Of(burstingRun(t).Whole())
	types := r.Summary.(checkreport.SummaryJSON).Volume.PossibleTypes
	if r.Status != "inconclusive" || len(types) < 2 {
		t.Fatalf("the verdict is %s, with the types %v", r.Status, types)
	}
	for _, possible := range types {
		checkContains(t, valueOf(r.Answer, "Cause"), possible.Name, prose.StatusLabel(possible.Status))
		checkContains(t, valueOf(r.Answer, "Fix"), possible.Name)
	}
	checkContains(t, outputWith(t, r, "text", quiet), "report of its saved run")
}

func TestProductOfTheFixHasItsFigures(t *testing.T) {
	run := runtest.ReadFile(t, samplePath("slow")).Check
	if fix := valueOf(checkreport.Of(run).Answer, "Fix"); strings.Contains(fix, "such as") {
		t.Errorf("the run is on no cloud, but its Fix names a product: %s", fix)
	}
	run.Volumes[0].Host.Platform = system.EC2
	fix, _ := capacity.FixesFor(run.Volumes[0], evaluate.OfCheck(run).Verdict)
	checkContains(t, valueOf(checkreport.Of(run).Answer, "Fix"), prose.FormatCount(fix.Volume.IOPS)+" IOPS", prose.VolumeName(*fix.Product))
	if v, required := fix.Product, fix.Volume; v.IOPS < required.IOPS || v.Throughput < required.Throughput {
		t.Errorf("%s has %v IOPS and %v B/s, want %s", v.Title, v.IOPS, v.Throughput, prose.DescribeRates(required))
	}
}

func parseNumber(t *testing.T, text string) float64 {
	t.Helper()
	x, err := strconv.ParseFloat(strings.ReplaceAll(text, ",", ""), 64)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func TestFixKeepsTheVendor(t *testing.T) {
	for _, name := range []string{"gp2", "pd-standard"} {
		current, err := volumetype.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		run := shortRun(t, 150, 500e6)
		run.VolumeType = &results.VolumeType{Name: name}
		vendor, _, _ := strings.Cut(current.Title, " ")
		checkContains(t, valueOf(checkreport.Of(run.Whole()).Answer, "Fix"), "such as "+vendor)
	}
}

func TestSyncFixKeepsSyncAlways(t *testing.T) {
	for interval, want := range map[workload.SyncInterval]bool{0: true, workload.SyncAlways: false} {
		run := shortRun(t, 3000, 125e6)
		run.Workload.Server.SyncInterval = interval
		threshold := runtest.Threshold(t, "write_full_state_sync.max < 4s", profiles.LevelFail)
		fix := checkreport.Describe(run, evaluate.Finding{Threshold: &threshold, Outcome: evaluate.Failed, Value: new(5.0)}).Fix
		if strings.Contains(fix, "sync_interval") != want {
			t.Errorf("sync_interval %v: %q", interval, fix)
		}
	}
}
