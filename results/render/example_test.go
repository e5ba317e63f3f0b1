package render

import (
	"fmt"
	"os"

	"storebench/results"
)

// A report evaluates a run once, and writes it in any of its formats.
func Example() {
	run := &results.Run{}
	run.Incidents = []results.Incident{{Kind: results.Interrupted, Detail: "Ctrl-C"}}
	if err := NewCheck(run).Write(os.Stdout, "brief", Options{}); err != nil {
		fmt.Println(err)
	}
	// Output:
	// INCONCLUSIVE  This run does not show whether the volume sustains the workload.
	//               Thresholds: 1 inconclusive (0 s, interrupted).
	// Cause   The run was interrupted. After 0 s: Ctrl-C.
	// Impact  The results are partial.
	// Fix     Rerun and let it finish.
}
