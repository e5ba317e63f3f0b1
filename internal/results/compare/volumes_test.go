package compare

import (
	"testing"
	"time"

	"storebench/internal/results"
	"storebench/internal/testutil/runtest"
)

// onNight makes run that of a storage class on a night.
func onNight(night int, check *results.Check) *results.Check {
	started := runtest.Started.Add(time.Duration(night) * 24 * time.Hour)
	check.Recording().Started = started
	for _, run := range check.Volumes {
		run.ID = started.Format(time.DateOnly)
		run.Labels = map[string]string{"storage-class": "ceph"}
	}
	return check
}

func TestHistoryOfVolumesTogether(t *testing.T) {
	healthy := runtest.Volume{Alone: runtest.Rates{IOPS: 9000, Throughput: 900e6}}
	slower := runtest.Volume{Alone: runtest.Rates{IOPS: 9000, Throughput: 120e6}}
	together := NewEntry(onNight(0, runtest.Together(t, healthy, healthy, healthy)), "")
	single := NewEntry(onNight(0, runtest.Limited(t, healthy.Alone).Whole()), "")
	for name, tt := range map[string]struct {
		earlier             Entry
		last                runtest.Volume
		baseline, regressed bool
	}{
		"unchanged":            {together, healthy, true, false},
		"one volume is slower": {together, slower, true, true},
		// Each volume of a pool has less than a single one, which is no regression.
		"after single volumes": {single, slower, false, false},
	} {
		run := onNight(1, runtest.Together(t, healthy, healthy, tt.last))
		repeat := NewHistory([]Entry{tt.earlier}).Apply(run, nil)
		if hasBaseline := run.Gate().Baseline.Good > 0; hasBaseline != tt.baseline || repeat != tt.regressed {
			t.Errorf("%s: measures again: %t, with the gate %+v", name, repeat, run.Gate())
		}
	}
}

func TestVolumesTogetherRankAsTheirWorst(t *testing.T) {
	fast := runtest.Volume{Alone: runtest.Rates{IOPS: 9000, Throughput: 900e6}}
	slow := runtest.Volume{Alone: runtest.Rates{IOPS: 100, Throughput: 900e6}}
	c, err := New([]Group{
		{Name: "uneven", Runs: []SavedRun{NewSavedRun(onNight(0, runtest.Together(t, fast, fast, slow)), "")}},
		{Name: "pool", Runs: []SavedRun{NewSavedRun(onNight(1, runtest.Pool(t, fast.Alone)), "")}},
	}, Options{})
	if err != nil || c.Recommended != "pool" || !c.Candidates[1].Fails() {
		t.Errorf("got %+v, %v", c, err)
	}
}
