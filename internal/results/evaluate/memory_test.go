package evaluate

import (
	"slices"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// memoryRun returns a check of 32 streams with 8 GB, on a volume with 125 MB/s. Only its memory can be a problem.
//
// Under its load, a server needs 48 MiB, 8 MiB for its assets, 24 MiB for the publishes of 12 s and 1.5 blocks of 8 MiB for
// each stream. That is just over 464 MiB, so the range is 240 to 480 MiB. A new server also keeps what it has received in 12 s,
// which is 1,431 MiB, and so needs 960 MiB to 1.9 GiB. Without GOMEMLIMIT, the high ends are 1.2 GiB and 5.9 GiB.
func memoryRun(t *testing.T, server workload.Server) *results.Run {
	t.Helper()
	run := runtest.Limited(t, runtest.Rates{IOPS: 3000, Throughput: 125e6})
	runtest.AddScalar(run, metrics.ReadThroughput, 125e6)
	run.Volume.SizeBytes = 100 * gib
	run.Volume.AvailableBytes = 100 * gib
	run.Workload = workload.Workload{Server: server, Streams: []workload.StreamGroup{
		{Count: 32, Rate: 16, Size: 128 << 10, Replicas: 3, Stored: 8e9, Consumers: []workload.ConsumerGroup{{Count: 32}}},
	}}
	return run
}

// limitedTo returns a server with a memory limit in MiB, and the recommended GOMEMLIMIT.
func limitedTo(mebibytes units.Size) workload.Server {
	return workload.Server{Memory: mebibytes << 20, GoMemLimit: mebibytes << 20 * 3 / 4}
}

// withThroughput returns a change that gives a run a round of its own for the writes and for the reads.
func withThroughput(round func(metrics.Metric) measure.Round) func(*results.Run) {
	return func(run *results.Run) {
		for i, old := range run.Rounds {
			if m := metrics.Metric(old.Step); m == metrics.WriteThroughput || m == metrics.ReadThroughput {
				run.Rounds[i].Measurements = round(m).Measurements
			}
		}
	}
}

func TestMemory(t *testing.T) {
	type problem struct {
		outcome Outcome
		reason  Reason
	}
	var none problem
	tooLow := problem{outcome: Failed}
	mayBeTooLow := problem{Warned, WithinRange}
	oneReplica := func(run *results.Run) { run.Workload.Streams[0].Replicas = 1 }
	unknownSize := func(run *results.Run) { run.Workload.Streams[0].Stored = 0 }
	lowerBound := withThroughput(func(metric metrics.Metric) measure.Round {
		m := measure.Value(metric, 125e6)
		m.AtLeast = true
		return runtest.Round(m)
	})
	lowerBoundOfGP3 := func(run *results.Run) {
		lowerBound(run)
		run.SetVolumeType("gp3", 0)
	}
	// A second at twice the rate adds 119 MiB to the blocks of 12 s, so a new server needs 1,008 MiB to 2 GiB.
	secondOfCredit := withThroughput(func(metric metrics.Metric) measure.Round {
		return runtest.Saturated(metric, append([]float64{250e6}, slices.Repeat([]float64{125e6}, 11)...)...)
	})
	for name, tt := range map[string]struct {
		server            workload.Server
		change            func(*results.Run)
		load, replacement problem
	}{
		"no limit":                     {},
		"an assumed limit":             {server: workload.Server{Memory: gib / 4, MemoryAssumed: true}},
		"at the high end":              {server: limitedTo(1946)},
		"enough even for the garbage":  {server: workload.Server{Memory: 6 * gib}},
		"below the high end":           {server: limitedTo(1945), replacement: mayBeTooLow},
		"at the low end":               {server: limitedTo(960), replacement: mayBeTooLow},
		"too low for a replacement":    {server: limitedTo(959), replacement: tooLow},
		"just enough for the load":     {server: limitedTo(480), replacement: tooLow},
		"perhaps too low for the load": {server: limitedTo(240), load: mayBeTooLow, replacement: tooLow},
		"too low for the load":         {server: limitedTo(239), load: tooLow, replacement: tooLow},

		"R1 needs no replacement": {server: limitedTo(480), change: oneReplica},
		"R1 fails like R3":        {server: limitedTo(239), change: oneReplica, load: tooLow},

		"without GOMEMLIMIT":           {server: workload.Server{Memory: 4 * gib}, replacement: problem{Warned, LacksGoMemLimit}},
		"GOMEMLIMIT at the limit":      {server: workload.Server{Memory: 4 * gib, GoMemLimit: 4 * gib}, replacement: problem{Warned, LacksGoMemLimit}},
		"R1 without GOMEMLIMIT":        {server: workload.Server{Memory: gib}, change: oneReplica, load: problem{Warned, LacksGoMemLimit}},
		"GOMEMLIMIT below live data":   {server: workload.Server{Memory: 64 * gib, GoMemLimit: 359 << 20}, load: problem{Warned, LowGoMemLimit}},
		"a low GOMEMLIMIT alone":       {server: workload.Server{GoMemLimit: 359 << 20}, load: problem{Warned, LowGoMemLimit}},
		"a sufficient GOMEMLIMIT only": {server: workload.Server{GoMemLimit: 360 << 20}},

		"too low for large streams":    {server: limitedTo(959), change: unknownSize, replacement: problem{Inconclusive, UnknownSize}},
		"within their range":           {server: limitedTo(960), change: unknownSize, replacement: mayBeTooLow},
		"too low for their load":       {limitedTo(128), unknownSize, problem{Inconclusive, UnknownSize}, problem{Inconclusive, UnknownSize}},
		"too low for empty streams":    {limitedTo(32), unknownSize, tooLow, tooLow},
		"enough for streams of a size": {server: limitedTo(1946), change: unknownSize},

		"a lower bound":                 {server: limitedTo(1536), change: lowerBound, replacement: problem{Inconclusive, UnknownTopSpeed}},
		"within the range of any speed": {server: limitedTo(4096), change: lowerBound, replacement: mayBeTooLow},
		"too low for the lower bound":   {server: limitedTo(959), change: lowerBound, replacement: tooLow},
		"the type bounds it":            {server: limitedTo(4096), change: lowerBoundOfGP3},
		"enough to copy all at once":    {server: limitedTo(8192), change: lowerBound},
		"too low with a saved second":   {server: limitedTo(960), change: secondOfCredit, replacement: problem{Inconclusive, UnknownTopSpeed}},
		"perhaps too low with it":       {server: limitedTo(1946), change: secondOfCredit, replacement: mayBeTooLow},
		"enough with the saved second":  {server: limitedTo(2048), change: secondOfCredit},
	} {
		run := memoryRun(t, tt.server)
		if tt.change != nil {
			tt.change(run)
		}
		v := Run(run)
		got := map[bool]problem{}
		for _, f := range v.Problems() {
			if f.Rule != RuleMemory {
				t.Errorf("%s: %s is %s", name, f.ID(), f.Outcome)
			}
			got[f.AboutReplacement()] = problem{f.Outcome, f.Reason}
		}
		if got[false] != tt.load || got[true] != tt.replacement {
			t.Errorf("%s: %v for the load and %v for a replacement, want %v and %v", name, got[false], got[true], tt.load, tt.replacement)
		}
		if tt.load == none && tt.replacement == none && v.Status != pass {
			t.Errorf("%s: %v without a problem", name, v.Status)
		}
	}
}

// More memory is a change to the servers, so the check must still measure all that the volumes can do.
func TestTooLittleMemoryIsNoFaultOfAVolume(t *testing.T) {
	server := limitedTo(64)
	check := runtest.Join(memoryRun(t, server), memoryRun(t, server), memoryRun(t, server))
	for _, volume := range Volumes(check) {
		if volume.Verdict.Status != pass {
			t.Errorf("%s: %v for %+v", volume.Run.Name, volume.Verdict.Status, volume.Verdict.Problems())
		}
	}
	if v := OfCheck(check).Verdict; v.Status != fail || len(v.Problems()) != 2 {
		t.Errorf("%v for %+v, want one failure for the load and one for a replacement", v.Status, v.Problems())
	}
	if certain, suspect := CertainFailure(check); certain || suspect != "" {
		t.Errorf("the check would end early: %t, or after the step %q", certain, suspect)
	}
}

// A copy is as fast as the best of the volumes allows, whichever decides the verdict.
func TestFastestVolumeSetsTheMemory(t *testing.T) {
	server := limitedTo(1024) // within the range of the slower volume
	fast := memoryRun(t, server)
	withThroughput(func(m metrics.Metric) measure.Round { return runtest.Round(measure.Value(m, 250e6)) })(fast)
	if v := OfCheck(runtest.Join(memoryRun(t, server), fast)).Verdict; v.Status != fail || !v.Has(RuleMemory) {
		t.Errorf("%v for %+v, want too little memory", v.Status, v.Problems())
	}
}
