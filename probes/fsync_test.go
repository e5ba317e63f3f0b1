package probes

import (
	"math/rand/v2"
	"testing"
	"time"

	"storebench/results/measure"
)

// TestThroughputBehindACache: a round that begins in a cache and ends on the disk below tells of the disk.
func TestThroughputBehindACache(t *testing.T) {
	const size = 4 << 20
	for name, tt := range map[string]struct {
		took []time.Duration // by each write with its sync
		want float64         // bytes a second
	}{
		"even":              {[]time.Duration{200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond}, 5 * size},
		"full by the end":   {[]time.Duration{100 * time.Millisecond, 100 * time.Millisecond, 100 * time.Millisecond, 800 * time.Millisecond}, size / .8},
		"full all the time": {[]time.Duration{2 * time.Second}, size / 2},
	} {
		w, end := fsyncWriter{shard: measure.NewRecorder(1, time.Second).Shard(0)}, time.Duration(0)
		for _, took := range tt.took {
			end += took
			w.synced = took
			w.observe(end, size, 500*time.Millisecond)
		}
		if got := w.lasting(end); got < .99*tt.want || got > 1.01*tt.want {
			t.Errorf("%s: %.0f bytes a second, want %.0f", name, got, tt.want)
		}
	}
}

// Each write tells the canary to keep away, which else would write among the flushes that are judged.
func TestFsyncAnswersTheCanary(t *testing.T) {
	canary := &CanaryHandle{writing: make(chan struct{}, 1)}
	p := &Fsync{Pattern: "append", Size: CanaryBytes, Concurrency: 1, MaxBytes: 1 << 20}
	measured, err := p.Run(t.Context(), &Env{Dir: t.TempDir(), Duration: 50 * time.Millisecond, Rand: rand.New(rand.NewPCG(1, 2)), Canary: canary})
	if err != nil {
		t.Fatal(err)
	}
	if writes, answers := measure.MergedRounds(measured[0].Rounds).Count(), int64(canary.answers.Load()); answers < writes {
		t.Errorf("%d answers for %d writes", answers, writes)
	}
}
