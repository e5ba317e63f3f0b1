package profiles

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func builtinProfile(t *testing.T, name string) *Profile {
	t.Helper()
	source, err := readEmbedded(name)
	if err != nil {
		t.Fatal(err)
	}
	return mustParseProfile(t, string(source.Text))
}

const extendsRaft = "name: mine\nextends: raft\n"

func TestExtendsOverridesValues(t *testing.T) {
	raft := builtinProfile(t, Default)
	p := mustParseProfile(t, extendsRaft+"max-duration: 9m\nworkload: {consumers: 0}")
	want := raft.Workload
	want.Consumers = 0
	if p.Workload != want || p.MaxDuration != Duration(9*time.Minute) || p.Planned != raft.Planned {
		t.Errorf("got %+v, %v of %v", p.Workload, p.Planned, p.MaxDuration)
	}
	if p.ID() != "mine" || p.Description != "" {
		t.Errorf("ID %q and description %q are inherited", p.ID(), p.Description)
	}
	if diff := cmp.Diff(raft.Steps, p.Steps); diff != "" {
		t.Error(diff)
	}
}

func TestExtendsReplacesSteps(t *testing.T) {
	p := mustParseProfile(t, extendsRaft+"steps: [{name: fsync, probe: fsync, duration: 1s}]")
	if diff := cmp.Diff([]Step{{Name: "fsync", Probe: "fsync", Duration: Duration(time.Second)}}, p.Steps); diff != "" {
		t.Error(diff)
	}
}

func TestExtendsMergesThresholds(t *testing.T) {
	raft := builtinProfile(t, Default).Thresholds
	for entry, replaces := range map[string]bool{
		"fail: restart.max < 1s":                  true,
		"warn: restart.max < 1s":                  true,
		"fail: fsync.p50 < 1s, when: sync=always": true,
		"fail: fsync.p50 < 1s":                    false,
		"warn: election.max < 1s":                 false,
		"fail: restart.p50 < 1s":                  false,
	} {
		got := mustParseProfile(t, extendsRaft+"thresholds: [{"+entry+", why: mine}]").Thresholds
		own := slices.IndexFunc(got, func(t Threshold) bool { return !t.Inherited })
		if got[own].Value != 1 || (len(got) == len(raft)) != replaces {
			t.Errorf("%s: %d thresholds with %v, from %d", entry, len(got), got[own], len(raft))
		}
	}
}

func TestResolve(t *testing.T) {
	for sync, wantBound := range map[string]float64{"default": 0.15, "always": 0.01} {
		p := builtinProfile(t, "quick")
		p.Workload.Sync = sync
		planned := p.Planned
		p.Resolve()
		hasCluster := slices.ContainsFunc(p.Steps, func(s Step) bool { return s.Name == "cluster" })
		if hasCluster != (sync == "always") || hasCluster != (p.Planned > planned) {
			t.Errorf("sync %s: cluster %v, planned %v from %v", sync, hasCluster, p.Planned, planned)
		}
		for _, threshold := range p.Thresholds {
			wrongBound := threshold.ID() == "fsync.p50" && threshold.Value != wantBound
			if threshold.When != "" || wrongBound {
				t.Errorf("sync %s: %s %s when %q", sync, threshold.Level, threshold, threshold.When)
			}
		}
	}
}

func mustParseProfile(t *testing.T, text string) *Profile {
	t.Helper()
	p, err := Parse("test.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return p
}
