//go:build linux

package main

// This file has the ground truth on recovery: what real servers do while one of them catches up under load.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"storebench/internal/nats/jsload"
	"storebench/internal/nats/monitor"
	"storebench/internal/nats/testcluster"
	"storebench/internal/probes"
	"storebench/internal/results"
	"storebench/internal/sys/sampling"
	"storebench/internal/sys/writeback"
	"storebench/internal/text/units"
)

const (
	// maintainedServer is the server that is replaced. Clients use the other two.
	maintainedServer = 2
	// maxCatchupTime is how long a server gets to catch up.
	maxCatchupTime = 3 * time.Minute
)

// maintenance is one absence of a server.
type maintenance struct {
	server int
	faults []string // of every volume, from the server's stop on
	// absence is the time for which the server is down and keeps its store. If it is 0, the server is replaced.
	absence time.Duration
	// settings apply to the server that comes back.
	settings serverSettings
	// oneLeader moves the leaders of all streams to one server first, where a rolling restart can leave them.
	oneLeader bool
}

// catchupResult is how a cluster behaved from the start of a server until it had caught up.
type catchupResult struct {
	Load loadStats
	// Stop is the time of the clean shutdown before.
	Stop time.Duration
	// Time lasts until the server was healthy and current, and had written its store. It is 0 if that did not happen.
	Time time.Duration
	// Killed reports that a server ended, which only its memory limit causes.
	Killed bool
	// LeaderChanges counts the streams whose leader changed.
	LeaderChanges int
	// Memory is the peak anonymous memory of the server that caught up, and LeaderMemory that of any other.
	Memory, LeaderMemory units.Size
	CPUBusy              float64
}

// outcome returns the best promise that the cluster kept.
func (r catchupResult) outcome() outcome {
	switch {
	case r.Load.timedOut() || r.LeaderChanges > 0:
		return lostPublishes
	case r.Killed || r.Time == 0:
		return keptNone
	case r.Load.MaxAck >= results.PassPromise.Ack:
		return keptWarn
	}
	return keptPass
}

func (r catchupResult) String() string {
	mebibytes := func(size units.Size) int64 { return int64(size) >> 20 }
	text := fmt.Sprintf("max ack %.2f s, current after %.1f s, stopped in %.1f s, memory %d MiB, others %d MiB, CPUs %.0f%%",
		r.Load.MaxAck.Seconds(), r.Time.Seconds(), r.Stop.Seconds(), mebibytes(r.Memory), mebibytes(r.LeaderMemory), 100*r.CPUBusy)
	if r.Load.Failed > 0 {
		text += fmt.Sprintf(", %d of %d publishes failed", r.Load.Failed, r.Load.Failed+r.Load.Acked)
	}
	if r.LeaderChanges > 0 {
		text += fmt.Sprintf(", %d leaders changed", r.LeaderChanges)
	}
	if r.Killed {
		text += ", killed"
	}
	return fmt.Sprintf("%s (%s)", r.outcome(), text)
}

// maintainedCluster is a cluster under load whose servers are restarted or replaced.
type maintainedCluster struct {
	*cluster
	load *runningLoad
}

// startMaintainedCluster starts the servers of a case with whole streams, and the load on them.
func (r *runner) startMaintainedCluster(ctx context.Context, t trial, setup recoverySetup) (*maintainedCluster, error) {
	spec := clusterSpec{
		workload: clusterLoad{Workload: setup.shape.workload(), steady: true, wholeStreams: true},
		disk:     setup.disk(), pooled: setup.pooled, onRealDisk: setup.onRealDisk,
		settings: []serverSettings{}, // they apply after the prefill
	}
	c, err := r.startCluster(ctx, t, spec)
	if err != nil {
		return nil, err
	}
	m := &maintainedCluster{cluster: c}
	if err := m.prepare(ctx, setup.shape.settings); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return m, nil
}

// prepare restarts the servers, so that their memory does not show the prefill, and starts the load.
func (c *maintainedCluster) prepare(ctx context.Context, settings serverSettings) (err error) {
	for i, node := range c.Nodes() {
		if err := errors.Join(c.stop(ctx, i), evictTree(c.store(i)), c.configure(i, settings)); err != nil {
			return err
		}
		if err := node.Restart(); err != nil {
			return err
		}
	}
	if _, err := c.streamLeaders(ctx, setupTimeout); err != nil {
		return err
	}
	c.clientsRoam = true
	c.load, err = c.startLoad(ctx, []int{0, 1}, func() error { return c.makeCold(ctx) })
	if err != nil {
		return err
	}
	c.closers = append(c.closers, c.load)
	return sleep(ctx, warmupTime)
}

// stop shuts a server down cleanly. It then writes the snapshots from which a new server is caught up.
func (c *maintainedCluster) stop(ctx context.Context, server int) error {
	node := c.Node(server)
	if process, err := os.FindProcess(node.PID()); err == nil && node.Err() == nil {
		_ = process.Signal(os.Interrupt) // Kill ends a server that this does not reach
		for deadline := time.Now().Add(jsload.RequestTimeout); node.Err() == nil && time.Now().Before(deadline); {
			if err := sleep(ctx, 20*time.Millisecond); err != nil {
				return err
			}
		}
	}
	return node.Kill(ctx)
}

