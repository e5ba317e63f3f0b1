package runner

import (
	"context"
	"errors"
	"os/signal"
	"syscall"
	"time"

	"storebench/internal/engine/worker"
	"storebench/internal/sys/volume"
)

// CleanObserver receives the progress of CleanVolumes. The paths start with the address of their host.
type CleanObserver struct {
	// Removing is called ahead of each removal.
	Removing func(volume.Leftover)
	// Cleaned is called with the scratch directories that were found in a volume. err is that of Clean.
	Cleaned func(l Location, found []CleanResult, err error)
}

// CleanVolumes runs Clean on each volume in turn. A failure on one does not keep the others from being cleaned.
func CleanVolumes(ctx context.Context, volumes []Location, observer CleanObserver) error {
	defer disconnect(volumes)
	errs := onEach(volumes, func(_ int, l Location) (err error) {
		if l.IsRemote() {
			_, err = l.contact(ctx)
		}
		return err
	})
	for i, l := range volumes {
		if errs[i] != nil {
			continue
		}
		var found []CleanResult
		found, errs[i] = l.clean(ctx, observer.Removing)
		observer.Cleaned(l, found, errs[i])
	}
	return joinByCause(volumes, errs)
}

// clean runs Clean on the host of l.
func (l Location) clean(ctx context.Context, before func(volume.Leftover)) (found []CleanResult, _ error) {
	if !l.IsRemote() {
		return Clean(ctx, l.Dir, before)
	}
	p, err := startOn(ctx, l, cleanTask, "storebench", l.Dir)
	if err != nil {
		return nil, err
	}
	defer p.Stop(worker.ExitGrace)
	prefix := l.cleanAddress().Prefix
	err = p.Await(ctx, worker.Timeouts{Idle: connectTimeout}, func(m worker.Message[cleanEvent]) {
		event := m.Event
		switch {
		case event.Removing != nil:
			event.Removing.Path = prefix + event.Removing.Path
			before(*event.Removing)
		case event.Result != nil:
			result := CleanResult{Path: prefix + event.Result.Path, RunID: event.Result.RunID}
			if event.Result.Kept != "" {
				result.Err = errors.New(event.Result.Kept)
			}
			found = append(found, result)
		}
	})
	return found, worker.RestoreUsage(err)
}

// cleanEvent is a message of cleanTask. An empty one is a heartbeat.
type cleanEvent struct {
	Removing *volume.Leftover `json:",omitempty"`
	Result   *sentCleanResult `json:",omitempty"`
}

// sentCleanResult is a CleanResult with the text of its error.
type sentCleanResult struct{ Path, RunID, Kept string }

// cleanTask runs Clean on another host.
var cleanTask = worker.Define("clean", func(ctx context.Context, dir string, out worker.Out[cleanEvent]) error {
	signal.Ignore(syscall.SIGPIPE) // finish a removal even if the connection is gone
	go func() {
		for range time.Tick(heartbeatInterval) {
			out.Send(cleanEvent{})
		}
	}()
	found, err := Clean(ctx, dir, func(old volume.Leftover) { out.Send(cleanEvent{Removing: &old}) })
	for _, result := range found {
		sent := sentCleanResult{Path: result.Path, RunID: result.RunID}
		if result.Err != nil {
			sent.Kept = result.Err.Error()
		}
		out.Send(cleanEvent{Result: &sent})
	}
	return err
})
