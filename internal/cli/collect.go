package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"storebench/internal/escape"
	"storebench/internal/input"
	"storebench/internal/k8s/manifest"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/render"
)

func newCollect() *cobra.Command {
	var dir string
	var out outputs
	cmd := &cobra.Command{
		Use:   "collect [LOG...]",
		Short: "Extract result files from container logs",
		Long: `Extract the runs that storebench check -o log wrote to a log, as the jobs of
storebench k8s manifests do. Without LOG, read stdin. Each run is saved as a
result file, and the volumes are ranked as by storebench compare.

Each run lists the jobs that were printed with it, so a job without a run in
the logs is reported as NO RESULT.

Exit codes: 0 every run passes, 1 a run is corrupt or cannot be saved, 2 the
logs contain no run, 3 a volume fails, 4 a run is inconclusive or missing.`,
		Example: `  mkdir -p runs
  kubectl logs --tail=-1 --prefix --ignore-errors -l app.kubernetes.io/name=storebench | storebench k8s collect --dir runs
  storebench k8s collect --dir runs gp3.log premium.log`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if info, err := os.Stat(dir); err != nil || !info.IsDir() {
				return usagef("--dir %s: no such directory", dir)
			}
			if err := out.prepare(cmd.Context()); err != nil {
				return err
			}
			found, err := collectFrom(cmd.Context(), cmd.InOrStdin(), args)
			if err != nil {
				return err
			}
			if len(found) == 0 {
				return usagef("the input contains no run: storebench check -o log writes one, " +
					"and kubectl logs needs --tail=-1 with a selector")
			}
			return saveAndRank(cmd, &out, dir, found)
		},
	}
	cmd.Flags().StringVar(&dir, "dir", ".", "save the result files in this existing `DIR`")
	out.addTo(cmd, render.ComparisonFormats)
	return cmd
}

// collectFrom extracts the runs embedded in the log files, or in stdin if there are no paths.
func collectFrom(ctx context.Context, stdin io.Reader, paths []string) ([]results.LogResult, error) {
	if len(paths) == 0 {
		return results.FromLog("stdin", stdin)
	}
	var all []results.LogResult
	for _, path := range paths {
		f, err := input.Open(ctx, path, "log")
		if err != nil {
			return nil, err
		}
		found, err := results.FromLog(path, f)
		_ = f.Close() // read-only
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// saveAndRank saves the intact runs in dir and prints their ranking. A corrupt or missing run is listed
// as a candidate without a result.
func saveAndRank(cmd *cobra.Command, out *outputs, dir string, found []results.LogResult) error {
	var sources []compare.Source
	var damaged []compare.Group
	var errs []error
	for i, c := range found {
		if c.Err != nil {
			damaged = append(damaged, compare.Group{Name: fmt.Sprint("run ", i+1), Reason: errorText(c.Err)})
			errs = append(errs, c.Err)
			continue
		}
		path, err := saveInDir(cmd.Context(), dir, c.Run)
		if err != nil {
			path, errs = "", append(errs, err)
		}
		sources = append(sources, compare.NewSource(c.Run, path))
	}
	groups, how := compare.ByVolume(sources, compare.VolumeLabels)
	groups = slices.Concat(groups, damaged, missingJobs(sources))
	if len(groups) == 0 {
		return errors.Join(errs...)
	}
	c, err := compare.New(groups, compare.Options{Tool: toolInfo()})
	if err != nil {
		return err
	}
	c.RequireAll()
	c.Warnings = render.GroupingWarnings(how)
	if slices.ContainsFunc(sources, func(s compare.Source) bool { return s.File != "" }) {
		list := escape.ShellJoin("storebench", "compare", "-v", dir)
		c.Hints = []compare.Hint{{Purpose: "To list the saved runs", Command: list}}
	}
	errs = append(errs, out.write(cmd.Context(), cmd.OutOrStdout(), render.Comparison{Comparison: c}))
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return statusExitError(*c.Status, false)
}

// missingJobs returns a candidate without a result for each job that has no run among sources.
func missingJobs(sources []compare.Source) (groups []compare.Group) {
	var labels []map[string]string
	for _, s := range sources {
		labels = append(labels, s.Run.Labels)
	}
	for _, title := range manifest.MissingJobs(labels) {
		groups = append(groups, compare.Group{
			Name:   title,
			Reason: "the logs contain no run of this job",
			Fix:    "wait for it to finish, or see why it did not: `kubectl describe jobs,pods -l app.kubernetes.io/name=storebench`",
		})
	}
	return groups
}

// safeName matches the run IDs and labels that may become part of a file name. They are untrusted.
var safeName = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9_.]{0,127}$`)

// saveInDir saves a run as dir/[STORAGE_CLASS-]ID.json.zst and returns that path.
func saveInDir(ctx context.Context, dir string, run *results.Run) (string, error) {
	if !safeName.MatchString(run.ID) {
		return "", fmt.Errorf("run ID %q is not a safe file name: the run was modified", run.ID)
	}
	name := run.ID
	if class := run.Labels["storage-class"]; safeName.MatchString(class) {
		name = class + "-" + name
	}
	path := filepath.Join(dir, name+".json.zst")
	return path, saveRun(ctx, path, render.NewCheck(run).File())
}
