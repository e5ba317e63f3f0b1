//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/profiles"
	"storebench/internal/results"
)

const (
	// maxControlAck is the ack latency on unthrottled volumes from which the machine, and not the volume, may explain a
	// broken promise.
	maxControlAck = time.Second
	// maxAttempts limits the setups of one recipe.
	maxAttempts = 4
	// etcdFsyncP99 is the bound of etcd's rule for fdatasync, in seconds.
	etcdFsyncP99 = 0.01
	// blindSeed generates the setups of the published test. With one seed, the weekly runs repeat the same setups, so that
	// a known wrong prediction has a name and any other is news.
	blindSeed = 20270102
	// keepsPromise is the expected result of the cases that gradePromise grades.
	keepsPromise = "real servers keep the verdict's promise"
)

// blindTest compares verdicts with real clusters on setups that were generated after the thresholds were fixed.
//
// check and fio run once on each setup. The real cluster runs twice, and a third time if the outcomes differ. The median
// run counts, but one lost publish in any run refutes exit code 0. A setup that breaks the promise of PASS also gets a
// control, which is the same workload on unthrottled volumes. If the test machine may have caused that, the setup is
// discarded and another is generated. The same setups score two baselines: always WARN, and fio with etcd's rule.
type blindTest struct {
	runner  *runner
	seed    uint64
	saveDir string
	valid   []setupResult
}

// setupResult is everything that was measured on a setup.
type setupResult struct {
	verdict results.Status
	check   string  // the verdict with its reasons
	fioP99  float64 // of fdatasync, in seconds
	runs    clusterRuns
	control *rehearsed // nil if every run kept the promise of PASS
}

func newBlindCmd(r *runner) *cobra.Command {
	const short = "Compare check with real clusters on 23 random setups (root and fio; 15 min per case)"
	b := &blindTest{runner: r}
	cmd := r.command("cells", short, b.cases)
	runCases := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := runCases(cmd, args)
		if len(b.valid) > 0 {
			printScores(cmd.OutOrStdout(), b.valid)
		}
		return err
	}
	cmd.Flags().Uint64Var(&b.seed, "seed", blindSeed, "generate the setups with seed `N`; a blind test needs a new one")
	cmd.Flags().StringVar(&b.saveDir, "save", "", "keep each result in `DIR`, and reuse those that are there")
	return cmd
}

// cases returns one case for each recipe.
func (b *blindTest) cases(context.Context) (cases []testCase, _ error) {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		return nil, err
	}
	for i, s := range recipes {
		name := fmt.Sprintf("%d: %s", i+1, generateSetup(p, b.seed, i, 0))
		run := func(ctx context.Context, t trial) (observation, error) { return b.runRecipe(ctx, t, p, i) }
		cases = append(cases, testCase{name, keepsPromise + "; aim: " + s.aim.name, run})
	}
	return cases, nil
}

// runRecipe measures setups of a recipe until one is not discarded. The observation lists them all.
func (b *blindTest) runRecipe(ctx context.Context, t trial, p *profiles.Profile, index int) (observation, error) {
	var observed string
	worst := discarded
	for attempt := range maxAttempts {
		c := setupTrial{generateSetup(p, b.seed, index, attempt), t, b.runner, b.saveDir}
		if attempt > 0 {
			c.name += fmt.Sprint("-redraw-", attempt)
			observed += fmt.Sprintf(" Discarded, so replaced by %s. ", c.setup)
		}
		result, err := c.measure(ctx)
		if err != nil {
			return observation{}, fmt.Errorf("%s%w", observed, err)
		}
		observed += result.String()
		if !result.isDiscarded() {
			b.valid = append(b.valid, result)
			return observation{observed, result.grade()}, nil
		}
		worst = min(worst, result.grade())
	}
	return observation{observed + " Discarded too.", worst}, nil
}

// measure runs check and fio once, and a real cluster twice, or three times if the first two disagree. A broken promise
// gets a control on unthrottled volumes.
func (c setupTrial) measure(ctx context.Context) (result setupResult, _ error) {
	verdict, err := c.check(ctx)
	if err != nil {
		return result, err
	}
	result.verdict = verdict.Status
	result.check = describeCheck(verdict)
	result.fioP99, err = reuse(c.saveDir, c.name+"-fio", func() (float64, error) { return c.volume.fioFsync(ctx, 0.99) })
	if err != nil {
		return result, err
	}
	for result.runs.needsRun() {
		run, err := c.observe(ctx, fmt.Sprint("real-", len(result.runs)+1), c.volume.faults)
		if err != nil {
			return result, err
		}
		result.runs = append(result.runs, run.after(verdict))
	}
	if slices.Max(result.runs.outcomes()) == keptPass {
		return result, nil
	}
	control, err := c.observe(ctx, "control", nil)
	result.control = &control
	return result, err
}

