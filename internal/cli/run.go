package cli

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"storebench/internal/engine"
	"storebench/results"
	"storebench/results/render"
)

// runFlags are those that check, plan and bench have in common, as they were typed.
type runFlags struct {
	reserve string
	labels  []string
	seed    uint64
	raft    raftFlags
}

func (f *runFlags) addRun(cmd *cobra.Command) {
	f.raft.addTo(cmd)
	flags := cmd.Flags()
	flags.StringVar(&f.reserve, "min-free", "5%", "free space to leave on the volume: a `SIZE` or a percentage")
	flags.StringArrayVar(&f.labels, "label", nil, "label the run with `KEY=VALUE` (repeatable)")
	flags.Uint64Var(&f.seed, "seed", 0, "random seed `N` (default: a new one, recorded in the result file)")
}

// putInto gives a request its seed, reserve and labels.
func (f *runFlags) putInto(req *engine.Request) (err error) {
	req.Seed = cmp.Or(f.seed, rand.Uint64())
	if req.Reserve, err = parseReserve(f.reserve); err != nil {
		return err
	}
	req.Labels, err = parseLabels(f.labels)
	return err
}

// runAndReport runs what was asked for, writes the report and saves the run; its
// error is the exit code of the verdict.
func runAndReport(cmd *cobra.Command, req engine.Request, out *outputs) error {
	if err := out.check(cmd.Context()); err != nil {
		return err
	}
	// A reader that goes, as head and less do, must not end a run: what it wrote on the
	// volume would stay there, and what it measured be lost.
	signal.Ignore(syscall.SIGPIPE)
	show := newProgress(os.Stderr, out.quiet, "looking at the volume")
	req.Observe = show.observe
	run, err := engine.Run(cmd.Context(), req)
	show.end()
	if err != nil {
		if cmd.Context().Err() != nil {
			return codeError(exitInterrupted)
		}
		return err
	}
	report := render.NewReport(run)
	unwritten := out.write(cmd.Context(), cmd.OutOrStdout(), out.report(report))
	if unwritten != nil || !out.saves() {
		sayWhereKept(cmd.Context(), report.Document)
	}
	return ending(unwritten, verdictCode(run, report.Verdict, out.failOn))
}

// sayWhereKept saves the run where the user did not or could not; that it cannot be saved
// changes nothing in the verdict.
func sayWhereKept(ctx context.Context, d results.Document) {
	path, err := keep(ctx, d)
	if err != nil {
		fmt.Fprintf(os.Stderr, "storebench: the result is not saved: %s\n", errorText(err))
		return
	}
	fmt.Fprintf(os.Stderr, "Result saved. Details: storebench report -v %s\n", path)
}

// parseReserve reads a size or a share of the volume.
func parseReserve(text string) (engine.Reserve, error) {
	if share, isShare := strings.CutSuffix(text, "%"); isShare {
		x, err := strconv.ParseFloat(share, 64)
		if err != nil || !(x > 0 && x < 100) {
			return engine.Reserve{}, usagef("--min-free %q: expected a percentage between 0%% and 100%%", text)
		}
		return engine.Reserve{Share: x / 100}, nil
	}
	size, ok := parseSize(text)
	if !ok {
		return engine.Reserve{}, usagef("--min-free %q: expected a size above zero such as 1GiB, or a percentage such as 5%%", text)
	}
	return engine.Reserve{Bytes: int64(size)}, nil
}

func parseLabels(texts []string) (map[string]string, error) {
	labels := map[string]string{}
	for _, text := range texts {
		key, value, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			return nil, usagef("--label %q: write KEY=VALUE", text)
		}
		if _, twice := labels[key]; twice {
			return nil, usagef("--label %q: %s is given twice", text, key)
		}
		labels[key] = value
	}
	return labels, nil
}
