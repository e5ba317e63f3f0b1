package engine

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
)

// Capacity is a check that also measures latency at several message rates, for a capacity report.
type Capacity struct{}

// loadFractions are the message rates of the latency curve, as fractions of the sustainable rate.
var loadFractions = []float64{0.25, 0.5, 0.75, 1, 1.5}

func (Capacity) newJob(req *Request) (*job, error) {
	if req.Profile.Soak {
		return nil, cmderr.Usagef("profile %s is a soak test: choose another --profile for plan", req.Profile.Name)
	}
	j, err := Check{}.newJob(req)
	if err != nil {
		return nil, err
	}
	d := &capacityDriver{checkDriver: j.driver.(*checkDriver)}
	j.driver, j.result.Plan = d, &d.plan
	return j, nil
}

// capacityDriver adds steps at several message rates, once the profile's steps have shown which rate
// the volume sustains.
type capacityDriver struct {
	*checkDriver
	plan results.Plan
}

// Schedule implements runner.Driver.
func (d *capacityDriver) Schedule(ctx context.Context, r *runner.Runner) {
	d.plan.Reserve = r.Space().Reserve
	d.runPlanned(ctx, r)
	writes := "consumer-state"
	if d.profile.Workload.Consumers == 0 {
		writes = "block-write"
	}
	if c := evaluate.Run(r.Result()).Capacity; c != nil && c.Rate > 0 {
		for _, fraction := range loadFractions {
			rate, _ := strconv.ParseFloat(strconv.FormatFloat(fraction*min(c.Rate, maxCurveRate), 'g', 3, 64), 64) // cannot fail
			if err := errors.Join(d.measureLoad(ctx, r, writes, rate), d.measureLoad(ctx, r, "block-sync", rate)); err != nil {
				r.Note("latency at %v msg/s was not measured: %v", rate, err)
			}
		}
	}
}

// maxCurveRate, in msg/s, keeps the latency curve below the rate at which a small machine is CPU-bound.
const maxCurveRate = 20_000

// measureLoad runs one round of a probe with the workload at another message rate.
func (d *capacityDriver) measureLoad(ctx context.Context, r *runner.Runner, probe string, rate float64) error {
	o, profile := d.req.Options, d.profile
	profile.Workload.Rate, o.Profile = rate, &profile
	spec, err := newStepSpec(profiles.Step{
		Name: results.LoadStep, Probe: probe, Rounds: 1, Informative: true,
		Duration: profiles.Duration(2 * time.Second), Warmup: profiles.Duration(500 * time.Millisecond),
	})
	if err != nil {
		return err
	}
	if spec.hasParameter("parts") {
		spec.Set = map[string]string{"parts": "together"}
	}
	variants, err := expand(o, spec, 1)
	if err != nil {
		return err
	}
	s := variants[0]
	s.Variant = fmt.Sprintf("%s rate=%v", probe, rate)
	if err := r.CheckStep(s); err != nil {
		return err
	}
	r.Steps = append(r.Steps, s)
	r.Round(ctx, s)
	return nil
}
