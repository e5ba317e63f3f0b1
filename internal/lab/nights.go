//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/faultfs"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/cgrouptest"
)

// degradation is a lasting change of a real disk: a cgroup limit, or a neighbor.
type degradation struct {
	name     string
	throttle cgrouptest.Throttle
	fio      string // the options of the neighbor's job
}

func throughputLimit(megabytes int64) degradation {
	limit := cgrouptest.Throttle{ReadBytesPerS: megabytes * 1e6, WriteBytesPerS: megabytes * 1e6}
	return degradation{name: fmt.Sprintf("limit of %d MB/s", megabytes), throttle: limit}
}

func iopsLimit(iops int64) degradation {
	limit := cgrouptest.Throttle{ReadIOPS: iops, WriteIOPS: iops}
	return degradation{name: fmt.Sprintf("limit of %d IOPS", iops), throttle: limit}
}

// degradations are meant to matter to the default workload. A neighbor does so only on a disk that it can saturate.
var degradations = []degradation{
	throughputLimit(110), throughputLimit(80), throughputLimit(60), throughputLimit(30),
	iopsLimit(1200), iopsLimit(600),
	{name: "fio, sequential writes", fio: "--rw=write --bs=2M --iodepth=24"},
	{name: "fio, sequential reads and writes", fio: "--rw=rw --bs=2M --iodepth=32"},
	{name: "fio, large random writes", fio: "--rw=randwrite --bs=512k --iodepth=64"},
	{name: "fio, random reads and writes", fio: "--rw=randrw --bs=1M --iodepth=48"},
	{name: "fio, bursts", fio: "--rw=write --bs=2M --iodepth=32 --thinktime=2s --thinktime_blocks=1500"},
	{name: "fio, synced writes", fio: "--rw=write --bs=8M --iodepth=8 --fsync=16"},
}

// busyNightInterval makes every fifth night run beside a busy loop.
const busyNightInterval = 5

// nights runs the regression gate on a real disk, as a nightly job would.
type nights struct {
	*runner
	dir, profile, saveDir string
	count                 int
}

func newNightsCmd(r *runner) *cobra.Command {
	n := &nights{runner: r}
	cmd := r.command("nights", "Run the regression gate on an unchanged real disk, and then degrade it "+
		"(root, fio; 30 to 90 s per case)", n.cases)
	cmd.Flags().StringVar(&n.dir, "dir", os.TempDir(), "a `DIR` on a healthy disk")
	cmd.Flags().StringVar(&n.profile, "profile", "quick", "`NAME` of the checks' profile")
	cmd.Flags().IntVar(&n.count, "nights", 50, "`N` nights on the unchanged disk")
	cmd.Flags().StringVar(&n.saveDir, "save", "", "keep the history, and the runs of each degradation, in `DIR`")
	return cmd
}

func (n *nights) cases(context.Context) (cases []testCase, _ error) {
	for night := 1; night <= n.count; night++ {
		busy := night%busyNightInterval == 0
		name := fmt.Sprint("night ", night)
		if busy {
			name += ", busy loop"
		}
		run := func(ctx context.Context, t trial) (observation, error) { return n.unchanged(ctx, t, busy) }
		cases = append(cases, testCase{name, "exit 0", run})
	}
	for _, d := range degradations {
		run := func(ctx context.Context, t trial) (observation, error) { return n.degraded(ctx, t, d) }
		cases = append(cases, testCase{d.name, "regression", run})
	}
	return cases, nil
}

// history returns the directory of the nights on the unchanged disk.
func (n *nights) history() string { return filepath.Join(cmp.Or(n.saveDir, n.work), "history") }

func (n *nights) check(ctx context.Context, t trial, wrapper []string, history string) (*results.Run, error) {
	file, err := n.measure(ctx, t, wrapper, "check", n.dir, "--profile", n.profile, "--history", history)
	if err != nil {
		return nil, err
	}
	return file.Check.Volumes[0], nil
}

