package cli

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/report"
	"storebench/internal/report/comparereport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/text"
	"storebench/internal/text/cmderr"
)

// compareFlags are the flags of compare.
type compareFlags struct {
	by            []string // the labels that identify a volume
	reference     string
	maxRegression *float64 // --fail-on-regression as a fraction, or nil
	out           command.Outputs

	finder command.ResultFinder
	// ranksPair is set for two checks of different volumes, which have no trend even if they are from a history.
	ranksPair bool
}

func newCompare() *cobra.Command {
	var f compareFlags
	cmd := &cobra.Command{
		Use:   "compare HISTORY | BASE NEW | BASE... -- NEW... | RUNS...",
		Short: "Show the trend of saved runs, rank them, or test them for regressions",
		Long: `Compare saved runs. An argument is a result file, a directory of them, or a
quoted pattern.

To see a trend, pass a history (check --history) or several runs of one volume.
The runs are listed by date. The HTML report adds charts for each volume, and
marks the regressions.

To compare before and after, put -- between the earlier and the later runs. Two
files of one volume need no --. storebench then compares their medians, and
detects a regression in the same way as check --history. Earlier runs that were
incomplete or disturbed are left out.

To rank volumes, pass the runs of several volumes. They are ranked by their
worst verdict, and then by utilization. The answer says which to choose, why,
and at what cost, unless the runs had different settings. A volume is identified
by its labels (check --label class=gp3), or else by its path, device and host.
--reference shows how the other volumes differ from the one that you name. Add
--fail-on-regression to fail if one of them is worse.

To compare benchmarks, pass two or more. The rows with the same operation and
settings are compared, and the largest difference comes first. Benchmarks have
no verdict, so this exits 0.

Exit codes: 0 done, 1 tool error or an unreadable file in a ranking, 2 usage or
nothing to compare. A ranking exits 3 if every volume fails, and 4 if none can
be recommended. A regression test exits 3 on a regression or a failed run, and 4
if it cannot decide. A trend exits 0, even if it shows a regression.

Guide: docs/ci.md`,
		Example: `  storebench compare history -o trend.html
  storebench compare last-month.json today.json
  storebench compare --fail-on-regression 20% base*.json -- new*.json
  storebench compare runs -o volumes.html
  storebench compare bench-gp3.json bench-io2.json -o latency.html
  storebench compare runs --by class --reference gp3`,
		SuggestFor: []string{"diff", "rank"},
		Args:       cobra.MinimumNArgs(1),
		RunE:       f.run,
	}
	f.out.AddTo(cmd, report.ComparisonFormats)
	flags := cmd.Flags()
	flags.Lookup("json").Usage = "print the comparison as JSON instead of the text report"
	flags.StringSliceVar(&f.by, "by", compare.VolumeLabels, "group runs by these `LABELS`")
	flags.StringVar(&f.reference, "reference", "", "compare the other volumes with the one named `NAME`")
	command.AddFlag(cmd, &f.maxRegression, "fail-on-regression", command.Percentage, command.RegressionUsage)
	f.out.AddVerbosityFlags(cmd)
	flags.Lookup("verbose").Usage = "also print all latencies, the fixes and the runs"
	return cmd
}

