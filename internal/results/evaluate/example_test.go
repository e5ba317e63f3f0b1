package evaluate_test

import (
	"fmt"
	"os"

	"storebench/internal/results"
	"storebench/internal/results/evaluate"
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
	file, err := results.Read(name, in)
	if err != nil {
		fmt.Println(err)
		return
	}
	verdict := evaluate.OfCheck(file.Check).Verdict
	fmt.Println(verdict.Status)
	for _, f := range verdict.With(evaluate.Failed) {
		fmt.Printf("%s: %s\n", f.ID(), f.Cause.Name)
	}
	// Output:
	// fail
	// fsync.p50: device
}
