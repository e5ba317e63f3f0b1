package capacity

import (
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/testutil/runtest"
)

// More servers than were tested get less of a pool, but as much of their own disks.
func TestOutlookDividesAPoolAmongAllServers(t *testing.T) {
	own := runtest.Volume{Alone: runtest.Rates{IOPS: 3000, Throughput: 300e6}}
	pool := runtest.Pool(t, runtest.Rates{IOPS: 9000, Throughput: 900e6})
	for name, tt := range map[string]struct {
		check   *results.Check
		servers int
		iops    float64
		isShort bool
	}{
		"a pool as tested": {pool, 3, 3000, false},
		"a crowded pool":   {pool, 30, 300, true},
		"separate disks":   {runtest.Together(t, own, own, own), 30, 3000, false},
	} {
		w := tt.check.Volumes[0].Workload.Whole().Clone()
		w.Servers = tt.servers
		w.Streams[0].Count *= tt.servers / 3
		w.Streams[0].Consumers[0].Count *= tt.servers / 3
		w = w.At(workload.Scenario{})
		got, err := NewOutlook(Request{Saved: SavedCheck(tt.check), Workload: w, Thresholds: profiles.ForVolume(w)})
		if err != nil || got.Volume.IOPS != tt.iops || (got.Status == results.Fail) != tt.isShort {
			t.Errorf("%s: %v IOPS, %v (%v)", name, got.Volume.IOPS, got.Status, err)
		}
	}
}
