package engine

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// Bench is the Mode that runs probes over a matrix of parameter values. Each combination
// of values is a cell, which becomes a step of the run. Parameters that are not named
// come from the workload of Options.Profile, and semaphore sizes from Options.Semaphores.
type Bench struct {
	// Probes is empty for probes.BenchDefaults.
	Probes []string
	// Vary holds lists of values and Set single ones. An override without a Probe
	// applies to every probe that has the parameter.
	Vary, Set []Override
	// Workload maps the workload parameters that the user gave to their flags.
	Workload map[string]string
	// Metric is the latency to report, if not the probe's default.
	Metric string
	Rounds int
}

const (
	defaultConcurrency = "1,8,64"
	maxCells           = 64 // per probe

	// Without --duration, the rounds share defaultBenchTime within these bounds, and the
	// deadline allows each round roundAllowance on top of its probe's overhead.
	defaultBenchTime = 36 * time.Second
	minDefaultRound  = 400 * time.Millisecond
	maxDefaultRound  = 2 * time.Second
	roundAllowance   = 10 * time.Second

	// With --duration, the rounds take measuredFraction of it; the rest is for preparing stores.
	measuredFraction = 0.7
	minRound         = 50 * time.Millisecond
)

func (b *Bench) newJob(req *Request) (*job, error) {
	p, matrix, err := b.plan(&req.Options)
	if err != nil {
		return nil, err
	}
	profile := *req.Profile
	profile.Thresholds = []profiles.Threshold{}
	j := baseJob(req, profile, p)
	j.driver, j.result.Bench = benchDriver{p.specs, b.Rounds}, matrix
	j.policy.ReuseSpace = true
	j.policy.Similar = func(s, other *runner.Step) bool { return s.Probe == other.Probe }
	j.policy.Hints.LessSpace = "smaller values, --set max-bytes=1MiB or --set groups=100 where the probe has them, --min-free"
	return j, nil
}

// plan returns the cells and their matrix. It replaces o's profile with one that has the same
// workload and a step for each probe.
func (b *Bench) plan(o *Options) (*plan, *results.Bench, error) {
	profile := *o.Profile
	profile.Name, profile.Description, profile.Thresholds = "bench", "probes over a matrix of parameters", nil
	profile.Version = 0
	profile.Planned, profile.Soak, profile.Rounds, profile.Steps = 0, false, b.Rounds, nil
	o.Profile = &profile
	p, matrix := &plan{}, &results.Bench{}
	if err := b.addSteps(p, matrix, o); err != nil {
		return nil, nil, cmderr.AsUsage(err)
	}
	if err := b.setDurations(p, o); err != nil {
		return nil, nil, cmderr.AsUsage(err)
	}
	p.noteUnused(*o)
	return p, matrix, nil
}

// addSteps adds an operation and its cells for each probe.
func (b *Bench) addSteps(p *plan, matrix *results.Bench, o *Options) error {
	names := b.Probes
	if len(names) == 0 {
		names = probes.BenchDefaults()
	}
	for _, name := range names {
		probe, err := probes.New(name)
		if err != nil {
			return fmt.Errorf("--probe: %w%s", err, didYouMean(name, probes.Names()))
		}
		if !slices.ContainsFunc(p.specs, func(s stepSpec) bool { return s.Probe == name }) {
			p.specs = append(p.specs, stepSpec{profiles.Step{Name: name, Probe: name}, probe})
		}
	}
	if err := b.check(p.specs); err != nil {
		return err
	}
	unused := maps.Clone(b.Workload)
	for _, step := range p.specs {
		op, cells, err := b.cells(*o, step, unused)
		if err != nil {
			return fmt.Errorf("%s: %w", step.Probe, err)
		}
		matrix.Operations, p.steps = append(matrix.Operations, op), append(p.steps, cells...)
	}
	if len(unused) > 0 {
		return fmt.Errorf("--%s has no effect on %s", slices.Min(slices.Collect(maps.Values(unused))), strings.Join(names, ", "))
	}
	return nil
}

