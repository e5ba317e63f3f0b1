package cli

// These tests check that plan and check agree about one load on one volume, with the saved runs of the repository.

import (
	"encoding/json"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/command"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
)

// savedAnswer is a part of the JSON of report and of plan, with the exit code.
type savedAnswer struct {
	Verdict  results.Status
	Fix      string
	Size     capacity.Requirement
	Forecast *capacity.Forecast
	Recovery *capacity.Recovery
	code     int
}

// ask runs a command on a result file.
func ask(t *testing.T, name, file, flags string) (a savedAnswer) {
	t.Helper()
	out, exitErr := executeRoot(t, append([]string{name, file, "--json"}, strings.Fields(flags)...)...)
	if err := json.Unmarshal([]byte(out), &a); err != nil {
		t.Fatalf("%s %s %s: %v, %v", name, file, flags, exitErr, err)
	}
	a.code = command.ExitCode(exitErr)
	return a
}

// editedRun returns the path of a changed copy of a saved check of one volume.
func editedRun(t *testing.T, name string, edit func(*results.Run)) string {
	t.Helper()
	file := runtest.ReadFile(t, savedRun(name))
	edit(file.Check.Volumes[0])
	data, err := file.Encode()
	if err != nil {
		t.Fatal(err)
	}
	return tempFile(t, "edited.json", string(data))
}

// planWithFailures passes at its own load, and has trials that failed.
var planWithFailures = inRepository("internal/results/capacity/testdata/plan-with-failures.json.zst")

// sampleOfSavedRuns returns some result files of the repository, or all of them in CI. Decoding one takes up to a second.
func sampleOfSavedRuns(t *testing.T) (files []string) {
	t.Helper()
	for _, dir := range []string{
		"docs/samples", "internal/cli/testdata/runs", "internal/report/testdata", "internal/report/testdata/runs",
		"internal/results/*/testdata", "internal/results/testdata/*", "internal/results/testdata/*/*",
	} {
		found, err := filepath.Glob(inRepository(dir + "/*.json.zst"))
		if err != nil || len(found) == 0 {
			t.Fatalf("%s has no runs: %v", dir, err)
		}
		files = append(files, found...)
	}
	return cases.Sample(files, 6)
}

func TestPlanOfASavedRunHasItsVerdict(t *testing.T) {
	t.Parallel()
	for _, path := range sampleOfSavedRuns(t) {
		t.Run(strings.TrimPrefix(path, repositoryRoot+"/"), func(t *testing.T) {
			t.Parallel()
			if runs := runtest.ReadFile(t, path).Runs(); len(runs) == 0 || runs[0].ChecksCluster() || len(runs[0].Workload.Streams) == 0 {
				if _, err := executeRoot(t, "plan", path); command.ExitCode(err) != command.ExitUsage {
					t.Errorf("%v, want a usage error for a file without a load on a volume", err)
				}
				return
			}
			for _, flags := range []string{"", "--fail-on warn"} {
				reported, planned := ask(t, "report", path, flags), ask(t, "plan", path, flags)
				if planned.Verdict != reported.Verdict || planned.code != reported.code {
					t.Errorf("%q: plan says %v and exits %d, but report says %v and exits %d",
						flags, planned.Verdict, planned.code, reported.Verdict, reported.code)
				}
			}
		})
	}
}

