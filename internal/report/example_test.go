package report_test

import (
	"fmt"
	"os"

	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/results"
)

// A report evaluates a run once, and writes it in any of its formats.
func Example() {
	run := &results.Run{}
	run.Incidents = []results.Incident{{Kind: results.Interrupted, Detail: "Ctrl-C"}}
	if err := checkreport.Of(run.Whole()).Write(os.Stdout, "brief", page.Options{}); err != nil {
		fmt.Println(err)
	}
	// Output:
	// INCONCLUSIVE  The run was interrupted before it had a verdict.
}