func (n *nights) unchanged(ctx context.Context, t trial, busy bool) (_ observation, err error) {
	if _, err := n.storebenchPath(ctx); err != nil { // build it before the loop starts
		return observation{}, err
	}
	if busy {
		loop := exec.Command("sh", "-c", "while :; do :; done")
		if err := loop.Start(); err != nil {
			return observation{}, err
		}
		defer closeInto(&err, process{loop})
	}
	run, err := n.check(ctx, t, nil, n.history())
	if err != nil {
		return observation{}, err
	}
	return observation{describeNight(run), gradeStatus(evaluate.Run(run).Status, qualifies)}, nil
}

// degraded checks the degraded disk against a copy of the history.
func (n *nights) degraded(ctx context.Context, t trial, d degradation) (_ observation, err error) {
	history := filepath.Join(cmp.Or(n.saveDir, t.dir), t.name)
	if err := os.CopyFS(history, os.DirFS(n.history())); err != nil {
		return observation{}, fmt.Errorf("run the nights first: %w", err)
	}
	var wrapper []string
	if d.fio != "" {
		neighbor, startErr := n.startNeighbor(d.fio)
		if startErr != nil {
			return observation{}, startErr
		}
		defer closeInto(&err, neighbor)
	} else {
		group, limitErr := n.limit(d.throttle)
		if limitErr != nil {
			return observation{}, limitErr
		}
		defer closeInto(&err, group)
		wrapper = []string{"sh", "-c", joinCgroupScript, group.Dir()}
	}
	run, err := n.check(ctx, t, wrapper, history)
	if err != nil {
		return observation{}, err
	}
	return observation{describeNight(run), gradeStatus(run.Gate.Status, fail)}, nil
}

// limit returns a cgroup that throttles the disk on which the nights ran.
func (n *nights) limit(throttle cgrouptest.Throttle) (*faultfs.Cgroup, error) {
	files, err := filepath.Glob(filepath.Join(n.history(), "*.json.zst"))
	if err != nil || len(files) == 0 {
		return nil, fmt.Errorf("%s has no run", n.history())
	}
	first, err := readResult(files[0])
	if err != nil {
		return nil, err
	}
	return cgrouptest.NewIOLimit(first.Recording().Volume.Device.Disk, throttle)
}

// startNeighbor starts fio on the disk. Its file has no name, so nothing remains when it is killed.
func (n *nights) startNeighbor(options string) (process, error) {
	file, err := os.CreateTemp(n.dir, "neighbor-")
	if err != nil {
		return process{}, err
	}
	defer file.Close()
	if err := os.Remove(file.Name()); err != nil {
		return process{}, err
	}
	const size = 256 << 20
	if err := file.Truncate(size); err != nil {
		return process{}, err
	}
	common := fmt.Sprintf("--name=neighbor --filename=/dev/fd/3 --size=%d --thread --direct=1 --ioengine=libaio "+
		"--time_based --runtime=20m ", size)
	fio := exec.Command("fio", strings.Fields(common+options)...)
	fio.ExtraFiles = []*os.File{file}
	return process{fio}, fio.Start()
}

// describeNight returns the verdict of a check, its headroom and its regressions.
func describeNight(run *results.Run) string {
	verdict := evaluate.Run(run)
	entry := compare.NewEntry(run.Whole(), "")
	parts := []string{describeVerdict(verdict.Status, verdict.Findings)}
	if headroom := capacity.HeadroomOf(run, verdict); headroom != nil {
		parts = append(parts, fmt.Sprintf("headroom %.1f×", headroom.Ratio))
	}
	for _, c := range run.Gate.Changes {
		if c.Outcome == results.Regressed || c.Outcome == results.Worse {
			parts = append(parts, fmt.Sprintf("%s %+.0f%% (%s)", c.Name, 100*(c.Ratio()-1), c.Outcome))
		}
	}
	if entry.Disturbed {
		parts = append(parts, "disturbed")
	}
	if run.Gate.FirstRun != nil {
		parts = append(parts, "measured twice")
	}
	return strings.Join(parts, "; ")
}
