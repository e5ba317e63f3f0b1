package command

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"storebench/internal/report/page"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
	"storebench/internal/text/units"
)

// ResultExtensions are the file extensions of result files, in any letter case.
var ResultExtensions = []string{".json", ".json.zst"}

func hasResultExtension(path string) bool {
	hasExtension := func(ext string) bool { return strings.HasSuffix(strings.ToLower(path), ext) }
	return slices.ContainsFunc(ResultExtensions, hasExtension)
}

// SkippedFiles has the paths of the files that a search for result files has left out, by the reason.
type SkippedFiles struct {
	OtherName  []string
	OtherOwner []string
}

// Print names the files, so that none is left out silently.
func (s SkippedFiles) Print(stderr io.Writer) {
	if s.OtherName != nil {
		fmt.Fprintf(stderr, "Skipped, because the name does not end in %s: %s\n",
			strings.Join(ResultExtensions, " or "), escape.Terminal(page.JoinNames(s.OtherName)))
	}
	if s.OtherOwner != nil {
		fmt.Fprintf(stderr, "warning: skipped, because the owner is another user: %s\n",
			escape.Terminal(page.JoinNames(s.OtherOwner)))
	}
}

// maxDirEntries limits a search for result files, which a link may lead into a whole file system.
const maxDirEntries = 100_000

// ResultFinder searches directories for result files.
type ResultFinder struct {
	Skipped SkippedFiles
	entries int
}

// List returns the result files and the subdirectories in dir, with the links to either. A special file with the name
// of a result file is among the files, so that the attempt to read it names it.
func (f *ResultFinder) List(dir string) (files, subdirs []string, err error) {
	dirInfo, err := os.Stat(dir)
	if err != nil {
		return nil, nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, nil, err
	}
	f.entries += len(entries)
	if f.entries > maxDirEntries {
		return nil, nil, fmt.Errorf("%s: more than the limit of %s files and directories", dir, units.Comma(maxDirEntries))
	}
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		isDir := entry.IsDir() || entry.Type() == fs.ModeSymlink && isDirectory(path)
		switch {
		case !isDir && !hasResultExtension(path):
			f.Skipped.OtherName = append(f.Skipped.OtherName, path)
		case isIntruder(path, dirInfo):
			f.Skipped.OtherOwner = append(f.Skipped.OtherOwner, path)
		case isDir:
			subdirs = append(subdirs, path)
		default:
			files = append(files, path)
		}
	}
	return files, subdirs, nil
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// isIntruder reports whether the owner of a file may add files to dir, but may not change this user's files there.
// That is the case in a sticky directory such as /tmp, for anyone but root and the owner of the directory. Such a
// user must not influence a verdict by adding runs.
func isIntruder(path string, dir fs.FileInfo) bool {
	if dir.Mode()&fs.ModeSticky == 0 {
		return false
	}
	const root = 0
	return !IsOwnedBy(path, os.Geteuid(), root, ownerOf(dir))
}

// IsOwnedBy reports whether a file belongs to one of the users. For a link, it is the link that counts.
func IsOwnedBy(path string, users ...int) bool {
	info, err := os.Lstat(path)
	return err == nil && slices.Contains(users, ownerOf(info))
}

// Below returns the result files in dir and its subdirectories. It follows links, but visits each directory once.
func (f *ResultFinder) Below(dir string) ([]string, error) {
	var found []string
	visited := map[string]bool{}
	for pending := []string{dir}; len(pending) > 0; pending = pending[1:] {
		resolved, err := resolvePath(pending[0])
		if err != nil {
			return nil, cmderr.Usagef("find result files: %w", err)
		}
		if visited[resolved] {
			continue
		}
		visited[resolved] = true
		files, subdirs, err := f.List(pending[0])
		if err != nil {
			return nil, cmderr.Usagef("find result files: %w", err)
		}
		found = append(found, files...)
		pending = append(pending, subdirs...)
	}
	slices.Sort(found)
	return found, nil
}

// resolvePath returns an absolute path without links.
func resolvePath(path string) (string, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	return filepath.EvalSymlinks(absolute)
}

// FindRuns expands arguments to files: a directory to the result files below it, and a glob to its
// matches. The paths are sorted and unique.
func (f *ResultFinder) FindRuns(args []string) ([]string, error) {
	var paths []string
	for _, arg := range args {
		found, err := f.expand(arg)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, cmderr.Usagef("%s: no result file found; expected names ending in %s",
				arg, strings.Join(ResultExtensions, " or "))
		}
		paths = append(paths, found...)
	}
	slices.Sort(paths)
	return slices.Compact(paths), nil
}

// expand returns the files that one argument stands for: a file, a directory or a glob pattern.
func (f *ResultFinder) expand(arg string) ([]string, error) {
	info, statErr := os.Stat(arg)
	if statErr != nil {
		matches, err := filepath.Glob(arg)
		if err != nil || len(matches) == 0 {
			return nil, cmderr.AsUsage(statErr)
		}
		return matches, nil
	}
	if info.IsDir() {
		return f.Below(arg)
	}
	return []string{arg}, nil
}
