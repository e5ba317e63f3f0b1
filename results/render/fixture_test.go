package render

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// started is the start of every fixture. Reports must not read the clock.
var started = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// fixtures together cover everything that a report can show.
var fixtures = []struct {
	name string
	want results.Status
	make func(t testing.TB) *results.Run
}{
	{"pass", results.Pass, passRun},
	{"fail", results.Fail, failRun},
	{"hung", results.Fail, hungRun},
	{"warn", results.Warn, warnRun},
	{"inconclusive", results.Inconclusive, inconclusiveRun},
	{"partial", results.Incomplete, partialRun},
	{"cluster", results.Pass, clusterRun},
	{"running-cluster", results.Pass, func(t testing.TB) *results.Run { return runtest.Read(t, "../../docs/samples/cluster.json.zst") }},
	{"workload", results.Pass, workloadRun},
	{"bench", results.Pass, matrixRun},
	{"bench-interrupted", results.Inconclusive, interruptedBenchRun},
	{"plan", results.Pass, planRun},
	{"soak", results.Warn, soakRun},
	{"empty", results.Inconclusive, func(testing.TB) *results.Run { return &results.Run{} }},
	{"malformed", results.Inconclusive, malformedRun},
}

// passRun is a run on a fast volume.
func passRun(t testing.TB) *results.Run {
	run := &results.Run{
		Schema: results.Schema, Rules: results.Rules,
		Tool: results.Tool{Name: "storebench", Version: "1.2.3", NATSServer: "2.15.2", Go: "go1.26.0"},
		ID:   "20260301T120000Z-cafe", Started: started, Ended: started.Add(12300 * time.Millisecond),
		Labels: map[string]string{"class": "gp3", "zone": "b"},
		Host:   results.Host{OS: "linux", Arch: "amd64", Kernel: "6.12.0", CPUs: 8, Memory: 32 << 30},
		Volume: system.Volume{
			Path: "/data/jetstream", MountPoint: "/data", FileSystem: "ext4", MountOptions: []string{"rw", "relatime"},
			SizeBytes: 500 << 30, FreeBytes: 480 << 30, AvailableBytes: 460 << 30, BlockSizeBytes: 4096,
			Device:     system.Device{Name: "nvme1n1", Disk: "nvme1n1", Source: "/dev/nvme1n1", WriteCache: "write back"},
			Durability: system.Durability{State: system.DurabilityAssumed, Reason: "no known risk"},
		},
		Profile: profiles.Profile{
			Name: "small", Version: 3, MaxDuration: profiles.Duration(15 * time.Second), Rounds: 3,
			Workload: profiles.Workload{Rate: 1000, MessageSize: 1 << 10, Streams: 4, Consumers: 43, Sync: "default", Cipher: "none", Compression: "none"},
		},
		MaxDuration: 15,
		Semaphore:   results.Semaphore{Evaluated: []int{4096}, Source: "the default of nats-server 2.15.2"},
	}
	addStep(run, results.Step{Name: "fsync", Probe: "fsync", Topic: "device", Load: "writes of 2,300 B, 1 writer", Parameters: map[string]string{"size": "2300B", "concurrency": "1"}},
		latency("fdatasync", 500*time.Microsecond, 800*time.Microsecond, 1000), scalar("throughput", measure.BytesPerSecond, 210<<20, 190<<20, 205<<20))
	addStep(run, failoverStep("failover", "4096"), latency("election", 300*time.Millisecond, 350*time.Millisecond, 2000), scalar("crash_recovery", measure.Seconds, 41, 38, 40.2))
	run.Profile.Thresholds = []profiles.Threshold{
		newThreshold(t, "election.max < 4s", profiles.LevelFail, "An election that takes over 4 s times out and restarts."),
		newThreshold(t, "fsync.max < 2s", profiles.LevelFail, "A stalled fsync blocks every writer waiting for the lock."),
		newThreshold(t, "fsync.rate > 500/s", profiles.LevelFail, "The workload requires this rate."),
		newThreshold(t, "fsync.p99 < 10ms", profiles.LevelWarn, "A rule of thumb for any Raft log."),
	}
	return run
}

