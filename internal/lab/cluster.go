//go:build linux

package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/text/units"
)

// clusterCase is a throttled volume, and a workload of which plan finds the recommended load and the limit.
type clusterCase struct {
	faults                         []string
	kind                           string
	streams, consumers, keys, size int
	rate                           int
	syncAlways                     bool
}

// generateClusterCases returns n random cases that are limited by IOPS, throughput and fsync in turn. The
// kind changes after every three cases, and is a stream, a work queue or a KV bucket. The volumes are slow
// and the workloads light, so that two CPUs suffice.
func generateClusterCases(seed uint64, n int) (cases []clusterCase) {
	random := rand.New(rand.NewPCG(seed, 0))
	between := func(low, high int) int { return low + random.IntN(high-low+1) }
	for i := range n {
		kinds := []string{workload.KindStream, workload.KindWorkQueue, workload.KindKV}
		c := clusterCase{kind: kinds[i/3%3], streams: between(2, 4), size: 256 << between(0, 3)}
		switch i % 3 {
		case 0: // a consumer writes its state at most 10 times per second, so only many can exceed the IOPS
			iops := 10 * between(20, 40)
			c.faults = []string{fmt.Sprintf("iops %d", iops)}
			c.consumers = iops * between(16, 24) / 100
			c.rate = c.consumers * between(1, 2)
			if c.kind == workload.KindKV { // watchers write nothing
				c.kind = workload.KindStream
			}
		case 1:
			megabytes := between(20, 50)
			c.consumers = c.streams
			c.size = 8 << 10 << between(0, 2)
			c.faults = []string{fmt.Sprintf("bandwidth %dMB/s", megabytes)}
			c.rate = megabytes * between(30, 70) * 1000 / c.size
		default:
			// With flush latency alone, concurrent fsyncs scale beyond the CPUs.
			c.faults = []string{fmt.Sprintf("flush %dus", 250*between(2, 5)), fmt.Sprintf("iops %d", 50*between(14, 20))}
			c.syncAlways = true
			c.consumers = c.streams
			c.rate = c.streams * between(20, 40)
		}
		if c.kind == workload.KindKV {
			c.keys = c.streams * 100 * between(2, 5)
		}
		cases = append(cases, c)
	}
	return cases
}

// flags returns the workload flags of the case.
func (c clusterCase) flags() string {
	text := fmt.Sprintf("--kind %s --rate %d --size %v --streams %d --consumers %d", c.kind, c.rate, units.Size(c.size), c.streams, c.consumers)
	if c.keys > 0 {
		text += fmt.Sprintf(" --keys %d", c.keys)
	}
	if c.syncAlways {
		text += " --sync always"
	}
	return text
}

func newClusterCmd(r *runner) *cobra.Command {
	var plans string
	var seed uint64
	var count int
	cmd := r.command("cluster", "Run the load that plan recommends on a real 3-node cluster (root; 10 min per case)",
		func(context.Context) (cases []testCase, _ error) {
			const expected = "the median run keeps the promise of PASS, and every run that of WARN"
			for i, c := range generateClusterCases(seed, count) {
				name := fmt.Sprintf("%d: %s %s", i+1, strings.Join(c.faults, ", "), c.flags())
				cases = append(cases, testCase{name, expected, func(ctx context.Context, t trial) (observation, error) { return c.run(ctx, r, t, plans) }})
			}
			return cases, nil
		})
	cmd.Flags().Uint64Var(&seed, "seed", 1, "generate the cases with seed `N`")
	cmd.Flags().IntVar(&count, "cells", 4, "generate `N` cases")
	cmd.Flags().StringVar(&plans, "plans", "", "keep the result file of each plan in `DIR`, and reuse those that are there")
	return cmd
}

// plan returns the plan of the case: from dir if it is there, and otherwise a new one, which it saves
// unless dir is empty.
func (c clusterCase) plan(ctx context.Context, r *runner, t trial, dir string) (results.File, error) {
	path := filepath.Join(dir, t.name+".json.zst")
	if saved, err := os.ReadFile(path); dir != "" && err == nil {
		return results.Read(path, bytes.NewReader(saved))
	}
	run, err := r.measureVolume(ctx, t, faulty(c.faults...), "plan", strings.Fields(c.flags())...)
	if err == nil && dir != "" {
		err = saveResult(run, path)
	}
	return run, err
}

// run plans the capacity of a volume, and then rehearses the recommended load. It repeats
// the rehearsal as the blind test does.
func (c clusterCase) run(ctx context.Context, r *runner, t trial, plans string) (observation, error) {
	run, err := c.plan(ctx, r, t, plans)
	if err != nil {
		return observation{}, err
	}
	v, plan := capacity.OfPlan(run.Plan)
	if plan.Contradiction != nil {
		const format = "plan recommends no load, because %g msg/s did worse than %g msg/s."
		return observation{fmt.Sprintf(format, plan.Contradiction[0].Rate, plan.Contradiction[1].Rate), undecided}, nil
	}
	if plan.Recommended == nil {
		return observation{}, fmt.Errorf("plan recommends no load: %s", describeVerdict(v.Status, v.Findings))
	}
	limit := fmt.Sprint(plan.Limit.Rate)
	if plan.LimitAtLeast {
		limit = "at least " + limit
	}
	observed := fmt.Sprintf("plan (%.0f s): recommended %g msg/s, limit %s msg/s.",
		run.Plan.Check.Since(run.Plan.Ended), plan.Recommended.Rate, limit)
	servers := deployment{workload: run.Plan.Check.Workload.At(workload.Scenario{Rate: plan.Recommended.Factor}), disk: faulty(c.faults...)}
	servers.workload.Server.Version = "" // the embedded one, which the plan has recorded
	var runs clusterRuns
	for runs.needsRun() {
		_, result, err := servers.rehearse(ctx, r, t)
		if err != nil {
			return observation{}, fmt.Errorf("%s %w", observed, err)
		}
		observed += fmt.Sprintf(" Cluster: %s.", result)
		runs = append(runs, result)
	}
	return observation{observed, gradeRecommendation(runs)}, nil
}

// gradeRecommendation grades the runs at a recommended load. Election timers are random, so one slow failover does
// not refute it.
func gradeRecommendation(runs clusterRuns) grade {
	return correctIf(runs.outcome() == keptPass && slices.Max(runs.outcomes()) <= keptWarn)
}
