//go:build linux

package main

// This file has the runs of real servers from which the model of a replacement comes.

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/text/units"
)

// recoverySetup is a workload with streams of a known size, on three disks or on one pool.
type recoverySetup struct {
	shape  shape
	volume volumeSpec // only its file system and its queue apply
	pooled bool
	// onRealDisk is for a store that does not fit in memory. The servers' settings limit the throughput of that disk.
	onRealDisk bool
}

func (s recoverySetup) String() string {
	text := s.shape.String()
	if s.volume.shortQueue {
		text += ", short queue"
	}
	if s.pooled {
		text += ", one pool"
	}
	if s.onRealDisk {
		text += ", real disk"
	}
	return text
}

// disk returns the simulated disk of each server, or that of the pool.
func (s recoverySetup) disk() volumeSpec {
	size := 2*int64(s.shape.stored) + volumeSize
	if s.pooled {
		size *= testcluster.Size
	}
	return volumeSpec{fs: cmp.Or(s.volume.fs, "ext4"), size: size, shortQueue: s.volume.shortQueue, noWBT: s.volume.noWBT}
}

// prediction is what the model says of a replacement.
type prediction struct {
	workload.Replacement
	memory workload.MemoryLimits
}

// predict returns the prediction for volumes with a throughput in MB/s.
func (s recoverySetup) predict(megabytes int) prediction {
	w := s.shape.workload()
	throughput := float64(megabytes) * 1e6
	load := w.Demand().Throughput()
	if s.pooled {
		load *= testcluster.Size
	}
	volumes := workload.CatchupVolumes{Reads: throughput, Writes: throughput, Utilization: load / throughput, Shared: s.pooled}
	return prediction{w.Replacement(volumes), w.MemoryNeed(throughput, throughput).Catchup}
}

func (p prediction) String() string {
	return fmt.Sprintf("wait %.2f s, %.1f s, memory %.0f MiB with GOMEMLIMIT and %.0f MiB without",
		p.Wait, p.Seconds, p.memory.WithGoMemLimit/(1<<20), p.memory.WithoutGoMemLimit/(1<<20))
}

// recoveryStep is a maintenance on volumes like gp3 with a throughput in MB/s, or on unthrottled ones if that is 0.
type recoveryStep struct {
	megabytes int
	maintenance
}

// The places of the leaders during a maintenance.
const (
	oneLeader  = true
	twoLeaders = false
)

// replaced returns the replacement of a server by one with a memory limit and a GOMEMLIMIT in MiB. Either may be 0.
func replaced(megabytes int, toOneLeader bool, memory, goMemLimit units.Size) recoveryStep {
	settings := serverSettings{memory: memory << 20, goMemLimit: goMemLimit << 20}
	return recoveryStep{megabytes, maintenance{server: maintainedServer, oneLeader: toOneLeader, settings: settings}}
}

// restarted returns the restart of a server that keeps its store, on volumes like gp3.
func restarted(server int, absence time.Duration) recoveryStep {
	return recoveryStep{125, maintenance{server: server, absence: absence}}
}

func (s recoveryStep) String() string {
	parts := []string{"replaced"}
	if s.absence > 0 {
		parts = []string{fmt.Sprintf("server %d away for %v", s.server, s.absence)}
	}
	if s.megabytes > 0 {
		parts = append(parts, fmt.Sprintf("%d MB/s", s.megabytes))
	}
	if s.oneLeader {
		parts = append(parts, "one leader")
	}
	if s.settings != (serverSettings{}) {
		parts = append(parts, s.settings.String())
	}
	return strings.Join(parts, ", ")
}

// run performs the step on a cluster.
func (s recoveryStep) run(ctx context.Context, c *maintainedCluster) (catchupResult, error) {
	if s.megabytes > 0 && s.faults == nil {
		s.faults = gp3With(s.megabytes)
	}
	return c.maintain(ctx, s.maintenance)
}

// lightStreams returns streams with one consumer each that hold some MB in all, under a light load of large messages.
func lightStreams(streams int, megabytes units.Size) shape {
	return shape{streams: streams, consumers: streams, rate: 16, size: 128 << 10, stored: megabytes * 1e6}
}

// changed returns s after a change.
func (s shape) changed(change func(*shape)) shape {
	change(&s)
	return s
}

