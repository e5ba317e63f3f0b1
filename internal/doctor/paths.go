package doctor

import (
	"context"
	"os"
	"time"

	"storebench/internal/engine/sysinfo"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
)

// paths are those of a server's process, as this one reaches them.
type paths struct {
	Store, Log string
	OnDir      bool // it runs on the directory that was asked about
}

// pathsTask asks where the paths of processes lead. Dir may be empty.
type pathsTask struct {
	Dir     string
	Servers []host.Server
}

const (
	followPaths = "follow-paths" // the name of the work
	pathsWait   = time.Second    // for all servers: the volume of one may hang
)

// written are the paths with no link followed.
func (t pathsTask) written() (all []paths) {
	for _, s := range t.Servers {
		all = append(all, paths{Store: s.Reach(s.StoreDir), Log: s.Reach(s.Log)})
	}
	return all
}

// ask has a worker follow them. Who reads a path later tells that it hangs.
func (t pathsTask) ask(ctx context.Context) []paths {
	ctx, stop := context.WithTimeout(ctx, 3*pathsWait)
	defer stop()
	if all, _ := worker.Call[[]paths](ctx, "the paths of nats-server", followPaths, t); all != nil {
		return all
	}
	return t.written()
}

func sendPaths(_ context.Context, t pathsTask, out *worker.Encoder) error {
	out.Send(t.follow())
	return nil
}

// follow compares directories, as links and mounts give a store several paths, and a path several stores.
func (t pathsTask) follow() []paths {
	all, followed := t.written(), make(chan func(), len(t.Servers))
	for i, s := range t.Servers {
		go func() {
			of := func(path string) string { return sysinfo.ResolveInRoot(s.Reach(""), path) }
			its := paths{Store: of(s.StoreDir), Log: of(s.Log)}
			if t.Dir != "" && s.StoreDir != "" {
				accounts := of(s.StoreDir + "/jetstream")
				its.OnDir = sameDir(t.Dir, its.Store) || sameDir(t.Dir, accounts) || sameDir(t.Dir+"/jetstream", accounts)
			}
			followed <- func() { all[i] = its }
		}()
	}
	late := time.After(pathsWait)
	for range t.Servers {
		select {
		case keep := <-followed:
			keep()
		case <-late:
			return all
		}
	}
	return all
}

func sameDir(a, b string) bool {
	one, _ := os.Stat(a)
	other, _ := os.Stat(b)
	return os.SameFile(one, other)
}
