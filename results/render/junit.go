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

// writeJUnit writes a test suite for each step, with a test case for each finding. The regression gate has its
// own suite.
func (r Check) writeJUnit(w io.Writer, o Options) error {
	class := "storebench." + r.Run.Profile.Name
	suites := junit.Testsuites{Name: "storebench " + r.Run.Profile.Name}
	findings := slices.DeleteFunc(slices.Clone(r.Verdict.Findings), func(f evaluate.Finding) bool {
		return f.Rule == evaluate.RuleRegression
	})
	for _, ofStep := range results.GroupBy(findings, r.stepNameOf) {
		suite := r.newJUnitSuite(r.stepNameOf(ofStep[0]))
		var seconds float64
		for _, f := range ofStep {
			suite.AddTestcase(r.junitCase(class, f, o))
			seconds = max(seconds, f.Readings.Elapsed())
		}
		suite.Time = junitTime(seconds)
		addSuite(&suites, suite)
	}
	if r.Run.Gate != nil {
		suite := r.newJUnitSuite("regression")
		suite.AddTestcase(gate{r.Run.Gate}.junitCase(class+".regression", r.describeGate(), o))
		addSuite(&suites, suite)
	}

	// The verdict gets a test case if the test cases so far do not explain it.
	status := r.Verdict.Status
	failsWithoutCase := status > results.Warn && suites.Failures+suites.Errors == 0
	if failsWithoutCase || status == results.Incomplete {
		suite := r.newJUnitSuite("run")
		message := r.describeVerdict() + withPrefix(" ", r.explain().Cause)
		suite.AddTestcase(junitStatusCase(class, "all thresholds were evaluated", status, message, o))
		addSuite(&suites, suite)
	}
	return writeSuites(w, suites)
}

// addSuite appends suite to suites, with the next ID.
func addSuite(suites *junit.Testsuites, suite junit.Testsuite) {
	suite.ID = len(suites.Suites)
	suites.AddSuite(suite)
}

// stepNameOf returns the name of the step that a finding is about, or "overall".
func (r Check) stepNameOf(f evaluate.Finding) string {
	return cmp.Or(r.Run.StepOf(f.Metric()).Name, "overall")
}

// newJUnitSuite returns a suite without test cases, whose properties identify the run.
func (r Check) newJUnitSuite(name string) junit.Testsuite {
	run := r.Run
	suite := junit.Testsuite{Name: sanitize(name), Package: "storebench", Time: "0"}
	suite.SetTimestamp(run.Started.UTC())
	addProperty := func(name, value string) {
		if value != "" {
			suite.AddProperty(name, sanitize(value))
		}
	}
	addProperty("run", run.ID)
	addProperty("verdict", statusLabel(r.Verdict.Status))
	addProperty("profile", run.Profile.ID())
	addProperty("volume", run.Volume.Path)
	addProperty("file-system", run.Volume.FileSystem)
	addProperty("nats-server", run.Tool.NATSServer)
	addProperty("labels", joinLabels(run.Labels))
	return suite
}

