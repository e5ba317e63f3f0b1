package render

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

var _ = register(Format{Name: "junit", Render: renderJUnit, Compare: compareJUnit})

// renderJUnit writes a test suite per step and a test case per threshold. A failed threshold is a
// failure and an inconclusive one an error. A warning passes unless it also fails the exit code.
func renderJUnit(w io.Writer, r Report) error {
	suites := junit.Testsuites{Name: "storebench " + r.Run.Profile.Name}
	for _, group := range results.GroupBy(r.Verdict.Findings, func(f results.Finding) string { return f.Step }) {
		suites.AddSuite(junitSuite(r, group))
	}
	if len(r.Verdict.Skipped) > 0 {
		suites.AddSuite(junitSkipped(r))
	}
	if len(r.Verdict.Findings) == 0 || r.Verdict.Status == results.Incomplete {
		suites.AddSuite(junitRunError(r))
	}
	return writeJUnit(w, suites)
}

// compareJUnit writes a test suite per storage class, or per candidate without that label. A test
// against a reference is one test case.
func compareJUnit(w io.Writer, c Comparison) error {
	suites := junit.Testsuites{Name: "storebench"}
	add := func(name string, cases ...junit.Testcase) {
		suite := junit.Testsuite{Name: sanitize(name), Package: "storebench", ID: len(suites.Suites), Time: "0"}
		for _, testcase := range cases {
			suite.AddTestcase(testcase)
		}
		suites.AddSuite(suite)
	}
	if c.Reference != "" {
		add("regressions", junitStatusCase(c, "storebench", "no regression", *cmp.Or(c.Status, new(results.Pass)), conclusion(c)))
		return writeJUnit(w, suites)
	}
	suiteName := func(c *compare.Candidate) string { return cmp.Or(c.Labels["storage-class"], c.Name) }
	for _, group := range results.GroupBy(c.Candidates, suiteName) {
		var cases []junit.Testcase
		for _, candidate := range group {
			cases = append(cases, junitCandidateCases(c, candidate)...)
		}
		add(suiteName(group[0]), cases...)
	}
	// Mixed workloads can decide the status although every candidate passes.
	if whole := junitStatusCase(c, "storebench", "comparison", *c.Status, conclusion(c)); suites.Failures+suites.Errors == 0 && (whole.Failure != nil || whole.Error != nil) {
		add("comparison", whole)
	}
	return writeJUnit(w, suites)
}

// junitCandidateCases returns a test case for the verdict, which is an error if the result is
// missing, and one for each threshold.
func junitCandidateCases(c Comparison, candidate *compare.Candidate) []junit.Testcase {
	class := "storebench." + strings.ReplaceAll(candidate.Name, " ", ".")
	cases := []junit.Testcase{junitStatusCase(c, class, "verdict", candidate.GateStatus(), candidateProblem(candidate))}
	if candidate.Verdict == nil {
		return cases
	}
	var runs []*results.Run
	for _, source := range candidate.Runs {
		runs = append(runs, source.Run)
	}
	r := NewReport(runs[0])
	if r.WarningsFail = c.WarningsFail; len(runs) > 1 {
		r.Run, r.Verdict = evaluate.Merged(runs)
	}
	for _, f := range r.Verdict.Findings {
		testcase := junitCase(r, f)
		testcase.Classname = sanitize(strings.TrimSuffix(class+"."+strings.ReplaceAll(f.Step, " ", "."), "."))
		cases = append(cases, testcase)
	}
	return cases
}

// junitStatusCase returns a test case that passes if status gives the exit code 0.
func junitStatusCase(c Comparison, class, name string, status results.Status, message string) junit.Testcase {
	testcase := junit.Testcase{Name: name, Classname: sanitize(class), Time: "0"}
	outcome := &junit.Result{Message: sanitize(message), Type: status.String()}
	switch {
	case status == results.Fail, status == results.Warn && c.WarningsFail:
		testcase.Failure = outcome
	case status == results.Warn:
		testcase.SystemOut = &junit.Output{Data: "WARN " + outcome.Message}
	case status != results.Pass:
		testcase.Error = outcome
	}
	return testcase
}

func writeJUnit(w io.Writer, suites junit.Testsuites) error {
	out := bytes.NewBufferString(xml.Header)
	if err := suites.WriteXML(out); err != nil {
		return err
	}
	_, err := w.Write(out.Bytes())
	return err
}

