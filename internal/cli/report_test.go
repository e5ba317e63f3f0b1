package cli

import (
	"encoding/xml"
	"testing"

	"github.com/jstemmer/go-junit-report/v2/junit"
)

// TestJUnitAgrees: a job that ends with exit code 3 shows a failed test, and one that ends with
// 0 shows none, whatever --fail-on says is a failure.
func TestJUnitAgrees(t *testing.T) {
	codes := map[int]int{}
	for _, run := range []string{"pass", "warn", "fail", "incomplete"} {
		for _, failOn := range []string{failFail, failWarn} {
			out, err := executeRoot(t, "report", "testdata/runs/"+run+".json.zst", "--fail-on", failOn, "-o", "junit")
			code := exitCode(err)
			var suites junit.Testsuites
			if err := xml.Unmarshal([]byte(out), &suites); err != nil {
				t.Fatal(err)
			}
			if (code == exitFail) != (suites.Failures > 0) || (code == exitPass) != (suites.Failures+suites.Errors == 0) {
				t.Errorf("%s --fail-on %s: exit code %d with %d failures and %d errors", run, failOn, code, suites.Failures, suites.Errors)
			}
			codes[code]++
		}
	}
	if codes[exitPass] == 0 || codes[exitFail] == 0 || codes[exitInconclusive] == 0 {
		t.Errorf("exit codes %v: want 0, 3 and 4", codes)
	}
}
