//go:build linux

package main

import (
	"slices"
	"strings"
	"testing"

	"storebench/profiles"
	"storebench/results"
)

// Whatever the seed, the cells are valid workloads and cover every kind that the validation page names.
func TestDrawCells(t *testing.T) {
	for seed := range uint64(10) {
		cells := drawCells(seed, 0.6, 1.5)
		if len(cells) != 12 {
			t.Fatalf("seed %d: %d cells, want 12", seed, len(cells))
		}
		for _, kind := range []string{"ext4", "xfs", "btrfs", "that lag", "small streams", "work queues", "sync always"} {
			if !slices.ContainsFunc(cells, func(c cell) bool { return strings.Contains(c.name, kind) }) {
				t.Errorf("seed %d: no cell has %q", seed, kind)
			}
		}
		for _, c := range cells {
			flags, err := trial{dir: t.TempDir()}.profileFlags(c.workload)
			if err == nil {
				_, err = profiles.Load(flags[1])
			}
			if err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		}
	}
}

func TestAgrees(t *testing.T) {
	for _, tt := range []struct {
		status            results.Status
		sustained, failed int
		want              bool
	}{
		{results.Pass, 2, 1, true}, {results.Pass, 1, 2, false},
		{results.Fail, 2, 1, true}, {results.Fail, 2, 0, false},
		{results.Warn, 0, 2, true}, {results.Inconclusive, 2, 0, false},
	} {
		if got := agrees(tt.status, tt.sustained, tt.failed); got != tt.want {
			t.Errorf("%v with %d sustained and %d failed: %v, want %v", tt.status, tt.sustained, tt.failed, got, tt.want)
		}
	}
}
