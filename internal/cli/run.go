package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/results"
	"storebench/results/render"
)

// runFlags are the flags that check, plan and bench share.
type runFlags struct {
	minFree string
	labels  []string
	cluster clusterFlags
}

func (f *runFlags) addRunFlags(cmd *cobra.Command) {
	f.cluster.addTo(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.minFree, "min-free", "5%", "free space to leave on the volume: a `SIZE` or a percentage")
	flags.StringArrayVar(&f.labels, "label", nil, "label the run with `KEY=VALUE` (repeatable)")
}

// applyRunFlags sets the reserve and the labels of req.
func (f *runFlags) applyRunFlags(req *engine.Request) (err error) {
	if req.Reserve, err = parseReserve(f.minFree); err != nil {
		return err
	}
	req.Labels, err = parseLabels(f.labels)
	return err
}

// runAndReport runs req, writes the report and saves the result. Its error carries the
// verdict's exit code.
func runAndReport(cmd *cobra.Command, req engine.Request, out *outputs) error {
	return runWith(cmd, req, out, "inspecting the volume", engine.Run)
}

// runWith is runAndReport with the function that executes req, and its first progress message.
func runWith(cmd *cobra.Command, req engine.Request, out *outputs, message string, execute func(context.Context, engine.Request) (*results.Run, error)) error {
	if err := out.prepare(cmd.Context()); err != nil {
		return err
	}
	// A closed pipe, as with head or less, must not kill the run: that would lose the result
	// and leave the scratch directory behind.
	signal.Ignore(syscall.SIGPIPE)
	progress := newProgress(os.Stderr, out.quiet, message)
	req.Observe = progress.observe
	run, err := execute(cmd.Context(), req)
	progress.end()
	if err != nil {
		if cmd.Context().Err() != nil {
			return codeError(exitInterrupted)
		}
		return err
	}
	report := render.NewReport(run)
	writeErr := out.write(cmd.Context(), cmd.OutOrStdout(), out.reportRenderer(report))
	if writeErr != nil || !out.savesResult() {
		saveByDefault(cmd.Context(), report.Document)
	}
	return finalError(writeErr, verdictExitError(run, report.Verdict, out.failOn))
}

// saveByDefault saves the result in the state directory, for when the user's outputs did not.
// A failure does not affect the exit code, and without a home directory nothing is saved.
func saveByDefault(ctx context.Context, d results.Document) {
	path, err := saveInStateDir(ctx, d)
	switch {
	case errors.Is(err, errNoHome):
	case err != nil:
		fmt.Fprintf(os.Stderr, "storebench: cannot save the result: %s\n", errorText(err))
	default:
		fmt.Fprintf(os.Stderr, "Result saved. Details: storebench report -v %s\n", path)
	}
}

// parseReserve parses --min-free: a size, or a percentage of the volume.
func parseReserve(text string) (runner.Reserve, error) {
	if number, isPercent := strings.CutSuffix(text, "%"); isPercent {
		x, err := strconv.ParseFloat(number, 64)
		if err != nil || !(x > 0 && x < 100) {
			return runner.Reserve{}, usagef("--min-free %q: expected a percentage between 0%% and 100%%", text)
		}
		return runner.Reserve{Fraction: x / 100}, nil
	}
	size, ok := parseSize(text)
	if !ok {
		return runner.Reserve{}, usagef("--min-free %q: expected a size above zero such as 1GiB, or a percentage such as 5%%", text)
	}
	return runner.Reserve{Bytes: int64(size)}, nil
}

// parseLabels parses the KEY=VALUE values of --label.
func parseLabels(texts []string) (map[string]string, error) {
	labels := map[string]string{}
	for _, text := range texts {
		key, value, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			return nil, usagef("--label %q: expected KEY=VALUE", text)
		}
		if _, dup := labels[key]; dup {
			return nil, usagef("--label %q: duplicate key %s", text, key)
		}
		labels[key] = value
	}
	return labels, nil
}
