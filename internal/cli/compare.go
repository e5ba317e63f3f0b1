package cli

import (
	"context"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"storebench/results"
	"storebench/results/compare"
	"storebench/results/measure"
	"storebench/results/render"
)

// comparing is what compare was asked for.
type comparing struct {
	outputs
	ranking
	failOn       string
	interference bool
}

func newCompare() *cobra.Command {
	var c comparing
	cmd := &cobra.Command{
		Use:   "compare BASE NEW | BASE... -- NEW... | RUNS...",
		Short: "Show what changed between saved runs, or which of many volumes to take",
		Long: `Compare two saved runs, or two sides of several: figure by figure, whether it got better
or worse, by how much, and whether that is more than chance. The largest change for the
worse comes first. Rounds are the samples, so several runs on each side show smaller changes.

More runs, a directory, or a pattern in quotes are ranked: the volumes side by side, the
best first, for every workload that was asked: verdict, headroom of the tightest limit,
p99s, and what each carries. With --by two runs are ranked as well.

Runs with the same labels (check --label class=gp3 --label node=a) are of one volume, and
are judged by all their rounds together. Without labels, path, device and host tell the
volumes apart.

With --interference it says whether volumes hurt one another, as those do that share a
backend: by the runs of each alone, and others that were under way at the same time.

Exit codes: 0, with --fail-on-regression also 3 (a regression) and 4 (undecided: what may be
one takes more rounds, as check --baseline makes them); 1 the tool failed, or a run of many
could not be read (the others are told); 2 usage, or there is nothing to compare.`,
		Example: `  storebench compare last-month.json today.json
  storebench compare --fail-on-regression 20% base*.json -- new*.json
  storebench compare runs
  storebench compare 'runs/*gp3*' 'runs/*premium*' --by class
  storebench compare runs -o html=volumes.html --link 'reports/{run}.html'
  storebench compare --interference alone -- together`,
		SuggestFor: []string{"diff", "rank", "benchstat"},
		Args:       cobra.MinimumNArgs(1),
		RunE:       c.run,
	}
	c.addTo(cmd, render.ComparisonNames())
	flags := cmd.Flags()
	flags.StringVar(&c.failOn, "fail-on-regression", "", "exit with 3 when a figure is worse by more than this share, such as 20%, and that is significant")
	flags.StringSliceVar(&c.by, "by", volumeLabels, "labels that tell volumes apart, as far as runs have them")
	flags.BoolVar(&c.interference, "interference", false, "say whether volumes are slower at the same time than alone: name the runs of both, with two dashes between")
	flags.StringVar(&c.link, "link", "", "where the report of each run is, for the HTML page of a ranking: {run} stands for its ID, {file} for its file without the ending")
	return cmd
}

func (c *comparing) run(cmd *cobra.Command, args []string) error {
	dash := cmd.ArgsLenAtDash()
	if dash >= 0 && slices.ContainsFunc(args[dash:], isFlag) {
		return usagef("all behind the two dashes is taken for runs: put flags before them")
	}
	if c.interference {
		return c.tellInterference(cmd, args, dash)
	}
	ranked := cmd.Flags().Changed("by") || cmd.Flags().Changed("link")
	sides := dash >= 0 || c.failOn != ""
	if sides && ranked {
		return usagef("--by and --link are for a ranking, which has no two sides: leave them out, or the two dashes and --fail-on-regression")
	}
	if !sides {
		paths, err := findRuns(cmd.Context(), args)
		if err != nil {
			return err
		}
		if len(args) != 2 || !sameFiles(args, paths) || ranked {
			return c.rank(cmd, paths, &c.outputs)
		}
	}
	return c.tellChanges(cmd, args, dash)
}

func isFlag(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// sameFiles says whether the arguments are the files themselves, and no directories or patterns.
func sameFiles(args, paths []string) bool {
	return !slices.ContainsFunc(args, func(arg string) bool { return !slices.Contains(paths, arg) })
}

// tellChanges tells what changed from one side to the other.
func (c *comparing) tellChanges(cmd *cobra.Command, args []string, dash int) error {
	threshold, err := parseThreshold(c.failOn)
	if err != nil {
		return err
	}
	base, changed, err := readSides(cmd.Context(), args, dash)
	if err != nil {
		return err
	}
	compared, err := compare.Runs(tool(), base, changed, threshold)
	if err != nil {
		return asUsage(err)
	}
	if err := c.check(cmd.Context()); err != nil {
		return err
	}
	unwritten := c.write(cmd.Context(), cmd.OutOrStdout(), tellComparison(compared))
	return ending(unwritten, gateCode(compared))
}

// tellInterference tells what volumes did alone and at once, as a comparison is told.
func (c *comparing) tellInterference(cmd *cobra.Command, args []string, dash int) error {
	if dash <= 0 || dash == len(args) {
		return usagef("--interference takes two sides: storebench compare --interference alone -- together")
	}
	var sides [2][]*results.Run
	for i, side := range [][]string{args[:dash], args[dash:]} {
		paths, err := findRuns(cmd.Context(), side)
		if err != nil {
			return err
		}
		c.found = append(c.found, paths...)
		var errs []error
		sides[i], errs = readRuns(cmd.Context(), paths)
		if err := errors.Join(errs...); err != nil {
			return err
		}
	}
	compared, err := compare.Interference(tool(), sides[0], sides[1], c.by)
	if err != nil {
		return asUsage(err)
	}
	if err := c.check(cmd.Context()); err != nil {
		return err
	}
	return c.write(cmd.Context(), cmd.OutOrStdout(), tellComparison(compared))
}

func tellComparison(c *compare.Comparison) renderer {
	return func(f render.Format, w io.Writer) error { return f.Compare(w, render.Comparison{Comparison: c}) }
}

// parseThreshold reads a share such as 20%. It is nil when nothing was asked.
func parseThreshold(text string) (*float64, error) {
	if text == "" {
		return nil, nil
	}
	number, isShare := strings.CutSuffix(text, "%")
	x, err := strconv.ParseFloat(number, 64)
	if err != nil || !isShare || !(x >= 0 && x < 1e6) {
		return nil, usagef("--fail-on-regression %q: it takes a share of at least 0%%, such as 20%%", text)
	}
	return new(x / 100), nil
}

// readSides reads the runs before and after the two dashes; without these there
// is one on each side.
func readSides(ctx context.Context, args []string, dash int) (base, changed []*results.Run, err error) {
	switch {
	case dash < 0 && len(args) != 2:
		return nil, nil, usagef("%s: put two dashes between the sides, as in: storebench compare base*.json -- new*.json", measure.Counted(len(args), "run"))
	case dash < 0:
		dash = 1
	case dash == 0 || dash == len(args):
		return nil, nil, usagef("one side has no run: storebench compare base*.json -- new*.json")
	}
	base, errBase := readRuns(ctx, args[:dash])
	changed, errNew := readRuns(ctx, args[dash:])
	return base, changed, errors.Join(append(errBase, errNew...)...)
}

// gateCode is the exit code of a comparison.
func gateCode(c *compare.Comparison) error {
	if c.Threshold == nil {
		return nil
	}
	return diagnosisCode(c.Status(), false)
}
