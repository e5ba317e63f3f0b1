// Package engine implements check, plan and bench. Each is a function that builds steps, has package runner
// run them, and returns its own type of result.
package engine

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/internal/suggest"
	"storebench/internal/units"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/capacity"
	"storebench/results/compare"
	"storebench/results/evaluate"
)

// Request describes a check.
type Request struct {
	// Profile has the workload to run, whose server has been resolved; see ResolveServer.
	Profile *profiles.Profile
	// Thresholds are the user's. They replace or add to those of the profile.
	Thresholds []profiles.Threshold
	// Duration is the time that the selected steps should take on a healthy volume. With 0, all steps
	// together take that of the profile.
	Duration time.Duration
	// Concurrency is that of fsync, lastChecksum and WriteFullState; 0 is 1.
	Concurrency int
	// Only and Skip select steps by name.
	Only, Skip []string
	// FailFast ends a check once it is certain to fail. A soak ignores it.
	FailFast bool
	// Baseline is an earlier run to compare with, or nil.
	Baseline *compare.Baseline
	// Runner says where the steps run. The engine sets its time limit and its schedule.
	runner.Runner
}

func (r Request) concurrency() int { return max(1, r.Concurrency) }

// slowVolumeTime is how much longer than its duration a check may take. On a slow volume, rounds need
// longer for their setup and cleanup.
const slowVolumeTime = 4 * time.Minute

// linuxSteps serve only the verdict, which other systems do not get. Windows cannot start a test cluster either.
var linuxSteps = []string{"dir-sync", "write-iops", "throughput", "failover", "startup", "cluster", "publish-rate"}

// Check runs the steps of a profile. An error means that there is no result; see runner.Runner.Run.
func Check(ctx context.Context, req Request) (*results.Run, error) {
	if !req.Host.Qualifies() {
		for _, name := range req.Profile.Steps {
			if slices.Contains(linuxSteps, name) {
				req.Skip = append(slices.Clip(req.Skip), name)
			}
		}
	}
	c, err := Prepare(req)
	if err != nil {
		return nil, err
	}
	run, err := c.run(ctx, req.FailFast && !req.Profile.Soak)
	if err == nil && req.Baseline != nil {
		req.Baseline.Apply(run)
	}
	return run, err
}

// Prepared is a valid check that has not run.
type Prepared struct {
	// Run has the workload, the thresholds that apply to it, and all steps, including the skipped ones.
	Run    results.Run
	Steps  []runner.Step // those that will run
	Runner runner.Runner
}

// Prepare builds the steps and the thresholds of a check, and touches no volume. Its errors are usage errors.
func Prepare(req Request) (*Prepared, error) {
	p := req.Profile
	c := &Prepared{Runner: req.Runner, Run: results.Run{
		Profile:  results.Profile{Name: p.Name, Version: p.Version, Soak: p.Soak},
		Workload: p.Workload, Concurrency: req.concurrency(),
	}}
	if err := c.addSteps(req); err != nil {
		return nil, cmderr.AsUsage(err)
	}
	if err := c.addThresholds(req); err != nil {
		return nil, cmderr.AsUsage(err)
	}
	duration := cmp.Or(req.Duration, time.Duration(p.Duration))
	c.Run.Profile.Duration = units.Duration(duration)
	if c.Runner.Soak, c.Runner.TimeLimit = p.Soak, duration; !p.Soak {
		c.Runner.TimeLimit += slowVolumeTime
	}
	c.Runner.Notes = slices.Concat(c.Runner.Notes, clusterNotes(req.Runner, p.Workload.Server, c.Steps))
	if req.Baseline != nil {
		c.Run.Host, c.Run.Tool = req.Host, req.Tool
		return c, cmderr.AsUsage(req.Baseline.CheckCompatible(&c.Run))
	}
	return c, nil
}

// addSteps builds the steps of the profile, selects among them and scales their rounds.
func (c *Prepared) addSteps(req Request) error {
	only, err := findSteps("--probe", req.Only, req.Profile)
	if err != nil {
		return err
	}
	skip, err := findSteps("--skip", req.Skip, req.Profile)
	if err != nil {
		return err
	}
	var all, filling []runner.Step // the latter fill the duration
	var selected []bool
	for i, name := range req.Profile.Steps {
		at := slices.Index(StepNames(), name)
		if at < 0 {
			return fmt.Errorf("profile %s: unknown step %q%s; expected one of %s",
				req.Profile.Name, name, suggest.Hint(name, StepNames()), strings.Join(StepNames(), ", "))
		}
		kind := stepKinds[at]
		if kind.only != nil && !kind.only(req.Profile.Workload) {
			continue
		}
		s := kind.step(req)
		chosen := (only == nil || slices.Contains(only, i)) && !slices.Contains(skip, i)
		runs := chosen && (!req.AllowLive || s.Probe.Info().RateLimited)
		all, selected = append(all, s), append(selected, runs)
		if req.Duration > 0 && runs || req.Duration == 0 && kind.only == nil {
			filling = append(filling, s)
		}
	}
	scale := scaleTo(req, filling)
	for i, s := range all {
		s = scale(s)
		described := s.Describe()
		if described.Skipped = !selected[i]; selected[i] {
			c.Steps = append(c.Steps, s)
		}
		c.Run.Steps = append(c.Run.Steps, described)
	}
	if !slices.ContainsFunc(c.Steps, func(s runner.Step) bool { return s.Rounds > 0 }) {
		return fmt.Errorf("no steps to run: the canary only watches the others, and --allow-live permits only " +
			"fsync and a light workload")
	}
	return nil
}

