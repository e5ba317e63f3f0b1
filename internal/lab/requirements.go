//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/volumetype"
)

// requirementsCase is a workload, and the quantity that decides which volume it needs.
type requirementsCase struct {
	name     string
	flags    string
	deciding volumetype.Quantity
}

// requirementsCases store little, because a simulated volume is in memory.
var requirementsCases = []requirementsCase{
	{"many consumers", "--rate 500 --streams 4 --consumers 150", volumetype.IOPS},
	{"one stream", "--rate 1k --streams 1 --consumers 1 --stream-config max_age=20m", volumetype.Throughput},
	{"1,000 quiet streams", "--rate 10 --size 128 --streams 1000 --consumers 0 --replicas 1 --stored 47MB", volumetype.IOPS},
	{"large messages", "--rate 200 --size 16KiB --streams 3 --consumers 3", volumetype.Throughput},
	{"five streams with limits", "--rate 1200 --size 6KiB --streams 5 --consumers 20 --fanout 4 " +
		"--stream-config max_bytes=400MiB", volumetype.Throughput},
	{"work queue", "--kind workqueue --rate 100 --streams 1 --consumers 1 --stream-config max_age=1h", volumetype.IOPS},
	{"sync always", "--sync always --rate 150 --streams 2 --consumers 2 --replicas 1", volumetype.IOPS},
	{"cached KV bucket", "--kind kv --keys 300000 --size 3100 --rate 100 --streams 1 --consumers 0 --replicas 1 " +
		"--memory-limit 8GiB", volumetype.Throughput},
	{"KV bucket beyond memory", "--kind kv --keys 300000 --size 3100 --rate 15 --streams 1 --consumers 0 " +
		"--memory-limit 512MiB", volumetype.Throughput},
	{"gets beyond memory", "--get-rate 20 --rate 100 --size 8KiB --streams 1 --consumers 0 --replicas 1 " +
		"--stream-config max_bytes=600MiB --memory-limit 1GiB", volumetype.Throughput},
	{"one uncached get per second", "--get-rate 10 --rate 1 --size 8KiB --streams 1 --consumers 0 --replicas 1 " +
		"--stream-config max_bytes=625MiB --memory-limit 1GiB", volumetype.Throughput},
	{"five servers", "--servers 5 --rate 1k --size 2KiB --streams 20 --consumers 100 --stream-config max_bytes=50MiB", volumetype.IOPS},
	{"semaphore of 4", "--io-semaphore 4", volumetype.FsyncLatency},
	{"semaphore of 16", "--io-semaphore 16 --rate 300 --consumers 300", volumetype.FsyncLatency},
}

// flushesPerFsync is the number of cache flushes that ext4 sends to the simulated disk for one fsync.
const flushesPerFsync = 2

func newRequirementsCmd(r *runner) *cobra.Command {
	var saveDir string
	cases := func(context.Context) (all []testCase, _ error) {
		for _, c := range requirementsCases {
			asRequired := func(ctx context.Context, t trial) (observation, error) { return c.run(ctx, r, t, 1, saveDir) }
			withThird := func(ctx context.Context, t trial) (observation, error) { return c.run(ctx, r, t, 1.0/3, saveDir) }
			all = append(all,
				testCase{c.name + ", as required", "exit 0", asRequired},
				testCase{fmt.Sprintf("%s, three times worse in %s", c.name, c.deciding), "no PASS", withThird})
		}
		return all, nil
	}
	cmd := r.command("orders", "Run check on simulated volumes with what plan --requirements prints (root; 2 min per case)", cases)
	cmd.Flags().StringVar(&saveDir, "save", "", "save each result file in `DIR`")
	return cmd
}

// run checks a volume that has the required IOPS and throughput, and the fsync latency if that decides. The deciding
// rate is multiplied by fraction, and a latency is divided by it.
func (c requirementsCase) run(ctx context.Context, r *runner, t trial, fraction float64, saveDir string) (observation, error) {
	required, err := c.requirements(ctx, r)
	if err != nil {
		return observation{}, err
	}
	limits := map[volumetype.Quantity]float64{
		volumetype.IOPS:       required.IOPS.Required,
		volumetype.Throughput: required.Throughput.Required,
	}
	limits[c.deciding] *= fraction
	spec := faulty(
		fmt.Sprintf("iops %.0f per 256KiB", limits[volumetype.IOPS]),
		fmt.Sprintf("bandwidth %.0fkB/s", limits[volumetype.Throughput]/1000))
	if c.deciding == volumetype.FsyncLatency {
		flushSeconds := required.FsyncLatency.Required / fraction / flushesPerFsync
		spec.faults = append(spec.faults, fmt.Sprintf("flush %.0fus", 1e6*flushSeconds))
	}
	spec.size = 4 << 30

	file, err := r.measureVolume(ctx, t, spec, "check", strings.Fields(c.flags)...)
	if err != nil {
		return observation{}, err
	}
	verdict := evaluate.OfCheck(file.Check).Verdict
	observed := strings.Join(spec.faults, ", ") + ": " + describeVerdict(verdict.Status, verdict.Findings)
	want := qualifies
	if fraction < 1 {
		want = neverPass
	}
	return observation{observed, gradeStatus(verdict.Status, want)}, t.save(file, saveDir)
}

// requirements runs plan --requirements for the case's workload.
func (c requirementsCase) requirements(ctx context.Context, r *runner) (required capacity.Requirements, _ error) {
	storebench, err := r.storebenchPath(ctx)
	if err != nil {
		return required, err
	}
	argv := append([]string{storebench, "plan", "--requirements", "--json"}, strings.Fields(c.flags)...)
	report, err := output(command(ctx, argv...))
	if err != nil {
		return required, err
	}
	err = json.Unmarshal(report, &required)
	return required, err
}