// workloadRun also ran the workload, saturated the volume, and ran a cluster.
func workloadRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Steps[0].Measurements = run.Steps[0].Measurements[:1]
	addCapacity(t, run, 3000, 125e6)
	workload := run.Steps[len(run.Steps)-1]
	run.Steps = run.Steps[:len(run.Steps)-1]
	store, backlog := latency("store", time.Millisecond, 9*time.Millisecond, 2000), scalar("backlog", measure.Seconds, .002)
	store.Rounds, workload.Metrics = store.Rounds[:1], nil
	measured := append(workload.Measurements, backlog)
	for _, m := range measured {
		x := *m.Rounds[0].Value
		m.Rounds[0].Series = &measure.Series{Interval: .5, Values: []float64{x / 2, x}}
	}
	addStep(run, workload, append(measured, store)...)
	addStep(run, results.Step{Name: "cluster", Probe: "cluster", Parameters: map[string]string{}}, scalar("lag", measure.Count, 12))
	run.Profile.Thresholds = append(run.Profile.Thresholds, newThreshold(t, "backlog < 250ms", profiles.LevelFail, "Queues grow."))
	return run
}

// failRun has fsyncs of 30 ms and a small I/O semaphore.
func failRun(t testing.TB) *results.Run {
	run := passRun(t)
	device := &measure.Device{Name: "nvme1n1", Busy: .98, Writes: 4000, Flushes: 900, FlushSeconds: .03, WriteSeconds: .002}
	fsyncs, elections := run.Steps[0].Measurements[0].Rounds, run.Steps[1].Measurements
	for i := range fsyncs {
		r := &fsyncs[i]
		*r = round(i, 30*time.Millisecond, 45*time.Millisecond, 400)
		r.Context = measure.Context{Device: device, Pressure: &measure.Pressure{IO: .55, IOFull: .5}, CPU: &measure.CPU{Busy: .1}}
	}
	aborted := round(0, 2*time.Second, 3900*time.Millisecond, 700)
	aborted.Distribution.Censor(4, 4, 1300)
	aborted.Elapsed = 4
	aborted.Context = measure.Context{Device: device, Pressure: &measure.Pressure{}, Semaphore: &measure.SemaphoreWaits{Size: 6, Waiters: 1294, Waits: 694, Seconds: 1380, Max: 3.87}}
	elections[0].Rounds = []measure.Round{aborted}
	run.Steps = run.Steps[:1]
	addStep(run, failoverStep("failover", "6"), elections[0])
	run.Steps[1].Rounds = 1
	return run
}

// hungRun is a volume that hangs and does not persist data.
func hungRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Steps[1].Measurements = nil
	run.Volume.Durability = system.Durability{State: system.NotDurable, Reason: "the mount option nobarrier disables cache flushes"}
	run.Incidents = []results.Incident{{
		Kind: results.Stalled, Step: "failover", Round: 1, At: started.Add(9 * time.Second),
		Detail: "process 4711 timed out; it is blocked in the kernel and could not be killed",
	}}
	return run
}

// warnRun exceeds only a warning threshold.
func warnRun(t testing.TB) *results.Run {
	run := passRun(t)
	fsyncs := run.Steps[0].Measurements[0].Rounds
	for i := range fsyncs {
		fsyncs[i] = round(i, 1*time.Millisecond, 25*time.Millisecond, 1000)
	}
	return run
}

// inconclusiveRun has too few samples, CPU contention and an interruption.
func inconclusiveRun(t testing.TB) *results.Run {
	run := passRun(t)
	fsyncs, elections := &run.Steps[0].Measurements[0], &run.Steps[1].Measurements[0]
	fsyncs.Rounds = []measure.Round{round(0, 500*time.Microsecond, 800*time.Microsecond, 60)}
	fsyncs.Rounds[0].Elapsed = .1
	fsyncs.Warnings = []string{"the first round was cold"}
	elections.Kind = measure.Batch
	for i := range elections.Rounds {
		r := &elections.Rounds[i]
		*r = round(i, 3*time.Second, 5*time.Second, 2000)
		r.Context.CPU, r.Context.Device = &measure.CPU{Busy: .99, Steal: .4}, nil
	}
	for _, step := range []string{"fsync", "failover"} {
		run.Incidents = append(run.Incidents, results.Incident{Kind: results.OutOfTime, Step: step, Round: 2, At: started.Add(12 * time.Second), Detail: "1 of 3 rounds completed within the time limit of 15s"})
	}
	run.Incidents = append(run.Incidents, results.Incident{Kind: results.Interrupted, Step: "fsync", Round: 2, At: started.Add(12 * time.Second), Detail: "interrupted by the user"})
	run.Interrupted = true
	return run
}