// recoveryCases each perform their steps on one cluster, because filling its streams takes longer than a step.
var recoveryCases = []struct {
	recoverySetup
	steps []recoveryStep
}{
	{recoverySetup{shape: lightStreams(32, 1500)}, []recoveryStep{
		replaced(125, oneLeader, 0, 900), replaced(125, twoLeaders, 1536, 1150), replaced(125, oneLeader, 1200, 600),
		replaced(60, oneLeader, 0, 100), restarted(maintainedServer, 10*time.Second),
	}},
	{recoverySetup{shape: lightStreams(4, 1000)}, []recoveryStep{
		replaced(125, oneLeader, 0, 0), replaced(0, twoLeaders, 0, 64), replaced(125, twoLeaders, 0, 200),
		replaced(40, oneLeader, 0, 200), replaced(125, twoLeaders, 300, 220),
	}},
	{recoverySetup{shape: lightStreams(32, 2800).changed(func(s *shape) { s.rate = 64 })}, []recoveryStep{
		replaced(125, oneLeader, 2600, 2000), replaced(125, twoLeaders, 1800, 1350), replaced(250, oneLeader, 0, 1000),
	}},
	{recoverySetup{shape: shape{streams: 12, consumers: 12, rate: 600, size: 1 << 10, stored: 450e6}}, []recoveryStep{
		replaced(125, oneLeader, 0, 0), replaced(40, oneLeader, 0, 200), replaced(0, twoLeaders, 0, 200),
	}},
	{recoverySetup{shape: lightStreams(32, 1100).changed(func(s *shape) {
		s.settings = serverSettings{memory: 1536 << 20, goMemLimit: 1150 << 20, maxCatchup: 8 << 20}
	})}, []recoveryStep{
		replaced(125, oneLeader, 0, 400), replaced(125, twoLeaders, 0, 400), replaced(125, oneLeader, 768, 576),
	}},
	{recoverySetup{shape: lightStreams(32, 1100).changed(func(s *shape) { s.version = "2.10.29" })}, []recoveryStep{
		replaced(125, oneLeader, 0, 0), replaced(125, twoLeaders, 0, 400), replaced(250, oneLeader, 0, 400),
	}},
	{recoverySetup{shape: lightStreams(4, 1000).changed(func(s *shape) { s.version = "2.12.4" })}, []recoveryStep{
		replaced(125, oneLeader, 0, 200),
	}},
	{recoverySetup{shape: lightStreams(32, 1000).changed(func(s *shape) { s.encrypted = true }), pooled: true}, []recoveryStep{
		replaced(150, oneLeader, 0, 0), replaced(0, oneLeader, 0, 0),
	}},
	{recoverySetup{shape: lightStreams(16, 800).changed(func(s *shape) { s.rate = 128 })}, []recoveryStep{
		restarted(maintainedServer, 45*time.Second), restarted(1, time.Second), restarted(0, time.Second),
	}},
	{recoverySetup{shape: lightStreams(32, 8000).changed(func(s *shape) { s.settings = fixOfGP3 }), onRealDisk: true}, []recoveryStep{
		{301, maintenance{server: maintainedServer, oneLeader: true, settings: fixOfGP3}},
	}},
}

// fixOfGP3 is what check recommends if 32 streams with 8 GB have volumes like gp3, and 1 GiB of memory.
var fixOfGP3 = serverSettings{memory: 4916 << 20, goMemLimit: 3686 << 20, diskLimit: 301e6}

func newRecoveryCmd(r *runner) *cobra.Command {
	const short = "Replace and restart real servers under load, and compare that with the model (root; 2 to 4 min per case)"
	return r.command("recovery", short, func(context.Context) (cases []testCase, _ error) {
		for i, c := range recoveryCases {
			run := func(ctx context.Context, t trial) (observation, error) {
				return r.observeRecovery(ctx, t, c.recoverySetup, c.steps)
			}
			name := fmt.Sprintf("%d: %s", i+1, c.recoverySetup)
			cases = append(cases, testCase{name, "acks within the predicted wait or 2 s, and no kill above the predicted memory", run})
		}
		return cases, nil
	})
}

// observeRecovery performs steps on a new cluster, and prints the result of each.
func (r *runner) observeRecovery(ctx context.Context, t trial, setup recoverySetup, steps []recoveryStep) (_ observation, err error) {
	c, err := r.startMaintainedCluster(ctx, t, setup)
	if err != nil {
		return observation{}, err
	}
	defer closeInto(&err, c)
	var observed []string
	asPredicted := true
	for _, step := range steps {
		result, err := step.run(ctx, c)
		if err != nil {
			return observation{}, fmt.Errorf("%s: %w", step, err)
		}
		const unthrottled = 1000 // MB/s
		predicted := setup.predict(cmp.Or(step.megabytes, unthrottled))
		observed = append(observed, fmt.Sprintf("%s: %s; model: %s.", step, result, predicted))
		tooSlow := result.Load.MaxAck.Seconds() > max(predicted.Wait, results.PassPromise.Ack.Seconds())
		killedUnexpectedly := result.Killed && float64(step.settings.memory) >= predicted.memory.WithGoMemLimit
		asPredicted = asPredicted && !tooSlow && !killedUnexpectedly
	}
	return observation{strings.Join(observed, " "), correctIf(asPredicted)}, nil
}
