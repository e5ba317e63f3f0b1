package capacity_test

import (
	"strings"
	"testing"

	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
)

// TestCapacity: a volume carries what all steps do, and is judged by what was asked.
func TestCapacity(t *testing.T) {
	for _, test := range []struct {
		name            string
		a, b            map[float64]int
		status          results.Status
		sustained, edge float64 // 0: not known
		says            string
	}{
		{"the first step ends it", map[float64]int{1000: 1, 2000: 2, 4000: 50}, map[float64]int{1000: 1, 2000: 1}, results.Pass, 2000, 4000, "at 4,000/s: Longest write: 50 ms, limit < 10 ms"},
		{"the second does", map[float64]int{1000: 1, 2000: 2, 4000: 50}, map[float64]int{1000: 1, 2000: 20, 1400: 3}, results.Pass, 1400, 2000, "at 2,000/s"},
		{"less than asked", map[float64]int{1000: 30, 500: 1}, map[float64]int{1000: 1}, results.Fail, 500, 1000, "at 1,000/s"},
		{"less than asked, and it is open how much", map[float64]int{1000: 30, 700: 0, 500: 1}, map[float64]int{1000: 1}, results.Fail, 500, 700, "at 700/s"},
		{"what is asked is open, whatever less did", map[float64]int{1000: 0, 500: 30}, map[float64]int{1000: 1}, results.Inconclusive, 0, 500, "at 500/s"},
		{"the search did not end", map[float64]int{1000: 1, 4000: 50}, map[float64]int{1000: 1}, results.Pass, 1000, 4000, "raise --duration"},
		{"nothing ends it", map[float64]int{1000: 1, 2000: 2}, map[float64]int{1000: 1, 2000: 2}, results.Pass, 2000, 0, "it may carry more"},
		{"the time ended before the second", map[float64]int{1000: 1, 2000: 2}, map[float64]int{1000: 0}, results.Inconclusive, 0, 1000, "counts as not carried"},
	} {
		t.Run(test.name, func(t *testing.T) {
			v := evaluate.Run(plannedRun(t, test.a, test.b))
			if len(v.Findings) != 1 || v.Status != test.status {
				t.Fatalf("%v with %+v, want %v", v.Status, v.Findings, test.status)
			}
			f, known := v.Findings[0], func(x *float64) float64 {
				if x == nil {
					return 0
				}
				return *x
			}
			if known(f.Observed) != test.sustained || known(f.High) != test.edge || !strings.Contains(f.Reason(), test.says) {
				t.Errorf("carried %v, edge %v: %s", known(f.Observed), known(f.High), f.Reason())
			}
		})
	}
}

// ceilingRun is a plan for 1,000 messages of 1,000 bytes a second with replicas. Its volume took so many bytes a second in
// each round, and stored so many messages in the second of each round, which took 80 ms each.
func ceilingRun(t *testing.T, sync string, bytes []float64, messages ...int) *results.Run {
	t.Helper()
	run := &results.Run{Profile: profiles.Profile{Workload: profiles.Workload{Rate: 1000, MessageSize: 1000, Replicas: 3, Sync: sync}}}
	d := results.Dimension{Name: "rate", Title: "Messages a second", Parameter: "rate", Unit: measure.PerSecond, Required: 1000, ScalesBytes: true}
	add := func(text string, m measure.Measurement) {
		limit, err := profiles.ParseThreshold(text)
		if err != nil {
			t.Fatal(err)
		}
		limit.Level, m.Metric = profiles.LevelFail, limit.Metric
		run.Profile.Thresholds = append(run.Profile.Thresholds, limit)
		run.Steps = append(run.Steps, results.Step{Name: limit.Probe, Probe: limit.Probe, Writers: 64, Measurements: []measure.Measurement{m}})
		d.Points = append(d.Points, results.Point{Value: 1000, BaseStep: limit.Probe, Step: limit.Probe})
	}
	add("fsync.throughput value > 10MB/s", measure.Measurement{Unit: measure.BytesPerSecond, Rounds: values(bytes...)})
	stores := measure.Measurement{Unit: measure.Seconds}
	for _, n := range messages {
		stores.Rounds = append(stores.Rounds, measure.Round{Elapsed: 1, Distribution: latencies(ops(n, 80*ms)).Distribution})
	}
	add("block-write.store rate > 1000/s", stores)
	run.Plan = &results.Plan{Dimensions: []results.Dimension{d}}
	return run
}

// TestCapacityInProportion: limits on bytes and messages a second ask for more where more messages come, so one
// measurement tells how many the volume carries, and how many it takes at most.
func TestCapacityInProportion(t *testing.T) {
	for _, test := range []struct {
		name, sync      string
		bytes           float64
		messages        []int
		status          results.Status
		sustained, most float64
		waits           bool // a p99 is told
	}{
		{"the page cache takes them", "default", 30e6, []int{50_000, 50_000}, results.Pass, 3000, 15_000, false},
		{"too few bytes", "default", 5e6, []int{50_000, 50_000}, results.Fail, 500, 2500, false},
		{"the page cache is full", "default", 5e6, []int{2400, 2400}, results.Fail, 500, 2400, true},
		{"a CPU sets the rate", "default", 300e6, []int{50_000, 50_000}, results.Pass, 30_000, 50_000, false},
		{"flushes set it", "always", 300e6, []int{2000, 2000}, results.Pass, 2000, 2000, true},
		{"too few flushes", "always", 300e6, []int{900, 900}, results.Fail, 900, 900, true},
		{"enough on average, and undecided", "always", 300e6, []int{700, 1500}, results.Inconclusive, 909, 1100, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			run := ceilingRun(t, test.sync, []float64{test.bytes, test.bytes}, test.messages...)
			v := evaluate.Run(run)
			if f := v.Findings[0]; v.Status != test.status || f.Observed == nil || *f.Observed != test.sustained {
				t.Errorf("%v: %+v", v.Status, f)
			}
			if s := v.Saturation; s == nil || s.Rate != test.most || (s.P99 > 0.079 && s.Publishers == 64) != test.waits {
				t.Errorf("at most %+v", s)
			}
			for _, step := range run.Steps {
				if _, more := evaluate.Search(run, run.Plan.Dimensions[0]).Next(step.Name, 1e9); more {
					t.Errorf("%s is searched", step.Name)
				}
			}
		})
	}
	if v := evaluate.Run(ceilingRun(t, "always", []float64{300e6, 300e6})); v.Saturation != nil || v.Status != results.Inconclusive {
		t.Errorf("no message was stored: %v, at most %+v", v.Status, v.Saturation)
	}
}
