package cli

import (
	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/results/render"
)

func newReport() *cobra.Command {
	var out outputs
	var thresholds []string
	cmd := &cobra.Command{
		Use:   "report [RUN]",
		Short: "Judge and show a saved run again, on any machine",
		Long: `Judge and show a saved run again. Nothing is measured and no volume is needed:
everything comes from the run document. Without RUN it takes the newest saved run.`,
		Example: `  storebench report run.json
  storebench report run.json.zst -o json=again.json
  storebench report run.json --threshold 'block_write.p99.9<50ms'`,
		Args:       cobra.MaximumNArgs(1),
		SuggestFor: []string{"show", "view", "results", "summary"},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := out.checkFailOn(); err != nil {
				return err
			}
			path, err := resolveRunPath(cmd.Context(), args)
			if err != nil {
				return err
			}
			run, err := readRun(cmd.Context(), path)
			if err != nil {
				return err
			}
			if run.Profile.Thresholds, err = engine.WithThresholds(run.Profile.Thresholds, thresholds, run.Steps); err != nil {
				return err
			}
			run.Profile.Changed = run.Profile.Changed || len(thresholds) > 0
			if err := out.check(cmd.Context()); err != nil {
				return err
			}
			report := render.NewReport(run)
			writeErr := out.write(cmd.Context(), cmd.OutOrStdout(), out.report(report))
			return finalError(writeErr, verdictExitError(run, report.Verdict, out.failOn))
		},
	}
	out.addTo(cmd, render.Names())
	out.addVerbosityFlags(cmd)
	out.addHistogram(cmd)
	out.addVerdictFlags(cmd, &thresholds)
	return cmd
}
