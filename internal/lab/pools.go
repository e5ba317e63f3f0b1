//go:build linux

package main

// This file compares a check of three volumes together with three real servers. The servers have either one simulated
// disk each, or three directories on one disk, which is a pool.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/nats/testcluster"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
)

// poolCase is a workload on three volumes, with the verdict that we predicted.
type poolCase struct {
	setup
	pooled bool
	want   []results.Status
}

// The backends of a poolCase.
const (
	onePool       = true
	separateDisks = false
)

// heavyStreams returns eight streams with messages of 128 KiB, which need much throughput and little CPU time.
func heavyStreams(rate int) shape {
	return shape{streams: 8, consumers: 8, rate: rate, size: 128 << 10}
}

// limitedSetup returns a shape on an ext4 volume with the given faults.
func limitedSetup(s shape, faults ...string) setup {
	return setup{volume: setupVolume("ext4", loopQueue, faults...), shape: s}
}

var fewGroupsR3 = shape{streams: 4, consumers: 12, rate: 200, size: 1 << 10}

var poolCases = []poolCase{
	{limitedSetup(heavyStreams(90), "flush 1ms", "bandwidth 70MB/s"), onePool, fail},
	{limitedSetup(heavyStreams(90), "flush 1ms", "bandwidth 70MB/s"), separateDisks, qualifies},
	{limitedSetup(heavyStreams(20), "flush 1ms", "bandwidth 100MB/s"), onePool, qualifies},
	{limitedSetup(heavyStreams(90), "flush 1ms", "bandwidth 20MB/s"), separateDisks, fail},
	{limitedSetup(manyGroupsR3, "flush 2ms", "iops 1000"), onePool, fail},
	{limitedSetup(manyGroupsR3, "flush 2ms", "iops 1000"), separateDisks, qualifies},
	{limitedSetup(fewGroupsR3, "flush 1ms", "iops 2000"), onePool, qualifies},
	{limitedSetup(manyGroupsR3, "flush 2ms", "iops 300"), separateDisks, fail},
}

func (c poolCase) String() string {
	if c.pooled {
		return fmt.Sprintf("one pool of %s", c.setup)
	}
	return fmt.Sprintf("three disks of %s", c.setup)
}

// disk returns the simulated disk of the pool, or that of each server.
func (c poolCase) disk() volumeSpec {
	spec := c.sizedVolume()
	if c.pooled {
		spec.size *= testcluster.Size
	}
	return spec
}

func newPoolsCmd(r *runner) *cobra.Command {
	const short = "Compare a check of three volumes with real servers, on a pool and on separate disks (root; 5 min per case)"
	var saveDir string
	cmd := r.command("pools", short, func(context.Context) (cases []testCase, _ error) {
		for _, c := range poolCases {
			run := func(ctx context.Context, t trial) (observation, error) { return c.compare(ctx, r, t, saveDir) }
			expected := fmt.Sprintf("%s, with %s limits; %s", c.want, c.wantedSharing(), keepsPromise)
			cases = append(cases, testCase{c.String(), expected, run})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "keep each result in `DIR`")
	return cmd
}

// wantedSharing returns what the check must say about the limit of the disks.
func (c poolCase) wantedSharing() evaluate.Sharing {
	if c.pooled {
		return evaluate.SharedLimit
	}
	return evaluate.SeparateLimits
}

// limitedResource returns the utilization of the resource that the disks limit.
func (c poolCase) limitedResource() metrics.Metric {
	if slices.ContainsFunc(c.volume.faults, func(fault string) bool { return strings.HasPrefix(fault, "iops") }) {
		return metrics.IOPSUtilization
	}
	return metrics.ThroughputUtilization
}

// compare grades a check of three volumes by our prediction, by real servers, and by what it says of their limit.
func (c poolCase) compare(ctx context.Context, r *runner, t trial, saveDir string) (observation, error) {
	file, real, err := deployment{c.shape.workload(), c.disk(), c.pooled}.rehearse(ctx, r, t)
	if err != nil {
		return observation{}, err
	}
	verdict := evaluate.OfCheck(evaluate.WithoutRehearsal(file.Check)).Verdict
	observed := describeCheck(verdict)
	hasRightLimit := false
	for _, combined := range evaluate.CombinedCapacities(file.Check) {
		isLimited := combined.Metric == c.limitedResource()
		if isLimited {
			hasRightLimit = combined.Limit == c.wantedSharing()
			observed += fmt.Sprintf(". Limit: %s, %.4g alone and %.4g together", combined.Limit, combined.Alone, combined.Together)
		}
	}
	observed += fmt.Sprintf(". Real: %s.", real)
	grade := min(gradeStatus(verdict.Status, c.want), gradePromise(verdict.Status, real.after(verdict).Outcome), correctIf(hasRightLimit))
	return observation{observed, grade}, t.save(file, saveDir)
}