// The model must not overrule a run. A load that was rejected or left undecided never exits 0, and neither does a higher one.
func TestWhatIfNeverApprovesARejectedLoad(t *testing.T) {
	t.Parallel()
	requireRejected := func(path string, rate float64) {
		t.Helper()
		for _, factor := range []float64{1, 1.1, 15} {
			if a := ask(t, "plan", path, fmt.Sprint("--rate ", math.Ceil(factor*rate))); a.code == command.ExitPass {
				t.Errorf("%s did not qualify at %v msg/s, but gets %v at %v times that", path, rate, a.Verdict, factor)
			}
		}
	}

	for _, path := range []string{savedRun("released/second/plan"), planWithFailures} {
		_, limits := capacity.OfPlan(runtest.ReadFile(t, path).Plan)
		trials := capacity.Standing(limits.Trials)
		first := slices.IndexFunc(trials, func(trial capacity.Trial) bool { return trial.Status == results.Fail })
		if first < 0 {
			t.Fatalf("no trial of %s has failed", path)
		}
		requireRejected(path, trials[first].Rate)
	}

	for path, want := range map[string]results.Status{
		savedRun("corpus/iops-50"): results.Fail, savedRun("corpus/stall-5s"): results.Fail,
		savedRun("corpus/reduced-load"): results.Inconclusive, savedRun("verdicts/stall-hides-fall"): results.Inconclusive,
		savedRun("verdicts/unknown-type"): results.Inconclusive, savedRun("released/incomplete"): results.Incomplete,
		slowWriteOnBusyCPUs(t): results.Inconclusive,
	} {
		if got := ask(t, "report", path, "").Verdict; got != want {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
		requireRejected(path, runtest.Read(t, path).Workload.Rate())
	}
}

// slowWriteOnBusyCPUs returns a check with a block write of 6 s, which the CPUs may explain.
func slowWriteOnBusyCPUs(t *testing.T) string {
	t.Helper()
	return editedRun(t, "check", func(run *results.Run) {
		for i := range run.Rounds {
			round := &run.Rounds[i]
			if j := slices.IndexFunc(round.Measurements, func(m measure.Measurement) bool { return m.Metric == metrics.BlockWrite }); j >= 0 {
				round.Measurements[j].Latency = runtest.Distribution(runtest.Ops(999, time.Millisecond), runtest.Ops(1, 6*time.Second))
				round.System.Pressure = &measure.Pressure{CPU: 0.95}
				round.System.CPU = &measure.CPU{Busy: 1, Own: 0.1}
			}
		}
	})
}

func TestMarginDecidesNoVerdict(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]results.Status{
		"--streams 12 --consumers 12 --rate 10 --stream-config max_age=30d": results.Pass, // acks wait 1.6 s during a replacement
		"--streams 40 --consumers 40 --rate 200 --size 8KiB --stored 2GB":   results.Warn, // and here between 2 and 5 s
	} {
		flags += " --volume-type gp3 --volume-size 100GiB"
		r, code := planWith(t, flags)
		if r.Status != want || code != command.ExitPass || r.Throughput.Required <= r.Volume.Throughput {
			t.Errorf("%s: %v with exit code %d, want %v although %v B/s are recommended", flags, r.Status, code, want, r.Throughput.Required)
		}
		if _, code := planWith(t, flags+" --fail-on warn"); (code == command.ExitFail) != (want == results.Warn) {
			t.Errorf("%s: exit code %d with --fail-on warn", flags, code)
		}
	}
}

// This run passed at 43 msg/s, although the formulas with their margin ask for a faster volume.
func TestMeasurementOverrulesTheModel(t *testing.T) {
	t.Parallel()
	const name = "corpus/cells/blind-02"
	file := savedRun(name)
	if a := ask(t, "plan", file, "--rate 44"); a.Verdict != results.Pass {
		t.Errorf("2%% more load gets %v: %s", a.Verdict, a.Fix)
	}
	for _, flags := range []string{"--growth 3%", "--growth 50%"} {
		text, _ := askWhatIf(t, name, flags+" -q")
		status := ask(t, "plan", file, flags).Verdict
		approves := strings.Contains(text, "can sustain the workload")
		if !strings.HasPrefix(text, strings.ToUpper(status.String())+" Prediction") || approves != (status == results.Pass) {
			t.Errorf("%s: the verdict is %v, but the answer is: %s", flags, status, text)
		}
	}
}

