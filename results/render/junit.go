package render

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/evaluate"
)

// writeJUnit writes a test suite per step and a test case per finding. A failed threshold is a
// failure and an inconclusive one an error. Unless warnings fail the exit code, one passes if it was measured, and is
// skipped if it is undecided.
func (r Check) writeJUnit(w io.Writer, o Options) error {
	run, class := r.Run, "storebench."+r.Run.Profile.Name
	suites := junit.Testsuites{Name: "storebench " + run.Profile.Name}
	findings := slices.DeleteFunc(slices.Clone(r.Verdict.Findings), func(f evaluate.Finding) bool {
		return f.Rule == evaluate.RuleBaseline // the baseline has a suite of its own
	})
	for _, group := range results.GroupBy(findings, r.stepOf) {
		suite, seconds := r.newJUnitSuite(r.stepOf(group[0])), 0.0
		for _, f := range group {
			suite.AddTestcase(r.junitCase(class, f, o))
			seconds = max(seconds, f.Readings.Elapsed())
		}
		suite.ID, suite.Time = len(suites.Suites), junitTime(seconds)
		suites.AddSuite(suite)
	}
	if run.Baseline != nil {
		suite := r.newJUnitSuite("baseline")
		suite.ID, suite.Time = len(suites.Suites), "0"
		summary := r.describeBaseline()
		if f := r.findingOf(evaluate.RuleBaseline); f != nil {
			summary = withPeriod(describe(run, *f).summary()) + " " + summary
		}
		for _, testcase := range r.baselineComparison().junitGateCases(class+".baseline", summary, o) {
			suite.AddTestcase(testcase)
		}
		suites.AddSuite(suite)
	}
	// A run may not pass although no test case fails.
	status := r.Verdict.Status
	if status > results.Warn && suites.Failures+suites.Errors == 0 || status == results.Incomplete {
		suite := r.newJUnitSuite("run")
		suite.ID, suite.Time = len(suites.Suites), "0"
		suite.AddTestcase(junitStatusCase(class, "all thresholds were evaluated", status, r.describeVerdict(), o))
		suites.AddSuite(suite)
	}
	return writeSuites(w, suites)
}

// stepOf returns the name of the step that a finding is about, or "overall".
func (r Check) stepOf(f evaluate.Finding) string {
	return cmp.Or(r.Run.StepOf(f.Metric()).Name, "overall")
}

func (r Check) newJUnitSuite(name string) junit.Testsuite {
	run, suite := r.Run, junit.Testsuite{Name: sanitize(name), Package: "storebench"}
	suite.SetTimestamp(run.Started.UTC())
	for _, p := range [][2]string{
		{"run", run.ID},
		{"verdict", statusLabel(r.Verdict.Status)},
		{"profile", run.Profile.ID()},
		{"volume", run.Volume.Path},
		{"file-system", run.Volume.FileSystem},
		{"nats-server", run.Tool.NATSServer},
		{"labels", joinLabels(run.Labels)},
	} {
		if p[1] != "" {
			suite.AddProperty(p[0], sanitize(p[1]))
		}
	}
	return suite
}

// junitCase returns the test case of a finding. CI systems group it by class and step.
func (r Check) junitCase(class string, f evaluate.Finding, o Options) junit.Testcase {
	d := describe(r.Run, f)
	c := junit.Testcase{
		Name: sanitize(d.title), Classname: sanitize(class + "." + r.stepOf(f)), Time: junitTime(f.Readings.Elapsed()),
	}
	if f.Threshold != nil && f.Threshold.Level == profiles.LevelWarn { // the fail level may have the same title
		c.Name += " (warn level)"
	}
	details := d.title + "\n"
	for _, line := range d.lines() {
		details += line.Name + ": " + line.Value + "\n"
	}
	status := f.Outcome.Status()
	result := &junit.Result{Message: sanitize(d.oneLine()), Type: status.String(), Data: sanitize(details)}
	switch {
	case r.leftOut(f):
		c.Skipped = &junit.Result{Message: "step skipped"}
	case f.Outcome == evaluate.Failed, f.Outcome == evaluate.Warned && o.WarningsFail:
		c.Failure = result
	case status == results.Inconclusive, status == results.Warn && o.WarningsFail:
		c.Error = result
	case f.Outcome == evaluate.Undecided:
		result.Message = "undecided: " + result.Message
		c.Skipped = result
	case status == results.Warn:
		c.SystemOut = &junit.Output{Data: "WARN " + result.Data}
	default:
		c.SystemOut = &junit.Output{Data: result.Message}
	}
	return c
}

