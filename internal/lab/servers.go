//go:build linux

package main

// This file has the servers of the experiments that a rehearsal cannot serve. They count a server's I/O, time its start, let
// nats-server place the streams, or inject faults for doctor. What a verdict promises is tested in truth.go.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/faultfs"
	"storebench/internal/nats/testcluster"
	"storebench/internal/testutil/volumetest"
)

// allServers are the indexes of the servers in a cluster of three.
var allServers = []int{0, 1, 2}

// clusterSpec describes stock nats-servers, each on its own simulated volume. There are three, unless the workload
// is that of a cluster.
type clusterSpec struct {
	workload      clusterLoad
	volumeSize    int64      // of server 0; 0 is volumeSize
	disk          volumeSpec // only its file system, size and queue apply
	mountOptions  []string
	ioSemaphore   int  // max_concurrent_io; 0 is the server's default
	profiled      bool // the servers have a profiling port
	proxied       bool // routes pass through a proxy that can partition them
	peersInMemory bool // only server 0 has a simulated volume, which saves CPU time
	// settings are those with which the first servers start. Without any, server 0 gets the workload's memory limit.
	settings []serverSettings
}

// cluster is a running clusterSpec.
type cluster struct {
	*testcluster.Cluster
	workload clusterLoad
	volumes  []*faultfs.Block // nil for a peer without a volume of its own
	mounts   []string
	dir      string      // has the configuration and the log of each server
	logs     []string    // files
	proxy    *routeProxy // nil unless proxied
	cgroups  []io.Closer // that heal removes
	// memoryLimits has the cgroup of each server that has a memory limit.
	memoryLimits map[int]*faultfs.Cgroup
	closers      []io.Closer
	// stopWriteback is set by makeCold.
	stopWriteback func() error
}

// setupTimeout bounds operations on a cluster that has no fault.
const setupTimeout = 3 * time.Minute

