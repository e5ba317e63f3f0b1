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
	"storebench/results/capacity"
	"storebench/results/measure"
)

// Bench is the Mode that runs probes over a matrix of parameter values. Each combination
// of values is a cell, which becomes a step of the run. Parameters that are not named
// come from the workload of Options.Profile, and semaphore sizes from Options.Semaphores.
type Bench struct {
	// Probes is empty for the four filestore operations.
	Probes []string
	// Vary holds lists of values and Set single ones. An override without a Probe
	// applies to every probe that has the parameter.
	Vary, Set []Override
	// Workload maps the workload parameters that the user gave to their flags.
	Workload map[string]string
	// Metric is the latency to report, if not the probe's default.
	Metric string
	Rounds int
	// Predict is a value of a varied parameter to extrapolate to, or nil.
	Predict *Override
}

// benchDefaults are the default operations, in report order. Their sizes are small
// because each of up to 64 writers has its own file or store.
var benchDefaults = []struct {
	probe, metric string
	set           map[string]string
}{
	{"fsync", "fdatasync", map[string]string{"max-bytes": "8MiB"}},
	{"block-write", "store", map[string]string{"max-bytes": "8MiB"}},
	{"last-checksum", "cold", nil},
	{"full-state", "", map[string]string{"mode": "alone", "max-bytes": "1MiB"}},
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
	profile.Version, profile.Hash, profile.Changed = 0, "", false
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
	return p, matrix, p.checkTargets(*o)
}

