package main

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"storebench/results"
)

// baselineFlags hold a check against an earlier run.
type baselineFlags struct{ file, failOn string }

// usualRegression is what counts as one where nobody says: two runs on one quiet volume differ by less.
const usualRegression = "20%"

func (f *baselineFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.file, "baseline", "", "an earlier run (-o json=FILE): go on until it is decided whether the volume is slower than it was then, as far as the budget reaches, and fail if it is")
	cmd.Flags().StringVar(&f.failOn, "fail-on-regression", "", "with --baseline: how much worse a figure may be (default "+usualRegression+")")
}

// read returns nil where there is no baseline.
func (f *baselineFlags) read(ctx context.Context) (*results.Baseline, error) {
	if f.file == "" {
		if f.failOn != "" {
			return nil, usagef("--fail-on-regression takes something to compare with: give --baseline, too")
		}
		return nil, nil
	}
	threshold, err := parseThreshold(cmp.Or(f.failOn, usualRegression))
	if err != nil {
		return nil, err
	}
	run, err := readRun(ctx, f.file)
	if err != nil {
		return nil, err
	}
	return &results.Baseline{Run: run, Threshold: *threshold}, nil
}
