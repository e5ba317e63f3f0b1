package capacity

import (
	"testing"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
)

// More servers than were tested may get less of a pool, but get as much of their own disks.
func TestOutlookDividesAPoolAmongAllServers(t *testing.T) {
	own := runtest.Volume{Alone: runtest.Rates{IOPS: 3000, Throughput: 300e6}}
	pool := runtest.Pool(t, runtest.Rates{IOPS: 9000, Throughput: 900e6})
	for name, tt := range map[string]struct {
		check   *results.Check
		servers int
		want    results.Status
	}{
		"a pool as tested": {pool, 3, results.Pass},
		"a crowded pool":   {pool, 60, results.Inconclusive}, // 400 IOPS each are 267% of the pool, if all are on it
		"separate disks":   {runtest.Together(t, own, own, own), 60, results.Pass},
	} {
		w := tt.check.Volumes[0].Workload.Whole().Clone()
		w.Servers = tt.servers
		w.Streams[0].Rate *= float64(tt.servers / 3)
		w.Streams[0].Count *= tt.servers / 3
		w.Streams[0].Consumers[0].Count *= tt.servers / 3
		w = w.At(workload.Scenario{})
		got, err := NewOutlook(Request{Saved: SavedCheck(tt.check), Workload: w, Thresholds: tt.check.Volumes[0].Thresholds})
		if err != nil || got.Status != tt.want || got.Today.Verdict.Has(evaluate.RuleBackend) != (tt.want != results.Pass) {
			t.Errorf("%s: %v, want %v (%v)", name, got.Status, tt.want, err)
		}
	}
}
