package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"storebench/internal/sys/userfile"
	processes "storebench/internal/worker"
)

// Output is what lies under the name of a file that a report is to go to.
type Output struct {
	Path string `json:"path"` // absolute, with links followed
	// Regular says that it is a file, or nothing yet: Save writes it. What else
	// there is (a pipe, a device) is the caller's to open.
	Regular bool `json:"regular,omitempty"`
}

// FindOutput looks through a worker at where a report is to go, as the user named
// it, and whether it can be written there. What it must not be written into, and a
// directory that gives no answer within wait, is an ErrUsage.
func FindOutput(ctx context.Context, file string, wait time.Duration) (Output, error) {
	var found Output
	err := call(ctx, "look at "+file, task{Output: &outputTask{File: file}}, wait, func(ev event) {
		if ev.Output != nil {
			found = *ev.Output
		}
	})
	if errors.Is(err, errNoAnswer) {
		return Output{}, usagef("%s: its directory did not answer within %v; name a file on another volume", file, wait)
	}
	return found, asUserError(err)
}

func (w *worker) output(t outputTask) error {
	path, regular, err := userfile.Look(t.File)
	if err != nil {
		return usage(err)
	}
	w.send(event{Output: &Output{path, regular}})
	return nil
}

// saveWait bounds the saving of one file on a volume that answers.
const saveWait = 2 * time.Minute

// Save writes a file through a worker, so that a volume that hangs cannot keep the
// program; one that is slow gets its time. A new file gets the mode, less the umask.
// The end of ctx gives it up.
func Save(ctx context.Context, path string, data []byte, mode fs.FileMode) error {
	t := saveTask{Path: path, Data: data, Mode: mode}
	err := ask(ctx, "the volume of "+path, task{Save: &t}, processes.Timeouts{Total: saveWait, Idle: silence}, func(event) {})
	if errors.Is(err, errNoAnswer) || err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w, so the file is not saved; name one on another volume (%s may be left beside it; a later report there removes it)", err, userfile.Temporary)
	}
	return err
}

func (w *worker) save(t saveTask) error {
	return userfile.Save(t.Path, t.Data, t.Mode, func() { w.send(event{}) })
}
