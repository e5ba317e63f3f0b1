package evaluate

import "storebench/results"

// CertainFailure returns a failure that no later round can reverse, or nil.
func CertainFailure(run *results.Run) *results.Finding {
	for _, step := range run.Steps {
		if failure, _ := EarlyFailure(run, step); failure != nil {
			return failure
		}
	}
	return nil
}
