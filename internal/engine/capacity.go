package engine

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/probes"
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
	if c := evaluate.Run(r.Result()).Capacity; c != nil && c.Rate > 0 {
		for _, fraction := range loadFractions {
			rate, _ := strconv.ParseFloat(strconv.FormatFloat(fraction*min(c.Rate, maxCurveRate), 'g', 3, 64), 64) // cannot fail
			if err := d.measureLoad(ctx, r, rate); err != nil {
				r.Note("latency at %v msg/s was not measured: %v", rate, err)
			}
		}
	}
}

// maxCurveRate, in msg/s, keeps the latency curve below the rate at which a small machine is CPU-bound.
const maxCurveRate = 20_000

// measureLoad runs one round of the workload at another message rate.
func (d *capacityDriver) measureLoad(ctx context.Context, r *runner.Runner, rate float64) error {
	o, profile := d.req.Options, d.profile
	profile.Workload.EraseRate *= rate / profile.Workload.Rate
	profile.Workload.Rate, o.Profile = rate, &profile
	spec, err := newStepSpec(profiles.Step{
		Name: "load", Probe: "workload", Rounds: 1, Informative: true,
		Duration: profiles.Duration(3 * time.Second),
	})
	if err != nil {
		return err
	}
	variants, err := expand(o, spec, 1)
	if err != nil {
		return err
	}
	s := variants[0]
	s.Variant = fmt.Sprintf("rate=%v", rate)
	shrinkToFit(r, variants[:1], r.Space())
	if limitedBy := probes.TraitsOf(s.Instance).LimitedBy; limitedBy != "" {
		return fmt.Errorf("it is beyond this machine (%s)", limitedBy)
	}
	if err := r.CheckStep(s); err != nil {
		return err
	}
	r.Steps = append(r.Steps, s)
	r.Round(ctx, s)
	return nil
}
