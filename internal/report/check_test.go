package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/planreport"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// undecidedRun exceeds a warning threshold while the CPUs are contended.
func undecidedRun(t testing.TB) *results.Run {
	round := runtest.Latencies(runtest.Ops(1000, 11*ms))
	round.System.CPU = &measure.CPU{Steal: 0.5}
	run := runtest.New(t, []measure.Round{round}, "fsync.p50 < 1s")
	warnUnless(t, run, "fsync.p99 < 10ms", "")
	return run
}

func TestUndecidedIsNeverShownAsPassed(t *testing.T) {
	r := checkreport.Of(complete(undecidedRun(t)).Whole())
	checkVerdict(t, r)
	if got := marksOf(r)["fsync"]; got != page.Undecided {
		t.Errorf("the row is %s", got)
	}
	if got := checkNamed(t, r, "fsync p99 (warning)").Outcome; got != page.Undecided {
		t.Errorf("the check is %s", got)
	}
	for format, want := range map[string]string{
		"text": "? fsync", "markdown": "? fsync", "summary": `"undecided"`, "junit": `type="undecided"`, "github": "::warning ",
	} {
		checkContains(t, output(t, r, format), want)
	}
}

// Each metric of each stream group or server has exactly one row among the measurements.
func TestEveryMeasurementHasOneRow(t *testing.T) {
	twoSteps := workloadRun(t)
	runtest.AddStep(twoSteps, "second cluster", runtest.Values(metrics.ReplicaLag, 40)...)
	every := baseRun(t)
	for _, d := range metrics.Definitions() {
		if d.Metric.Is(metrics.Histogram) {
			runtest.AddStep(every, string(d.Metric), round(d.Metric, 0, ms, 2*ms, 10))
		} else {
			runtest.AddScalar(every, d.Metric, 3e4)
		}
	}
	for _, run := range []*results.Run{groupsRun(t), runningClusterRun(t), catchupRun(t), twoSteps, every} {
		r := checkreport.Of(run.Whole())
		checkTerminal(t, r)
		rows := map[string]int{}
		for _, row := range partOf(t, r, "All measurements").Rows {
			rows[row[0]]++
		}
		for _, round := range run.Rounds {
			for _, m := range round.Measurements {
				if name := prose.WithDetail(string(m.Metric), m.Scope); rows[name] != 1 {
					t.Errorf("%s has %d rows", name, rows[name])
				}
			}
		}
	}
}

// However many groups there are, each has its checks, and a problem names its group.
func TestStreamGroups(t *testing.T) {
	run := groupsRun(t)
	for i := range 30 {
		name := fmt.Sprint("tenant-", i)
		run.Workload.Streams = append(run.Workload.Streams,
			workload.StreamGroup{Name: name, Count: 1, Rate: 100, Size: 100, Replicas: 1})
		run.Rounds[len(run.Rounds)-1].Add(
			latency(metrics.BlockWrite, 0, ms, ms, 100).Of(name), measure.Value(metrics.Backlog, 0).Of(name))
	}
	r := checkreport.Of(run.Whole())
	checkTerminal(t, r)
	for _, g := range run.Workload.Streams {
		if failed := checkNamed(t, r, "backlog ("+g.Name+")").Outcome == page.Failed; failed != (g.Name == "jobs") {
			t.Errorf("%s failed: %v", g.Name, failed)
		}
	}
	if marks := marksOf(r); marks["backlog (jobs)"] != page.Failed || marks["block write (jobs)"] != page.Warned {
		t.Errorf("the marks are %v", marks)
	}
	checkContains(t, valueOf(r.Answer, "Cause"), "(jobs)")
}

func TestLongPathAndNotesFit(t *testing.T) {
	run := corpusRun(t, "healthy")
	run.Volume.Path = strings.Repeat("/long directory name", 20)
	run.Notes = []string{strings.Repeat("a long note ", 40)}
	checkTerminal(t, checkreport.Of(run.Whole()))
}

