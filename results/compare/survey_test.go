package compare_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/results"
	"storebench/results/compare"
	"storebench/results/corpus"
	"storebench/results/evaluate"
)

// recorded are the recorded runs of the profile raft on volumes of these names. Each is
// labelled with its volume's name as its class, and with a node of its own.
func recorded(t *testing.T, volumes ...string) []compare.Source {
	t.Helper()
	const dir = "../testdata/corpus"
	entries, err := corpus.Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	var all []compare.Source
	for _, e := range entries {
		if e.Profile != "raft" || !slices.Contains(volumes, e.Volume) {
			continue
		}
		run, err := e.Run(dir)
		if err != nil {
			t.Fatal(err)
		}
		run.Labels = map[string]string{"class": e.Volume, "node": strings.TrimSuffix(e.File, ".json.zst")}
		all = append(all, compare.Source{File: e.File, Run: run})
	}
	return all
}

func surveyed(t *testing.T, sources []compare.Source, by ...string) *compare.Survey {
	t.Helper()
	s, err := compare.NewSurvey(results.Tool{}, sources, by)
	if err != nil {
		t.Fatal(err)
	}
	if len(s.Workloads) != 1 {
		t.Fatalf("%d workloads", len(s.Workloads))
	}
	return s
}

// TestSurveyOrder puts classes of simulated volumes into their true order, whatever order
// their runs come in. The last two stopped answering, and one of them is slower by far.
func TestSurveyOrder(t *testing.T) {
	want := []string{"healthy ext4", "flush 1 ms", "flush 15 ms", "flush 300 ms", "throttled to 50 IOPS", "flush 2 s"}
	sources := recorded(t, want...)
	for range 2 {
		var got []string
		for _, v := range surveyed(t, sources, "class", "zone").Workloads[0].Volumes {
			got = append(got, v.Labels["class"])
			if len(v.Runs) < 2 {
				t.Errorf("%s has %d runs", v.Labels["class"], len(v.Runs))
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		slices.Reverse(sources)
	}
}

// TestSurveyAgrees: a volume with one run has the headroom of that run's report, and one of which a
// limit was not judged is not known to carry what was asked.
func TestSurveyAgrees(t *testing.T) {
	sources, headrooms := recorded(t, "healthy ext4", "flush 300 ms", "4 MB/s"), 0
	for _, source := range sources {
		want := evaluate.Run(source.Run)
		got := surveyed(t, []compare.Source{source, sources[0], sources[1]}, "node").Workloads[0].Volumes
		for _, v := range got {
			if v.Runs[0].File != source.File {
				continue
			}
			if diff := cmp.Diff(want.Headroom, v.Headroom); diff != "" {
				t.Errorf("%s: headroom (-report +survey):\n%s", source.File, diff)
			}
			if v.Sustains() != (want.Status <= results.Warn) {
				t.Errorf("%s: %s, and it carries: %v", source.File, want.Status, v.Sustains())
			}
			if v.Headroom != nil {
				headrooms++
			}
		}
	}
	if headrooms == 0 {
		t.Error("no run has a headroom")
	}
}

// TestSurveyTogether: runs of a volume are judged by all their rounds, and what kept one from
// telling takes nothing from the others.
func TestSurveyTogether(t *testing.T) {
	sources := recorded(t, "flush 1 ms", "flush 15 ms")
	sources[0].Run.Interrupted = true
	if got := evaluate.Run(sources[0].Run).Status; got != results.Inconclusive {
		t.Fatalf("an interrupted run is %s", got)
	}
	best := surveyed(t, sources, "class").Workloads[0].Volumes[0]
	if best.Labels["class"] != "flush 1 ms" || best.Verdict.Measured() != results.Pass {
		t.Errorf("%v: %s", best.Labels, best.Verdict.Status)
	}
	for _, l := range best.Latencies {
		if l.P99 == nil || l.Least == nil || l.Most == nil || *l.Least > 1.001**l.P99 || *l.Most < .999**l.P99 {
			t.Errorf("%s: the p99 of all rounds does not lie between those of the runs", l.Name)
		}
	}
}

// TestSurveyVersions: runs that are put side by side and were asked for different things, or judged
// by other rules, are named.
func TestSurveyVersions(t *testing.T) {
	sources := recorded(t, "flush 1 ms", "flush 15 ms")
	if notes := surveyed(t, sources, "class").Notes; len(notes) > 0 {
		t.Errorf("old documents alone: %q", notes)
	}
	run := sources[0].Run
	run.Profile.Version, run.Profile.Hash, run.Rules = 1, "aa", 1
	want := []string{
		"runs of profile raft were made with different versions of it: 1 (aa), unknown; their limits may differ",
		"runs of profile raft were made with different judging rules: 1, unknown; here all are judged by " + strconv.Itoa(results.Rules),
	}
	if diff := cmp.Diff(want, surveyed(t, sources, "class").Notes); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestSurveyRefuses(t *testing.T) {
	sources := recorded(t, "flush 1 ms", "flush 15 ms")
	for _, test := range []struct {
		name    string
		sources []compare.Source
		by      string
		want    string
	}{
		{"no run", nil, "class", "at least two volumes, and this is 0 runs"},
		{"one run", sources[:1], "class", "at least two volumes"},
		{"the same run twice", []compare.Source{sources[0], sources[0]}, "class", "at least two volumes"},
		{"a label that no run has", sources, "zone", "the labels zone do not tell the volumes of 4 runs apart; the runs differ by --by class,node"},
		{"one volume", sources[:2], "class", "--by "},
	} {
		if test.name == "one volume" {
			for _, s := range test.sources {
				s.Run.Labels["class"] = "gp3"
			}
		}
		_, err := compare.NewSurvey(results.Tool{}, test.sources, []string{test.by})
		if !errors.Is(err, compare.ErrSurvey) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: %v", test.name, err)
		}
	}
}

// TestSurveyWithoutLabels: volumes of runs without labels are told apart by where they are, also
// beside runs with labels, and the survey says so.
func TestSurveyWithoutLabels(t *testing.T) {
	move := map[string]func(run *results.Run){
		"path":   func(run *results.Run) { run.Volume.Path = "/mnt/other" },
		"device": func(run *results.Run) { run.Volume.Device.Name = "sdb" },
		"host":   func(run *results.Run) { run.Host.CPUs = 64 },
		"label":  func(run *results.Run) { run.Labels = map[string]string{"rack": "b"} }, // which is not asked for
	}
	for what, move := range move {
		for _, labelled := range []bool{false, true} {
			sources := recorded(t, "flush 1 ms", "flush 15 ms", "flush 300 ms")
			for _, s := range sources {
				class := s.Run.Labels["class"]
				s.Run.Labels = nil
				if class == "flush 300 ms" {
					move(s.Run)
				}
				if labelled && class == "flush 1 ms" {
					s.Run.Labels = map[string]string{"class": "gp3"}
				}
			}
			want := 2
			if labelled {
				want = 3
			}
			s := surveyed(t, sources, "class", "node")
			if got := len(s.Workloads[0].Volumes); got != want {
				t.Errorf("another %s, labels on some %v: %d volumes, want %d", what, labelled, got, want)
			}
			if len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "without the labels class, node: path, device and host tell their volumes apart") {
				t.Errorf("notes %q", s.Notes)
			}
		}
	}
}
