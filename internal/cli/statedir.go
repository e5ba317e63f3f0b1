package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"storebench/internal/command"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// errNoHome means that there is no default directory of result files, as in a container.
var errNoHome = errors.New("there is no home directory for result files: set XDG_STATE_HOME")

// runsDir returns the default directory of result files: storebench/runs under $XDG_STATE_HOME, or else under
// ~/.local/state (on Windows, under the user's cache directory).
func runsDir() (string, error) {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "storebench", "runs"), nil
	}
	if runtime.GOOS == "windows" {
		dir, err := os.UserCacheDir()
		return filepath.Join(dir, "storebench", "runs"), err
	}
	home, err := os.UserHomeDir()
	if err != nil || home == "/" { // container runtimes set HOME=/ for a user without a home directory
		return "", errNoHome
	}
	return filepath.Join(home, ".local", "state", "storebench", "runs"), nil
}

// saveForReport saves a result in runsDir, where report finds the latest run. It prints a failure, which does not affect
// the exit code. With announce, it also prints a success.
func saveForReport(ctx context.Context, file results.File, announce bool) {
	path, err := saveInStateDir(ctx, file)
	switch {
	case errors.Is(err, errNoHome):
		// This is normal in a container, so nothing is printed.
	case err != nil:
		fmt.Fprintf(os.Stderr, "storebench: cannot save the result for storebench report: %s\n", command.ErrorText(err))
	case announce:
		fmt.Fprintln(os.Stderr, "Result saved. Details:", escape.Terminal(escape.ShellJoin("storebench", "report", "-v", path)))
	}
}

// saveInStateDir saves a result in runsDir, and returns its path.
func saveInStateDir(ctx context.Context, result results.File) (string, error) {
	dir, err := runsDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, result.Recording().ID+".json.zst")
	return path, command.SaveRun(ctx, path, result)
}

// latestRunPath returns the result file in runsDir that was saved last. It also looks in the subdirectories, where
// k8s check saves its runs.
func latestRunPath() (string, error) {
	dir, err := runsDir()
	if err != nil {
		return "", err
	}
	paths, err := new(command.ResultFinder).Below(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	var latest string
	var latestTime time.Time
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		// Of files with the same time, the last wins, because a name has the start of its run.
		if !info.ModTime().Before(latestTime) {
			latest = path
			latestTime = info.ModTime()
		}
	}
	if latest == "" {
		return "", cmderr.Usagef("no saved runs in %s: pass a result file, or run storebench check DIR first", dir)
	}
	return latest, nil
}
