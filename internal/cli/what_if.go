package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine"
	"storebench/internal/profiles"
	"storebench/internal/report/planreport"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/text/cmderr"
)

// isResultName reports whether the argument of plan names a saved run. Only its name decides, because a directory may
// be on a volume that hangs.
func isResultName(arg string) bool {
	return slices.ContainsFunc(command.ResultExtensions, func(extension string) bool { return strings.HasSuffix(arg, extension) })
}

// answerWhatIf implements plan RUN: it prints whether the volumes of a saved check could take the load of the flags.
func (f *planFlags) answerWhatIf(cmd *cobra.Command, path string, growth results.Growth) error {
	err := command.FailIfGiven(cmd, "has no effect with a saved run, for which plan measures nothing",
		"requirements", "duration", "compare-sync", "nats-server", "memory-dir", "min-free", "label")
	if err != nil {
		return err
	}
	check, err := f.readCheck(cmd, path)
	if err != nil {
		return err
	}
	saved := check.Volumes[0]
	req, err := f.requestOnTopOf(cmd, saved)
	if err != nil {
		return err
	}
	req.Thresholds = f.thresholds
	prepared, err := engine.Prepare(req)
	if err != nil {
		return err
	}
	load := prepared.Run.Workload
	thresholds := profiles.Override(saved.ThresholdsFor(load, prepared.Run.Thresholds), load.Rate(), f.thresholds...)
	answer, err := planreport.OfWhatIf(check, capacity.Request{
		Workload: load, Thresholds: thresholds, Growth: growth, HostMemory: req.Host.UsableMemory(),
	}, req.Assumptions)
	if err != nil {
		return cmderr.AsUsage(err)
	}
	answer.Command = req.Command
	f.out.Inputs = append(f.out.Inputs, path)
	if err := f.out.Prepare(cmd.Context()); err != nil {
		return err
	}
	return f.out.Conclude(cmd, answer)
}

// readCheck returns the check of a volume in a result file, with the types that the flags name.
func (f *planFlags) readCheck(cmd *cobra.Command, path string) (*results.Check, error) {
	file, err := command.ReadResult(cmd.Context(), path)
	if err != nil {
		return nil, err
	}
	runs := file.Runs()
	if len(runs) == 0 || runs[0].ChecksCluster() {
		return nil, cmderr.Usagef("%s has not measured the capacity of a volume: pass the result of check DIR or plan DIR", path)
	}
	if err := f.volumeType.applyTo(file); err != nil {
		return nil, err
	}
	return runs[0].Whole(), nil
}

// requestOnTopOf returns the request for the workload of a saved run, as the flags change it. --profile replaces that
// workload.
func (f *planFlags) requestOnTopOf(cmd *cobra.Command, saved *results.Run) (_ engine.Request, err error) {
	f.host = &saved.Host
	f.loadedProfile, err = command.LoadProfile(cmd, f.profile)
	if err != nil {
		return engine.Request{}, err
	}
	if !cmd.Flags().Changed("profile") {
		w := saved.Workload.Whole().Clone()
		w.Server = saved.Workload.Server
		if w.Server.MemoryAssumed { // the flags may give the real one
			w.Server.Memory = 0
			w.Server.MemoryAssumed = false
		}
		f.loadedProfile.Workload = w
	}
	const forCluster = false
	return f.request(cmd, forCluster)
}
