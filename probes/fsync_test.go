package probes

import (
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
		"constant rate":     {[]time.Duration{200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond, 200 * time.Millisecond}, 5 * size},
		"cache fills":       {[]time.Duration{100 * time.Millisecond, 100 * time.Millisecond, 100 * time.Millisecond, 800 * time.Millisecond}, size / .8},
		"cache always full": {[]time.Duration{2 * time.Second}, size / 2},
	} {
		w, end := fsyncWriter{shard: measure.NewRecorder(1, time.Second).Shard(0)}, time.Duration(0)
		for _, latency := range tt.latencies {
			end += latency
			w.syncLatency = latency
			w.observe(end, size, 500*time.Millisecond)
		}
		if got := w.sustainedRate(end); got < .99*tt.want || got > 1.01*tt.want {
			t.Errorf("%s: sustainedRate() = %.0f bytes/s, want %.0f", name, got, tt.want)
		}
	}
}

// Each write holds off the canary, whose own writes would disturb the measured fsyncs.
func TestFsyncNotifiesCanary(t *testing.T) {
	canary := &CanaryHandle{writing: make(chan struct{}, 1)}
	p := &Fsync{Size: SmallWrite, Concurrency: 1}
	measured, err := p.Run(t.Context(), &Env{Dir: t.TempDir(), Duration: 50 * time.Millisecond, Canary: canary})
	if err != nil {
		t.Fatal(err)
	}
	writes, notified := measured.Readings(measure.Fsync).Merged().Count(), int64(canary.stepOps.Load())
	if writes == 0 || notified < writes {
		t.Errorf("NoteProgress was called %d times, want at least %d", notified, writes)
	}
}

func TestSequentialWritesReuseBlocksOnThinVolume(t *testing.T) {
	p := &Throughput{}
	if change := p.Fit(Limits{}); change != "" {
		t.Errorf("Fit() on a thick volume = %q, want no change", change)
	}
	if change := p.Fit(Limits{Thin: true}); change == "" {
		t.Fatal("the probe did not adapt to a thin volume")
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "writer"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	w, data := &fsyncWriter{file: file}, make([]byte, p.files().Size)
	for range 9 {
		if err := p.files().write(w, data); err != nil {
			t.Fatal(err)
		}
	}
	if info, err := file.Stat(); err != nil || info.Size() != 8<<20 {
		t.Errorf("after 9 MiB of writes: %v, %v; want a file of 8 MiB", info, err)
	}
}
