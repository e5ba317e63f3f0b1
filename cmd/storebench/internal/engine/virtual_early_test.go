package engine

import (
	"testing"
	"time"

	"storebench/internal/virtual"
	"storebench/results"
)

// TestToldEarly: a volume that is sick all of the time is told within 10 s by quick and within 30 s by the
// others, one with spells once a round met one. A pass takes all rounds.
func TestToldEarly(t *testing.T) {
	flush := func(seconds float64) func(*virtual.Volume) {
		return func(v *virtual.Volume) { v.Commit.Median = seconds }
	}
	bandwidth := func(v *virtual.Volume) { v.Bandwidth = 2e6 }
	for _, test := range []struct {
		name, profile string
		trouble       func(*virtual.Volume)
		want          results.Status
		least, most   time.Duration
	}{
		{"healthy", "quick", flush(1e-3), results.Pass, 14 * time.Second, 20 * time.Second},
		{"flush 2.2 s", "quick", flush(2.2), results.Fail, 0, 10 * time.Second},
		{"flush 250 ms", "quick", flush(.25), results.Fail, 0, 10 * time.Second},
		{"100 IOPS", "quick", func(v *virtual.Volume) { v.IOPS = 100 }, results.Fail, 0, 10 * time.Second},
		{"2 MB/s", "quick", bandwidth, results.Fail, 0, 10 * time.Second},
		{"flush 2.2 s", "raft", flush(2.2), results.Fail, 0, 30 * time.Second},
		{"2 MB/s", "raft", bandwidth, results.Fail, 0, 30 * time.Second},
		{"flush 300 ms", syncAlways, flush(.3), results.Fail, 0, 30 * time.Second},
		{"stalls of 2.5 s", syncAlways, func(v *virtual.Volume) { v.Stalls = virtual.Spells{Every: 20, First: -17, Lasts: 2.5} }, results.Fail, 0, 30 * time.Second},
	} {
		for _, p := range virtualProfiles {
			if p.name != test.profile {
				continue
			}
			v, m := healthy()
			test.trouble(v)
			run, _ := virtualRun(t, p, 1, v, m)
			took, status := run.Ended.Sub(run.Started), results.Judge(run).Status
			if status != test.want || took < test.least || took > test.most {
				t.Errorf("%s, %s: %v after %v, want %v after %v to %v", test.name, p.name, status, took, test.want, test.least, test.most)
			}
		}
	}
}
