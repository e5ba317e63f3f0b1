package profiles

import (
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func embeddedProfiles(t *testing.T) []*Profile {
	t.Helper()
	all, err := loadEmbedded()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// loadResolved loads a built-in profile for a run with the given settings.
func loadResolved(t *testing.T, name, sync string, failOnWarn bool) *Profile {
	t.Helper()
	p, err := Load(name)
	if name == planName {
		p, err = ForPlan()
	}
	if err != nil {
		t.Fatal(err)
	}
	p.Workload.Sync = sync
	p.Resolve(failOnWarn)
	if err := p.Validate(); err != nil {
		t.Fatalf("%s with sync %s: %v", name, sync, err)
	}
	return p
}

func TestEveryProfileMeasuresFourOperations(t *testing.T) {
	parameters := map[string]map[string]string{
		Fsync:          {"pattern": "append", "concurrency": "1"},
		BlockWrite:     {"mode": "open"},
		LastChecksum:   {"cipher": "chacha", "block-size": "2MiB"},
		WriteFullState: {"mode": "alone"},
	}
	for _, name := range Names() {
		for _, sync := range []string{"default", "always"} {
			p := loadResolved(t, name, sync, false)
			for _, m := range metrics[:len(parameters)] {
				i := slices.IndexFunc(p.Steps, m.selector.MayMatch)
				if i < 0 || p.Steps[i].Informative {
					t.Errorf("%s with sync %s does not measure %s", name, sync, m.ID)
					continue
				}
				step := p.Steps[i]
				for parameter, want := range parameters[m.ID] {
					if got := step.Set[parameter]; got != want {
						t.Errorf("%s, step %s: %s is %q, want %q", name, step.Name, parameter, got, want)
					}
				}
				if !slices.ContainsFunc(p.Thresholds, func(th Threshold) bool { return th.Metric == m.selector.Metric && th.MayMatch(step) }) {
					t.Errorf("%s with sync %s has no threshold on %s", name, sync, m.ID)
				}
			}
		}
	}
}

// TestSettingsKeepThresholds lists the thresholds that --fail-on warn, --sync always and plan
// must apply. Rates are those of the default workload and scale with it.
func TestSettingsKeepThresholds(t *testing.T) {
	common := []string{
		"term-vote.election max < 4s",
		"block-sync.stall max < 2s",
		"block-write.store{mode=open} max < 2s",
		"canary.write max < 2s",
		"fsync.fdatasync{pattern=append} max < 2s",
	}
	const (
		fsyncP99  = "fsync.fdatasync{step=fsync} p99 < 10ms"
		syncStall = "block-sync.stall max < 100ms"
		writeIOPS = "write-iops value > 439/s"
	)
	for _, tc := range []struct {
		name       string
		profiles   []string
		sync       string
		failOnWarn bool
		fail, warn []string
	}{
		{"--fail-on warn", []string{"raft", "full"}, "default", true,
			[]string{"recovery.restart{step=recovery*} max < 10s", "write-iops value > 220/s"},
			[]string{
				fsyncP99, syncStall, writeIOPS, "block-sync.store_outside_sync p99 < 10ms", "fsync.throughput value > 35.3MB/s",
				"recovery.restart{step=recovery*} max < 5s", "full-state.during max < 100ms",
			}},
		{"--sync always", []string{"raft", "full"}, "always", false,
			[]string{fsyncP99, "block-write{step=block-write-max} rate > 1000/s", "block-write.store{mode=open} p99 < 20ms"},
			[]string{syncStall, "block-write{step=block-write-alone} rate > 1000/s"}},
		{"plan", []string{planName}, "default", false,
			[]string{"fsync.fdatasync{step=fsync} p50 < 150ms", "fsync.throughput value > 10.1MB/s"},
			[]string{fsyncP99, syncStall, writeIOPS}},
	} {
		for _, name := range tc.profiles {
			p := loadResolved(t, name, tc.sync, tc.failOnWarn)
			for level, texts := range map[Level][]string{LevelFail: slices.Concat(common, tc.fail), LevelWarn: tc.warn} {
				for _, text := range texts {
					if !slices.ContainsFunc(p.Thresholds, func(th Threshold) bool { return th.Level == level && th.String() == text }) {
						t.Errorf("%s, profile %s: no threshold %q at level %s", tc.name, name, text, level)
					}
				}
			}
		}
	}
	if !slices.ContainsFunc(loadResolved(t, "full", "default", true).Steps, func(s Step) bool { return s.Set["role"] == "candidate" && !s.Informative }) {
		t.Error("full has no election storm of candidates")
	}
}

// Reports print the first sentence of each rationale as the impact, so it must be short.
func TestBuiltinThresholdTexts(t *testing.T) {
	firstSentence := regexp.MustCompile(`^[A-Z].*?\.( |$)`)
	for _, p := range embeddedProfiles(t) {
		for _, th := range p.Thresholds {
			if impact := firstSentence.FindString(th.Rationale); impact == "" || len(impact) > 130 {
				t.Errorf("%s: %s: the first sentence must have 1 to 130 characters: %q", p.Name, th, impact)
			}
			if th.Title != "" {
				t.Errorf("%s: %s has a title; built-in thresholds take it from Metrics", p.Name, th)
			}
		}
	}
}

func TestResolve(t *testing.T) {
	const text = `
name: mine
workload: {messages-per-second: 10, message-size: 1KiB, streams: 1, consumers: 0, sync: default, cipher: none, compression: none}
expected-duration: 10s
max-duration: 20s
rounds: 2
steps:
  - {name: write, probe: fsync, duration: 1s, when: sync=default}
  - {name: write, probe: fsync, duration: 3s, when: sync=always}
thresholds:
  - {threshold: fsync p99 < 10ms, level: warn, rationale: slow, when: sync=default}
  - {threshold: fsync p99 < 10ms, level: fail, rationale: slow, when: sync=always}
  - {threshold: fsync max < 2s, level: warn, rationale: slow, when: fail-on=fail}
  - {threshold: fsync max < 1s, level: warn, rationale: slow, when: fail-on=warn}
`
	for _, tc := range []struct {
		sync                   string
		failOnWarn             bool
		thresholds             []string
		round, expected, limit time.Duration
	}{
		{"default", false, []string{"warn fsync p99 < 10ms", "warn fsync max < 2s"}, time.Second, 10 * time.Second, 20 * time.Second},
		{"always", true, []string{"fail fsync p99 < 10ms", "warn fsync max < 1s"}, 3 * time.Second, 14 * time.Second, 28 * time.Second},
	} {
		written := mustParseProfile(t, text)
		p := *written
		p.Workload.Sync = tc.sync
		p.Resolve(tc.failOnWarn)
		p.Resolve(!tc.failOnWarn) // has no effect
		var thresholds []string
		for _, th := range p.Thresholds {
			thresholds = append(thresholds, string(th.Level)+" "+th.String())
		}
		if !slices.Equal(thresholds, tc.thresholds) {
			t.Errorf("sync %s: thresholds = %q, want %q", tc.sync, thresholds, tc.thresholds)
		}
		if len(p.Steps) != 1 || p.Steps[0].Duration != Duration(tc.round) {
			t.Errorf("sync %s: steps %v, want one with rounds of %s", tc.sync, p.Steps, tc.round)
		}
		if p.Planned != Duration(tc.expected) || p.MaxDuration != Duration(tc.limit) {
			t.Errorf("sync %s: expected duration %s, max duration %s", tc.sync, p.Planned, p.MaxDuration)
		}
		if diff := cmp.Diff(mustParseProfile(t, text), written); diff != "" {
			t.Errorf("Resolve modified the original of a copy:\n%s", diff)
		}
	}
}

// loadEmbedded returns the built-in profiles and that of ForPlan.
func loadEmbedded() ([]*Profile, error) {
	var all []*Profile
	for _, name := range Names() {
		p, err := Load(name)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	p, err := ForPlan()
	if err != nil {
		return nil, err
	}
	return append(all, p), nil
}