// check rejects overrides that are malformed or apply to none of the steps.
func (b *Bench) check(steps []stepSpec) error {
	if b.Rounds < 1 {
		return fmt.Errorf("--rounds %d: must be at least 1", b.Rounds)
	}
	if len(steps) > 1 && b.Metric != "" {
		return fmt.Errorf("--metric needs a single --probe, not %d", len(steps))
	}
	given := map[Override]bool{}
	for i, ov := range slices.Concat(b.Vary, b.Set) {
		key := Override{Probe: ov.Probe, Parameter: ov.Parameter}
		switch {
		case given[key]:
			return fmt.Errorf("parameter %s is given twice", ov.Parameter)
		case i >= len(b.Vary) && strings.Contains(ov.Value, ","):
			return fmt.Errorf("--set %s=%s takes one value: use --vary for a list", ov.Parameter, ov.Value)
		case slices.ContainsFunc(steps, ov.appliesTo):
			given[key] = true
		case ov.Probe != "" && !slices.ContainsFunc(steps, func(s stepSpec) bool { return s.Probe == ov.Probe }):
			return fmt.Errorf("%s.%s: probe %s is not selected by --probe", ov.Probe, ov.Parameter, ov.Probe)
		case ov.Parameter == results.ConcurrencyAxis:
			return fmt.Errorf("--concurrency has no effect on %s: the workload flags or --vary set its load (see storebench probes show %[1]s)", cmp.Or(ov.Probe, steps[0].Probe))
		case len(steps) == 1:
			return probes.Set(steps[0].probe, ov.Parameter, ov.Value)
		default:
			return fmt.Errorf("no selected probe has a parameter %q (see storebench probes show PROBE)", ov.Parameter)
		}
	}
	if b.Metric == "" {
		return nil
	}
	metric, err := lookupMetric(steps[0].probe.Info(), b.Metric)
	if err == nil && metric.Unit != measure.Seconds {
		err = fmt.Errorf("--metric %s is in %s: choose a latency", b.Metric, metric.Unit)
	}
	return err
}

// cells returns a probe's operation, and a step for each combination of its values. It deletes the
// workload parameters that the probe uses from unused.
func (b *Bench) cells(o Options, s stepSpec, unused map[string]string) (results.BenchOp, []*runner.Step, error) {
	op := results.BenchOp{Probe: s.Probe, ID: s.probe.Info().Operation}
	overrides := slices.Concat(b.Set, b.Vary)
	if len(b.Vary) == 0 {
		overrides = slices.Insert(overrides, 0, Override{Parameter: results.ConcurrencyAxis, Value: defaultConcurrency})
	}
	settings := s.settings(o, overrides)
	combinations := 1
	for _, list := range settings {
		if combinations *= strings.Count(list, ",") + 1; combinations > maxCells {
			return op, nil, fmt.Errorf("more than %d cells: specify fewer values", maxCells)
		}
	}
	fixedSemaphore := o.Server.FixedSemaphore > 0 && s.probe.Info().Raft
	if fixedSemaphore && b.choseSemaphore(s) {
		return op, nil, fmt.Errorf("--io-semaphore: nats-server %s has no max_concurrent_io (it needs 2.12.14, 2.14.4 or later)", o.Server.Version)
	}
	all, err := s.parse(o, settings)
	if err != nil {
		return op, nil, err
	}
	axes := b.axes(s, settings)
	var cells []*runner.Step
	for _, probe := range all {
		cell := probes.Cell{Load: probeLoad(o.Profile.Workload), Flags: keySet(b.Workload), Set: keySet(settings)}
		if err := cell.Prepare(probe); err != nil {
			return op, nil, err
		}
		op.Metric, op.BatchMetric = cmp.Or(b.Metric, cell.Metric), cell.BatchMetric
		op.OpenLoop = op.OpenLoop || cell.Paced
		labels := slices.AppendSeq(slices.Clone(axes), maps.Keys(settings))
		for name := range cell.Used {
			delete(unused, name)
			if probes.Has(probe, name) {
				labels = append(labels, name)
			}
		}
		cells = addVariant(cells, newStep(o, s, 1, probe, labels))
	}
	nameVariants(cells, axes)
	for _, name := range axes {
		var values []string
		for _, cell := range cells {
			values = append(values, cell.Parameters[name])
		}
		op.Axes = append(op.Axes, results.NewAxis(name, values))
	}
	return op, cells, nil
}

