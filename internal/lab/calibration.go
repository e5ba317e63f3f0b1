//go:build linux

package main

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"storebench/internal/profiles/workload"
)

// The shapes that several calibration setups have.
var (
	defaultShape = shape{streams: 4, consumers: 43, rate: 1000, size: 1 << 10}
	manyStreams  = shape{streams: 24, consumers: 24, rate: 200, size: 16 << 10}
	fewStreams   = shape{streams: 4, consumers: 4, rate: 300, size: 16 << 10}
	busyBuckets  = shape{kind: workload.KindKV, streams: 4, keys: 12_000, rate: 240, size: 16 << 10}
	manyGroupsR3 = shape{streams: 30, consumers: 300, rate: 150, size: 1 << 10}
)

// The lengths of a disk's queue; see volumeSpec.
const (
	loopQueue  = false
	cloudQueue = true
)

// halfGP3 has half the limits of gp3, so that half of a load has the same utilization.
var halfGP3 = []string{"iops 1500 per 256KiB", "flush 1ms", "bandwidth 62MB/s"}

// calibrationSetups are those from which the thresholds of the default profile were chosen.
var calibrationSetups = []setup{
	// Does the writeback of many streams cause slow acks?
	{volume: setupVolume("ext4", cloudQueue, halfGP3...), shape: manyStreams},

	// Up to which utilization of a small throughput do publishes not time out?
	{volume: setupVolume("ext4", loopQueue, "bandwidth 19MB/s"), shape: fewStreams},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 27MB/s"), shape: fewStreams},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 44MB/s"), shape: fewStreams},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 20MB/s"), shape: manyStreams},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 27MB/s"), shape: manyStreams},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 33MB/s"), shape: manyStreams},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 45MB/s"), shape: manyStreams},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 13MB/s"), shape: busyBuckets},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 17MB/s"), shape: busyBuckets},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 28MB/s"), shape: busyBuckets},

	// What sets the pauses at the throughput of cloud volumes?
	setupAtUtilization("ext4", loopQueue, 125, 35, shape{streams: 1, consumers: 1, r1: true}),
	setupAtUtilization("xfs", cloudQueue, 125, 70, shape{streams: 1, consumers: 1, r1: true}),
	setupAtUtilization("ext4", cloudQueue, 125, 70, shape{streams: 4, consumers: 4, r1: true}),
	setupAtUtilization("ext4", loopQueue, 125, 45, shape{streams: 32, consumers: 32, r1: true}),
	setupAtUtilization("ext4", loopQueue, 125, 70, shape{streams: 32, consumers: 32, r1: true}),
	setupAtUtilization("xfs", loopQueue, 125, 70, shape{streams: 32, consumers: 32, r1: true}),
	setupAtUtilization("ext4", loopQueue, 125, 90, shape{streams: 8, consumers: 8, r1: true}),
	setupAtUtilization("ext4", cloudQueue, 125, 135, shape{streams: 6, consumers: 6, size: 512 << 10, r1: true}),
	setupAtUtilization("ext4", loopQueue, 125, 45, shape{kind: workload.KindKV, streams: 4, keys: 4000, r1: true}),
	setupAtUtilization("ext4", loopQueue, 125, 45, shape{kind: workload.KindKV, streams: 4, keys: 800, r1: true}),
	setupAtUtilization("ext4", loopQueue, 250, 50, shape{streams: 32, consumers: 32, r1: true}),
	setupAtUtilization("ext4", loopQueue, 125, 35, shape{streams: 1, consumers: 1}),
	setupAtUtilization("ext4", loopQueue, 125, 50, shape{streams: 4, consumers: 1, size: 512 << 10}),
	setupAtUtilization("ext4", cloudQueue, 125, 58, shape{streams: 4, size: 512 << 10}),
	setupAtUtilization("xfs", cloudQueue, 125, 65, shape{streams: 4, size: 512 << 10}),
	setupAtUtilization("ext4", loopQueue, 125, 20, shape{streams: 32, consumers: 32}),
	setupAtUtilization("ext4", loopQueue, 125, 35, shape{streams: 32, consumers: 32}),
	setupAtUtilization("xfs", cloudQueue, 125, 45, shape{streams: 16, consumers: 16}),
	setupAtUtilization("ext4", cloudQueue, 250, 20, shape{streams: 16, consumers: 16}),
	setupAtUtilization("ext4", loopQueue, 125, 50, shape{streams: 4, consumers: 4, r1: true}).withoutWBT(),
	setupAtUtilization("ext4", cloudQueue, 125, 50, shape{streams: 8, consumers: 8, r1: true}).withoutWBT(),

	// Are the pauses those of a kernel with default settings? These loads are light enough for an emulated machine.
	{volume: setupVolume("ext4", loopQueue, "bandwidth 12MB/s"), shape: lightShape(4)},
	{volume: setupVolume("xfs", loopQueue, "bandwidth 16MB/s"), shape: lightShape(4)},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 12MB/s"), shape: lightShape(19)},
	{volume: setupVolume("ext4", loopQueue, "bandwidth 48MB/s"), shape: lightShape(19)},

	// Cases of the first blind test. Those that timed out must fail, and its false FAIL must not.
	{volume: setupVolume("btrfs", loopQueue, "bandwidth 9MB/s"), shape: shape{streams: 6, consumers: 6, rate: 115, size: 32 << 10}},
	{volume: setupVolume("ext4", cloudQueue, "bandwidth 12MB/s"), shape: shape{streams: 19, consumers: 19, rate: 175, size: 16 << 10}},
	{
		volume: setupVolume("xfs", cloudQueue, "bandwidth 24MB/s"),
		shape:  shape{streams: 2, consumers: 2, rate: 18, size: 512 << 10, r1: true, encrypted: true},
	},
	{volume: setupVolume("btrfs", cloudQueue, "flush 3ms"), shape: shape{streams: 1, rate: 334, size: 4 << 10, r1: true, syncAlways: true}},
	{volume: setupVolume("ext4", loopQueue, "iops 196", "flush 1ms"), shape: syncedShape(3, 3, 344)},

	// What do servers suffer from a volume that makes their restart slow?
	{volume: setupVolume("ext4", loopQueue, "read 300ms"), shape: defaultShape},
	{volume: setupVolume("ext4", loopQueue, "flush 50ms"), shape: defaultShape},

	// Which election time or utilization of the IOPS predicts a slow failover?
	{volume: setupVolume("ext4", cloudQueue, "iops 1000", "flush 2ms"), shape: manyGroupsR3},
	{volume: setupVolume("ext4", cloudQueue, "iops 450"), shape: manyGroupsR3},
	{volume: setupVolume("ext4", loopQueue, "iops 600"), shape: shape{streams: 200, rate: 200, size: 128}},
	{volume: setupVolume("ext4", loopQueue, "iops 500"), shape: shape{streams: 8, consumers: 70, rate: 500, size: 256}},

	// Do servers keep up and rejoin with sync always?
	{volume: setupVolume("xfs", loopQueue, "iops 500", "flush 1ms"), shape: syncedShape(4, 4, 376)},
	{volume: setupVolume("ext4", loopQueue, "flush 15ms"), shape: syncedShape(4, 43, 200)},
	{volume: setupVolume("ext4", loopQueue, "flush 3ms"), shape: syncedShape(1, 1, 400)},
	{volume: setupVolume("ext4", loopQueue, "flush 2ms"), shape: shape{streams: 1, rate: 180, size: 1 << 10, r1: true, syncAlways: true}},
}

