//go:build linux

package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// cell is a volume and a workload, on which the verdict of check is compared with a real cluster.
type cell struct {
	name     string
	volume   volumeSpec
	workload string // in YAML
}

// newCell returns a cell that is named for its volume and a description of its load.
func newCell(fs string, shortQueue bool, faults []string, load, workload string) cell {
	volume := strings.Join(append([]string{fs}, faults...), ", ")
	if shortQueue {
		volume += ", short queue"
	}
	spec := volumeSpec{fs: fs, shortQueue: shortQueue, faults: faults, size: 4 << 30}
	return cell{volume + ": " + load, spec, workload}
}

// streams returns the description and the YAML of 4 replicated streams without limits.
func streams(rate, consumers int, size, sync string) (load, workload string) {
	load = fmt.Sprintf("%d msg/s of %s, %d consumers", rate, size, consumers)
	if sync == "always" {
		load += ", sync always"
	}
	const format = "{server: {sync_interval: %s}, streams: [{count: 4, rate: %d, size: %s, consumers: [{count: %d}]}]}"
	return load, fmt.Sprintf(format, sync, rate, size, consumers)
}

// The cells of each resource have loads between these multiples of the one at which check starts to fail.
const (
	minMultiple, maxMultiple = 0.4, 2.5
	cellsPerResource         = 4
	// syncedRatePerIOPS is that load with sync always, in msg/s of 4 streams with 4 consumers per IOPS of a volume
	// with 1 ms flushes. Latency decides it rather than a share, so it was measured on real clusters.
	syncedRatePerIOPS = 0.75
)

// drawCells returns cells that are short of throughput, IOPS and fsyncs, given the shares at which check fails. Each
// resource has one cell in each quarter of the range of multiples, and all three file systems. The loads are light
// enough for three servers on two CPUs, and the limit of the volume sets the multiple.
func drawCells(seed uint64, throughputLine, iopsLine float64) (all []cell) {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high int) int { return low + random.IntN(high-low+1) }
	for _, resource := range []string{"throughput", "IOPS", "fsync"} {
		variants, systems := random.Perm(cellsPerResource), random.Perm(cellsPerResource)
		for i := range cellsPerResource {
			multiple := minMultiple * math.Pow(maxMultiple/minMultiple, (float64(i)+random.Float64())/cellsPerResource)
			var load, workload string
			var faults []string
			switch variant := variants[i]; resource {
			case "throughput":
				rate := between(200, 400)
				load, workload = streams(rate, 4, "16KiB", "2m")
				transfers := 2.0 // each message is written, and read when it is deleted
				if variant == 0 {
					load, transfers = load+" that lag", 3
					workload = strings.Replace(workload, "[{count: 4}]", "[{count: 4, lag: 10m}]", 1)
				}
				faults = []string{fmt.Sprintf("bandwidth %.0fMB/s", transfers*float64(rate)*16.4e-3/(multiple*throughputLine))}
			case "IOPS":
				consumers := between(24, 48) // each writes its state 10 times per second
				load, workload = streams(10*consumers, consumers, "1KiB", "2m")
				switch variant {
				case 0:
					load, workload = load+", small streams", strings.Replace(workload, "size:", "config: {max_msgs: 1000}, size:", 1)
				case 1:
					load, workload = mixedLoad(consumers)
				}
				faults = []string{fmt.Sprintf("iops %.0f", 10*float64(consumers)/(multiple*iopsLine))}
			default:
				iops := 50 * between(10, 16)
				load, workload = streams(int(multiple*syncedRatePerIOPS*float64(iops)), 4, "1KiB", "always")
				faults = []string{fmt.Sprintf("iops %d", iops), "flush 1ms"}
			}
			fs := []string{"ext4", "xfs", "btrfs", "ext4"}[systems[i]]
			c := newCell(fs, random.IntN(2) == 0, faults, load, workload)
			c.name = fmt.Sprintf("%d: %s at %.2f×; %s", len(all)+1, resource, multiple, c.name)
			all = append(all, c)
		}
	}
	return all
}

