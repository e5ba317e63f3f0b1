package report_test

import (
	"slices"
	"strings"
	"testing"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/planreport"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

func TestAssumptions(t *testing.T) {
	type group = workload.StreamGroup
	crowded := func(g *group) { g.Rate, g.Consumers[0].Count = 200, 4000 }
	for _, tt := range []struct {
		name   string
		change func(*group)
		second bool     // the workload has a second group
		want   []string // a part of each note
	}{
		{"default", func(*group) {}, false, nil},
		{"no limits", func(g *group) { g.Config.MaxBytes = 0 }, false, []string{"without limits are tested as full"}},
		{"fan-out above the consumers of a stream", func(g *group) { g.Consumers[0].Fanout = 12 }, false,
			[]string{"fan-out 12 exceeds the 11 consumers"}},
		{"watchers", func(g *group) { g.Consumers[0].Count, g.Consumers[0].Config = 4000, workload.Watcher() }, false,
			nil},
		{"work queue", func(g *group) { crowded(g); g.SetKind(workload.KindWorkQueue) }, false, nil},
		{"all at once", func(g *group) { crowded(g); g.Config.Compression, g.Replicas = "s2", 5 }, false,
			[]string{"fan-out 1 is assumed; if consumers are unfiltered (--fanout 1000)", "incompressible",
				"5 replicas"}},
		{"one of two groups", func(g *group) { crowded(g); g.Replicas = 5 }, true,
			[]string{"if consumers are unfiltered, the", "orders: 5 replicas", "without limits (logs)"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := runtest.Workload()
			w.Streams[0].Config.MaxBytes = 1 << 30
			tt.change(&w.Streams[0])
			if tt.second {
				w.Streams[0].Name = "orders"
				w.Streams = append(w.Streams, group{Name: "logs", Count: 1, Rate: 10, Size: 100, Replicas: 1})
			}
			notes := prose.Unique(append(checkreport.Assumptions(w), checkreport.FullStreamsNote(w)))
			if len(notes) != len(tt.want) {
				t.Fatalf("got %q, want %q", notes, tt.want)
			}
			for i, want := range tt.want {
				checkContains(t, notes[i], want)
			}
		})
	}
}

// A group that had no message in a step has no row, so the report must say that it was not tested.
func TestQuietGroupIsNotTested(t *testing.T) {
	run := groupsRun(t)
	run.Workload.Streams = append(run.Workload.Streams,
		workload.StreamGroup{Name: "tiny", Count: 1, Rate: 0.01}, workload.StreamGroup{Name: "idle", Count: 1})
	if got, want := checkreport.QuietGroupsNotTested(run), []string{"block write of tiny (no message was due)"}; !slices.Equal(got, want) {
		t.Errorf("quietGroupsNotTested = %q, want %q", got, want)
	}
	checkContains(t, textOf(partOf(t, checkreport.Of(run.Whole()), "What was not tested").Lines), "block write of tiny")
}

// A load that costs more on a newer release than the linked one gets a note, unless the user named a release.
func TestNoteOnNewerRelease(t *testing.T) {
	const want = "100 fsyncs/s instead of 50"
	g := workload.StreamGroup{Count: 1, Replicas: 1, Rate: 100, Size: 100, AtomicBatch: 10}
	if notes := checkreport.GroupAssumptions(g, workload.Server{}); len(notes) != 1 || !strings.Contains(notes[0], want) {
		t.Errorf("got %q, want %q", notes, want)
	}
	if notes := checkreport.GroupAssumptions(g, workload.Server{Version: "2.15.3"}); notes != nil {
		t.Errorf("with a version: got %q, want none", notes)
	}
}

// checkAssumes asserts that the answer, -q and the summary of r state an assumption.
func checkAssumes(t *testing.T, r report.Report, want string) {
	t.Helper()
	checkContains(t, valueOf(r.Answer, "Assumes"), want)
	checkContains(t, valueOf(r.Brief, "Assumes"), want)
	checkContains(t, r.Summary.(checkreport.SummaryJSON).Notes[0], want)
}

func TestAssumptionsAreBesideTheAnswer(t *testing.T) {
	run := complete(workloadRun(t))
	run.Assumptions = []string{"no consumers on ORDERS"}
	checkAssumes(t, checkreport.Of(run.Whole()), "consumers on ORDERS")

	plan := planRun(t)
	plan.Check.Assumptions = run.Assumptions
	checkAssumes(t, planreport.Of(plan), "consumers on ORDERS")
	plan.Unfinished = true
	plan.Trials = nil
	checkAssumes(t, planreport.Of(plan), "consumers on ORDERS")
}

func TestAssumedMemoryIsBesideTheAnswer(t *testing.T) {
	withMemory := func(assumed bool, blockLoads float64) *results.Run {
		run := runtest.Read(t, corpusPath("random-reads"))
		run.Workload.Server.Memory = 24 << 30
		run.Workload.Server.MemoryAssumed = assumed
		for _, reading := range run.Rounds.Readings(metrics.BlockLoad) {
			*reading.Value = blockLoads
		}
		return run
	}
	const slow = 20e6
	run := withMemory(true, slow)
	memory := capacity.MemoryReliedOn(run)
	if memory == 0 {
		t.Fatal("the verdict does not depend on the memory")
	}
	checkAssumes(t, checkreport.Of(run.Whole()), memory.Human())

	needsNoCache := withMemory(true, 2e9)
	needsNoCache.Workload = needsNoCache.Workload.At(workload.Scenario{Rate: 0.01})
	for name, run := range map[string]*results.Run{"stated": withMemory(false, slow), "not needed": needsNoCache} {
		if got := valueOf(checkreport.Of(run.Whole()).Answer, "Assumes"); got != "" {
			t.Errorf("the memory is %s, but the answer assumes: %s", name, got)
		}
	}
}

// What a round recorded about its values reaches the reader.
func TestWarningOfRoundIsQuoted(t *testing.T) {
	checkContains(t, textOf(partOf(t, checkreport.Of(inconclusiveRun(t).Whole()), "More notes").Lines), "the first round was cold")
}

// With a known size the report has the time of a full scan, and without one it lists that as not tested.
func TestFullScan(t *testing.T) {
	run := workloadRun(t)
	checkContains(t, textOf(partOf(t, checkreport.Of(run.Whole()), "What was not tested").Lines), "full scans")

	run.Workload.Streams[0].Stored = units.Size(90e9)
	runtest.AddScalar(run, metrics.FullScan, 840)
	checkContains(t, textOf(partOf(t, checkreport.Of(run.Whole()), "More notes").Lines), "840 s")
}

func TestUncoveredSettingIsNotTested(t *testing.T) {
	run := workloadRun(t)
	run.Workload.Streams[0].NotCovered = []string{"mirror"}
	checkContains(t, textOf(partOf(t, checkreport.Of(run.Whole()), "What was not tested").Lines), "mirror")
}