// junitCase returns the test case of a finding. CI systems group it by class and step.
//
//	finding                      test case   with WarningsFail
//	passed                       passes      passes
//	warned                       passes      failure
//	undecided                    skipped     error
//	inconclusive, not measured   error       error
//	failed                       failure     failure
//	its step did not run         skipped     skipped
func (r Check) junitCase(class string, f evaluate.Finding, o Options) junit.Testcase {
	d := describe(r.Run, f)
	c := junit.Testcase{
		Name:      sanitize(d.title),
		Classname: sanitize(class + "." + r.stepNameOf(f)),
		Time:      junitTime(f.Readings.Elapsed()),
	}
	if f.IsThreshold() && f.Threshold.Level == profiles.LevelWarn { // the fail level may have the same title
		c.Name += " (warn level)"
	}
	details := d.title + "\n"
	for _, line := range d.lines() {
		details += line.Name + ": " + line.Value + "\n"
	}
	status := f.Outcome.Status()
	result := &junit.Result{Message: sanitize(d.oneLine()), Type: status.String(), Data: sanitize(details)}
	failsAsWarning := f.Outcome == evaluate.Warned && o.WarningsFail
	undecidedFails := f.Outcome == evaluate.Undecided && o.WarningsFail
	switch {
	case r.wasSkipped(f):
		c.Skipped = &junit.Result{Message: "step skipped"}
	case f.Outcome == evaluate.Failed, failsAsWarning:
		c.Failure = result
	case status == results.Inconclusive, undecidedFails:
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

// writeJUnit writes a single test suite for a comparison with a reference. For a ranking, it writes a suite
// for each storage class, and for each candidate that has no storage-class label.
func (c Comparison) writeJUnit(w io.Writer, o Options) error {
	suites := junit.Testsuites{Name: "storebench"}
	add := func(name string, cases ...junit.Testcase) {
		suite := junit.Testsuite{Name: sanitize(name), Package: "storebench", Time: "0"}
		for _, testcase := range cases {
			suite.AddTestcase(testcase)
		}
		addSuite(&suites, suite)
	}
	if c.HasReference() {
		add("regressions", c.junitReferenceCase(o))
		return writeSuites(w, suites)
	}
	suiteName := func(c *compare.Candidate) string { return cmp.Or(c.Labels["storage-class"], c.Name) }
	for _, group := range results.GroupBy(c.Candidates, suiteName) {
		var cases []junit.Testcase
		for _, candidate := range group {
			cases = append(cases, c.junitCandidateCases(candidate, o)...)
		}
		add(suiteName(group[0]), cases...)
	}
	// Mixed workloads can decide the status although every candidate passes.
	whole := junitStatusCase("storebench", "comparison", *c.Status, c.conclusion(), o)
	candidatesPass := suites.Failures+suites.Errors == 0
	wholeFails := whole.Failure != nil || whole.Error != nil
	if candidatesPass && wholeFails {
		add("comparison", whole)
	}
	return writeSuites(w, suites)
}

// junitReferenceCase returns the test case of a comparison with a reference. It is skipped without a gate.
func (c Comparison) junitReferenceCase(o Options) junit.Testcase {
	if c.Status == nil {
		return junitSkippedCase("storebench", noRegressionCase, c.conclusion()+" No gate was set.")
	}
	return junitStatusCase("storebench", noRegressionCase, *c.Status, c.conclusion(), o)
}

// junitCandidateCases returns a test case for the verdict of a candidate, one for its gate if it has one, and one for
// each of its findings.
func (c Comparison) junitCandidateCases(candidate *compare.Candidate, o Options) []junit.Testcase {
	class := "storebench." + strings.ReplaceAll(candidate.Name, " ", ".")
	verdict := junitStatusCase(class, "verdict", candidate.VerdictStatus(), candidateProblem(candidate), o)
	cases := []junit.Testcase{verdict}
	if candidate.Gate != nil {
		cases = append(cases, gate{candidate.Gate}.junitCase(class, c.describeGate(candidate), o))
	}
	for _, f := range candidate.Findings {
		check := Check{Run: candidate.Worst.Run}
		cases = append(cases, check.junitCase(class, f, o))
	}
	return cases
}

// noRegressionCase is the name of the test case of a regression gate.
const noRegressionCase = "no regression"

// junitCase returns the test case of a comparison with a history. It is skipped if nothing was compared.
func (g gate) junitCase(class, message string, o Options) junit.Testcase {
	if g.Status == results.Pass && !g.hasCompared() {
		return junitSkippedCase(class, noRegressionCase, message)
	}
	return junitStatusCase(class, noRegressionCase, g.Status, message, o)
}

func junitSkippedCase(class, name, message string) junit.Testcase {
	skipped := &junit.Result{Message: sanitize(message)}
	return junit.Testcase{Name: name, Classname: sanitize(class), Time: "0", Skipped: skipped}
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
