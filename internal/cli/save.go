package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"

	"storebench/internal/engine/outfile"
	"storebench/internal/worker"
	"storebench/results"
)

// Permissions of new files, before the umask.
const (
	publicMode  fs.FileMode = 0o666
	privateMode fs.FileMode = 0o600
)

// save writes a file even if the run was interrupted. A second signal cancels it.
func save(ctx context.Context, file string, data []byte, mode fs.FileMode) error {
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), shutdownSignals()...)
	defer stop()
	return outfile.Save(ctx, file, data, mode)
}

// saveRun writes a result file.
func saveRun(ctx context.Context, file string, d results.Document) error {
	data, err := d.Encode()
	if err != nil {
		return err
	}
	if data, err = results.Compress(file, data); err != nil {
		return err
	}
	return save(ctx, file, data, publicMode)
}

// encodeFile returns the output of write, compressed if file ends in .zst.
func encodeFile(file string, write func(io.Writer) error) ([]byte, error) {
	var data bytes.Buffer
	if err := write(&data); err != nil {
		return nil, err
	}
	return results.Compress(file, data.Bytes())
}

// errNoHome means that there is no default directory of result files, as in a container.
var errNoHome = errors.New("there is no home directory for result files: set XDG_STATE_HOME")

// runsDir returns the default directory of result files: $XDG_STATE_HOME/storebench/runs, or
// ~/.local/state/storebench/runs.
func runsDir() (string, error) {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "storebench", "runs"), nil
	}
	if runtime.GOOS == "windows" {
		dir, err := os.UserCacheDir()
		return filepath.Join(dir, "storebench", "runs"), err
	}
	home, err := os.UserHomeDir()
	if err != nil || home == "/" { // what a container runtime sets for a user without one
		return "", errNoHome
	}
	return filepath.Join(home, ".local", "state", "storebench", "runs"), nil
}

// saveInStateDir saves a result in runsDir and returns its path.
func saveInStateDir(ctx context.Context, d results.Document) (string, error) {
	dir, err := runsDir()
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, d.ID+".json.zst")
	return path, saveRun(ctx, path, d)
}

// resolveRunPath returns the argument, or without one the newest file in runsDir.
func resolveRunPath(ctx context.Context, args []string) (string, error) {
	if len(args) == 1 {
		return args[0], nil
	}
	dir, err := runsDir()
	if err != nil {
		return "", err
	}
	return worker.Call[string](ctx, dir, findNewestRun, dir)
}

// findNewestRun names the worker handler sendNewestRun.
const findNewestRun = "find-newest-run"

// sendNewestRun runs in a worker and sends the path of the newest result file in dir.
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
		return usagef("no saved runs in %s: pass a result file, or run storebench check DIR first", dir)
	}
	out.Send(filepath.Join(dir, slices.Max(names))) // names begin with the time
	return nil
}
