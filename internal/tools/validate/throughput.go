//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"

	"github.com/spf13/cobra"

	"storebench/internal/metrics"
	"storebench/results/evaluate"
)

const (
	// throughputTolerance is the relative difference from fio that counts as agreement.
	throughputTolerance = 0.1
	// maxUnderstatement is the difference up to which a throughput that is too low can be listed as a known miss.
	maxUnderstatement = 0.2
)

// throughputVolumes are limited by throughput, by IOPS or by both.
var throughputVolumes = []volumeSpec{
	{fs: "ext4", faults: gp3With(125)},
	{fs: "xfs", faults: gp3With(125), shortQueue: true},
	{fs: "ext4", faults: gp3With(250)},
	{fs: "ext4", faults: []string{"flush 10ms", "bandwidth 125MB/s"}},
	{fs: "ext4", faults: []string{"iops 546 per 256KiB", "flush 1ms", "bandwidth 143MB/s"}},
	{fs: "ext4", faults: []string{"iops 300 per 256KiB", "flush 1ms", "bandwidth 125MB/s"}},
	{fs: "ext4", faults: []string{"bandwidth 20MB/s"}},
}

func newThroughputCmd(r *runner) *cobra.Command {
	const short = "Compare the throughput that check measures with fio (root and fio; 20 s per case)"
	expected := fmt.Sprintf("writes and reads within %.0f%% of fio", 100*throughputTolerance)
	return r.command("throughput", short, func(context.Context) (cases []testCase, _ error) {
		for _, spec := range throughputVolumes {
			run := func(ctx context.Context, t trial) (observation, error) { return r.compareThroughput(ctx, t, spec) }
			cases = append(cases, testCase{spec.String(), expected, run})
		}
		return cases, nil
	})
}

// compareThroughput runs the throughput step of check on a new volume, and then fio.
func (r *runner) compareThroughput(ctx context.Context, t trial, spec volumeSpec) (_ observation, err error) {
	v, err := spec.mount(ctx)
	if err != nil {
		return observation{}, err
	}
	defer closeInto(&err, v)
	file, err := r.measure(ctx, t, nil, "check", v.dir, "--probe", "throughput")
	if err != nil {
		return observation{}, err
	}
	fioWrites, fioReads, err := fioThroughput(ctx, v.dir)
	if err != nil {
		return observation{}, err
	}
	writes := evaluate.CapacityOf(file.Recording(), metrics.WriteThroughput).Value
	reads := evaluate.CapacityOf(file.Recording(), metrics.ReadThroughput).Value
	writeError := writes/fioWrites - 1
	readError := reads/fioReads - 1
	observed := fmt.Sprintf("storebench / fio: writes %.1f / %.1f MB/s (%+.0f%%), reads %.1f / %.1f MB/s (%+.0f%%)",
		writes/1e6, fioWrites/1e6, 100*writeError, reads/1e6, fioReads/1e6, 100*readError)
	return observation{observed, min(gradeThroughput(writeError), gradeThroughput(readError))}, nil
}

// gradeThroughput grades a relative difference from fio.
func gradeThroughput(difference float64) grade {
	switch {
	case math.Abs(difference) <= throughputTolerance:
		return correct
	case difference < 0 && -difference <= maxUnderstatement:
		return pessimistic
	}
	return wrong
}

// fioThroughput returns the bytes per second that fio writes and reads in parent, with eight direct requests of
// 1 MiB in flight.
func fioThroughput(ctx context.Context, parent string) (writes, reads float64, err error) {
	dir, err := os.MkdirTemp(parent, "validate-fio-")
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	// The first job writes the whole file, because the file system would read an unwritten part without any I/O.
	out, err := output(command(ctx, "fio", "--directory="+dir, "--output-format=json", "--filename=data", "--size=128M",
		"--bs=1M", "--direct=1", "--ioengine=libaio", "--iodepth=8", "--refill_buffers",
		"--name=fill", "--rw=write",
		"--name=write", "--rw=write", "--stonewall", "--time_based", "--runtime=4",
		"--name=read", "--rw=read", "--stonewall", "--time_based", "--runtime=3"))
	if err != nil {
		return 0, 0, err
	}
	type direction struct {
		Rate float64 `json:"bw_bytes"`
	}
	var report struct {
		Jobs [3]struct{ Write, Read direction }
	}
	if err := json.Unmarshal(out, &report); err != nil {
		return 0, 0, fmt.Errorf("fio's report: %w", err)
	}
	return report.Jobs[1].Write.Rate, report.Jobs[2].Read.Rate, nil
}
