package cli

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"storebench/internal/cmderr"
	"storebench/results"
)

// readResult reads a result file. A missing or invalid one is a usage error.
func readResult(ctx context.Context, path string) (results.File, error) {
	var file results.File
	err := cmderr.Interruptible(ctx, func() error { // path may be a pipe
		f, err := os.Open(path)
		if err != nil {
			return usagef("open the result file: %w", err)
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.IsDir() {
			return usagef("%s is a directory; expected a result file", path)
		}
		file, err = results.Read(path, f)
		return asUsage(err)
	})
	if err != nil {
		return results.File{}, err
	}
	return file, nil
}

// errBenchmark is wrapped by the error for a benchmark where a check is needed.
var errBenchmark = errors.New("a benchmark has no verdict, and cannot be compared")

// readCheck reads the result file of a check, or the check of a plan.
func readCheck(ctx context.Context, path string) (*results.Run, error) {
	file, err := readResult(ctx, path)
	switch {
	case file.Bench != nil:
		return nil, usagef("%s: %w", path, errBenchmark)
	case file.Plan != nil:
		return &file.Plan.Check, nil
	}
	return file.Check, err
}

// resultExtensions are the file extensions of result files.
var resultExtensions = []string{".json", ".json.zst"}

// findRuns expands arguments to files: a directory to the result files below it, and a glob to its
// matches. The paths are sorted and unique.
func findRuns(args []string) (paths []string, _ error) {
	for _, arg := range args {
		found, err := expandResultPath(arg)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, usagef("%s: no result file found; expected names ending in %s",
				arg, strings.Join(resultExtensions, " or "))
		}
		paths = append(paths, found...)
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

// expandResultPath is findRuns for one argument.
func expandResultPath(arg string) ([]string, error) {
	info, err := os.Stat(arg)
	switch {
	case err == nil && !info.IsDir():
		return []string{arg}, nil
	case err != nil:
		found, globErr := filepath.Glob(arg)
		if globErr != nil || len(found) == 0 {
			return nil, usagef("%w", err)
		}
		return found, nil
	}
	var found []string
	err = filepath.WalkDir(arg, func(path string, entry fs.DirEntry, err error) error {
		hasExtension := func(ext string) bool { return strings.HasSuffix(path, ext) }
		if err == nil && !entry.IsDir() && slices.ContainsFunc(resultExtensions, hasExtension) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		return nil, usagef("find result files: %w", err)
	}
	return found, nil
}