func TestPredictionKeepsWhatTheRunObserved(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		file, flags string
		code        int
	}{
		{slowWriteOnBusyCPUs(t), "--rate 15k", command.ExitInconclusive},
		{savedRun("released/second/plan"), "--rate 8k", command.ExitFail},                      // its trials failed from 4,000 msg/s
		{savedRun("released/second/plan"), "--rate 8k --cipher aes", command.ExitInconclusive}, // and with other settings
		{savedRun("released/second/plan"), "--rate 8k --streams 2", command.ExitInconclusive},
		{inRepository("internal/results/capacity/testdata/plan-with-slow-recovery.json.zst"), "--fail-on warn", command.ExitFail},
	} {
		if a := ask(t, "plan", tt.file, tt.flags); a.code != tt.code {
			t.Errorf("%s %s: %v with exit code %d, want %d", tt.file, tt.flags, a.Verdict, a.code, tt.code)
		}
	}
	for _, flags := range []string{"-q", "-q --rate 1100"} {
		if text, _ := askWhatIf(t, "corpus/cpu-quota", flags); !strings.Contains(text, "if each server has its own storage backend") {
			t.Errorf("%s: the answer lacks the condition of the run: %s", flags, text)
		}
	}
}

// The volume has 5.5 GiB free, and the stream holds 3.1 GiB at 2,000 msg/s.
func TestStoreThatItsAgeLimitsGrowsWithTheRate(t *testing.T) {
	t.Parallel()
	profile := "--profile " + tempFile(t, "captured.yaml", "name: captured\nextends: raft\nworkload:\n  streams:\n"+
		"    - {count: 1, rate: 2000, size: 1040B, replicas: 3, stored: 3133MiB, config: {max_age: 1h}}\n")
	captured, tripled := ask(t, "plan", savedRun("capacity"), profile), ask(t, "plan", savedRun("capacity"), profile+" --rate 6k")
	if captured.code != command.ExitPass || tripled.code != command.ExitFail || tripled.Size.Required < 3*3133<<20 {
		t.Errorf("exit code %d for %v bytes, and at three times the rate %d for %v",
			captured.code, captured.Size.Required, tripled.code, tripled.Size.Required)
	}
}

func TestGrowthCountsTheMemory(t *testing.T) {
	t.Parallel()
	const memory = "--memory-limit 768MiB --gomemlimit 576MiB --fail-on warn "
	grown := ask(t, "plan", savedRun("check"), memory+"--stored 512MiB --growth 15%")
	last := grown.Forecast.ByMonth[12]
	direct := ask(t, "plan", savedRun("check"), memory+fmt.Sprintf("--rate %.0f --stored %.0f", last.Rate, grown.Forecast.Factor()*(512<<20)))
	if grown.code != command.ExitFail || last.Verdict != results.Fail || direct.Verdict != results.Fail {
		t.Errorf("exit code %d, with %v in month 12 and %v for that load", grown.code, last.Verdict, direct.Verdict)
	}
	if out := grown.Forecast.RunsOut; out == nil || out.Resource != capacity.Memory {
		t.Errorf("it runs out %+v, want of memory", out)
	}
}

func TestKnowingLessNeverLowersTheMemory(t *testing.T) {
	t.Parallel()
	const memory = "--memory-limit 768MiB --gomemlimit 576MiB"
	withSize := func(run *results.Run) { run.Workload.Streams[0].Stored = 8 << 30 }
	strong := ask(t, "report", editedRun(t, "check", withSize), memory)
	weak := ask(t, "report", editedRun(t, "corpus/cpu-quota", withSize), memory) // its throughput is a lower bound
	if strong.code != command.ExitFail || weak.code != command.ExitFail || weak.Recovery.Memory.Catchup != strong.Recovery.Memory.Catchup {
		t.Errorf("a strong machine exits %d with %+v, and a weak one %d with %+v", strong.code, strong.Recovery.Memory, weak.code, weak.Recovery.Memory)
	}

	unknown := ask(t, "report", savedRun("check"), "--memory-limit 256MiB")
	if unknown.code != command.ExitInconclusive || !strings.Contains(unknown.Fix, "--stored") {
		t.Errorf("streams of unknown size: exit code %d with the fix %q", unknown.code, unknown.Fix)
	}
	if large := ask(t, "plan", savedRun("check"), "--memory-limit 256MiB --stored 10GiB"); large.code != command.ExitFail {
		t.Errorf("large streams: exit code %d, want 3", large.code)
	}
}

