package render

import (
	"bytes"
	"encoding/xml"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jstemmer/go-junit-report/v2/junit"

	"storebench/results"
	"storebench/results/evaluate"
)

// TestJUnitCounts checks that each finding is a test case with the same outcome.
func TestJUnitCounts(t *testing.T) {
	for _, fixture := range fixtures {
		run := fixture.make(t)
		got := renderRun(t, "junit", run)
		var read junit.Testsuites
		if err := xml.Unmarshal(got, &read); err != nil {
			t.Fatalf("%s: %v", fixture.name, err)
		}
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
				case c.SystemOut != nil:
					cases[results.Warn]++
				default:
					cases[results.Pass]++
				}
			}
		}
		verdict, want := evaluate.Run(run), map[results.Status]int{}
		for _, f := range verdict.Findings {
			want[f.Status]++
		}
		if len(verdict.Findings) == 0 || verdict.Status == results.Incomplete {
			want[results.Inconclusive] = 1
		}
		if diff := cmp.Diff(want, cases); diff != "" || skipped != len(verdict.Skipped) {
			t.Errorf("%s: %d skipped, cases (-want +got):\n%s", fixture.name, skipped, diff)
		}
	}
}

func TestMarkdownEscaping(t *testing.T) {
	run := passRun(t)
	run.Volume.Path = "/data/<img src=x>|`a`*b*@team\n# x"
	run.Labels["a|b"] = "</details><script>"
	got := renderRun(t, "markdown", run)
	for _, bad := range []string{"<img", "<script", "@team", "\n# x", "a|b", "*b*"} {
		if bytes.Contains(got, []byte(bad)) {
			t.Errorf("output contains %q:\n%s", bad, got)
		}
	}
}

func renderToText(t *testing.T, r Report) string {
	t.Helper()
	return string(renderReport(t, "text", r))
}

func TestLogRoundTrip(t *testing.T) {
	run := passRun(t)
	got := renderRun(t, "log", run)
	found, err := results.FromLog("log", bytes.NewReader(got))
	if err != nil || len(found) != 1 || found[0].Err != nil {
		t.Fatalf("FromLog() = %+v, %v; want one run", found, err)
	}
	if diff := cmp.Diff(run, found[0].Run); diff != "" {
		t.Errorf("run mismatch (-want +got):\n%s", diff)
	}
}

// TestGitHubEscaping checks that text in a run cannot inject a workflow command.
func TestGitHubEscaping(t *testing.T) {
	run := failRun(t)
	run.Labels = map[string]string{"class": "gp3,x:y%\r\n::stop-commands::x"}
	got := renderRun(t, "github", run)
	for line := range strings.Lines(string(got)) {
		if !strings.HasPrefix(line, "::error title=storebench FAIL") && !strings.HasPrefix(line, "::warning title=storebench FAIL") {
			t.Errorf("injected line: %s", line)
		}
		if !strings.Contains(line, "class=gp3,x:y%25\uFFFD%0A::stop-commands::x: ") {
			t.Errorf("label is not escaped: %s", line)
		}
	}
}
