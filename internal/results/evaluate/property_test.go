package evaluate

// These tests perturb the recorded runs, and check what must hold for every run.

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// exitRank orders the verdicts as a pipeline sees them: PASS, WARN, and then all with an exit code other than 0.
func exitRank(s results.Status) results.Status { return min(s, results.Incomplete) }

// cloneRun returns a copy of run whose steps, rounds, measurements and thresholds can be replaced.
func cloneRun(run *results.Run) *results.Run {
	clone := *run
	clone.Steps = slices.Clone(run.Steps)
	clone.Thresholds = slices.Clone(run.Thresholds)
	clone.Rounds = slices.Clone(run.Rounds)
	for i, r := range clone.Rounds {
		clone.Rounds[i].Measurements = slices.Clone(r.Measurements)
	}
	return &clone
}

// scaleLatencies returns about the latencies of d times a factor, without their order in time.
func scaleLatencies(d *measure.Distribution, factor float64) *measure.Distribution {
	const maxSamples, maxSeconds = 100, 600
	samples := min(d.Count(), maxSamples)
	var batches []runtest.Batch
	for i := range samples {
		seconds := factor * d.Quantile(float64(i+1)/float64(samples))
		batches = append(batches, ops(1, units.FromSeconds(min(seconds, maxSeconds))))
	}
	scaled := runtest.Distribution(batches...)
	scaled.AddLost(d)
	return scaled
}

// capacities are the metrics of which more is better.
var capacities = []metrics.Metric{
	metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput, metrics.PublishRate, metrics.BlockLoad,
}

// worsened returns run with every measurement of a metric worse by a factor.
func worsened(run *results.Run, metric metrics.Metric, factor float64) *results.Run {
	run = cloneRun(run)
	for _, r := range run.Rounds {
		for i := range r.Measurements {
			m := &r.Measurements[i]
			switch {
			case m.Metric != metric:
			case m.Latency != nil:
				m.Latency = scaleLatencies(m.Latency, factor)
			case slices.Contains(capacities, metric):
				m.Value = new(*m.Value / factor)
			default:
				m.Value = new(*m.Value * factor)
			}
		}
	}
	return run
}

// inputsOf returns the measured metrics that a threshold rests on.
func inputsOf(f Finding) []metrics.Metric {
	switch f.Metric() {
	case metrics.IOPSUtilization:
		return []metrics.Metric{metrics.WriteIOPS, metrics.DemandDeviceIOPS}
	case metrics.ThroughputUtilization:
		return []metrics.Metric{metrics.WriteThroughput, metrics.ReadThroughput, metrics.DemandWriteThroughput, metrics.BlockLoad}
	case metrics.WritebackWait:
		return []metrics.Metric{metrics.WriteThroughput}
	case metrics.ReplacementWait:
		return []metrics.Metric{metrics.ReadThroughput, metrics.CatchupBlockWrite}
	case metrics.ReplacementTime:
		return []metrics.Metric{metrics.ReadThroughput, metrics.WriteThroughput}
	case metrics.FsyncSlowdown: // it depends on the order of latencies in time; see TestSlowPeriods
		return nil
	case metrics.WarmupWait:
		return []metrics.Metric{metrics.BlockLoad, metrics.ReadThroughput}
	}
	return []metrics.Metric{f.Metric()}
}

// variant is a recorded run in which one metric was scaled to just beside one threshold.
type variant struct {
	name      string
	recorded  *results.Run
	threshold profiles.Threshold
	metric    metrics.Metric
	factor    float64
	run       *results.Run
	verdict   Verdict
}

// variantsOf returns a variant on each side of each threshold that a run measured.
func variantsOf(recorded *results.Run, random *rand.Rand) (all []variant) {
	for _, f := range Run(recorded).Findings {
		margin, measured := f.Margin()
		if !measured {
			continue
		}
		inputs := inputsOf(f)
		for _, side := range []float64{0.9, 1.2} {
			v := variant{recorded: recorded, threshold: *f.Threshold, metric: inputs[random.IntN(len(inputs))], factor: side * margin}
			v.name = fmt.Sprintf("%s worse by %.3g×", v.metric, v.factor)
			v.run = worsened(recorded, v.metric, v.factor)
			v.verdict = Run(v.run)
			all = append(all, v)
		}
	}
	return all
}

