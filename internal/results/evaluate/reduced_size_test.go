package evaluate

import (
	"strings"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

// savedCatchup returns a real check whose catch-up ran the workload's whole load, after a change to that load.
func savedCatchup(t *testing.T, change func(*workload.StreamGroup)) *results.Run {
	t.Helper()
	run := withoutMemoryLimit(readSaved(t, "verdicts/reduced-catchup"))
	load := run.StepOf(metrics.CatchupTime).Load
	*load = run.Workload.CatchupLoad(workload.OutageStored)
	change(&load.Streams[0])
	return run
}

func TestReducedCatchupPassesNothing(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*workload.StreamGroup){
		"size":      func(g *workload.StreamGroup) { g.Stored-- },
		"streams":   func(g *workload.StreamGroup) { g.Count-- },
		"consumers": func(g *workload.StreamGroup) { g.Consumers[0].Count-- },
		"rate":      func(g *workload.StreamGroup) { g.Rate-- },
	} {
		run := savedCatchup(t, change)
		run.Thresholds = runtest.Empty(t, "catchup_time.max < 1m", "catchup_memory < 1GiB", "server_memory < 1GiB",
			"catchup_publish_ack.p50 < 1s", "catchup_errors <= 0", "catchup_missing <= 0", "catchup_memory < 1MiB").Thresholds
		for _, f := range applyThresholds(run, thresholdsOf(run)...) {
			want := Inconclusive
			if f.Metric() == metrics.CatchupMissing {
				want = Passed
			}
			if f.Threshold.Value == 1<<20 {
				want = Failed
			}
			if f.Outcome != want || (f.Reason == ReducedSize) != (want == Inconclusive) {
				t.Errorf("reduced %s: %s is %s (%s), want %s", name, f.Threshold, f.Outcome, f.Reason, want)
			}
		}
	}
}

func TestWholeCatchupPasses(t *testing.T) {
	t.Parallel()
	v := Run(savedCatchup(t, func(*workload.StreamGroup) {}))
	if v.Status != results.Warn { // for its acks
		t.Errorf("%v with %+v", v.Status, v.Problems())
	}
}

// The file has no size for its catch-up, whose three rounds copied about 189 MiB each.
func TestSavedReducedCatchup(t *testing.T) {
	t.Parallel()
	run := withoutMemoryLimit(readSaved(t, "verdicts/reduced-catchup"))
	if mib := run.StepOf(metrics.CatchupTime).Load.Stored() >> 20; mib < 189 || mib > 200 {
		t.Errorf("the catch-up had %d MiB", mib)
	}
	v := Run(run)
	want := map[metrics.Metric]Outcome{
		metrics.CatchupTime: Inconclusive, metrics.CatchupMemory: Inconclusive, metrics.CatchupErrors: Undecided,
	}
	for _, f := range v.Findings {
		if outcome, ok := want[f.Metric()]; ok && (f.Outcome != outcome || f.Reason != ReducedSize) {
			t.Errorf("%s is %s (%s), want %s", f.Threshold, f.Outcome, f.Reason, outcome)
		}
	}
	if v.Has(RuleFullLoad) {
		t.Error("the workload counts as reduced, although only its catch-up was")
	}
}

func TestReducedCatchupNamesItsLimit(t *testing.T) {
	t.Parallel()
	for resource, want := range map[measure.Resource]string{
		measure.ResourceMemory: "memory", measure.ResourceSpace: "free space", measure.ResourceDuration: "--duration",
		measure.ResourceCPUs: "CPUs",
	} {
		run := withoutMemoryLimit(readSaved(t, "verdicts/reduced-catchup"))
		run.Steps[len(run.Steps)-1].LimitedBy = resource
		evidence := ReducedSizeEvidence(run)
		fix := ReducedSizeFix(run)
		if !strings.Contains(evidence, want) || !strings.Contains(fix, want) || strings.Contains(fix, "--stored") {
			t.Errorf("%s: evidence %q, fix %q", resource, evidence, fix)
		}
		run.Workload.Streams[0].Config = workload.StreamConfig{}
		if fix := ReducedSizeFix(run); !strings.Contains(fix, "--stored") {
			t.Errorf("%s: the fix for a stream of unknown size is %q", resource, fix)
		}
	}
}