func TestMemoryRuleIsTheSameForR1(t *testing.T) {
	t.Parallel()
	for _, replicas := range []string{"1", "3"} {
		if r, code := planWith(t, "--streams 200 --consumers 200 --stored 20GB --memory-limit 64MiB --replicas "+replicas); code != command.ExitFail {
			t.Errorf("R%s: %v with exit code %d, want 3", replicas, r.Status, code)
		}
	}
}

// A new server on this volume needs 5.1 GiB with GOMEMLIMIT if the streams are large, and about three times that without.
func TestReportTakesTheMemory(t *testing.T) {
	t.Parallel()
	file := editedRun(t, "check", func(run *results.Run) { run.Workload.Streams[0].Stored = 40 << 30 })
	for flags, want := range map[string]results.Status{
		"--memory-limit 64GiB":                      results.Pass,
		"--memory-limit 8GiB --gomemlimit 6GiB":     results.Pass,
		"--memory-limit 8GiB":                       results.Warn,
		"--memory-limit 8GiB --gomemlimit 8GiB":     results.Warn, // it is too close to the limit to have an effect
		"--gomemlimit 16MiB":                        results.Warn,
		"--memory-limit 2GiB --gomemlimit 1536MiB":  results.Warn,
		"--memory-limit 512MiB --gomemlimit 384MiB": results.Fail,
	} {
		rewritten := filepath.Join(t.TempDir(), "rewritten.json")
		reported := ask(t, "report", file, flags+" -o "+rewritten)
		planned, saved := ask(t, "plan", file, flags), ask(t, "report", rewritten, "")
		if reported.Verdict != want || planned.Verdict != want || saved.Verdict != want {
			t.Errorf("%s: %v, from plan %v, and after saving %v; want %v", flags, reported.Verdict, planned.Verdict, saved.Verdict, want)
		}
	}

	for name, says := range map[string]string{
		"corpus/random-reads": "storebench plan FILE", "released/bench": "apply only to", "released/cluster": "apply only to",
	} {
		_, err := executeRoot(t, "report", savedRun(name), "--memory-limit", "64GiB")
		if command.ExitCode(err) != command.ExitUsage || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want a usage error with %q", name, err, says)
		}
	}
}

// Streams of unknown size ran as large ones, so their waits say nothing about small ones.
func TestSmallStoreLiftsTheWorstCaseOfAnUnknownSize(t *testing.T) {
	plan := []string{"plan", inRepository("docs/samples/check.json.zst"), "--instance-type", "t3.micro", "--threshold", "writeback_wait<60s"}
	if large := judgementOf(t, plan...); large.Verdict != results.Fail || !strings.Contains(large.Cause, "old blocks") {
		t.Errorf("with streams of unknown size, got %v for %q, want a failed replacement", large.Verdict, large.Cause)
	}
	if small := judgementOf(t, append(plan, "--stored", "20MiB")...); small.code != 0 || strings.Contains(small.Cause, "old blocks") {
		t.Errorf("with 20 MiB stored, got %v: %s", small.Verdict, small.Cause)
	}
}

// The trials failed with rates to spare, so higher rates are not known to help.
func TestFixKeepsAnUnexplainedFailure(t *testing.T) {
	for _, rate := range []string{"8k", "11k", "30k"} {
		if fix := judgementOf(t, "plan", savedRun("released/second/plan"), "--rate", rate).Fix; !strings.Contains(fix, "backlog stays under") {
			t.Errorf("at %s msg/s, the fix is %q", rate, fix)
		}
	}
}

// A rehearsal of a light load says nothing about a stream that is so busy that it would fall behind.
func TestRehearsalDoesNotTurnABacklogIntoReads(t *testing.T) {
	t.Parallel()
	got := ask(t, "plan", inRepository("docs/samples/rehearsal.json.zst"), "--rate 370 --stored 100GiB")
	if r := got.Recovery.Replacement; r.Wait < 100 || r.LowWait > r.Wait/10 {
		t.Errorf("%+v, want a backlog at the high end only", r)
	}
}