// setupAtUtilization returns a setup whose streams take a percentage of a volume like gp3, by the demand formula.
// throughput is in MB/s. The messages are large, to save CPU time.
func setupAtUtilization(fs string, queue bool, throughput, percent int, s shape) setup {
	s.size = cmp.Or(s.size, 128<<10)
	s.setRate(shape.throughput, float64(throughput)*1e6*float64(percent)/100)
	return setup{volume: setupVolume(fs, queue, gp3With(throughput)...), shape: s}
}

// withoutWBT returns c without the kernel's writeback throttling.
func (c setup) withoutWBT() setup {
	c.volume.noWBT = true
	return c
}

// lightShape returns streams with one replica, no consumers and 2.6 MB/s of messages.
func lightShape(streams int) shape {
	return shape{streams: streams, rate: 20, size: 128 << 10, r1: true}
}

// syncedShape returns replicated streams with sync always.
func syncedShape(streams, consumers, rate int) shape {
	return shape{streams: streams, consumers: consumers, rate: rate, size: 1 << 10, syncAlways: true}
}

func newCalibrationCmd(r *runner) *cobra.Command {
	const short = "Compare check with a real cluster on the setups that set the thresholds (root and fio; 15 min per case)"
	var saveDir string
	cmd := r.command("calibration", short, func(context.Context) (cases []testCase, _ error) {
		for _, c := range calibrationSetups {
			run := func(ctx context.Context, t trial) (observation, error) {
				return setupTrial{c, t, r, saveDir}.compare(ctx)
			}
			cases = append(cases, testCase{c.String(), keepsPromise, run})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "keep each result in `DIR`, and reuse those that are there")
	return cmd
}

// compare compares a real cluster with check, as the blind test does. A discarded setup is not replaced.
func (c setupTrial) compare(ctx context.Context) (observation, error) {
	result, err := c.measure(ctx)
	if err != nil {
		return observation{}, err
	}
	observed := result.String()
	if result.isDiscarded() {
		observed = "Discarded. " + observed
	}
	return observation{observed, result.grade()}, nil
}
