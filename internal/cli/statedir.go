package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"storebench/results"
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

// saveByDefault saves a result in runsDir, and prints the outcome, unless it succeeds and quiet is set. It is for a
// run whose result no -o has saved. A failure does not affect the exit code.
func saveByDefault(ctx context.Context, file results.File, quiet bool) {
	err := saveInStateDir(ctx, file)
	switch {
	case errors.Is(err, errNoHome):
		// This is normal in a container, so nothing is printed.
	case err != nil:
		fmt.Fprintf(os.Stderr, "storebench: cannot save the result: %s\n", errorText(err))
	case !quiet:
		fmt.Fprintln(os.Stderr, "Result saved. Details: storebench report -v")
	}
}

// saveInStateDir saves a result in runsDir.
func saveInStateDir(ctx context.Context, result results.File) error {
	dir, err := runsDir()
	if err != nil {
		return err
	}
	path := filepath.Join(dir, result.Recording().ID+".json.zst")
	return saveRun(ctx, path, result)
}

// resolveRunPath returns the argument, or without one the newest file in runsDir.
func resolveRunPath(args []string) (string, error) {
	if len(args) == 1 {
		return args[0], nil
	}
	dir, err := runsDir()
	if err != nil {
		return "", err
	}
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return "", err
	}
	names := []string{}
	for _, e := range entries {
		if e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	if len(names) == 0 {
		return "", usagef("no saved runs in %s: pass a result file, or run storebench check DIR first", dir)
	}
	newest := slices.Max(names) // a name begins with the time of its run
	return filepath.Join(dir, newest), nil
}
