package doctor

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/doctor/diagnosis"
	"storebench/internal/doctor/memory"
	"storebench/internal/doctor/servers"
	"storebench/internal/input"
	"storebench/internal/nats/heap"
	"storebench/internal/nats/monitor"
	"storebench/internal/sys/host"
	"storebench/internal/worker"
)

const listServersTimeout = 3 * time.Second // through the system account

// collector holds what discovery found for one call of Collect.
type collector struct {
	*Options
	now       time.Time
	targets   []*monitor.Server // to query
	processes []host.Server     // the nats-servers of this machine
	logs      []string          // discovered logs
	storeDir  string            // the store to read, as this process reaches it
	storeRoot string            // the prefix of storeDir that its server does not see
	storePID  int               // of the server on storeDir, or 0

	storeUsage map[int]*host.Store // by PID; set by examineMachine
}

// stage collects one source into e. An error ends the command; other failures become gaps.
type stage func(ctx context.Context, e *Evidence) error

// Collect gathers the evidence that the options select, or reads it from a bundle. A source
// that fails is recorded as a gap. It returns an error if nothing could be examined.
func (o *Options) Collect(ctx context.Context) (*Evidence, error) {
	if o.bundle != "" {
		return openBundle(ctx, o.bundle)
	}
	c := &collector{Options: o, now: time.Now().UTC(), storeDir: o.Store}
	e := &Evidence{At: c.now, Gaps: slices.Clone(o.hung)}
	if err := c.findServers(ctx, e); err != nil {
		return nil, err
	}
	stages := []stage{c.readLogs, c.queryServers, c.readStore, c.readConfigs, c.readHeaps}
	if o.Store != "" || len(c.targets) > 0 || !o.hasSources() {
		stages = slices.Insert(stages, 0, c.discover(ctx, e))
	}
	if err := c.run(ctx, e, stages); err != nil {
		return nil, err
	}
	if o.Probe > 0 {
		c.probe(ctx, e)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	noServerEvidence := len(e.Servers) == 0 && e.Store == nil && e.Logs == nil
	if !o.hasSources() && noServerEvidence && len(c.processes) > 0 {
		for i := range e.Gaps { // the machine's facts alone do not clear a server
			e.Gaps[i].Required = true
		}
	}
	c.correlate(e)
	return e, c.checkNotEmpty(e)
}

// run runs the stages in order, so that none measures the load of another. Once a worker stops
// responding the remaining stages start at once, so that the timeouts of a hung volume overlap.
func (c *collector) run(ctx context.Context, e *Evidence, stages []stage) error {
	parts, errs := make([]Evidence, len(stages)), make([]error, len(stages))
	done := make([]chan struct{}, len(stages))
	for i, collect := range stages {
		done[i] = make(chan struct{})
		go func() {
			defer close(done[i])
			errs[i] = collect(ctx, &parts[i])
		}()
		select {
		case <-done[i]:
			if errs[i] != nil {
				return errs[i]
			}
		case <-c.WorkerIdle:
		}
	}
	for i := range stages {
		if <-done[i]; errs[i] != nil {
			return errs[i]
		}
		e.merge(&parts[i])
	}
	return nil
}

// correlate fills in the fields of e that depend on several sources, such as the name of the local node.
func (c *collector) correlate(e *Evidence) {
	e.Local = diagnosis.Node{Name: "this machine", StoreDir: strings.TrimPrefix(c.storeDir, c.storeRoot)}
	if e.Store != nil {
		e.Local.StoreDir = diagnosis.StoreDirOf(e.Store.Store.Dir)
	}
	if name, err := os.Hostname(); err == nil {
		e.Local.Name = name
	}
	for _, s := range e.Servers {
		if s.Process == nil {
			continue
		}
		s.Process.Store = c.storeUsage[s.Process.PID]
		if s.Process.PID == c.storePID {
			e.Local.Name = s.Name()
		}
	}
	if len(e.Servers) == 0 || e.Servers[0].After.Varz == nil {
		return
	}
	varz := e.Servers[0].After.Varz
	if c.onlyArchived() {
		e.At = varz.Now
	}
	if len(e.Servers) == 1 && len(e.Heaps) == 1 && c.Resident == 0 {
		e.Heaps[0].Name, e.Heaps[0].Resident = e.Servers[0].Name(), varz.Memory
	}
}

// checkNotEmpty returns an error if e holds nothing to diagnose.
func (c *collector) checkNotEmpty(e *Evidence) error {
	hung := slices.ContainsFunc(e.Gaps, func(g Gap) bool { return g.Hung })
	fromServers := len(e.Servers)+len(e.Heaps)+len(e.Configs) > 0 || e.Logs != nil
	fromVolume := e.Store != nil || e.Machine != nil || e.Probe != nil
	if hung || fromServers || fromVolume {
		return nil
	}
	if len(e.Gaps) == 0 {
		return cmderr.Usagef("no nats-server is running on this machine: specify a log, a store or a monitoring address such as nats-0:8222")
	}
	var reasons []string
	for _, g := range e.Gaps {
		reasons = append(reasons, g.String())
	}
	return errors.New("nothing could be examined: " + strings.Join(reasons, "; "))
}

// gap describes the failure to examine target. required reports whether the user asked for it.
func (c *collector) gap(source diagnosis.Source, target string, err error, required bool) Gap {
	asServerSeesIt := strings.NewReplacer(c.storeRoot+"/", "/").Replace
	reason := strings.TrimPrefix(cmderr.Message(err), target+": ")
	return Gap{Source: source, Target: asServerSeesIt(target), Reason: asServerSeesIt(reason), Required: required, Hung: errors.Is(err, worker.ErrTimeout)}
}

// findServers sets the targets to the servers that the options name.
func (c *collector) findServers(ctx context.Context, e *Evidence) error {
	c.targets = slices.Clone(c.archived)
	for _, address := range c.Monitors {
		s, err := monitor.NewServer(address)
		if err != nil {
			return cmderr.Usagef("monitoring address: %w", err)
		}
		c.targets = append(c.targets, s)
	}
	if c.Server == "" && c.Context == "" {
		return nil
	}
	login := cmp.Or(c.Creds, c.Context) // Connect reads it without a timeout
	if _, err := classify(ctx, login); errors.Is(err, worker.ErrTimeout) {
		e.Gaps = append(e.Gaps, c.gap(diagnosis.Monitoring, login, err, true))
		return nil
	}
	system, err := monitor.Connect(monitor.Login{Context: c.Context, URL: c.Server, Creds: c.Creds})
	if err == nil {
		context.AfterFunc(ctx, system.Close)
		ctx, cancel := context.WithTimeout(ctx, listServersTimeout)
		defer cancel()
		var found []*monitor.Server
		found, err = system.Servers(ctx)
		c.targets = append(c.targets, found...)
	}
	if err != nil {
		e.Gaps = append(e.Gaps, c.gap(diagnosis.Monitoring, "the system account", err, true))
	}
	return nil
}

// onlyArchived reports whether all targets come from archives of nats audit gather.
func (c *collector) onlyArchived() bool {
	return len(c.archived) > 0 && len(c.archived) == len(c.targets)
}

func (c *collector) queryServers(ctx context.Context, e *Evidence) error {
	if len(c.targets) == 0 {
		return nil
	}
	interval := c.Interval
	if c.onlyArchived() {
		interval = 0 // an archive does not change
	}
	samples, failures := servers.Collect(ctx, c.targets, c.processes, interval)
	e.Servers = samples
	for _, f := range failures {
		e.Gaps = append(e.Gaps, Gap{Source: diagnosis.Monitoring, Target: f.Target, Reason: f.Reason, Required: f.Required})
	}
	return nil
}

func (c *collector) readHeaps(ctx context.Context, e *Evidence) error {
	for _, name := range c.heaps {
		p, err := readHeap(ctx, name)
		if errors.Is(err, heap.ErrNotHeap) {
			return cmderr.AsUsage(err)
		}
		if err != nil {
			e.Gaps = append(e.Gaps, c.gap(diagnosis.Heap, "the heap profile", err, true))
			continue
		}
		p.Resident = c.Resident
		e.Heaps = append(e.Heaps, p)
	}
	return nil
}

// readHeap reads a heap profile from a file or a profiling port.
func readHeap(ctx context.Context, name string) (*memory.Profile, error) {
	if u, isURL := httpURL(name); isURL {
		return memory.Fetch(ctx, u)
	}
	in, err := input.Open(ctx, name, "heap profile")
	if err != nil {
		return nil, err
	}
	defer in.Close()
	p, err := memory.Read(name, in)
	if err == nil {
		p.Name = profileSuffix.ReplaceAllString(filepath.Base(name), "")
	}
	return p, err
}

// profileSuffix matches the usual extensions of a heap profile.
var profileSuffix = regexp.MustCompile(`\b(\.(pb|gz|pprof|prof|out))+$`)
