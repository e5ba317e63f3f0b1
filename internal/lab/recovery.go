//go:build linux

package main

// This file compares the model of a replacement with what real servers do in a rehearsal.

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// replacementCase is a workload with streams of a known size, on three disks or on one pool.
type replacementCase struct {
	// megabytes is the throughput in MB/s of disks like gp3. If it is 0, the faults of volume apply.
	megabytes int
	shape     shape
	volume    volumeSpec
	pooled    bool
}

func (c replacementCase) String() string {
	text := fmt.Sprintf("%d MB/s: %s", c.megabytes, c.shape)
	if c.volume.shortQueue {
		text += ", short queue"
	}
	if c.pooled {
		text += ", one pool"
	}
	return text
}

// deployment returns the servers of the case, on disks with room for their streams.
func (c replacementCase) deployment() deployment {
	disk := c.volume
	disk.fs = cmp.Or(disk.fs, "ext4")
	disk.size = 3*int64(c.shape.stored)/2 + volumeSize
	if c.pooled {
		disk.size *= testcluster.Size
	}
	if c.megabytes > 0 {
		disk.faults = gp3With(c.megabytes)
	}
	return deployment{c.shape.workload(), disk, c.pooled}
}

// prediction is what the model says of a replacement.
type prediction struct {
	workload.Replacement
	memory workload.MemoryRange
}

// predict returns the prediction for the nominal throughput of the disks.
func (c replacementCase) predict() prediction {
	w := c.shape.workload()
	throughput := float64(c.megabytes) * 1e6
	load := w.Demand().Throughput()
	if c.pooled {
		load *= testcluster.Size
	}
	volumes := workload.CatchupVolumes{Reads: throughput, Writes: throughput, Utilization: load / throughput, Shared: c.pooled}
	return prediction{w.Replacement(volumes), w.MemoryNeed(throughput, throughput).Catchup}
}

func (p prediction) String() string {
	return fmt.Sprintf("wait %.2f to %.2f s, %.1f s, memory %s with GOMEMLIMIT and %s without", p.LowWait, p.Wait, p.Seconds,
		evaluate.FormatMemoryRange(p.memory.Low.WithGoMemLimit, p.memory.WithGoMemLimit),
		evaluate.FormatMemoryRange(p.memory.Low.WithoutGoMemLimit, p.memory.WithoutGoMemLimit))
}

// compare grades the verdict that the models alone give by what real servers do.
func (c replacementCase) compare(ctx context.Context, r *runner, t trial, saveDir string) (observation, error) {
	file, real, err := c.deployment().rehearse(ctx, r, t)
	if err != nil {
		return observation{}, err
	}
	verdict, observed := compareModels(file.Check, real)
	return observation{observed, gradePromise(verdict.Status, real.after(verdict).Outcome)}, t.save(file, saveDir)
}

// compareModels returns the verdict of a check without its rehearsal, and describes both.
func compareModels(check *results.Check, real rehearsed) (verdict evaluate.Verdict, observed string) {
	modeled := evaluate.WithoutRehearsal(check)
	verdict = evaluate.OfCheck(modeled).Verdict
	observed = describeVerdict(verdict.Status, verdict.Findings)
	if recovery := capacity.RecoveryOf(modeled); recovery != nil && recovery.Replacement != nil {
		observed += fmt.Sprintf("; %s", prediction{*recovery.Replacement, recovery.Memory.Catchup})
	}
	return verdict, fmt.Sprintf("%s. Real: %s. With the rehearsal: %s.", observed, real, evaluate.OfCheck(check).Verdict.Status)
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

// limited returns s on servers with a memory limit in MiB.
func (s shape) limited(mebibytes units.Size) shape {
	s.settings = limitedTo(mebibytes << 20)
	return s
}

// withOneGiB returns s on servers with a memory limit of 1 GiB, and the GOMEMLIMIT of 90% that the Helm chart suggests.
func (s shape) withOneGiB() shape {
	s.settings = serverSettings{memory: 1 << 30, goMemLimit: 921 << 20}
	return s
}

var recoveryCases = []replacementCase{
	// A driver that shares no code with storebench saw a max ack of 3.5 s, 0.8 s and 2.7 s, a kill, and lost publishes.
	// The simulated disks are in memory, and for the first case 24 GB of that were too little.
	{megabytes: 125, shape: shape{streams: 40, consumers: 40, rate: 200, size: 8 << 10, stored: 2e9}},
	{megabytes: 125, shape: shape{streams: 10, consumers: 10, rate: 100, size: 8 << 10, stored: 2e9}.withOneGiB()},
	{megabytes: 125, shape: lightStreams(32, 1500)},
	{megabytes: 125, shape: lightStreams(32, 1500).withOneGiB()},
	{megabytes: 60, shape: lightStreams(24, 1125)},

	{megabytes: 125, shape: lightStreams(32, 1500).limited(1536)},
	{megabytes: 125, shape: lightStreams(32, 2800).limited(2600).changed(func(s *shape) { s.rate = 64 })},
	{megabytes: 40, shape: lightStreams(4, 1000)},
	{megabytes: 125, shape: lightStreams(4, 1000).limited(300)},
	{megabytes: 40, shape: shape{streams: 12, consumers: 12, rate: 600, size: 1 << 10, stored: 450e6}},
	{megabytes: 125, shape: lightStreams(32, 1100).changed(func(s *shape) { s.version = "2.10.29" })},
	{megabytes: 125, shape: lightStreams(4, 1000).changed(func(s *shape) { s.version = "2.12.4" })},
	{megabytes: 150, shape: lightStreams(32, 1000).changed(func(s *shape) { s.encrypted = true }), pooled: true},
}

func newRecoveryCmd(r *runner) *cobra.Command {
	const short = "Compare the models of check with a rehearsal, on chosen setups (root; 7 min per case)"
	var saveDir string
	cmd := r.command("recovery", short, func(context.Context) (cases []testCase, _ error) {
		for i, c := range recoveryCases {
			run := func(ctx context.Context, t trial) (observation, error) { return c.compare(ctx, r, t, saveDir) }
			cases = append(cases, testCase{fmt.Sprintf("%d: %s", i+1, c), fmt.Sprintf("%s; %s", c.predict(), keepsPromise), run})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "keep each result in `DIR`")
	return cmd
}
