package engine

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/cmderr"
	"storebench/internal/engine/runner"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// testProfile has one step of each kind that planning treats differently.
func testProfile() *profiles.Profile {
	return &profiles.Profile{
		Name: "test", MaxDuration: profiles.Duration(20 * time.Second), Rounds: 5,
		Workload: profiles.Workload{
			Rate: 500, MessageSize: measure.Size(2 << 10), Streams: 3, Consumers: 3,
			Sync: "default", Cipher: "none", Compression: "none",
		},
		Steps: []profiles.Step{
			{Name: "floor", Probe: "fsync", Set: map[string]string{"concurrency": "1"}, Duration: profiles.Duration(time.Second)},
			{Name: "write", Probe: "block-write", Set: map[string]string{"mode": "open"}, Duration: profiles.Duration(time.Second), Warmup: profiles.Duration(200 * time.Millisecond)},
			{Name: "storm", Probe: "failover", Duration: profiles.Duration(time.Second), Rounds: 3},
			{Name: "storm-older", Probe: "failover", Set: map[string]string{"io-semaphore": "2.12.12"}, Duration: profiles.Duration(time.Second), Rounds: 2, Informative: true},
		},
	}
}

// mustPlan returns the plan for o, which defaults to testProfile on 6 CPUs.
func mustPlan(t *testing.T, o Options) *plan {
	t.Helper()
	if o.Profile == nil {
		o.Profile = testProfile()
	}
	if o.CPUs == 0 {
		o.CPUs = 6
	}
	p, err := newPlan(o)
	must(t, err)
	return p
}

func stepTitles(p *plan) []string {
	var all []string
	for _, s := range p.steps {
		all = append(all, s.Title())
	}
	return all
}

func (p *plan) step(t *testing.T, title string) *runner.Step {
	t.Helper()
	i := slices.IndexFunc(p.steps, func(s *runner.Step) bool { return s.Title() == title })
	if i < 0 {
		t.Fatalf("no step %q in %q", title, stepTitles(p))
	}
	return p.steps[i]
}

func TestPlanSelection(t *testing.T) {
	queues := testProfile() // with an informative step that does not set the semaphore
	queues.Steps = append(queues.Steps, profiles.Step{Name: "queues", Probe: "block-write", Set: map[string]string{"rate": "10"}, Duration: profiles.Duration(time.Second), Informative: true})
	tests := []struct {
		name    string
		options Options
		steps   []string
		skipped []string
	}{
		{"all", Options{}, []string{"floor", "write", "storm", "storm-older"}, nil},
		{"only by name", Options{Only: []string{"storm"}}, []string{"storm"}, []string{"floor", "write", "storm-older"}},
		{"only by probe", Options{Only: []string{"failover"}}, []string{"storm", "storm-older"}, []string{"floor", "write"}},
		{"only by glob", Options{Only: []string{"storm*"}}, []string{"storm", "storm-older"}, []string{"floor", "write"}},
		{"two globs", Options{Only: []string{"fsync*", "write"}}, []string{"floor", "write"}, []string{"storm", "storm-older"}},
		{"skip", Options{Skip: []string{"storm*"}}, []string{"floor", "write"}, []string{"storm", "storm-older"}},
		{"only and skip", Options{Only: []string{"storm*"}, Skip: []string{"*-older"}}, []string{"storm"}, []string{"floor", "write", "storm-older"}},
		{"known semaphore size drops the informational step", Options{Semaphores: []string{"16"}}, []string{"floor", "write", "storm"}, nil},
		{"known semaphore size keeps other informational steps", Options{Profile: queues, Semaphores: []string{"16"}}, []string{"floor", "write", "storm", "queues"}, nil},
		{"two semaphore sizes", Options{Semaphores: []string{"6", "4096"}}, []string{
			"floor", "write io-semaphore=6", "write io-semaphore=4096", "storm io-semaphore=6", "storm io-semaphore=4096",
		}, nil},
		{"duplicate semaphore size", Options{Semaphores: []string{"6", " 6"}}, []string{"floor", "write", "storm"}, nil},
		{"--allow-live", Options{AllowLive: true}, []string{"floor", "write"}, []string{"storm", "storm-older"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := mustPlan(t, test.options)
			if diff := cmp.Diff(test.steps, stepTitles(p)); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.skipped, p.skipped); diff != "" {
				t.Errorf("skipped (-want +got):\n%s", diff)
			}
		})
	}
}

