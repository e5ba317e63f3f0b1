package evaluate

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/testutil/runtest"
)

const (
	gib      = 1 << 30
	ebsModel = "Amazon Elastic Block Store"
)

// burstingRun returns a check of a workload of 400 IOPS, on a volume that reached some IOPS and 125 MB/s.
func burstingRun(t *testing.T, model string, size int64, iops float64) *results.Run {
	t.Helper()
	run := runtest.Empty(t)
	runtest.AddScalar(run, metrics.WriteIOPS, iops)
	runtest.AddScalar(run, metrics.WriteThroughput, 125e6)
	runtest.Complete(run)
	run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "iops_share < 100%", profiles.LevelWarn))
	run.Host.InstanceType = "m6i.32xlarge" // it has no burst credits
	run.Volume.Device.Model = model
	run.Volume.SizeBytes = size
	run.Volume.AvailableBytes = size
	run.VolumeType = &results.VolumeType{}
	return run
}

func TestBurstCreditsEarnNoPass(t *testing.T) {
	for _, tt := range []struct {
		name, model, volumeType string
		size                    int64
		iops                    float64
		want                    results.Status
	}{
		{"may be gp2", ebsModel, "", 10 * gib, 3000, results.Inconclusive},
		{"is gp2", ebsModel, "gp2", 10 * gib, 3000, results.Fail},
		{"is gp3", ebsModel, "gp3", 10 * gib, 3000, results.Pass},
		{"has no published limits", ebsModel, results.OtherVolumeType, 10 * gib, 3000, results.Pass},
		{"its baseline would warn", ebsModel, "", 120 * gib, 3000, results.Warn},
		{"its baseline suffices", ebsModel, "", 500 * gib, 3000, results.Pass},
		{"faster than any burst", ebsModel, "", 10 * gib, 16000, results.Pass}, // in rounds of one second
		{"may be a small Azure disk", "Msft Virtual Disk", "", 16 * gib, 3000, results.Inconclusive},
		{"a local disk", "Amazon EC2 NVMe Instance Storage", "", 10 * gib, 3000, results.Pass},
		{"slower than its type", ebsModel, "gp3", 10 * gib, 100, results.Fail},
	} {
		run := burstingRun(t, tt.model, tt.size, tt.iops)
		run.SetVolumeType(tt.volumeType, 0)
		if got := Run(run).Status; got != tt.want {
			t.Errorf("%s: %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestBurstCreditsGiveVerdictOfEachType(t *testing.T) {
	run := burstingRun(t, ebsModel, 10*gib, 3000)
	got := map[string]results.Status{}
	for _, possible := range Run(run).Problems()[0].Types {
		got[possible.Name] = possible.Status
	}
	want := map[string]results.Status{"gp2": results.Fail, "gp3": results.Pass}
	for name := range got {
		if _, wanted := want[name]; !wanted && got[name] == results.Pass {
			delete(got, name) // a provisioned type
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestVolumeSizeSetsLimitsOfType(t *testing.T) {
	run := burstingRun(t, "", 10*gib, 3000)
	run.SetVolumeType("gp2", 200*gib)
	if got := *ValueOf(run, metrics.WriteIOPS); got != 600 {
		t.Errorf("%v IOPS, want the baseline of 200 GiB, 600", got)
	}
}

// A large volume exceeds the limits of a small gp2, but may still be of that type.
func TestStandInForSmallerVolumeEarnsNoPass(t *testing.T) {
	run := burstingRun(t, ebsModel, 3000*gib, 9000)
	run.SetVolumeType("", 10*gib)
	if got := Run(run).Status; got != results.Inconclusive {
		t.Errorf("got %v, want %v", got, results.Inconclusive)
	}
}

func TestVolumeSizeSetsFreeSpace(t *testing.T) {
	for name, tt := range map[string]struct {
		tested, available, given int64
		want                     results.Status
	}{
		"no size":                  {10 * gib, 10 * gib, 0, results.Fail},
		"a larger volume":          {10 * gib, 10 * gib, 200 * gib, results.Pass},
		"not large enough":         {10 * gib, 10 * gib, 140 * gib, results.Fail},
		"a smaller volume":         {1000 * gib, 1000 * gib, 140 * gib, results.Fail},
		"the tested one, but full": {196 * gib, 10 * gib, 200 * gib, results.Fail},
		"an unknown tested size":   {0, 0, 140 * gib, results.Fail},
	} {
		run := burstingRun(t, "", tt.tested, 3000)
		run.Volume.AvailableBytes = tt.available
		run.Workload.Streams[0].Stored = 100 * gib // which takes a volume of 145 GiB
		run.SetVolumeType("", tt.given)
		if v := Run(run); v.Status != tt.want || v.Has(RuleSpace) != (tt.want == results.Fail) {
			t.Errorf("%s: %v with %+v, want %v", name, v.Status, v.Problems(), tt.want)
		}
	}
}
