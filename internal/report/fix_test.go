package report_test

// These tests read the figures from the printed Fix, so that its words and its rounding are tested too.

import (
	"fmt"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/report/checkreport"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/cases"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// withMeasurements returns a copy of run in which change has seen each measurement of a metric. change must replace what
// the measurement points to, rather than modify it.
func withMeasurements(run *results.Run, metric metrics.Metric, change func(*measure.Measurement)) *results.Run {
	changed := *run
	changed.Thresholds = slices.Clone(run.Thresholds)
	changed.Rounds = slices.Clone(run.Rounds)
	for i := range changed.Rounds {
		round := &changed.Rounds[i]
		round.Measurements = slices.Clone(round.Measurements)
		for j := range round.Measurements {
			if round.Measurements[j].Metric == metric {
				change(&round.Measurements[j])
			}
		}
	}
	return &changed
}

// scaled returns a copy of run with the values or the latencies of a metric multiplied by a factor.
func scaled(run *results.Run, metric metrics.Metric, factor float64) *results.Run {
	const samples, maxSeconds = 200, 600
	return withMeasurements(run, metric, func(m *measure.Measurement) {
		if m.Value != nil {
			m.Value = new(*m.Value * factor)
		}
		if m.Latency == nil || m.Latency.Count() == 0 {
			return
		}
		var batches []runtest.Batch
		for i := range samples {
			seconds := factor * m.Latency.Quantile(float64(i+1)/samples)
			batches = append(batches, runtest.Ops(1, units.FromSeconds(min(seconds, maxSeconds))))
		}
		m.Latency = runtest.Distribution(batches...)
	})
}

// withFsyncs returns a copy of run whose fsyncs take a factor as long.
func withFsyncs(run *results.Run, factor float64) *results.Run {
	return scaled(scaled(run, metrics.Fsync, factor), metrics.StreamUtilization, factor)
}

// randomRun returns a recorded run on another volume, often with a threshold of the user's on any of its metrics.
func randomRun(t *testing.T, run *results.Run, random *rand.Rand) (_ *results.Run, name string) {
	t.Helper()
	between := func(low, high float64) float64 { return low * math.Pow(high/low, random.Float64()) }
	iops, throughput, fsync := between(0.03, 3), between(0.05, 3), between(0.5, 8)
	run = withFsyncs(scaled(run, metrics.WriteIOPS, iops), fsync)
	for _, m := range []metrics.Metric{metrics.WriteThroughput, metrics.ReadThroughput, metrics.BlockLoad} {
		run = scaled(run, m, throughput)
	}
	name = fmt.Sprintf("IOPS × %.3g, throughput × %.3g, fsync × %.3g", iops, throughput, fsync)

	step := run.Steps[random.IntN(len(run.Steps))]
	metric := step.Metrics[random.IntN(len(step.Metrics))]
	id, value := string(metric), evaluate.ValueOf(run, metric)
	if metric.Is(metrics.Histogram) {
		id += []string{".p50", ".p99", ".max"}[random.IntN(3)]
		value = new(run.Rounds.Readings(metric).Merged().Quantile(0.5))
	}
	if value == nil || math.IsNaN(*value) || *value < 1e-4 {
		return run, name
	}
	op, bound := "<", *value*between(0.1, 0.9)
	isRate := metric.Unit() == units.PerSecond || metric.Unit() == units.BytesPerSecond
	asksForSpeed := random.IntN(8) > 0 || !isRate // the parser refuses a minimum for a time or a utilization
	if asksForSpeed == (isRate && !metric.Is(metrics.Demand)) {
		op, bound = ">", *value*between(1.1, 10)
	}
	suffix := map[units.Unit]string{units.Seconds: "s", units.PerSecond: "/s", units.BytesPerSecond: "B/s", units.Bytes: "B", units.Ratio: "%"}
	if metric.Unit() == units.Ratio {
		bound *= 100
	}
	if metric.Unit() == units.Bytes || metric.Unit() == units.BytesPerSecond {
		bound = math.Ceil(bound)
	}
	text := id + op + strconv.FormatFloat(units.RoundSignificant(bound, 2), 'f', -1, 64) + suffix[metric.Unit()]
	threshold, err := profiles.ParseThreshold(text)
	if err == nil {
		threshold.Level = profiles.LevelFail
		err = run.Override(threshold)
	}
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return run, name + ", " + text
}

var (
	// ratesInFix matches the IOPS, the throughput, or both.
	ratesInFix  = regexp.MustCompile(`(?:with|requires) (?:[\d,.]+ IOPS(?:,| and) )?[\d,.]+ (?:IOPS|MB/s)`)
	fsyncsInFix = regexp.MustCompile(`(median fsync|an fsync p50|an fsync p99) under ([\d,.]+) (µs|ms|s)`)
)

// volumeOfFix returns run on a volume that just meets the figures of a fix, and whether the tested one falls short of them.
func volumeOfFix(t *testing.T, run *results.Run, fix string) (_ *results.Run, fallsShort bool) {
	t.Helper()
	if strings.Contains(fix, "wbt_lat_usec") {
		fallsShort = !run.Volume.Device.ThrottlesWriteback
		run = new(*run)
		run.Volume.Device.ThrottlesWriteback = true
	}
	rates := map[metrics.Metric]float64{}
	if figure := iopsInFix.FindStringSubmatch(ratesInFix.FindString(fix)); figure != nil {
		rates[metrics.WriteIOPS] = parseNumber(t, figure[1])
	}
	if figure := throughputInFix.FindStringSubmatch(ratesInFix.FindString(fix)); figure != nil {
		const ofOneStream = 0.6 // the least that was measured on volumes with just enough IOPS
		throughput := 1e6 * parseNumber(t, figure[1])
		rates[metrics.WriteThroughput] = throughput
		rates[metrics.ReadThroughput] = throughput
		rates[metrics.BlockLoad] = ofOneStream * throughput
	}
	for metric, rate := range rates {
		fallsShort = fallsShort || metric != metrics.BlockLoad && evaluate.SustainedCapacityOf(run, metric).Value < rate
		run = withMeasurements(run, metric, func(m *measure.Measurement) { m.Value = new(rate) })
	}
	for _, figure := range fsyncsInFix.FindAllStringSubmatch(fix, -1) {
		quantile := 0.5
		if strings.HasSuffix(figure[1], "p99") {
			quantile = 0.99
		}
		bound := parseNumber(t, figure[2]) * map[string]float64{"µs": 1e-6, "ms": 1e-3, "s": 1}[figure[3]]
		if latency := run.Rounds.Readings(metrics.Fsync).Merged().Quantile(quantile); latency >= 0.95*bound {
			fallsShort = true
			run = withFsyncs(run, 0.9*bound/latency)
		}
	}
	return run, fallsShort
}

// followsFromVolume reports whether a metric changes with the measurements that volumeOfFix changes. For any other, the
// experiments in internal/lab test the sizing model.
func followsFromVolume(m metrics.Metric) bool {
	return m.Is(metrics.Derived) || slices.Contains([]metrics.Metric{
		metrics.Fsync, metrics.StreamUtilization, metrics.WriteIOPS, metrics.WriteThroughput, metrics.ReadThroughput,
	}, m)
}

// lacksRates reports whether the fix for a problem of v would still ask for IOPS or throughput on the volume of run.
func lacksRates(run *results.Run, v evaluate.Verdict, f evaluate.Finding) bool {
	fix, whole := capacity.FixesFor(run, v)
	if !slices.ContainsFunc(fix.Removes, func(other evaluate.Finding) bool { return other.Threshold == f.Threshold }) {
		fix = whole
	}
	return fix.Volume.IOPS+fix.Volume.Throughput > 0
}

// modeledStart returns the seconds of a clean start or of one after a crash, at the rates of the volume of run.
func modeledStart(run *results.Run, m metrics.Metric) float64 {
	restart := capacity.RestartOn(run.Workload, evaluate.SpeedOf(run).IOPS, evaluate.SustainedCapacityOf(run, metrics.ReadThroughput).Value)
	if m == metrics.Startup {
		return restart.Startup
	}
	return restart.CrashRecovery
}

// checkFix asserts that the tested volume does not meet the fix for f, and that a volume which does is rid of f. It
// reports whether the fix asks for another volume.
func checkFix(t *testing.T, r checkreport.Builder, f evaluate.Finding) (asksForVolume bool) {
	t.Helper()
	fix := r.Describe(f).Remedy
	fail := func(why string) { t.Errorf("%s: %s: %q", f.Threshold, why, fix) }
	asksForVolume = strings.Contains(fix, "se a volume") || strings.Contains(fix, "wbt_lat_usec") || ratesInFix.MatchString(fix)
	isRate := f.Threshold.BaseUnit() == units.PerSecond || f.Threshold.BaseUnit() == units.BytesPerSecond
	asksForLessSpeed := isRate != f.Threshold.Op.HigherIsBetter()
	switch {
	case fix == "":
		fail("there is no fix")
	case f.Metric().Is(metrics.Demand|metrics.Memory) || asksForLessSpeed:
		if asksForVolume || strings.Contains(fix, "I/O limit") {
			fail("no faster volume meets the threshold")
		}
	case f.Threshold.Custom && (strings.Contains(fix, "for a start") || strings.Contains(fix, "failureThreshold")):
		fail("waiting longer does not meet the user's threshold")
	case asksForVolume:
		improved, fallsShort := volumeOfFix(t, r.Run, fix)
		stillHas := func(other evaluate.Finding) bool {
			return other.IsThreshold() && *other.Threshold == *f.Threshold && other.IsFault()
		}
		switch {
		case strings.Contains(fix, f.Check().Title) && strings.Contains(fix, " stays "): // the threshold itself is a condition
		case !fallsShort:
			fail("the volume already meets the fix")
		case followsFromVolume(f.Metric()) && slices.ContainsFunc(evaluate.Run(improved).Findings, stillHas):
			fail("a volume that meets the fix still has the problem")
		case f.Metric() == metrics.Startup || f.Metric() == metrics.CrashRecovery:
			if seconds := modeledStart(improved, f.Metric()); !f.Threshold.Passes(seconds) {
				fail(fmt.Sprintf("a start takes %.3g s on a volume that meets the fix", seconds))
			}
		case !followsFromVolume(f.Metric()) && f.Threshold.Custom:
			fail("the sizing model does not cover the user's threshold")
		case !followsFromVolume(f.Metric()) && ratesInFix.MatchString(fix) && lacksRates(improved, r.Verdict, f):
			fail("a volume that meets the fix lacks the required rates")
		}
	}
	return asksForVolume
}

func TestFixIsTrue(t *testing.T) {
	t.Parallel()
	runsPerRecording := cases.Count(12, 40)
	for i, path := range []string{
		corpusPath("healthy"), corpusPath("random-reads"), corpusPath("serial-fsyncs"), corpusPath("cpu-contention-throttled"),
		corpusPath("cells/long-queue"), corpusPath("cells/blind-04"), corpusPath("cells/periodic-sync"), twoWarningsPath,
	} {
		t.Run(recordedName(path), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(1, uint64(i)))
			var volumes int
			for range runsPerRecording {
				run, name := randomRun(t, sharedFile(t, path).Check.Volumes[0], random)
				r := checkreport.Describer(run, evaluate.Run(run))
				t.Run(name, func(t *testing.T) {
					for _, f := range r.Verdict.Problems() {
						if f.IsThreshold() && f.IsFault() && checkFix(t, r, f) {
							volumes++
						}
					}
				})
			}
			if volumes < runsPerRecording/4 {
				t.Errorf("only %d fixes asked for a volume", volumes)
			}
		})
	}
}

func TestFixOfRegression(t *testing.T) {
	below := valueOf(sharedReport(t, repository+"internal/results/testdata/released/gated.json.zst").Answer, "Fix")
	checkContains(t, below, "requires: 47.3 MB/s (now 39 MB/s)")
	if strings.Contains(below, "accept") {
		t.Errorf("a volume below its requirements is offered as the new level: %s", below)
	}
	checkContains(t, valueOf(sharedReport(t, samplePath("regression")).Answer, "Fix"), "To accept the new level")
}
