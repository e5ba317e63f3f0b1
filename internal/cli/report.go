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
		Use:   "report [FILE]",
		Short: "Evaluate and print a saved run, in any format",
		Long: `Evaluate a result file of check, bench or plan, and print its report. Nothing is
measured, so this works on any machine. Without FILE, use the newest run in
$XDG_STATE_HOME/storebench/runs (default ~/.local/state/storebench/runs), where
runs are saved unless -o FILE.json is given.

The exit codes are those of the command that produced the result file.

Output formats and threshold syntax: docs/configuration.md`,
		Example: `  storebench report -v
  storebench report run.json -o report.html
  storebench report run.json --threshold 'block_write.p99.9<50ms'`,
		Args:       cobra.MaximumNArgs(1),
		SuggestFor: []string{"show", "view", "results", "summary"},
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := out.checkFailOn(); err != nil {
				return err
			}
			path, err := resolveRunPath(args)
			if err != nil {
				return err
			}
			run, err := readRun(cmd.Context(), path)
			if err != nil {
				return err
			}
			if err := engine.ApplyThresholds(run, thresholds); err != nil {
				return err
			}
			if err := out.prepare(cmd.Context()); err != nil {
				return err
			}
			report := render.NewReport(run)
			writeErr := out.write(cmd.Context(), cmd.OutOrStdout(), out.reportRenderer(report))
			return finalError(writeErr, verdictExitError(run, report.Verdict, out.failOn))
		},
	}
	out.addTo(cmd, render.Names())
	out.addVerbosityFlags(cmd)
	out.addHistogram(cmd)
	out.addVerdictFlags(cmd, &thresholds)
	return cmd
}
