package k8scmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine/input"
	"storebench/internal/k8s/manifest"
	"storebench/internal/report"
	"storebench/internal/report/comparereport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// collectFlags are the flags of k8s collect.
type collectFlags struct {
	dir string // for the result files
	out command.Outputs
}

func newCollect() *cobra.Command {
	f := &collectFlags{}
	cmd := &cobra.Command{
		Use:   "collect [LOG...]",
		Short: "Extract result files from container logs",
		Long: `Extract the runs that storebench check -o log wrote to a log, as the jobs of
storebench k8s manifests do. Without LOG, read stdin. Each run is saved as a
result file, and the volumes are ranked as in storebench compare.

Each run records which jobs were created together with its own. If one of those
jobs has no run in the logs, it is reported as NO RESULT and the command fails.

Exit codes: 0 every run passes, 1 a run is corrupt or cannot be saved, 2 the
logs contain no run, 3 a volume fails, 4 a run is inconclusive or missing.`,
		Example: `  mkdir -p runs
  kubectl logs --tail=-1 --prefix --ignore-errors -l app.kubernetes.io/name=storebench | storebench k8s collect --dir runs
  storebench k8s collect --dir runs gp3.log premium.log`,
		RunE: f.run,
	}
	cmd.Flags().StringVar(&f.dir, "dir", ".", "save the result files in this existing `DIR`")
	f.out.AddTo(cmd, report.ComparisonFormats)
	f.out.AddQuiet(cmd)
	return cmd
}

func (f *collectFlags) run(cmd *cobra.Command, args []string) error {
	if info, err := os.Stat(f.dir); err != nil || !info.IsDir() {
		return cmderr.Usagef("--dir %s: no such directory", f.dir)
	}
	if err := f.out.Prepare(cmd.Context()); err != nil {
		return err
	}
	found, err := collectFrom(cmd.Context(), cmd.InOrStdin(), args)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return cmderr.Usagef("the input contains no run: storebench check -o log writes one, " +
			"and kubectl logs needs --tail=-1 with a selector")
	}
	return f.saveAndRank(cmd, found)
}

// collectFrom extracts the runs embedded in the log files, or in stdin if there are no paths.
func collectFrom(ctx context.Context, stdin io.Reader, paths []string) ([]results.LogResult, error) {
	if len(paths) == 0 {
		return runsInLog("stdin", stdin)
	}
	var collected []results.LogResult
	for _, path := range paths {
		f, err := input.Open(ctx, path, "log")
		if err != nil {
			return nil, err
		}
		found, err := runsInLog(path, f)
		_ = f.Close() // read-only
		if err != nil {
			return nil, err
		}
		collected = append(collected, found...)
	}
	return collected, nil
}

// runsInLog is results.FromLog, with a usage error for a log that exceeds a limit.
func runsInLog(name string, log io.Reader) ([]results.LogResult, error) {
	found, err := results.FromLog(name, log)
	if errors.Is(err, results.ErrLogTooLarge) {
		return nil, cmderr.AsUsage(err)
	}
	return found, err
}

// saveAndRank saves the intact runs and prints their ranking. A corrupt or missing run is listed as a
// candidate without a result.
func (f *collectFlags) saveAndRank(cmd *cobra.Command, found []results.LogResult) error {
	intact, corrupt, errs := f.saveRuns(cmd.Context(), found)
	groups, grouping := compare.ByVolume(intact, compare.VolumeLabels)
	groups = slices.Concat(groups, corrupt, missingJobs(intact))
	if len(groups) == 0 {
		return errors.Join(errs...)
	}
	comparison, err := compare.New(groups, compare.Options{Tool: command.ToolInfo()})
	if err != nil {
		return err
	}
	comparison.RequireAll()
	comparison.Warnings = comparereport.GroupingWarnings(grouping)
	wasSaved := func(s compare.SavedRun) bool { return s.File != "" }
	if slices.ContainsFunc(intact, wasSaved) {
		command := escape.ShellJoin("storebench", "compare", "-v", f.dir)
		comparison.Hints = []compare.Hint{{Purpose: "To list the saved runs", Command: command}}
	}
	r := comparereport.Of(comparison)
	r.More = "" // this command has no -v, so a hint names the one that does
	writeErr := f.out.Write(cmd.Context(), cmd.OutOrStdout(), r)
	if err := errors.Join(append(errs, writeErr)...); err != nil {
		return err
	}
	return f.out.ExitError(r)
}

// saveRuns saves the intact runs in f.dir, and returns them and a candidate for each corrupt one. errs has an
// error for each run that is corrupt or could not be saved. An unsaved run is still returned, without a path.
func (f *collectFlags) saveRuns(
	ctx context.Context, found []results.LogResult,
) (intact []compare.SavedRun, corrupt []compare.Group, errs []error) {
	for i, result := range found {
		if result.Err != nil {
			corrupt = append(corrupt, compare.Group{Name: fmt.Sprint("run ", i+1), Reason: command.ErrorText(result.Err)})
			errs = append(errs, result.Err)
			continue
		}
		path, err := command.SaveInDir(ctx, f.dir, result.Run)
		if err != nil {
			path = ""
			errs = append(errs, err)
		}
		intact = append(intact, compare.NewSavedRun(result.Run, path))
	}
	return intact, corrupt, errs
}

// missingJobs returns a candidate without a result for each job that has no run among sources.
func missingJobs(sources []compare.SavedRun) (groups []compare.Group) {
	var labels []map[string]string
	for _, s := range sources {
		labels = append(labels, s.Run.Labels)
	}
	for _, title := range manifest.MissingJobs(labels) {
		groups = append(groups, compare.Group{
			Name:   title,
			Reason: "the logs contain no run of this job",
			Fix: "wait for it to finish, or see why it did not: " +
				"`kubectl describe jobs,pods -l app.kubernetes.io/name=storebench`",
		})
	}
	return groups
}
