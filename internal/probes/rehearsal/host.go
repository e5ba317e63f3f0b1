package rehearsal

// This file has what every host does for its own server: run it, keep its old blocks cold, and watch it.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/procfs"

	"storebench/internal/nats/natsfs"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes"
	"storebench/internal/probes/blocking"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/measure"
	"storebench/internal/sys/linux"
	"storebench/internal/sys/volume"
	"storebench/internal/sys/writeback"
)

// exitTimeout is how long a killed server may take to exit. It waits for its writes in flight.
const exitTimeout = 30 * time.Second

// host is the server of this host.
type host struct {
	env      *probes.Env
	settings workload.Server
	streams  []*stream
	key      natsfs.Key
	cluster  *testcluster.Cluster
	node     *testcluster.Node
	// device is the network interface of its routes, or "".
	device string

	// cgroup is nil unless it enforces a memory limit.
	cgroup         *linux.Cgroup
	oomKillsBefore int64
	// exceededLimit is set once watch has killed the server for its memory, as a cgroup would have.
	exceededLimit atomic.Bool
	// receives is set while the server copies its streams from the others.
	receives atomic.Bool

	mu         sync.Mutex
	seconds    []measure.HostSecond
	coolingErr error
}

// startHost starts the server with an empty store. It takes over the route that m has reserved.
func startHost(ctx context.Context, env *probes.Env, p *Probe, pl *plan, m *mesh) (*host, error) {
	settings := p.Workload.Server
	h := &host{
		env: env, settings: settings, streams: pl.on(env.Index), key: natsfs.NewKey(),
		device: interfaceOf(m.routes[env.Index].Addr()),
	}
	goMemLimit := "off" // rather than that of this process
	if settings.GoMemLimit > 0 {
		goMemLimit = fmt.Sprint(int64(settings.GoMemLimit))
	}
	opts := testcluster.Options{
		Program: env.Raft.Program, Stores: []string{env.Dir}, Inherit: env.Locks, Key: h.key, MaxCatchup: p.MaxCatchup,
		SyncInterval: settings.SyncInterval.Period(), Environment: []string{"GOMEMLIMIT=" + goMemLimit},
	}
	opts.SetStorage(settings, env.Raft.Version)
	err := m.listener.Close()
	if err == nil && pl.servers > 1 {
		opts.Member, err = h.member(m)
	}
	if err != nil {
		return nil, err
	}
	if settings.HasMemoryLimit() {
		// Without a cgroup, watch compares the peak with the limit.
		if cgroup, err := linux.Host.NewMemoryGroup(env.Scratch, int64(settings.Memory)); err == nil {
			h.cgroup = &cgroup
		}
	}
	h.oomKillsBefore = h.oomKills()
	h.cluster, err = testcluster.Start(ctx, opts)
	if err != nil {
		return nil, err
	}
	h.node = h.cluster.Node(0)
	return h, nil
}

// member returns the place of the server in its cluster. Its files stay open until this process exits.
func (h *host) member(m *mesh) (*testcluster.Member, error) {
	member := &testcluster.Member{Cluster: m.cluster, Index: h.env.Index, Routes: m.routes}
	for _, s := range h.streams {
		if !slices.Contains(member.Tags, s.tag()) {
			member.Tags = append(member.Tags, s.tag())
		}
	}
	var errs [3]error
	member.Certificate, errs[0] = memoryFile(m.own.certificate)
	member.Key, errs[1] = memoryFile(m.own.key)
	member.Trusted, errs[2] = memoryFile(m.trusted)
	return member, errors.Join(errs[:]...)
}

// close kills the server.
func (h *host) close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), exitTimeout)
	defer cancel()
	if err := h.cluster.Close(ctx); err != nil {
		return fmt.Errorf("%w: %w", probes.ErrAborted, err)
	}
	return nil
}

// kill ends the server without warning.
func (h *host) kill(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, exitTimeout)
	defer cancel()
	return h.node.Kill(ctx)
}

// restart starts the server again, within its memory limit.
func (h *host) restart() error {
	if err := h.node.Restart(); err != nil || h.cgroup == nil {
		return err
	}
	return h.cgroup.Add(h.node.PID())
}

func (h *host) dirOf(s *stream) string { return testcluster.StreamDir(h.env.Dir, s.Name) }

func (h *host) oomKills() int64 {
	if h.cgroup == nil {
		return linux.Host.OOMKills()
	}
	kills, _ := h.cgroup.OOMKills()
	return kills
}

