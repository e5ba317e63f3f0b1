//go:build linux

package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"storebench/internal/sim/simrun"
	"storebench/results/measure"
)

// virtualCase holds the expected error rates of a profile, as fractions of the volumes that are at
// least a factor of 1.2 from another true verdict.
type virtualCase struct {
	profile            string
	falsePasses, wrong float64
}

var virtualCases = []virtualCase{
	{"quick", 0.0013, 0.012},
	{"raft", 0.0029, 0.009},
	{simrun.SyncAlways, 0.0044, 0.013},
}

// seedRange selects the volumes of a run.
type seedRange struct{ first, count uint64 }

func (s *seedRange) addFlags(cmd *cobra.Command) {
	cmd.Flags().Uint64Var(&s.first, "from", 1, "first `SEED`")
	cmd.Flags().Uint64Var(&s.count, "seeds", 1000, "check `N` volumes per profile")
}

func newVirtualCmd(r *runner) *cobra.Command {
	var seeds seedRange
	var verbose bool
	cmd := r.command("virtual", "Run check on random volumes in virtual time (2 to 7 min per 1,000 seeds)",
		func(context.Context) (cases []testCase, _ error) {
			for _, c := range virtualCases {
				expected := fmt.Sprintf("not significantly over %.2f%% false passes and %.1f%% wrong", 100*c.falsePasses, 100*c.wrong)
				cases = append(cases, testCase{c.profile, expected, func(ctx context.Context, _ trial) (observation, error) {
					return c.run(ctx, seeds, verbose)
				}})
			}
			return cases, nil
		})
	seeds.addFlags(cmd)
	cmd.Flags().BoolVarP(&verbose, "verbose", "v", false, "print each seed's verdict to stderr, and explain wrong ones")
	return cmd
}

// run scores the seeds in a worker process and compares the error rates with the expected ones.
func (c virtualCase) run(ctx context.Context, seeds seedRange, verbose bool) (observation, error) {
	self, err := os.Executable()
	if err != nil {
		return observation{}, err
	}
	worker := command(ctx, self, virtualWorker, c.profile,
		"--from", strconv.FormatUint(seeds.first, 10), "--seeds", strconv.FormatUint(seeds.count, 10))
	out, err := output(worker)
	if verbose {
		_, _ = os.Stderr.Write(out)
	}
	if err != nil {
		return observation{}, err
	}
	var total, wrong float64
	counts := map[simrun.Outcome]float64{}
	for lines := bufio.NewScanner(bytes.NewReader(out)); lines.Scan(); {
		var seed uint64
		var truth, verdict string
		var margin float64
		var outcome simrun.Outcome
		if _, err := fmt.Sscanf(lines.Text(), seedFormat, &seed, &truth, &margin, &verdict, &outcome); err != nil || margin <= 1 {
			continue // an explanation, or a borderline volume
		}
		counts[outcome]++
		total++
		if outcome.Wrong() {
			wrong++
		}
	}
	if total == 0 {
		return observation{}, fmt.Errorf("none of %d volumes has a clear verdict", seeds.count)
	}
	var parts []string
	for _, outcome := range simrun.Outcomes {
		parts = append(parts, fmt.Sprintf("%.0f %s", counts[outcome], outcome))
	}
	within := func(n, rate float64) bool { return measure.BinomialInterval(n, total, measure.Final).Low <= rate }
	return observation{
		observed: fmt.Sprintf("%.0f clear volumes: %s", total, strings.Join(parts, ", ")),
		correct:  within(counts[simrun.FalsePass], c.falsePasses) && within(wrong, c.wrong),
	}, nil
}

const (
	virtualWorker = "virtual-worker"
	seedFormat    = "seed %d truth %s margin %g verdict %s outcome %s"
)

// newVirtualWorkerCmd returns the hidden command that prints a line per seed. It is a separate
// process because virtual time needs a *testing.T, which a program gets only from
// testing.Main, and that never returns.
func newVirtualWorkerCmd() *cobra.Command {
	var seeds seedRange
	cmd := &cobra.Command{
		Use:    virtualWorker + " PROFILE",
		Hidden: true,
		Args:   cobra.ExactArgs(1),
		Run: func(cmd *cobra.Command, args []string) {
			simulate := func(t *testing.T) {
				for seed := seeds.first; seed < seeds.first+seeds.count && cmd.Context().Err() == nil; seed++ {
					scenario := simrun.Draw(args[0], seed)
					score := scenario.Score(scenario.Run(t))
					fmt.Fprintf(cmd.OutOrStdout(), seedFormat+"\n", seed, score.Truth, score.Margin, score.Verdict.Status, score.Outcome)
					if score.Outcome.Wrong() {
						fmt.Fprint(cmd.OutOrStdout(), score.Explain())
					}
				}
			}
			os.Args = os.Args[:1] // testing.Main parses them
			matchAll := func(_, _ string) (bool, error) { return true, nil }
			testing.Main(matchAll, []testing.InternalTest{{Name: "virtual", F: simulate}}, nil, nil)
		},
	}
	seeds.addFlags(cmd)
	return cmd
}