// A canary has no planned rounds and takes no time from the other steps.
func TestPlanCanary(t *testing.T) {
	without := mustPlan(t, Options{MaxDuration: 5 * time.Second}).step(t, "floor").Duration
	profile := testProfile()
	profile.Steps = append(profile.Steps, profiles.Step{Name: "watch", Probe: "canary", Background: true})
	p := mustPlan(t, Options{Profile: profile, MaxDuration: 5 * time.Second, Set: []Override{{Probe: "canary", Parameter: "interval", Value: "10ms"}}})
	if s := p.step(t, "watch"); s.Rounds != 0 || runner.CanaryOf(p.steps) != s || s.Parameters["interval"] != "10ms" {
		t.Errorf("%d rounds, parameters %v; want a canary with no rounds, every 10ms", s.Rounds, s.Parameters)
	}
	if with := p.step(t, "floor").Duration; with != without {
		t.Errorf("round duration with a canary = %v, want %v", with, without)
	}
	if p := mustPlan(t, Options{Profile: profile, Skip: []string{"canary"}}); runner.CanaryOf(p.steps) != nil {
		t.Error("a skipped canary is in the plan")
	}
	if p := mustPlan(t, Options{Profile: profile, AllowLive: true}); runner.CanaryOf(p.steps) != nil {
		t.Error("the canary step is in the plan with --allow-live")
	}
	for _, o := range []Options{{Only: []string{"watch"}}, {Set: []Override{{Probe: "canary", Parameter: "interval", Value: "10ms,20ms"}}}} {
		if o.Profile = profile; !cmderr.IsUsage(planError(o)) {
			t.Errorf("%+v: %v, want a usage error", o, planError(o))
		}
	}
	profile.Steps[0].Background = true
	if err := planError(Options{Profile: profile}); !cmderr.IsUsage(err) {
		t.Errorf("background fsync: %v, want a usage error", err)
	}
}

func planError(o Options) error {
	_, err := newPlan(o)
	return err
}

// Parameters come from the workload, the step, --io-semaphore and --set, in increasing priority.
func TestPlanParameters(t *testing.T) {
	tests := []struct {
		name, step string
		options    Options
		parameters map[string]string // a subset
		labels     map[string]string // the complete set
	}{
		{"workload and step", "write", Options{},
			map[string]string{"rate": "500", "message-size": "2KiB", "streams": "3", "mode": "open", "concurrency": "4"},
			map[string]string{"mode": "open"}},
		{"groups from the workload", "storm", Options{},
			map[string]string{"groups": "7", "io-semaphore": "4096"}, map[string]string{}},
		{"server version on 6 cores", "storm-older", Options{},
			map[string]string{"io-semaphore": "6"}, map[string]string{"io-semaphore": "6"}},
		{"known semaphore size", "storm", Options{Semaphores: []string{"16"}},
			map[string]string{"io-semaphore": "16"}, map[string]string{"io-semaphore": "16"}},
		{"set for one probe", "storm", Options{Set: []Override{{"failover", "groups", "9"}}},
			map[string]string{"groups": "9"}, map[string]string{"groups": "9"}},
		{"set for every probe", "write", Options{Set: []Override{{"", "concurrency", "8"}}},
			map[string]string{"concurrency": "8"}, map[string]string{"mode": "open", "concurrency": "8"}},
		{"set overrides the step", "write", Options{Set: []Override{{"block-write", "mode", "closed"}}},
			map[string]string{"mode": "closed"}, map[string]string{"mode": "closed"}},
		{"set overrides --io-semaphore", "storm", Options{Semaphores: []string{"16"}, Set: []Override{{"failover", "io-semaphore", "8"}}},
			map[string]string{"io-semaphore": "8"}, map[string]string{"io-semaphore": "8"}},
		{"last override wins", "storm", Options{Set: []Override{{"failover", "groups", "9"}, {"failover", "groups", "10"}}},
			map[string]string{"groups": "10"}, map[string]string{"groups": "10"}},
		{"canonical form", "write", Options{Set: []Override{{"block-write", "message-size", "4096B"}}},
			map[string]string{"message-size": "4KiB"}, map[string]string{"mode": "open", "message-size": "4KiB"}},
		{"rate limit with --allow-live", "floor", Options{AllowLive: true},
			map[string]string{"writes-per-second": "100"}, map[string]string{"concurrency": "1"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := mustPlan(t, test.options).step(t, test.step)
			for name, want := range test.parameters {
				if got := s.Parameters[name]; got != want {
					t.Errorf("%s=%s, want %s", name, got, want)
				}
				if got := parameterOf(s.Instance, name); got != want {
					t.Errorf("the probe has %s=%s, want %s", name, got, want)
				}
			}
			if diff := cmp.Diff(test.labels, s.Labels); diff != "" {
				t.Errorf("labels (-want +got):\n%s", diff)
			}
		})
	}
}

