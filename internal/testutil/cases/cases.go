// Package cases lets a slow test run a sample of its cases by default, and all of them in CI.
package cases

import "os"

// Count returns how many of its seeded cases a test runs: some, or all if $CI is true.
func Count(some, all int) int {
	if os.Getenv("CI") == "true" {
		return all
	}
	return some
}
