package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

func mustParseThreshold(t *testing.T, text string) profiles.Threshold {
	t.Helper()
	threshold, err := profiles.ParseThreshold(text)
	must(t, err)
	return threshold
}

// embeddedProfiles returns the built-in profiles, with their conditions unresolved.
func embeddedProfiles(t *testing.T) (all []*profiles.Profile) {
	t.Helper()
	for _, name := range profiles.Names() {
		p, err := profiles.Load(name)
		must(t, err)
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

// Every built-in profile bounds the filestore operations and stalls, and reports have a title for each threshold.
func TestBuiltinThresholds(t *testing.T) {
	for _, p := range embeddedProfiles(t) {
		req := Request{Options: Options{Profile: p, CPUs: 2}}
		must(t, req.ApplyCriteria(Criteria{}))
		steps, err := evaluatedVariants(req.Options, p.Steps)
		must(t, err)
		for _, id := range []string{measure.Fsync, measure.BlockWrite, measure.LastChecksum, measure.WriteFullState, measure.IOStall} {
			if !hasThreshold(p, id) {
				t.Errorf("%s has no threshold on %s", p.Name, id)
			}
		}
		for _, m := range expectedMetrics(steps) {
			if m.Title == "" && hasThreshold(p, m.ID) {
				t.Errorf("%s: %s has no title", p.Name, m.ID)
			}
		}
	}
}

func hasThreshold(p *profiles.Profile, id string) bool {
	return slices.ContainsFunc(p.Thresholds, func(t profiles.Threshold) bool { return t.Metric == id })
}

func TestApplyCriteria(t *testing.T) {
	const fsyncOnly = "extends: raft\nsteps: [{name: fsync, probe: fsync, duration: 1s}]\n"
	for _, tt := range []struct {
		name, profile string
		set           []Override
		criteria      Criteria
		id            string
		kept          bool
		err           string
	}{
		{name: "inherited and measured", profile: fsyncOnly, id: measure.Fsync, kept: true},
		{name: "inherited and not measured", profile: fsyncOnly, id: measure.Election},
		{name: "absent for the workload", profile: "extends: raft", id: measure.CrashRecovery},
		{name: "present for the workload", profile: "extends: raft\nworkload: {stored: 1GiB}", id: measure.CrashRecovery, kept: true},
		{name: "conditional step", profile: "extends: quick", id: measure.PublishAck},
		{name: "conditional step that runs", profile: "extends: quick\nworkload: {sync: always}", id: measure.PublishAck, kept: true},
		{name: "a flag hides the metric", profile: fsyncOnly, set: []Override{{Probe: "fsync", Parameter: "concurrency", Value: "4"}}, id: measure.Fsync, kept: true},
		{name: "own and not measured", profile: fsyncOnly + "thresholds: [{fail: fsnyc.max < 1s, why: slow}]", err: "did you mean fsync?"},
		{name: "flag", profile: "extends: raft", criteria: Criteria{Thresholds: []string{"replica_lag<5"}}, id: "replica_lag", kept: true},
		{name: "flag and not measured", profile: "extends: raft", criteria: Criteria{Thresholds: []string{"crash_recovery<1m"}}, err: "not measured"},
		{name: "memory limit", profile: "extends: incident-catchup", criteria: Criteria{MemoryLimit: "1GiB"}, id: measure.CatchupMemory, kept: true},
		{name: "memory limit without a catch-up", profile: "extends: raft", criteria: Criteria{MemoryLimit: "1GiB"}, err: "--memory-limit"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			p, err := profiles.Parse("mine.yaml", []byte("name: mine\n"+tt.profile))
			must(t, err)
			req := Request{Options: Options{Profile: p, CPUs: 2, Set: tt.set}}
			err = req.ApplyCriteria(tt.criteria)
			if (err == nil) != (tt.err == "") || !strings.Contains(fmt.Sprint(err), tt.err) {
				t.Fatalf("error %v, want %q", err, tt.err)
			}
			if got := hasThreshold(p, tt.id); got != tt.kept {
				t.Errorf("has a threshold on %s: %v, want %v", tt.id, got, tt.kept)
			}
		})
	}
}

func TestSkippedMetrics(t *testing.T) {
	p, err := profiles.Load(profiles.Default)
	must(t, err)
	got := skippedMetrics(Options{Profile: p, CPUs: 2}, []string{"failover"})
	if diff := cmp.Diff([]string{measure.Election, measure.Restart}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// An installed server cannot evaluate pauses shorter than it logs, leader transfers before 2.11,
// or anything that needs /raftz before 2.10.18. Each dropped threshold gets a note.
func TestSupportedThresholds(t *testing.T) {
	p, err := profiles.Load("incident-slow-storage")
	must(t, err)
	steps, err := evaluatedVariants(Options{Profile: p, CPUs: 2}, p.Steps)
	must(t, err)
	installed := Server{Program: "/nats-server"}
	for _, tt := range []struct {
		threshold string
		server    Server
		kept      bool
	}{
		{"readloop_pause < 100ms", Server{}, true},
		{"readloop_pause < 100ms", installed, false},
		{"readloop_pause < 2s", installed, true},
		{"leader_transfer.max < 4s", installed, true},
		{"leader_transfer.max < 4s", Server{Program: "/nats-server", PicksSuccessor: true}, false},
		{"replica_lag < 100", installed, true},
		{"replica_lag < 100", Server{Program: "/nats-server", NoRaftz: true}, false},
	} {
		kept, notes := supportedThresholds([]profiles.Threshold{mustParseThreshold(t, tt.threshold)}, steps, tt.server)
		if (len(kept) == 1) != tt.kept || len(kept)+len(notes) != 1 {
			t.Errorf("%s with %+v: kept %v, notes %q", tt.threshold, tt.server, kept, notes)
		}
	}
}

func TestApplyThresholdsIgnoresInformativeSteps(t *testing.T) {
	for _, informative := range []bool{false, true} {
		steps := []results.Step{{Informative: informative, Metrics: []measure.Metric{{ID: measure.Fsync, Unit: measure.Seconds}}}}
		if err := ApplyThresholds(&results.Run{Steps: steps}, []string{"fsync.p99<1ms"}); (err != nil) != informative {
			t.Errorf("informative %v: error %v", informative, err)
		}
	}
}

func TestMetricIDsAreUniqueInAProbe(t *testing.T) {
	for _, name := range probes.Names() {
		probe, err := probes.New(name)
		must(t, err)
		info, seen := probe.Info(), map[string]bool{}
		for _, m := range info.Metrics {
			id := info.MetricID(m)
			if seen[id] {
				t.Errorf("probe %s has two metrics with the ID %s", name, id)
			}
			seen[id] = true
		}
	}
}
