package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"storebench/internal/worker"
	"storebench/results"
)

// runsDir is where runs are saved that the user saves nowhere:
// $XDG_STATE_HOME/storebench/runs, by default ~/.local/state/storebench/runs.
func runsDir() (string, error) {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "storebench", "runs"), nil
	}
	if runtime.GOOS == "windows" {
		dir, err := os.UserCacheDir()
		return filepath.Join(dir, "storebench", "runs"), err
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "state", "storebench", "runs"), err
}

// keep saves a document under the user's state directory and returns its path.
func keep(ctx context.Context, d results.Document) (string, error) {
	dir, err := runsDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, d.ID+".json.zst")
	return path, saveRun(ctx, path, d)
}

// savedRun is the run document that the user names, or the newest saved one.
func savedRun(ctx context.Context, args []string) (string, error) {
	if len(args) == 1 {
		return args[0], nil
	}
	dir, err := runsDir()
	if err != nil {
		return "", err
	}
	return worker.Call[string](ctx, dir, findNewestRun, dir)
}

// findNewestRun is the name of the worker handler.
const findNewestRun = "find-newest-run"

// sendNewestRun is the worker's side of savedRun.
func sendNewestRun(_ context.Context, dir string, out *worker.Encoder) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	names := []string{}
	for _, e := range entries {
		if e.Type().IsRegular() {
			names = append(names, e.Name())
		}
	}
	if len(names) == 0 {
		return usagef("no run is saved in %s: name a run document, or run storebench check DIR first", dir)
	}
	out.Send(filepath.Join(dir, slices.Max(names))) // names begin with the time
	return nil
}
