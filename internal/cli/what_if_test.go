package cli

import (
	"encoding/json"
	"fmt"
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
		{"capacity", "", command.ExitPass, "PASS Prediction"},
		{"capacity", "--rate 3k", command.ExitPass, "What if 3,000 msg/s of 1 KiB, 4 streams (R3), 43 consumers Checked 1,000 msg/s"},
		{"capacity", "--consumers 300", command.ExitFail, "too few IOPS"},
		// The model has only a worst case for a sync mode that has not run.
		{"capacity", "--rate 3k --sync always", command.ExitInconclusive, "a volume with 19,400 IOPS"},
		// Acks wait 3.8 s during a replacement. That run is older than the built-in threshold on the wait.
		{"capacity", "--streams 32 --threshold replacement_wait<2s", command.ExitPass, "may not meet your threshold replacement_wait"},
		{"capacity", "--streams 32 --threshold replacement_wait<2s --fail-on warn", command.ExitFail, "replacement_wait"},
		{"capacity", "--streams 32 --threshold replacement_wait<500ms", command.ExitFail, "does not meet your threshold"},
		{"capacity", "--streams 32 --threshold replacement_wait<10s --consumers 32", command.ExitPass, "acks wait"},
		{"capacity", "--stored 1TiB", command.ExitFail, "too little free space"},
		{"capacity", "--stored 1GB --memory-limit 512MiB", command.ExitFail, "too little memory"},
		{"capacity", "--memory-limit 256MiB", command.ExitInconclusive, "--stored"},
		{"capacity", "--volume-type gp2 --volume-size 10GiB", command.ExitFail, "too few IOPS"},
		{"capacity", "--growth 30%", command.ExitPass, "WARN Prediction"},
		{"capacity", "--growth 30% --fail-on warn", command.ExitInconclusive, "month 11"}, // only a worst case warns
		{"capacity", "--growth 30% --stored 1GiB --fail-on warn", command.ExitFail, "(free space)"},
		{"capacity", "--threshold fsync.p50<1ms", command.ExitFail, "your threshold fsync.p50"},
		{"capacity", "--threshold publish_ack.p99<1s", command.ExitPass, "PASS Prediction"}, // as measured
		{"capacity", "--threshold publish_ack.p99<1s --rate 3k", command.ExitInconclusive, "does not cover"},
		{"check", "--rate 1M", command.ExitInconclusive, "has at least"},
		{"check", "--rate 1M --stored 100TiB", command.ExitFail, "too little free space"},
		{"slow", "--consumers 10 --streams 2", command.ExitInconclusive, "--fail-fast=false"},
		{"verdicts/stall-hides-fall", "", command.ExitInconclusive, "rate varied"},
		{"pool", "--rate 10", command.ExitFail, "too little throughput"},
		{"corpus/tmpfs", "--rate 1", command.ExitFail, "can lose acknowledged writes"},
		{"corpus/stall-5s", "--rate 1", command.ExitFail, "stalled"},
		{"corpus/hang", "--rate 1", command.ExitFail, "hung"},
		{"corpus/io-error", "--rate 1", command.ExitFail, "I/O error"},
		{"corpus/fsync-300ms", "--rate 1", command.ExitFail, "slow fsyncs"},
		{"corpus/noop-fsync", "--rate 1", command.ExitInconclusive, "ignore fsync"},
		{"corpus/fsync-15ms", "--rate 10 --fail-on warn", command.ExitFail, "slow fsyncs"},
		{"verdicts/unknown-type", "--rate 900", command.ExitInconclusive, "--volume-type"},
		{"verdicts/unknown-type", "--rate 10 --replicas 1", command.ExitPass, "Prediction"}, // any type sustains that
		{"verdicts/unknown-type", "--rate 10", command.ExitInconclusive, "--instance-type"}, // but not a replacement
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

func TestWhatIfGrowthAgreesWithEachMonth(t *testing.T) {
	t.Parallel()
	f := whatIfJSON(t, "capacity", "--growth 30% --months 24").Forecast
	if f.ByMonth[f.Warns.Month-1].Verdict != results.Pass || f.ByMonth[f.RunsOut.Month-1].Verdict != results.Warn {
		t.Errorf("it warns %+v and runs out %+v, but the months are %+v", f.Warns, f.RunsOut, f.ByMonth)
	}
	for _, month := range []int{f.Warns.Month - 1, f.Warns.Month, f.RunsOut.Month - 1, f.RunsOut.Month, f.Months} {
		m := f.ByMonth[month]
		if got := whatIfJSON(t, "capacity", fmt.Sprintf("--rate %.0f", m.Rate)).Verdict; got != m.Verdict {
			t.Errorf("the load of month %d: %v, want %v", month, got, m.Verdict)
		}
	}
}

func TestWhatIfWritesEveryFormat(t *testing.T) {
	t.Parallel()
	want := map[string]string{
		"csv": "required,2980.0000,", "github": "too few IOPS", "html": "2,980", "json": `"required": 2980`,
		"junit": "<failure", "markdown": "2,980", "prometheus": "storebench_required_iops", "summary": `"verdict": "fail"`,
		"text": "2,980",
	}
	for _, format := range report.PlanFormats {
		text, code := askWhatIf(t, "capacity", "--consumers 300 -o "+format)
		if code != command.ExitFail || want[format] == "" || !strings.Contains(text, want[format]) {
			t.Errorf("%s: exit code %d, want 3 and %q:\n%s", format, code, want[format], text)
		}
	}
}
