package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/profiles"
	"storebench/internal/report"
	"storebench/internal/report/savedreport"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// reportFlags are the flags of report.
type reportFlags struct {
	thresholds []profiles.Threshold
	volumeType volumeTypeFlags
	memory     memoryFlags
	out        command.Outputs
}

func newReport() *cobra.Command { return new(reportFlags).command() }

// command returns the report command with its flags bound to f.
func (f *reportFlags) command() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "report [FILE]",
		Short: "Evaluate and print a saved run, in any format",
		Long: `Evaluate a result file of check, bench or plan, and print its report. Nothing is
measured, so this works on any machine. Without FILE, use the latest run. Every
run is saved in $XDG_STATE_HOME/storebench/runs (by default,
~/.local/state/storebench/runs).

The run is judged by the thresholds that were saved with it, and by any that
--threshold adds or replaces.

The exit codes are those of the command that produced the result file.

Output formats: docs/reference.md#output-formats
Thresholds: docs/workloads.md#your-own-thresholds`,
		Example: `  storebench report -v
  storebench report run.json -o report.html
  storebench report --volume-type gp3 --memory-limit 4GiB
  storebench report run.json --threshold 'block_write.p99.9<50ms'`,
		Args:       cobra.MaximumNArgs(1),
		SuggestFor: []string{"show", "view", "results", "summary"},
		RunE:       f.run,
	}
	// These are the formats of all kinds of result. restrictOutputs narrows them once the file has been read.
	f.out.AddTo(cmd, append(slices.Clone(report.CheckFormats), "benchstat"))
	f.out.AddVerbosityFlags(cmd)
	f.out.AddHistogram(cmd)
	f.out.AddVerdictFlags(cmd, &f.thresholds)
	f.volumeType.addTo(cmd)
	f.memory.addTo(cmd)
	return cmd
}

func (f *reportFlags) run(cmd *cobra.Command, args []string) error {
	path, err := f.resolvePath(cmd, args)
	if err != nil {
		return err
	}
	file, err := command.ReadResult(cmd.Context(), path)
	if err != nil {
		return err
	}
	return f.report(cmd, file)
}

// resolvePath returns the argument. Without one it returns the latest run, and names that on stderr.
func (f *reportFlags) resolvePath(cmd *cobra.Command, args []string) (string, error) {
	if len(args) == 1 {
		return args[0], nil
	}
	path, err := command.LatestRunPath()
	if err != nil {
		return "", err
	}
	f.out.Inputs = append(f.out.Inputs, path)
	fmt.Fprintln(cmd.ErrOrStderr(), "Latest run:", escape.Terminal(path))
	return path, nil
}

// report evaluates file with the user's thresholds, and writes it to every output. The error carries the exit
// code.
func (f *reportFlags) report(cmd *cobra.Command, file results.File) error {
	ctx := cmd.Context()
	if err := f.restrictOutputs(cmd, file); err != nil {
		return err
	}
	if err := overrideThresholds(file, f.thresholds); err != nil {
		return cmderr.AsUsage(err)
	}
	if err := f.volumeType.applyTo(file); err != nil {
		return err
	}
	if err := f.memory.applyTo(file); err != nil {
		return err
	}
	if err := f.out.Prepare(ctx); err != nil {
		return err
	}
	command.RecordEvaluation(cmd, file.Recording())
	return f.out.Conclude(cmd, savedreport.Of(file))
}

// restrictOutputs selects the formats that the kind of result in file supports, and returns a usage error for
// a flag that does not apply to that kind.
func (f *reportFlags) restrictOutputs(cmd *cobra.Command, file results.File) error {
	f.out.Formats = report.FormatsOf(file)
	switch {
	case file.Bench != nil:
		return command.FailIfGiven(cmd, "does not apply to a benchmark, which has no verdict", "threshold", "fail-on")
	case file.Plan != nil:
		return command.FailIfGiven(cmd, "applies only to a check or a benchmark", "histogram")
	}
	return nil
}

// overrideThresholds applies the user's thresholds to a check, or to the check and the trials of a plan.
func overrideThresholds(file results.File, thresholds []profiles.Threshold) error {
	for i, run := range file.Runs() {
		isTrial := i > 0
		for _, threshold := range thresholds {
			// A trial may lack the step that measures the metric, so only the check reports that as an error.
			if err := run.Override(threshold); err != nil && !isTrial {
				return err
			}
		}
	}
	return nil
}
