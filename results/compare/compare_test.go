package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/testutil/runtest"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/evaluate"
	"storebench/results/measure"
	"storebench/results/system"
)

// latencies returns n round latencies from ms milliseconds upward, 1% apart.
func latencies(n int, ms float64) (all []time.Duration) {
	for i := range n {
		all = append(all, time.Duration(ms*(1+float64(i)/100)*float64(time.Millisecond)))
	}
	return all
}

// newRun returns a run with one round of fsyncs per latency and a threshold of 1 s on their median.
func newRun(t *testing.T, id string, latencies []time.Duration, edits ...func(*results.Run)) *results.Run {
	t.Helper()
	var rounds []measure.Round
	for _, d := range latencies {
		rounds = append(rounds, runtest.Latencies(runtest.Ops(1000, d)))
	}
	run := runtest.New(t, rounds, "fsync.p50 < 1s")
	run.ID, run.Profile.Steps = id, []profiles.Step{{Name: "fsync", Probe: "fsync"}}
	run.Steps[0].Name, run.Steps[0].Probe = "fsync", "fsync"
	run.Steps[0].Metrics[0].ID = measure.Fsync
	for i := range run.Steps[0].Measurements {
		run.Steps[0].Measurements[i].Metric, run.Steps[0].Measurements[i].ID = "fdatasync", measure.Fsync
	}
	for _, edit := range edits {
		edit(run)
	}
	return run
}

func sources(runs ...*results.Run) (all []Source) {
	for _, run := range runs {
		all = append(all, NewSource(run, run.ID+".json"))
	}
	return all
}

// withLabels returns an edit that sets a run's labels from name, value pairs.
func withLabels(pairs ...string) func(*results.Run) {
	return func(run *results.Run) {
		run.Labels = map[string]string{}
		for pair := range slices.Chunk(pairs, 2) {
			run.Labels[pair[0]] = pair[1]
		}
	}
}

var workload = profiles.Workload{Rate: 1000, MessageSize: 1024, Streams: 4, Consumers: 43, Replicas: 3}

// withIOPS returns an edit that adds a workload and measured capacities, with write IOPS as the
// bottleneck.
func withIOPS(t *testing.T, iops float64) func(*results.Run) {
	return func(run *results.Run) {
		run.Profile.Workload = workload
		runtest.AddDemand(run, runtest.Demand{IOPS: 440, Written: 2e6})
		runtest.AddScalar(run, measure.WriteIOPS, measure.PerSecond, iops)
		runtest.AddScalar(run, measure.WriteThroughput, measure.BytesPerSecond, 1e12)
		for _, text := range []string{"write_iops > 0.1x", "write_throughput > 0.1x"} {
			run.Profile.Thresholds = append(run.Profile.Thresholds, runtest.Threshold(t, text, profiles.LevelFail))
		}
	}
}

func markInterrupted(run *results.Run) { run.Interrupted = true }

func changeWorkload(run *results.Run) { run.Profile.Workload.Rate = 5000 }

// addSkippedStep adds a step with a fail-level threshold and marks it as skipped.
func addSkippedStep(run *results.Run) {
	run.Skipped, run.Profile.Steps = []string{"tape"}, append(run.Profile.Steps, profiles.Step{Name: "tape", Probe: "tape"})
	run.SkippedMetrics = []string{"tape_write"}
	threshold, _ := profiles.ParseThreshold("tape_write.max < 1s")
	threshold.Level = profiles.LevelFail
	run.Profile.Thresholds = append(run.Profile.Thresholds, threshold)
}

// addExtraStep adds a copy of the first step under another name.
func addExtraStep(run *results.Run) {
	run.Steps = append(run.Steps, run.Steps[0])
	run.Steps[1].Name = "extra"
}