// fioFsync returns a quantile of the latency of fdatasync on a volume, in seconds, as etcd recommends to measure it.
func (s volumeSpec) fioFsync(ctx context.Context, quantile float64) (_ float64, err error) {
	v, err := s.mount(ctx)
	if err != nil {
		return 0, err
	}
	defer closeInto(&err, v)
	latencies, err := fioCase{dir: v.dir, writes: 1000}.runFio(ctx)
	if err != nil {
		return 0, err
	}
	return latencies.Quantile(quantile), nil
}

// clusterRuns are the repeated runs of a real cluster with one workload and volume.
type clusterRuns []rehearsed

// outcomes returns those of the runs, the best first.
func (runs clusterRuns) outcomes() (all []outcome) {
	for _, run := range runs {
		all = append(all, run.Outcome)
	}
	slices.Sort(all)
	return all
}

// needsRun reports whether the second run is missing, or a third because two disagree.
func (runs clusterRuns) needsRun() bool {
	outcomes := runs.outcomes()
	return len(outcomes) < 2 || len(outcomes) == 2 && outcomes[0] != outcomes[1]
}

// outcome returns that of the median run, or lostPublishes if any run had that: no verdict may allow it even once.
func (runs clusterRuns) outcome() outcome {
	outcomes := runs.outcomes()
	if slices.Contains(outcomes, lostPublishes) {
		return lostPublishes
	}
	return outcomes[len(outcomes)/2]
}

// grade grades the verdict of check. A discarded setup can be listed as known, so it is wrong instead if check exited 0
// and the cluster kept no promise.
func (r setupResult) grade() grade {
	real := r.runs.outcome()
	wrongExitZero := exitsZero(r.verdict) && real > keptWarn
	if r.isDiscarded() && !wrongExitZero {
		return discarded
	}
	return gradePromise(r.verdict, real)
}

// isDiscarded reports whether the machine may have broken the promise: the control stalled too, or the CPUs were
// saturated in each of the worst runs.
func (r setupResult) isDiscarded() bool {
	if r.control == nil {
		return false
	}
	worst := slices.Max(r.runs.outcomes())
	slowWithSpareCPUs := slices.ContainsFunc(r.runs, func(run rehearsed) bool {
		return run.Outcome == worst && run.CPUBusy < maxCPUBusy
	})
	controlStalled := r.control.Outcome == lostPublishes || r.control.MaxAck >= maxControlAck.Seconds()
	return controlStalled || !slowWithSpareCPUs
}

func (r setupResult) String() string {
	var runs []string
	for _, run := range r.runs {
		runs = append(runs, run.String())
	}
	text := fmt.Sprintf("%s. fio p99 %.1f ms. Real: %s.", r.check, 1e3*r.fioP99, strings.Join(runs, "; "))
	if r.control != nil {
		text += fmt.Sprintf(" Control: %s.", r.control)
	}
	return text
}

// predictors are check and the two baselines that it should beat.
var predictors = []struct {
	name    string
	verdict func(setupResult) results.Status
}{
	{"check", func(r setupResult) results.Status { return r.verdict }},
	{"always WARN", func(setupResult) results.Status { return results.Warn }},
	{"fio, p99 < 10 ms", func(r setupResult) results.Status {
		if r.fioP99 < etcdFsyncP99 {
			return results.Pass
		}
		return results.Fail
	}},
}

// printScores prints how many setups had each outcome, by predictor and verdict, and how many refute the verdict.
func printScores(out io.Writer, setups []setupResult) {
	fmt.Fprintln(out)
	printHeader(out, "predictor", "verdict", keptPass.String(), keptWarn.String(), keptNone.String(), lostPublishes.String(), "refuted")
	for _, p := range predictors {
		sorted := slices.SortedFunc(slices.Values(setups), func(a, b setupResult) int { return int(p.verdict(a) - p.verdict(b)) })
		for _, same := range results.GroupBy(sorted, p.verdict) {
			verdict := p.verdict(same[0])
			var counts [lostPublishes + 1]int
			refuted := 0
			for _, c := range same {
				real := c.runs.outcome()
				counts[real]++
				g := gradePromise(verdict, real)
				if g == wrong || g == falseFail {
					refuted++
				}
			}
			row := []string{p.name, strings.ToUpper(verdict.String())}
			for _, n := range append(counts[:], refuted) {
				row = append(row, fmt.Sprint(n))
			}
			printRow(out, row...)
		}
	}
}

// maxCPUBusy is the CPU utilization from which a run cannot show a fault of the volume. It is a part of the
// published protocol, and so does not follow the rules under test.
const maxCPUBusy = 0.9
