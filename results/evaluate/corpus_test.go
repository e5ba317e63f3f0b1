package evaluate

import (
	"path/filepath"
	"slices"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/cause"
)

// TestCorpus evaluates the recorded runs. See results/testdata/corpus/README.md.
func TestCorpus(t *testing.T) {
	const dir = "../testdata/corpus"
	tests := []struct {
		file        string
		truth, want results.Status // of the volume, and of this run
		cause       cause.Name     // of the most important problem
	}{
		{"healthy", pass, pass, ""},
		{"cpu-contention", pass, pass, ""},
		{"cpu-contention-throttled", fail, inconclusive, cause.CPU},
		{"fsync-15ms", warn, warn, cause.Device},
		{"fsync-300ms", fail, fail, cause.Device},
		{"iops-50", fail, fail, cause.Device},
		{"stall-5s", fail, fail, cause.Device},
		{"hang", fail, fail, cause.Device},
		{"io-error", fail, fail, cause.Device},
		{"noop-fsync", fail, inconclusive, ""},
		{"tmpfs", fail, fail, cause.FileSystem},
		{"burst-credit", warn, warn, cause.Device},
		{"soak-burst-credit", warn, warn, cause.Device},
		{"virtual-cpu-quota", pass, pass, ""},
		{"virtual-sync-always-300ms", fail, fail, cause.Device},
	}
	if files, _ := filepath.Glob(dir + "/*.zst"); len(files) != len(tests) {
		t.Errorf("%d files for %d tests", len(files), len(tests))
	}
	for _, tt := range tests {
		t.Run(tt.file, func(t *testing.T) {
			t.Parallel()
			run := runtest.Read(t, filepath.Join(dir, tt.file+".json.zst"))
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
			if got := Run(run).Status; got != tt.truth && got != inconclusive {
				t.Errorf("%v without PSI, want %v or inconclusive", got, tt.truth)
			}
		})
	}
}

func TestRecordedChecks(t *testing.T) {
	for file, want := range map[string][]string{
		"check":   nil,
		"cluster": nil,
		"slow":    {"iops_share: device", "restart.max: device"},
	} {
		v := Run(runtest.Read(t, "../../docs/samples/"+file+".json.zst"))
		var got []string
		for _, f := range v.With(Failed) {
			got = append(got, f.ID()+": "+string(f.Cause.Name))
		}
		if !slices.Equal(got, want) || (v.Status == pass) != (want == nil) {
			t.Errorf("%s: %v with the failures %q, want %q", file, v.Status, got, want)
		}
	}
}
