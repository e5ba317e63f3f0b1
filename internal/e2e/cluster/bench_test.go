//go:build e2e && linux

package cluster

import (
	"testing"

	"storebench/internal/testutil/clitest"
	"storebench/results"
	"storebench/results/capacity"
)

// This is the mechanism of nats-server issue 8434: on a slow volume, 32 concurrent elections queue behind
// an I/O semaphore of 4. With 4,096 they never wait.
func TestBenchShowsSemaphoreQueue(t *testing.T) {
	t.Parallel()
	tgt := newTarget(t, "flush 20ms")
	o, result := run(t, "bench", tgt.dir, "--probe", "term-vote", "--set", "mode=storm", "--raft-groups", "32", "--io-semaphore", "4,4096", "--rounds", "1")
	clitest.RequireCode(t, o, 0)
	effect := capacity.Matrices(&result.Run)[0].Semaphore
	if effect == nil || effect.Queued.At[results.SemaphoreAxis] != "4" || effect.Larger == nil {
		t.Fatalf("semaphore effect = %+v, want a queue at size 4", effect)
	}
	if wait := *effect.Queued.SemaphoreWait; wait < 0.020 {
		t.Errorf("mean wait at size 4 = %v s, want at least one fsync (20ms)", wait)
	}
	if wait := effect.Larger.SemaphoreWait; wait != nil && *wait > 0 {
		t.Errorf("mean wait at size 4096 = %v s, want 0", *wait)
	}
}
