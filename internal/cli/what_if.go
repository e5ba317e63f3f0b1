package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine"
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
	saved, err := f.readSaved(cmd, path)
	if err != nil {
		return err
	}
	req, err := f.requestOnTopOf(cmd, saved.Run())
	if err != nil {
		return err
	}
	req.Thresholds = f.thresholds
	prepared, err := engine.Prepare(req)
	if err != nil {
		return err
	}
	load := prepared.Run.Workload
	outlook, err := planreport.NewRequirements(capacity.Request{
		Workload: load, Thresholds: saved.ThresholdsFor(load, prepared.Run.Thresholds),
		Growth: growth, Saved: saved, HostMemory: req.Host.UsableMemory(),
	}, nil)
	if err != nil {
		return cmderr.AsUsage(err)
	}
	outlook.Assume(req.Assumptions...)
	answer := outlook.Report()
	answer.Command = req.Command
	f.out.Inputs = append(f.out.Inputs, path)
	if err := f.out.Prepare(cmd.Context()); err != nil {
		return err
	}
	return f.out.Conclude(cmd, answer)
}

// readSaved returns what a result file has observed of some volumes, with the types and the thresholds that the flags name.
func (f *planFlags) readSaved(cmd *cobra.Command, path string) (*capacity.Saved, error) {
	file, err := command.ReadResult(cmd.Context(), path)
	if err != nil {
		return nil, err
	}
	runs := file.Runs()
	if len(runs) == 0 || runs[0].ChecksCluster() || len(runs[0].Workload.Streams) == 0 {
		return nil, cmderr.Usagef("%s has not measured the capacity of a volume: pass the result of check DIR or plan DIR", path)
	}
	if err := f.volumeType.applyTo(file); err != nil {
		return nil, err
	}
	_ = overrideThresholds(file, f.thresholds) // only the other load must have a step for each
	if file.Plan == nil {
		return capacity.SavedCheck(file.Check), nil
	}
	verdict, limits := capacity.OfPlan(file.Plan)
	return capacity.SavedPlan(file.Plan, verdict, limits), nil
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
