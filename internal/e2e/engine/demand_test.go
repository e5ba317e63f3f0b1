//go:build e2e && linux

package engine_test

import (
	"math"
	"strings"
	"testing"

	"storebench/internal/faultfs"
	"storebench/internal/testutil/volumetest"
)

// The formula behind plan --requirements agrees with the demand that check measures. The loads are
// light, so that the counts do not depend on the speed of the machine, and so that their Raft logs reach the
// disk: above that rate, the formula is an upper bound.
func TestDemandFormula(t *testing.T) {
	const (
		tolerance = 0.25
		// A short round counts the first write of each file, and a journal commit or two.
		slackIOPS, slackBytes = 10, 100e3
	)
	for _, tt := range []struct {
		name, flags string
		groups      []string
	}{
		{"stream", "--rate 300 --streams 2 --consumers 20", nil},
		{"workqueue", "--kind workqueue --rate 300 --streams 2 --consumers 10", nil},
		{"interest", "--kind interest --rate 300 --streams 2 --consumers 10 --fanout 2", nil},
		{"kv", "--kind kv --rate 600 --streams 4 --keys 10000 --consumers 100 --fanout 25", nil},
		{"sync always", "--sync always --rate 40 --streams 1 --consumers 1", nil},
		{
			"sync always, R1 workqueue",
			"--sync always --kind workqueue --replicas 1 --rate 40 --streams 1 --consumers 1", nil,
		},
		{"several groups", "", []string{
			"{name: events, rate: 500, size: 2KiB, replicas: 1, consumers: [{count: 5}]}",
			"{name: jobs, count: 2, rate: 200, size: 1KiB, config: {retention: workqueue}, consumers: [{count: 4}]}",
			"{name: sessions, rate: 200, size: 256, keys: 1000, config: {max_msgs_per_subject: 1}}",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			volume := volumetest.Block(t, faultfs.BlockConfig{FS: "ext4", Dir: t.TempDir()})
			profile := writeProfile(t, "steps: [workload], duration: 10s", tt.groups...)
			run := runCheck(t, volume.Path(), append(strings.Fields(tt.flags), "--profile", profile)...).result()
			measured, formula := run.Verdict.Demand, run.Workload.Demand()
			if measured == nil {
				t.Fatal("the run measured no demand")
			}
			expected, moved := formula.WriteThroughput+formula.ReadThroughput, measured.WriteThroughput+measured.ReadThroughput
			t.Logf("formula %.1f IOPS, %.2f MB/s; measured %.1f IOPS, %.2f MB/s (%s)",
				formula.WriteIOPS, expected/1e6, measured.WriteIOPS, moved/1e6, measured.Source)
			near := func(got, want, slack float64) bool { return math.Abs(got-want) <= max(tolerance*want, slack) }
			if !near(formula.WriteIOPS, measured.WriteIOPS, slackIOPS) || !near(expected, moved, slackBytes) {
				t.Errorf("the formula is off by more than %.0f%%", 100*tolerance)
			}
		})
	}
}
