package main

import (
	"strings"

	"github.com/spf13/cobra"

	"storebench/results"
	"storebench/results/render"
)

func newReport() *cobra.Command {
	var out outputs
	var limits, labels []string
	var share bool
	cmd := &cobra.Command{
		Use:   "report [RUN]",
		Short: "Judge and show a saved run again, on any machine",
		Long: `Judge and show a saved run again. Nothing is measured and no volume is needed:
everything comes from the run document. Without RUN it takes the newest saved run.

With --share every output can be handed to anybody: it has no host name, path, address,
name of a device, label, note, line of a log or time of day. What it was judged by is
kept, so the shared document (-o json=FILE) gets the same verdict again: of a profile of
your own that includes its name and those of its steps.`,
		Example: `  storebench report run.json
  storebench report run.json.zst -o json=again.json
  storebench report run.json --threshold 'block_write.p99.9<50ms'
  storebench report run.json --share --label class=gp3 -o json=shared.json.zst -o html=shared.html`,
		Args:       cobra.MaximumNArgs(1),
		SuggestFor: []string{"show", "view", "results", "summary"},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := out.checkFailOn(); err != nil {
				return err
			}
			if len(labels) > 0 && !share {
				return usagef("--label says what a shared run is labelled with: give --share, too")
			}
			path, err := savedRun(cmd.Context(), args)
			if err != nil {
				return err
			}
			run, err := readRun(cmd.Context(), path)
			if err != nil {
				return err
			}
			if run.Profile.Limits, err = withLimits(run.Profile.Limits, limits, run.Steps); err != nil {
				return err
			}
			run.Profile.Changed = run.Profile.Changed || len(limits) > 0
			if share {
				if run, err = shared(run, labels); err != nil {
					return err
				}
			}
			if err := out.check(cmd.Context()); err != nil {
				return err
			}
			report := render.NewReport(run)
			unwritten := out.write(cmd.Context(), cmd.OutOrStdout(), out.report(report))
			return ending(unwritten, verdictCode(run, report.Verdict, out.failOn))
		},
	}
	out.addTo(cmd, render.Names())
	out.addDetail(cmd)
	out.addHistogram(cmd)
	out.addJudging(cmd, &limits)
	cmd.Flags().BoolVar(&share, "share", false, "leave out whatever says whose machine it is, labels included")
	cmd.Flags().StringArrayVar(&labels, "label", nil, "with --share: keep the run's label KEY, or give it KEY=VALUE (repeatable)")
	return cmd
}

// shared is a run as anybody may have it, with the labels that the user wants on it.
func shared(run *results.Run, labels []string) (*results.Run, error) {
	var keep []string
	for _, label := range labels {
		key, value, given := strings.Cut(label, "=")
		_, has := run.Labels[key]
		switch {
		case key == "":
			return nil, usagef("--label %q: write KEY, or KEY=VALUE", label)
		case given:
			if run.Labels == nil {
				run.Labels = map[string]string{}
			}
			run.Labels[key] = value
		case !has:
			return nil, usagef("--label %s: the run has no such label; give it one with --label %[1]s=VALUE", key)
		}
		keep = append(keep, key)
	}
	return run.Shared(keep...), nil
}

// addJudging adds the flags that decide how a run is judged.
func (o *outputs) addJudging(cmd *cobra.Command, limits *[]string) {
	o.failOns = []string{failFail, failWarn, failNever}
	cmd.Flags().StringArrayVar(limits, "threshold", nil, "add or replace a threshold; `EXPR` is such as 'fsync.p99<10ms' or 'write_throughput>100MB/s' (repeatable)")
	cmd.Flags().StringVar(&o.failOn, "fail-on", failFail, "`LEVEL` that exits 3: fail, warn or never")
}