func newJUnitSuite(r Report, name string) junit.Testsuite {
	suite := junit.Testsuite{Name: sanitize(name), Package: "storebench"}
	suite.SetTimestamp(r.Run.Started.UTC())
	for _, p := range [][2]string{
		{"run", r.Run.ID}, {"verdict", verdictLabel(r.Verdict)}, {"profile", r.Run.Profile.ID()}, {"volume", r.Run.Volume.Path},
		{"file-system", r.Run.Volume.FileSystem}, {"nats-server", r.Run.Tool.NATSServer}, {"labels", joinLabels(r.Run.Labels)},
	} {
		if p[1] != "" {
			suite.AddProperty(p[0], sanitize(p[1]))
		}
	}
	return suite
}

// junitSuite returns the test suite for the findings of one step.
func junitSuite(r Report, group []results.Finding) junit.Testsuite {
	suite := newJUnitSuite(r, findingStep(group[len(group)-1]))
	suite.Time = junitTime(stepSeconds(r.Run.Step(group[0].Step)))
	for _, f := range group {
		suite.AddTestcase(junitCase(r, f))
	}
	return suite
}

func junitTime(seconds float64) string { return fmt.Sprintf("%.3f", seconds) }

// stepSeconds returns the measured time of a step over all rounds.
func stepSeconds(step results.Step) float64 {
	seconds := 0.0
	for _, m := range step.Measurements {
		seconds = max(seconds, measure.Elapsed(m.Rounds))
	}
	return seconds
}

func junitCase(r Report, f results.Finding) junit.Testcase {
	c := junit.Testcase{Name: sanitize(findingTitle(f)), Classname: junitClass(r, f.Step), Time: junitTime(f.MeasuredSeconds)}
	if f.Threshold != nil && f.Threshold.Level == profiles.LevelWarn { // the fail level may have the same title
		c.Name += " (warn level)"
	}
	outcome := &junit.Result{Message: sanitize(findingSummary(f)), Type: f.Status.String(), Data: sanitize(findingDetails(f))}
	switch {
	case f.Status == results.Fail, f.Warned() && r.WarningsFail:
		c.Failure = outcome
	case f.Status == results.Inconclusive, f.Status == results.Warn && r.WarningsFail:
		c.Error = outcome
	case f.Status == results.Warn:
		c.SystemOut = &junit.Output{Data: "WARN " + outcome.Data}
	}
	return c
}

// junitClass returns the class name by which CI systems group test cases.
func junitClass(r Report, step string) string {
	name := "storebench." + r.Run.Profile.Name
	if step != "" {
		name += "." + strings.ReplaceAll(step, " ", ".")
	}
	return sanitize(name)
}

// junitSkipped returns a suite of the thresholds that were not evaluated.
func junitSkipped(r Report) junit.Testsuite {
	suite := newJUnitSuite(r, "skipped")
	for _, name := range r.Verdict.Skipped {
		suite.AddTestcase(junit.Testcase{
			Name: sanitize(name), Classname: junitClass(r, ""), Time: "0",
			Skipped: &junit.Result{Message: "step skipped"},
		})
	}
	return suite
}

// junitRunError returns a suite with one error, for a run that did not pass although no test case
// failed.
func junitRunError(r Report) junit.Testsuite {
	suite := newJUnitSuite(r, "overall")
	suite.AddTestcase(junit.Testcase{
		Name: "all thresholds were evaluated", Classname: junitClass(r, ""), Time: "0",
		Error: &junit.Result{Message: describeVerdict(r), Type: r.Verdict.Status.String()},
	})
	return suite
}

// findingSummary returns the value, threshold and cause of a finding on one line.
func findingSummary(f results.Finding) string {
	items := []string{f.Reason()}
	if f.Observed != nil {
		items[0] = "observed " + formatObserved(f)
	}
	if f.Threshold != nil {
		items = append(items, fmt.Sprintf("threshold %s %s", f.Threshold.Stat, formatThreshold(f)))
	}
	if f.Cause != nil {
		items = append(items, "cause "+string(f.Cause.Name))
	}
	return strings.Join(items, ", ")
}

// findingDetails returns findingLines as plain text.
func findingDetails(f results.Finding) string {
	var out strings.Builder
	fmt.Fprintln(&out, findingTitle(f))
	for _, line := range findingLines(f) {
		fmt.Fprintf(&out, "%s: %s\n", line.Name, line.Value)
	}
	return out.String()
}
