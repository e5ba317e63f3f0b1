package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"

	"storebench/internal/input"
	"storebench/internal/page/html"
	"storebench/internal/worker"
	"storebench/results"
	"storebench/results/evaluate"
)

func newCollect() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "collect [LOG...]",
		Short: "Extract runs from container logs",
		Long: `Extract the runs from logs that storebench check -o log wrote, such as those of the
jobs of storebench k8s manifests. Without LOG it reads stdin. Each run is saved in a
file of its own, which is listed with the verdict.

Exit codes: 0 done, 1 a run is damaged or cannot be saved, 2 the logs hold no run.`,
		Example: `  mkdir -p runs
  kubectl logs --tail=-1 --prefix -l app.kubernetes.io/name=storebench | storebench k8s collect --dir runs
  storebench k8s collect --dir runs gp3.log premium.log
  storebench compare runs`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := worker.Call[any](cmd.Context(), dir, findDirectory, dir); err != nil {
				return err
			}
			found, err := collectFrom(cmd.Context(), cmd.InOrStdin(), args)
			if err != nil {
				return err
			}
			if len(found) == 0 {
				return usagef("there is no run in what was read: storebench check -o log writes one, and kubectl logs needs --tail=-1 with a selector")
			}
			return saveCollected(cmd, dir, found)
		},
	}
	cmd.Flags().StringVar(&dir, "dir", ".", "where the runs are saved")
	return cmd
}

// findDirectory is the name of the work.
const findDirectory = "find-directory"

// sendDirectory is the worker's side: nothing but an error where there is none.
func sendDirectory(_ context.Context, dir string, _ *worker.Encoder) error {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return usagef("--dir %s: no such directory; make it first", dir)
	}
	return nil
}

func collectFrom(ctx context.Context, stdin io.Reader, paths []string) ([]results.Collected, error) {
	if len(paths) == 0 {
		return results.FromLog("stdin", stdin)
	}
	var all []results.Collected
	for _, path := range paths {
		f, err := input.Open(ctx, path, "log")
		if err != nil {
			return nil, err
		}
		found, err := results.FromLog(path, f)
		_ = f.Close() // it was only read
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// saveCollected saves what can be read, and fails when something could not.
func saveCollected(cmd *cobra.Command, dir string, found []results.Collected) error {
	var failed error
	for _, c := range found {
		if c.Err != nil {
			failed = errors.Join(failed, c.Err)
			continue
		}
		d := evaluate.Document(c.Run)
		path, err := saveNamed(cmd.Context(), dir, d)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		fmt.Fprintf(cmd.OutOrStdout(), "%s  %s\n", html.Visible(path), d.Verdict.Status)
	}
	return failed
}

// safeName is what a run may be called for a file to be named after it. The
// document is from elsewhere.
var safeName = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9_.]{0,127}$`)

// saveNamed saves a run under its storage class, if it has that label, and its ID.
func saveNamed(ctx context.Context, dir string, d results.Document) (string, error) {
	if !safeName.MatchString(d.ID) {
		return "", fmt.Errorf("run %q has a name that no file should have: it was changed", d.ID)
	}
	name := d.ID
	if class := d.Labels["storage-class"]; safeName.MatchString(class) {
		name = class + "-" + name
	}
	path := filepath.Join(dir, name+".json.zst")
	return path, saveRun(ctx, path, d)
}
