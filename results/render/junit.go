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

// renderJUnit writes a test suite a step and a test case a limit. A limit that
// is broken is a failure, one that could not be judged an error: neither passes.
// A warning is what it is for the exit code: it passes and says so in its output, or fails.
func renderJUnit(w io.Writer, r Report) error {
	all := junit.Testsuites{Name: "storebench " + r.Run.Profile.Name}
	for _, group := range results.GroupBy(r.Verdict.Findings, func(f results.Finding) string { return f.Step }) {
		all.AddSuite(junitSuite(r, group))
	}
	if len(r.Verdict.Skipped) > 0 {
		all.AddSuite(junitSkipped(r))
	}
	if len(r.Verdict.Findings) == 0 || r.Verdict.Status == results.Incomplete {
		all.AddSuite(junitRunError(r))
	}
	out := bytes.NewBufferString(xml.Header)
	if err := all.WriteXML(out); err != nil {
		return err
	}
	_, err := w.Write(out.Bytes())
	return err
}

func newSuite(r Report, name string) junit.Testsuite {
	suite := junit.Testsuite{Name: clean(name), Package: "storebench"}
	suite.SetTimestamp(r.Run.Started.UTC())
	for _, p := range [][2]string{
		{"run", r.Run.ID}, {"verdict", verdictWord(r.Verdict)}, {"profile", r.Run.Profile.ID()}, {"volume", r.Run.Volume.Path},
		{"file-system", r.Run.Volume.FileSystem}, {"nats-server", r.Run.Tool.NATSServer}, {"labels", joinLabels(r.Run.Labels)},
	} {
		if p[1] != "" {
			suite.AddProperty(p[0], clean(p[1]))
		}
	}
	return suite
}

func junitSuite(r Report, group []results.Finding) junit.Testsuite {
	suite := newSuite(r, stepOf(group[len(group)-1]))
	suite.Time = junitTime(stepSeconds(r.Run.Step(group[0].Step)))
	for _, f := range group {
		suite.AddTestcase(junitCase(r, f))
	}
	return suite
}

// junitTime is for how long the volume was measured.
func junitTime(seconds float64) string { return fmt.Sprintf("%.3f", seconds) }

// stepSeconds is how long a step was measured in all its rounds.
func stepSeconds(step results.Step) float64 {
	most := 0.0
	for _, m := range step.Measurements {
		most = max(most, measure.Elapsed(m.Rounds))
	}
	return most
}

func junitCase(r Report, f results.Finding) junit.Testcase {
	c := junit.Testcase{Name: clean(titleOf(f)), Classname: junitClass(r, f.Step), Time: junitTime(f.Measured)}
	told := &junit.Result{Message: clean(shortly(f)), Type: f.Status.String(), Data: clean(explained(f))}
	switch {
	case f.Status == results.Fail, f.Warned() && r.WarningsFail:
		c.Failure = told
	case f.Status == results.Inconclusive, f.Status == results.Warn && r.WarningsFail:
		c.Error = told
	case f.Status == results.Warn:
		c.SystemOut = &junit.Output{Data: "WARN " + told.Data}
	}
	return c
}

// junitClass is what a CI system groups test cases by.
func junitClass(r Report, step string) string {
	name := "storebench." + r.Run.Profile.Name
	if step != "" {
		name += "." + strings.ReplaceAll(step, " ", ".")
	}
	return clean(name)
}

// junitSkipped are the limits that were not judged.
func junitSkipped(r Report) junit.Testsuite {
	suite := newSuite(r, "skipped")
	for _, name := range r.Verdict.Skipped {
		suite.AddTestcase(junit.Testcase{
			Name: clean(name), Classname: junitClass(r, ""), Time: "0",
			Skipped: &junit.Result{Message: "its step was skipped"},
		})
	}
	return suite
}

// junitRunError fails a run in which no test case does, although it is not a pass.
func junitRunError(r Report) junit.Testsuite {
	suite := newSuite(r, "the whole run")
	suite.AddTestcase(junit.Testcase{
		Name: "all thresholds were evaluated", Classname: junitClass(r, ""), Time: "0",
		Error: &junit.Result{Message: sentence(r), Type: r.Verdict.Status.String()},
	})
	return suite
}

// shortly is one line on a finding: observed, bound, cause.
func shortly(f results.Finding) string {
	words := []string{f.Reason()}
	if f.Observed != nil {
		words[0] = "observed " + observed(f)
	}
	if f.Threshold != nil {
		words = append(words, fmt.Sprintf("threshold %s %s", f.Threshold.Stat, bound(f)))
	}
	if f.Cause != nil {
		words = append(words, "cause "+string(f.Cause.Name))
	}
	return strings.Join(words, ", ")
}

// explained is all that is known of a finding, a line each.
func explained(f results.Finding) string {
	var out strings.Builder
	fmt.Fprintln(&out, titleOf(f))
	for _, line := range findingLines(f) {
		fmt.Fprintf(&out, "%s: %s\n", line.Name, line.Value)
	}
	return out.String()
}
