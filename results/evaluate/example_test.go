package evaluate_test

import (
	"fmt"
	"os"

	"storebench/results"
	"storebench/results/evaluate"
)

// A saved run can be evaluated again on any machine.
func ExampleRun() {
	const name = "../testdata/corpus/fsync-300ms.json.zst"
	in, err := os.Open(name)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer in.Close()
	run, err := results.Read(name, in)
	if err != nil {
		fmt.Println(err)
		return
	}
	verdict := evaluate.Run(run)
	fmt.Println(verdict.Status)
	for _, f := range verdict.Findings {
		if f.Status == results.Fail {
			fmt.Printf("%s: %s\n", f.Title, f.Cause.Name)
		}
	}
	// Output:
	// fail
	// election, 48 Raft groups, max: device
	// write throughput: device
}