// startCluster starts the servers on healthy volumes and creates the workload's streams.
func (r *runner) startCluster(ctx context.Context, t trial, spec clusterSpec) (*cluster, error) {
	natsServer, err := r.natsReleasePath(ctx, spec.workload.Server.Version)
	if err != nil {
		return nil, err
	}
	servers := max(testcluster.Size, spec.workload.Servers)
	c := &cluster{
		workload: spec.workload, dir: t.dir, memoryLimits: map[int]*faultfs.Cgroup{},
		volumes: make([]*faultfs.Block, servers), mounts: make([]string, servers), logs: make([]string, servers),
	}
	if err := c.start(ctx, natsServer, spec); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// start mounts the volumes, starts the servers and creates the streams. Close cleans up after an
// error.
func (c *cluster) start(ctx context.Context, natsServer string, spec clusterSpec) (err error) {
	server := spec.workload.Server
	opts := testcluster.Options{
		Program: filepath.Join(c.dir, "launch"), MaxConcurrentIO: spec.ioSemaphore, Environment: []string{"TZ=UTC"},
		SyncAlways: server.SyncAlways(), SyncInterval: server.SyncInterval.Period(), Cipher: server.Cipher,
		Profiled: spec.profiled,
	}
	settings := spec.settings
	if settings == nil && server.Memory > 0 {
		settings = []serverSettings{limitedTo(server.Memory)}
	}
	for i, s := range settings {
		if err := c.configure(i, s); err != nil {
			return err
		}
	}
	if err := os.WriteFile(opts.Program, fmt.Appendf(nil, launchScript, c.dir, natsServer), 0o700); err != nil {
		return err
	}
	if spec.proxied {
		c.proxy = newRouteProxy()
		c.closers = append(c.closers, c.proxy)
		opts.Route = c.proxy.route
	}
	for i := range c.mounts {
		if err := c.mount(ctx, i, spec); err != nil {
			return err
		}
		opts.Stores = append(opts.Stores, c.store(i))
		if err := os.Mkdir(c.store(i), 0o700); err != nil {
			return err
		}
		c.logs[i] = filepath.Join(c.dir, serverName(i)+".log")
		log, err := os.Create(c.logs[i])
		if err != nil {
			return err
		}
		opts.Logs = append(opts.Logs, log)
		c.closers = append(c.closers, log)
	}
	c.Cluster, err = testcluster.Start(ctx, opts)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()
	if _, err := c.WaitFormed(ctx); err != nil {
		return err
	}
	if err := c.createStreams(ctx); err != nil {
		return err
	}
	return c.prefill(ctx)
}

// mount creates the volume of server i.
func (c *cluster) mount(ctx context.Context, i int, spec clusterSpec) error {
	if i > 0 && spec.peersInMemory {
		v, err := volumetest.NewTmpfs(ctx, "", volumeSize)
		if err != nil {
			return err
		}
		c.mounts[i] = v.Path()
		c.closers = append(c.closers, v)
		return nil
	}
	config := faultfs.BlockConfig{Size: cmp.Or(spec.disk.size, volumeSize), FS: spec.disk.fs, MountOptions: spec.mountOptions}
	if i == 0 && spec.volumeSize > 0 {
		config.Size = spec.volumeSize
	}
	v, err := faultfs.NewBlock(ctx, config)
	if err != nil {
		return err
	}
	c.volumes[i] = v
	c.mounts[i] = v.Path()
	queue, err := spec.disk.setQueue(v)
	c.closers = append(c.closers, v, queue)
	return err
}

// serverName is a server's name in tables and recordings.
func serverName(i int) string { return fmt.Sprintf("nats-%d", i) }

// store returns the store directory of server i.
func (c *cluster) store(i int) string { return filepath.Join(c.mounts[i], serverName(i)) }

// blockSizes returns the sizes of the block files of a server's streams.
func (c *cluster) blockSizes(server int) (sizes []int64) {
	pattern := filepath.Join(c.store(server), "jetstream", "*", "streams", "*", "msgs", "*.blk")
	paths, _ := filepath.Glob(pattern) // the pattern is valid
	for _, path := range paths {
		info, err := os.Stat(path)
		if err == nil { // the server may have removed the block
			sizes = append(sizes, info.Size())
		}
	}
	return sizes
}

// servers returns the indexes of all servers.
func (c *cluster) servers() (indexes []int) {
	for i := range c.mounts {
		indexes = append(indexes, i)
	}
	return indexes
}

// setFaults replaces the faults of the given servers' volumes.
func (c *cluster) setFaults(servers []int, texts ...string) error {
	faults, err := faultfs.ParseFaults(texts...)
	if err != nil {
		return err
	}
	for _, i := range servers {
		if v := c.volumes[i]; v != nil {
			err = errors.Join(err, v.SetFaults(faults...))
		}
	}
	return err
}

// restartCold starts a stopped server with none of its files in the page cache, on a volume with the given
// faults. It returns the time until it is healthy, or 0 after the timeout.
func (c *cluster) restartCold(ctx context.Context, server int, faults []string, timeout time.Duration) (time.Duration, error) {
	only := []int{server}
	if err := errors.Join(c.setFaults(only), evictTree(c.store(server)), c.setFaults(only, faults...)); err != nil {
		return 0, err
	}
	start := time.Now()
	if err := c.Node(server).Restart(); err != nil {
		return 0, err
	}
	for time.Since(start) < timeout {
		if c.Node(server).Healthy(ctx) {
			return time.Since(start), nil
		}
		if err := errors.Join(c.Node(server).Err(), sleep(ctx, 50*time.Millisecond)); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

// addToCgroup moves servers into a cgroup until heal.
func (c *cluster) addToCgroup(servers []int, group *faultfs.Cgroup) (err error) {
	c.cgroups = append(c.cgroups, group)
	for _, i := range servers {
		err = errors.Join(err, group.Add(c.Node(i).PID()))
	}
	return err
}

// heal ends all volume faults, cgroup limits and partitions.
func (c *cluster) heal() error {
	if c.proxy != nil {
		c.proxy.partition()
	}
	err := errors.Join(c.setFaults(c.servers()), closeAll(c.cgroups))
	c.cgroups = nil
	return err
}

// Close kills the servers and unmounts their volumes.
func (c *cluster) Close() error {
	err := c.heal() // a server that is blocked on its volume cannot be killed
	if c.stopWriteback != nil {
		err = errors.Join(err, c.stopWriteback())
	}
	if c.Cluster != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err = errors.Join(err, c.Cluster.Close(ctx))
	}
	return errors.Join(err, closeAll(c.closers))
}