func TestPlanVariants(t *testing.T) {
	p := mustPlan(t, Options{Only: []string{"write"}, Set: []Override{{"", "concurrency", "3,4"}, {"block-write", "message-size", "1KiB,64KiB"}}})
	want := []string{
		"write concurrency=3 message-size=1KiB", "write concurrency=3 message-size=64KiB",
		"write concurrency=4 message-size=1KiB", "write concurrency=4 message-size=64KiB",
	}
	if diff := cmp.Diff(want, stepTitles(p)); diff != "" {
		t.Errorf("variants (-want +got):\n%s", diff)
	}
	seen := map[string]bool{}
	for _, s := range p.steps {
		key := strings.Join(slices.Sorted(maps.Values(s.Labels)), " ")
		if seen[key] {
			t.Errorf("%s: another variant has the same labels", s.Title())
		}
		seen[key] = true
	}
}

func TestPlanSemaphoreNote(t *testing.T) {
	p := mustPlan(t, Options{CPUs: 64})
	s := p.step(t, "storm-older")
	if !s.Informative || s.Parameters["io-semaphore"] != "32" || !strings.Contains(s.Note, "2.12.12") {
		t.Errorf("informative %v, semaphore size %s, note %q", s.Informative, s.Parameters["io-semaphore"], s.Note)
	}
	if note := p.step(t, "storm").Note; note != "" {
		t.Errorf("a step without a version has the note %q", note)
	}
}

func TestPlanDurations(t *testing.T) {
	tests := []struct {
		name             string
		timeLimit        time.Duration
		duration, warmup time.Duration
	}{
		{"default", 0, time.Second, 200 * time.Millisecond},
		{"planned time", 20 * time.Second, time.Second, 200 * time.Millisecond},
		{"shorter, with the same 4 s for setup", 12 * time.Second, 500 * time.Millisecond, 100 * time.Millisecond},
		{"too short for the setup", 4 * time.Second, 100 * time.Millisecond, 20 * time.Millisecond},
		{"longer, same warm-up", 200 * time.Second, 10 * time.Second, 200 * time.Millisecond},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := mustPlan(t, Options{MaxDuration: test.timeLimit})
			s := p.step(t, "write")
			if s.Duration != test.duration || s.Warmup != test.warmup {
				t.Errorf("duration %v, warm-up %v; want %v and %v", s.Duration, s.Warmup, test.duration, test.warmup)
			}
			if s.Rounds != 5 || p.step(t, "storm").Rounds != 3 {
				t.Errorf("rounds %d and %d, want 5 and 3", s.Rounds, p.step(t, "storm").Rounds)
			}
		})
	}
}

func TestBuiltinPlansFit(t *testing.T) {
	maxBytes := map[string]int64{"raft": 2 << 30, "quick": 600 << 20}
	for _, name := range profiles.Names() {
		for _, sync := range []string{"default", "always"} {
			profile, err := profiles.Load(name)
			must(t, err)
			profile.Workload.Sync = sync
			profile.Resolve()
			p := mustPlan(t, Options{Profile: profile})
			need := runner.New(runner.Config{}, runner.Policy{}, p.steps, &results.Run{}).Space().Needed
			if limit, has := maxBytes[name]; has && sync == "default" && need > limit {
				t.Errorf("%s needs %d bytes, want at most %d", name, need, limit)
			}
			var took time.Duration
			for _, s := range p.steps {
				took += time.Duration(s.Rounds) * (s.Duration + s.Warmup + runner.RoundOverhead)
			}
			if timeLimit := time.Duration(profile.MaxDuration) - runner.CleanupTime; took > timeLimit {
				t.Errorf("%s with sync %s: rounds take %v, want at most %v", name, sync, took, timeLimit)
			}
		}
	}
}

func TestPlanErrors(t *testing.T) {
	set := func(probe, parameter, value string) Options {
		return Options{Set: []Override{{probe, parameter, value}}}
	}
	tests := []struct {
		name    string
		options Options
		wantErr string
	}{
		{"misspelled glob", Options{Only: []string{"stom"}}, `did you mean "storm"?`},
		{"glob without a match", Options{Skip: []string{"xyz*"}}, "expected one of floor, write, storm, storm-older"},
		{"malformed glob", Options{Only: []string{"["}}, "syntax error in pattern"},
		{"all steps skipped", Options{Skip: []string{"*"}}, "no steps to run"},
		{"no rate-limited step", Options{Only: []string{"storm"}, AllowLive: true}, "no steps to run"},
		{"misspelled probe", set("failovr", "groups", "9"), `"failovr"`},
		{"probe not in the profile", set("catchup", "cause", "wipe"), `"catchup"`},
		{"misspelled parameter", set("failover", "group", "9"), "available: groups, store-size"},
		{"unknown parameter", set("", "frobs", "9"), `no step of any probe with parameter "frobs"`},
		{"value too small", set("", "concurrency", "0"), "at least 1"},
		{"invalid value in a list", set("", "concurrency", "4,0"), "at least 1"},
		{"empty value in a list", set("", "concurrency", "4,"), "not an integer"},
		{"semaphore too small", Options{Semaphores: []string{"3"}}, "at least 4"},
		{"semaphore too large", Options{Semaphores: []string{"9000"}}, "at most 8192"},
		{"unknown server version", set("failover", "io-semaphore", "2.13.1"), "2.13"},
		{"negative size", set("block-write", "message-size", "-1KiB"), "negative"},
		{"invalid choice", set("block-write", "cipher", "rot13"), "none, chacha, aes"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.options.Profile, test.options.CPUs = testProfile(), 2
			_, err := newPlan(test.options)
			if !cmderr.IsUsage(err) {
				t.Fatalf("error %v, want a usage error", err)
			}
			if !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("error %q, want it to contain %q", err, test.wantErr)
			}
		})
	}
}

