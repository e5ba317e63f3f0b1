package doctor

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/machine"
	"storebench/internal/engine/sysinfo"
	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
)

// loopback matches the monitoring addresses of this machine.
var loopback = regexp.MustCompile(`^(https?://)?([^/@]*@)?(localhost|127\.|\[::1\])`)

// discover finds the nats-servers of this machine. Unless the options name other servers, it
// selects them for collection: all of them, or the one that runs on the given store. It returns
// the stage that examines the machine, which waits for volumes.
func (c *collector) discover(ctx context.Context, e *Evidence) stage {
	facts, inspectVolumes := sysinfo.Machine(ctx, c.Store)
	c.processes = facts.Servers
	automatic := !c.hasSources()
	if automatic || slices.ContainsFunc(c.Monitors, loopback.MatchString) {
		for _, u := range facts.ReadFailures {
			if u.Item == host.ItemProcesses { // as in a container
				e.Gaps = append(e.Gaps, Gap{Source: diagnosis.Machine, Target: u.Item, Reason: u.Reason + "; " + u.Remedy})
			}
		}
	}
	if len(c.processes) > 0 && (automatic || c.Store != "") {
		for i, paths := range (pathsTask{c.Store, c.processes}).call(ctx) {
			p := c.processes[i]
			if automatic && len(c.processes) == 1 && p.StoreDir != "" {
				c.storeDir, c.storeRoot, paths.UsesDir = paths.Store, p.HostPath(""), true
			}
			if paths.UsesDir {
				c.storePID = p.PID
			}
			if automatic || paths.UsesDir && !c.hasServers() {
				c.selectProcess(e, p, paths)
			}
		}
	}
	return func(ctx context.Context, e *Evidence) error {
		volume, facts, err := inspectVolumes()
		c.storeUsage = map[int]*host.Store{}
		for _, s := range facts.Servers {
			c.storeUsage[s.PID] = s.Store
		}
		nothingToDiscover := c.Store == "" && (!automatic || len(c.processes) == 0)
		if err != nil || nothingToDiscover {
			return err
		}
		if c.Store == "" && c.storeDir != "" {
			if v, err := sysinfo.Volume(ctx, c.storeDir); err == nil {
				volume = v
				volume.Path = c.processes[0].StoreDir
			}
		}
		e.Machine = &machine.Facts{Volume: volume, Host: facts}
		return nil
	}
}

// selectProcess adds the log and the monitoring address of a local server to the sources.
func (c *collector) selectProcess(e *Evidence, p host.Server, paths serverPaths) {
	if p.Log != "" && !slices.Contains(c.logs, paths.Log) {
		c.logs = append(c.logs, paths.Log)
	}
	s, err := monitor.NewDiscoveredServer(p.Monitor)
	if p.Monitor == "" || err != nil {
		e.Gaps = append(e.Gaps, Gap{
			Source: diagnosis.Monitoring, Target: fmt.Sprintf("nats-server with PID %d", p.PID),
			Reason: "no monitoring port is known; run as the server's user or as root, set http_port in nats.conf, or specify the address",
		})
		return
	}
	// Any user can start more processes that name the same port.
	if !slices.ContainsFunc(c.targets, func(other *monitor.Server) bool { return other.Name == s.Name }) {
		c.targets = append(c.targets, s)
	}
}

// serverPaths are the paths of a server, as this process reaches them.
type serverPaths struct {
	Store, Log string
	UsesDir    bool // the server runs on pathsTask.Dir
}

// pathsTask resolves the symbolic links in the paths of servers, each within its own root. Dir may be empty.
type pathsTask struct {
	Dir     string
	Servers []host.Server
}

// resolveTimeout limits path resolution for all servers together, because the volume of one may be hung.
const resolveTimeout = time.Second

// call resolves the paths in a worker. On a timeout it returns them unresolved, and the stage
// that reads them reports the hang.
func (t pathsTask) call(ctx context.Context) []serverPaths {
	ctx, cancel := context.WithTimeout(ctx, 3*resolveTimeout)
	defer cancel()
	if all, _ := worker.Call[[]serverPaths](ctx, "the paths of nats-server", resolvePathsHandler, t); all != nil {
		return all
	}
	return t.unresolved()
}

// sendPaths is the worker handler of pathsTask.
func sendPaths(_ context.Context, t pathsTask, out *worker.Encoder) error {
	out.Send(t.resolve())
	return nil
}

// unresolved returns each server's paths below /proc/PID/root, without resolving symlinks.
func (t pathsTask) unresolved() (all []serverPaths) {
	for _, s := range t.Servers {
		all = append(all, serverPaths{Store: s.HostPath(s.StoreDir), Log: s.HostPath(s.Log)})
	}
	return all
}

// resolve returns each server's resolved paths and whether it uses Dir. It compares directories rather
// than names, because symlinks and mounts give a store several paths.
func (t pathsTask) resolve() []serverPaths {
	type result struct {
		index int
		paths serverPaths
	}
	all, results := t.unresolved(), make(chan result, len(t.Servers))
	for i, s := range t.Servers {
		go func() {
			resolve := func(path string) string { return sysinfo.ResolveInRoot(s.HostPath(""), path) }
			paths := serverPaths{Store: resolve(s.StoreDir), Log: resolve(s.Log)}
			if t.Dir != "" && s.StoreDir != "" {
				accounts := resolve(s.StoreDir + "/jetstream")
				paths.UsesDir = sameDir(t.Dir, paths.Store) || sameDir(t.Dir, accounts) || sameDir(t.Dir+"/jetstream", accounts)
			}
			results <- result{i, paths}
		}()
	}
	timeout := time.After(resolveTimeout)
	for range t.Servers {
		select {
		case r := <-results:
			all[r.index] = r.paths
		case <-timeout:
			return all
		}
	}
	return all
}

func sameDir(a, b string) bool {
	infoA, _ := os.Stat(a)
	infoB, _ := os.Stat(b)
	return os.SameFile(infoA, infoB)
}
