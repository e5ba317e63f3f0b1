package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"storebench/results/compare"
)

// baselineFlags compare a check with an earlier run.
type baselineFlags struct{ file, failOn string }

// defaultRegression is the default of --fail-on-regression.
const defaultRegression = "20%"

func (f *baselineFlags) addTo(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.file, "baseline", "", "exit 3 on a regression from the result `FILE` of an earlier check with the same profile and workload")
	cmd.Flags().StringVar(&f.failOn, "fail-on-regression", "", "with --baseline: `PERCENT` by which fsync p50 may rise, and write IOPS or throughput may fall (default "+defaultRegression+")")
}

// read returns the baseline, or nil if there is none.
func (f *baselineFlags) read(ctx context.Context) (*compare.Baseline, error) {
	if f.file == "" {
		if f.failOn != "" {
			return nil, usagef("--fail-on-regression requires --baseline")
		}
		return nil, nil
	}
	threshold, err := parseRegression(cmp.Or(f.failOn, defaultRegression))
	if err != nil {
		return nil, err
	}
	run, err := readRun(ctx, f.file)
	if err != nil {
		return nil, err
	}
	return &compare.Baseline{Run: run, Threshold: *threshold}, nil
}
