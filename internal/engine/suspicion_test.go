package engine

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

func TestSuspicionEndsOnlyACheckThatFails(t *testing.T) {
	for name, tt := range map[string]struct {
		iops      float64
		failFast  bool
		threshold string
		want      results.Status
		seconds   float64 // of the workload
		ranTwice  bool
	}{
		"overloaded":         {iops: 150, failFast: true, want: results.Fail, seconds: 8},
		"a false alarm":      {iops: 3000, failFast: true, want: results.Pass, seconds: 33, ranTwice: true},
		"all steps":          {iops: 150, want: results.Fail, seconds: 33},
		"a looser threshold": {iops: 3000, failFast: true, threshold: "block_write.max<10s", want: results.Pass, seconds: 33},
	} {
		volume := gp3Volume()
		volume.iops = tt.iops
		volume.looksSuspect = true
		req := newRequest(t, profiles.Default)
		req.FailFast = tt.failFast
		if tt.threshold != "" {
			threshold, err := profiles.ParseThreshold(tt.threshold)
			must(t, err)
			req.Thresholds = []profiles.Threshold{threshold}
		}
		run := volume.check(t, req)
		status := evaluate.Run(run).Status
		seconds := run.Rounds.Readings(metrics.Backlog)[0].Elapsed
		ranTwice := slices.ContainsFunc(run.Notes, func(note string) bool { return strings.Contains(note, "ran twice") })
		if status != tt.want || seconds != tt.seconds || ranTwice != tt.ranTwice {
			t.Errorf("%s: %v after %v s of the workload, with the notes %q", name, status, seconds, run.Notes)
		}
	}
}
