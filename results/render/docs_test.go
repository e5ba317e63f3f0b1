package render

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"storebench/results"
)

// sample is a report in a document, behind the file of its run and how many lines it has.
var sample = regexp.MustCompile("(?s)<!-- (\\S+), ([0-9]+) lines -->\n```text\n(.*?)```\n")

// TestDocumented: the reports in the documents are what text tells of recorded runs today.
func TestDocumented(t *testing.T) {
	const root = "../.."
	for _, name := range []string{"docs/reading-a-report.md"} {
		path := filepath.Join(root, name)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		found := 0
		now := sample.ReplaceAllStringFunc(string(text), func(block string) string {
			part := sample.FindStringSubmatch(block)
			found++
			var most int
			fmt.Sscan(part[2], &most)
			data, err := os.ReadFile(filepath.Join(root, part[1]))
			if err != nil {
				t.Fatal(err)
			}
			run, err := results.Read(part[1], bytes.NewReader(data))
			if err != nil {
				t.Fatal(err)
			}
			lines := strings.SplitAfter(textOf(t, NewReport(run)), "\n")
			if len(lines) > most {
				lines = append(lines[:most:most], "…\n")
			}
			return strings.Replace(block, part[3], strings.Join(lines, ""), 1)
		})
		if found == 0 {
			t.Errorf("%s has no report", name)
		}
		if *update && now != string(text) {
			write(t, path, []byte(now))
		} else if now != string(text) {
			t.Errorf("the reports in %s are old; go test ./results/render -run TestDocumented -update writes them", name)
		}
	}
}
