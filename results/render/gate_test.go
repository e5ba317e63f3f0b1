package render

import (
	"strings"
	"testing"

	"storebench/internal/metrics"
	"storebench/internal/testutil/runtest"
	"storebench/results"
	"storebench/results/compare"
)

// lastParagraph returns the lines of a text report that are next to the prompt.
func lastParagraph(t *testing.T, r Report) string {
	t.Helper()
	text := output(t, r, "text")
	return text[strings.LastIndex(text, "\n\n"):]
}

func TestGateStatesItsScope(t *testing.T) {
	withReads := func(rates ...float64) *results.Run {
		run := scaledRun(t, 1)
		runtest.AddStep(run, "throughput", runtest.Values(metrics.ReadThroughput, rates...)...)
		return complete(run)
	}
	for name, tt := range map[string]struct {
		rates []float64
		want  results.Status
		blind bool
	}{
		"unchanged":        {[]float64{99e6, 100e6, 101e6}, results.Pass, false},
		"noisy":            {[]float64{40e6, 100e6, 250e6}, results.Pass, true},
		"noisy and slower": {[]float64{20e6, 60e6, 250e6}, results.Inconclusive, false},
		"slower":           {[]float64{59e6, 60e6, 61e6}, results.Fail, false},
	} {
		t.Run(name, func(t *testing.T) {
			base, run := withReads(99e6, 100e6, 101e6), withReads(tt.rates...)
			comparison := newComparison(t, regressionGate, group("base", base), group("new", run))
			baseline := compare.Baseline{Run: base, Threshold: .2}
			baseline.Apply(run)
			check := NewCheck(run)
			if check.Verdict.Status != tt.want || *comparison.Status != tt.want {
				t.Errorf("check: %s, compare: %s, want %s", check.Verdict.Status, comparison.Status, tt.want)
			}
			checkMarks(t, check)
			for _, r := range []Report{check, comparison} {
				for _, text := range []string{lastParagraph(t, r), output(t, r, "junit")} {
					checkContains(t, text, "Compared fsync.p50", "read_throughput")
					if strings.Contains(text, "blind") != tt.blind {
						t.Errorf("want blind = %v:\n%s", tt.blind, text)
					}
				}
				suites := readJUnit(t, r, Options{})
				if (suites.Skipped > 0) != tt.blind || (suites.Failures+suites.Errors == 0) != (tt.want == results.Pass) {
					t.Errorf("unexpected outcomes:\n%s", output(t, r, "junit"))
				}
			}
		})
	}
}

func TestRankingStatesItsScope(t *testing.T) {
	undecided := complete(passRun(t))
	warnUnless(t, undecided, "fsync.p99.999 < 1s", "")
	c := newComparison(t, compare.Options{}, group("gp3", complete(passRun(t))), group("io2", undecided))
	checkContains(t, lastParagraph(t, c), "gp3 (1 run) and io2 (1 run) with the thresholds", "Undecided io2: fsync.p99.999")
	checkContains(t, output(t, c, "junit"), "<system-out><![CDATA[observed ")
}
