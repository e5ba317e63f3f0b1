package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"time"

	"storebench/internal/report"
	"storebench/internal/results"
	"storebench/internal/text/cmderr"
	"storebench/internal/text/escape"
)

// safeName matches the run IDs and labels that may become part of a file name. Both come from a pod's log,
// which is untrusted.
var safeName = regexp.MustCompile(`^[A-Za-z0-9][-A-Za-z0-9_.]{0,127}$`)

// SaveInDir saves a run as dir/[CLASS-]ID.json.zst and returns that path.
func SaveInDir(ctx context.Context, dir string, check *results.Check) (string, error) {
	run := check.Recording()
	if !safeName.MatchString(run.ID) {
		return "", fmt.Errorf("run ID %q is not a safe file name: the run was modified", run.ID)
	}
	name := run.ID
	if class := cmp.Or(run.Labels["storage-class"], run.Labels["class"]); safeName.MatchString(class) {
		name = class + "-" + name
	}
	path := filepath.Join(dir, name+".json.zst")
	return path, SaveRun(ctx, path, report.FileOf(check))
}

// errNoHome means that there is no default directory of result files, as in a container.
var errNoHome = errors.New("there is no home directory for result files: set XDG_STATE_HOME")

// RunsDir returns the default directory of result files: storebench/runs under $XDG_STATE_HOME, or else under
// ~/.local/state (on Windows, under the user's cache directory).
func RunsDir() (string, error) {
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

// SaveForReport saves a result in RunsDir, where report finds the latest run. It prints a failure, which does not affect
// the exit code. With announce, it also prints a success.
func SaveForReport(ctx context.Context, file results.File, announce bool) {
	path, err := saveInStateDir(ctx, file)
	switch {
	case errors.Is(err, errNoHome):
		// This is normal in a container, so nothing is printed.
	case err != nil:
		fmt.Fprintf(os.Stderr, "storebench: cannot save the result for storebench report: %s\n", ErrorText(err))
	case announce:
		fmt.Fprintln(os.Stderr, "Result saved. Details:", escape.Terminal(escape.ShellJoin("storebench", "report", "-v", path)))
	}
}

// saveInStateDir saves a result in RunsDir, and returns its path.
func saveInStateDir(ctx context.Context, result results.File) (string, error) {
	dir, err := RunsDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, result.Recording().ID+".json.zst")
	return path, SaveRun(ctx, path, result)
}

// LatestRunPath returns the result file in RunsDir that was saved last. It also looks in the subdirectories, where
// k8s check saves its runs.
func LatestRunPath() (string, error) {
	dir, err := RunsDir()
	if err != nil {
		return "", err
	}
	paths, err := new(ResultFinder).Below(dir)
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
