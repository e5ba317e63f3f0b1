package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"storebench/internal/command"
	"storebench/internal/engine/runner"
	"storebench/internal/engine/worker"
	"storebench/internal/report/checkreport"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/text"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// historyFlags are the flags of the regression gate, which check and k8s check share.
type historyFlags struct {
	dir           string
	maxRegression *float64 // --fail-on-regression as a fraction, or nil
}

// regressionUsage describes --fail-on-regression.
const regressionUsage = "fail if a metric is over `PCT` worse\n than its baseline, such as 20%: " +
	"fsync p50, write IOPS, write throughput or read throughput"

func (f *historyFlags) addTo(cmd *cobra.Command) {
	command.AddFlag(cmd, &f.dir, "history", nonEmpty,
		"keep runs in `DIR`, and fail on a regression\n compared with the earlier runs of the same volume")
	command.AddFlag(cmd, &f.maxRegression, "fail-on-regression", percentage, regressionUsage+"; needs --history")
}

// load returns the history, or nil without --history. It creates the directory, and returns a usage error if no run
// can be saved there.
func (f *historyFlags) load(ctx context.Context) (*compare.History, error) {
	if f.dir == "" {
		if f.maxRegression != nil {
			return nil, cmderr.Usagef("--fail-on-regression requires --history")
		}
		return nil, nil
	}
	content, err := historyTask.Call(ctx, f.dir, f.dir, worker.Timeouts{Idle: worker.StallTimeout})
	switch {
	case ctx.Err() != nil:
		return nil, command.CodeError(command.ExitInterrupted)
	case err != nil:
		return nil, cmderr.Usagef("--history: %w", err)
	}
	content.Skipped.Print(os.Stderr)
	history := compare.NewHistory(content.Entries)
	history.Threshold = f.maxRegression
	history.Unreadable = content.Unreadable
	return history, nil
}

// historyContent is what the directory of a history holds.
type historyContent struct {
	Entries    []compare.Entry
	Unreadable []string // file names
	Skipped    command.SkippedFiles
}

var historyTask = worker.Define("read-history", sendHistory)

// sendHistory is the worker side of load, because the directory may be on the volume under test. It leaves out
// subdirectories, which is where the runs of a former level go.
func sendHistory(ctx context.Context, dir string, out worker.Out[historyContent]) error {
	worker.ExitOnCancel(ctx)
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	if _, err := command.CheckWritable(filepath.Join(dir, "RUN.json.zst")); err != nil {
		return err
	}
	var finder command.ResultFinder
	paths, _, err := finder.List(dir)
	if err != nil {
		return err
	}
	entries, unreadable := command.ReadResults(ctx, text.OpenRegular, paths, historyEntries)
	content := historyContent{Skipped: finder.Skipped}
	content.addEntries(slices.Concat(entries...))
	for _, file := range unreadable {
		content.Unreadable = append(content.Unreadable, filepath.Base(file.Path))
	}
	out.Send(content)
	return nil
}

// historyEntries returns the entry of the check in a result file, or none for a benchmark.
func historyEntries(file results.File, path string) []compare.Entry {
	if file.Bench != nil {
		return nil
	}
	return []compare.Entry{compare.NewEntry(command.CheckOf(file), path)}
}

// addEntries adds the runs of a history, except for other users' copies of this user's runs. Otherwise the worst copy
// of a run would count, whoever wrote it.
func (c *historyContent) addEntries(entries []compare.Entry) {
	isOwn := func(e compare.Entry) bool { return command.IsOwnedBy(e.File, os.Geteuid()) }
	ownIDs := map[string]bool{}
	for _, e := range entries {
		if isOwn(e) {
			ownIDs[e.ID] = true
		}
	}
	for _, e := range entries {
		if ownIDs[e.ID] && !isOwn(e) {
			c.Skipped.OtherOwner = append(c.Skipped.OtherOwner, e.File)
		} else {
			c.Entries = append(c.Entries, e)
		}
	}
}

// gatedCheck is a check that is compared with a history, and added to it.
type gatedCheck struct {
	history *compare.History
	dir     string
	measure func(context.Context) (*results.Check, error)
	runner  *runner.Runner // of measure, for its progress display

	saved   []string // the paths of the runs
	saveErr error
}

// run measures, and once more if the gate asks for that. It saves each run as soon as it has ended, and returns the
// last. If the second run cannot start, it returns the first, whose regression is then not confirmed.
func (c *gatedCheck) run(ctx context.Context) (*results.Check, error) {
	first, err := c.measure(ctx)
	if err != nil {
		return nil, err
	}
	repeat := c.history.Apply(first, nil)
	c.save(ctx, first)
	if !repeat {
		return first, nil
	}

	c.runner.Observe(runner.Progress{Note: "measuring once more: " + checkreport.RepeatReason(first)})
	second, err := c.measure(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, err
	case err != nil:
		c.runner.Observe(runner.Progress{Note: "cannot measure once more: " + command.ErrorText(err)})
		return first, nil
	}
	c.history.Apply(second, first)
	c.save(ctx, second)
	return second, nil
}

func (c *gatedCheck) save(ctx context.Context, run *results.Check) {
	path, err := saveInDir(ctx, c.dir, run)
	if err != nil {
		c.saveErr = fmt.Errorf("--history: %w", err)
		return
	}
	c.saved = append(c.saved, path)
}

// confirmSaved names the saved runs on stderr, unless quiet is set. It returns an error if a run was not saved.
func (c *gatedCheck) confirmSaved(quiet bool) error {
	if !quiet {
		for _, path := range c.saved {
			fmt.Fprintln(os.Stderr, "Added to the history:", escape.Terminal(path))
		}
	}
	return c.saveErr
}