func TestOnlySoakHasTimeline(t *testing.T) {
	for _, soak := range []bool{true, false} {
		run := soakRun(t)
		run.Profile.Soak = soak
		got := slices.ContainsFunc(checkreport.Of(run.Whole()).Parts, func(p page.Part) bool { return p.Title == "Results over time" })
		if got != soak {
			t.Errorf("soak %v: has a timeline = %v", soak, got)
		}
	}
}

// On another system than Linux, a check has its latencies but no verdict, however it did.
func TestNoVerdictWithoutLinux(t *testing.T) {
	for _, run := range []*results.Run{workloadRun(t), failRun(t)} {
		run.Host.OS = "darwin"
		r := checkreport.Of(run.Whole())
		checkVerdict(t, r)
		if outcome, hasRow := marksOf(r)["fsync"]; r.Status != "inconclusive" || !hasRow || outcome != "" {
			t.Errorf("want unmarked latencies without a verdict:\n%s", output(t, r, "text"))
		}
	}
	hung := hungRun(t)
	hung.Host.OS = "windows"
	if checkreport.Of(hung.Whole()).Status != "fail" {
		t.Error("a hang must fail on every system")
	}
}

// rowOf returns the row of "All checks" with a name, and its outcome.
func rowOf(t *testing.T, r report.Report, name string) ([]string, page.CheckResult) {
	t.Helper()
	p := partOf(t, r, "All checks")
	i := slices.IndexFunc(p.Rows, func(row []string) bool { return row[0] == name })
	if i < 0 {
		t.Fatalf("no row is named %q: %q", name, p.Rows)
	}
	return p.Rows[i], p.Outcomes[i]
}

func TestRowHasBothLevels(t *testing.T) {
	row, _ := rowOf(t, sharedReport(t, samplePath("slow")), "IOPS used")
	checkContains(t, row[2], "100%", "150%")
}

func TestUtilizationThatIsAnUpperBound(t *testing.T) {
	row, _ := rowOf(t, sharedReport(t, corpusPath("cpu-contention")), "IOPS used")
	checkContains(t, row[1], "at most")
}

func TestFreeSpaceHasARow(t *testing.T) {
	for stored, want := range map[units.Size]page.CheckResult{1 << 20: page.Passed, 1 << 50: page.Failed} {
		run := workloadRun(t)
		run.Workload.Streams[0].Stored = stored
		if _, got := rowOf(t, checkreport.Of(run.Whole()), "free space"); got != want {
			t.Errorf("with %v stored, the row is %s, want %s", stored, got, want)
		}
	}
}

func TestWarmupDoesNotPassUnderOverload(t *testing.T) {
	run := runtest.Read(t, corpusPath("random-reads"))
	if _, got := rowOf(t, checkreport.Of(run.Whole()), "warm-up wait"); got != page.Passed {
		t.Errorf("without overload, the row is %s", got)
	}
	for _, reading := range run.Rounds.Readings(metrics.BlockLoad) {
		*reading.Value = 32e6 // the workload needs 29 MB/s
	}
	if marks := marksOf(checkreport.Of(run.Whole())); marks["steady load"] != page.Failed || marks["warm-up wait"].Mark() != "?" {
		t.Errorf("under overload, the marks are %v", marks)
	}
}

// The pictures count every operation that completed.
func TestHistogramsHaveAllSamples(t *testing.T) {
	run := corpusRun(t, "healthy")
	p := partOf(t, checkreport.Of(run.Whole()), "Latency distributions")
	if len(p.Rows) < 4 || len(p.Histograms) != len(p.Rows) {
		t.Fatalf("%d rows and %d histograms", len(p.Rows), len(p.Histograms))
	}
	for i, row := range p.Rows {
		var got int64
		for _, count := range p.Histograms[i].Counts {
			got += count
		}
		if want := run.Rounds.Readings(metrics.Named(row[0])).Merged().Count(); got != want {
			t.Errorf("%s has %d samples, want %d", row[0], got, want)
		}
	}
}