// soakRun lasts 30 minutes on a volume whose burst credits run out after 20.
func soakRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Ended, run.MaxDuration = started.Add(30*time.Minute), 1800
	run.Profile.Soak = true
	run.Profile.Thresholds = run.Profile.Thresholds[1:2]
	run.Steps, run.Steps[0].Measurements = run.Steps[:1], run.Steps[0].Measurements[:1]
	rounds := &run.Steps[0].Measurements[0].Rounds
	*rounds = nil
	for minute := range 30 {
		r := round(0, 500*time.Microsecond, 800*time.Microsecond, 60)
		if minute >= 20 {
			r = round(0, 12*time.Millisecond, 700*time.Millisecond, 60)
		}
		r.Start = started.Add(time.Duration(minute) * time.Minute)
		*rounds = append(*rounds, r)
		run.Traffic = append(run.Traffic, results.Traffic{At: float64(60*minute + 1), Operations: uint64(1500 * minute), Bytes: uint64(minute) * 50e6})
	}
	return run
}

// partialRun skipped a step.
func partialRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Profile.Steps = []profiles.Step{{Name: "fsync", Probe: "fsync"}, {Name: "failover", Probe: "failover"}}
	run.Skipped, run.SkippedMetrics = []string{"failover"}, []string{measure.Election}
	run.Steps = run.Steps[:1]
	return run
}

// clusterRun has a test cluster, and a step with the I/O semaphore of an older server.
func clusterRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Raft = &results.Raft{Server: "2.12.4", Seconds: 21.37, Peers: &system.Volume{
		Path: "/dev/shm", MountPoint: "/dev/shm", FileSystem: "tmpfs", SizeBytes: 16 << 30, FreeBytes: 16 << 30, AvailableBytes: 16 << 30, BlockSizeBytes: 4096,
		Durability: system.Durability{State: system.NotDurable, Reason: "tmpfs stores data in memory only"},
	}}
	older := failoverStep("failover-older", "8")
	older.Informative, older.Note = true, "nats-server 2.12.12: 4 to 16, depending on the CPU count"
	addStep(run, older, latency("election", 3*time.Second, 6*time.Second, 2000))
	return run
}

// matrixRun is a benchmark whose throughput scales up to the semaphore size. One cell timed out.
func matrixRun(t testing.TB) *results.Run {
	return benchRun(t, []results.Axis{
		{Parameter: "groups", Values: []string{"8", "64", "512"}}, {Parameter: "io-semaphore", Values: []string{"4", "16", "64", "4096"}},
	}, func(at map[string]string) []measure.Round {
		groups, semaphore := atoi(t, at["groups"]), atoi(t, at["io-semaphore"])
		elapsed := time.Duration(1+groups/min(groups, semaphore)) * 25 * time.Millisecond
		if groups == 512 && semaphore == 4 {
			aborted := round(0, time.Second, 4*time.Second, 300)
			aborted.Elapsed, aborted.Context.Semaphore = 4, &measure.SemaphoreWaits{Size: 4, Waits: 296, Waiters: 208, Seconds: 500}
			aborted.Distribution.Censor(4, 4, 212)
			return []measure.Round{aborted}
		}
		var rounds []measure.Round
		for i := range 3 {
			r := round(i, elapsed/2, elapsed, groups)
			r.Elapsed = elapsed.Seconds() * []float64{1, 1.01, .99}[i] * (1 + float64(groups%7+semaphore%5+i%2)/500)
			r.Context.Semaphore = &measure.SemaphoreWaits{Size: semaphore, Waits: uint64(max(0, groups-semaphore)), Seconds: float64(max(0, groups-semaphore)) * elapsed.Seconds() / 3}
			rounds = append(rounds, r)
		}
		return rounds
	})
}

