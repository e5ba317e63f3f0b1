package report_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

const us, ms = time.Microsecond, time.Millisecond

// started is the start of every fixture. Reports must not read the clock.
var started = runtest.Started

// fixture is a result file. A benchmark has no verdict.
type fixture struct {
	name string
	want results.Status
	make func(testing.TB) results.File
}

// fixtures together cover everything that a report can show.
var fixtures = []fixture{
	checkFixture("pass", results.Pass, completed(passRun)),
	checkFixture("fail", results.Fail, failRun),
	checkFixture("hung", results.Fail, hungRun),
	checkFixture("warn", results.Warn, completed(warnRun)),
	checkFixture("inconclusive", results.Inconclusive, inconclusiveRun),
	checkFixture("partial", results.Incomplete, completed(partialRun)),
	checkFixture("cluster", results.Pass, completed(clusterRun)),
	checkFixture("running-cluster", results.Fail, runningClusterRun),
	checkFixture("workload", results.Pass, completed(workloadRun)),
	checkFixture("groups", results.Fail, groupsRun),
	{"pool", results.Fail, func(t testing.TB) results.File { return results.File{Check: poolRun(t)} }},
	{"uneven", results.Fail, func(t testing.TB) results.File { return results.File{Check: unevenRun(t)} }},
	checkFixture("catchup", results.Fail, catchupRun),
	checkFixture("baseline", results.Fail, baselineRun),
	checkFixture("soak", results.Warn, completed(soakRun)),
	checkFixture("empty", results.Incomplete, func(testing.TB) *results.Run { return &results.Run{} }),
	checkFixture("malformed", results.Inconclusive, malformedRun),
	{"plan", results.Pass, func(t testing.TB) results.File { return results.File{Plan: planRun(t)} }},
	{name: "bench", make: func(t testing.TB) results.File { return results.File{Bench: matrixRun(t)} }},
	{name: "bench-interrupted", make: func(t testing.TB) results.File {
		return results.File{Bench: interruptedBenchRun(t)}
	}},
}

func checkFixture(name string, want results.Status, run func(testing.TB) *results.Run) fixture {
	return fixture{name, want, func(t testing.TB) results.File { return results.File{Check: run(t).Whole()} }}
}

var complete = runtest.Complete

// completed adds the evidence that exit code 0 needs to a fixture.
func completed(run func(testing.TB) *results.Run) func(testing.TB) *results.Run {
	return func(t testing.TB) *results.Run { return runtest.Complete(run(t)) }
}

// baseRun is a run without steps or thresholds.
func baseRun(t testing.TB) *results.Run {
	run := runtest.Empty(t)
	run.Profile = results.Profile{Name: "small", Version: 3, Duration: units.Duration(15 * time.Second)}
	run.Recording = results.Recording{
		ID: "20260301T120000Z-cafe", Started: started, Ended: started.Add(12300 * ms),
		Tool:   results.Tool{Name: "storebench", Version: "1.2.3", NATSServer: "2.15.2", Go: "go1.26.0"},
		Labels: map[string]string{"class": "gp3", "zone": "b"},
		Host:   system.Host{OS: "linux", Arch: "amd64", Kernel: "6.12.0", CPUs: 8, Memory: 32 << 30},
		Volume: system.Volume{
			Path: "/data/jetstream", MountPoint: "/data", FileSystem: "ext4", MountOptions: []string{"rw", "relatime"},
			SizeBytes: 500 << 30, FreeBytes: 480 << 30, AvailableBytes: 460 << 30, BlockSizeBytes: 4096,
			Device: system.Device{
				Name: "nvme1n1", Disk: "nvme1n1", Kind: "NVMe", Source: "/dev/nvme1n1", WriteCache: "write back",
			},
			Durability: system.Durability{State: system.DurabilityAssumed, Reason: "no known risk"},
		},
	}
	return run
}

// passRun is a run on a fast volume.
func passRun(t testing.TB) *results.Run {
	run := baseRun(t)
	runtest.AddStep(run, "fsync", rounds(metrics.Fsync, 500*us, 800*us, 1000)...)
	runtest.AddStep(run, "throughput", runtest.Values(metrics.WriteThroughput, 220e6, 199e6, 215e6)...)
	runtest.AddStep(run, "failover", rounds(metrics.Election, 300*ms, 350*ms, 2000)...)
	failUnless(t, run, "election.max < 4s", "An election that takes over 4 s times out and restarts.")
	failUnless(t, run, "fsync.max < 2s", "A stalled fsync blocks every writer waiting for the lock.")
	failUnless(t, run, "fsync.rate > 500/s", "The workload requires this rate.")
	warnUnless(t, run, "fsync.p99 < 10ms", "Every vote and snapshot waits for slow fsyncs.")
	run.Thresholds[3].Source = "A rule of thumb for any Raft log."
	return run
}

