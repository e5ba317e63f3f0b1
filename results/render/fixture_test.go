package render

import (
	"maps"
	"strconv"
	"strings"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
	"storebench/results/system"
)

// started is when every fixture began; nothing in a report may ask the clock.
var started = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// fixtures are runs that between them have all that a report can tell.
var fixtures = []struct {
	name string
	want results.Status
	make func(t testing.TB) *results.Run
}{
	{"pass", results.Pass, healthy},
	{"fail", results.Fail, sick},
	{"stalled", results.Fail, stalled},
	{"warn", results.Warn, warned},
	{"inconclusive", results.Inconclusive, unclear},
	{"partial", results.Incomplete, partial},
	{"servers", results.Pass, servers},
	{"bench", results.Pass, benched},
	{"bench-open", results.Inconclusive, benchedInPart},
	{"plan", results.Fail, planned},
	{"soak", results.Warn, soaked},
	{"empty", results.Inconclusive, func(testing.TB) *results.Run { return &results.Run{} }},
	{"odd", results.Inconclusive, odd},
}

// healthy is a run on a good volume.
func healthy(t testing.TB) *results.Run {
	run := &results.Run{
		Schema: results.Schema, Rules: results.Rules,
		Tool: results.Tool{Name: "storebench", Version: "1.2.3", NATSServer: "2.15.2", Go: "go1.26.0"},
		ID:   "20260301T120000Z-cafe", Started: started, Ended: started.Add(12300 * time.Millisecond), Seed: 42,
		Labels: map[string]string{"class": "gp3", "zone": "b"},
		Host:   results.Host{OS: "linux", Arch: "amd64", Kernel: "6.12.0", CPUs: 8, Memory: 32 << 30},
		Volume: system.Volume{
			Path: "/data/jetstream", MountPoint: "/data", FileSystem: "ext4", MountOptions: []string{"rw", "relatime"},
			SizeBytes: 500 << 30, FreeBytes: 480 << 30, AvailableBytes: 460 << 30, BlockSizeBytes: 4096,
			Device:      system.Device{Name: "nvme1n1", Disk: "nvme1n1", Source: "/dev/nvme1n1", WriteCache: "write back"},
			Persistence: system.Persistence{State: system.PersistenceAssumed, How: "nothing known speaks against it"},
		},
		Profile: profiles.Profile{
			Name: "small", Version: 3, Hash: "4eff06e4cbdc6224", MaxDuration: profiles.Duration(15 * time.Second), Rounds: 3,
			Workload: profiles.Workload{Rate: 1000, MessageSize: 1 << 10, Streams: 4, Consumers: 43, Groups: 2000, Sync: "default", Cipher: "none", Compression: "none"},
		},
		MaxDuration: 15,
		Semaphore:   results.Semaphore{Evaluated: []int{4096}, Source: "the default of nats-server 2.15.2"},
	}
	addStep(run, results.Step{Name: "fsync", Probe: "fsync", Topic: "device", Load: "writes of 2,300 B, 1 writer", Parameters: map[string]string{"size": "2300B", "concurrency": "1"}},
		latency("fdatasync", 500*time.Microsecond, 800*time.Microsecond, 1000), number("throughput", measure.BytesPerSecond, 210<<20, 190<<20, 205<<20))
	addStep(run, storm("election-storm", "4096"), latency("election", 300*time.Millisecond, 350*time.Millisecond, 2000), number("drain", measure.Seconds, .41, .38, .402), number("groups_elected", measure.Count, 19000, 21000, 20000))
	run.Profile.Thresholds = []profiles.Threshold{
		limit(t, "term-vote.election max < 4s", profiles.LevelFail, "A group that is not done within 4 s stands for election again."),
		limit(t, "fsync.fdatasync max < 2s", profiles.LevelFail, "A flush that hangs holds all who wait for its lock."),
		limit(t, "fsync.fdatasync rate > 500/s", profiles.LevelFail, "The workload's own rate."),
		limit(t, "fsync.fdatasync p99 < 10ms", profiles.LevelWarn, "A rule of thumb for any Raft log."),
	}
	for i, title := range []string{"Election storm of {groups} Raft groups", "Longest flush (fdatasync), {concurrency} at once", "", "Flush (fdatasync), p99"} {
		run.Profile.Thresholds[i].Title = title // the third has none of its own
	}
	run.Profile.KeyMetrics = []profiles.KeyMetric{
		figureOf(t, "fsync.fdatasync rate", "Flushes a second", ""),
		figureOf(t, "term-vote.groups_elected value", "Raft groups elected within {bound}", "raft-groups"),
	}
	return run
}