func (f *compareFlags) run(cmd *cobra.Command, args []string) error {
	files, err := f.findFiles(cmd, args)
	f.finder.Skipped.Print(cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	if files.byVolume == nil {
		return f.compareSides(cmd, files)
	}
	newSource := func(run *results.Check, path string) compare.SavedRun {
		if f.selectsTrend(cmd, run) {
			return compare.NewTrendSource(run, path)
		}
		return compare.NewSavedRun(run, path)
	}
	runs, unreadable := f.read(cmd.Context(), files.byVolume, newSource)
	if cmd.Context().Err() != nil {
		return command.CodeError(command.ExitInterrupted)
	}
	return f.compareVolumes(cmd, runs, unreadable)
}

// compareSides tests the new runs for changes against the base runs. Every file must be readable.
func (f *compareFlags) compareSides(cmd *cobra.Command, files comparedFiles) error {
	ctx := cmd.Context()
	baseRuns, unreadableBase := f.read(ctx, files.base, compare.NewSavedRun)
	newRuns, unreadableNew := f.read(ctx, files.new, compare.NewSavedRun)
	if ctx.Err() != nil {
		return command.CodeError(command.ExitInterrupted)
	}
	if err := joinReadErrors(append(unreadableBase, unreadableNew...)); err != nil {
		return err
	}
	runs := slices.Concat(baseRuns, newRuns)
	checks, benchmarks := splitBenchmarks(runs)
	if checks != nil && benchmarks != nil {
		return cmderr.Usagef("%s is a benchmark and %s is a check: compare benchmarks with benchmarks, or checks with checks",
			benchmarks[0].File, checks[0].File)
	}
	// Two volumes have no before and after, so they are ranked.
	switch {
	case files.isPlainPair && benchmarks != nil:
		return f.compareVolumes(cmd, runs, nil)
	case files.isPlainPair && compare.VolumeOf(runs[0].Run) != compare.VolumeOf(runs[1].Run):
		cmd.PrintErrln("The files are of different volumes. To test the second for a regression, put -- between them.")
		f.ranksPair = true
		return f.compareVolumes(cmd, runs, nil)
	}

	groups := compare.Sides(baseRuns, newRuns)
	for _, side := range groups {
		if err := side.CheckOneBuild(); err != nil {
			return cmderr.AsUsage(err)
		}
	}
	base := groups[0]
	if benchmarks != nil {
		return f.writeBenchmarks(cmd, groups, base.Name, nil)
	}
	comparison, err := f.newComparison(groups, compare.Options{Reference: base.Name, Gated: true})
	if err != nil {
		return err
	}
	return f.writeComparison(cmd, comparison)
}

// compareVolumes compares the checks among runs, or the benchmarks if there is no check.
func (f *compareFlags) compareVolumes(cmd *cobra.Command, runs []compare.SavedRun, unreadable []command.UnreadableFile) error {
	// The order of the arguments must not decide a tie.
	slices.SortStableFunc(runs, func(a, b compare.SavedRun) int { return strings.Compare(a.File, b.File) })
	checks, benchmarks := splitBenchmarks(runs)
	if checks == nil && benchmarks != nil {
		return f.compareBenchmarks(cmd, benchmarks, unreadable)
	}
	var warnings []string
	for _, s := range benchmarks {
		warnings = append(warnings, s.File+" was left out: it is a benchmark, which cannot be compared with checks")
	}
	return f.compareChecks(cmd, checks, unreadable, warnings)
}

// compareBenchmarks compares the volumes of benchmarks, or the runs if all are of one volume. As in a ranking, an
// unreadable file is named in the report, and is an error.
func (f *compareFlags) compareBenchmarks(cmd *cobra.Command, runs []compare.SavedRun, unreadable []command.UnreadableFile) error {
	groups, grouping := compare.ByVolume(runs, f.by)
	if len(groups) == 1 {
		groups = groups[0].ByRun()
		grouping.Unlabeled = 0
	}
	warnings := comparereport.GroupingWarnings(grouping)
	if len(groups) < 2 {
		message := strings.Join(append(warnings, "expected at least two benchmarks"), "\n")
		return errors.Join(cmderr.Usagef("%s", message), joinReadErrors(unreadable))
	}
	for _, file := range unreadable {
		warnings = append(warnings, file.Path+" was left out: "+file.Reason())
	}
	err := f.writeBenchmarks(cmd, groups, f.reference, warnings)
	if err == nil && len(unreadable) > 0 {
		return command.CodeError(command.ExitTool)
	}
	return err
}

// writeBenchmarks compares groups of benchmarks, and writes the report to every output.
func (f *compareFlags) writeBenchmarks(
	cmd *cobra.Command, groups []compare.Group, reference string, warnings []string,
) error {
	if f.maxRegression != nil {
		return cmderr.Usagef("--fail-on-regression needs checks, because a benchmark has no verdict")
	}
	comparison, err := compare.NewBenchmarks(groups, compare.Options{Tool: command.ToolInfo(), Reference: reference})
	if err != nil {
		return cmderr.AsUsage(err)
	}
	comparison.Warnings = warnings
	f.out.Formats = report.BenchComparisonFormats
	if err := f.out.Prepare(cmd.Context()); err != nil {
		return err
	}
	return f.out.Write(cmd.Context(), cmd.OutOrStdout(), comparereport.OfBenchmarks(comparison))
}

// compareChecks shows the trend of a history or of a single volume, and otherwise ranks the volumes. In a ranking, an
// unreadable file is listed as a candidate without a result.
func (f *compareFlags) compareChecks(
	cmd *cobra.Command, runs []compare.SavedRun, unreadable []command.UnreadableFile, warnings []string,
) error {
	if slices.ContainsFunc(runs, func(s compare.SavedRun) bool { return f.selectsTrend(cmd, s.Run.Whole()) }) {
		return f.writeTrend(cmd, runs, unreadable)
	}
	groups, grouping := compare.ByVolume(runs, f.by)
	if !f.wantsRanking(cmd) && len(groups) == 1 && len(groups[0].Runs) > 1 {
		return f.writeTrend(cmd, runs, unreadable)
	}
	warnings = append(warnings, comparereport.GroupingWarnings(grouping)...)
	if len(groups) < 2 {
		message := strings.Join(append(warnings, tooFewVolumesMessage(runs)), "\n")
		return errors.Join(cmderr.Usagef("%s", message), joinReadErrors(unreadable))
	}
	for _, file := range unreadable {
		groups = append(groups, compare.Group{Name: file.Path, Reason: file.Reason()})
	}
	comparison, err := f.newComparison(groups, compare.Options{Reference: f.reference, Gated: f.maxRegression != nil})
	if err != nil {
		return err
	}
	comparison.Warnings = warnings
	err = f.writeComparison(cmd, comparison)
	onlyVerdict := err == nil || errors.Is(err, command.CodeError(command.ExitInconclusive))
	if len(unreadable) > 0 && onlyVerdict {
		return command.CodeError(command.ExitTool) // no message is needed, because the report names each file
	}
	return err
}

// wantsRanking reports whether the user has asked for a ranking, whatever the runs are.
func (f *compareFlags) wantsRanking(cmd *cobra.Command) bool {
	return f.ranksPair || f.reference != "" || cmd.Flags().Changed("by")
}

// selectsTrend reports whether a run is from a history, and the flags do not ask for a ranking.
func (f *compareFlags) selectsTrend(cmd *cobra.Command, run *results.Check) bool {
	return run.Gate() != nil && !f.wantsRanking(cmd)
}

// writeTrend writes the trend of runs to every output. An unreadable file is only a warning, because a history keeps
// the files of earlier versions.
func (f *compareFlags) writeTrend(cmd *cobra.Command, runs []compare.SavedRun, unreadable []command.UnreadableFile) error {
	f.out.Formats = report.TrendFormats
	if err := f.out.Prepare(cmd.Context()); err != nil {
		return err
	}
	var names []string
	for _, file := range unreadable {
		names = append(names, file.Path)
	}
	trend := compare.NewTrend(runs, command.ToolInfo())
	trend.Unreadable = names
	return f.out.Write(cmd.Context(), cmd.OutOrStdout(), comparereport.OfTrend(trend))
}

// newComparison is compare.New with the options that the flags add to o.
func (f *compareFlags) newComparison(groups []compare.Group, o compare.Options) (*compare.Comparison, error) {
	o.Tool = command.ToolInfo()
	o.Threshold = f.maxRegression
	comparison, err := compare.New(groups, o)
	return comparison, cmderr.AsUsage(err)
}

// writeComparison writes c to every output, and returns the command's error; see FinalError.
func (f *compareFlags) writeComparison(cmd *cobra.Command, c *compare.Comparison) error {
	if err := f.out.Prepare(cmd.Context()); err != nil {
		return err
	}
	return f.out.Conclude(cmd, comparereport.Of(c))
}

// comparedFiles has the paths of the result files to compare. Either byVolume is set, or base and new are.
type comparedFiles struct {
	byVolume  []string
	base, new []string
	// isPlainPair reports that base and new are one file each, and that no -- or flag has made them two sides.
	isPlainPair bool
}

// findFiles expands the arguments to result files, and decides how they are compared:
//
//	BASE... -- NEW...  two sides
//	A B                two sides, if --fail-on-regression is given or both are files with a check of one volume
//	anything else      a trend or a ranking; --by and --reference also select the latter for A B
func (f *compareFlags) findFiles(cmd *cobra.Command, args []string) (comparedFiles, error) {
	wantsRanking := f.wantsRanking(cmd)
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		baseArgs, newArgs := args[:dash], args[dash:]
		switch {
		case slices.ContainsFunc(newArgs, isFlag):
			return comparedFiles{}, cmderr.Usagef("every argument after -- is a run: put flags before it")
		case len(baseArgs) == 0 || len(newArgs) == 0:
			return comparedFiles{}, cmderr.Usagef("expected runs on both sides of --")
		case wantsRanking:
			return comparedFiles{}, cmderr.Usagef("--by and --reference cannot be used with BASE... -- NEW...: remove them or the --")
		}
		return f.findSides(baseArgs, newArgs)
	}

	isPair := len(args) == 2 && !wantsRanking
	needsBase := f.maxRegression != nil && f.reference == ""
	if needsBase && !isPair {
		return comparedFiles{}, cmderr.Usagef("--fail-on-regression needs a base: use BASE... -- NEW..., or --reference")
	}
	paths, err := f.finder.FindRuns(args)
	if err != nil {
		return comparedFiles{}, err
	}
	// A directory or a pattern is not itself among the paths that it expands to.
	isPairOfFiles := isPair && slices.Contains(paths, args[0]) && slices.Contains(paths, args[1])
	switch {
	case needsBase:
		return f.findSides(args[:1], args[1:])
	case isPairOfFiles:
		return comparedFiles{base: args[:1], new: args[1:], isPlainPair: true}, nil
	}
	return comparedFiles{byVolume: paths}, nil
}