// workloadRun also ran the workload, saturated the volume, and ran a cluster.
func workloadRun(t testing.TB) *results.Run {
	run := passRun(t)
	removeStep(run, "throughput")
	addCapacity(t, run, 3000, 125e6, 1)
	r := &run.Rounds[len(run.Rounds)-1]
	r.Measurements[0] = measure.Value(metrics.Backlog, .002)
	for i, m := range r.Measurements {
		if m.Value != nil {
			r.Measurements[i].Series = &measure.Series{Interval: .5, Values: []float64{*m.Value / 2, *m.Value}}
		}
	}
	runtest.AddStep(run, "cluster", runtest.Values(metrics.ReplicaLag, 12)...)
	addStartup(t, run, 11.9, 2)
	failUnless(t, run, "backlog < 250ms", "Queues grow.")
	return run
}

// addCapacity adds the steps and thresholds that measure a volume's IOPS and throughput, and last the workload,
// whose demand and block write latency are in proportion to load.
func addCapacity(t testing.TB, run *results.Run, iops, throughput, load float64) {
	failUnless(t, run, "iops_share < 100%", "Publishers time out.")
	failUnless(t, run, "throughput_share < 60%", "Streams wait for cold blocks.")
	runtest.AddStep(run, "write-iops", runtest.Values(metrics.WriteIOPS, iops, 1.01*iops, .99*iops)...)
	runtest.AddScalar(run, metrics.WriteThroughput, throughput)
	runtest.AddScalar(run, metrics.ReadThroughput, throughput)
	step := runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 439 * load, Written: 2.24e6 * load, Read: 1.07e6 * load})
	step.Seconds = 40
	step.Metrics = append(step.Metrics, metrics.BlockWrite)
	run.Rounds[len(run.Rounds)-1].Add(latency(metrics.BlockWrite, 0, ms, time.Duration(load*9e6), 2000))
}

// addStartup adds a clean start-up, with a cold and a warm page cache.
func addStartup(t testing.TB, run *results.Run, cold, cached float64) {
	warnUnless(t, run, "startup < 15m", "Kubernetes kills the server.")
	runtest.AddStep(run, "startup",
		runtest.Round(measure.Value(metrics.Startup, cold), measure.Value(metrics.StartupCached, cached)))
}

// groupsRun has three stream groups, of which the work queue falls behind.
func groupsRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Workload.Streams = []workload.StreamGroup{
		{Name: "events", Count: 1, Rate: 5000, Size: 512, Replicas: 1},
		{Name: "jobs", Count: 2, Rate: 200, Size: 4 << 10, Replicas: 3,
			Consumers: []workload.ConsumerGroup{{Count: 2}}},
		{Name: "sessions", Count: 1, Rate: 100, Size: 256, Replicas: 3,
			Consumers: []workload.ConsumerGroup{{Count: 4}}},
	}
	run.Workload.Streams[1].SetKind(workload.KindWorkQueue)
	run.Workload.Streams[2].SetKind(workload.KindKV)
	r := runtest.Round(
		latency(metrics.BlockWrite, 0, 200*us, 2*ms, 5000).Of("events"), measure.Value(metrics.Backlog, 0).Of("events"),
		latency(metrics.BlockWrite, 0, 9*ms, 450*ms, 200).Of("jobs"), measure.Value(metrics.Backlog, .4).Of("jobs"),
		latency(metrics.BlockWrite, 0, ms, 4*ms, 100).Of("sessions"), measure.Value(metrics.Backlog, 0).Of("sessions"))
	r.System = slowDevice()
	runtest.AddStep(run, "workload", r)
	failUnless(t, run, "backlog < 250ms", "Queues grow until publishers time out.")
	warnUnless(t, run, "block_write.p99 < 100ms", "Acks are slow.")
	return run
}

// slowDevice returns the statistics of a busy device whose flushes take 30 ms.
func slowDevice() measure.SystemStats {
	return measure.SystemStats{
		Device: &measure.Device{
			Name: "nvme1n1", Busy: .98, Writes: 4000, WrittenBytes: 16e6, Flushes: 900, FlushSeconds: .03,
			WriteSeconds: .002,
		},
		Pressure: &measure.Pressure{IO: .55, IOFull: .5}, CPU: &measure.CPU{Busy: .1},
	}
}

