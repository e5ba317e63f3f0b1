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

// writeJUnit writes a test suite for each step, with a test case for each finding. The baseline has its own
// suite.
func (r Check) writeJUnit(w io.Writer, o Options) error {
	class := "storebench." + r.Run.Profile.Name
	suites := junit.Testsuites{Name: "storebench " + r.Run.Profile.Name}
	findings := slices.DeleteFunc(slices.Clone(r.Verdict.Findings), func(f evaluate.Finding) bool {
		return f.Rule == evaluate.RuleBaseline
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
	if r.Run.Baseline != nil {
		addSuite(&suites, r.junitBaselineSuite(class, o))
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

// junitBaselineSuite returns the test suite of the regression gate.
func (r Check) junitBaselineSuite(class string, o Options) junit.Testsuite {
	summary := r.describeBaseline()
	if f := r.findingOf(evaluate.RuleBaseline); f != nil {
		summary = withPeriod(describe(r.Run, *f).summary()) + " " + summary
	}
	suite := r.newJUnitSuite("baseline")
	for _, testcase := range r.baselineComparison().junitGateCases(class+".baseline", summary, o) {
		suite.AddTestcase(testcase)
	}
	return suite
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
		summary := "Compared " + c.comparedMetrics() + ". " + c.conclusion()
		add("regressions", c.junitGateCases("storebench", summary, o)...)
		return writeSuites(w, suites)
	}
	suiteName := func(c *compare.Candidate) string { return cmp.Or(c.Labels["storage-class"], c.Name) }
	for _, group := range results.GroupBy(c.Candidates, suiteName) {
		var cases []junit.Testcase
		for _, candidate := range group {
			cases = append(cases, junitCandidateCases(candidate, o)...)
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

// junitCandidateCases returns a test case for the verdict of a candidate, and one for each of its findings.
func junitCandidateCases(candidate *compare.Candidate, o Options) []junit.Testcase {
	class := "storebench." + strings.ReplaceAll(candidate.Name, " ", ".")
	cases := []junit.Testcase{junitStatusCase(class, "verdict", candidate.GateStatus(), candidateProblem(candidate), o)}
	for _, f := range candidate.Findings {
		check := Check{Run: candidate.Worst.Run}
		cases = append(cases, check.junitCase(class, f, o))
	}
	return cases
}

// junitGateCases returns a test case for the regression gate as a whole, with summary as its message, and one
// for each compared metric. A pass that could hide a regression is skipped.
func (c Comparison) junitGateCases(class, summary string, o Options) []junit.Testcase {
	newCase := func(name string, status results.Status, message string, blind bool) junit.Testcase {
		testcase := junitStatusCase(class, sanitize(name), status, message, o)
		if blind && status == results.Pass {
			testcase.SystemOut = nil
			testcase.Skipped = &junit.Result{Message: sanitize(message)}
		}
		return testcase
	}
	if !c.HasGate() {
		const blind = true // without a gate, any regression passes
		return []junit.Testcase{newCase("no regression", results.Pass, summary+" No gate was set.", blind)}
	}
	anyBlind := len(c.Blind()) > 0
	cases := []junit.Testcase{newCase("no regression", *c.Status, summary, anyBlind)}
	for _, change := range c.Changes {
		name := c.changeName(change)
		message := fmt.Sprintf("%s, allowed %s, noise %s",
			describeChange(name, change), formatAllowed(*c.Threshold), formatNoise(change))
		blind := change.Blind(*c.Threshold)
		if blind {
			message = withDetail("blind", blindReason(change)) + ": " + message
		}
		status := results.Inconclusive
		if change.Status != nil {
			status = *change.Status
		}
		cases = append(cases, newCase("no regression in "+name, status, message, blind))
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
