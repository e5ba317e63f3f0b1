package command

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"storebench/internal/engine/worker"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/text"
	"storebench/internal/text/cmderr"
)

// HistoryFlags are the flags of the regression gate, which check and k8s check share.
type HistoryFlags struct {
	Dir           string
	maxRegression *float64 // --fail-on-regression as a fraction, or nil
}

// RegressionUsage describes --fail-on-regression.
const RegressionUsage = "fail if a metric is over `PCT` worse\n than its baseline, such as 20%: " +
	"fsync p50, write IOPS, write throughput or read throughput"

// AddTo adds the flags to cmd.
func (f *HistoryFlags) AddTo(cmd *cobra.Command) {
	AddFlag(cmd, &f.Dir, "history", NonEmpty,
		"keep runs in `DIR`, and fail on a regression\n compared with the earlier runs of the same volume")
	AddFlag(cmd, &f.maxRegression, "fail-on-regression", Percentage, RegressionUsage+"; needs --history")
}

// Load returns the history, or nil without --history. It creates the directory, and returns a usage error if no run
// can be saved there.
func (f *HistoryFlags) Load(ctx context.Context) (*compare.History, error) {
	if f.Dir == "" {
		if f.maxRegression != nil {
			return nil, cmderr.Usagef("--fail-on-regression requires --history")
		}
		return nil, nil
	}
	content, err := historyTask.Call(ctx, f.Dir, f.Dir, worker.Timeouts{Idle: worker.StallTimeout})
	switch {
	case ctx.Err() != nil:
		return nil, CodeError(ExitInterrupted)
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
	Skipped    SkippedFiles
}

var historyTask = worker.Define("read-history", sendHistory)

// sendHistory is the worker side of load, because the directory may be on the volume under test. It leaves out
// subdirectories, which is where the runs of a former level go.
func sendHistory(ctx context.Context, dir string, out worker.Out[historyContent]) error {
	worker.ExitOnCancel(ctx)
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	if _, err := CheckWritable(filepath.Join(dir, "RUN.json.zst")); err != nil {
		return err
	}
	var finder ResultFinder
	paths, _, err := finder.List(dir)
	if err != nil {
		return err
	}
	entries, unreadable := ReadResults(ctx, text.OpenRegular, paths, historyEntries)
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
	return []compare.Entry{compare.NewEntry(CheckOf(file), path)}
}

// addEntries adds the runs of a history, except for other users' copies of this user's runs. Otherwise the worst copy
// of a run would count, whoever wrote it.
func (c *historyContent) addEntries(entries []compare.Entry) {
	isOwn := func(e compare.Entry) bool { return IsOwnedBy(e.File, os.Geteuid()) }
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
