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
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/measure"
)

// testProfile has one step of each kind that planning treats differently.
func testProfile() *profiles.Profile {
	return &profiles.Profile{
		Name: "test", MaxDuration: profiles.Duration(20 * time.Second), Rounds: 5,
		Workload: profiles.Workload{
			Rate: 500, MessageSize: measure.Size(2 << 10), Streams: 3, Groups: 700,
			Sync: "default", Cipher: "none", Compression: "none",
		},
		Steps: []profiles.Step{
			{Name: "floor", Probe: "fsync", Set: map[string]string{"concurrency": "1"}, Duration: profiles.Duration(time.Second)},
			{Name: "write", Probe: "block-write", Set: map[string]string{"mode": "open"}, Duration: profiles.Duration(time.Second), Warmup: profiles.Duration(200 * time.Millisecond)},
			{Name: "storm", Probe: "term-vote", Set: map[string]string{"mode": "storm"}, Duration: profiles.Duration(time.Second), Rounds: 3},
			{Name: "storm-older", Probe: "term-vote", Set: map[string]string{"mode": "storm", "io-semaphore": "2.12.12"}, Duration: profiles.Duration(time.Second), Rounds: 2, Informative: true},
		},
	}
}

func planned(t *testing.T, o Options) *plan {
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

func titles(p *plan) []string {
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
		t.Fatalf("no step %q in %q", title, titles(p))
	}
	return p.steps[i]
}

