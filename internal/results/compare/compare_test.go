package compare

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/results/system"
	"storebench/internal/testutil/runtest"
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
	run.ID = id
	for _, edit := range edits {
		edit(run)
	}
	return run
}

func sources(runs ...*results.Run) (all []SavedRun) {
	for _, run := range runs {
		all = append(all, NewSavedRun(run.Whole(), run.ID+".json"))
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

// withIOPS returns an edit that adds a demand and measured capacities, with write IOPS as the
// bottleneck.
func withIOPS(t *testing.T, iops float64) func(*results.Run) {
	return func(run *results.Run) {
		runtest.AddDemand(run, runtest.WorkloadIO{IOPS: 440, Written: 2e6})
		runtest.AddScalar(run, metrics.WriteIOPS, iops)
		runtest.AddScalar(run, metrics.WriteThroughput, 1e12)
		for _, text := range []string{"iops_share < 1000%", "throughput_share < 1000%"} {
			run.Thresholds = append(run.Thresholds, runtest.Threshold(t, text, profiles.LevelFail))
		}
		runtest.Complete(run)
	}
}

// withSpeed returns an edit that completes a run, on a volume with a multiple of the IOPS that the workload needs.
func withSpeed(t *testing.T, speed float64) func(*results.Run) { return withIOPS(t, 440*speed) }

func markInterrupted(run *results.Run) {
	run.Incidents = []results.Incident{{Kind: results.Interrupted}}
}

func changeWorkload(run *results.Run) { run.Workload.Streams[0].Rate = 5000 }

// addGroup returns an edit that adds a second stream group with a rate.
func addGroup(rate float64) func(*results.Run) {
	return func(run *results.Run) {
		run.Workload.Streams = append(run.Workload.Streams, workload.StreamGroup{Name: "kv", Count: 1, Rate: rate})
	}
}

// addSkippedStep adds a step with a fail-level threshold and marks it as skipped.
func addSkippedStep(run *results.Run) {
	run.Steps = append(run.Steps, results.Step{Name: "tape", Metrics: []metrics.Metric{metrics.DirSync}, Skipped: true})
	threshold, _ := profiles.ParseThreshold("dir_sync.max < 1s")
	run.Thresholds = append(run.Thresholds, threshold)
}

func TestRanking(t *testing.T) {
	group := func(name string, ms float64, edits ...func(*results.Run)) Group {
		return Group{Name: name, Runs: sources(newRun(t, name, latencies(5, ms), slices.Insert(edits, 0, withIOPS(t, 1e4/ms))...))}
	}
	warns := func(run *results.Run) {
		run.Thresholds = append(run.Thresholds, runtest.Threshold(t, "fsync.p50 < 1ms", profiles.LevelWarn))
	}
	with := func(g, more Group) Group { return Group{Name: g.Name, Runs: slices.Concat(g.Runs, more.Runs)} }
	none, empty := Group{Name: "none", Reason: "no pod"}, Group{Name: "empty", Runs: sources(newRun(t, "empty", nil))}
	for _, test := range []struct {
		name        string
		groups      []Group // from best to worst
		status      results.Status
		recommended string
	}{
		{"verdict, then utilization", []Group{group("a", 10), group("b", 50), group("warn", 5, warns), group("partial", 1, addSkippedStep), empty, group("slow", 2000), group("slower", 4000), none}, results.Pass, "a"},
		{"a warning qualifies", []Group{group("warn", 5, warns), group("slow", 2000)}, results.Warn, "warn"},
		{"all fail", []Group{group("slow", 2000), group("slower", 4000)}, results.Fail, ""},
		{"a failure and no result", []Group{group("slow", 2000), none}, results.Inconclusive, ""},
		{"no data", []Group{empty, none}, results.Inconclusive, ""},
		{"skipped steps", []Group{group("partial", 1, addSkippedStep)}, results.Inconclusive, ""},
		{"one of two runs skipped steps", []Group{with(group("a", 1, addSkippedStep), group("b", 1))}, results.Inconclusive, ""},
		{"one of two runs was interrupted", []Group{with(group("a", 1, markInterrupted), group("b", 1))}, results.Inconclusive, ""},
		{"different second groups", []Group{group("a", 10, addGroup(5)), group("b", 50, addGroup(6))},
			results.Inconclusive, ""},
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
	// Both candidates warn from an fsync p50 of 10 ms.
	type volume struct{ speed, fsyncMs float64 }
	for name, tt := range map[string]struct {
		first, second volume
		want          bool
	}{
		"close utilization":                  {volume{15, 1}, volume{12.1, 1}, true},
		"clearly higher utilization":         {volume{15, 1}, volume{11.9, 1}, false},
		"a clear warning":                    {volume{15, 1}, volume{30, 35}, false},
		"the first only just passed":         {volume{15, 9.6}, volume{30, 35}, true},
		"the second only just warned":        {volume{15, 1}, volume{30, 11}, true},
		"a close warning on a slower volume": {volume{15, 9.6}, volume{5, 11}, false},
	} {
		group := func(name string, v volume) Group {
			run := newRun(t, name, latencies(1, v.fsyncMs), withSpeed(t, v.speed), warnOnFsync(t, "fsync.p50 < 10ms"))
			return Group{Name: name, Runs: sources(run)}
		}
		c, err := New([]Group{group("second", tt.second), group("first", tt.first)}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if first := c.Candidates[0]; first.Name != "first" || first.Tied != tt.want || c.Candidates[1].Tied != tt.want {
			t.Errorf("%s: %s ranks first, tied %v; want tied %v", name, first.Name, first.Tied, tt.want)
		}
	}
}

func TestByVolume(t *testing.T) {
	type edits = []func(*results.Run)
	for _, test := range []struct {
		name       string
		runs       []edits
		want       []string // name and number of runs
		unlabeled  int
		duplicates [][2]string
	}{
		{"labels", []edits{{withLabels("class", "gp3", "node", "a", "rack", "1")},
			{withLabels("class", "gp3", "node", "a")}, {withLabels("class", "io2")}}, []string{"gp3 a: 2", "io2: 1"}, 0,
			nil},
		{"equal values of different labels", []edits{{withLabels("class", "a")}, {withLabels("node", "a")}},
			[]string{"a: 1", "node=a: 1"}, 0, nil},
		{"workloads", []edits{{withLabels("class", "a")}, {withLabels("class", "a"), changeWorkload}},
			[]string{"a (workload 1): 1", "a (workload 2): 1"}, 0, nil},
		{"paths", []edits{{}, {}, {func(r *results.Run) { r.Volume.Path = "/mnt" }}, {withLabels("class", "a")}},
			[]string{"/data: 2", "/mnt: 1", "a: 1"}, 2, nil},
		{"hosts", []edits{{}, {func(r *results.Run) { r.Host.CPUs = 8 }}},
			[]string{"/data 0 CPUs: 1", "/data 8 CPUs: 1"}, 0, nil},
		{"other labels", []edits{{withLabels("rack", "1")}, {withLabels("rack", "2")}},
			[]string{"/data rack=1: 1", "/data rack=2: 1"}, 0, nil},
		{"a duplicate", []edits{{withLabels("class", "a")}, {func(r *results.Run) { r.ID = "0" }}}, []string{"a: 1"}, 0,
			[][2]string{{"0.json", "0.json"}}},
	} {
		var runs []*results.Run
		for i, edits := range test.runs {
			runs = append(runs, newRun(t, fmt.Sprint(i), nil, edits...))
		}
		groups, how := ByVolume(sources(runs...), []string{"class", "node"})
		var got []string
		for _, g := range groups {
			got = append(got, fmt.Sprint(g.Name, ": ", len(g.Runs)))
		}
		if !slices.Equal(got, test.want) || how.Unlabeled != test.unlabeled ||
			!slices.Equal(how.Duplicates, test.duplicates) {
			t.Errorf("%s: got %q and %+v, want %q", test.name, got, how, test.want)
		}
	}
}

func TestDifferences(t *testing.T) {
	groups := Sides(sources(newRun(t, "a", nil)), sources(newRun(t, "b", nil, func(run *results.Run) {
		run.Volume.FileSystem, run.Profile.Version, run.Workload.Streams[0].Size = "xfs", 2, 8<<10
	})))
	differs := func(setting, base, changed string) Difference {
		return Difference{Setting: setting, Values: map[string][]string{base: {"base"}, changed: {"new"}}}
	}
	version, size := differs("profile version", "0", "2"), differs("streams.size", "1KiB", "8KiB")
	for detailed, want := range map[bool][]Difference{
		false: {version, size},
		true:  {differs("file system", "ext4", "xfs"), version, size},
	} {
		if diff := cmp.Diff(want, differences(groups, detailed)); diff != "" {
			t.Errorf("detailed %v (-want +got):\n%s", detailed, diff)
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
