package doctor

import (
	"context"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/store"
	"storebench/internal/nats/storedir"
	"storebench/internal/sys/host"
	"storebench/internal/sys/volume"
	"storebench/internal/worker"
)

// StoreTask asks for the inspection of a store.
type StoreTask struct {
	Dir     string           `json:"dir"`
	Options storedir.Options `json:"options"`
	Volume  store.Volume     `json:"volume"`
	Servers []host.Server    `json:"servers"` // of this machine
}

// inspectStore is the name of the worker handler.
const inspectStore = "inspect"

// Inspect has a worker read the store, and says how far it is.
func (t StoreTask) Inspect(ctx context.Context, say func(string, ...any)) (*store.Inspection, error) {
	return worker.CallWithProgress[store.Inspection](ctx, t.Dir, inspectStore, t, 0, say)
}

// serverOn is the server that runs on a store; the zero one where none is seen.
func serverOn(dir string, servers []host.Server) host.Server {
	for i, its := range (pathsTask{dir, servers}).follow() {
		if its.OnDir && servers[i].User != nil {
			return servers[i]
		}
	}
	return host.Server{}
}

// sendStore is the worker's side.
func sendStore(ctx context.Context, t StoreTask, out *worker.Encoder) error {
	if on, err := volume.Inspect(t.Dir); err == nil && !on.InMemory() {
		_, _ = volume.DirectRead(on) // a store can come out of memory while its disk is dead
	}
	if free, err := volume.FreeSpace(t.Dir); err == nil {
		t.Volume.Free = &free
	}
	server := serverOn(t.Dir, t.Servers)
	t.Options.Progress, t.Options.User = (&worker.Progress{Out: out}).ReportFiles, server.User
	found, err := readStore(ctx, t.Dir, t.Options)
	if err != nil {
		return err
	}
	go func() { // what follows does not touch the volume, and may take its time
		for range time.Tick(time.Second) {
			out.Send(worker.ProgressEvent[any]{Progress: "all of it is read"})
		}
	}()
	i := store.Inspect(found, t.Volume)
	i.Server = store.Server{Version: server.Version, Started: server.Started}
	out.Send(worker.ProgressEvent[store.Inspection]{Result: i})
	return nil
}

func readStore(ctx context.Context, dir string, opts storedir.Options) (*storedir.Store, error) {
	found, err := storedir.Find(dir)
	if err != nil {
		return nil, cmderr.AsUsage(err)
	}
	store, err := storedir.Read(ctx, found, opts)
	if err == nil && len(store.Streams) == 0 && (opts.Account != "" || opts.Stream != "") {
		return nil, cmderr.Usagef("%s has no stream that fits --account %q and --stream %q", found, opts.Account, opts.Stream)
	}
	return store, err
}