// Cluster options that have no effect are noted.
func TestPlanUnused(t *testing.T) {
	given := Options{MemoryDir: "/mem", Server: Server{Program: "/bin/server", Version: "2.12.4"}}
	tests := []struct {
		name  string
		step  *runner.Step
		notes int
	}{
		{"no cluster", mustPlan(t, Options{}).steps[0], 2},
		{"both options used", raftStep(), 0},
	}
	for _, test := range tests {
		p := &plan{steps: []*runner.Step{test.step}}
		if p.noteUnused(given); len(p.notes) != test.notes {
			t.Errorf("%s: notes %q, want %d", test.name, p.notes, test.notes)
		}
		p.notes = nil
		if p.noteUnused(Options{}); len(p.notes) > 0 {
			t.Errorf("%s: notes without options = %q, want none", test.name, p.notes)
		}
	}
}

// A server without max_concurrent_io keeps its fixed semaphore size, whatever the other steps use.
func TestPlanFixedSemaphore(t *testing.T) {
	profile := testProfile()
	profile.Steps = append(profile.Steps, profiles.Step{Name: "raft", Probe: "cluster", Duration: profiles.Duration(time.Second)})
	disk := []string{"floor", "write io-semaphore=4", "write io-semaphore=4096", "storm io-semaphore=4", "storm io-semaphore=4096"}
	older := Server{Program: "/bin/server", Version: "2.12.4", FixedSemaphore: 6}
	sizes := []string{"4", "4096"}
	tests := []struct {
		name      string
		options   Options
		steps     []string
		raftSize  string // semaphore size of the step raft, if it has no variants
		evaluated []int
		notes     int
	}{
		{"server with max_concurrent_io", Options{Semaphores: sizes, Server: Server{Program: "/bin/server", Version: "2.15.2"}},
			append(slices.Clone(disk), "raft io-semaphore=4", "raft io-semaphore=4096"), "", []int{4, 4096}, 0},
		{"server without max_concurrent_io", Options{Semaphores: sizes, Server: older}, append(slices.Clone(disk), "raft"), "6", []int{4, 4096}, 1},
		{"fixed size requested", Options{Semaphores: []string{"6"}, Server: older}, []string{"floor", "write", "storm", "raft"}, "6", []int{6}, 0},
		{"no size requested", Options{Only: []string{"raft"}, Server: older}, []string{"raft"}, "6", nil, 0},
		{"set for the probe", Options{Only: []string{"raft"}, Semaphores: []string{"6"}, Server: older, Set: []Override{{"cluster", semaphoreParameter, "8,16"}}}, []string{"raft"}, "6", []int{6}, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.options.Profile = profile
			p := mustPlan(t, test.options)
			if diff := cmp.Diff(test.steps, stepTitles(p)); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.evaluated, p.evaluatedSemaphores(test.options)); diff != "" {
				t.Errorf("evaluated semaphore sizes (-want +got):\n%s", diff)
			}
			if test.raftSize != "" && p.step(t, "raft").Parameters[semaphoreParameter] != test.raftSize {
				t.Errorf("semaphore size = %s, want %s", p.step(t, "raft").Parameters[semaphoreParameter], test.raftSize)
			}
			if len(p.notes) != test.notes {
				t.Errorf("notes %q, want %d", p.notes, test.notes)
			}
		})
	}
}

// A variant that cannot run is dropped with a note.
func TestPlanInvalidVariant(t *testing.T) {
	valid, invalid := raftStep(), raftStep()
	invalid.Instance.(*fakeProbe).info.InvalidReason = "it has nothing to do"
	p := &plan{}
	if kept := p.filterRunnable(Options{}, "raft", []*runner.Step{valid, invalid}); len(kept) != 1 || kept[0] != valid {
		t.Errorf("%d variants kept, want only the valid one", len(kept))
	}
	if len(p.notes) != 1 {
		t.Errorf("notes %q, want one", p.notes)
	}
}
