package engine

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/cmderr"
	"storebench/profiles"
	"storebench/results"
)

func mustParseThreshold(t *testing.T, text string) profiles.Threshold {
	t.Helper()
	threshold, err := profiles.ParseThreshold(text)
	must(t, err)
	return threshold
}

func TestCheckThresholds(t *testing.T) {
	tests := []struct {
		name, text, metric string
		labels             map[string]string
	}{
		{"default metric", "block-write p99 < 10ms", "store", nil},
		{"explicit metric", "block-sync.sync p99 < 1s", "sync", nil},
		{"canonical size", "block-write{message-size=2048B} p99 < 10ms", "store", map[string]string{"message-size": "2KiB"}},
		{"glob unchanged", "block-write{message-size=*KiB} p99 < 10ms", "store", map[string]string{"message-size": "*KiB"}},
		{"step label", "fsync{step=fsync*,pattern=append} max < 2s", "fdatasync", map[string]string{"step": "fsync*", "pattern": "append"}},
		{"rate of a latency metric", "block-write rate > 1000/s", "store", nil},
		{"throughput", "fsync.throughput value > 10MiB/s", "throughput", nil},
		{"count", "term-vote.groups_elected value > 2000", "groups_elected", nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			threshold := mustParseThreshold(t, test.text)
			written := len(threshold.Labels)
			checked, err := checkThresholds([]profiles.Threshold{threshold})
			must(t, err)
			if checked[0].Metric != test.metric {
				t.Errorf("metric %q, want %q", checked[0].Metric, test.metric)
			}
			if diff := cmp.Diff(test.labels, checked[0].Labels); diff != "" {
				t.Errorf("labels (-want +got):\n%s", diff)
			}
			if len(threshold.Labels) != written {
				t.Error("the caller's labels were changed")
			}
		})
	}
}

func TestCheckThresholdsErrors(t *testing.T) {
	tests := []struct{ name, text, wantErr string }{
		{"misspelled probe", "block-wrte p99 < 10ms", `did you mean "block-write"?`},
		{"unknown probe", "xyzzy p99 < 10ms", "available: block-sync"},
		{"misspelled metric", "block-write.stor p99 < 10ms", `did you mean "store"?`},
		{"another probe's metric", "block-write.drain value < 4s", "available: store, store_service"},
		{"misspelled label", "block-write{mod=open} p99 < 10ms", `did you mean "mode"?`},
		{"invalid label value", "block-write{mode=ajar} p99 < 10ms", "not one of: open, closed"},
		{"label value out of range", "block-write{io-semaphore=3} p99 < 10ms", "at least 4"},
		{"size for a latency", "block-write p99 < 10MiB", "with a unit"},
		{"latency without a unit", "block-write p99 < 10", "with a unit"},
		{"duration for a count", "term-vote.groups_elected value > 4s", "with a unit"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := checkThresholds([]profiles.Threshold{mustParseThreshold(t, "block-write p99 < 10ms"), mustParseThreshold(t, test.text)})
			if !cmderr.IsUsage(err) {
				t.Fatalf("error %v, want a usage error", err)
			}
			if !strings.Contains(err.Error(), test.wantErr) || !strings.Contains(err.Error(), test.text) {
				t.Errorf("error %q, want it to contain %q and the threshold", err, test.wantErr)
			}
		})
	}
}