// sick is a volume whose every flush takes 30 ms, with few slots.
func sick(t testing.TB) *results.Run {
	run := healthy(t)
	device := &measure.Device{Name: "nvme1n1", Busy: .98, Writes: 4000, Flushes: 900, FlushSeconds: .03, WriteSeconds: .002}
	flushes, elections := run.Steps[0].Measurements[0].Rounds, run.Steps[1].Measurements
	for i := range flushes {
		r := &flushes[i]
		*r = round(i, 30*time.Millisecond, 45*time.Millisecond, 400)
		r.Context = measure.Context{Device: device, Pressure: &measure.Pressure{IO: .55, IOFull: .5}, CPU: &measure.CPU{Busy: .1}}
	}
	cut := round(0, 2*time.Second, 3900*time.Millisecond, 700)
	cut.Distribution.Censor(4, 4, 1300)
	cut.Elapsed = 4
	cut.Context = measure.Context{Device: device, Pressure: &measure.Pressure{}, Semaphore: &measure.SemaphoreWaits{Size: 6, Waiters: 1294, Waits: 694, Seconds: 1380, Max: 3.87}}
	elections[0].Rounds = []measure.Round{cut}
	run.Steps[1] = storm("election-storm", "6")
	run.Steps[1].Rounds, run.Steps[1].Measurements = 1, []measure.Measurement{elections[0], number("groups_elected", measure.Count, 700)}
	return run
}

// stalled is a volume that stopped answering, and that does not persist.
func stalled(t testing.TB) *results.Run {
	run := healthy(t)
	run.Steps[1].Measurements = nil
	run.Volume.Persistence = system.Persistence{State: system.NotPersistent, How: "the mount option nobarrier turns flushing off"}
	run.Incidents = []results.Incident{{
		Kind: results.Stalled, Step: "election-storm", Round: 1, At: started.Add(9 * time.Second),
		Detail: "no answer from process 4711, which is blocked in the kernel and was left behind",
	}}
	return run
}

// warned keeps what must be kept and is slower than a healthy volume.
func warned(t testing.TB) *results.Run {
	run := healthy(t)
	flushes := run.Steps[0].Measurements[0].Rounds
	for i := range flushes {
		flushes[i] = round(i, 1*time.Millisecond, 25*time.Millisecond, 1000)
	}
	return run
}

// unclear had too little data, a busy machine and an end before its time.
func unclear(t testing.TB) *results.Run {
	run := healthy(t)
	run.Steps[0].Extended = true
	flushes, elections := &run.Steps[0].Measurements[0], &run.Steps[1].Measurements[0]
	flushes.Rounds = []measure.Round{round(0, 500*time.Microsecond, 800*time.Microsecond, 60)}
	flushes.Warnings = []string{"the first round was cold"}
	elections.Kind = measure.Whole
	for i := range elections.Rounds {
		r := &elections.Rounds[i]
		*r = round(i, 3*time.Second, 5*time.Second, 2000)
		r.Context.CPU = &measure.CPU{Busy: .99, Steal: .4}
	}
	for _, step := range []string{"fsync", "election-storm"} {
		run.Incidents = append(run.Incidents, results.Incident{Kind: results.OutOfTime, Step: step, Round: 2, At: started.Add(12 * time.Second), Detail: "1 of 3 rounds fitted into the budget of 15s"})
	}
	run.Incidents = append(run.Incidents, results.Incident{Kind: results.Interrupted, Step: "fsync", Round: 2, At: started.Add(12 * time.Second), Detail: "the user ended the run"})
	run.Interrupted = true
	return run
}

