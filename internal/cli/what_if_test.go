package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/report"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
)

// whatIfAnswer is a part of the JSON of plan RUN.
type whatIfAnswer struct {
	Verdict results.Status
	capacity.Requirements
	Checked  capacity.Requirements
	Forecast *capacity.Forecast
}

// savedRun returns the path of a result file in docs/samples, or below internal/results/testdata.
func savedRun(name string) string {
	if !strings.Contains(name, "/") {
		return inRepository("docs/samples/" + name + ".json.zst")
	}
	return inRepository("internal/results/testdata/" + name + ".json.zst")
}

// askWhatIf runs plan on a saved run, and returns its text on one line with its exit code.
func askWhatIf(t *testing.T, run, flags string) (text string, code int) {
	t.Helper()
	out, err := executeRoot(t, append([]string{"plan", savedRun(run)}, strings.Fields(flags)...)...)
	return strings.Join(strings.Fields(out+command.ErrorText(err)), " "), command.ExitCode(err)
}

func whatIfJSON(t *testing.T, run, flags string) (answer whatIfAnswer) {
	t.Helper()
	text, _ := askWhatIf(t, run, flags+" --json")
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		t.Fatalf("%s %s: %v\n%s", run, flags, err, text)
	}
	return answer
}

func TestWhatIf(t *testing.T) {
	t.Parallel()
	// The volume of capacity has 1,000 IOPS and 124 MB/s. That of check is faster than its test machine.
	for _, tt := range []struct {
		run, flags string
		code       int
		says       string
	}{
		{"capacity", "", command.ExitPass, "SUFFICES By the model"},
		{"capacity", "--rate 3k", command.ExitPass, "What if 3,000 msg/s of 1 KiB, 4 streams (R3), 43 consumers Checked 1,000 msg/s"},
		{"capacity", "--consumers 300", command.ExitFail, "runs out of IOPS"},
		{"capacity", "--rate 3k --sync always", command.ExitFail, "a volume with 19,400 IOPS and 154 MB/s"},
		{"capacity", "--streams 32", command.ExitFail, "When a server is replaced"},
		{"capacity", "--streams 32 --threshold replacement_wait<10s --consumers 32", command.ExitPass, "acks wait up to"},
		{"capacity", "--stored 1TiB", command.ExitFail, "runs out of space"},
		{"capacity", "--stored 1GB --memory-limit 512MiB", command.ExitFail, "too little memory"},
		{"capacity", "--volume-type gp2 --volume-size 10GiB", command.ExitFail, "runs out of IOPS"},
		{"capacity", "--growth 30%", command.ExitPass, "RUNS OUT By the model, this volume can take that load. It runs out of"},
		{"capacity", "--growth 30% --fail-on warn", command.ExitFail, "in month"},
		{"capacity", "--threshold fsync.p50<1ms", command.ExitFail, "your threshold fsync.p50"},
		{"capacity", "--threshold publish_ack.p99<1s", command.ExitInconclusive, "does not cover your threshold"},
		{"check", "--rate 1M", command.ExitInconclusive, "the volume may be faster"},
		{"check", "--rate 1M --stored 100TiB", command.ExitFail, "runs out of space"},
		{"slow", "--consumers 10 --streams 2", command.ExitInconclusive, "ended at its first failure"},
		{"verdicts/stall-hides-fall", "", command.ExitInconclusive, "at its slowest"},
		{"capacity", "--memory-limit 256MiB", command.ExitPass, "WARN By the model, this volume can take that load. Also A new server may have"},
		{"pool", "--rate 10", command.ExitFail, "the slowest volume"},
		{"corpus/tmpfs", "--rate 1", command.ExitFail, "can lose acknowledged writes"},
		{"corpus/stall-5s", "--rate 1", command.ExitFail, "stalled"},
		{"corpus/hang", "--rate 1", command.ExitFail, "hung"},
		{"corpus/io-error", "--rate 1", command.ExitFail, "I/O error"},
		{"corpus/fsync-300ms", "--rate 1", command.ExitFail, "slow fsyncs"},
		{"corpus/noop-fsync", "--rate 1", command.ExitInconclusive, "ignore fsync"},
		{"corpus/fsync-15ms", "--rate 10 --fail-on warn", command.ExitFail, "Also This volume has slow fsyncs"},
		{"verdicts/unknown-type", "--rate 10", command.ExitInconclusive, "--volume-type"},
		{"released/bench", "", command.ExitUsage, "has not measured the capacity"},
		{"released/cluster", "", command.ExitUsage, "has not measured the capacity"},
		{"check", "--duration 1m", command.ExitUsage, "no effect with a saved run"},
		{"check", "--requirements", command.ExitUsage, "no effect with a saved run"},
	} {
		if text, code := askWhatIf(t, tt.run, tt.flags); code != tt.code || !strings.Contains(text, tt.says) {
			t.Errorf("%s %s: exit code %d, want %d and %q:\n%s", tt.run, tt.flags, code, tt.code, tt.says, text)
		}
	}
}

