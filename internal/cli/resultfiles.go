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
	case err != nil:
		return nil, err
	case file.Bench != nil:
		return nil, usagef("%s: %w", path, errBenchmark)
	case file.Plan != nil:
		return file.Plan.CheckWithFaults(), nil
	}
	return file.Check, nil
}

// resultExtensions are the file extensions of result files.
var resultExtensions = []string{".json", ".json.zst"}

// findRuns expands arguments to files: a directory to the result files below it, and a glob to its
// matches. The paths are sorted and unique.
func findRuns(args []string) ([]string, error) {
	var paths []string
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

// expandResultPath returns the files that one argument stands for: a file, a directory or a glob pattern.
func expandResultPath(arg string) ([]string, error) {
	info, statErr := os.Stat(arg)
	if statErr != nil {
		matches, err := filepath.Glob(arg)
		if err != nil || len(matches) == 0 {
			return nil, asUsage(statErr)
		}
		return matches, nil
	}
	if info.IsDir() {
		return resultFilesBelow(arg)
	}
	return []string{arg}, nil
}

// resultFilesBelow returns the files in dir and its subdirectories that have one of resultExtensions.
func resultFilesBelow(dir string) ([]string, error) {
	var found []string
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hasExtension := func(ext string) bool { return strings.HasSuffix(path, ext) }
		if !entry.IsDir() && slices.ContainsFunc(resultExtensions, hasExtension) {
			found = append(found, path)
		}
		return nil
	})
	if err != nil {
		return nil, usagef("find result files: %w", err)
	}
	return found, nil
}