// embeddedProfiles returns the built-in profiles and that of plan, with their conditions unresolved.
func embeddedProfiles(t *testing.T) []*profiles.Profile {
	t.Helper()
	p, err := profiles.ForPlan()
	must(t, err)
	all := []*profiles.Profile{p}
	for _, name := range profiles.Names() {
		if p, err = profiles.Load(name); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

func TestBuiltinProfilesAreValid(t *testing.T) {
	for _, p := range embeddedProfiles(t) {
		if err := Validate(p); err != nil {
			t.Errorf("%s: %v", p.Name, err)
		}
		p.Workload.Streams, p.Workload.MessageSize = 35_000, 8<<20
		if err := Validate(p); err != nil {
			t.Errorf("%s with a large workload: %v", p.Name, err)
		}
	}
}

// TestBuiltinThresholdsHaveMetrics checks that reports have a title and a stable ID for every built-in threshold.
func TestBuiltinThresholdsHaveMetrics(t *testing.T) {
	for _, p := range embeddedProfiles(t) {
		thresholds, err := checkThresholds(p.Thresholds)
		must(t, err)
		plan := mustPlan(t, Options{Profile: p})
		for _, l := range thresholds {
			for _, s := range plan.steps {
				subject := profiles.Subject{Step: s.Name, Probe: s.Probe, Metric: l.Metric, Labels: s.Parameters}
				notMeasured := l.Metric == "during" && s.Parameters["mode"] == "alone"
				if s.Informative || !l.Matches(subject) || notMeasured {
					continue
				}
				id := profiles.MetricOf(subject).ID
				if !slices.ContainsFunc(profiles.Metrics(), func(m profiles.Metric) bool { return m.ID == id }) {
					t.Errorf("%s: %s has no entry in profiles.Metrics for step %s", p.Name, l, s.Name)
				}
			}
		}
	}
}

// An installed server cannot evaluate pauses shorter than it logs, leader transfers before 2.11,
// or anything that needs /raftz before 2.10.18. Each dropped threshold gets a note.
func TestSupportedThresholds(t *testing.T) {
	thresholds, err := checkThresholds([]profiles.Threshold{
		mustParseThreshold(t, "cluster.readloop value < 100ms"), mustParseThreshold(t, "cluster.leaders_moved max < 10s"), mustParseThreshold(t, "cluster.readloop value < 2s"),
		mustParseThreshold(t, "cluster.pending value < 100"), mustParseThreshold(t, "block-write p99 < 10ms"), mustParseThreshold(t, "raft-election.stepped_down max < 4s"),
		mustParseThreshold(t, "cluster.lag value < 100"),
	})
	must(t, err)
	if kept, notes := supportedThresholds(thresholds, Server{}); len(kept) != len(thresholds) || notes != nil {
		t.Errorf("embedded server: %v, notes %q", kept, notes)
	}
	kept, notes := supportedThresholds(thresholds, Server{Program: "/nats-server", Version: "2.12.4"})
	if diff := cmp.Diff(thresholds[1:], kept); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if len(notes) != 1 || !strings.Contains(notes[0], "cluster.readloop value < 100ms") {
		t.Errorf("notes %q", notes)
	}
	kept, notes = supportedThresholds(thresholds, Server{Program: "/nats-server", Version: "2.10.29", PicksSuccessor: true})
	if len(kept) != len(thresholds)-3 || len(notes) != 3 {
		t.Fatalf("before 2.11: %v, notes %q", kept, notes)
	}
	if !strings.Contains(notes[1], "cluster.leaders_moved max < 10s") || !strings.Contains(notes[2], "raft-election.stepped_down max < 4s") {
		t.Errorf("before 2.11: notes %q do not name the dropped thresholds", notes)
	}
	kept, notes = supportedThresholds(thresholds, Server{Program: "/nats-server", Version: "2.10.17", NoRaftz: true})
	if diff := cmp.Diff([]profiles.Threshold{thresholds[1], thresholds[2], thresholds[4], thresholds[5]}, kept); diff != "" {
		t.Errorf("without /raftz (-want +got):\n%s", diff)
	}
	if len(notes) != 3 || !strings.Contains(notes[2], "cluster.lag value < 100") {
		t.Errorf("without /raftz: notes %q", notes)
	}
}

func TestWithThresholds(t *testing.T) {
	tests := map[string]struct {
		added []string
		want  []string // level and text of the thresholds on block-sync.stall, in order
	}{
		"none": {nil, []string{"fail block-sync.stall max < 2s", "warn block-sync.stall max < 100ms"}},
		"replaces both levels": {
			[]string{"block-sync.stall max < 1s"}, []string{"fail block-sync.stall max < 1s"}},
		"last override of a statistic wins": {
			[]string{"block-sync.stall max < 1s", "block-sync.stall max < 3s"}, []string{"fail block-sync.stall max < 3s"}},
		"another statistic is added": {
			[]string{"block-sync.stall mean < 1s"},
			[]string{"fail block-sync.stall max < 2s", "warn block-sync.stall max < 100ms", "fail block-sync.stall mean < 1s"}},
		"the other direction is added": {
			[]string{"block-sync.stall value < 1s", "block-sync.stall value > 1us"},
			[]string{"fail block-sync.stall max < 2s", "warn block-sync.stall max < 100ms", "fail block-sync.stall value < 1s", "fail block-sync.stall value > 1us"}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			profile, err := profiles.Load("raft")
			if err != nil {
				t.Fatal(err)
			}
			all, err := WithThresholds(profile.Thresholds, test.added, []results.Step{{Name: "block-sync", Probe: "block-sync"}})
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, threshold := range all {
				if threshold.Probe == "block-sync" && threshold.Metric == "stall" {
					got = append(got, string(threshold.Level)+" "+threshold.Text)
				}
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("thresholds (-want +got):\n%s", diff)
			}
			if others := len(all) - len(got); others != len(profile.Thresholds)-2 {
				t.Errorf("%d other thresholds remain, want %d", others, len(profile.Thresholds)-2)
			}
		})
	}
}