// check reports whether the server was killed for its memory. It returns an error if anything else has ended the
// server, or the eviction of its blocks.
func (h *host) check() (outOfMemory bool, _ error) {
	err := h.node.Err()
	exit, exited := errors.AsType[*testcluster.ExitError](err)
	killedByKernel := exited && strings.Contains(exit.State, "signal: killed") && h.oomKills() > h.oomKillsBefore
	if killedByKernel || h.exceededLimit.Load() {
		return true, nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return false, cmp.Or(err, h.coolingErr)
}

// isCold reports whether production has the old blocks of s only on the volume. Puts keep those of a KV bucket in use.
func (s *stream) isCold() bool { return s.Group.History() == 0 && !s.Group.StaysInPageCache() }

// evictOldBlocks removes the blocks that are not in use from the page cache. A running server uses the oldest and the newest.
func (h *host) evictOldBlocks() error {
	if err := probes.Syncfs(h.env.Dir); err != nil {
		return err
	}
	for _, s := range h.streams {
		if blocks := writeback.Blocks(h.dirOf(s)); s.isCold() && len(blocks) > 2 {
			_, err := volume.EvictFiles(blocks[1 : len(blocks)-1]...)
			if err != nil && !errors.Is(err, os.ErrNotExist) { // max_age may have removed a block
				return err
			}
		}
	}
	return nil
}

// hasCopied reports whether the server is being replaced, and has received a whole block.
func (h *host) hasCopied() bool {
	hasFullBlock := func(s *stream) bool { return len(writeback.Blocks(h.dirOf(s))) > 1 }
	return h.receives.Load() && slices.ContainsFunc(h.streams, hasFullBlock)
}

// keepCold makes the small store behave like a large one, until ctx is done.
func (h *host) keepCold(ctx context.Context) {
	var stores []*writeback.Store
	for _, s := range h.streams {
		stores = append(stores, &writeback.Store{Dir: h.dirOf(s), Evict: s.isCold()})
	}
	fail := func(err error) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.coolingErr = cmp.Or(h.coolingErr, err)
	}
	withLogs := slices.Concat(stores, writeback.StoresIn(testcluster.RaftGroupsDir(h.env.Dir)))
	writeback.SpreadAges(withLogs)
	go func() { fail(writeback.Run(ctx, withLogs)) }()
	for blocking.Sleep(ctx, pollInterval) == nil {
		for _, store := range stores {
			switch {
			case h.receives.Load():
				// A large copy exceeds the kernel's limit on dirty data, and is then written while it arrives.
				fail(writeback.FlushFull(store.Dir))
			case store.Evict:
				// The copy reads the block that a full stream needs next. In a large store, that is evicted again long before.
				fail(writeback.EvictNext(store.Dir))
			}
		}
	}
}

// watch adds a measure.HostSecond for each second, until ctx is done. If no cgroup holds the server to its memory limit, watch
// kills it there. It could otherwise take all memory of its host or pod, which would end the rehearsal without a result.
func (h *host) watch(ctx context.Context) {
	const memorySamples = 10 // per second
	sampler := h.env.StartSampler()
	sent, received := h.traffic()
	var peak int64
	start := time.Now()
	for n := 1; blocking.Sleep(ctx, time.Until(start.Add(time.Duration(n)*time.Second/memorySamples))) == nil; n++ {
		memory := h.node.Memory()
		peak = max(peak, memory.Resident-memory.Files)
		exceeds := h.cgroup == nil && h.settings.HasMemoryLimit() && peak > int64(h.settings.Memory)
		if n%memorySamples > 0 && !exceeds {
			continue
		}
		stats, took := sampler.Lap()
		elapsed := max(took, time.Second/memorySamples).Seconds()
		nowSent, nowReceived := h.traffic()
		second := measure.HostSecond{Memory: peak, Sent: (nowSent - sent) / elapsed, Received: (nowReceived - received) / elapsed}
		sent, received = nowSent, nowReceived
		peak = 0
		if d := stats.Device; d != nil {
			second.Read = float64(d.ReadBytes) / elapsed
			second.Written = float64(d.WrittenBytes) / elapsed
			second.DiskBusy = d.Busy
			second.DiskLatency = max(d.ReadSeconds, d.WriteSeconds, d.FlushSeconds)
		}
		if cpu := stats.CPU; cpu != nil {
			second.CPUBusy = cpu.Busy
			second.Throttled = cpu.Throttled
		}
		h.mu.Lock()
		h.seconds = append(h.seconds, second.Rounded())
		h.mu.Unlock()
		if exceeds {
			h.exceededLimit.Store(true)
			_ = h.kill(ctx) // close reports a server that does not exit
			return
		}
	}
}

// traffic returns the cumulative bytes of the interface of the routes, or zeros.
func (h *host) traffic() (sent, received float64) {
	self, err := procfs.Self()
	if err != nil {
		return 0, 0
	}
	interfaces, _ := self.NetDev()
	return float64(interfaces[h.device].TxBytes), float64(interfaces[h.device].RxBytes)
}

// observed returns what watch has seen so far.
func (h *host) observed() measure.RehearsedHost {
	h.mu.Lock()
	defer h.mu.Unlock()
	return measure.RehearsedHost{LimitEnforced: h.cgroup != nil, Seconds: slices.Clone(h.seconds)}
}
