package engine

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"strings"
	"testing"

	"storebench/internal/engine/runner"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
)

// manyStreams returns a workload of 32 streams at only 2 MB/s, with more settings of its server and of its streams.
func manyStreams(server, streams string) string {
	return "workload: {server: {" + server + "}, streams: [{count: 32, rate: 16, size: 128KiB, consumers: [{count: 32}], " + streams + "}]}"
}

func volumeWith(throughput float64) fakeVolume {
	v := gp3Volume()
	v.throughput = throughput
	return v
}

func TestVerdictCoversAReplacement(t *testing.T) {
	const large = "stored: 8GB"
	slowWrites := volumeWith(400e6)
	slowWrites.change = func(_ runner.ProbeStep, values map[metrics.Metric]float64) { values[metrics.CatchupBlockWrite] = 6 }
	for name, tt := range map[string]struct {
		volume              fakeVolume
		workload, threshold string
		want                results.Status
		problem             string
	}{
		"the default workload on gp3": {volume: gp3Volume(), want: results.Pass},
		"a small store":               {volume: gp3Volume(), workload: manyStreams("", "stored: 200MB"), want: results.Pass},
		"one replica":                 {volume: gp3Volume(), workload: manyStreams("", large+", replicas: 1"), want: results.Pass},
		"gp3":                         {gp3Volume(), manyStreams("", large), "", results.Warn, "replacement_wait"},
		"gp3 without a size":          {gp3Volume(), manyStreams("", ""), "", results.Warn, "replacement_wait"},
		"60 MB/s":                     {volumeWith(60e6), manyStreams("", large), "writeback_wait<60s", results.Warn, "replacement_wait"},
		"25 MB/s":                     {volumeWith(25e6), manyStreams("", large), "writeback_wait<60s", results.Fail, "replacement_wait"},
		"an accepted wait":            {volumeWith(110e6), manyStreams("", large), "replacement_wait<10s", results.Pass, ""},
		"300 MB/s":                    {volume: volumeWith(300e6), workload: manyStreams("", large), want: results.Pass},
		"worse than the model":        {slowWrites, manyStreams("", large), "", results.Warn, "replacement_wait"},
		"the user's time":             {volumeWith(300e6), manyStreams("", large), "replacement_time<10s", results.Fail, "replacement_time"},
		"too little memory":           {gp3Volume(), manyStreams("memory_limit: 768MiB", large), "", results.Fail, "server-memory"},
		"no GOMEMLIMIT":               {volumeWith(300e6), manyStreams("memory_limit: 5GiB", large), "", results.Warn, "server-memory"},
		"GOMEMLIMIT":                  {volumeWith(300e6), manyStreams("memory_limit: 5GiB, gomemlimit: 4GiB", large), "", results.Pass, ""},
	} {
		req := newRequest(t, profiles.Default, tt.workload)
		if tt.threshold != "" {
			threshold, err := profiles.ParseThreshold(tt.threshold)
			must(t, err)
			req.Thresholds = []profiles.Threshold{threshold}
		}
		v := evaluate.Run(tt.volume.check(t, req))
		var problem string
		if problems := v.Problems(); len(problems) > 0 {
			problem = problems[0].ID()
		}
		if v.Status != tt.want || problem != tt.problem {
			t.Errorf("%s: %v for %q, want %v for %q", name, v.Status, problem, tt.want, tt.problem)
		}
	}
}

func TestNoPassWithoutTheCatchup(t *testing.T) {
	run := gp3Volume().check(t, newRequest(t, profiles.Default))
	for i := range run.Rounds {
		for j, m := range run.Rounds[i].Measurements {
			if m.Metric == metrics.CatchupBlockLoad || m.Metric == metrics.CatchupBlockWrite {
				run.Rounds[i].Measurements[j].Metric = metrics.PeriodicSync
			}
		}
	}
	if got := evaluate.Run(run).Status; got != results.Inconclusive {
		t.Errorf("%v, want inconclusive", got)
	}
}

