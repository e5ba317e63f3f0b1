package cli

// These tests hold that a metric has one value, wherever it appears.

import (
	"encoding/json"
	"math"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"storebench/internal/command"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/results"
	"storebench/internal/results/compare"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
)

// recordedChecks returns the checks of the corpus, and two of other kinds.
func recordedChecks(t *testing.T) map[string]*results.Run {
	t.Helper()
	paths, _ := filepath.Glob(inRepository("internal/results/testdata/corpus/*.json.zst"))
	runs := map[string]*results.Run{}
	for _, path := range append(paths, released("cluster.json.zst"), released("failed.json.zst")) {
		runs[filepath.Base(path)] = runtest.Read(t, path)
	}
	return runs
}

// scatterRounds multiplies each single value of a run by its own factor from 0.1 to 1, so that the median, the worst
// and the last rounds all differ.
func scatterRounds(random *rand.Rand, run *results.Run) {
	for _, round := range run.Rounds {
		for _, m := range round.Measurements {
			if m.Value != nil {
				*m.Value *= math.Pow(10, -random.Float64())
			}
		}
	}
}

// valueSummary is the part of the JSON summary that has the values of the metrics.
type valueSummary struct {
	Metrics         jsonObject
	Groups, Servers map[string]jsonObject
	Thresholds      []struct {
		ID, Subject string
		Value       *float64
	}
}

func summaryOf(t *testing.T, run *results.Run) (s valueSummary) {
	t.Helper()
	out, _ := reportOn(t, results.File{Check: run.Whole()}, "--json") // the verdict does not matter
	if err := json.Unmarshal([]byte(out), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

// value returns the value with an ID such as fsync.p50, or nil. scope is a stream group, a server or "".
func (s valueSummary) value(id, scope string) any {
	values := s.Metrics
	if scope != "" {
		values = s.Groups[scope]
	}
	if values == nil {
		values = s.Servers[scope]
	}
	metric, statistic, isLatency := strings.Cut(id, ".")
	if !isLatency {
		return values[metric]
	}
	statistics, _ := values[metric].(jsonObject)
	return statistics[statistic]
}

func TestGateAndThresholdsHaveTheValuesOfTheSummary(t *testing.T) {
	t.Parallel()
	compared := 0
	for name, run := range recordedChecks(t) {
		scatterRounds(rand.New(rand.NewPCG(125, uint64(len(name)))), run)
		s := summaryOf(t, run)
		for _, v := range compare.NewEntry(run.Whole(), "").Values {
			compared++
			server := strings.Trim(strings.TrimPrefix(v.Name, v.ID), " ()")
			if got := s.value(v.ID, server); got != v.Value {
				t.Errorf("%s: the gate has %v for %s, and the summary %v", name, v.Value, v.Name, got)
			}
		}
		for _, threshold := range s.Thresholds {
			got := s.value(threshold.ID, threshold.Subject)
			if threshold.Value != nil && got != *threshold.Value {
				t.Errorf("%s: the threshold has %v for %s, and the summary %v", name, *threshold.Value, threshold.ID, got)
			}
		}
	}
	if compared < 50 {
		t.Errorf("only %d values were compared", compared)
	}
}

func TestSummaryHasEveryMetric(t *testing.T) {
	t.Parallel()
	s := summaryOf(t, runtest.Read(t, inRepository("docs/samples/slow.json.zst")))
	for _, definition := range metrics.Definitions() {
		if _, found := s.Metrics[string(definition.Metric)]; !found {
			t.Errorf("the summary lacks %s", definition.Metric)
		}
	}
	if utilization, _ := s.Metrics["iops_share"].(float64); math.Round(100*utilization) != 252 {
		t.Errorf("iops_share is %v, want 2.52", s.Metrics["iops_share"])
	}
}

// When a burst credit runs out, the later windows have the rate that lasts.
func TestCollapsedRateCountsEverywhere(t *testing.T) {
	t.Parallel()
	path := inRepository("docs/samples/check.json.zst")
	collapsed := runtest.Read(t, path)
	collapsed.ID = "collapsed"
	longer := runtest.Saturated(metrics.WriteIOPS, 30_000, 30_000, 3000, 3000)
	longer.Step = collapsed.StepOf(metrics.WriteIOPS).Name
	collapsed.Rounds = append(collapsed.Rounds, longer)

	if got := summaryOf(t, collapsed).Metrics["write_iops"]; got != 3000.0 {
		t.Errorf("the summary has %v IOPS, want 3000", got)
	}
	text, _ := reportOn(t, results.File{Check: collapsed.Whole()}, "-v", "-o", "markdown")
	inCapacity := regexp.MustCompile(`steady load \| [\d,]+ IOPS \| (≥ )?3,000 `).MatchString(text)
	inMeasurements := regexp.MustCompile(`\| write\\?_iops \| 3,000/s `).MatchString(text)
	if !inCapacity || !inMeasurements {
		t.Errorf("the report does not have 3,000 IOPS in both places:\n%s", text)
	}
	saved, err := command.SaveInDir(t.Context(), t.TempDir(), collapsed.Whole())
	if err != nil {
		t.Fatal(err)
	}
	for _, flags := range [][]string{nil, {"--fail-on-regression", "20%"}} {
		out, err := executeRoot(t, slices.Concat([]string{"compare", path, saved}, flags)...)
		if command.ExitCode(err) != command.ExitFail || !strings.Contains(out, "write_iops -94%") {
			t.Errorf("compare %v: %v, want a regression of the IOPS:\n%s", flags, err, out)
		}
	}
}

// Whatever thresholds and versions two runs have, equal measurements are no change.
func TestIdenticalMeasurementsNeverRegress(t *testing.T) {
	t.Parallel()
	for name, base := range recordedChecks(t) {
		random := rand.New(rand.NewPCG(125, uint64(len(name))))
		baseline := compare.NewEntry(base.Whole(), "")
		for range 4 {
			other := *base
			other.ID = "other"
			other.Profile.Version += random.IntN(3)
			other.Tool.Version = "later"
			other.Thresholds = slices.Clone(base.Thresholds)
			for i := range other.Thresholds {
				other.Thresholds[i].Value *= math.Pow(10, 4*random.Float64()-2)
			}
			other.Thresholds = append(other.Thresholds, runtest.Threshold(t, "fsync.p99.999<1s", profiles.LevelWarn))
			if good := compare.NewEntry(other.Whole(), "").Good(); good != baseline.Good() {
				t.Errorf("%s: the thresholds changed whether it can be a baseline, to %v", name, good)
			}

			history := compare.NewHistory([]compare.Entry{baseline})
			if random.IntN(2) == 0 {
				history.Threshold = new(0.0)
			}
			history.Apply(other.Whole(), nil)
			changes := other.Gate.Changes
			unchanged := results.ChangesWith(changes, results.WithinNoise)
			comparedAll := len(changes) == len(baseline.Values)
			if len(unchanged) != len(changes) || baseline.Good() && !comparedAll || evaluate.Run(&other).Has(evaluate.RuleRegression) {
				t.Errorf("%s: the gate is %+v", name, other.Gate)
			}
		}
	}
}
