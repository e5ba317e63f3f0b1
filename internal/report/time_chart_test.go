package report_test

import (
	"slices"
	"testing"
	"time"

	"storebench/internal/report/plot"
	"storebench/internal/testutil/runtest"
)

// The idle rounds lie on both sides of the workload, whose slow periods the chart must show.
func TestFsyncsOverTime(t *testing.T) {
	run := runtest.New(t, runtest.Repeat(2, runtest.Latencies(runtest.Ops(100, time.Millisecond))))
	runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 450, RequestedIOPS: 450, Written: 1e6})
	run.Rounds[1].Start = run.Started.Add(50 * time.Second)
	run.Rounds[2].Start = run.Started.Add(5 * time.Second)
	runtest.AddFsyncsUnderLoad(run, 40*time.Second, runtest.SlowPeriods(20*time.Millisecond, 2*time.Second, 10*time.Second))

	median := plot.NewTimeAxis(&run.Recording).FsyncsChart().Series[0]
	isSlow := func(y *float64) bool { return y != nil && *y > 0.015 }
	if !slices.ContainsFunc(median.Y, isSlow) || median.X[0] > 1 || median.X[len(median.X)-1] < 50 {
		t.Errorf("the medians from %v to %v s lack a slow period or an idle round", median.X[0], median.X[len(median.X)-1])
	}
}
