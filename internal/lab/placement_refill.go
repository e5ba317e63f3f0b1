//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"storebench/internal/probes"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/capacity"
	"storebench/internal/sys/randdata"
)

// refillCase replaces a server under load by one with an empty store, on a volume with the given faults.
type refillCase struct {
	name   string
	faults []string
}

var refillCases = []refillCase{
	{"refill at 10 MB/s", []string{"bandwidth 10MB/s"}},
	{"refill unthrottled", nil},
}

// refillProfile has the smallest messages, so it shows best whether their number limits a refill.
const refillProfile = "mixed.yaml"

// compareRefill prints the predicted time of a refill, and then times a real one.
func (e *placementExperiment) compareRefill(ctx context.Context, t trial, refill refillCase) (_ observation, err error) {
	profile, err := placementProfile(refillProfile)
	if err != nil {
		return observation{}, err
	}
	throughput, err := measureWriteThroughput(ctx, refill.faults)
	if err != nil {
		return observation{}, err
	}
	predicted := capacity.RestartOn(profile.Workload.At(workload.Scenario{State: workload.AllUp}), 1e6, throughput).Replacement.Seconds
	fmt.Fprintf(e.log, "%s: predicted %.1f s, on a volume that writes %.1f MB/s\n", refill.name, predicted, throughput/1e6)

	c, err := e.startLoadedCluster(ctx, t, profile.Workload, inOneBatch)
	if err != nil {
		return observation{}, err
	}
	defer closeInto(&err, c)
	measured, err := c.refill(ctx, refill.faults)
	if err != nil {
		return observation{}, err
	}
	details := fmt.Sprintf("%.0f MB in %d messages; current after %.1f s; volume of %.1f MB/s; %.1f%% of the publishes",
		float64(measured.bytes)/1e6, measured.messages, measured.current.Seconds(), throughput/1e6, 100*measured.reached)
	fmt.Fprintf(e.log, "%s: %s\n", refill.name, details)
	const noMargin = 1 // reports give this time as a lower bound
	return e.conclude(refill.name, []comparison{{
		state: "one replaced", quantity: "time (s)", predicted: predicted, measured: measured.written.Seconds(),
		margin: noMargin, details: details,
	}}, correctIf(measured.written.Seconds() >= predicted))
}

// measureWriteThroughput returns the bytes per second at which a new volume with the given faults writes a large file.
func measureWriteThroughput(ctx context.Context, faults []string) (_ float64, err error) {
	disk := placementDisk
	disk.faults = faults
	v, err := disk.mount(ctx)
	if err != nil {
		return 0, err
	}
	defer closeInto(&err, v)
	data := randdata.New(128 << 20)
	start := time.Now()
	err = errors.Join(os.WriteFile(filepath.Join(v.dir, "data"), data, 0o600), probes.Syncfs(v.dir))
	return float64(len(data)) / time.Since(start).Seconds(), err
}

// refillMeasurement describes the refill of a server. The times count from its start.
type refillMeasurement struct {
	bytes, messages uint64 // of its replicated streams
	// current is when all its replicas were current, and written when they were also on its volume. Only written
	// applies to a store that is larger than the page cache.
	current, written time.Duration
	reached          float64 // the acknowledged fraction of the publishes
}

// refill kills the last server, and starts it again with an empty store on a volume with the given faults.
func (c *loadedCluster) refill(ctx context.Context, faults []string) (m refillMeasurement, _ error) {
	replaced := c.Node(c.last)
	if err := c.killServer(ctx); err != nil {
		return m, err
	}
	if err := errors.Join(replaced.Wipe(), c.makeCold(ctx), c.setFaults([]int{c.last}, faults...)); err != nil {
		return m, err
	}
	c.live = c.Nodes()
	c.load.resetStats()
	start := time.Now()
	if err := replaced.Restart(); err != nil {
		return m, err
	}
	if err := c.awaitReplicas(ctx); err != nil {
		return m, err
	}
	m.current = time.Since(start)
	if err := probes.Syncfs(c.store(c.last)); err != nil {
		return m, err
	}
	m.written = time.Since(start)
	m.reached = c.workload.reached(c.load.snapshot(), m.written)

	streams, err := replaced.Streams(ctx)
	for _, s := range streams {
		if s.Config.Replicas > 1 {
			m.bytes += s.State.Bytes
			m.messages += s.State.Messages
		}
	}
	return m, err
}