// interruptedBenchRun has one noisy cell, one with rounds that are too short, and one without data.
func interruptedBenchRun(t testing.TB) *results.Run {
	run := benchRun(t, []results.Axis{{Parameter: "io-semaphore", Values: []string{"4", "16", "64"}}}, func(at map[string]string) []measure.Round {
		if at["io-semaphore"] == "64" {
			return nil
		}
		var rounds []measure.Round
		for i := range 3 {
			r := round(i, 20*time.Millisecond, 80*time.Millisecond, 40)
			r.Elapsed *= 1 + float64(i*atoi(t, at["io-semaphore"]))/40
			rounds = append(rounds, r)
		}
		return rounds
	})
	run.Notes = []string{"a note"}
	run.Steps[1].Loop = measure.ClosedLoop
	run.Steps[1].Duration = 50 * time.Millisecond // too short
	for _, step := range run.Steps[:2] {
		step.Measurements[0].Warnings = []string{"a warning in every cell"}
		run.Incidents = append(run.Incidents, results.Incident{Kind: results.OutOfTime, Step: step.Title(), Round: 4, At: started.Add(12 * time.Second), Detail: "3 of 5 rounds completed within the time limit of 15s"})
	}
	run.Interrupted = true
	return run
}

func atoi(t testing.TB, text string) int {
	n, err := strconv.Atoi(text)
	if err != nil && t != nil {
		t.Fatal(err)
	}
	return n
}

// benchRun returns a benchmark of election storms with a cell for each combination of the axes' values.
func benchRun(t testing.TB, axes []results.Axis, rounds func(at map[string]string) []measure.Round) *results.Run {
	run := passRun(t)
	run.Steps, run.Profile.Thresholds, run.Semaphore = nil, nil, results.Semaphore{}
	run.Bench = &results.Bench{Operations: []results.BenchOp{{Probe: "failover", Axes: axes, Metric: "election"}}}
	set := map[string]string{}
	for _, axis := range axes {
		set[axis.Parameter] = strings.Join(axis.Values, ",")
	}
	for _, at := range (profiles.Step{Set: set}).Variants() {
		step := results.Step{Name: "failover", Probe: "failover", Labels: at, Parameters: maps.Clone(at)}
		step.Parameters["mode"], step.Parameters["storm-timeout"] = "storm", "4s"
		for _, axis := range axes {
			step.Variant = strings.TrimSpace(step.Variant + " " + axis.Parameter + "=" + at[axis.Parameter])
		}
		if measured := rounds(at); measured != nil {
			addStep(run, step, measure.Measurement{Metric: "election", Unit: measure.Seconds, Rounds: measured})
		} else {
			addStep(run, step)
		}
	}
	return run
}

// malformedRun has what an untrusted result file may contain: empty rounds, operations without a latency,
// extreme values and control characters.
func malformedRun(t testing.TB) *results.Run {
	run := passRun(t)
	lost := measure.Round{Start: started, Elapsed: 1, Distribution: &measure.Distribution{Failed: 7, Missed: 8}}
	run.Volume.Path = "/data/\x1b[31mred\nand a second line"
	run.Volume.Notes = []string{"cannot inspect the backing devices"}
	addStep(run, results.Step{Name: "odd", Variant: "size=8KiB", Probe: "odd", Parameters: map[string]string{"size": "8KiB"}},
		measure.Measurement{Metric: "lost", Unit: measure.Seconds, Rounds: []measure.Round{lost, {}}},
		measure.Measurement{Metric: "nothing", Unit: measure.Count, Rounds: nil},
		measure.Measurement{Metric: "lag", Unit: measure.Count, Rounds: []measure.Round{{Value: new(3.)}, {Value: new(1200.)}, {Value: new(2.)}}},
		scalar("huge", measure.Bytes, 1e300, 1e-300, 0))
	run.Profile.Thresholds = append(run.Profile.Thresholds,
		newThreshold(t, "odd_lost.rate > 1/s", profiles.LevelWarn, "No impact."),
		newThreshold(t, "odd_huge < 1KiB", profiles.LevelWarn, "No impact."),
		newThreshold(t, "odd_missing.p99.9 < 1s", profiles.LevelFail, "No impact."))
	return run
}

