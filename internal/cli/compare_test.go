package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/results"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
)

func TestRankingExitCode(t *testing.T) {
	t.Parallel()
	corpus := filepath.Join(repositoryRoot, "internal", "results", "testdata", "corpus")
	tests := []struct {
		a, b string
		want int
	}{
		{filepath.Join(corpus, "tmpfs"), "testdata/runs/fail", command.ExitFail},
		{filepath.Join(corpus, "tmpfs"), "testdata/runs/incomplete", command.ExitInconclusive},
		{"testdata/runs/pass", "testdata/runs/fail", command.ExitPass},
	}
	for _, test := range tests {
		if _, err := executeRoot(t, "compare", "--by", "class", test.a+".json.zst", test.b+".json.zst"); command.ExitCode(err) != test.want {
			t.Errorf("%s and %s: %v, want exit code %d", test.a, test.b, err, test.want)
		}
	}
}

// A fault in a trial fails the volume in a comparison, as it does in the report of the plan.
func TestComparePlanWithFault(t *testing.T) {
	t.Parallel()
	healthy := filepath.Join(repositoryRoot, "docs", "samples", "capacity.json.zst")
	for _, kind := range cases.Sample(results.VolumeFaults, 1) {
		file := runtest.ReadFile(t, healthy)
		file.Plan.Check.ID = "faulty"
		file.Plan.Incidents = []results.Incident{{Kind: kind, Step: "workload", At: file.Plan.Ended}}
		faulty := filepath.Join(t.TempDir(), "plan.json")
		if err := command.SaveRun(t.Context(), faulty, file); err != nil {
			t.Fatal(err)
		}
		if _, err := executeRoot(t, "compare", "--fail-on-regression", "20%", healthy, faulty); command.ExitCode(err) != command.ExitFail {
			t.Errorf("%s: %v, want exit code %d", kind, err, command.ExitFail)
		}
	}
}

// savedBench writes the result file of a benchmark to dir, and returns its path.
func savedBench(t *testing.T, dir string) string {
	t.Helper()
	bench := runtest.Bench([]results.Settings{{Concurrency: 1}},
		func(results.Settings) []float64 { return []float64{100} })
	path := filepath.Join(dir, "bench.json")
	if err := command.SaveRun(t.Context(), path, results.File{Bench: bench}); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCompareBenchmarks(t *testing.T) {
	t.Parallel()
	save := func(dir, id, class string, concurrency int) string {
		bench := runtest.Bench([]results.Settings{{Concurrency: concurrency}},
			func(results.Settings) []float64 { return []float64{100, 100} })
		bench.ID = id
		bench.Labels = map[string]string{"class": class}
		path := filepath.Join(dir, id+".json")
		if err := command.SaveRun(t.Context(), path, results.File{Bench: bench}); err != nil {
			t.Fatal(err)
		}
		return path
	}
	dir, elsewhere := t.TempDir(), t.TempDir()
	gp3, io2 := save(dir, "a", "gp3", 1), save(dir, "b", "io2", 1)
	gp3Again, unmatched := save(elsewhere, "c", "gp3", 1), save(elsewhere, "d", "nfs", 8)

	for _, test := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{dir}, command.ExitPass, "gp3 (1 run) and io2 (1 run), in 1 row"},
		{[]string{io2, gp3}, command.ExitPass, "gp3 (1 run) and io2 (1 run), in 1 row"},
		{[]string{dir, elsewhere, "-v"}, command.ExitPass, "Only nfs measured 1 row of block write (concurrency 8)"},
		{[]string{gp3, gp3Again}, command.ExitPass, gp3Again + " (1 run)"},
		{[]string{gp3, gp3Again, "--", io2}, command.ExitPass, "base (2 runs) and new (1 run)"},
		{[]string{dir, "--reference", "io2", "--json"}, command.ExitPass, `"other": "io2"`},
		{[]string{dir, "compare_test.go"}, command.ExitTool, "compare_test.go was left out"},
		{[]string{gp3}, command.ExitUsage, "at least two benchmarks"},
		{[]string{gp3, unmatched}, command.ExitUsage, "no operation with equal settings"},
		{[]string{dir, "--reference", "gp2"}, command.ExitUsage, "expected one of: gp3, io2"},
		{[]string{gp3, io2, "--fail-on-regression", "20%"}, command.ExitUsage, "a benchmark has no verdict"},
		{[]string{dir, "-o", "junit"}, command.ExitUsage, "junit"},
	} {
		out, err := executeRoot(t, append([]string{"compare"}, test.args...)...)
		if err != nil {
			out += command.ErrorText(err)
		}
		if command.ExitCode(err) != test.code || !strings.Contains(strings.Join(strings.Fields(out), " "), test.want) {
			t.Errorf("%q: exit code %d, want %d and %q:\n%s", test.args, command.ExitCode(err), test.code, test.want, out)
		}
	}
}

func TestPairFromHistoriesIsRanked(t *testing.T) {
	t.Parallel()
	out, _ := executeRoot(t, "compare", "testdata/runs/pass.json.zst", "../../docs/samples/regression.json.zst", "--json")
	if !strings.Contains(out, `"comparison_schema"`) {
		t.Errorf("got %.200s, want a ranking", out)
	}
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
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(command.ErrorText(err), "benchmark") {
			t.Errorf("%q: got %v, want a usage error that names the benchmark", args, err)
		}
	}
}
