//go:build linux

package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"storebench/internal/profiles/workload"
)

// newRecheckCmd returns the experiment that grades today's verdicts by what real clusters did in the blind tests.
func newRecheckCmd(r *runner) *cobra.Command {
	const short = "Check the cases of the blind tests again, against their recorded real outcomes (root; 40 min)"
	var saveDir string
	cmd := r.command("recheck", short, func(context.Context) (cases []testCase, _ error) {
		for i, recorded := range recordedSetups {
			c := setup{volume: recorded.volume, shape: recorded.shape}
			run := func(ctx context.Context, t trial) (observation, error) {
				verdict, err := setupTrial{c, t, r, saveDir}.check(ctx)
				return observation{describeCheck(verdict), gradePromise(verdict.Status, recorded.real)}, err
			}
			cases = append(cases, testCase{fmt.Sprintf("%d: %s", i+1, c), "real servers " + recorded.real.String(), run})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "keep each result in `DIR`, and reuse those that are there")
	return cmd
}

// recordedSetups are the cases of results/blind-first.csv, followed by those of results/blind-throughput.csv.
var recordedSetups = []struct {
	real   outcome
	volume volumeSpec
	shape  shape
}{
	{
		keptPass, volumeSpec{fs: "btrfs", faults: []string{"bandwidth 89MB/s"}, shortQueue: true},
		shape{streams: 5, consumers: 5, rate: 128, size: 32 << 10},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: []string{"bandwidth 64MB/s"}, shortQueue: true},
		shape{streams: 27, consumers: 27, rate: 143, size: 16 << 10},
	},
	{
		keptPass, volumeSpec{fs: "xfs", faults: []string{"bandwidth 117MB/s"}, shortQueue: true},
		shape{streams: 4, consumers: 2, rate: 14, size: 512 << 10, r1: true, encrypted: true},
	},
	{
		keptPass, volumeSpec{fs: "btrfs", faults: []string{"bandwidth 40MB/s"}},
		shape{kind: workload.KindKV, streams: 3, keys: 2800, rate: 241, size: 16 << 10},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: []string{"iops 623"}},
		shape{streams: 9, consumers: 54, rate: 432, size: 128, encrypted: true},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: []string{"iops 572"}},
		shape{kind: workload.KindWorkQueue, streams: 5, consumers: 50, rate: 300, size: 1 << 10},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: []string{"iops 1411"}, shortQueue: true},
		shape{streams: 25, consumers: 300, rate: 596, size: 2 << 10, r1: true},
	},
	{
		keptWarn, volumeSpec{fs: "ext4", faults: []string{"iops 308"}, shortQueue: true},
		shape{streams: 200, rate: 239, size: 128},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: []string{"iops 588"}, shortQueue: true},
		shape{streams: 26, consumers: 156, rate: 156, size: 2 << 10},
	},
	{
		keptPass, volumeSpec{fs: "btrfs", faults: []string{"flush 2ms"}},
		shape{kind: workload.KindKV, streams: 1, keys: 900, rate: 112, size: 4 << 10, r1: true, syncAlways: true},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: []string{"iops 1058", "flush 1ms"}},
		shape{streams: 5, consumers: 5, rate: 243, size: 2 << 10, syncAlways: true},
	},
	{
		keptWarn, volumeSpec{fs: "xfs", faults: []string{"bandwidth 33MB/s"}},
		shape{streams: 33, consumers: 33, rate: 83, size: 32 << 10},
	},
	{
		keptWarn, volumeSpec{fs: "ext4", faults: []string{"iops 380"}, shortQueue: true},
		shape{streams: 11, consumers: 138, rate: 138, size: 256},
	},
	{
		keptWarn, volumeSpec{fs: "ext4", faults: []string{"bandwidth 28MB/s"}, shortQueue: true},
		shape{streams: 4, consumers: 4, rate: 132, size: 32 << 10},
	},
	{
		keptWarn, volumeSpec{fs: "ext4", faults: []string{"iops 291"}},
		shape{kind: workload.KindWorkQueue, streams: 6, consumers: 54, rate: 270, size: 512},
	},
	{
		lostPublishes, volumeSpec{fs: "btrfs", faults: []string{"bandwidth 9MB/s"}},
		shape{streams: 6, consumers: 6, rate: 115, size: 32 << 10},
	},
	{
		lostPublishes, volumeSpec{fs: "ext4", faults: []string{"bandwidth 12MB/s"}, shortQueue: true},
		shape{streams: 19, consumers: 19, rate: 175, size: 16 << 10},
	},
	{
		keptPass, volumeSpec{fs: "xfs", faults: []string{"bandwidth 24MB/s"}, shortQueue: true},
		shape{streams: 2, consumers: 2, rate: 18, size: 512 << 10, r1: true, encrypted: true},
	},
	{
		lostPublishes, volumeSpec{fs: "btrfs", faults: []string{"flush 3ms"}, shortQueue: true},
		shape{streams: 1, rate: 334, size: 4 << 10, r1: true, syncAlways: true},
	},
	{
		lostPublishes, volumeSpec{fs: "ext4", faults: []string{"iops 196", "flush 1ms"}},
		shape{streams: 3, consumers: 3, rate: 344, size: 1 << 10, syncAlways: true},
	},
	{
		keptPass, volumeSpec{fs: "btrfs", faults: gp3With(125), shortQueue: true},
		shape{streams: 8, consumers: 8, rate: 96, size: 256 << 10},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: gp3With(125)},
		shape{streams: 31, consumers: 31, rate: 43, size: 512 << 10},
	},
	{
		keptPass, volumeSpec{fs: "xfs", faults: gp3With(125), shortQueue: true},
		shape{streams: 6, consumers: 2, rate: 62, size: 512 << 10, r1: true, encrypted: true},
	},
	{
		keptWarn, volumeSpec{fs: "btrfs", faults: gp3With(150)},
		shape{kind: workload.KindKV, streams: 5, keys: 7800, rate: 296, size: 128 << 10, r1: true},
	},
	{
		keptPass, volumeSpec{fs: "ext4", faults: gp3With(150), noWBT: true},
		shape{streams: 22, consumers: 22, rate: 16, size: 256 << 10},
	},
	{
		keptPass, volumeSpec{fs: "xfs", faults: gp3With(150)},
		shape{streams: 14, consumers: 14, rate: 209, size: 256 << 10, r1: true},
	},
	{
		keptPass, volumeSpec{fs: "btrfs", faults: gp3With(150)},
		shape{streams: 31, consumers: 31, rate: 208, size: 256 << 10, r1: true},
	},
	{
		lostPublishes, volumeSpec{fs: "ext4", faults: gp3With(125)},
		shape{streams: 29, consumers: 29, rate: 127, size: 512 << 10, r1: true},
	},
	{
		lostPublishes, volumeSpec{fs: "xfs", faults: gp3With(125), noWBT: true},
		shape{streams: 3, consumers: 3, rate: 111, size: 512 << 10, r1: true},
	},
	{
		lostPublishes, volumeSpec{fs: "btrfs", faults: gp3With(150), noWBT: true},
		shape{streams: 12, consumers: 12, rate: 201, size: 256 << 10, r1: true},
	},
	{
		lostPublishes, volumeSpec{fs: "ext4", faults: gp3With(125), noWBT: true},
		shape{streams: 7, consumers: 2, rate: 110, size: 512 << 10, r1: true, encrypted: true},
	},
	{
		lostPublishes, volumeSpec{fs: "xfs", faults: gp3With(125)},
		shape{streams: 4, consumers: 4, rate: 173, size: 512 << 10, r1: true},
	},
}