// findSteps returns the positions in p of the steps that a flag names.
func findSteps(flag string, names []string, p *profiles.Profile) (positions []int, _ error) {
	for _, name := range names {
		i := indexOfName(p.Steps, name)
		if i < 0 {
			return nil, fmt.Errorf("%s %q: profile %s has no such step%s; expected one of %s",
				flag, name, p.Name, suggest.Hint(name, p.Steps), strings.Join(p.Steps, ", "))
		}
		positions = append(positions, i)
	}
	return positions, nil
}

// scaleTo returns a function that scales the rounds of a step, so that steps fill the duration of the run.
func scaleTo(req Request, steps []runner.Step) func(runner.Step) runner.Step {
	duration := float64(cmp.Or(req.Duration, time.Duration(req.Profile.Duration)))
	length, count := 1.0, 1.0 // the factors for the length and the number of the rounds
	if total, measuring := runner.PlannedTime(steps); req.Profile.Soak {
		// A short soak keeps enough rounds to show a change, and a long one few enough for the result file.
		hours := duration / float64(time.Hour)
		count = min(6, max(0.5, hours))
		length = hours / count
	} else if measuring > 0 {
		// Setup does not shrink with the rounds. If it leaves too little, they get half of their share.
		length = max(1+(duration-float64(total))/float64(measuring), duration/float64(total)/2)
	}
	if math.Abs(length-1) < 0.05 {
		length = 1
	}
	return func(s runner.Step) runner.Step {
		s.Rounds = int(math.Ceil(float64(s.Rounds) * count))
		s.Duration, s.Warmup = scaled(s.Duration, length), scaled(s.Warmup, min(1, length))
		return s
	}
}

// scaled multiplies d, and rounds it up to milliseconds.
func scaled(d time.Duration, factor float64) time.Duration {
	return time.Duration(math.Ceil(float64(d)*factor/float64(ms))) * ms
}

// addThresholds adds those of the profile that apply, and then the user's. One that no step measures is an
// error, unless it is inherited.
func (c *Prepared) addThresholds(req Request) error {
	for _, t := range req.Profile.Thresholds {
		measured, unsupported := c.Run.StepOf(t.Metric).Name != "", unsupportedReason(t, req.Server)
		switch {
		case !t.When.Holds(c.Run.Workload), !measured && t.Inherited:
		case !measured:
			return fmt.Errorf("profile %s: threshold %q: no step measures %s with this workload",
				req.Profile.Name, t, t.Metric)
		case unsupported != "":
			note := fmt.Sprintf("threshold %s was not evaluated: %s", t, unsupported)
			c.Runner.Notes = append(slices.Clip(c.Runner.Notes), note)
		default:
			c.Run.Thresholds = append(c.Run.Thresholds, t)
		}
	}
	for _, t := range req.Thresholds {
		if reason := unsupportedReason(t, req.Server); reason != "" {
			return fmt.Errorf("threshold %q: %s", t, reason)
		}
	}
	return c.Run.Override(req.Thresholds...)
}

// MinVolumeSize returns the size of the smallest new volume on which the check can run.
func (c *Prepared) MinVolumeSize() (float64, error) {
	need, reserve := runner.MinimumFootprint(c.Steps), c.Runner.Reserve
	return capacity.ScratchSize(need.Bytes, need.Files, reserve.Bytes, reserve.Fraction)
}

// runSteps is replaced by tests that simulate a volume.
var runSteps = runner.Runner.Run

// run runs the steps. With failFast, it ends once a failure is certain.
func (c *Prepared) run(ctx context.Context, failFast bool) (*results.Run, error) {
	r, stoppedEarly := c.Runner, false
	if failFast {
		r.Failed = func(rec *results.Recording) (certain bool, suspect string) {
			stoppedEarly, suspect = evaluate.CertainFailure(c.result(rec))
			return stoppedEarly, suspect
		}
	}
	if !r.Soak {
		r.Undecided = func(rec *results.Recording) []string { return evaluate.UndecidedSteps(c.result(rec)) }
	}
	rec, err := runSteps(r, ctx, c.Steps)
	if err != nil {
		return nil, err
	}
	run := c.result(rec)
	run.StoppedEarly = stoppedEarly
	return run, nil
}

// result returns the run with what the runner has recorded. Steps that the runner did not get, and
// rounds that c.Run has already, stay.
func (c *Prepared) result(rec *results.Recording) *results.Run {
	run := c.Run
	run.Recording, run.Steps = *rec, slices.Clone(c.Run.Steps)
	run.Rounds = slices.Concat(c.Run.Rounds, rec.Rounds)
	for _, ran := range rec.Steps {
		run.Steps[slices.IndexFunc(run.Steps, func(s results.Step) bool { return s.Name == ran.Name })] = ran
	}
	return &run
}
