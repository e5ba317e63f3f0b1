package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/storedir"
	"storebench/internal/worker"
)

// storeTask is the input of the worker that reads a store.
type storeTask struct {
	Dir     string
	Options storedir.Options
}

func (o *Options) readStore(ctx context.Context, e *Evidence) error {
	if o.Store == "" {
		return nil
	}
	progress := o.Progress
	if progress == nil {
		progress = func(string, ...any) {}
	}
	task := storeTask{o.Store, storedir.Options{Deep: o.Deep, MaxRead: o.MaxRead}}
	facts, err := worker.CallWithProgress[store.Facts](ctx, o.Store, readStoreHandler, task, 0, progress)
	switch {
	case errors.Is(err, cmderr.ErrInterrupted):
		return err
	case err != nil:
		// A volume need not hold a store, unless the user asks to verify one.
		required := o.Deep || !cmderr.IsUsage(err)
		e.Gaps = append(e.Gaps, newGap(diagnosis.Store, o.Store, err, required))
	default:
		e.Store = facts
	}
	return nil
}

// sendStore is the worker handler that reads a store and sends its store.Facts.
func sendStore(ctx context.Context, t storeTask, out *worker.Encoder) error {
	dir, err := storedir.Find(t.Dir)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run as the server's user or as root", err)
	} else if err != nil {
		return cmderr.AsUsage(err)
	}
	facts := &store.Facts{}
	t.Options.Progress = (&worker.Progress{Out: out}).ReportFiles
	if facts.Store, err = storedir.Read(ctx, dir, t.Options); err != nil {
		return err
	}
	out.Send(worker.ProgressEvent[store.Facts]{Result: facts})
	return nil
}
