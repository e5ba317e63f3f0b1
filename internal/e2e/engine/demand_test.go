//go:build e2e && linux

package engine_test

import (
	"math"
	"strings"
	"testing"

	"storebench/internal/simulate/faultfs"
	"storebench/internal/testutil/runtest"
	"storebench/internal/testutil/volumetest"
	"storebench/results/capacity"
)

// The formula behind plan --requirements agrees with the demand that check measures. The loads are
// light, so that the counts do not depend on the speed of the machine.
func TestDemandFormula(t *testing.T) {
	const (
		tolerance = 0.25
		// A short round counts the first write of each file, and a journal commit or two.
		slackIOPS, slackBytes = 10, 100e3
	)
	for _, tt := range []struct{ name, flags string }{
		{"stream", "--rate 500 --streams 2 --consumers 20"},
		{"workqueue", "--kind workqueue --rate 500 --streams 2 --consumers 10"},
		{"interest", "--kind interest --rate 500 --streams 2 --consumers 10 --fanout 2"},
		{"kv", "--kind kv --rate 1000 --streams 4 --keys 10000 --consumers 100 --fanout 25"},
		{"sync always", "--sync always --rate 40 --streams 1 --consumers 1"},
		{"sync always, R1 workqueue", "--sync always --kind workqueue --replicas 1 --rate 40 --streams 1 --consumers 1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			volume := volumetest.Block(t, faultfs.BlockConfig{FS: "ext4", Dir: t.TempDir()})
			flags := append(strings.Fields(tt.flags), "--size", "1KiB", "--profile", writeProfile(t, "probe: workload, duration: 6s", shortFsync))
			run := runtest.Read(t, runCheck(t, volume.Path(), flags...).file)
			measured, formula := capacity.Demand(run), run.Profile.Workload.Demand()
			if measured == nil {
				t.Fatal("the run measured no demand")
			}
			t.Logf("formula %.1f IOPS, %.2f MB/s; measured %.1f IOPS, %.2f MB/s (%s)",
				formula.WriteIOPS, formula.Throughput/1e6, measured.WriteIOPS, measured.Throughput/1e6, measured.Source)
			near := func(got, want, slack float64) bool { return math.Abs(got-want) <= max(tolerance*want, slack) }
			if !near(formula.WriteIOPS, measured.WriteIOPS, slackIOPS) || !near(formula.Throughput, measured.Throughput, slackBytes) {
				t.Errorf("the formula is off by more than %.0f%%", 100*tolerance)
			}
		})
	}
}
