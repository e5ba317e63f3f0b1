package render

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// documentedReport matches a report in the documentation, after a comment with its result file and line
// count.
var documentedReport = regexp.MustCompile("(?s)<!-- (\\S+), ([0-9]+) lines -->\n```text\n(.*?)```\n")

// TestDocumented checks that the reports in the documentation match the current output.
func TestDocumented(t *testing.T) {
	const root, name = "../../", "docs/reading-a-report.md"
	text, err := os.ReadFile(root + name)
	if err != nil || !documentedReport.Match(text) {
		t.Fatalf("%s has no report: %v", name, err)
	}
	want := documentedReport.ReplaceAllStringFunc(string(text), func(block string) string {
		match := documentedReport.FindStringSubmatch(block)
		maxLines := atoi(t, match[2])
		lines := strings.SplitAfter(renderToText(t, NewReport(readRun(t, root+match[1]))), "\n")
		if len(lines) > maxLines {
			lines = append(lines[:maxLines], "…\n")
		}
		return strings.Replace(block, match[3], strings.Join(lines, ""), 1)
	})
	if *update {
		if err := os.WriteFile(root+name, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if want != string(text) {
		t.Errorf("%s is out of date; run go test ./results/render -run TestDocumented -update", name)
	}
}
