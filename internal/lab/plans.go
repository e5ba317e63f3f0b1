//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
)

// planCase is a throttled volume whose capacity is planned repeatedly.
type planCase struct {
	name   string
	faults []string
	flags  string // of the workload, without its rate
	rate   float64
}

var planCases = []planCase{
	{"1,000 IOPS", []string{"iops 1000 per 256KiB", "bandwidth 125MiB/s"}, "", 1000},
	{"1,500 IOPS", []string{"iops 1500 per 256KiB", "flush 1ms", "bandwidth 90MB/s"}, "", 1000},
	{"38 MB/s", []string{"bandwidth 38MB/s"}, "--size 8KiB --streams 3 --consumers 3", 162},
	{"gp3, five servers", gp3, "--servers 5 --streams 20 --consumers 100 --stored 500GiB --volume-size 1TiB", 2000},
	{"300 IOPS, which fails", []string{"iops 300 per 256KiB", "bandwidth 125MiB/s"}, "", 1000},
}

const (
	// maxPlanTime is the time in which a plan should answer.
	maxPlanTime = 3 * time.Minute
	// oneStep is above the ratio of any two adjacent loads of a search, and below that of any others.
	oneStep = 1.3
)

func newPlansCmd(r *runner) *cobra.Command {
	var saveDir string
	cmd := r.command("plans", "Repeat plan on throttled volumes, and check each recommended load (root; 2 to 3 min per case)", func(context.Context) (cases []testCase, _ error) {
		for _, c := range planCases {
			var recommended []float64 // by the runs so far
			plan := func(ctx context.Context, t trial) (observation, error) {
				return c.plan(ctx, r, t, cmp.Or(saveDir, r.work), &recommended)
			}
			check := func(ctx context.Context, t trial) (observation, error) {
				return c.check(ctx, r, t, cmp.Or(saveDir, r.work))
			}
			cases = append(cases,
				testCase{"plan on " + c.name, "an answer in 3 min, within one step of the earlier ones", plan},
				testCase{"check on " + c.name, "PASS at the recommended load", check})
		}
		return cases, nil
	})
	cmd.Flags().StringVar(&saveDir, "save", "", "save each result file in `DIR`; a check reads its plan from there")
	return cmd
}

// measure runs a command at a rate on a new volume, and saves its result in dir.
func (c planCase) measure(ctx context.Context, r *runner, t trial, dir, command string, rate float64) (results.File, error) {
	spec := volumeSpec{faults: c.faults, size: 6 << 30}
	file, err := r.measureVolume(ctx, t, spec, command, strings.Fields(fmt.Sprintf("--rate %g %s", rate, c.flags))...)
	if err != nil {
		return file, err
	}
	return file, t.save(file, dir)
}

// plan runs a plan, and adds its recommended rate to those of the earlier runs.
func (c planCase) plan(ctx context.Context, r *runner, t trial, dir string, rates *[]float64) (observation, error) {
	file, err := c.measure(ctx, r, t, dir, "plan", c.rate)
	if err != nil {
		return observation{}, err
	}
	rate, err := recommendedRate(file.Plan)
	if err != nil {
		return observation{}, err
	}
	*rates = append(*rates, rate)
	took := file.Plan.Ended.Sub(file.Plan.Check.Started)
	observed := fmt.Sprintf("%g msg/s after %d trials and %.0f s", rate, len(file.Plan.Trials), took.Seconds())
	agrees := slices.Max(*rates) <= oneStep*slices.Min(*rates)
	return observation{observed, correctIf(agrees && took <= maxPlanTime)}, nil
}

// check runs a full check at the load that the plan of the same run has recommended.
func (c planCase) check(ctx context.Context, r *runner, t trial, dir string) (observation, error) {
	planTrial := trial{name: strings.Replace(t.name, "check", "plan", 1)}
	planned, err := readResult(planTrial.resultPath(dir))
	if err != nil {
		return observation{}, err
	}
	rate, err := recommendedRate(planned.Plan)
	if err != nil {
		return observation{}, err
	}
	file, err := c.measure(ctx, r, t, dir, "check", rate)
	if err != nil {
		return observation{}, err
	}
	v := evaluate.OfCheck(file.Check).Verdict
	observed := fmt.Sprintf("%g msg/s: %s", rate, describeVerdict(v.Status, v.Findings))
	return observation{observed, correctIf(v.Status == results.Pass)}, nil
}

// recommendedRate returns the msg/s that a plan recommends.
func recommendedRate(plan *results.Plan) (float64, error) {
	v, limits := capacity.OfPlan(plan)
	if limits.Recommended == nil {
		return 0, fmt.Errorf("plan recommends no load: %s", describeVerdict(v.Status, v.Findings))
	}
	return limits.Recommended.Rate, nil
}
