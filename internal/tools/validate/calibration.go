//go:build linux

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"storebench/profiles/workload"
)

// failoverOnly is the load time of a cell that is about the failover and the restart.
const failoverOnly = 30 * time.Second

// The shapes that several calibration cells have.
var (
	defaultShape = shape{streams: 4, consumers: 43, rate: 1000, size: 1 << 10}
	manyStreams  = shape{streams: 24, consumers: 24, rate: 200, size: 16 << 10}
	fewStreams   = shape{streams: 4, consumers: 4, rate: 300, size: 16 << 10}
	busyBuckets  = shape{kind: workload.KindKV, streams: 4, keys: 12_000, rate: 240, size: 16 << 10}
	manyGroupsR3 = shape{streams: 30, consumers: 300, rate: 150, size: 1 << 10}
)

// halfGP3 has half the limits of gp3, so that half of a load has the same share of them.
var halfGP3 = []string{"iops 1500 per 256KiB", "flush 1ms", "bandwidth 62MB/s"}

// calibrationCells are those from which the thresholds of the default profile were chosen.
var calibrationCells = []cell{
	// Does writeback in phase cause slow acks?
	{volume: cellVolume("ext4", true, halfGP3...), shape: manyStreams, inPhase: true},
	{volume: cellVolume("ext4", true, halfGP3...), shape: manyStreams},
	{volume: cellVolume("ext4", true), shape: manyStreams, inPhase: true},

	// Up to which share of the throughput do publishes not time out?
	{volume: cellVolume("ext4", false, "bandwidth 19MB/s"), shape: fewStreams},
	{volume: cellVolume("ext4", false, "bandwidth 27MB/s"), shape: fewStreams},
	{volume: cellVolume("ext4", false, "bandwidth 44MB/s"), shape: fewStreams},
	{volume: cellVolume("ext4", false, "bandwidth 20MB/s"), shape: manyStreams},
	{volume: cellVolume("ext4", false, "bandwidth 27MB/s"), shape: manyStreams},
	{volume: cellVolume("ext4", false, "bandwidth 33MB/s"), shape: manyStreams},
	{volume: cellVolume("ext4", false, "bandwidth 45MB/s"), shape: manyStreams},
	{volume: cellVolume("ext4", false, "bandwidth 13MB/s"), shape: busyBuckets},
	{volume: cellVolume("ext4", false, "bandwidth 17MB/s"), shape: busyBuckets},
	{volume: cellVolume("ext4", false, "bandwidth 28MB/s"), shape: busyBuckets},

	// What do servers suffer from a volume that makes their restart slow?
	{volume: cellVolume("ext4", false, "read 300ms"), shape: defaultShape},
	{volume: cellVolume("ext4", false, "flush 50ms"), shape: defaultShape, duration: failoverOnly},

	// Which election time or share of the IOPS predicts a slow failover?
	{volume: cellVolume("ext4", true, "iops 1000", "flush 2ms"), shape: manyGroupsR3, duration: failoverOnly},
	{volume: cellVolume("ext4", true, "iops 450"), shape: manyGroupsR3, duration: failoverOnly},
	{volume: cellVolume("ext4", false, "iops 600"), shape: shape{streams: 200, rate: 200, size: 128}, duration: failoverOnly},
	{volume: cellVolume("ext4", false, "iops 500"), shape: shape{streams: 8, consumers: 70, rate: 500, size: 256}, duration: failoverOnly},

	// Do servers keep up and rejoin with sync always?
	{volume: cellVolume("xfs", false, "iops 500", "flush 1ms"), shape: syncedShape(4, 4, 376), duration: failoverOnly},
	{volume: cellVolume("ext4", false, "flush 15ms"), shape: syncedShape(4, 43, 200), duration: failoverOnly},
	{volume: cellVolume("ext4", false, "flush 3ms"), shape: syncedShape(1, 1, 400), duration: failoverOnly},
	{volume: cellVolume("ext4", false, "flush 2ms"), shape: shape{streams: 1, rate: 180, size: 1 << 10, r1: true, syncAlways: true}, duration: failoverOnly},
}

// syncedShape returns replicated streams with sync always.
func syncedShape(streams, consumers, rate int) shape {
	return shape{streams: streams, consumers: consumers, rate: rate, size: 1 << 10, syncAlways: true}
}

func newCalibrationCmd(r *runner) *cobra.Command {
	const short = "Compare check with a real cluster on the cells that set the thresholds (root; 5 min per case)"
	var saveDir string
	cmd := r.command("calibration", short, func(context.Context) (cases []testCase, _ error) {
		for _, c := range calibrationCells {
			run := func(ctx context.Context, t trial) (observation, error) {
				return cellTrial{c, t, r, saveDir}.compareOnce(ctx)
			}
			cases = append(cases, testCase{c.String(), "the cluster keeps the verdict's promise", run})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "keep each result in `DIR`, and reuse those that are there")
	return cmd
}

// compareOnce compares one run of a real cluster with one of check.
func (c cellTrial) compareOnce(ctx context.Context) (observation, error) {
	result, err := c.observe(ctx, "real", c.volume.faults)
	if err != nil {
		return observation{}, err
	}
	verdict, err := c.check(ctx)
	if err != nil {
		return observation{}, err
	}
	observed := fmt.Sprintf("%s. Real: %s", describeCheck(verdict), result)
	return observation{observed, gradeVerdict(verdict.Status, result.outcome())}, nil
}