// addSteps adds an operation and its cells for each probe.
func (b *Bench) addSteps(p *plan, matrix *results.Bench, o *Options) error {
	names := b.Probes
	if len(names) == 0 {
		for _, d := range benchDefaults {
			names = append(names, d.probe)
		}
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
	return b.addPrediction(p, matrix)
}

// check rejects overrides that are malformed or apply to none of the steps.
func (b *Bench) check(steps []stepSpec) error {
	if b.Rounds < 1 {
		return fmt.Errorf("--rounds %d: must be at least 1", b.Rounds)
	}
	if len(steps) > 1 && (b.Metric != "" || b.Predict != nil) {
		return fmt.Errorf("--metric and --predict need a single --probe, not %d", len(steps))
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

// appliesTo reports whether ov sets a parameter of s's probe.
func (ov Override) appliesTo(s stepSpec) bool {
	return (ov.Probe == "" || ov.Probe == s.Probe) && s.hasParameter(ov.Parameter)
}

// parameters returns a probe's parameters. The user chose those in given, so they must
// run unchanged. It deletes the workload parameters that the probe uses from unused.
func (b *Bench) parameters(o Options, s stepSpec, unused map[string]string) (set, given map[string]string, err error) {
	o.Set = nil
	if set, _, err = s.parameters(o); err != nil {
		return nil, nil, err
	}
	for _, d := range benchDefaults {
		if d.probe == s.Probe {
			maps.Copy(set, d.set)
		}
	}
	given = map[string]string{}
	for name := range b.Workload {
		if value, has := set[name]; has {
			given[name] = value
		}
	}
	if s.Probe == "last-checksum" && given["cipher"] == "" && set["cipher"] == "none" {
		delete(set, "cipher") // the probe's default is encrypted
	}
	if s.Probe == "fsync" && b.Workload["message-size"] != "" {
		given["size"] = o.Profile.Workload.MessageSize.String()
		delete(unused, "message-size")
	}
	if len(b.Vary) == 0 && s.hasParameter(results.ConcurrencyAxis) {
		given[results.ConcurrencyAxis] = defaultConcurrency
	}
	for _, ov := range slices.Concat(b.Set, b.Vary) {
		if ov.appliesTo(s) {
			given[ov.Parameter] = ov.Value
		}
	}
	if value, has := given[semaphoreParameter]; has {
		if given[semaphoreParameter], err = resolveSemaphores(value, o.CPUs); err != nil {
			return nil, nil, err
		}
	}
	if _, err := probes.Canonical(s.probe, "mode", "closed"); err == nil && given["rate"] == "" {
		set["mode"] = "closed"
	}
	switch mode := cmp.Or(given["mode"], set["mode"]); mode {
	case "alone": // one caller per store, without pause
		delete(given, "rate")
		if b.Workload["streams"] != "" {
			delete(given, "streams")
		}
		set["dirty"] = "0"
	case "closed":
		delete(given, "rate")
	}
	for name := range given {
		delete(unused, name)
	}
	maps.Copy(set, given)
	return set, given, nil
}

// cells returns a probe's operation, and a step for each combination of its values.
func (b *Bench) cells(o Options, s stepSpec, unused map[string]string) (results.BenchOp, []*runner.Step, error) {
	op := results.BenchOp{Probe: s.Probe, ID: s.probe.Info().Operation, Metric: b.Metric}
	set, given, err := b.parameters(o, s, unused)
	if err != nil {
		return op, nil, err
	}
	axes, named := []string{results.ConcurrencyAxis}, map[string]bool{}
	for _, ov := range b.Vary {
		if ov.appliesTo(s) && !slices.Contains(axes, ov.Parameter) && ov.Parameter != semaphoreParameter {
			axes = append(axes, ov.Parameter)
		}
	}
	axes = slices.DeleteFunc(append(axes, semaphoreParameter), func(name string) bool {
		derived := name == results.ConcurrencyAxis && given[name] == "" && given["streams"] != ""
		return derived || !s.hasParameter(name)
	})
	for _, name := range slices.Concat(axes, slices.Collect(maps.Keys(given))) {
		named[name] = true
	}
	combinations := 1
	for _, values := range set {
		if combinations *= strings.Count(values, ",") + 1; combinations > maxCells {
			return op, nil, fmt.Errorf("more than %d cells: specify fewer values", maxCells)
		}
	}
	var cells []*runner.Step
	for _, values := range (profiles.Step{Set: set}).Variants() {
		cell, err := newCell(o, s, values, given, named)
		if err != nil {
			return op, nil, err
		}
		if !slices.ContainsFunc(cells, func(other *runner.Step) bool { return maps.Equal(other.Parameters, cell.Parameters) }) {
			cells = append(cells, cell)
		}
	}
	nameVariants(cells, axes)
	op.OpenLoop = slices.ContainsFunc(cells, func(cell *runner.Step) bool {
		mode := cell.Parameters["mode"]
		return cell.Loop == measure.OpenLoop && mode != "alone" && mode != "storm"
	})
	if s.Probe == "last-checksum" {
		op.BatchMetric = "drain" // a round also drops the page cache and reads warm
	}
	for _, name := range axes {
		var values []string
		for _, cell := range cells {
			values = append(values, cell.Parameters[name])
		}
		op.Axes = append(op.Axes, results.NewAxis(name, values))
	}
	return op, cells, nil
}

// newCell returns the step for one combination of values. It fails if a given value
// would not run as given.
func newCell(o Options, s stepSpec, values, given map[string]string, named map[string]bool) (*runner.Step, error) {
	const concurrency = results.ConcurrencyAxis
	if n := values[concurrency]; n != "" && s.hasParameter("streams") && given["streams"] == "" {
		if _, err := probes.Canonical(s.probe, concurrency, n); err != nil {
			return nil, err
		}
		if _, err := probes.Canonical(s.probe, "streams", n); err != nil {
			return nil, fmt.Errorf("concurrency %s needs one stream per writer: %w", n, err)
		}
		values["streams"] = n
	} else if n == "" && s.hasParameter(concurrency) && s.hasParameter("streams") && (given["streams"] != "" || values["mode"] == "alone") {
		values[concurrency] = values["streams"]
	}
	cell, err := newStep(o, s, 1, values, named)
	if err != nil {
		return nil, err
	}
	ran, info := cell.Parameters, cell.Info()
	switch {
	case info.InvalidReason != "":
		return nil, fmt.Errorf("%s", info.InvalidReason)
	case info.Raft && o.Server.FixedSemaphore > 0 && given[semaphoreParameter] != "":
		return nil, fmt.Errorf("--io-semaphore: nats-server %s has no max_concurrent_io (it needs 2.12.14, 2.14.4 or later)", o.Server.Version)
	case ran["mode"] == "alone" && ran[concurrency] != ran["streams"]:
		return nil, fmt.Errorf("concurrency %s needs as many streams, not %s", ran[concurrency], ran["streams"])
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		switch want, _ := probes.Canonical(s.probe, name, values[name]); {
		case want == ran[name]:
		case name == concurrency:
			return nil, fmt.Errorf("concurrency %s cannot drive %s streams: use --concurrency values of at least %[2]s", want, ran[name])
		default:
			return nil, fmt.Errorf("%s=%s would run as %s with the other parameters (see storebench probes show %s)", name, want, ran[name], s.Probe)
		}
	}
	return cell, nil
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

// addPrediction adds the value to extrapolate to.
func (b *Bench) addPrediction(p *plan, matrix *results.Bench) error {
	if b.Predict == nil {
		return nil
	}
	name := b.Predict.Parameter
	value, err := probes.Canonical(p.steps[0].Instance, name, b.Predict.Value)
	if err == nil {
		matrix.Target, err = capacity.PredictionTarget(matrix.Operations[0], name, value)
	}
	if err != nil {
		return fmt.Errorf("--predict %s=%s: %w", name, b.Predict.Value, err)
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
		for _, s := range r.Shuffled(r.Steps) {
			r.Round(ctx, s)
		}
	}
}

// Finish chooses the metrics of each operation. Unless the user or benchDefaults names one,
// the latency is the probe's first that was measured.
func (d benchDriver) Finish(run *results.Run) {
	for i := range run.Bench.Operations {
		op := &run.Bench.Operations[i]
		measured := map[string]bool{}
		for step, m := range run.Measurements() {
			measured[m.Metric] = measured[m.Metric] || step.Probe == op.Probe
		}
		for _, def := range benchDefaults {
			if def.probe == op.Probe {
				op.Metric = cmp.Or(op.Metric, def.metric)
			}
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