// choseSemaphore reports whether the user gave I/O semaphore sizes for s.
func (b *Bench) choseSemaphore(s stepSpec) bool {
	sets := func(ov Override) bool { return ov.Parameter == semaphoreParameter && ov.appliesTo(s) }
	return b.Workload[semaphoreParameter] != "" || slices.ContainsFunc(slices.Concat(b.Set, b.Vary), sets)
}

// axes returns the parameters that identify the cells of s: concurrency, those that are varied, and
// the I/O semaphore size. A concurrency that only follows the number of streams is not an axis.
func (b *Bench) axes(s stepSpec, settings map[string]string) (axes []string) {
	streamsChosen := probes.Has(s.probe, "streams") && cmp.Or(settings["streams"], b.Workload["streams"]) != ""
	if settings[results.ConcurrencyAxis] != "" || !streamsChosen {
		axes = append(axes, results.ConcurrencyAxis)
	}
	for _, ov := range b.Vary {
		if ov.appliesTo(s) && !slices.Contains(axes, ov.Parameter) && ov.Parameter != semaphoreParameter {
			axes = append(axes, ov.Parameter)
		}
	}
	return slices.DeleteFunc(append(axes, semaphoreParameter), func(name string) bool { return !probes.Has(s.probe, name) })
}

func keySet(m map[string]string) map[string]bool {
	set := map[string]bool{}
	for key := range m {
		set[key] = true
	}
	return set
}

// setDurations sets the duration of the rounds, and o's time limit if it has none. Rounds have
// no warm-up: on a slow volume most operations would begin in it and go unrecorded.
func (b *Bench) setDurations(p *plan, o *Options) error {
	rounds := time.Duration(len(p.steps)) * time.Duration(b.Rounds)
	each := min(max(defaultBenchTime/rounds, minDefaultRound), maxDefaultRound)
	if o.MaxDuration > 0 {
		each = time.Duration(measuredFraction*float64(o.MaxDuration-runner.CleanupTime))/rounds - runner.RoundOverhead
		if each < minRound {
			need := runner.CleanupTime + time.Duration(float64(rounds*(minRound+runner.RoundOverhead))/measuredFraction)
			return fmt.Errorf("--duration %v is too short for %s of %s: use at least %v",
				o.MaxDuration, measure.Plural(len(p.steps), "cell"), measure.Plural(b.Rounds, "round"), need.Truncate(time.Second)+time.Second)
		}
	}
	deadline := runner.CleanupTime
	for _, s := range p.steps {
		s.Duration = each.Truncate(10 * time.Millisecond)
		deadline += time.Duration(s.Rounds) * (s.Duration + s.Info().Overhead + roundAllowance)
	}
	o.MaxDuration = cmp.Or(o.MaxDuration, deadline)
	o.Profile.MaxDuration = profiles.Duration(o.MaxDuration)
	for _, s := range p.specs {
		s.Duration = profiles.Duration(p.steps[0].Duration)
		o.Profile.Steps = append(o.Profile.Steps, s.Step)
	}
	return nil
}

// benchDriver visits all cells in random order, once per round.
type benchDriver struct {
	specs  []stepSpec // one per operation
	rounds int
}

// Prepare changes no step: cells run as they were requested or not at all.
func (benchDriver) Prepare(*runner.Runner) {}

// Schedule implements runner.Driver.
func (d benchDriver) Schedule(ctx context.Context, r *runner.Runner) {
	for range d.rounds {
		for _, s := range shuffled(r.Steps) {
			r.Round(ctx, s)
		}
	}
}

// Finish chooses the metrics of each operation. Unless the user or the probe names one,
// the latency is the probe's first that was measured.
func (d benchDriver) Finish(run *results.Run) {
	for i := range run.Bench.Operations {
		op := &run.Bench.Operations[i]
		measured := map[string]bool{}
		for step, m := range run.Measurements() {
			measured[m.Metric] = measured[m.Metric] || step.Probe == op.Probe
		}
		for _, metric := range d.specs[i].probe.Info().Metrics {
			switch {
			case !measured[metric.Name]:
			case metric.Unit == measure.Seconds:
				op.Metric = cmp.Or(op.Metric, metric.Name)
			case metric.Kind != measure.Demand && (metric.Unit == measure.PerSecond || metric.Unit == measure.BytesPerSecond):
				op.ThroughputMetric = cmp.Or(op.ThroughputMetric, metric.Name)
			}
		}
	}
}