// failRun has fsyncs of 30 ms and a small I/O semaphore.
func failRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Workload.Server.Semaphore = 6
	setRounds(run, "fsync", withSystem(slowDevice(), rounds(metrics.Fsync, 30*ms, 45*ms, 400))...)
	aborted := round(metrics.Election, 0, 2*time.Second, 3900*ms, 700)
	aborted.Measurements[0].Latency.Censor(4, 4, 1300)
	aborted.Elapsed = 4
	aborted.System.Device = slowDevice().Device
	aborted.System.Semaphore = &measure.SemaphoreWaits{Size: 6, Waiters: 1294, Waits: 694, Seconds: 1380, Max: 3.87}
	setRounds(run, "failover", aborted)
	return run
}

// hungRun is a volume that hangs and does not persist data.
func hungRun(t testing.TB) *results.Run {
	run := passRun(t)
	setRounds(run, "failover")
	run.Volume.Durability = system.Durability{
		State: system.NotDurable, Reason: "the mount option nobarrier disables cache flushes",
	}
	run.Incidents = []results.Incident{{
		Kind: results.Stalled, Step: "failover", Round: 1, At: started.Add(9 * time.Second),
		Detail: "process 4711 timed out; it is blocked in the kernel and could not be killed",
	}}
	return run
}

// warnRun exceeds only a warning threshold.
func warnRun(t testing.TB) *results.Run {
	run := passRun(t)
	setRounds(run, "fsync", rounds(metrics.Fsync, ms, 25*ms, 1000)...)
	return run
}

// inconclusiveRun has too few samples, and CPU contention.
func inconclusiveRun(t testing.TB) *results.Run {
	run := passRun(t)
	short := round(metrics.Fsync, 0, 500*us, 800*us, 60)
	short.Elapsed = .1
	short.Warnings = []string{"the first round was cold"}
	setRounds(run, "fsync", short)
	contended := measure.SystemStats{CPU: &measure.CPU{Busy: .99, Steal: .4}, Pressure: &measure.Pressure{}}
	setRounds(run, "failover", withSystem(contended, rounds(metrics.Election, 3*time.Second, 5*time.Second, 2000))...)
	const cut = "1 of 3 rounds completed within the time limit of 15s"
	at := started.Add(12 * time.Second)
	run.Incidents = []results.Incident{
		{Kind: results.OutOfTime, Step: "fsync", Round: 2, At: at, Detail: cut},
		{Kind: results.OutOfTime, Step: "failover", Round: 2, At: at, Detail: cut},
	}
	return run
}

// soakRun lasts 30 minutes on a volume whose burst credits run out after 20.
func soakRun(t testing.TB) *results.Run {
	run := baseRun(t)
	run.Ended = started.Add(30 * time.Minute)
	run.Profile.Soak = true
	failUnless(t, run, "fsync.max < 2s", "A stalled fsync blocks every writer waiting for the lock.")
	var all []measure.Round
	for minute := range uint64(30) {
		r := round(metrics.Fsync, 0, 500*us, 800*us, 60)
		if minute >= 20 {
			r = round(metrics.Fsync, 0, 12*ms, 700*ms, 60)
		}
		r.Start = started.Add(time.Duration(minute) * time.Minute)
		all = append(all, r)
		run.Traffic = append(run.Traffic,
			results.Traffic{At: float64(60*minute + 1), Operations: 1500 * minute, Bytes: minute * 50e6})
	}
	runtest.AddStep(run, "fsync", all...)
	return run
}

// partialRun skipped a step.
func partialRun(t testing.TB) *results.Run {
	run := passRun(t)
	setRounds(run, "failover")
	run.Steps[2].Skipped = true
	return run
}

// clusterRun has a test cluster that ran half of the workload.
func clusterRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.TestCluster = &results.TestCluster{Server: "2.12.4", Peers: &system.Volume{
		Path: "/dev/shm", MountPoint: "/dev/shm", FileSystem: "tmpfs", SizeBytes: 16 << 30, AvailableBytes: 16 << 30,
		Durability: system.Durability{State: system.NotDurable, Reason: "tmpfs stores data in memory only"},
	}}
	r := round(metrics.PublishAck, 0, 2*ms, 15*ms, 500)
	r.Add(measure.Value(metrics.LeadersLost, 0), measure.Value(metrics.ReplicaLag, 12))
	runtest.AddStep(run, "cluster", r).Load = new(run.Workload.At(workload.Scenario{Rate: .5}))
	failUnless(t, run, "publish_ack.max < 2s", "Publishers time out.")
	failUnless(t, run, "leaders_lost <= 0", "Publishes fail during an election.")
	return run
}