// withFraction returns run as if only a fraction of its workload had run.
func withFraction(run *results.Run, fraction float64) *results.Run {
	run = cloneRun(run)
	for i, s := range run.Steps {
		if s.Measures(metrics.Backlog) {
			run.Steps[i].Fraction = fraction * cmp.Or(s.Fraction, 1)
			run.Steps[i].LimitedBy = measure.ResourceCPUs
		}
	}
	return run
}

// withContention returns run with one kind of CPU contention in all rounds from a given one. A round that
// already had more keeps that.
func withContention(run *results.Run, from int, random *rand.Rand) *results.Run {
	kinds := []measure.CPU{{Busy: 0.6, Steal: 0.4}, {Busy: 0.2, Own: 0.2, Throttled: 0.7}, {Busy: 1, Own: 0.1}, {Busy: 0.8, Own: 0.8}}
	cpu := kinds[random.IntN(len(kinds))]
	run = cloneRun(run)
	for i := from; i < len(run.Rounds); i++ {
		changed := run.Rounds[i]
		changed.System.CPU = &cpu
		if (measure.Rounds{changed}).CPUUse().Limit() >= run.Rounds[i:i+1].CPUUse().Limit() {
			run.Rounds[i] = changed
		}
	}
	return run
}

// withStricter returns run with an override that is a little stricter than the threshold t.
func withStricter(run *results.Run, t profiles.Threshold) *results.Run {
	run = cloneRun(run)
	t.Level = profiles.LevelFail
	if t.Op.HigherIsBetter() {
		t.Value *= 1.03
	} else {
		t.Value /= 1.03
	}
	run.Thresholds = profiles.Override(run.Thresholds, run.Workload.Rate(), t)
	return run
}

func TestProperties(t *testing.T) {
	files, _ := filepath.Glob("../testdata/corpus/*.json.zst")
	if len(files) == 0 {
		t.Fatal("no recorded runs")
	}
	for _, path := range cases.Sample(files, 6) {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			recorded := readRecorded(t, path)
			random := rand.New(rand.NewPCG(92, 0))
			for _, v := range variantsOf(recorded, random) {
				v.checkProperties(t, random)
			}
			// Contention that begins during a run must not hide a slowdown.
			before := Run(recorded).Status
			for tenth := range 10 {
				after := Run(withContention(recorded, len(recorded.Rounds)*tenth/10, random)).Status
				if exitRank(after) < exitRank(before) {
					t.Errorf("CPU contention after %d0%% of the rounds turns %v into %v", tenth, before, after)
				}
			}
		})
	}
}

func (v variant) checkProperties(t *testing.T, random *rand.Rand) {
	t.Helper()
	before := v.verdict.Status
	if before == results.Pass { // nothing can improve it
		return
	}
	for change, run := range map[string]*results.Run{
		"a worse measurement":  worsened(v.recorded, v.metric, v.factor*math.Pow(10, random.Float64())),
		"a smaller fraction":   withFraction(v.run, 0.1+0.8*random.Float64()),
		"a stricter threshold": withStricter(v.run, v.threshold),
		"CPU contention":       withContention(v.run, 0, random),
	} {
		if after := Run(run).Status; exitRank(after) < exitRank(before) {
			t.Errorf("%s: %s turns %v into %v", v.name, change, before, after)
		}
	}
}

// A block write is a part of an ack, so a verdict cannot promise less than one took.
func TestBlockWritesKeepPromise(t *testing.T) {
	healthy := readRecorded(t, "../testdata/corpus/healthy.json.zst")
	longest := healthy.Rounds.Readings(metrics.BlockWrite).Merged().Max()
	for latency, best := range map[time.Duration]results.Status{
		results.PassPromise.Ack: results.Warn, 4500 * ms: results.Inconclusive, results.WarnPromise.Ack: results.Inconclusive,
	} {
		slow := worsened(healthy, metrics.BlockWrite, latency.Seconds()/longest)
		for _, run := range []*results.Run{slow, withContention(slow, 0, rand.New(rand.NewPCG(1, 0)))} {
			if got := Run(run).MeasuredStatus(); got < best {
				t.Errorf("%v with a block write of %v, want %v or worse", got, latency, best)
			}
		}
	}
}
