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
	// INCONCLUSIVE  The run was interrupted after 0 s, before it had a verdict.
}
