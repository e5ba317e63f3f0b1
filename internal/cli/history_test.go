package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
)

// slowdown is a speed of runtest.Night that is a regression, but no failure by itself.
const slowdown = 0.5

// saveNights saves a run of class gp3 for each speed, a day apart.
func saveNights(t testing.TB, dir string, speeds ...float64) {
	t.Helper()
	for day, speed := range speeds {
		if _, err := command.SaveInDir(t.Context(), dir, runtest.Night(t, repositoryRoot, "gp3", 24*day, speed).Whole()); err != nil {
			t.Fatal(err)
		}
	}
}

func TestGatedCheck(t *testing.T) {
	t.Parallel()
	const cannotStart = 0
	for name, test := range map[string]struct {
		speeds []float64
		want   results.Status
		saved  int
		note   string
	}{
		"unchanged":     {[]float64{1}, results.Pass, 1, ""},
		"confirmed":     {[]float64{slowdown, slowdown}, results.Fail, 2, "once more: possible regression (write_throughput -"},
		"refuted":       {[]float64{slowdown, 1}, results.Pass, 2, "measuring once more"},
		"no second run": {[]float64{slowdown, cannotStart}, results.Inconclusive, 1, "cannot measure once more: no space"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			flags := command.HistoryFlags{Dir: t.TempDir()}
			saveNights(t, flags.Dir, 1)
			history, err := flags.Load(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var notes strings.Builder
			check := &gatedCheck{history: history, dir: flags.Dir, request: &engine.Request{}}
			check.request.Observe = func(p runner.Progress) { notes.WriteString(p.Note) }
			measured := 0
			check.measure = func(context.Context) (*results.Check, error) {
				if len(check.saved) != measured { // a killed job must not lose the first run
					t.Errorf("%d of %d runs are saved", len(check.saved), measured)
				}
				speed := test.speeds[measured]
				measured++
				if speed == cannotStart {
					return nil, errors.New("no space")
				}
				return runtest.Night(t, repositoryRoot, "gp3", 24+measured, speed).Whole(), nil
			}
			run, err := check.run(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			last := runtest.Read(t, check.saved[len(check.saved)-1])
			if got := evaluate.OfCheck(run).Verdict.Status; got != test.want || evaluate.Run(last).Status != got {
				t.Errorf("verdict %s, and %s when saved; want %s", got, evaluate.Run(last).Status, test.want)
			}
			if measured != len(test.speeds) || len(check.saved) != test.saved || !strings.Contains(notes.String(), test.note) {
				t.Errorf("measured %d runs and saved %d, with the notes %q", measured, len(check.saved), &notes)
			}
		})
	}
}

func TestHistoryLeavesOutOtherFiles(t *testing.T) {
	t.Parallel()
	flags := command.HistoryFlags{Dir: t.TempDir()}
	saveNights(t, flags.Dir, 1, 1)
	saveNights(t, filepath.Join(flags.Dir, "former"), 4, 4, 4)
	savedBench(t, flags.Dir)
	for name, text := range map[string]string{
		"empty.json.zst": "", "old.json": `{"schema": 1, "tool": {"name": "storebench"}}`, "README.md": "text",
		command.TempPrefix + "killed": "{",
	} {
		if err := os.WriteFile(filepath.Join(flags.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	history, err := flags.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	run := runtest.Night(t, repositoryRoot, "gp3", 100, 1)
	history.Apply(run.Whole(), nil)
	gate := run.Gate
	if gate.Status != results.Pass || gate.Baseline.Good != 2 || strings.Join(gate.Unreadable, " ") != "empty.json.zst old.json" {
		t.Errorf("got %+v, want a pass against two runs, and two unreadable files", gate)
	}
}

func TestCompareTwoRuns(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		speed float64
		flags []string
		want  int
	}{
		{0.75, nil, command.ExitPass},
		{0.75, []string{"--fail-on-regression", "20%"}, command.ExitFail},
		{slowdown, nil, command.ExitFail},
		{slowdown, []string{"--fail-on-regression", "60%"}, command.ExitPass},
	} {
		dir := t.TempDir()
		saveNights(t, dir, 1, test.speed)
		files, _ := new(command.ResultFinder).FindRuns([]string{dir})
		if out, err := executeRoot(t, slices.Concat([]string{"compare"}, files, test.flags)...); command.ExitCode(err) != test.want {
			t.Errorf("%+v: %v\n%s", test, err, out)
		}
	}
}

// BenchmarkTrend renders the trend of a year of default checks. The aim is 3 s and 300 MiB on two CPUs.
func BenchmarkTrend(b *testing.B) {
	dir := b.TempDir()
	file := results.File{Check: runtest.Night(b, repositoryRoot, "gp3", 0, 1).Whole()}
	file.Check.SetGate(&results.Gate{Status: results.Pass})
	file.Recording().Saved = nil // carrying over unknown fields would make the setup several times slower
	for day := range 365 {
		file.Recording().ID = fmt.Sprint(day)
		file.Recording().Started = file.Recording().Started.AddDate(0, 0, 1)
		if err := command.SaveRun(b.Context(), filepath.Join(dir, file.Recording().ID+".json.zst"), file); err != nil {
			b.Fatal(err)
		}
	}
	for b.Loop() {
		root := newRoot()
		root.SetArgs([]string{"compare", dir, "-o", "html"})
		root.SetOut(io.Discard)
		if err := root.ExecuteContext(b.Context()); err != nil {
			b.Fatal(err)
		}
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.Sys)/(1<<20), "MiB") // all that the process has obtained, which bounds its peak
}

func TestSecondCheckKeepsTheRehearsal(t *testing.T) {
	t.Parallel()
	flags := command.HistoryFlags{Dir: t.TempDir()}
	saveNights(t, flags.Dir, 1)
	history, err := flags.Load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	rehearsal := runtest.ReadFile(t, rehearsalSample).Check.Volumes[0].Rehearsal
	check := &gatedCheck{history: history, dir: flags.Dir, request: &engine.Request{Rehearsal: &engine.Rehearsal{}}}
	check.request.Observe = func(runner.Progress) {}
	check.measure = func(context.Context) (*results.Check, error) {
		if check.request.Rehearsal == nil {
			return runtest.Night(t, repositoryRoot, "gp3", 26, 1).Whole(), nil
		}
		run := runtest.Night(t, repositoryRoot, "gp3", 25, slowdown)
		run.Rehearsal = rehearsal
		return run.Whole(), nil
	}
	last, err := check.run(t.Context())
	if err != nil || len(check.saved) != 2 || last.Volumes[0].Rehearsal != rehearsal || check.request.Rehearsal != nil {
		t.Errorf("%d runs were saved, with the error %v, and the last must have the one rehearsal", len(check.saved), err)
	}
}
