package probes

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"storebench/results/measure"
)

func TestThroughputIgnoresInitialCache(t *testing.T) {
	const size = 4 << 20
	for name, tt := range map[string]struct {
		latencies []time.Duration // of each write and sync
		want      float64         // bytes/s
	}{
		"even":              {[]time.Duration{200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond}, 5 * size},
		"full by the end":   {[]time.Duration{100 * time.Millisecond, 100 * time.Millisecond, 100 * time.Millisecond, 800 * time.Millisecond}, size / .8},
		"full all the time": {[]time.Duration{2 * time.Second}, size / 2},
	} {
		w, end := fsyncWriter{shard: measure.NewRecorder(1, time.Second).Shard(0)}, time.Duration(0)
		for _, latencies := range tt.latencies {
			end += latencies
			w.syncLatency = latencies
			w.observe(end, size, 500*time.Millisecond)
		}
		if got := w.sustainedRate(end); got < .99*tt.want || got > 1.01*tt.want {
			t.Errorf("%s: %.0f bytes a second, want %.0f", name, got, tt.want)
		}
	}
}

// Otherwise the canary's writes would disturb the measured fsyncs.
func TestFsyncNotifiesCanary(t *testing.T) {
	canary := &CanaryHandle{writing: make(chan struct{}, 1)}
	p := &Fsync{Pattern: "append", Size: CanaryBytes, Concurrency: 1, MaxBytes: 1 << 20}
	measured, err := p.Run(t.Context(), &Env{Dir: t.TempDir(), Duration: 50 * time.Millisecond, Rand: rand.New(rand.NewPCG(1, 2)), Canary: canary})
	if err != nil {
		t.Fatal(err)
	}
	if writes, notified := measure.MergedRounds(measured[0].Rounds).Count(), int64(canary.stepOps.Load()); notified < writes {
		t.Errorf("%d answers for %d writes", notified, writes)
	}
}

func TestSequentialWritesReuseBlocksOnThinVolume(t *testing.T) {
	p := &Fsync{Size: 1 << 20, Concurrency: 1, Pattern: "sequential", MaxBytes: 32 << 20}
	if change := Fit(p, Limits{}); change != "" {
		t.Errorf("on an ordinary volume: %s", change)
	}
	if change := Fit(p, Limits{Thin: true}); change == "" {
		t.Fatal("the probe did not adapt to a thin volume")
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "writer"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w, data := &fsyncWriter{file: file}, make([]byte, p.Size)
	for range 9 {
		if err := p.write(w, data); err != nil {
			t.Fatal(err)
		}
	}
	if info, err := file.Stat(); err != nil || info.Size() != 8<<20 {
		t.Errorf("after 9 MiB of writes: %v, %v; want a file of 8 MiB", info, err)
	}
}
