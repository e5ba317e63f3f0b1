package evaluate

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/cause"
	"storebench/results/measure"
)

// TestCorpus evaluates the recorded runs. See results/testdata/corpus/README.md.
func TestCorpus(t *testing.T) {
	const dir = "../testdata/corpus"
	const pass, warn, inconclusive, fail = results.Pass, results.Warn, results.Inconclusive, results.Fail
	tests := []struct {
		file        string
		truth, want results.Status // of the volume, and of this run
		cause       cause.Name     // of the most important problem
		rule        string         // disabling it must change a finding
	}{
		{"healthy", pass, pass, "", ""},
		{"cpu-contention", pass, pass, "", ""},
		{"cpu-contention-throttled", fail, inconclusive, cause.CPU, "host shortage"},
		{"fsync-15ms", warn, warn, cause.Device, ""},
		{"fsync-300ms", fail, fail, cause.Device, ""},
		{"iops-50", fail, fail, cause.Device, ""},
		{"stall-5s", fail, fail, cause.Device, ""},
		{"hang", fail, fail, cause.Device, "incidents"},
		{"io-error", fail, fail, cause.Device, "incidents"},
		{"noop-fsync", fail, inconclusive, "", "no-op fsync"},
		{"tmpfs", fail, fail, cause.FileSystem, "durability"},
		{"burst-credit", warn, warn, cause.Device, "change point"},
		{"soak-burst-credit", warn, warn, cause.Device, "change point"},
		{"virtual-cpu-quota", pass, pass, "", "CPU contention"},
		{"virtual-short-stalls", warn, warn, cause.Device, "canary tail"},
		{"virtual-sync-always-300ms", fail, fail, cause.Device, "canary median"},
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
			if tt.truth == fail && found.IsHostContention() && !strings.Contains(strings.Join(found.Evidence, "; "), "signs of a slow volume") {
				t.Errorf("no evidence against the volume in %q", found.Evidence)
			}
			sameStatus := func(a, b results.Finding) bool { return a.Status == b.Status }
			if tt.rule != "" && slices.EqualFunc(v.Findings, withoutRule(tt.rule).run(run).Findings, sameStatus) {
				t.Errorf("the rule %q has no effect", tt.rule)
			}

			// A kernel that exposes less may make the verdict inconclusive, but must not make it wrong.
			for _, hide := range []func(*measure.Context){
				func(c *measure.Context) { c.CPUWait = nil },
				func(c *measure.Context) { c.Pressure = nil },
			} {
				for _, m := range run.Measurements() {
					for i := range m.Rounds {
						hide(&m.Rounds[i].Context)
					}
				}
				got := Run(run).Status
				if got != tt.truth && got != inconclusive && (tt.truth != pass || got != warn) {
					t.Errorf("%v with fewer kernel statistics, want %v or inconclusive", got, tt.truth)
				}
			}
		})
	}
}