// The model must not overrule a run: its own load never fits if its check did not exit 0.
func TestWhatIfNeverApprovesARejectedLoad(t *testing.T) {
	t.Parallel()
	var rejected int
	for _, dir := range []string{"corpus", "verdicts"} {
		files, _ := filepath.Glob(savedRun(dir + "/*"))
		for _, file := range files {
			if _, err := executeRoot(t, "report", file, "-q"); err == nil || lacksOnlyCPUs(t, file) {
				continue
			}
			rejected++
			if text, err := executeRoot(t, "plan", file); err == nil {
				t.Errorf("%s does not qualify, but its load fits:\n%s", file, text)
			}
		}
	}
	if rejected < 5 {
		t.Errorf("only %d runs fail", rejected)
	}
}

// lacksOnlyCPUs reports whether a run is inconclusive because it ran a part of its load, for which the model makes up.
func lacksOnlyCPUs(t *testing.T, file string) bool {
	t.Helper()
	text, err := executeRoot(t, "report", file, "-q")
	return command.ExitCode(err) == command.ExitInconclusive && strings.Contains(text, "could run only a part of the workload")
}

func TestWhatIfOfMoreLoadIsNeverBetter(t *testing.T) {
	t.Parallel()
	var previous whatIfAnswer
	for i, rate := range []int{10, 1000, 3000, 10_000, 30_000, 100_000} {
		answer := whatIfJSON(t, "capacity", fmt.Sprint("--rate ", rate))
		if rate == 1000 && answer.Amounts() != answer.Checked.Amounts() {
			t.Errorf("the same load needs %+v and %+v", answer.Amounts(), answer.Checked.Amounts())
		}
		if i > 0 && (answer.Verdict < previous.Verdict || answer.Throughput.Required <= previous.Throughput.Required) {
			t.Errorf("%d msg/s: %v for %+v, after %v for %+v", rate, answer.Verdict, answer.Amounts(), previous.Verdict, previous.Amounts())
		}
		previous = answer
	}
	if previous.Verdict != results.Fail {
		t.Errorf("%v at the highest rate", previous.Verdict)
	}
}

// A plan for the month in which the volume runs out fails, and one for the month before does not.
func TestWhatIfGrowthAgreesWithEachMonth(t *testing.T) {
	t.Parallel()
	f := whatIfJSON(t, "capacity", "--growth 30% --months 24").Forecast
	for month, want := range map[int]results.Status{f.RunsOut.Month - 1: results.Pass, f.RunsOut.Month: results.Fail} {
		if got := whatIfJSON(t, "capacity", fmt.Sprintf("--rate %.0f", f.ByMonth[month].Rate)).Verdict; got != want {
			t.Errorf("the load of month %d: %v, want %v", month, got, want)
		}
	}
}

func TestWhatIfWritesEveryFormat(t *testing.T) {
	t.Parallel()
	want := map[string]string{
		"csv": "required,19400.0000,154000000.0000", "github": "runs out of IOPS", "html": "19,400", "json": `"required": 19400`,
		"junit": "runs out of IOPS", "markdown": "19,400", "prometheus": "storebench_required_iops", "summary": `"verdict": "fail"`,
		"text": "19,400",
	}
	for _, format := range report.PlanFormats {
		text, code := askWhatIf(t, "capacity", "--rate 3k --sync always -o "+format)
		if code != command.ExitFail || want[format] == "" || !strings.Contains(text, want[format]) {
			t.Errorf("%s: exit code %d, want 3 and %q:\n%s", format, code, want[format], text)
		}
	}
}
