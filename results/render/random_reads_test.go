package render

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/profiles/workload"
)

// These gets take about 40% of the throughput. A burst of them explains a pause of 3 s, but not one of a minute.
func TestCauseOfPauseWithUncachedGets(t *testing.T) {
	for pause, wantBurst := range map[time.Duration]bool{3 * time.Second: true, time.Minute: false} {
		run := passRun(t)
		removeStep(run, "throughput")
		run.Workload.Streams = []workload.StreamGroup{
			{Count: 1, Replicas: 1, Rate: 10, GetRate: 20, Size: 8 << 10, Stored: 570 << 20},
		}
		run.Workload.Server.Memory = 1 << 30
		addCapacity(t, run, 3000, 50e6, 0.01)
		runtest.AddScalar(run, metrics.BlockLoad, 50e6)
		runtest.AddStep(run, "pause", runtest.LatenciesOf(metrics.BlockWrite, runtest.Ops(1, pause)))
		failUnless(t, run, "block_write.max < 2500ms", "Publishers time out.")

		e := NewCheck(run).explain()
		namesBurst := strings.Contains(e.Cause, "burst of uncached gets")
		offersMemory := strings.Contains(e.Fix, "of memory")
		if namesBurst != wantBurst || offersMemory != wantBurst {
			t.Errorf("a pause of %v:\n%s\n%s", pause, e.Cause, e.Fix)
		}
	}
}
