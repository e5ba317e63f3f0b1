package render

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/compare"
)

// scaledRun returns a healthy run with five rounds of fsyncs whose latency is multiplied by factor.
func scaledRun(t *testing.T, factor int) *results.Run {
	run := passRun(t)
	run.Steps, run.Profile.Thresholds = run.Steps[:1], run.Profile.Thresholds[1:]
	m := run.Steps[0].Measurements[0]
	m.Rounds = nil
	for i := range 5 {
		latency := time.Duration(factor*(400+10*i)) * time.Microsecond
		m.Rounds = append(m.Rounds, round(i, latency, 2*latency, 1000))
	}
	run.Steps[0].Measurements = append(run.Steps[0].Measurements[:0], m)
	return run
}

// group returns a comparison candidate and gives its runs unique IDs.
func group(name string, runs ...*results.Run) compare.Group {
	g := compare.Group{Name: name}
	for i, run := range runs {
		run.ID = fmt.Sprint(name, "-", i)
		g.Runs = append(g.Runs, compare.NewSource(run, ""))
	}
	return g
}

func newComparison(t *testing.T, o compare.Options, groups ...compare.Group) Comparison {
	t.Helper()
	c, err := compare.New(groups, o)
	if err != nil {
		t.Fatal(err)
	}
	return Comparison{Comparison: c}
}

var regressionGate = compare.Options{Reference: "base", Threshold: new(.2)}

func TestComparisonGolden(t *testing.T) {
	ranking := newComparison(t, compare.Options{},
		group("<b>*slow*</b>\x1b[31m", failRun(t)), group("gp3", passRun(t), passRun(t)), group("io2", warnRun(t)), group("local-path", partialRun(t)),
		compare.Group{Name: "nfs", Reason: "exceeded quota", Fix: "request less with --size"})
	ranking.Hints = []compare.Hint{{Purpose: "For details", Command: "storebench compare -v runs"}}

	slower := scaledRun(t, 3)
	slower.Volume.FileSystem = "xfs"
	regression := newComparison(t, regressionGate, group("base", scaledRun(t, 1)), group("new", slower))

	for name, c := range map[string]Comparison{"ranking": ranking, "regression": regression} {
		for _, formatName := range ComparisonNames() {
			format, _ := Find(formatName)
			file := name + extensions[formatName]
			var out bytes.Buffer
			if err := format.Compare(&out, c); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			got := out.String()
			compareGolden(t, file, out.Bytes())
			for _, bad := range []string{"NaN", "Inf", "%!", "<nil>", "\x1b"} {
				if strings.Contains(got, bad) {
					t.Errorf("%s contains %q", file, bad)
				}
			}
			switch formatName {
			case "html", "markdown":
				if strings.Contains(got, "<b>*slow") {
					t.Errorf("%s does not escape a name", file)
				}
			case "json":
				if _, err := results.Read(file, &out); !errors.Is(err, results.ErrInvalidFile) {
					t.Errorf("%s was read as a result file: error = %v, want ErrDocument", file, err)
				}
			case "text":
				checkWidth(t, got)
			}
		}
	}
}

func TestConclusion(t *testing.T) {
	base, none := group("base", scaledRun(t, 2)), compare.Group{Name: "none"}
	changed := func(factor int) compare.Group { return group("new", scaledRun(t, factor)) }
	other := passRun(t)
	other.Profile.Workload.Rate++
	measured := passRun(t)
	addCapacity(t, measured, 500, 125e6)
	for want, c := range map[string]Comparison{
		"a sustains the workload (1.14× headroom":               newComparison(t, compare.Options{}, group("a", measured)),
		"Of 2 candidates, only a is known to sustain":           newComparison(t, compare.Options{}, none, group("a", passRun(t))),
		"No candidate sustains":                                 newComparison(t, compare.Options{}, group("a", failRun(t))),
		"No candidate is known to sustain":                      newComparison(t, compare.Options{}, none),
		"No recommendation":                                     newComparison(t, compare.Options{}, base, group("a", other)),
		"Differences from base: fsync.p50 -50%":                 newComparison(t, compare.Options{Reference: "base"}, base, changed(1)),
		"No regression of more than 20% from base.":             newComparison(t, regressionGate, base, changed(2)),
		"Regression of more than 20% from base: fsync.p50 +50%": newComparison(t, regressionGate, base, changed(3)),
		"could have missed one in fsync.p50":                    newComparison(t, compare.Options{Reference: "base", Threshold: new(.05)}, base, changed(2)),
		"a run is incomplete":                                   newComparison(t, regressionGate, base, changed(2), none),
	} {
		if got := conclusion(c); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A failed run must be reported even if the candidate's merged runs pass.
func TestCandidateProblemNamesFailedRun(t *testing.T) {
	g := group("a", scaledRun(t, 1), scaledRun(t, 9), scaledRun(t, 1), scaledRun(t, 1), scaledRun(t, 1))
	for _, s := range g.Runs {
		s.Run.Profile.Thresholds[0] = newThreshold(t, "fsync.p50 < 2ms", profiles.LevelFail, "")
	}
	c := newComparison(t, compare.Options{}, g)
	if got := candidateProblem(c.Candidates[0]); c.Candidates[0].Fails() || !strings.Contains(got, "a-1 fails when evaluated alone") {
		t.Errorf("verdict = %s, problem = %q; want no failure, and a problem that names a-1", c.Candidates[0].Verdict, got)
	}
}

func TestBaselineSection(t *testing.T) {
	baseline, run := &compare.Baseline{Run: scaledRun(t, 1), Threshold: .2}, scaledRun(t, 3)
	run.ID = "later"
	baseline.Apply(run)
	report := NewReport(run)
	var err error
	if report.Baseline, err = baseline.Compare(run); err != nil {
		t.Fatal(err)
	}
	compareGolden(t, "baseline.txt", renderReport(t, "text", report))
	for _, format := range []string{"summary", "markdown", "html"} {
		if got := string(renderReport(t, format, report)); !strings.Contains(got, "fsync.p50") || !strings.Contains(got, "detectable") {
			t.Errorf("%s lacks the comparison", format)
		}
	}
}
