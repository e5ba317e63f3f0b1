package truth

import (
	"path/filepath"
	"testing"

	"storebench/cmd/storebench/internal/programtest"
	"storebench/internal/slowvolume"
	"storebench/internal/slowvolume/slowtest"
	"storebench/results"
)

// bench runs a benchmark of one probe on a volume with a fault.
func bench(t *testing.T, fault string, args ...string) (programtest.Outcome, results.Matrix) {
	t.Helper()
	volume := slowtest.Block(t, slowvolume.BlockConfig{FS: "ext4", Size: 1 << 30, Dir: t.TempDir(), Faults: slowtest.Faults(t, fault)})
	doc := filepath.Join(t.TempDir(), "bench.json")
	o := programtest.Run(t, append([]string{"bench", volume.Path(), "-o", "text", "-o", "json=" + doc}, args...)...)
	programtest.RequireCode(t, o, 0)
	programtest.Empty(t, volume.Path())
	run := programtest.Document(t, doc)
	return o, results.Evaluate(&run.Run)[0]
}

// Group commit makes fsync throughput grow with the writers, up to the volume's 100 IOPS.
func TestBenchSaturates(t *testing.T) {
	t.Parallel()
	o, m := bench(t, "iops 100", "--probe", "fsync", "--set", "max-bytes=1MiB", "--concurrency", "1,16,256")
	if !m.Knees[0].Saturated {
		t.Errorf("fsync does not saturate:\n%s", o.Stdout)
	}
}

// With 20 ms per flush, 32 elections queue behind a semaphore of 4.
func TestBenchShowsSemaphoreQueue(t *testing.T) {
	t.Parallel()
	o, m := bench(t, "flush 20ms", "--probe", "term-vote", "--set", "mode=storm", "--raft-groups", "32", "--io-semaphore", "4,4096", "--rounds", "5")
	if e := m.Semaphore; e == nil || !e.Limited || e.Queued.At[results.SemaphoreAxis] != "4" {
		t.Errorf("the semaphore of 4 is not the bottleneck:\n%s", o.Stdout)
	}
}
