// Package outfile writes reports and result files through a worker, since they may be on a hung volume.
package outfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/task"
	"storebench/internal/sys/userfile"
	"storebench/internal/worker"
)

// File is a resolved output file.
type File struct {
	Path string // absolute, with symbolic links resolved
	// Regular is set for a regular file or a new one, which Save can write. The caller must
	// open a pipe or a device itself.
	Regular bool
}

// Resolve checks that name can be written. A forbidden destination, or a directory that does
// not respond within timeout, is a usage error.
func Resolve(ctx context.Context, name string, timeout time.Duration) (File, error) {
	found, err := resolveTask.Call(ctx, "check "+name, name, worker.Timeouts{Total: timeout})
	if errors.Is(err, worker.ErrTimeout) {
		return File{}, cmderr.Usagef("%s: access to its directory timed out after %v; choose a file on another volume", name, timeout)
	}
	return found, task.RestoreUsage(err)
}

// resolveTask is the worker side of Resolve.
var resolveTask = task.Define("resolve-output", func(_ context.Context, name string, out task.Out[File]) error {
	path, regular, err := userfile.Check(name)
	if err != nil {
		return cmderr.AsUsage(err)
	}
	out.Send(File{path, regular})
	return nil
})

// saveTimeout bounds Save on a volume that is slow but responsive.
const saveTimeout = 2 * time.Minute

// Save writes a file atomically. A new file gets mode, less the umask.
func Save(ctx context.Context, path string, data []byte, mode fs.FileMode) error {
	_, err := saveTask.Call(ctx, "the volume of "+path, saveInput{path, data, mode}, worker.Timeouts{Total: saveTimeout, Idle: task.StallTimeout})
	if errors.Is(err, worker.ErrTimeout) || err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w; the file was not saved: choose another volume (%s may be left in its directory until the next report is saved there)", err, userfile.TempPattern)
	}
	return err
}

type saveInput struct {
	Path string
	Data []byte
	Mode fs.FileMode
}

// saveTask is the worker side of Save. Its events are heartbeats.
var saveTask = task.Define("save", func(_ context.Context, in saveInput, out task.Out[task.None]) error {
	return userfile.Save(in.Path, in.Data, in.Mode, func() { out.Send(task.None{}) })
})
