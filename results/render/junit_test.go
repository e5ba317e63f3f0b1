package render

import (
	"encoding/xml"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/results"
	"storebench/results/compare"
	"storebench/results/evaluate"
)

func readJUnit(t *testing.T, r Report, o Options) (suites junit.Testsuites) {
	t.Helper()
	if err := xml.Unmarshal([]byte(outputWith(t, r, "junit", o)), &suites); err != nil {
		t.Fatal(err)
	}
	return suites
}

// TestJUnitCounts checks that each finding is a test case with the same outcome.
func TestJUnitCounts(t *testing.T) {
	for _, fixture := range fixtures {
		run := fixture.make(t).Check
		if run == nil {
			continue
		}
		read := readJUnit(t, NewCheck(run), Options{})
		cases := map[results.Status]int{}
		skipped := 0
		for _, suite := range read.Suites {
			for _, c := range suite.Testcases {
				switch {
				case c.Failure != nil:
					cases[results.Fail]++
				case c.Error != nil:
					cases[results.Inconclusive]++
				case c.Skipped != nil:
					skipped++
				case c.SystemOut != nil && strings.HasPrefix(c.SystemOut.Data, "WARN "):
					cases[results.Warn]++
				default:
					cases[results.Pass]++
				}
			}
		}
		verdict, want := evaluate.Run(run), map[results.Status]int{}
		for _, f := range verdict.Findings {
			if f.Outcome != evaluate.Skipped && f.Outcome != evaluate.Undecided {
				want[f.Outcome.Status()]++
			}
		}
		if len(verdict.Findings) == 0 || verdict.Status == results.Incomplete {
			want[results.Inconclusive] = 1
		}
		if diff := cmp.Diff(want, cases); diff != "" || skipped != len(verdict.With(evaluate.Skipped, evaluate.Undecided)) {
			t.Errorf("%s: %d skipped, cases (-want +got):\n%s", fixture.name, skipped, diff)
		}
	}
}

// CI systems merge test cases of the same name.
func TestJUnitCasePerGroup(t *testing.T) {
	failed := map[string]bool{}
	for _, suite := range readJUnit(t, NewCheck(groupsRun(t)), Options{WarningsFail: true}).Suites {
		for _, c := range suite.Testcases {
			if suite.Name == "workload" {
				failed[c.Name] = c.Failure != nil
			}
		}
	}
	want := map[string]bool{}
	for _, group := range []string{"events", "jobs", "sessions"} {
		want["workload backlog, sustained ("+group+")"] = group == "jobs"
		want["block write, p99 ("+group+") (warn level)"] = group == "jobs"
	}
	if diff := cmp.Diff(want, failed); diff != "" {
		t.Errorf("failed cases (-want +got):\n%s", diff)
	}
}

func TestJUnitSuitePerClass(t *testing.T) {
	inClass := func(class string, g compare.Group) compare.Group {
		g.Labels = map[string]string{"storage-class": class}
		return g
	}
	c := newComparison(t, compare.Options{},
		inClass("gp3", group("gp3 a", complete(passRun(t)))), inClass("gp3", group("gp3 b", complete(passRun(t)))),
		group("warns", complete(warnRun(t))), group("fails", failRun(t)), group("skips", complete(partialRun(t))),
		compare.Group{Name: "pending", Reason: "exceeded quota"})
	c.RequireAll()
	for _, warningsFail := range []bool{false, true} {
		read := readJUnit(t, c, Options{WarningsFail: warningsFail})
		passed := map[string]bool{}
		for _, suite := range read.Suites {
			passed[suite.Name] = suite.Tests > 0 && suite.Failures+suite.Errors == 0
		}
		want := map[string]bool{"gp3": true, "warns": !warningsFail, "fails": false, "skips": false, "pending": false}
		if diff := cmp.Diff(want, passed); diff != "" || len(read.Suites) != len(want) {
			t.Errorf("WarningsFail %v: %d suites, passed (-want +got):\n%s", warningsFail, len(read.Suites), diff)
		}
	}
}