// runningClusterRun is the check of a running cluster in which server n2 has slow storage.
func runningClusterRun(t testing.TB) *results.Run {
	run := baseRun(t)
	run.Volume = system.Volume{Path: "nats://n1:4222"}
	run.Concurrency = 0
	run.Cluster = &results.RunningCluster{
		Name: "east", Version: "2.15.2", Servers: []string{"n1", "n2", "n3"}, Seconds: 10, Footprint: 64 << 20,
	}
	r := runtest.Round(latency(metrics.PublishAck, 0, 3*ms, 2500*ms, 1000),
		latency(metrics.Delivery, 0, 4*ms, 2600*ms, 1000),
		measure.Value(metrics.FailedPublishes, 0))
	for i, fsync := range []time.Duration{3 * ms, 900 * ms, 3 * ms} {
		name := run.Cluster.Servers[i]
		r.Add(latency(metrics.RoundTrip, 0, ms, 2*ms, 20).Of(name),
			latency(metrics.FsyncDelay, 0, fsync, fsync, 20).Of(name),
			latency(metrics.ReplicatedWrite, 0, 3*ms, 5*ms, 20).Of(name),
			measure.Value(metrics.FollowerLag, .004).Of(name))
	}
	runtest.AddStep(run, "workload", r)
	failUnless(t, run, "publish_ack.max < 2s", "Publishers time out.")
	failUnless(t, run, "failed_publishes <= 0", "Clients must retry.")
	warnUnless(t, run, "fsync_delay.p50 < 20ms", "Elections are slow.")
	return run
}

// catchupRun has a server that uses too much memory while it catches up.
func catchupRun(t testing.TB) *results.Run {
	run := passRun(t)
	runtest.AddStep(run, "catchup", memoryOfServers()...)
	failUnless(t, run, "catchup_memory < 1GiB", "The server can be killed for lack of memory.")
	return run
}

// matrixRun is a benchmark whose throughput scales up to the semaphore size. One test case timed out.
func matrixRun(t testing.TB) *results.Bench {
	return benchRun(t, []int{8, 64, 512}, []int{4, 16, 64, 4096}, func(concurrency, semaphore int) []measure.Round {
		elapsed := time.Duration(1+concurrency/min(concurrency, semaphore)) * 25 * ms
		if concurrency == 512 && semaphore == 4 {
			aborted := round(metrics.VoteWrite, 0, time.Second, 4*time.Second, 300)
			aborted.Elapsed = 4
			aborted.System.Semaphore = &measure.SemaphoreWaits{Size: 4, Waits: 296, Waiters: 208, Seconds: 500}
			aborted.Measurements[0].Latency.Censor(4, 4, 212)
			return []measure.Round{aborted}
		}
		all := rounds(metrics.VoteWrite, elapsed/2, elapsed, concurrency)
		waits := max(0, concurrency-semaphore)
		for i, noise := range []float64{1, 1.01, .99} {
			all[i].Elapsed = elapsed.Seconds() * noise * (1 + float64(concurrency%7+semaphore%5+i%2)/500)
			all[i].System.Semaphore = &measure.SemaphoreWaits{
				Size: semaphore, Waits: uint64(waits), Seconds: float64(waits) * elapsed.Seconds() / 3,
			}
			if concurrency == 8 {
				all[i].Add(measure.Value(metrics.StateSize, 2048))
			}
		}
		return all
	})
}

// interruptedBenchRun has two test cases that the time limit cut short, and one without data.
func interruptedBenchRun(t testing.TB) *results.Bench {
	b := benchRun(t, []int{1}, []int{4, 16, 64}, func(_, semaphore int) []measure.Round {
		if semaphore == 64 {
			return nil
		}
		all := rounds(metrics.VoteWrite, 20*ms, 80*ms, 40)
		for i := range all {
			all[i].Elapsed = 1 + float64(i*semaphore)/40
			all[i].Warnings = []string{"a warning in every cell"}
		}
		return all
	})
	b.Notes = []string{"a note"}
	at := started.Add(12 * time.Second)
	for _, step := range b.Steps[:2] {
		b.Incidents = append(b.Incidents, results.Incident{
			Kind: results.OutOfTime, Step: step.Name, Round: 4, At: at,
			Detail: "3 of 5 rounds completed within the time limit of 15s",
		})
	}
	b.Incidents = append(b.Incidents,
		results.Incident{Kind: results.Interrupted, At: at, Detail: "interrupted by the user"})
	return b
}

