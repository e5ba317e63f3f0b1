package render

import (
	"fmt"
	"io"
	"os"
	"time"

	"storebench/results"
)

// oneLine is a complete format. In its own file it would register itself:
//
//	var _ = register(Format{Name: "line", Render: oneLine})
func oneLine(w io.Writer, r Report) error {
	_, err := fmt.Fprintf(w, "%s: %s\n", verdictLabel(r.Verdict), describeVerdict(r))
	return err
}

// A format is a function that writes an evaluated run.
func Example() {
	run := &results.Run{Ended: time.Now()}
	run.Profile.Name = "mine"
	if err := oneLine(os.Stdout, NewReport(run)); err != nil {
		fmt.Println(err)
	}
	// Output:
	// INCONCLUSIVE: This run does not show whether the volume sustains the workload.
}
