package evaluate

import (
	"testing"
	"time"

	"storebench/results"
	"storebench/results/measure"
)

// TestFallingBehind: a queue that grows breaks every bound in the end, however short a round keeps it.
func TestFallingBehind(t *testing.T) {
	const lasts = 1400 * time.Millisecond
	for _, test := range []struct {
		name string
		took func(due time.Duration) time.Duration
		want results.Status
	}{
		{"twice as many as it takes", func(due time.Duration) time.Duration { return due }, results.Inconclusive},
		{"a tenth too many", func(due time.Duration) time.Duration { return 70*ms + due/10 }, results.Inconclusive},
		{"slow, and it keeps up", func(time.Duration) time.Duration { return 300 * ms }, results.Pass},
		{"slow at first", func(due time.Duration) time.Duration { return max(ms, 200*ms-due/2) }, results.Pass},
		{"slow at the end", func(due time.Duration) time.Duration { return max(ms, due-1200*ms) }, results.Pass},
	} {
		recorder := measure.NewRecorder(1, 2*lasts)
		for due := time.Duration(0); due < lasts; due += ms {
			recorder.Shard(0).Record(due+test.took(due), test.took(due))
		}
		round := measure.Round{Elapsed: (lasts + test.took(lasts)).Seconds(), Distribution: recorder.Distribution()}
		run := runOf(t, []measure.Round{round, round, round}, "disk.write max < 2s")
		run.Steps[0].Loop = measure.AtRate
		if v := Run(run); v.Status != test.want {
			t.Errorf("%s: %v, want %v: %s", test.name, v.Status, test.want, v.Findings[0].Reason())
		}
	}
}
