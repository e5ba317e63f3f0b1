package cli

import (
	"encoding/xml"
	"testing"

	"github.com/jstemmer/go-junit-report/v2/junit"
)

// For each --fail-on level, the JUnit report has a failure exactly if the exit code is 3, and no
// failure or error exactly if it is 0.
func TestJUnitMatchesExitCode(t *testing.T) {
	codes := map[int]int{}
	for _, run := range []string{"pass", "warn", "fail", "incomplete"} {
		for _, failOn := range []string{failOnFail, failOnWarn} {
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
