package runtest

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
)

// Rates are the IOPS and the bytes per second of a volume.
type Rates struct{ IOPS, Throughput float64 }

// The need of the workload in the runs of Limited and Together.
const (
	NeededIOPS       = 400
	NeededThroughput = 20e6
)

// Limited returns the check of one volume with the given rates, under the built-in thresholds on IOPS and throughput.
// Nothing else in it is a problem.
func Limited(t testing.TB, rates Rates) *results.Run {
	t.Helper()
	run := Empty(t)
	for _, threshold := range profiles.ForVolume(run.Workload) {
		if threshold.Metric.Is(metrics.Utilization) {
			run.Thresholds = append(run.Thresholds, threshold)
		}
	}
	AddScalar(run, metrics.WriteIOPS, rates.IOPS)
	step := AddScalar(run, metrics.WriteThroughput, rates.Throughput)
	step.Metrics = append(step.Metrics, metrics.BackendUtilization)
	AddDemand(run, WorkloadIO{IOPS: NeededIOPS, RequestedIOPS: NeededIOPS, Written: NeededThroughput})
	return Complete(run)
}

// Volume has the rates of a volume while the others are idle, and while they are saturated too. Without Together, those
// are the same.
type Volume struct{ Alone, Together Rates }

// Together returns a check of several volumes at once, which are named nats-0:/data and so on.
func Together(t testing.TB, volumes ...Volume) *results.Check {
	t.Helper()
	var runs []*results.Run
	for _, v := range volumes {
		run := Limited(t, cmp.Or(v.Together, v.Alone))
		run.Alone = measure.Rounds{
			Round(measure.Value(metrics.WriteIOPS, v.Alone.IOPS)),
			Round(measure.Value(metrics.WriteThroughput, v.Alone.Throughput)),
		}
		runs = append(runs, run)
	}
	return Join(runs...)
}

// Join makes runs the volumes of one check, and names them nats-0:/data and so on.
func Join(runs ...*results.Run) *results.Check {
	var names []string
	for i, run := range runs {
		run.Name = fmt.Sprintf("nats-%d:/data", i)
		names = append(names, run.Name)
	}
	leader := runs[0].Recording
	leader.Name = ""
	leader.Rounds = nil
	leader.Alone = nil
	leader.Incidents = nil
	leader.Volume = system.Volume{Path: strings.Join(names, ", ")}
	return results.NewCheck(&leader, runs...)
}

// Pool returns a check of three volumes that share the given rates evenly.
func Pool(t testing.TB, rates Rates) *results.Check {
	t.Helper()
	v := Volume{Alone: rates, Together: Rates{rates.IOPS / 3, rates.Throughput / 3}}
	return Together(t, v, v, v)
}