// writeBack keeps writing the streams of a server to its volume, until ctx ends. A production store is far larger than
// the kernel's limit on dirty data, so it is written while it is copied. Our small stores would wait until the end.
func (c *maintainedCluster) writeBack(ctx context.Context, server int) {
	pattern := filepath.Join(c.store(server), "jetstream", testcluster.Account, "streams", "*")
	for sleep(ctx, 100*time.Millisecond) == nil {
		dirs, _ := filepath.Glob(pattern) // the pattern is valid
		for _, dir := range dirs {
			blocks := writeback.Blocks(dir)
			for _, full := range blocks[:max(0, len(blocks)-1)] {
				_ = startWriteback(full) // the server may have removed it, and the final sync reports any other error
			}
		}
	}
}

func startWriteback(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE)
}

// maintain takes a server down, starts it again, and observes the cluster until the server has caught up.
func (c *maintainedCluster) maintain(ctx context.Context, m maintenance) (result catchupResult, _ error) {
	server := m.server
	if err := errors.Join(c.moveLeaders(ctx, server, m.oneLeader), c.setFaults(c.servers(), m.faults...)); err != nil {
		return result, err
	}
	stopping := time.Now()
	if err := c.stop(ctx, server); err != nil {
		return result, err
	}
	result.Stop = time.Since(stopping)
	if err := c.setFaults(c.servers()); err != nil { // the eviction below is not a server's I/O
		return result, err
	}
	if m.absence == 0 {
		if err := c.Node(server).Wipe(); err != nil {
			return result, err
		}
	}
	// A publish that was lost while the leaders moved must time out first.
	if err := errors.Join(sleep(ctx, max(m.absence, jsload.PublishTimeout)), evictTree(c.store(server)), c.makeCold(ctx)); err != nil {
		return result, err
	}
	before, err := c.streamLeaders(ctx, setupTimeout)
	if err != nil {
		return result, err
	}
	if err := errors.Join(c.configure(server, m.settings), c.setFaults(c.servers(), m.faults...)); err != nil {
		return result, err
	}
	if err := c.watchCatchup(ctx, server, &result); err != nil {
		return result, err
	}
	if err := c.setFaults(c.servers()); err != nil || result.Killed {
		return result, err
	}
	after, err := c.streamLeaders(ctx, setupTimeout)
	for i := range after {
		if after[i] != before[i] {
			result.LeaderChanges++
		}
	}
	return result, err
}

// moveLeaders spreads the leaders of the streams over the servers that stay, or puts them all on one.
func (c *maintainedCluster) moveLeaders(ctx context.Context, leaving int, toOne bool) error {
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	staying := slices.Delete(c.servers(), leaving, leaving+1)
	if toOne {
		staying = staying[:1]
	}
	js, err := c.client(ctx, staying[0])
	if err != nil {
		return err
	}
	for i, s := range c.workload.layout().Streams {
		if _, err := c.SetStreamLeader(ctx, js.Conn(), s.Name, staying[i%len(staying)]); err != nil {
			return err
		}
	}
	_, err = c.SetMetaLeader(ctx, staying[0])
	return err
}

// watchCatchup starts a server, and records what happens until it has caught up, is killed, or runs out of time.
func (c *maintainedCluster) watchCatchup(ctx context.Context, server int, result *catchupResult) error {
	node := c.Node(server)
	c.load.resetStats()
	sampler := sampling.StartSampler("")
	start := time.Now()
	if err := node.Restart(); err != nil {
		return err
	}
	watching, stopWatching := context.WithTimeout(ctx, maxCatchupTime)
	defer stopWatching()
	go c.writeBack(watching, server)
	caughtUp := make(chan error, 1)
	go func() {
		err := c.awaitCatchup(watching, server)
		if err == nil {
			result.Time = time.Since(start)
		}
		stopWatching()
		caughtUp <- err
	}()
	for !result.Killed && sleep(watching, 50*time.Millisecond) == nil {
		for _, n := range c.Nodes() {
			peak := &result.LeaderMemory
			if n == node {
				peak = &result.Memory
			}
			*peak = max(*peak, anonymousMemory(n))
			result.Killed = result.Killed || n.Err() != nil
		}
	}
	stopWatching()
	err := <-caughtUp
	if cpu := sampler.Stop().CPU; cpu != nil {
		result.CPUBusy = cpu.Busy
	}
	result.Load = c.load.snapshot()
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return context.Cause(ctx)
	}
	return err
}

// awaitCatchup waits until a server passes its startup probe, has the messages that another one had a moment before,
// and has written them to its volume.
func (c *maintainedCluster) awaitCatchup(ctx context.Context, server int) error {
	node := c.Node(server)
	other := c.Node((server + 1) % testcluster.Size)
	for {
		if err := sleep(ctx, 500*time.Millisecond); err != nil {
			return err
		}
		if !healthy(ctx, node.MonitorURL()) {
			continue
		}
		wanted, wantedErr := other.Streams(ctx)
		held, heldErr := node.Streams(ctx)
		isMissing := func(w monitor.Stream) bool {
			const inFlight = 0.99 // a follower learns of the newest commits a little later
			return !slices.ContainsFunc(held, func(h monitor.Stream) bool {
				return h.Name == w.Name && float64(h.State.Bytes) >= inFlight*float64(w.State.Bytes-min(w.State.Bytes, 1<<20))
			})
		}
		if cmp.Or(wantedErr, heldErr) == nil && !slices.ContainsFunc(wanted, isMissing) {
			return probes.Syncfs(c.store(server))
		}
	}
}

// anonymousMemory returns the memory of a server that the kernel cannot reclaim.
func anonymousMemory(n *testcluster.Node) units.Size {
	memory := n.Memory()
	return units.Size(memory.Resident - memory.Files)
}