// mixedLoad returns streams, work queues and a KV bucket, with the given number of durable consumers in all.
func mixedLoad(consumers int) (load, workload string) {
	const format = `streams:
    - {name: events, count: 2, rate: %d, size: 2KiB, consumers: [{count: %d}]}
    - {name: jobs, count: 2, rate: %d, size: 512B, config: {retention: workqueue}, consumers: [{count: %d}]}
    - {name: sessions, rate: 50, size: 256B, keys: 1000, config: {max_msgs_per_subject: 1}}`
	workers := consumers / 3
	load = fmt.Sprintf("%d msg/s of streams, work queues and a KV bucket, %d consumers", 10*consumers+50, consumers)
	return load, fmt.Sprintf(format, 10*(consumers-workers), consumers-workers, 10*workers, workers)
}

// failLine returns the bound at which the default profile fails a share.
func failLine(p *profiles.Profile, share measure.Metric) float64 {
	fails := func(t profiles.Threshold) bool { return t.Metric == share && t.Level == profiles.LevelFail }
	return p.Thresholds[slices.IndexFunc(p.Thresholds, fails)].Value
}

func newCellsCmd(r *runner) *cobra.Command {
	const expected = "no PASS if the cluster fails, and no FAIL if it always sustains the load"
	var seed uint64
	var saveDir string
	cmd := r.command("cells", "Compare check with real clusters on 12 random cells (root; 8 min per case)", func(context.Context) (cases []testCase, _ error) {
		p, err := profiles.Load(profiles.Default)
		if err != nil {
			return nil, err
		}
		for _, c := range drawCells(seed, failLine(p, measure.ThroughputShare), failLine(p, measure.IOPSShare)) {
			cases = append(cases, testCase{c.name, expected, func(ctx context.Context, t trial) (observation, error) { return c.run(ctx, r, t, saveDir) }})
		}
		return cases, nil
	})
	cmd.Flags().Uint64Var(&seed, "seed", 1, "draw the cells with seed `N`")
	cmd.Flags().StringVar(&saveDir, "save", "", "save each result file in `DIR`")
	return cmd
}

// run runs check, and then a real cluster twice, or three times if the first two disagree.
func (c cell) run(ctx context.Context, r *runner, t trial, saveDir string) (observation, error) {
	run, err := r.checkWorkload(ctx, t, c.volume, c.workload)
	if err == nil {
		err = t.save(results.File{Check: run}, saveDir)
	}
	if err != nil {
		return observation{}, err
	}
	v := evaluate.Run(run)
	observed := describeVerdict(v.Status, v.Findings)
	for _, f := range v.Deciding() {
		if f.Metric().Is(measure.Share) && f.Value != nil {
			observed += fmt.Sprintf("; %s %s", f.Metric(), measure.FormatValue(*f.Value, measure.Ratio))
		}
	}
	observed += ". Real:"
	spec, sustained, failed := clusterSpec{workload: clusterLoad{Workload: run.Workload, steady: true}, disk: c.volume}, 0, 0
	for max(sustained, failed) < 2 {
		result, err := r.observeCluster(ctx, t, spec, c.volume.faults, loadTime)
		if err != nil {
			return observation{}, fmt.Errorf("%s %w", observed, err)
		}
		fmt.Fprintf(os.Stderr, "%s: %s\n", c.name, result)
		if observed += fmt.Sprintf(" %s,", result); result.sustains() {
			sustained++
		} else {
			failed++
		}
	}
	return observation{strings.TrimSuffix(observed, ","), gradeOf(agrees(v.Status, sustained, failed), false)}, nil
}

// agrees reports whether a verdict is right, given how often a real cluster sustained the load and how often it
// failed. The majority decides, but a FAIL is right if the cluster failed at all.
func agrees(status results.Status, sustained, failed int) bool {
	switch status {
	case results.Pass:
		return sustained > failed
	case results.Fail:
		return failed > 0
	}
	return status == results.Warn
}