func TestOnlyLooserThresholdsGetACaveat(t *testing.T) {
	for threshold, want := range map[string]bool{
		"fsync.max < 1h": false, "io_stall.max < 1s": false, "iops_share < 120%": false,
		"io_stall.max < 3s": true, "iops_share < 200%": true, "fsync.p99 < 20ms": true,
	} {
		run := corpusRun(t, "healthy")
		if err := run.Override(runtest.Threshold(t, threshold, profiles.LevelFail)); err != nil {
			t.Fatal(err)
		}
		if got := textOf(checkreport.Of(run.Whole()).Answer); strings.Contains(got, "looser") != want {
			t.Errorf("%s: the answer is %q, want a caveat: %v", threshold, got, want)
		}
	}
}

// After Ctrl-C the report has only its answer, unless the run had already found a fault.
func TestInterruptedReport(t *testing.T) {
	run := passRun(t)
	run.Incidents = []results.Incident{{Kind: results.Interrupted, Detail: "interrupted by the user"}}
	for _, r := range []report.Report{checkreport.Of(run.Whole()), planreport.Of(&results.Plan{Check: *run})} {
		if !r.Interrupted || len(r.Answer) != 1 || len(marksOf(r)) > 0 {
			t.Errorf("Interrupted = %v, with the report:\n%s", r.Interrupted, output(t, r, "text"))
		}
		checkContains(t, outputWith(t, r, "text", everything), "✓ fsync")
	}
	failUnless(t, run, "fsync.p50 < 1us", "")
	if r := checkreport.Of(run.Whole()); !r.Interrupted || r.Status != "fail" || marksOf(r)["fsync"] != page.Failed {
		t.Errorf("Interrupted = %v, with the report:\n%s", r.Interrupted, output(t, r, "text"))
	}
}

// stallingRound has a stall of 1.5 s every 15 s, which delays the given number of operations.
func stallingRound(m metrics.Metric, start time.Time, stalls, operations int) measure.Round {
	elapsed := time.Duration(stalls) * 15 * time.Second
	recorder := measure.NewRecorder(1, elapsed)
	for i := range stalls * operations {
		recorder.Shard(0).Record(time.Duration(i/operations+1)*15*time.Second, 1500*ms)
	}
	return measure.NewRound(start, elapsed, measure.SystemStats{}, measure.Latency(m, recorder.Distribution()))
}

func TestTimeChartsShadeEveryStall(t *testing.T) {
	run := workloadRun(t)
	run.Rounds = append(run.Rounds,
		stallingRound(metrics.IOStall, started.Add(100*time.Second), 6, 1),
		stallingRound(metrics.BlockWrite, started.Add(100*time.Second), 10, 100)) // more than a round lists
	charts := slices.DeleteFunc(chartsIn(checkreport.Of(run.Whole())), func(c page.Chart) bool { return c.Time == nil })
	if len(charts) < 2 {
		t.Fatalf("%d time charts, want those of all steps and of block writes", len(charts))
	}
	for _, c := range charts {
		shades := c.Time.Shades
		if len(shades) != 2 || len(shades[0].Spans) != 4 || len(shades[1].Spans) != 6 {
			t.Fatalf("shades %v, want 4 long operations and 6 stalls", shades)
		}
		want := page.Span{From: 113.5, To: 115, Label: "1.5 s"}
		if got := shades[1].Spans[0]; got != want || !c.Time.Origin.Equal(started) {
			t.Errorf("the first stall is %v from %v, want %v from %v", got, c.Time.Origin, want, started)
		}
	}
}

func TestTimeChartMarksHangAndSlowdown(t *testing.T) {
	for _, name := range []string{"hang", "burst-credit", "soak-burst-credit"} {
		overTime := chartsIn(sharedReport(t, corpusPath(name)))[1]
		if overTime.Time == nil || len(overTime.Events) != 1 {
			t.Errorf("%s: %q has the events %v, want one", name, overTime.Title, overTime.Events)
		}
	}
}

// A chart has few colors, so its lines must not multiply with the stream groups.
func TestPercentileChartHasOneCurvePerMetric(t *testing.T) {
	if c := chartsIn(checkreport.Of(groupsRun(t).Whole()))[0]; c.X != page.ByPercentile || len(c.Series) != 2 {
		t.Errorf("%q has %d curves, want those of fsync and block write", c.Title, len(c.Series))
	}
}
