package cli

import (
	"encoding/json"
	"encoding/xml"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/internal/command"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/units"
)

// For each --fail-on level, the JUnit report has a failure exactly if the exit code is 3, and no
// failure or error exactly if it is 0.
func TestJUnitMatchesExitCode(t *testing.T) {
	t.Parallel()
	codes := map[int]int{}
	for _, run := range []string{"pass", "warn", "fail", "incomplete"} {
		for _, failOn := range []string{command.FailOnFail, command.FailOnWarn} {
			out, err := executeRoot(t, "report", "testdata/runs/"+run+".json.zst", "--fail-on", failOn, "-o", "junit")
			code := command.ExitCode(err)
			var suites junit.Testsuites
			if err := xml.Unmarshal([]byte(out), &suites); err != nil {
				t.Fatal(err)
			}
			if (code == command.ExitFail) != (suites.Failures > 0) || (code == command.ExitPass) != (suites.Failures+suites.Errors == 0) {
				t.Errorf("%s --fail-on %s: exit code %d with %d failures and %d errors", run, failOn, code, suites.Failures, suites.Errors)
			}
			codes[code]++
		}
	}
	if codes[command.ExitPass] == 0 || codes[command.ExitFail] == 0 || codes[command.ExitInconclusive] == 0 {
		t.Errorf("exit codes %v: want 0, 3 and 4", codes)
	}
}

// A plan and a benchmark take too long to measure here; testdata/script/quiet.txtar has the other reports.
func TestQuietSampleReports(t *testing.T) {
	t.Setenv("COLUMNS", "80")
	for _, name := range []string{"capacity", "bench", "cluster", "regression", "slow"} {
		out, err := executeRoot(t, "report", "-q", inRepository("docs/samples/"+name+".json.zst"))
		lines := strings.Count(out, "\n")
		if lines == 0 || lines > maxQuietLines {
			t.Errorf("%s: %d lines (%v):\n%s", name, lines, err, out)
		}
	}
}

// reportOn runs report on a result that has already been read, and returns its stdout. Reading a large result
// file takes much longer than reporting it.
func reportOn(t *testing.T, file results.File, args ...string) (string, error) {
	t.Helper()
	var f reportFlags
	var out strings.Builder
	cmd := f.command()
	cmd.SetContext(t.Context())
	cmd.SetOut(&out)
	if err := cmd.ParseFlags(args); err != nil {
		return "", cmderr.AsUsage(err)
	}
	err := f.report(cmd, file)
	return out.String(), err
}

// Every name under metrics, groups and servers in --json is accepted by --threshold, and so is every
// statistic of a latency.
func TestMetricNamesAreThresholds(t *testing.T) {
	t.Parallel()
	bounds := map[units.Unit]string{
		units.Ratio:   "<100%",
		units.Seconds: "<1h", units.Bytes: "<1TiB", units.BytesPerSecond: ">1B/s", units.PerSecond: ">1/s",
		units.Count: "<100",
	}
	var files []string
	for _, dir := range []string{"docs/samples", "internal/results/testdata/corpus"} {
		found, _ := filepath.Glob(filepath.Join(repositoryRoot, dir, "*.json.zst"))
		files = append(files, found...)
	}
	tested := map[metrics.Metric]bool{}
	for _, file := range append(cases.Sample(files, 4), inRepository("docs/samples/check.json.zst")) {
		type byMetric = map[metrics.Metric]any
		var summary struct {
			Metrics         byMetric
			Groups, Servers map[string]byMetric
		}
		result := runtest.ReadFile(t, file)
		out, err := reportOn(t, result, "--json")
		if jsonErr := json.Unmarshal([]byte(out), &summary); jsonErr != nil {
			t.Fatalf("%s: %v, %v", file, err, jsonErr)
		}
		all := slices.AppendSeq(slices.Collect(maps.Values(summary.Groups)), maps.Values(summary.Servers))
		args := []string{"--quiet"}
		for _, values := range append(all, summary.Metrics) {
			for metric, value := range values {
				if value == nil { // it was not measured
					continue
				}
				tested[metric] = true
				if _, isBench := value.([]any); isBench { // it has test cases, and takes no thresholds
					if _, err := profiles.ParseThreshold(string(metric) + ".p99<1h"); err != nil {
						t.Errorf("%s: %v", file, err)
					}
					continue
				}
				statistics, isLatency := value.(map[string]any)
				if !isLatency {
					args = append(args, "--threshold", string(metric)+bounds[metric.Unit()])
				}
				for name := range statistics {
					if name != "count" && name != "incomplete" {
						args = append(args, "--threshold", string(metric)+"."+name+"<1h")
					}
				}
			}
		}
		if _, err := reportOn(t, result, args...); command.ErrorText(err) != "" {
			t.Errorf("%s: %v", file, err)
		}
	}
	if len(tested) < 20 {
		t.Errorf("found only %d metrics", len(tested))
	}
}

// A flag or a format that does not apply to a kind of result is a usage error.
func TestReportRejectsOtherKinds(t *testing.T) {
	t.Parallel()
	bench := savedBench(t, t.TempDir())
	if _, err := executeRoot(t, "report", bench, "--histogram"); err != nil {
		t.Error(err)
	}
	for _, args := range [][]string{
		{bench, "--threshold", "block_write.max<1s"},
		{bench, "--fail-on", "warn"},
		{bench, "-o", "junit"},
		{"../../docs/samples/capacity.json.zst", "--histogram"},
		{"testdata/runs/pass.json.zst", "--threshold", "startup<1s"},
	} {
		if out, err := executeRoot(t, append([]string{"report"}, args...)...); command.ExitCode(err) != command.ExitUsage || out != "" {
			t.Errorf("%q: got %v and %q, want a usage error", args, err, out)
		}
	}
}
