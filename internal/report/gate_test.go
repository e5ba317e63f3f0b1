package report_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/comparereport"
	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/testutil/runtest"
)

// night returns a run of a class on a day; see runtest.Night.
func night(t *testing.T, class string, day int, speed float64) *results.Run {
	return runtest.Night(t, "../..", class, 24*day, speed)
}

func historyOf(runs ...*results.Run) *compare.History {
	var entries []compare.Entry
	for _, run := range runs {
		entries = append(entries, compare.NewEntry(run.Whole(), ""))
	}
	return compare.NewHistory(entries)
}

func disturbed(run *results.Run) *results.Run {
	for _, r := range run.Rounds {
		r.System.CPU.Steal = 0.25
	}
	return run
}

// A check and a ranking both tell the outcome of the gate. One that compared nothing does not pass silently.
func TestGateInReports(t *testing.T) {
	t.Parallel()
	good := func() *results.Run { return night(t, "gp3", 0, 1) }
	older := good()
	older.Profile.Version--
	smaller := good()
	smaller.Host.CPUs--
	at := func(speed float64) *results.Run { return night(t, "gp3", 1, speed) }
	otherNode := at(0.5)
	otherNode.Host.CPUs++
	noData := at(1)
	noData.Rounds = nil
	type runs = []*results.Run
	for name, tt := range map[string]struct {
		history, measured runs
		phrase            string // a part of the gate's message
		want              page.CheckResult
	}{
		"first night":     {nil, runs{at(1)}, "no earlier check", page.Skipped},
		"upgrade":         {runs{older}, runs{at(0.5), at(0.5)}, "write_throughput -50%", page.Failed},
		"another machine": {runs{smaller}, runs{at(1)}, "CPU count", page.Skipped},
		"no good run":     {runs{disturbed(good())}, runs{at(1)}, checkreport.WhyNotGood, page.Skipped},
		"no data":         {runs{good()}, runs{noData}, "same metrics", page.Skipped},
		"unchanged":       {runs{good()}, runs{at(1)}, "2027-01-01", page.Passed},
		"worse":           {runs{good()}, runs{at(0.75)}, "write_throughput -25%", page.Passed},
		"refuted":         {runs{good()}, runs{at(0.5), at(1)}, "20270102T000000Z-0067", page.Passed},
		"disturbed":       {runs{good()}, runs{disturbed(at(1)), at(1)}, "25% of the CPU time", page.Passed},
		"confirmed":       {runs{good()}, runs{at(0.5), at(0.5)}, "write_throughput -", page.Failed},
		"not comparable the second time": {
			runs{good()}, runs{at(0.5), otherNode}, "write_throughput -", page.Inconclusive,
		},
		"not confirmed": {
			runs{good()}, runs{disturbed(at(0.5)), disturbed(at(0.5))}, "write_throughput -", page.Inconclusive,
		},
	} {
		t.Run(name, func(t *testing.T) {
			history := historyOf(tt.history...)
			var run *results.Run
			var first *results.Check
			for _, next := range tt.measured {
				history.Apply(next.Whole(), first)
				run = next
				first = next.Whole()
			}
			check := checkreport.Of(run.Whole())
			checkMarks(t, check)
			g := group("gp3", run)
			g.Gate = run.Gate
			ranking := newComparison(t, compare.Options{}, g)
			ranking.RequireAll()
			if ranking.Status.String() != check.Status {
				t.Errorf("ranking: %s, check: %s", ranking.Status, check.Status)
			}
			for _, r := range []report.Report{check, comparereport.Of(ranking)} {
				text := output(t, r, "text")
				checkWidth(t, text)
				checkContains(t, text, tt.phrase)
				i := slices.IndexFunc(r.Checks, func(c page.Check) bool { return strings.HasSuffix(c.Name, "regression") })
				if i < 0 {
					t.Fatalf("%s has no check of the gate", r.Title)
				}
				if got := r.Checks[i]; got.Outcome != tt.want || got.Announced != (tt.want == page.Skipped) {
					t.Errorf("%s has %+v, want the outcome %s", r.Title, got, tt.want)
				}
			}
		})
	}
}

func TestTrend(t *testing.T) {
	upgraded := night(t, "gp3", 4, 0.5)
	upgraded.Host.CPUs++
	runs := []*results.Run{
		night(t, "gp3", 0, 1), disturbed(night(t, "gp3", 1, 1)), night(t, "gp3", 2, 0.5), night(t, "gp3", 3, 0.5), upgraded,
		night(t, "<b>io2", 0, 1), night(t, "<b>io2", 1, 0.5),
	}
	historyOf(runs[0]).Apply(runs[2].Whole(), nil)
	historyOf(runs[0]).Apply(runs[3].Whole(), runs[2].Whole())
	trend := trendOf(runs...)
	checkFormats(t, "trend", comparereport.OfTrend(trend), report.TrendFormats)
	if strings.Contains(output(t, comparereport.OfTrend(trend), "html"), "<b>io2") {
		t.Error("the page does not escape a name")
	}

	var got []string
	for _, c := range comparereport.TrendCharts(trend.Volumes[1]) {
		labeled := slices.DeleteFunc(slices.Clone(c.Dots), func(dot page.Mark) bool { return dot.Label == "" })
		got = append(got, fmt.Sprint(c.Title, ": ", len(c.Series[0].X), len(c.Dots), len(labeled), len(c.Events)))
	}
	want := []string{
		"fsync latency: 5 2 0 1", "Block write latency under the workload: 5 2 0 1", "IOPS: 5 2 0 1", "Throughput: 5 4 2 1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the charts have these points, dots, labels and new baselines: %q, want %q", got, want)
	}
}

// trendOf returns the trend of runs.
func trendOf(runs ...*results.Run) *compare.Trend {
	var sources []compare.SavedRun
	for _, run := range runs {
		sources = append(sources, compare.NewSavedRun(run.Whole(), ""))
	}
	return compare.NewTrend(sources, results.Tool{})
}

func TestTrendTableFits80Columns(t *testing.T) {
	trend := trendOf(night(t, "gp3", 0, 1), night(t, "gp3", 1, 1))
	trend.Volumes[0].Runs[1].Verdict = results.Inconclusive
	if text := output(t, comparereport.OfTrend(trend), "text"); strings.Count(text, "date (UTC)") != 1 {
		t.Errorf("the table is split:\n%s", text)
	}
}

func TestAnswersOfManyVolumesAreBrief(t *testing.T) {
	const volumes = 12
	var runs []*results.Run
	var groups []compare.Group
	for i := range volumes {
		class := fmt.Sprintf("%c-premium-ssd", 'a'+i) // the first letter sets the ID of a run
		runs = append(runs, night(t, class, 0, 1), night(t, class, 1, 0.5))
		groups = append(groups, group(class, complete(warnRun(t))))
	}
	checkTerminal(t, comparereport.OfTrend(trendOf(runs...)))
	checkTerminal(t, comparereport.Of(newComparison(t, compare.Options{}, groups...)))
}
