package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/host"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
)

// discoveredStoreTimeout limits the reading of a store that the user did not name. A named
// store is read for as long as it takes, provided that its volume responds.
const discoveredStoreTimeout = 30 * time.Second

// storeTask is the input of the worker that reads a store.
type storeTask struct {
	Dir     string
	Options storedir.Options
	Servers []host.Server // of this machine
}

func (c *collector) readStore(ctx context.Context, e *Evidence) error {
	if c.storeDir == "" {
		return nil
	}
	if c.Store == "" {
		var cancel func()
		ctx, cancel = context.WithTimeoutCause(ctx, discoveredStoreTimeout, fmt.Errorf("timed out after %v; pass it as an argument to read all of it", discoveredStoreTimeout))
		defer cancel()
	}
	progress := c.Progress
	if progress == nil {
		progress = func(string, ...any) {}
	}
	task := storeTask{c.storeDir, storedir.Options{Deep: c.Deep, MaxRead: c.MaxRead}, c.processes}
	facts, err := worker.CallWithProgress[store.Facts](ctx, c.storeDir, readStoreHandler, task, 0, progress)
	switch {
	case errors.Is(err, cmderr.ErrInterrupted):
		return err
	case err != nil:
		// A volume need not hold a store, unless the user asks to verify one.
		optional := c.volumeOnly && !c.Deep && cmderr.IsUsage(err)
		required := c.Store != "" && !optional
		e.Gaps = append(e.Gaps, c.gap(diagnosis.Store, c.storeDir, err, required))
	default:
		facts.Store.Dir = strings.TrimPrefix(facts.Store.Dir, c.storeRoot)
		e.Store = facts
	}
	return nil
}

// sendStore is the worker handler that reads a store and sends its store.Facts.
func sendStore(ctx context.Context, t storeTask, out *worker.Encoder) error {
	if v, err := volume.Inspect(t.Dir); err == nil && !v.InMemory() {
		_, _ = volume.DirectRead(v) // hangs on a dead disk even if the store is in the page cache
	}
	dir, err := storedir.Find(t.Dir)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run as the server's user or as root", err)
	} else if err != nil {
		return cmderr.AsUsage(err)
	}
	server := serverUsing(t.Dir, t.Servers)
	facts := &store.Facts{ServerVersion: server.Version}
	t.Options.Progress, t.Options.User = (&worker.Progress{Out: out}).ReportFiles, server.User
	if facts.Store, err = storedir.Read(ctx, dir, t.Options); err != nil {
		return err
	}
	out.Send(worker.ProgressEvent[store.Facts]{Result: facts})
	return nil
}

// serverUsing returns the server that runs on a store, or the zero value.
func serverUsing(dir string, servers []host.Server) host.Server {
	for i, paths := range (pathsTask{dir, servers}).resolve() {
		if paths.UsesDir && servers[i].User != nil {
			return servers[i]
		}
	}
	return host.Server{}
}