// soaked is half an hour on a volume whose burst credit ends after 20 minutes.
func soaked(t testing.TB) *results.Run {
	run := healthy(t)
	run.Ended, run.MaxDuration = started.Add(30*time.Minute), 1800
	run.Profile.Soak = true
	run.Profile.KeyMetrics = []profiles.KeyMetric{figureOf(t, "fsync.fdatasync p50", "Flush, p50", ""), figureOf(t, "fsync.fdatasync max", "Flush, longest", "")}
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

// partial left a step out.
func partial(t testing.TB) *results.Run {
	run := healthy(t)
	run.Profile.Steps = []profiles.Step{{Name: "fsync", Probe: "fsync"}, {Name: "election-storm", Probe: "term-vote", Set: map[string]string{"mode": "storm"}}}
	run.Skipped = []string{"election-storm"}
	run.Steps = run.Steps[:1]
	return run
}

// servers was measured at the slots of an older server too, and has a Raft group of
// one with a second volume.
func servers(t testing.TB) *results.Run {
	run := healthy(t)
	second := run.Volume
	second.Path, second.MountPoint, second.Device = "/data-b/jetstream", "/data-b", system.Device{Name: "sdb", Disk: "sdb", Source: "/dev/sdb"}
	second.Notes = []string{"the disks below the second volume could not be looked at"}
	run.Raft = &results.Raft{Server: "2.12.4", Seconds: 21.37, Targets: []system.Volume{second}, Peers: &system.Volume{
		Path: "/dev/shm", MountPoint: "/dev/shm", FileSystem: "tmpfs", SizeBytes: 16 << 30, FreeBytes: 16 << 30, AvailableBytes: 16 << 30, BlockSizeBytes: 4096,
		Persistence: system.Persistence{State: system.NotPersistent, How: "tmpfs lives in memory alone"},
	}}
	older := storm("election-storm-older", "8")
	older.Informative, older.Note = true, "nats-server 2.12.12: 4 to 16 by its cores"
	addStep(run, older, latency("election", 3*time.Second, 6*time.Second, 2000))
	return run
}

// benched is a matrix whose throughput grows with the writers as far as there are
// slots; one of its storms was cut. Its memory is wanted for more groups.
func benched(t testing.TB) *results.Run {
	run := benchRun(t, []results.Axis{
		{Parameter: "groups", Values: []string{"8", "64", "512"}}, {Parameter: "io-semaphore", Values: []string{"4", "16", "64", "4096"}},
	}, func(at map[string]string) []measure.Round {
		groups, slots := whole(t, at["groups"]), whole(t, at["io-semaphore"])
		took := time.Duration(1+groups/min(groups, slots)) * 25 * time.Millisecond
		if groups == 512 && slots == 4 {
			cut := round(0, time.Second, 4*time.Second, 300)
			cut.Elapsed, cut.Context.Semaphore = 4, &measure.SemaphoreWaits{Size: 4, Waits: 296, Waiters: 208, Seconds: 500}
			cut.Distribution.Censor(4, 4, 212)
			return []measure.Round{cut}
		}
		var rounds []measure.Round
		for i := range 3 {
			r := round(i, took/2, took, groups)
			r.Elapsed = took.Seconds() * []float64{1, 1.01, .99}[i] * (1 + float64(groups%7+slots%5+i%2)/500)
			r.Context.Semaphore = &measure.SemaphoreWaits{Size: slots, Waits: uint64(max(0, groups-slots)), Seconds: float64(max(0, groups-slots)) * took.Seconds() / 3}
			rounds = append(rounds, r)
		}
		return rounds
	})
	run.Bench.Target = &results.Target{Parameter: "groups", Value: "4096"}
	for i := range run.Steps {
		s := &run.Steps[i]
		groups := float64(whole(t, s.Labels["groups"]))
		memory := number("memory", measure.Bytes, 50e6+1e5*groups, 51e6+1e5*groups, 49e6+1e5*groups)
		memory.Kind = measure.Memory
		if s.Labels["io-semaphore"] != "4" {
			s.Measurements = append(s.Measurements, memory)
		}
	}
	return run
}

// benchedInPart is a benchmark along one axis, interrupted, with a cell that the noise
// says little of, one with too short a turn and one without data.
func benchedInPart(t testing.TB) *results.Run {
	run := benchRun(t, []results.Axis{{Parameter: "io-semaphore", Values: []string{"4", "16", "64"}}}, func(at map[string]string) []measure.Round {
		if at["io-semaphore"] == "64" {
			return nil
		}
		var rounds []measure.Round
		for i := range 3 {
			r := round(i, 20*time.Millisecond, 80*time.Millisecond, 40)
			r.Elapsed *= 1 + float64(i*whole(t, at["io-semaphore"]))/40
			rounds = append(rounds, r)
		}
		return rounds
	})
	run.Notes = []string{"a note"}
	run.Steps[1].Loop = measure.ClosedLoop
	run.Steps[1].Duration = 50 * time.Millisecond // too short a turn
	for _, step := range run.Steps[:2] {
		step.Measurements[0].Warnings = []string{"a warning of every cell"}
		run.Incidents = append(run.Incidents, results.Incident{Kind: results.OutOfTime, Step: step.Title(), Round: 4, At: started.Add(12 * time.Second), Detail: "3 of 5 rounds fitted into the budget of 15s"})
	}
	run.Interrupted = true
	return run
}

func whole(t testing.TB, text string) int {
	n, err := strconv.Atoi(text)
	if err != nil && t != nil {
		t.Fatal(err)
	}
	return n
}

// benchRun is a benchmark of election storms with a cell for each combination of the
// axes' values.
func benchRun(t testing.TB, axes []results.Axis, rounds func(at map[string]string) []measure.Round) *results.Run {
	run := healthy(t)
	run.Steps, run.Profile.Thresholds, run.Semaphore = nil, nil, results.Semaphore{}
	run.Profile.KeyMetrics = nil
	run.Bench = &results.Bench{Operations: []results.BenchOp{{Probe: "term-vote", Axes: axes, Metric: "election"}}}
	set := map[string]string{}
	for _, axis := range axes {
		set[axis.Parameter] = strings.Join(axis.Values, ",")
	}
	for _, at := range (profiles.Step{Set: set}).Variants() {
		step := results.Step{Name: "term-vote", Probe: "term-vote", Labels: at, Parameters: maps.Clone(at)}
		step.Parameters["mode"], step.Parameters["bound"] = "storm", "4s"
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

// odd has all that a document from elsewhere may hold: rounds of nothing,
// operations without a latency, names that are long and not for a
// terminal.
func odd(t testing.TB) *results.Run {
	run := healthy(t)
	lost := measure.Round{Start: started, Elapsed: 1, Distribution: &measure.Distribution{Failed: 7, Missed: 8}}
	run.Volume.Path = "/data/\x1b[31mred\nand a second line"
	run.Volume.Notes = []string{"the devices below the volume could not be looked at"}
	addStep(run, results.Step{Name: "odd", Variant: "size=8KiB", Probe: "odd", Parameters: map[string]string{"size": "8KiB"}},
		measure.Measurement{Metric: "lost", Unit: measure.Seconds, Rounds: []measure.Round{lost, {}}},
		measure.Measurement{Metric: "nothing", Unit: measure.Count, Rounds: nil},
		measure.Measurement{Metric: "lag", Unit: measure.Count, Rounds: []measure.Round{{Value: new(3.)}, {Value: new(1200.)}, {Value: new(2.)}}},
		number("huge", measure.Bytes, 1e300, 1e-300, 0))
	run.Profile.Thresholds = append(run.Profile.Thresholds,
		limit(t, "odd.lost rate > 1/s", profiles.LevelWarn, "Nothing."),
		limit(t, "odd.huge value < 1KiB", profiles.LevelWarn, "Nothing."),
		limit(t, "odd.missing p99.9 < 1s", profiles.LevelFail, "Nothing."))
	return run
}

func storm(name, slots string) results.Step {
	return results.Step{
		Name: name, Probe: "term-vote", Labels: map[string]string{"io-semaphore": slots}, Semaphore: whole(nil, slots),
		Topic: "elections", Load: "2,000 Raft groups, each a voter, " + measure.FormatParameter(slots) + " I/O slots",
		Parameters: map[string]string{"mode": "storm", "groups": "2000", "role": "voter", "bound": "4s", "io-semaphore": slots},
	}
}

// addStep adds a step with what it measured.
func addStep(run *results.Run, s results.Step, measured ...measure.Measurement) {
	s.Rounds, s.Duration, s.Measurements = 3, time.Second, measured
	run.Steps = append(run.Steps, s)
}

// latency is three rounds of n operations between two times.
func latency(metric string, from, to time.Duration, n int) measure.Measurement {
	m := measure.Measurement{Metric: metric, Unit: measure.Seconds}
	for i := range 3 {
		m.Rounds = append(m.Rounds, round(i, from, to, n))
	}
	return m
}

// round spreads n operations over a second. Mostly they take near the shorter
// time; one in ten takes up to the longer, in a few steps.
func round(i int, from, to time.Duration, n int) measure.Round {
	recorder := measure.NewRecorder(1, time.Second)
	for k := range n {
		took := from
		if k%10 == i {
			took += (to - from) * time.Duration(1+4*k/n) / 4
		}
		recorder.Shard(0).Record(time.Duration(k+1)*time.Second/time.Duration(n), took)
	}
	return measure.Round{
		Start: started.Add(time.Duration(i) * 4 * time.Second), Elapsed: 1, Distribution: recorder.Distribution(),
		Context: measure.Context{Pressure: &measure.Pressure{}},
	}
}

// number is a round for each value.
func number(metric string, unit measure.Unit, values ...float64) measure.Measurement {
	m := measure.Measurement{Metric: metric, Unit: unit}
	for i, x := range values {
		m.Rounds = append(m.Rounds, measure.Round{Start: started.Add(time.Duration(i) * 4 * time.Second), Elapsed: 1, Value: &x})
	}
	return m
}

func limit(t testing.TB, text string, level profiles.Level, why string) profiles.Threshold {
	t.Helper()
	l, err := profiles.ParseThreshold(text)
	if err != nil {
		t.Fatal(err)
	}
	l.Level, l.Why = level, why
	return l
}

func figureOf(t testing.TB, text, title, asked string) profiles.KeyMetric {
	t.Helper()
	f, err := profiles.ParseKeyMetric(text)
	if err != nil {
		t.Fatal(err)
	}
	f.Title, f.Required = title, asked
	return f
}
