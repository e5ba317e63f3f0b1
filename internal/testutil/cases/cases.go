// Package cases lets a slow test run a sample of its cases by default, and all of them in CI.
package cases

import (
	"math/rand/v2"
	"os"
	"slices"
)

// Count returns how many of its seeded cases a test runs: some, or all if $CI is true.
func Count(some, all int) int {
	if os.Getenv("CI") == "true" {
		return all
	}
	return some
}

// Sample returns the same few of the items in every run, or all of them if $CI is true.
func Sample[T any](items []T, few int) []T {
	items = slices.Clone(items)
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items[:Count(min(few, len(items)), len(items))]
}
