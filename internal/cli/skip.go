package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"storebench/internal/command"
	"storebench/internal/engine/worker"
)

// shouldSkipCheck implements --skip-if-exists: it reports whether one of paths exists, and if so prints the
// reason for skipping to out. The flag's purpose is that a check never blocks a server's restart, so a path
// that cannot be looked up counts as existing.
func shouldSkipCheck(ctx context.Context, out io.Writer, paths []string) (bool, error) {
	for _, path := range paths {
		exists, err := findPathTask.Call(ctx, path, path, worker.Timeouts{Idle: worker.IdleTimeout})
		err = worker.CommandError(ctx, err)
		switch {
		case ctx.Err() != nil:
			return false, command.CodeError(command.ExitInterrupted)
		case err != nil:
			fmt.Fprintf(out, "storebench: check skipped, because %s may exist: %s\n", path, command.ErrorText(err))
			return true, nil
		case exists:
			fmt.Fprintf(out, "storebench: check skipped, because %s exists\n", path)
			return true, nil
		}
	}
	return false, nil
}

var findPathTask = worker.Define("find-path", sendExists)

// sendExists runs in a worker and sends whether path exists. It writes nothing, so it also works
// on a full or read-only volume.
func sendExists(ctx context.Context, path string, out worker.Out[bool]) error {
	worker.ExitOnCancel(ctx)
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		out.Send(false)
		return nil
	}
	out.Send(true)
	return err
}
