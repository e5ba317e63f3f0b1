//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/results"
	"storebench/internal/results/benchmark"
	"storebench/internal/results/evaluate"
)

// benchArgs are those of the README's benchmark.
var benchArgs = []string{"--concurrency", "1,8,64", "--io-semaphore", "4,16,4096"}

func newBenchCmd(r *runner) *cobra.Command {
	var dir, saveDir string
	cmd := r.command("bench", "Test whether bench's smallest safe I/O semaphore size repeats (root; 1 to 4 min per case)", func(context.Context) ([]testCase, error) {
		expect := func(name string, want int, measure func(context.Context, trial) (results.File, error)) testCase {
			return testCase{name, describeSize(want), func(ctx context.Context, t trial) (observation, error) {
				run, err := measure(ctx, t)
				if err == nil {
					err = t.save(run, saveDir)
				}
				if err != nil {
					return observation{}, err
				}
				return observeSemaphore(run.Bench, want)
			}}
		}
		return []testCase{
			expect("healthy disk", 4, func(ctx context.Context, t trial) (results.File, error) {
				return r.measure(ctx, t, nil, append([]string{"bench", dir}, benchArgs...)...)
			}),
			expect("flush 20 ms", 16, func(ctx context.Context, t trial) (results.File, error) {
				return r.measureVolume(ctx, t, faulty("flush 20ms"), "bench", benchArgs...)
			}),
			expect("flush 300 ms", noSafeSize, func(ctx context.Context, t trial) (results.File, error) {
				return r.measureVolume(ctx, t, faulty("flush 300ms"), "bench", benchArgs...)
			}),
		}, nil
	})
	cmd.Flags().StringVar(&dir, "dir", os.TempDir(), "a `DIR` on a healthy disk")
	cmd.Flags().StringVar(&saveDir, "save", "", "save each result file in `DIR`")
	return cmd
}

// noSafeSize stands for the answer that no size of the I/O semaphore is safe.
const noSafeSize = 0

func describeSize(size int) string {
	if size == noSafeSize {
		return "no safe size"
	}
	return fmt.Sprint("size ", size)
}

// observeSemaphore returns the smallest safe size of the I/O semaphore in a benchmark.
func observeSemaphore(run *results.Bench, want int) (observation, error) {
	answer := benchmark.AnswerOf(benchmark.Tables(run))
	deciding := answer.Deciding()
	if deciding == nil {
		return observation{}, fmt.Errorf("run %s judged no semaphore size", run.ID)
	}
	size := noSafeSize
	if safe := answer.SmallestSafe(); safe != nil {
		size = safe.Size
	}
	if deciding.Safety == benchmark.Undecided {
		return observation{describeSize(size), undecided}, nil
	}
	return observation{describeSize(size), correctIf(size == want)}, nil
}

// gateCase is a volume before and after a change.
type gateCase struct {
	name          string
	before, after []string // faults
	regressed     string   // the ID of a metric that must fail the gate, if any
}

var (
	// throttled has an fsync latency of about 6.5 ms.
	throttled = []string{"iops 3000", "flush 2ms", "bandwidth 125MB/s"}

	gateCases = []gateCase{
		{"unchanged", throttled, throttled, ""},
		{"40% fewer IOPS", throttled, []string{"iops 1800", "flush 2ms", "bandwidth 125MB/s"}, "write_iops"},
		{"twice the fsync latency", throttled, []string{"iops 3000", "flush 5200us", "bandwidth 125MB/s"}, "fsync.p50"},
		{"40% less read throughput", throttled, append(slices.Clone(throttled), "bandwidth 75MB/s on read"), "read_throughput"},
		// On these, the CPUs that simulate the disk limit the other metrics.
		{"same IOPS limit only", []string{"iops 1000"}, []string{"iops 1000"}, ""},
		{"same flush delay only", []string{"flush 3ms"}, []string{"flush 3ms"}, ""},
	}
)

func newGateCmd(r *runner) *cobra.Command {
	var saveDir string
	cmd := r.command("gate", "Run the regression gate with --fail-on-regression on throttled volumes (root; 1 min per case)", func(context.Context) (cases []testCase, _ error) {
		for _, c := range gateCases {
			expected := "PASS or WARN"
			if c.regressed != "" {
				expected = "FAIL: " + c.regressed
			}
			cases = append(cases, testCase{c.name, expected, func(ctx context.Context, t trial) (observation, error) { return c.run(ctx, r, t, saveDir) }})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "save each result file in `DIR`")
	return cmd
}

// run checks the changed volume against a history with one run from before the change, which is recorded once.
func (c gateCase) run(ctx context.Context, r *runner, t trial, saveDir string) (observation, error) {
	check := func(faults []string, history string) (results.File, error) {
		flags := []string{"--history", history, "--label", "class=throttled", "--fail-on-regression", "20%"}
		return r.measureVolume(ctx, t, faulty(faults...), "check", slices.Concat(quick, flags)...)
	}
	before := filepath.Join(r.work, nonSlug.ReplaceAllString(strings.Join(c.before, " "), "-"))
	if _, err := os.Stat(before); err != nil {
		if _, err := check(c.before, before); err != nil {
			return observation{}, err
		}
	}
	history := filepath.Join(t.dir, "history")
	if err := os.CopyFS(history, os.DirFS(before)); err != nil {
		return observation{}, err
	}
	run, err := check(c.after, history)
	if err == nil {
		err = t.save(run, saveDir)
	}
	if err != nil {
		return observation{}, err
	}
	gate := run.Check.Gate()
	if gate.Baseline.Good == 0 {
		return observation{}, errors.New("the run before the change is no baseline")
	}
	status := evaluate.OfCheck(run.Check).Verdict.Status
	observed := describeNight(run.Check.Volumes[0])
	if c.regressed == "" {
		return observation{observed, gradeStatus(status, qualifies)}, nil
	}
	named := slices.ContainsFunc(gate.Changes, func(x results.Change) bool {
		return x.ID == c.regressed && x.Outcome == results.Regressed
	})
	return observation{observed, correctIf(status == results.Fail && named)}, nil
}