func TestRanking(t *testing.T) {
	group := func(name string, ms float64, edits ...func(*results.Run)) Group {
		return Group{Name: name, Runs: sources(newRun(t, name, latencies(5, ms), slices.Insert(edits, 0, withIOPS(t, 1e6/ms))...))}
	}
	warns := func(run *results.Run) {
		run.Profile.Thresholds = append(run.Profile.Thresholds, runtest.Threshold(t, "fsync.p50 < 1ms", profiles.LevelWarn))
	}
	with := func(g, more Group) Group { return Group{Name: g.Name, Runs: slices.Concat(g.Runs, more.Runs)} }
	none, empty := Group{Name: "none", Reason: "no pod"}, Group{Name: "empty", Runs: sources(newRun(t, "empty", nil, func(run *results.Run) { run.Profile.Workload = workload }))}
	for _, test := range []struct {
		name        string
		groups      []Group // from best to worst
		status      results.Status
		recommended string
	}{
		{"verdict, then headroom", []Group{group("a", 10), group("b", 50), group("warn", 5, warns), group("partial", 1, addSkippedStep), empty, group("slow", 2000), group("slower", 4000), none}, results.Pass, "a"},
		{"a warning qualifies", []Group{group("warn", 5, warns), group("slow", 2000)}, results.Warn, "warn"},
		{"all fail", []Group{group("slow", 2000), group("slower", 4000)}, results.Fail, ""},
		{"a failure and no result", []Group{group("slow", 2000), none}, results.Inconclusive, ""},
		{"no data", []Group{empty, none}, results.Inconclusive, ""},
		{"skipped steps", []Group{group("partial", 1, addSkippedStep)}, results.Inconclusive, ""},
		{"one of two runs skipped steps", []Group{with(group("a", 1, addSkippedStep), group("b", 1))}, results.Inconclusive, ""},
		{"one of two runs was interrupted", []Group{with(group("a", 1, markInterrupted), group("b", 1))}, results.Inconclusive, ""},
		{"a benchmark", []Group{group("a", 1, func(run *results.Run) { run.Bench = &results.Bench{} })}, results.Inconclusive, ""},
		{"different workloads", []Group{group("a", 10), group("b", 50, changeWorkload)}, results.Inconclusive, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			reversed := slices.Clone(test.groups)
			slices.Reverse(reversed)
			c, err := New(reversed, Options{})
			if err != nil {
				t.Fatal(err)
			}
			if *c.Status != test.status || c.Recommended != test.recommended {
				t.Errorf("got %s and %q, want %s and %q", c.Status, c.Recommended, test.status, test.recommended)
			}
			for i, g := range test.groups {
				if got := c.Candidates[i].Name; got != g.Name {
					t.Errorf("rank %d is %s, want %s", i+1, got, g.Name)
				}
			}
		})
	}
}

