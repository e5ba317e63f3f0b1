package render

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"strings"

	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/results"
	"storebench/results/measure"
)

var _ = register(Format{Name: "junit", Render: renderJUnit})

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
		{"run", r.Run.ID}, {"verdict", verdictWord(r.Verdict)}, {"profile", r.Run.Profile.ID()}, {"volume", r.Run.Volume.Path},
		{"file-system", r.Run.Volume.FileSystem}, {"nats-server", r.Run.Tool.NATSServer}, {"labels", joinLabels(r.Run.Labels)},
	} {
		if p[1] != "" {
			suite.AddProperty(p[0], sanitize(p[1]))
		}
	}
	return suite
}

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
			Skipped: &junit.Result{Message: "its step was skipped"},
		})
	}
	return suite
}

// junitRunError returns a suite with one error, for a run that did not pass although no test case
// failed.
func junitRunError(r Report) junit.Testsuite {
	suite := newJUnitSuite(r, "the whole run")
	suite.AddTestcase(junit.Testcase{
		Name: "all thresholds were evaluated", Classname: junitClass(r, ""), Time: "0",
		Error: &junit.Result{Message: verdictSentence(r), Type: r.Verdict.Status.String()},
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