// writeJUnit writes a test suite per storage class, or per candidate without that label. A test
// against a reference has one suite.
func (c Comparison) writeJUnit(w io.Writer, o Options) error {
	suites := junit.Testsuites{Name: "storebench"}
	add := func(name string, cases ...junit.Testcase) {
		suite := junit.Testsuite{Name: sanitize(name), Package: "storebench", ID: len(suites.Suites), Time: "0"}
		for _, testcase := range cases {
			suite.AddTestcase(testcase)
		}
		suites.AddSuite(suite)
	}
	if c.Reference != "" {
		summary := "Compared " + c.comparedMetrics() + ". " + c.conclusion()
		add("regressions", c.junitGateCases("storebench", summary, o)...)
		return writeSuites(w, suites)
	}
	suiteName := func(c *compare.Candidate) string { return cmp.Or(c.Labels["storage-class"], c.Name) }
	for _, group := range results.GroupBy(c.Candidates, suiteName) {
		var cases []junit.Testcase
		for _, candidate := range group {
			class := "storebench." + strings.ReplaceAll(candidate.Name, " ", ".")
			cases = append(cases,
				junitStatusCase(class, "verdict", candidate.GateStatus(), candidateProblem(candidate), o))
			for _, f := range candidate.Findings {
				cases = append(cases, Check{Run: runOfFinding(candidate, f)}.junitCase(class, f, o))
			}
		}
		add(suiteName(group[0]), cases...)
	}
	// Mixed workloads can decide the status although every candidate passes.
	whole := junitStatusCase("storebench", "comparison", *c.Status, c.conclusion(), o)
	if suites.Failures+suites.Errors == 0 && (whole.Failure != nil || whole.Error != nil) {
		add("comparison", whole)
	}
	return writeSuites(w, suites)
}

// junitGateCases returns a test case for the regression gate as a whole, with summary as its message, and one for each
// compared metric. A pass that could hide a regression is skipped.
func (c Comparison) junitGateCases(class, summary string, o Options) []junit.Testcase {
	newCase := func(name string, status results.Status, message string, blind bool) junit.Testcase {
		testcase := junitStatusCase(class, sanitize(name), status, message, o)
		if blind && status == results.Pass {
			testcase.SystemOut = nil
			testcase.Skipped = &junit.Result{Message: sanitize(message)}
		}
		return testcase
	}
	if c.Threshold == nil {
		return []junit.Testcase{newCase("no regression", results.Pass, summary+" No gate was set.", true)}
	}
	cases := []junit.Testcase{newCase("no regression", *c.Status, summary, len(c.Blind()) > 0)}
	for _, x := range c.Changes {
		name := c.changeName(x)
		message := fmt.Sprintf("%s, allowed %s, noise %s", describeChange(name, x), formatAllowed(*c.Threshold), formatNoise(x))
		blind := x.Blind(*c.Threshold)
		if blind {
			message = withDetail("blind", blindReason(x)) + ": " + message
		}
		status := cmp.Or(x.Status, new(results.Inconclusive))
		cases = append(cases, newCase("no regression in "+name, *status, message, blind))
	}
	return cases
}

// junitStatusCase returns a test case that passes if status gives the exit code 0.
func junitStatusCase(class, name string, status results.Status, message string, o Options) junit.Testcase {
	testcase := junit.Testcase{Name: name, Classname: sanitize(class), Time: "0"}
	outcome := &junit.Result{Message: sanitize(message), Type: status.String()}
	switch {
	case status == results.Fail, status == results.Warn && o.WarningsFail:
		testcase.Failure = outcome
	case status == results.Warn:
		testcase.SystemOut = &junit.Output{Data: "WARN " + outcome.Message}
	case status != results.Pass:
		testcase.Error = outcome
	case message != "":
		testcase.SystemOut = &junit.Output{Data: outcome.Message}
	}
	return testcase
}

func writeSuites(w io.Writer, suites junit.Testsuites) error {
	out := bytes.NewBufferString(xml.Header)
	if err := suites.WriteXML(out); err != nil {
		return err
	}
	_, err := w.Write(out.Bytes())
	return err
}

func junitTime(seconds float64) string { return fmt.Sprintf("%.3f", seconds) }
