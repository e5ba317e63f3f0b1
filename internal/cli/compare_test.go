package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/testutil/runtest"
	"storebench/results"
)

func TestRankingExitCode(t *testing.T) {
	t.Parallel()
	corpus := filepath.Join(repositoryRoot, "results", "testdata", "corpus")
	tests := []struct {
		a, b string
		want int
	}{
		{filepath.Join(corpus, "tmpfs"), "testdata/runs/fail", exitFail},
		{filepath.Join(corpus, "tmpfs"), "testdata/runs/incomplete", exitInconclusive},
		{"testdata/runs/pass", "testdata/runs/fail", exitPass},
	}
	for _, test := range tests {
		if _, err := executeRoot(t, "compare", "--by", "class", test.a+".json.zst", test.b+".json.zst"); exitCode(err) != test.want {
			t.Errorf("%s and %s: %v, want exit code %d", test.a, test.b, err, test.want)
		}
	}
}

// A fault in a trial fails the volume in a comparison, as it does in the report of the plan.
func TestComparePlanWithFault(t *testing.T) {
	t.Parallel()
	healthy := filepath.Join(repositoryRoot, "docs", "samples", "capacity.json.zst")
	for _, kind := range results.VolumeFaults {
		file := runtest.ReadFile(t, healthy)
		file.Plan.Check.ID = "faulty"
		file.Plan.Incidents = []results.Incident{{Kind: kind, Step: "workload", At: file.Plan.Ended}}
		faulty := filepath.Join(t.TempDir(), "plan.json")
		if err := saveRun(t.Context(), faulty, file); err != nil {
			t.Fatal(err)
		}
		if _, err := executeRoot(t, "compare", "--fail-on-regression", "20%", healthy, faulty); exitCode(err) != exitFail {
			t.Errorf("%s: %v, want exit code %d", kind, err, exitFail)
		}
	}
}

// savedBench writes the result file of a benchmark to dir, and returns its path.
func savedBench(t *testing.T, dir string) string {
	t.Helper()
	bench := runtest.Bench([]results.Settings{{Concurrency: 1}},
		func(results.Settings) []float64 { return []float64{100} })
	path := filepath.Join(dir, "bench.json")
	if err := saveRun(t.Context(), path, results.File{Bench: bench}); err != nil {
		t.Fatal(err)
	}
	return path
}

// A ranking leaves a benchmark out with a warning. As one of two sides, it is an error.
func TestCompareBenchmark(t *testing.T) {
	t.Parallel()
	const pass, warn = "testdata/runs/pass.json.zst", "testdata/runs/warn.json.zst"
	dir := t.TempDir()
	bench := savedBench(t, dir)
	out, err := executeRoot(t, "compare", pass, warn, dir)
	if err != nil || !strings.Contains(out, "bench.json was left out: it is a benchmark") ||
		strings.Contains(out, "NO RESULT") {
		t.Errorf("ranking: %v\n%s", err, out)
	}
	for _, args := range [][]string{
		{"compare", pass, dir},
		{"compare", pass, bench},
		{"compare", "--fail-on-regression", "20%", pass, "--", warn, bench},
	} {
		_, err := executeRoot(t, args...)
		if exitCode(err) != exitUsage || !strings.Contains(errorText(err), "benchmark") {
			t.Errorf("%q: got %v, want a usage error that names the benchmark", args, err)
		}
	}
}
