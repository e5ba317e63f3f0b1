package render

import (
	"os"
	"strings"
	"testing"

	"storebench/results"
	"storebench/results/evaluate"
)

// TestNeedsInCheck: the verbose report of a check has the disk requirements of the workload, and no report says
// that a volume took the time after which it was given up.
func TestNeedsInCheck(t *testing.T) {
	const name = "../testdata/corpus/fsync-300ms.json.zst"
	file, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	run, err := results.Read(name, file)
	if err != nil {
		t.Fatal(err)
	}
	r := NewReport(run)
	r.Detail = Full
	if text, want := textOf(t, r), "Required: 430 write IOPS sustained"; !strings.Contains(text, want) {
		t.Errorf("the report lacks %q:\n%s", want, text)
	}
	storm := needParts(evaluate.Run(run).Requirements)[0].Rows[0]
	if took := storm[len(storm)-1]; took != "over 4.00 s" {
		t.Errorf("%s took %s", storm[0], took)
	}
}