func failoverStep(name, semaphore string) results.Step {
	return results.Step{
		Name: name, Probe: "failover", Labels: map[string]string{"io-semaphore": semaphore}, Semaphore: atoi(nil, semaphore),
		Topic: "elections", Load: "2,000 Raft groups as voters, I/O semaphore " + measure.FormatParameter(semaphore),
		Parameters: map[string]string{"groups": "2000", "io-semaphore": semaphore},
	}
}

// declarations has the ID and title of the fixtures' metrics by probe_metric, which is the ID of any other.
var declarations = map[string]measure.Metric{
	"fsync_fdatasync":         {ID: measure.Fsync, Title: "fsync"},
	"fsync_throughput":        {ID: measure.WriteThroughput, Title: "write throughput"},
	"write_iops_iops":         {ID: measure.WriteIOPS, Title: "write IOPS"},
	"workload_store":          {ID: measure.BlockWrite, Title: "block write"},
	"workload_backlog":        {ID: measure.WorkloadBacklog, Title: "workload backlog"},
	"failover_election":       {ID: measure.Election, Title: "election under load, 2,000 Raft groups"},
	"failover_crash_recovery": {ID: measure.CrashRecovery, Title: "crash recovery, extrapolated"},
	"recovery_throughput":     {ID: measure.CrashRecoverySpeed},
	"cluster_lag":             {ID: "replica_lag", Title: "replica lag in entries"},
}

// addStep adds a step with its measurements, which it declares as a probe would.
func addStep(run *results.Run, s results.Step, measured ...measure.Measurement) {
	for i, m := range measured {
		name := strings.ReplaceAll(s.Probe, "-", "_") + "_" + m.Metric
		declared := cmp.Or(declarations[name], measure.Metric{ID: name})
		declared.Unit, declared.Scalar = m.Unit, measure.IsScalar(m.Rounds)
		measured[i].ID, measured[i].Title = declared.ID, declared.Title
		s.Metrics = append(s.Metrics, declared)
	}
	s.Rounds, s.Duration, s.Measurements = 3, time.Second, measured
	run.Steps = append(run.Steps, s)
}

// latency returns three rounds of n operations with latencies between from and to.
func latency(metric string, from, to time.Duration, n int) measure.Measurement {
	m := measure.Measurement{Metric: metric, Unit: measure.Seconds}
	for i := range 3 {
		m.Rounds = append(m.Rounds, round(i, from, to, n))
	}
	return m
}

// round returns round i of a step, which spreads n operations over a second. 90% have the latency from, and the rest up to the
// latency to.
func round(i int, from, to time.Duration, n int) measure.Round {
	recorder := measure.NewRecorder(1, time.Second)
	for k := range n {
		elapsed := from
		if k%10 == i {
			elapsed += (to - from) * time.Duration(1+4*k/n) / 4
		}
		recorder.Shard(0).Record(time.Duration(k+1)*time.Second/time.Duration(n), elapsed)
	}
	return measure.Round{
		Start: started.Add(time.Duration(i) * 4 * time.Second), Elapsed: 1, Distribution: recorder.Distribution(),
		Context: measure.Context{Pressure: &measure.Pressure{}},
	}
}

// scalar returns a measurement with one round per value.
func scalar(metric string, unit measure.Unit, values ...float64) measure.Measurement {
	m := measure.Measurement{Metric: metric, Unit: unit}
	for i, x := range values {
		m.Rounds = append(m.Rounds, measure.Round{Start: started.Add(time.Duration(i) * 4 * time.Second), Elapsed: 1, Value: &x})
	}
	return m
}

func newThreshold(t testing.TB, text string, level profiles.Level, why string) profiles.Threshold {
	t.Helper()
	l, err := profiles.ParseThreshold(text)
	if err != nil {
		t.Fatal(err)
	}
	l.Level, l.Rationale = level, why
	return l
}