// A server needs 464 MiB, and what it receives in 12 s and with 2 s of saved credit. So a faster volume takes more memory.
func TestFixForMemoryAllowsForTheFasterVolume(t *testing.T) {
	run := gp3Volume().check(t, newRequest(t, profiles.Default, manyStreams("memory_limit: 768MiB", "stored: 8GB")))
	least, whole := capacity.FixesFor(run, evaluate.Run(run))
	if pod := capacity.RecoveryOf(run.Whole()).Pod; pod.MemorySettings != least.MemorySettings {
		t.Errorf("the Helm values %+v differ from the fix %+v", pod, least.MemorySettings)
	}
	for _, tt := range []struct {
		fix        capacity.Fix
		throughput float64 // 0 if the volume can stay
		gibibytes  float64
		verdict    results.Status
	}{
		{least, 0, 2.1, results.Warn},
		{whole, 301e6, 4.4, results.Pass},
	} {
		fix := tt.fix
		if fix.Volume != (capacity.Amounts{Throughput: tt.throughput}) || fix.MemoryLimit != math.Floor(tt.gibibytes*(1<<30)) || fix.Verdict != tt.verdict {
			t.Errorf("%+v and %+v for %v, want %v B/s and %v GiB for %v", fix.Volume, fix.MemorySettings, fix.Verdict, tt.throughput, tt.gibibytes, tt.verdict)
		}
		settings := fmt.Sprintf("memory_limit: %.0fB, gomemlimit: %.0fB", fix.MemoryLimit, fix.GoMemLimit)
		fixed := newRequest(t, profiles.Default, manyStreams(settings, "stored: 8GB"))
		if v := evaluate.Run(volumeWith(cmp.Or(tt.throughput, 125e6)).check(t, fixed)); v.Status != tt.verdict {
			t.Errorf("with %s: %v for %+v, want %v", settings, v.Status, v.Problems(), tt.verdict)
		}
	}
}

func TestCheckAndPlanAgreeOnRecovery(t *testing.T) {
	for _, servers := range []string{"", ", servers: 5"} {
		text := strings.TrimSuffix(manyStreams("", "stored: 40GB"), "}") + servers + "}"
		req := newRequest(t, profiles.Default, text)
		req.Profile.Workload = req.Profile.Workload.At(workload.Scenario{})
		gp3, err := volumetype.Find("gp3")
		must(t, err)
		given := capacity.GivenVolume{Type: gp3, Size: 100 << 30}
		run := volumeWith(125<<20).check(t, req)
		outlook, err := capacity.NewOutlook(capacity.Request{Workload: run.Workload, Thresholds: run.Thresholds, Volume: given})
		must(t, err)
		checked, planned := capacity.RecoveryOf(run.Whole()), outlook.Recovery
		same := func(a, b float64) bool { return math.Abs(a/b-1) < 0.01 }
		sameTimes := same(checked.Replacement.Seconds, planned.Replacement.Seconds) && same(checked.Replacement.Wait, planned.Replacement.Wait)
		if !sameTimes || checked.Memory != planned.Memory || checked.Pod != planned.Pod {
			t.Errorf("%q: check has %+v with %+v, and plan %+v with %+v", servers, checked, checked.Replacement, planned, planned.Replacement)
		}
	}
}

func TestSlowReplacementDoesNotSteerAPlan(t *testing.T) {
	verdict, c := gp3Volume().capacityOf(t, newRequest(t, profiles.Default, manyStreams("", "stored: 8GB")))
	if verdict.Status != results.Warn || c.Recommended == nil || len(c.FixedWarnings) != 1 {
		t.Errorf("%v with %+v, want a warning that remains at any rate, and a recommended load", verdict.Status, c)
	}
}

// A run that warns of a wait suggests a threshold, with which the same volume passes.
func TestSuggestedThresholdAcceptsTheWait(t *testing.T) {
	for _, throughput := range []float64{200e6, 125e6, 100e6} {
		req := newRequest(t, profiles.Default, manyStreams("", "stored: 8GB"))
		text := reportText(t, volumeWith(throughput).check(t, req))
		threshold, err := profiles.ParseThreshold(regexp.MustCompile(`replacement_wait<\d+s`).FindString(text))
		must(t, err)
		req.Thresholds = []profiles.Threshold{threshold}
		if v := evaluate.Run(volumeWith(throughput).check(t, req)); v.Status != results.Pass {
			t.Errorf("%v bytes/s with %v: %v for %+v", throughput, threshold, v.Status, v.Problems())
		}
	}
}

// The memory is the servers' problem, so a later report with more of it must find all that the volume can do.
func TestTooLittleMemoryEndsNoCheck(t *testing.T) {
	req := newRequest(t, profiles.Default, manyStreams("memory_limit: 64MiB", "stored: 8GB"))
	req.FailFast = true
	run := volumeWith(300e6).check(t, req)
	if v := evaluate.Run(run); v.Status != results.Fail || run.StoppedEarly {
		t.Errorf("%v, and stopped early: %t; want a whole check that fails", v.Status, run.StoppedEarly)
	}
	run.Workload.Server.SetMemory(32 << 30)
	if v := evaluate.Run(run); v.Status != results.Pass {
		t.Errorf("with enough memory: %v for %+v", v.Status, v.Problems())
	}
}
