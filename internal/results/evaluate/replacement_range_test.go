package evaluate

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// withWaitOf adds a catch-up to a run, whose only operation of a kind took some time.
func withWaitOf(metric metrics.Metric, wait time.Duration) func(*results.Run) {
	return func(run *results.Run) {
		latencies := measure.NewRecorder(1, time.Minute)
		latencies.Shard(0).Record(wait, wait)
		run.Rounds = append(run.Rounds, runtest.Round(measure.Latency(metric, latencies.Distribution())))
	}
}

// The model gives memoryRun a wait of about 1 to 4 s.
func TestRangeOfTheWaitDecides(t *testing.T) {
	for name, tt := range map[string]struct {
		threshold string
		change    func(*results.Run)
		want      Outcome
	}{
		"the high end passes":            {threshold: "replacement_wait<5s", want: Passed},
		"within the range":               {threshold: "replacement_wait<2s", want: Warned},
		"the low end fails":              {threshold: "replacement_wait<500ms", want: Failed},
		"a publish has waited longer":    {"replacement_wait<5s", withWaitOf(metrics.CatchupBlockWrite, 6*time.Second), Warned},
		"its wait would start elections": {"replacement_wait<5s", withWaitOf(metrics.CatchupBlockWrite, 13*time.Second), Failed},
		"a publish has waited very long": {"replacement_wait<5s", withWaitOf(metrics.CatchupBlockWrite, 21*time.Second), Failed},
		"only the copy has waited":       {"replacement_wait<5s", withWaitOf(metrics.CatchupBlockLoad, 21*time.Second), Passed},
	} {
		run := memoryRun(t, workload.Server{})
		if tt.change != nil {
			tt.change(run)
		}
		threshold, err := profiles.ParseThreshold(tt.threshold)
		if err != nil {
			t.Fatal(err)
		}
		f := applyThresholds(run, threshold)[0]
		if f.Outcome != tt.want || f.Low <= 0 || f.Low >= *f.Value {
			t.Errorf("%s: %s for %v to %v s, want %s", name, f.Outcome, f.Low, *f.Value, tt.want)
		}
	}
}

func TestBusyStreamThatFallsBehindFails(t *testing.T) {
	run := memoryRun(t, workload.Server{})
	busy := workload.StreamGroup{Name: "busy", Count: 1, Rate: 1500, Size: 16 << 10, Replicas: 3, Stored: 50e9}
	run.Workload.Streams = slices.Concat(run.Workload.Streams, []workload.StreamGroup{busy})
	threshold, err := profiles.ParseThreshold("replacement_wait<5s")
	if err != nil {
		t.Fatal(err)
	}
	if f := applyThresholds(run, threshold)[0]; f.Outcome != Failed || !ReplacementOf(run).FallsBehind() {
		t.Errorf("%s for %v to %v s", f.Outcome, f.Low, *f.Value)
	}
}

func TestCertainKillUnderTheLoadFails(t *testing.T) {
	// Without GOMEMLIMIT, a server needs 608 MiB to 1.2 GiB.
	for limit, want := range map[units.Size]results.Status{607 << 20: results.Fail, 608 << 20: results.Warn} {
		run := memoryRun(t, workload.Server{Memory: limit})
		run.Workload.Streams[0].Replicas = 1
		if got := Run(run).Status; got != want {
			t.Errorf("%v: %v, want %v", limit, got, want)
		}
	}
}