// benchRun returns a benchmark of vote writes with a test case for each concurrency and semaphore size.
func benchRun(t testing.TB, concurrencies, semaphores []int, measured func(int, int) []measure.Round) *results.Bench {
	run := baseRun(t)
	var cases []results.BenchCase
	for _, concurrency := range concurrencies {
		for _, semaphore := range semaphores {
			benchCase := results.BenchCase{
				Step: fmt.Sprint("vote ", len(cases)+1), Probe: "vote", Metric: metrics.VoteWrite,
				Settings: results.Settings{Concurrency: concurrency, Semaphore: semaphore},
			}
			step := runtest.AddStep(run, benchCase.Step, measured(concurrency, semaphore)...)
			step.Metrics = []metrics.Metric{benchCase.Metric}
			step.Rounds = 3
			cases = append(cases, benchCase)
		}
	}
	return &results.Bench{Recording: run.Recording, Workload: run.Workload, Thresholds: profiles.ForVolume(run.Workload), Cases: cases}
}

// malformedRun has what an untrusted result file may contain: empty rounds, operations without a latency,
// extreme values, an unknown metric and control characters.
func malformedRun(t testing.TB) *results.Run {
	run := passRun(t)
	run.Volume.Path = "/data/\x1b[31mred\nand a second line"
	run.Volume.Notes = []string{"cannot inspect the backing devices"}
	lost := runtest.Round(measure.Latency(metrics.DirSync, &measure.Distribution{Failed: 7, Unsent: 8}))
	empty := runtest.Round(measure.Measurement{Metric: metrics.DirSync},
		measure.Measurement{Metric: metrics.ReplicaLag})
	runtest.AddStep(run, "odd", slices.Concat([]measure.Round{lost, empty, {}},
		runtest.Values("un\x1bknown", 3, 1200, 2), runtest.Values(metrics.StateSize, 1e300, 1e-300, 0))...)
	warnUnless(t, run, "dir_sync.rate > 1/s", "No impact.")
	warnUnless(t, run, "state_size < 1KiB", "No impact.")
	failUnless(t, run, "vote_write.p99.9 < 1s", "No impact.")
	return run
}

// setRounds replaces the rounds of a step.
func setRounds(run *results.Run, step string, all ...measure.Round) {
	run.Rounds = slices.DeleteFunc(run.Rounds, func(r measure.Round) bool { return r.Step == step })
	for _, r := range all {
		r.Step = step
		run.Rounds = append(run.Rounds, r)
	}
}

func removeStep(run *results.Run, name string) {
	setRounds(run, name)
	run.Steps = slices.DeleteFunc(run.Steps, func(s results.Step) bool { return s.Name == name })
}

func withSystem(stats measure.SystemStats, all []measure.Round) []measure.Round {
	for i := range all {
		all[i].System = stats
	}
	return all
}

// rounds returns the three rounds of a step; see latency.
func rounds(m metrics.Metric, from, to time.Duration, n int) []measure.Round {
	return []measure.Round{round(m, 0, from, to, n), round(m, 1, from, to, n), round(m, 2, from, to, n)}
}

// round returns round i of a step; see latency.
func round(m metrics.Metric, i int, from, to time.Duration, n int) measure.Round {
	start := started.Add(time.Duration(i) * 4 * time.Second)
	idle := measure.SystemStats{Pressure: &measure.Pressure{}}
	return measure.NewRound(start, time.Second, idle, latency(m, i, from, to, n))
}

// latency spreads n operations over a second. 90% have the latency from, and every tenth from number i on
// has up to the latency to.
func latency(m metrics.Metric, i int, from, to time.Duration, n int) measure.Measurement {
	return measure.Latency(m, runtest.Record(func(shard *measure.Shard) {
		for k := range n {
			elapsed := from
			if k%10 == i {
				elapsed += (to - from) * time.Duration(1+4*k/n) / 4
			}
			shard.Record(time.Duration(k+1)*time.Second/time.Duration(n), elapsed)
		}
	}))
}

func failUnless(t testing.TB, run *results.Run, text, why string) {
	t.Helper()
	threshold := runtest.Threshold(t, text, profiles.LevelFail)
	threshold.Why = why
	run.Thresholds = append(run.Thresholds, threshold)
}

func warnUnless(t testing.TB, run *results.Run, text, why string) {
	t.Helper()
	failUnless(t, run, text, why)
	run.Thresholds[len(run.Thresholds)-1].Level = profiles.LevelWarn
}
