package command

import (
	"context"
	"os"
	"runtime"
	"strings"

	"golang.org/x/sync/errgroup"

	"storebench/internal/results"
	"storebench/internal/text/cmderr"
)

// Reason returns the error of the file without its path.
func (file UnreadableFile) Reason() string {
	return strings.TrimPrefix(ErrorText(file.Err), file.Path+": ")
}

// opener is os.Open for a file that the user has named, which may be a pipe, and text.OpenRegular for any other.
type opener func(path string) (*os.File, error)

// ReadResult reads a result file that the user has named. A missing or invalid one is a usage error.
func ReadResult(ctx context.Context, path string) (results.File, error) {
	return readResultWith(ctx, os.Open, path)
}

// readResultWith is ReadResult for a file that open opens.
func readResultWith(ctx context.Context, open opener, path string) (results.File, error) {
	var file results.File
	err := cmderr.Interruptible(ctx, func() error { // path may be a pipe
		f, err := open(path)
		if err != nil {
			return cmderr.AsUsage(err)
		}
		defer f.Close()
		if info, err := f.Stat(); err == nil && info.IsDir() {
			return cmderr.Usagef("%s is a directory; expected a result file", path)
		}
		file, err = results.Read(path, f)
		return cmderr.AsUsage(err)
	})
	if err != nil {
		return results.File{}, err
	}
	return file, nil
}

// CheckOf returns the check of a result file, or the check of a plan. It returns nil for a benchmark.
func CheckOf(file results.File) *results.Check {
	if file.Plan != nil {
		return file.Plan.CheckWithFaults().Whole()
	}
	return file.Check
}

// UnreadableFile is a file from which no run could be read.
type UnreadableFile struct {
	Path string
	Err  error
}

// ReadResults reads result files concurrently, and returns what convert makes of each, in the order of paths.
func ReadResults[T any](
	ctx context.Context, open opener, paths []string, convert func(file results.File, path string) T,
) (read []T, unreadable []UnreadableFile) {
	converted := make([]T, len(paths))
	errs := make([]error, len(paths))
	var readers errgroup.Group
	readers.SetLimit(runtime.GOMAXPROCS(0))
	for i, path := range paths {
		readers.Go(func() error {
			file, err := readResultWith(ctx, open, path)
			errs[i] = err
			if err == nil {
				file.Recording().Saved = nil // a comparison rewrites no run, and may hold hundreds
				converted[i] = convert(file, path)
			}
			return nil
		})
	}
	_ = readers.Wait() // no reader fails
	for i, path := range paths {
		if errs[i] != nil {
			unreadable = append(unreadable, UnreadableFile{path, errs[i]})
		} else {
			read = append(read, converted[i])
		}
	}
	return read, unreadable
}