func TestPlanSelection(t *testing.T) {
	queues := testProfile() // with an informative step that does not set the semaphore
	queues.Steps = append(queues.Steps, profiles.Step{Name: "queues", Probe: "block-write", Set: map[string]string{"work-queue": "10"}, Duration: profiles.Duration(time.Second), Informative: true})
	tests := []struct {
		name    string
		options Options
		steps   []string
		skipped []string
	}{
		{"all", Options{}, []string{"floor", "write", "storm", "storm-older"}, nil},
		{"only by name", Options{Only: []string{"storm"}}, []string{"storm"}, []string{"floor", "write", "storm-older"}},
		{"only by probe", Options{Only: []string{"term-vote"}}, []string{"storm", "storm-older"}, []string{"floor", "write"}},
		{"only by glob", Options{Only: []string{"storm*"}}, []string{"storm", "storm-older"}, []string{"floor", "write"}},
		{"two globs", Options{Only: []string{"fsync*", "write"}}, []string{"floor", "write"}, []string{"storm", "storm-older"}},
		{"skip", Options{Skip: []string{"storm*"}}, []string{"floor", "write"}, []string{"storm", "storm-older"}},
		{"skip of only", Options{Only: []string{"storm*"}, Skip: []string{"*-older"}}, []string{"storm"}, []string{"floor", "write", "storm-older"}},
		{"known slots need no stand-in", Options{Semaphores: []string{"16"}}, []string{"floor", "write", "storm"}, nil},
		{"known slots, another workload", Options{Profile: queues, Semaphores: []string{"16"}}, []string{"floor", "write", "storm", "queues"}, nil},
		{"two slots", Options{Semaphores: []string{"6", "4096"}}, []string{
			"floor", "write io-semaphore=6", "write io-semaphore=4096", "storm io-semaphore=6", "storm io-semaphore=4096",
		}, nil},
		{"the same slots twice", Options{Semaphores: []string{"6", " 6"}}, []string{"floor", "write", "storm"}, nil},
		{"beside live data", Options{AllowLive: true}, []string{"floor", "write"}, []string{"storm", "storm-older"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := planned(t, test.options)
			if diff := cmp.Diff(test.steps, titles(p)); diff != "" {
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
	without := planned(t, Options{Budget: 5 * time.Second}).step(t, "floor").Duration
	profile := testProfile()
	profile.Steps = append(profile.Steps, profiles.Step{Name: "watch", Probe: "canary", Background: true})
	p := planned(t, Options{Profile: profile, Budget: 5 * time.Second, Set: []Override{{Probe: "canary", Parameter: "interval", Value: "10ms"}}})
	if s := p.step(t, "watch"); s.Rounds != 0 || runner.CanaryOf(p.steps) != s || s.Parameters["interval"] != "10ms" {
		t.Errorf("%d rounds, parameters %v; want a canary with no rounds, every 10ms", s.Rounds, s.Parameters)
	}
	if with := p.step(t, "floor").Duration; with != without {
		t.Errorf("the others measure for %v, without a canary for %v", with, without)
	}
	if p := planned(t, Options{Profile: profile, Skip: []string{"canary"}}); runner.CanaryOf(p.steps) != nil {
		t.Error("a canary that was left out runs")
	}
	if p := planned(t, Options{Profile: profile, AllowLive: true}); runner.CanaryOf(p.steps) != nil {
		t.Error("a second canary runs beside live data")
	}
	for _, o := range []Options{{Only: []string{"watch"}}, {Set: []Override{{Probe: "canary", Parameter: "interval", Value: "10ms,20ms"}}}} {
		if o.Profile = profile; !cmderr.IsUsage(planError(o)) {
			t.Errorf("%+v: %v, want a usage error", o, planError(o))
		}
	}
	profile.Steps[0].Background = true
	if err := planError(Options{Profile: profile}); !cmderr.IsUsage(err) {
		t.Errorf("fsync beside others: %v, want a usage error", err)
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
		parameters map[string]string // some of them
		labels     map[string]string // all of them
	}{
		{"the workload and the step", "write", Options{},
			map[string]string{"rate": "500", "message-size": "2KiB", "streams": "3", "mode": "open", "concurrency": "4"},
			map[string]string{"mode": "open"}},
		{"the workload's groups", "storm", Options{},
			map[string]string{"groups": "700", "io-semaphore": "4096"}, map[string]string{"mode": "storm"}},
		{"a server's version on 6 cores", "storm-older", Options{},
			map[string]string{"io-semaphore": "6"}, map[string]string{"mode": "storm", "io-semaphore": "6"}},
		{"slots that are known", "storm", Options{Semaphores: []string{"16"}},
			map[string]string{"io-semaphore": "16"}, map[string]string{"mode": "storm", "io-semaphore": "16"}},
		{"set for one probe", "storm", Options{Set: []Override{{"term-vote", "groups", "9"}}},
			map[string]string{"groups": "9"}, map[string]string{"mode": "storm", "groups": "9"}},
		{"set for every probe", "write", Options{Set: []Override{{"", "concurrency", "8"}}},
			map[string]string{"concurrency": "8"}, map[string]string{"mode": "open", "concurrency": "8"}},
		{"set over the step", "write", Options{Set: []Override{{"block-write", "mode", "closed"}}},
			map[string]string{"mode": "closed"}, map[string]string{"mode": "closed"}},
		{"set over the slots", "storm", Options{Semaphores: []string{"16"}, Set: []Override{{"term-vote", "io-semaphore", "8"}}},
			map[string]string{"io-semaphore": "8"}, map[string]string{"mode": "storm", "io-semaphore": "8"}},
		{"the last one wins", "storm", Options{Set: []Override{{"term-vote", "groups", "9"}, {"term-vote", "groups", "10"}}},
			map[string]string{"groups": "10"}, map[string]string{"mode": "storm", "groups": "10"}},
		{"in one form", "write", Options{Set: []Override{{"block-write", "message-size", "4096B"}}},
			map[string]string{"message-size": "4KiB"}, map[string]string{"mode": "open", "message-size": "4KiB"}},
		{"gently beside live data", "floor", Options{AllowLive: true},
			map[string]string{"writes-per-second": "100"}, map[string]string{"concurrency": "1", "writes-per-second": "100"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := planned(t, test.options).step(t, test.step)
			for name, want := range test.parameters {
				if got := s.Parameters[name]; got != want {
					t.Errorf("%s=%s, want %s", name, got, want)
				}
				if got, _ := probes.Value(s.Instance, name); got != want {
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
	p := planned(t, Options{Only: []string{"write"}, Set: []Override{{"", "concurrency", "3,4"}, {"block-write", "message-size", "1KiB,64KiB"}}})
	want := []string{
		"write concurrency=3 message-size=1KiB", "write concurrency=3 message-size=64KiB",
		"write concurrency=4 message-size=1KiB", "write concurrency=4 message-size=64KiB",
	}
	if diff := cmp.Diff(want, titles(p)); diff != "" {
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
	p := planned(t, Options{CPUs: 64})
	s := p.step(t, "storm-older")
	if !s.Informative || s.Parameters["io-semaphore"] != "32" || !strings.Contains(s.Note, "2.12.12") {
		t.Errorf("informative %v, slots %s, note %q", s.Informative, s.Parameters["io-semaphore"], s.Note)
	}
	if note := p.step(t, "storm").Note; note != "" {
		t.Errorf("a step without a version has the note %q", note)
	}
}

func TestPlanTimes(t *testing.T) {
	tests := []struct {
		name             string
		budget           time.Duration
		duration, warmup time.Duration
	}{
		{"the profile's", 0, time.Second, 200 * time.Millisecond},
		{"half", 10 * time.Second, 500 * time.Millisecond, 100 * time.Millisecond},
		{"ten times; a warm-up need not be longer", 200 * time.Second, 10 * time.Second, 200 * time.Millisecond},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := planned(t, Options{Budget: test.budget})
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

// Skipping cluster steps reduces the planned time, but not below what the other steps measure.
func TestPlanTimesWithoutRaft(t *testing.T) {
	for _, test := range []struct {
		planned, raft time.Duration // the profile's, and a Raft step's
		budget        time.Duration
		want          time.Duration // of the step write
	}{
		{60 * time.Second, 2 * time.Second, 37500 * time.Millisecond, time.Second}, // 5 rounds of 4.5 s are given back
		{60 * time.Second, 2 * time.Second, 18750 * time.Millisecond, 500 * time.Millisecond},
		{20 * time.Second, 1400 * time.Millisecond, 9125 * time.Millisecond, 500 * time.Millisecond}, // 19.5 s of 20 s
		{20 * time.Second, 2 * time.Second, 9125 * time.Millisecond, 500 * time.Millisecond},         // more than all
		{20 * time.Second, 2 * time.Second, 20 * time.Second, time.Second},
	} {
		profile := testProfile()
		profile.MaxDuration = profiles.Duration(test.planned)
		profile.Steps = append(profile.Steps, profiles.Step{Name: "raft", Probe: "raft-propose", Duration: profiles.Duration(test.raft)})
		p := planned(t, Options{Profile: profile, Skip: []string{"raft"}, Budget: test.budget})
		if got := p.step(t, "write").Duration; got != test.want {
			t.Errorf("planned %v, Raft rounds of %v, budget %v: %v a round, want %v", test.planned, test.raft, test.budget, got, test.want)
		}
	}
}

func TestBuiltinPlansFit(t *testing.T) {
	most := map[string]int64{"raft": 2 << 30, "quick": 512 << 20}
	for _, name := range profiles.Names() {
		for _, sync := range []string{"default", "always"} {
			profile, err := profiles.Load(name)
			must(t, err)
			profile.Workload.Sync = sync
			profile.Resolve(false)
			p := planned(t, Options{Profile: profile})
			need := runner.New(runner.Config{}, runner.Policy{}, p.steps, &results.Run{}).Space().Needed
			if limit, has := most[name]; has && sync == "default" && need > limit {
				t.Errorf("%s needs %d bytes, at most %d are promised", name, need, limit)
			}
			var took time.Duration
			for _, s := range p.steps {
				took += time.Duration(s.Rounds) * (s.Duration + s.Warmup + runner.RoundOverhead)
			}
			if budget := time.Duration(profile.MaxDuration) - runner.CleanupTime; took > budget {
				t.Errorf("%s with sync %s: its rounds take %v, the budget leaves %v", name, sync, took, budget)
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
		{"a glob's typo", Options{Only: []string{"stom"}}, `did you mean "storm"?`},
		{"a glob that reaches nothing", Options{Skip: []string{"xyz*"}}, "expected one of floor, write, storm, storm-older"},
		{"no glob", Options{Only: []string{"["}}, "syntax error in pattern"},
		{"nothing left", Options{Skip: []string{"*"}}, "no step is left"},
		{"nothing gentle left", Options{Only: []string{"storm"}, AllowLive: true}, "no step is left"},
		{"a probe's typo", set("term-vot", "groups", "9"), `"term-vot"`},
		{"a probe that the profile has not", set("block-sync", "dirty-for", "1s"), `"block-sync"`},
		{"a parameter's typo", set("term-vote", "group", "9"), "available: mode, groups"},
		{"a parameter of no probe", set("", "frobs", "9"), `no step of any probe with parameter "frobs"`},
		{"a target and no Raft group", Options{Targets: []string{"b"}}, "no chosen step runs one"},
		{"too few", set("", "concurrency", "0"), "at least 1"},
		{"one bad value of a list", set("", "concurrency", "4,0"), "at least 1"},
		{"no value in a list", set("", "concurrency", "4,"), "not an integer"},
		{"too few slots", Options{Semaphores: []string{"3"}}, "at least 4"},
		{"too many slots", Options{Semaphores: []string{"9000"}}, "at most 8192"},
		{"no such server", set("term-vote", "io-semaphore", "2.13.1"), "2.13"},
		{"a negative size", set("block-write", "message-size", "-1KiB"), "negative"},
		{"a bad choice", set("block-write", "cipher", "rot13"), "none, chacha, aes"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.options.Profile, test.options.CPUs = testProfile(), 2
			_, err := newPlan(test.options)
			if !cmderr.IsUsage(err) {
				t.Fatalf("error %v, want a usage error", err)
			}
			if !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("error %q, want %q in it", err, test.wantErr)
			}
		})
	}
}

// An extra target needs a server that uses it.
func TestPlanTargets(t *testing.T) {
	tests := []struct {
		name    string
		targets []string
		steps   []*runner.Step
		wantErr string // empty if it is accepted
	}{
		{"none", nil, nil, ""},
		{"two", []string{"b", "c"}, []*runner.Step{raftStep("raft", "leader")}, ""},
		{"three", []string{"b", "c", "d"}, []*runner.Step{raftStep("raft", "leader")}, "4 directories to measure"},
		{"no Raft group", []string{"b"}, nil, "no chosen step runs one"},
		{"all servers on the volume", []string{"b"}, []*runner.Step{raftStep("raft", "leader"), raftStep("raft", "all")}, "placement=all"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := planned(t, Options{})
			p.steps = append(p.steps, test.steps...)
			err := p.checkTargets(Options{Targets: test.targets})
			if test.wantErr == "" && err == nil {
				return
			}
			if test.wantErr == "" || !cmderr.IsUsage(err) || !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("error %v, want a usage error and %q in it", err, test.wantErr)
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
		{"no Raft group", planned(t, Options{}).steps[0], 2},
		{"all servers on the volume", raftStep("raft", "all"), 1},
		{"all is used", raftStep("raft", "leader"), 0},
	}
	for _, test := range tests {
		p := &plan{steps: []*runner.Step{test.step}}
		if p.noteUnused(given); len(p.notes) != test.notes {
			t.Errorf("%s: notes %q, want %d", test.name, p.notes, test.notes)
		}
		p.notes = nil
		if p.noteUnused(Options{}); len(p.notes) > 0 {
			t.Errorf("%s: notes %q of nothing", test.name, p.notes)
		}
	}
}

// A server without max_concurrent_io keeps its fixed semaphore size, whatever the other steps use.
func TestPlanFixedSemaphore(t *testing.T) {
	profile := testProfile()
	profile.Steps = append(profile.Steps, profiles.Step{Name: "raft", Probe: "raft-propose", Duration: profiles.Duration(time.Second)})
	disk := []string{"floor", "write io-semaphore=4", "write io-semaphore=4096", "storm io-semaphore=4", "storm io-semaphore=4096"}
	older := Server{Program: "/bin/server", Version: "2.12.4", FixedSemaphore: 6}
	asked := []string{"4", "4096"}
	tests := []struct {
		name    string
		options Options
		steps   []string
		own     string // semaphore size of the step raft, if it has no variants
		judged  []int
		notes   int
	}{
		{"it takes them", Options{Semaphores: asked, Server: Server{Program: "/bin/server", Version: "2.15.2"}},
			append(slices.Clone(disk), "raft io-semaphore=4", "raft io-semaphore=4096"), "", []int{4, 4096}, 0},
		{"it does not", Options{Semaphores: asked, Server: older}, append(slices.Clone(disk), "raft"), "6", []int{4, 4096}, 1},
		{"its own were asked for", Options{Semaphores: []string{"6"}, Server: older}, []string{"floor", "write", "storm", "raft"}, "6", []int{6}, 0},
		{"nothing was asked for", Options{Only: []string{"raft"}, Server: older}, []string{"raft"}, "6", nil, 0},
		{"set for the probe", Options{Only: []string{"raft"}, Semaphores: []string{"6"}, Server: older, Set: []Override{{"raft-propose", semaphoreParameter, "8,16"}}}, []string{"raft"}, "6", []int{6}, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.options.Profile = profile
			p := planned(t, test.options)
			if diff := cmp.Diff(test.steps, titles(p)); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(test.judged, p.semaphores(test.options)); diff != "" {
				t.Errorf("slots that are judged (-want +got):\n%s", diff)
			}
			if test.own != "" && p.step(t, "raft").Parameters[semaphoreParameter] != test.own {
				t.Errorf("the step has %s slots, want %s", p.step(t, "raft").Parameters[semaphoreParameter], test.own)
			}
			if len(p.notes) != test.notes {
				t.Errorf("notes %q, want %d", p.notes, test.notes)
			}
		})
	}
}

// Steps that need the built-in nats-server are dropped if another is named.
func TestPlanLinked(t *testing.T) {
	variants := func() []*runner.Step {
		linked := raftStep("raft", "leader")
		linked.Instance.(*fakeProbe).info.NeedsEmbeddedServer = true
		return []*runner.Step{linked, raftStep("raft", "follower")}
	}
	p := &plan{}
	if kept := p.runnable(Options{}, "raft", variants()); len(kept) != 2 || len(p.notes) != 0 {
		t.Errorf("%d variants kept, notes %q", len(kept), p.notes)
	}
	foreign := Options{Server: Server{Program: "/bin/server", Version: "2.12.4"}}
	if kept := p.runnable(foreign, "raft", variants()); len(kept) != 1 || kept[0].Parameters["placement"] != "follower" {
		t.Errorf("%d variants kept", len(kept))
	}
	if len(p.notes) != 1 || !strings.Contains(p.notes[0], "step raft was left out") {
		t.Errorf("notes %q", p.notes)
	}
	unfit := variants()
	unfit[1].Instance.(*fakeProbe).info.InvalidReason = "a follower has nothing to do"
	if kept := p.runnable(Options{}, "raft", unfit); len(kept) != 1 || kept[0].Parameters["placement"] != "leader" {
		t.Errorf("%d variants kept", len(kept))
	}
	if last := p.notes[len(p.notes)-1]; last != "step raft was left out in part: a follower has nothing to do" {
		t.Errorf("note %q", last)
	}
	foreign.Profile = testProfile()
	if err := p.check(foreign); !cmderr.IsUsage(err) || !strings.Contains(err.Error(), "--nats-server") {
		t.Errorf("nothing left: %v, want a usage error and why", err)
	}
}
