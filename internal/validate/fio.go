//go:build linux

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"storebench/results/measure"
)

// fioCase compares the fsync probe with fio on the same job: appends of 2,300 bytes with
// an fdatasync after each, as etcd recommends for testing a disk.
type fioCase struct {
	name    string
	dir     string   // empty for --dir
	wrapper []string // executes both programs
	// p50 and p99 are the largest accepted relative differences.
	p50, p99 float64
}

var fioCases = []fioCase{
	{name: "plain disk", p50: 0.05, p99: 0.15},
	// strace adds the same delay to both programs. A tmpfs adds no noise of its own.
	{name: "fdatasync of 10 ms", dir: "/dev/shm", p50: 0.05, p99: 0.05, wrapper: []string{
		"strace", "-f", "-qq", "-o", "/dev/null", "--seccomp-bpf", "-e", "trace=fdatasync", "-e", "inject=fdatasync:delay_exit=10000", "--",
	}},
}

func newFioCmd(r *runner) *cobra.Command {
	var dir string
	var turns int
	cmd := r.command("fio", "Compare fsync latency with fio (needs fio and strace; 1 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			for _, c := range fioCases {
				if c.dir == "" {
					c.dir = dir
				}
				expected := fmt.Sprintf("p50 within %.0f%%, p99 within %.0f%%", 100*c.p50, 100*c.p99)
				cases = append(cases, testCase{c.name, expected, func(ctx context.Context, t trial) (observation, error) {
					return c.run(ctx, r, t, turns)
				}})
			}
			return cases, nil
		})
	cmd.Flags().StringVar(&dir, "dir", "/var/tmp", "`DIR` on the plain disk")
	cmd.Flags().IntVar(&turns, "turns", 10, "run each program `N` times per case, alternating")
	return cmd
}

// run alternates between the two programs in turns of equal length, so that both see the
// disk in the same state, and compares the percentiles of all turns together.
func (c fioCase) run(ctx context.Context, r *runner, t trial, turns int) (observation, error) {
	own, fio := &measure.Distribution{}, fioHistogram{}
	for range turns {
		length, err := c.storebenchTurn(ctx, r, t, own)
		if err != nil {
			return observation{}, err
		}
		if err := c.fioTurn(ctx, length, fio); err != nil {
			return observation{}, err
		}
	}
	if own.Count() == 0 || fio.count() == 0 {
		return observation{}, fmt.Errorf("storebench has %d samples and fio %d", own.Count(), fio.count())
	}
	a := observation{observed: fmt.Sprintf("storebench / fio: %d / %d samples", own.Count(), fio.count()), correct: true}
	for _, p := range []struct{ quantile, tolerance float64 }{{0.5, c.p50}, {0.99, c.p99}} {
		got, want := own.Quantile(p.quantile), fio.quantile(p.quantile)
		difference := got/want - 1
		a.observed += fmt.Sprintf(", p%.0f %.0f / %.0f µs (%+.1f%%)", 100*p.quantile, 1e6*got, 1e6*want, 100*difference)
		a.correct = a.correct && math.Abs(difference) <= p.tolerance
	}
	return a, nil
}

// storebenchTurn adds one round of the fsync probe to latencies and returns its length.
func (c fioCase) storebenchTurn(ctx context.Context, r *runner, t trial, latencies *measure.Distribution) (time.Duration, error) {
	run, err := r.measure(ctx, t, c.wrapper, "bench", c.dir, "--probe", "fsync", "--concurrency", "1", "--rounds", "1")
	if err != nil {
		return 0, err
	}
	for _, m := range run.Measurements() {
		if m.Metric == "fdatasync" && len(m.Rounds) == 1 {
			round := m.Rounds[0]
			return time.Duration(round.Elapsed * float64(time.Second)), latencies.MergeTotals(round.Distribution)
		}
	}
	return 0, errors.New("storebench measured no fdatasync")
}

// fioTurn runs fio for the given time and adds its fdatasync latencies to h.
func (c fioCase) fioTurn(ctx context.Context, length time.Duration, h fioHistogram) (err error) {
	dir, err := os.MkdirTemp(c.dir, "validate-fio-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	out, err := output(command(ctx, slices.Concat(c.wrapper, []string{
		"fio", "--name=etcd", "--rw=write", "--ioengine=sync", "--fdatasync=1", "--fallocate=none", "--size=1g", "--bs=2300",
		fmt.Sprintf("--runtime=%dms", length.Milliseconds()), "--directory=" + dir, "--output-format=json+",
	})...))
	if err != nil {
		return err
	}
	var report struct {
		Jobs []struct {
			Sync struct {
				Latency struct{ Bins fioHistogram } `json:"lat_ns"`
			}
		}
	}
	if err := json.Unmarshal(out, &report); err != nil {
		return fmt.Errorf("fio's report: %w", err)
	}
	for _, job := range report.Jobs {
		for latency, n := range job.Sync.Latency.Bins {
			h[latency] += n
		}
	}
	return nil
}

// fioHistogram counts operations by latency.
type fioHistogram map[time.Duration]int64

func (h fioHistogram) count() (total int64) {
	for _, n := range h {
		total += n
	}
	return total
}

// quantile returns a quantile in seconds.
func (h fioHistogram) quantile(q float64) float64 {
	remaining := q * float64(h.count())
	for _, latency := range slices.Sorted(maps.Keys(h)) {
		if remaining -= float64(h[latency]); remaining <= 0 {
			return latency.Seconds()
		}
	}
	return math.NaN()
}