// findSides expands the arguments of the two sides of a comparison.
func (f *compareFlags) findSides(baseArgs, newArgs []string) (files comparedFiles, err error) {
	files.base, err = f.finder.FindRuns(baseArgs)
	if err != nil {
		return files, err
	}
	files.new, err = f.finder.FindRuns(newArgs)
	return files, err
}

func isFlag(arg string) bool { return len(arg) > 1 && arg[0] == '-' }

// read reads the runs in the given result files, and registers those files as inputs so that -o cannot
// overwrite them. JSON without a run is not registered: it may be the output of an earlier comparison.
func (f *compareFlags) read(
	ctx context.Context, paths []string, newCheckSource func(run *results.Check, path string) compare.SavedRun,
) (sources []compare.SavedRun, unreadable []command.UnreadableFile) {
	open := func(path string) (*os.File, error) {
		if slices.Contains(f.out.Flags.Args(), path) {
			return os.Open(path)
		}
		return text.OpenRegular(path)
	}
	sourceOf := func(file results.File, path string) compare.SavedRun {
		if file.Bench != nil {
			return compare.NewSavedBench(file.Bench, path)
		}
		return newCheckSource(command.CheckOf(file), path)
	}
	sources, unreadable = command.ReadResults(ctx, open, paths, sourceOf)
	for _, file := range unreadable {
		if !errors.Is(file.Err, results.ErrNoRun) {
			f.out.Inputs = append(f.out.Inputs, file.Path)
		}
	}
	for _, s := range sources {
		f.out.Inputs = append(f.out.Inputs, s.File)
	}
	return sources, unreadable
}

func splitBenchmarks(runs []compare.SavedRun) (checks, benchmarks []compare.SavedRun) {
	for _, s := range runs {
		if s.Bench != nil {
			benchmarks = append(benchmarks, s)
		} else {
			checks = append(checks, s)
		}
	}
	return checks, benchmarks
}

// joinReadErrors returns the errors of all files as one, or nil if there are no files.
func joinReadErrors(files []command.UnreadableFile) error {
	var joined error
	for _, file := range files {
		joined = errors.Join(joined, file.Err)
	}
	return joined
}

// tooFewVolumesMessage returns the error message for runs that form fewer than two candidates.
func tooFewVolumesMessage(sources []compare.SavedRun) string {
	const message = "expected runs of at least two volumes"
	if labels := compare.VaryingLabels(sources); len(labels) > 0 {
		return message + "; to group them differently, use --by " + strings.Join(labels, ",")
	}
	return message + ", or earlier and later runs: BASE... -- NEW..."
}