func TestRankingReportsTies(t *testing.T) {
	var groups []Group
	for name, iops := range map[string]float64{"first": 3000, "close": 2900, "behind": 2000} {
		groups = append(groups, Group{Name: name, Runs: sources(newRun(t, name, latencies(5, 1), withIOPS(t, iops)))})
	}
	c, err := New(groups, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{true, true, false} {
		if got := c.Candidates[i]; got.Tied != want {
			t.Errorf("%s at rank %d: tied %v, want %v", got.Name, i+1, got.Tied, want)
		}
	}
}

func TestCandidateOfSeveralRuns(t *testing.T) {
	run := func(id string, iops float64) *results.Run { return newRun(t, id, latencies(5, 20), withIOPS(t, iops)) }
	average := run("b", 3000)
	c, err := New([]Group{{Runs: sources(run("a", 2000), average, run("c", 4000))}}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := *c.Candidates[0].Headroom, *evaluate.Run(average).Headroom; got != want {
		t.Errorf("headroom %v, want %v as in the report of the average run", got, want)
	}
	if got := c.Candidates[0].Metrics[measure.Fsync].Count; got != 15000 {
		t.Errorf("%d fsyncs, want those of all runs", got)
	}
}

func TestByVolume(t *testing.T) {
	type edits = []func(*results.Run)
	for _, test := range []struct {
		name    string
		runs    []edits
		want    []string // name and number of runs
		warning string
	}{
		{"labels", []edits{{withLabels("class", "gp3", "node", "a", "rack", "1")}, {withLabels("class", "gp3", "node", "a")}, {withLabels("class", "io2")}}, []string{"gp3 a: 2", "io2: 1"}, ""},
		{"equal values of different labels", []edits{{withLabels("class", "a")}, {withLabels("node", "a")}}, []string{"a: 1", "node=a: 1"}, ""},
		{"workloads", []edits{{withLabels("class", "a")}, {withLabels("class", "a"), changeWorkload}}, []string{"a (workload 1): 1", "a (workload 2): 1"}, ""},
		{"paths", []edits{{}, {}, {func(r *results.Run) { r.Volume.Path = "/mnt" }}, {withLabels("class", "a")}}, []string{"/data: 2", "/mnt: 1", "a: 1"}, "3 runs without a class/node label"},
		{"hosts", []edits{{}, {func(r *results.Run) { r.Host.CPUs = 8 }}}, []string{"/data 0 CPUs: 1", "/data 8 CPUs: 1"}, "2 runs without"},
		{"other labels", []edits{{withLabels("rack", "1")}, {withLabels("rack", "2")}}, []string{"/data rack=1: 1", "/data rack=2: 1"}, "2 runs without"},
		{"a duplicate", []edits{{withLabels("class", "a")}, {func(r *results.Run) { r.ID = "0" }}}, []string{"a: 1"}, "the same run"},
		{"a benchmark", []edits{{withLabels("class", "a")}, {func(r *results.Run) { r.Bench = &results.Bench{} }}}, []string{"a: 1"}, "1.json is ignored"},
	} {
		var runs []*results.Run
		for i, edits := range test.runs {
			runs = append(runs, newRun(t, fmt.Sprint(i), nil, edits...))
		}
		groups, warnings := ByVolume(sources(runs...), []string{"class", "node"})
		var got []string
		for _, g := range groups {
			got = append(got, fmt.Sprint(g.Name, ": ", len(g.Runs)))
		}
		if text := strings.Join(warnings, ""); !slices.Equal(got, test.want) || !strings.Contains(text, test.warning) || (text == "") != (test.warning == "") {
			t.Errorf("%s: got %q and warnings %q, want %q and %q", test.name, got, warnings, test.want, test.warning)
		}
	}
}

func TestDifferences(t *testing.T) {
	groups := Sides(sources(newRun(t, "a", nil)), sources(newRun(t, "b", nil, func(run *results.Run) {
		run.Volume.FileSystem, run.Profile.Version, run.Steps[0].Parameters["size"] = "xfs", 2, "8KiB"
	})))
	version := Difference{"profile version", map[string][]string{"0": {"base"}, "2": {"new"}}}
	for detailed, want := range map[bool][]Difference{
		false: {version},
		true:  {{"file system", map[string][]string{"ext4": {"base"}, "xfs": {"new"}}}, version, {"fsync.size", map[string][]string{"4KiB": {"base"}, "8KiB": {"new"}}}},
	} {
		if diff := cmp.Diff(want, differences(groups, detailed)); diff != "" {
			t.Errorf("detailed %v (-want +got):\n%s", detailed, diff)
		}
	}
}

func TestBaseline(t *testing.T) {
	baseline := &Baseline{Run: newRun(t, "a", latencies(5, 10)), Threshold: .2}
	for _, test := range []struct {
		name string
		run  *results.Run
		want results.Status
	}{
		{"as fast", newRun(t, "b", latencies(5, 10)), results.Pass},
		{"slower", newRun(t, "b", latencies(15, 20)), results.Fail},
		{"slower in noisy rounds", newRun(t, "b", slices.Concat(latencies(1, 5), latencies(1, 15), latencies(1, 40))), results.Inconclusive},
		{"a step without a baseline", newRun(t, "b", latencies(5, 10), addExtraStep), results.Inconclusive},
		{"no data", newRun(t, "b", nil), results.Inconclusive},
	} {
		baseline.Apply(test.run)
		if v := evaluate.Run(test.run); v.Status != test.want || (len(test.run.Incidents) == 0) != (test.want == results.Pass) {
			t.Errorf("%s: verdict %s, want %s; incidents %v", test.name, v.Status, test.want, test.run.Incidents)
		}
	}
}

func TestBaselineFits(t *testing.T) {
	for want, edit := range map[string]func(*results.Run){
		"<nil>":                                func(run *results.Run) { run.Host.Kernel = "6.13" },
		"CPU count is 0, was 8":                func(run *results.Run) { run.Host.CPUs = 8 },
		"--rate is 0, was 5000":                changeWorkload,
		"not a completed check":                markInterrupted,
		"size is 4KiB, was 1MiB":               func(run *results.Run) { run.Steps[0].Parameters["size"] = "1MiB" },
		`is {}, was {"retention":"workqueue"}`: func(run *results.Run) { run.Profile.Workload.Stream.Retention = "workqueue" },
	} {
		baseline := &Baseline{Run: newRun(t, "a", nil, edit)}
		if err := baseline.CheckCompatible(newRun(t, "b", nil)); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestDurabilityRanksBeforeSpeed(t *testing.T) {
	group := func(fsType string, ms float64) Group {
		return Group{Name: fsType, Runs: sources(newRun(t, fsType, latencies(5, ms), func(run *results.Run) {
			run.Volume.FileSystem, run.Volume.Durability = fsType, system.ClassifyMount(fsType, nil)
		}))}
	}
	c, err := New([]Group{{Name: "no result"}, group("fuse.seaweedfs", 1), group("nfs4", 1), group("ext4", 2000)}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, candidate := range c.Candidates {
		names = append(names, candidate.Name)
	}
	if want := []string{"ext4", "nfs4", "fuse.seaweedfs", "no result"}; !slices.Equal(names, want) || c.Recommended != "" || *c.Status <= results.Warn {
		t.Errorf("ranking %q, recommended %q, status %v; want %q and no recommendation", names, c.Recommended, *c.Status, want)
	}
}
