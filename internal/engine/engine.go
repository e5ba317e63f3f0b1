// Package engine turns a Request into a run. It expands the profile into steps, and has one
// driver for each kind of run: check, soak, bench and capacity plan. The drivers only choose rounds;
// package runner executes them.
package engine

import (
	"context"
	"slices"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/internal/engine/task"
	"storebench/profiles"
	"storebench/results"
)

// Mode is a kind of run: Check, Capacity or *Bench.
type Mode interface {
	// newJob validates and plans a run. It may change req, but not what req points to, and
	// leaves the time limit in req.MaxDuration.
	newJob(req *Request) (*job, error)
}

// job is a planned run.
type job struct {
	steps  []*runner.Step
	driver runner.Driver
	policy runner.Policy
	result *results.Run // prefilled with what is known before the run
}

// Run plans and executes req, and returns its result. See runner.Runner.Run for errors and cleanup.
func Run(ctx context.Context, req Request) (*results.Run, error) {
	r, driver, err := newRunner(req)
	if err != nil {
		return nil, err
	}
	return r.Run(ctx, driver)
}

// TimeLimit validates and plans req without running it, and returns the longest that it may take.
func TimeLimit(req Request) (time.Duration, error) {
	r, _, err := newRunner(req)
	if err != nil {
		return 0, err
	}
	return r.MaxDuration, nil
}

// newRunner validates and plans req, and returns the runner and the driver that execute it.
func newRunner(req Request) (*runner.Runner, runner.Driver, error) {
	if req.Mode == nil {
		req.Mode = Check{}
	}
	j, err := req.Mode.newJob(&req)
	if err != nil {
		return nil, nil, err
	}
	r := runner.New(runner.Config{
		Dir: req.Dir, MemoryDir: req.MemoryDir, ServerProgram: req.Server.Program, ServerVersion: req.Server.Version,
		MaxDuration: req.MaxDuration, Reserve: req.Reserve,
		AllowLive: req.AllowLive, Precondition: req.Precondition, Observe: req.Observe,
	}, j.policy, j.steps, j.result)
	if req.Baseline != nil {
		if err := req.Baseline.CheckCompatible(r.Result()); err != nil {
			return nil, nil, cmderr.AsUsage(err)
		}
	}
	return r, j.driver, nil
}

// baseJob returns a job with the default policy and no driver. The result file records profile.
func baseJob(req *Request, profile profiles.Profile, p *plan) *job {
	return &job{
		steps: p.steps,
		policy: runner.Policy{
			MaxOverrun: task.StallTimeout,
			Hints:      runner.Hints{LiveData: "measure an empty volume of the same kind", LessSpace: smallerWorkloadHint},
		},
		result: &results.Run{
			Tool: req.Tool, Host: req.Host, Labels: req.Labels, Profile: profile,
			Semaphore:      results.Semaphore{Source: req.SemaphoreSource, Version: req.ServerVersion, Fixed: req.hasFixedSemaphore()},
			SkippedMetrics: skippedMetrics(req.Options, p.skipped),
			Skipped:        p.skipped, Notes: slices.Concat(req.Notes, p.notes),
		},
	}
}

// smallerWorkloadHint is the hint for a run whose workload determines the space that it needs.
const smallerWorkloadHint = "a smaller workload, --min-free"

// canonicalProfile validates the profile of a run that has thresholds. It returns a copy whose
// thresholds all apply.
func canonicalProfile(o Options) (p profiles.Profile, err error) {
	if err := checkConcurrency(o); err != nil {
		return p, err
	}
	if err := o.Profile.Validate(); err != nil {
		return p, cmderr.Usagef("profile %s: %w", o.Profile.Name, err)
	}
	p = *o.Profile
	p.Thresholds, err = applicableThresholds(o)
	return p, err
}
