package profiles_test

import (
	"fmt"

	"storebench/profiles"
)

// A threshold prints in canonical form, and a syntax error shows its position.
func ExampleParseThreshold() {
	threshold, err := profiles.ParseThreshold("block-write.store{ mode = open } p99<10ms")
	fmt.Println(threshold, err)
	fmt.Println(threshold.Probe, threshold.Metric, threshold.Stat, threshold.Op, threshold.Value, threshold.Unit)
	fmt.Println(threshold.Passes(.002))
	_, err = profiles.ParseThreshold("block-write p99 = 10ms")
	fmt.Println(err)
	// Output:
	// block-write.store{mode=open} p99 < 10ms <nil>
	// block-write store p99 < 0.01 seconds
	// true
	// unknown operator "=" (expected <, <=, > or >=)
	//   block-write p99 = 10ms
	//                   ^
}
