package evaluate

import (
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/testutil/runtest"
)

// recordedRuns caches the results of readRecorded by path, since several tests read the whole corpus.
var recordedRuns sync.Map

// readRecorded returns a run of the corpus with the current thresholds of its profile, so that a change to those is
// tested without recording again. Callers may change the copy as cloneRun allows.
func readRecorded(t *testing.T, path string) *results.Run {
	t.Helper()
	if run, ok := recordedRuns.Load(path); ok {
		return cloneRun(run.(*results.Run))
	}
	run := runtest.Read(t, path)
	p, err := profiles.Load(run.Profile.Name)
	if err != nil {
		t.Fatal(err)
	}
	run.Thresholds = slices.DeleteFunc(p.Thresholds, func(threshold profiles.Threshold) bool {
		return !threshold.When.Holds(run.Workload) || run.StepOf(threshold.Metric).Name == ""
	})
	recordedRuns.Store(path, run)
	return cloneRun(run)
}

// The device of this run completed 30 of the 440 IOPS that its workload needs. Its writes were up to 5 s late, but caught up.
func TestDemandOfRunThatFellBehind(t *testing.T) {
	run := readRecorded(t, "../testdata/corpus/cpu-contention-throttled.json.zst")
	if d := Run(run).Demand; d.Source != metrics.DemandProcessIOPS || d.WriteIOPS < 100 {
		t.Errorf("got %+v, want the IOPS that the stores requested", d)
	}
}

// TestCorpus evaluates the recorded runs. See internal/results/testdata/corpus/README.md.
func TestCorpus(t *testing.T) {
	const dir = "../testdata/corpus"
	tests := []struct {
		file        string
		truth, want results.Status // of the volume, and of this run
		cause       cause.Name     // of the most important problem
	}{
		{"healthy", pass, pass, ""},
		{"cpu-contention", pass, pass, ""},
		{"cpu-contention-throttled", fail, fail, cause.Throttle},
		{"fsync-15ms", warn, warn, cause.Device},
		{"fsync-300ms", fail, fail, cause.Device},
		{"iops-50", fail, fail, cause.Device},
		{"stall-5s", fail, fail, cause.Device},
		{"hang", fail, fail, cause.Device},
		{"io-error", fail, fail, cause.Device},
		{"noop-fsync", fail, inconclusive, ""},
		{"tmpfs", fail, fail, cause.FileSystem},
		{"burst-credit", warn, warn, cause.Device},
		{"soak-burst-credit", warn, results.Incomplete, cause.Device}, // it has no capacities
		{"cpu-quota", pass, pass, ""},
		{"cpu-contention-iops", warn, warn, cause.CPU},
		{"reduced-load", fail, inconclusive, ""},
		{"serial-fsyncs", warn, warn, cause.Device},
		{"sync-always", pass, pass, ""},
		{"random-reads", pass, pass, ""},
	}
	if files, _ := filepath.Glob(dir + "/*.zst"); len(files) != len(tests) {
		t.Errorf("%d files for %d tests", len(files), len(tests))
	}
	for _, tt := range tests {
		t.Run(tt.file, func(t *testing.T) {
			t.Parallel()
			run := readRecorded(t, filepath.Join(dir, tt.file+".json.zst"))
			v := Run(run)
			var found cause.Cause
			if problems := v.Problems(); len(problems) > 0 && problems[0].Cause != nil {
				found = *problems[0].Cause
			}
			if v.Status != tt.want || found.Name != tt.cause {
				t.Errorf("%v because of %v, want %v because of %q", v.Status, found, tt.want, tt.cause)
			}

			// A kernel that exposes less may make the verdict inconclusive, but must not make it wrong.
			for i := range run.Rounds {
				run.Rounds[i].System.Pressure = nil
			}
			if got := Run(run).Status; got != tt.truth && got != tt.want && got != inconclusive {
				t.Errorf("%v without PSI, want %v or inconclusive", got, tt.truth)
			}
		})
	}
}

func TestRecordedChecks(t *testing.T) {
	for file, want := range map[string][]string{
		"check":   nil,
		"cluster": nil,
		"slow":    {"iops_share: device"},
	} {
		v := Run(runtest.Read(t, "../../../docs/samples/"+file+".json.zst"))
		var got []string
		for _, f := range v.With(Failed) {
			got = append(got, f.ID()+": "+string(f.Cause.Name))
		}
		if !slices.Equal(got, want) || (v.Status == pass) != (want == nil) {
			t.Errorf("%s: %v with the failures %q, want %q", file, v.Status, got, want)
		}
	}
}

// TestRecordedSetups applies the current thresholds to the checks of setups on which real clusters ran. Each comment is
// the outcome of that cluster; see blind-throughput.csv and calibration-*.csv in internal/lab/results.
func TestRecordedSetups(t *testing.T) {
	const dir = "../testdata/corpus/cells"
	want := map[string]results.Status{
		"long-queue":    fail, // publishes timed out
		"periodic-sync": fail, // publishes timed out when the state was written during the sync
		"blind-01":      warn, // kept PASS
		"blind-02":      pass, // kept PASS
		"blind-03":      warn, // kept PASS
		"blind-04":      warn, // kept WARN
		"blind-05":      pass, // kept PASS
		"blind-06":      warn, // kept PASS
		"blind-07":      fail, // kept PASS: a known false FAIL, for a block write of 2.9 s
		"blind-08":      fail, // publishes timed out
		"blind-09":      fail, // publishes timed out
		"blind-10":      fail, // publishes timed out
		"blind-11":      fail, // publishes timed out
		"blind-12":      fail, // publishes timed out
		"small-9mb":     fail, // publishes timed out
		"small-12mb":    fail, // publishes timed out
		"small-13mb":    fail, // publishes timed out
		"small-17mb":    fail, // publishes timed out
		"small-19mb":    fail, // publishes timed out
		"small-20mb":    fail, // publishes timed out
	}
	files, _ := filepath.Glob(dir + "/*.zst")
	if len(files) != len(want) {
		t.Errorf("%d files for %d cells", len(files), len(want))
	}
	for name, status := range want {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			run := runtest.Read(t, filepath.Join(dir, name+".json.zst"))
			run.Thresholds = slices.DeleteFunc(profiles.ForVolume(run.Workload), func(threshold profiles.Threshold) bool {
				// The recordings have no fsyncs under load, and no server of those clusters was replaced.
				return slices.Contains([]metrics.Metric{metrics.FsyncSlowdown, metrics.ReplacementWait, metrics.ReplacementTime}, threshold.Metric)
			})
			run.Host.Writeback = nil // the lab wrote the real servers' files back as a kernel with the defaults does
			got := Run(run)
			if got.Status != status {
				t.Errorf("%v with the problems %v, want %v", got.Status, got.Problems(), status)
			}
		})
	}
}
