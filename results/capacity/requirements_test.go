package capacity_test

import (
	"strings"
	"testing"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// TestNeeds: what the device did for an election and for a restart, in the time that their limits leave, and
// what it does all of the time.
func TestNeeds(t *testing.T) {
	worked := func(d *measure.Distribution, device measure.Device) []measure.Round {
		return []measure.Round{{Elapsed: 1, Distribution: d, Context: measure.Context{Device: &device}}}
	}
	storm := worked(latencies(ops(48, 100*ms)).Distribution, measure.Device{Writes: 200, Flushes: 40, WrittenBytes: 800_000})
	run := runOf(t, storm, "disk.write max < 4s", "disk.throughput value > 10MB/s", "disk.write p99 < 10ms")
	run.Steps[0].Measurements[0].Kind = measure.Batch
	run.Steps[0].Measurements = append(run.Steps[0].Measurements, measure.Measurement{Metric: "throughput", Unit: measure.BytesPerSecond, Rounds: values(50e6)})
	if need := evaluate.Run(run).Requirements; need == nil || need.Sustained != nil || need.Volumes != nil || len(need.Bursts) != 2 {
		t.Fatalf("%+v", need)
	}
	use := results.Step{Name: "use", Probe: "use"}
	for of, x := range map[string]float64{measure.Writes: 420, measure.Flushes: 20, measure.WrittenBytes: 1e6} {
		unit := measure.PerSecond
		if of == measure.WrittenBytes {
			unit = measure.BytesPerSecond
		}
		use.Measurements = append(use.Measurements, measure.Measurement{
			Metric: "demand", Unit: unit, Kind: measure.Demand, Labels: map[string]string{measure.DemandLabel: of}, Rounds: values(x),
		})
	}
	run.Steps = append(run.Steps, use)
	run.RequirementsOnly = true
	v := evaluate.Run(run)
	if v.Status != results.Pass || *v.Requirements.Sustained != (results.IORate{Writes: 420, Flushes: 20, Bytes: 1e6}) {
		t.Errorf("%v, %+v", v.Status, v.Requirements.Sustained)
	}
	election, sequential := v.Requirements.Bursts[0], v.Requirements.Bursts[1]
	if election.IORate != (results.IORate{Writes: 50, Flushes: 10, Bytes: 200_000}) || election.Threshold != 4 || election.Seconds < .1 || election.Seconds > .11 {
		t.Errorf("the election asks for %+v", election)
	}
	storm[0].Distribution.Censor(4, 4, 1)
	if cut := evaluate.Run(run).Requirements.Bursts[0]; election.AtLeast || !cut.AtLeast {
		t.Errorf("an election that ended took %+v, one that was given up %+v", election, cut)
	}
	if sequential.Bytes != 10e6 || sequential.Measured != 50e6 {
		t.Errorf("the limit on bytes asks for %+v", sequential)
	}
	for _, sold := range v.Requirements.Volumes {
		if strings.Contains(sold.Title, "gp2") && sold.MinSize != 140<<30 || strings.Contains(sold.Title, "sc1") && !strings.Contains(sold.Shortfall, "of 420 needed") {
			t.Errorf("%+v", sold)
		}
	}
}

// TestNothingCounted: a count that saw no device tells nothing.
func TestNothingCounted(t *testing.T) {
	run := runOf(t, []measure.Round{latencies(ops(10, ms))})
	run.RequirementsOnly, run.Profile.Thresholds = true, []profiles.Threshold{}
	if v := evaluate.Run(run); v.Status != results.Inconclusive || !strings.Contains(v.Findings[0].Reason(), "no block device was seen") {
		t.Errorf("%+v", v)
	}
}

// TestFlushFollowsTheRate: real groups stored 178 and 943 messages a second where a flush of one writer took 10.6 ms.
func TestFlushFollowsTheRate(t *testing.T) {
	for flushes, rate := range map[string]float64{"own": 178, "shared": 943} {
		run := runOf(t, []measure.Round{latencies(ops(100, ms))}, "disk.write p50 < 150ms")
		run.Steps[0].GroupCommit, run.Steps[0].Writers = flushes == "shared", 64
		run.Steps[0].Measurements[0].Kind = measure.FileSync
		// Without a round, as a document may have it that somebody edited.
		run.Steps[0].Measurements = append(run.Steps[0].Measurements, measure.Measurement{Kind: measure.Demand, Labels: map[string]string{measure.DemandLabel: measure.Writes}})
		for sync, want := range map[string]float64{"always": .0106, "default": .15} {
			run.Profile.Workload = profiles.Workload{Rate: rate, Streams: 4, Sync: sync}
			if got := evaluate.Run(run).Requirements.Fsyncs[0].Bound; got < want/1.1 || got > want*1.1 {
				t.Errorf("%s flushes, sync %s: a flush may take %v s, want %v", flushes, sync, got, want)
			}
		}
	}
}
