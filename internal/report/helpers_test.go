package report_test

import (
	"encoding/json"
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/report"
	"storebench/internal/report/page"
)

var update = flag.Bool("update", false, "rewrite the expected reports in testdata")

// TestMain makes the text independent of the terminal and the locale of whoever runs the tests.
func TestMain(m *testing.M) {
	for name, value := range map[string]string{"COLUMNS": "80", "LC_ALL": "C.UTF-8"} {
		if err := os.Setenv(name, value); err != nil {
			panic(err)
		}
	}
	debug.SetGCPercent(400) // decoding and rendering results makes much garbage
	os.Exit(m.Run())
}

// The options of -q, and of -v with --histogram.
var (
	quiet      = page.Options{Detail: page.Brief}
	everything = page.Options{Detail: page.Full, Histogram: true}
)

func output(t testing.TB, r report.Report, format string) string {
	t.Helper()
	return outputWith(t, r, format, page.Options{})
}

func outputWith(t testing.TB, r report.Report, format string, o page.Options) string {
	t.Helper()
	var out strings.Builder
	if err := r.Write(&out, format, o); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func unmarshal(t *testing.T, data string, v any) {
	t.Helper()
	if err := json.Unmarshal([]byte(data), v); err != nil {
		t.Fatal(err)
	}
}

// compareGolden compares got with a file in testdata.
func compareGolden(t *testing.T, name, got string) {
	t.Helper()
	golden := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatalf("%v; run go test ./internal/report -update", err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s\nrun go test ./internal/report -update to accept it", golden, diff)
	}
}

// answers collects the answers of many reports for one golden file.
type answers struct{ strings.Builder }

func (a *answers) add(t *testing.T, name string, r report.Report) {
	t.Helper()
	answer := output(t, r, "brief")
	checkText(t, name, answer)
	checkWidth(t, answer)
	a.WriteString("-- " + name + " --\n" + answer)
}

// formattingError matches the traces of a value that was not meant to be printed, and terminal escapes.
var formattingError = regexp.MustCompile(`NaN|Inf\b|%!|<nil>|\x1b`)

// checkText asserts that text is lines of UTF-8, without a formattingError.
func checkText(t *testing.T, name, text string) {
	t.Helper()
	if !utf8.ValidString(text) || !strings.HasSuffix(text, "\n") {
		t.Errorf("%s: got %d bytes, want valid UTF-8 that ends with a newline", name, len(text))
	}
	if at := formattingError.FindStringIndex(text); at != nil {
		t.Errorf("%s contains %q", name, text[max(0, at[0]-40):at[1]])
	}
}

// checkContains asserts that text contains each of want, however its lines are wrapped.
func checkContains(t *testing.T, text string, want ...string) {
	t.Helper()
	unwrapped := strings.Join(strings.Fields(text), " ")
	for _, w := range want {
		if !strings.Contains(unwrapped, w) {
			t.Errorf("%q is not in:\n%.5000s", w, text)
		}
	}
}

// checkWidth asserts that text fits 80 columns and has no trailing spaces.
func checkWidth(t *testing.T, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if n := utf8.RuneCountInString(line); n > 80 {
			t.Errorf("line has %d columns, want at most 80: %s", n, line)
		}
		if strings.TrimRight(line, " \t") != line {
			t.Errorf("trailing space: %q", line)
		}
	}
}

// checkTerminal asserts what the text of every report must have, at each level of detail.
func checkTerminal(t *testing.T, r report.Report) {
	t.Helper()
	for _, o := range []page.Options{quiet, {}, everything} {
		text := outputWith(t, r, "text", o)
		checkText(t, "text", text)
		checkWidth(t, text)
	}
	brief := outputWith(t, r, "text", quiet)
	if strings.Count(brief, "\n") > 6 || !strings.HasPrefix(brief, r.Answer[0].Name) {
		t.Errorf("-q prints this, want the answer in at most six lines:\n%s", brief)
	}
}

// checkFitsScreen asserts that the default text of r has at most 30 lines, and contains each of want.
func checkFitsScreen(t *testing.T, name string, r report.Report, want ...string) {
	t.Helper()
	text := output(t, r, "text")
	if n := strings.Count(text, "\n"); n > 30 {
		t.Errorf("%s has %d lines, want at most 30:\n%s", name, n, text)
	}
	checkWidth(t, text)
	checkContains(t, text, want...)
}

// valueOf returns the value of the first line with a name, or "".
func valueOf(lines page.Lines, name string) string {
	for _, line := range lines {
		if line.Name == name {
			return line.Value
		}
	}
	return ""
}

// textOf joins the values of lines.
func textOf(lines page.Lines) string {
	var values []string
	for _, line := range lines {
		values = append(values, line.Value)
	}
	return strings.Join(values, "\n")
}

// partOf returns the first part of r with a title.
func partOf(t *testing.T, r report.Report, title string) page.Part {
	t.Helper()
	i := slices.IndexFunc(r.Parts, func(p page.Part) bool { return p.Title == title })
	if i < 0 {
		t.Fatalf("the report has no part %q", title)
	}
	return r.Parts[i]
}

// checkNamed returns the first check of r with a name.
func checkNamed(t *testing.T, r report.Report, name string) page.Check {
	t.Helper()
	i := slices.IndexFunc(r.Checks, func(c page.Check) bool { return c.Name == name })
	if i < 0 {
		t.Fatalf("no check is named %q: %+v", name, r.Checks)
	}
	return r.Checks[i]
}

// marksOf returns the outcome of each marked row of the parts that are shown without -v, by the name of the row.
// Of two rows with one name, a problem counts.
func marksOf(r report.Report) map[string]page.CheckResult {
	marks := map[string]page.CheckResult{}
	for _, p := range r.Parts {
		if p.Visibility == page.Folded {
			continue
		}
		for i, outcome := range p.Outcomes {
			if name := p.Rows[i][0]; marks[name] != page.Failed && (outcome != page.Passed || marks[name] == "") {
				marks[name] = outcome
			}
		}
	}
	return marks
}

func chartsIn(r report.Report) (charts []page.Chart) {
	for _, p := range r.Parts {
		charts = append(charts, p.Charts...)
	}
	return charts
}
