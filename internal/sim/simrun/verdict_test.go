package simrun

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"storebench/internal/engine"
	"storebench/internal/sim"
	"storebench/probes"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/compare"
	"storebench/results/evaluate"
)

// A healthy volume passes every threshold, and the models produce only metrics that the real probes have.
func TestHealthyVolume(t *testing.T) {
	for _, profile := range Profiles {
		s := Healthy(profile)
		run := s.Run(t)
		for step, m := range run.Measurements() {
			probe, err := probes.New(step.Probe)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(probe.Info().Metrics, func(real probes.Metric) bool { return real.Name == m.Metric && real.Unit == m.Unit }) {
				t.Errorf("%s: the probe has no metric %s in %s", step.Title(), m.Metric, m.Unit)
			}
		}
		for _, step := range run.Steps {
			if step.RoundsMeasured() < step.Rounds {
				t.Errorf("%s: %s passed with %d of %d rounds", profile, step.Title(), step.RoundsMeasured(), step.Rounds)
			}
		}
		score := s.Score(run)
		if len(score.thresholds) != len(score.Verdict.Findings) {
			t.Errorf("%s: %d findings for %d thresholds", profile, len(score.Verdict.Findings), len(score.thresholds))
		}
		for _, th := range score.thresholds {
			if f, ok := th.finding(score.Verdict); !ok || !th.met || f.Status != results.Pass {
				t.Errorf("%s: %s on %s: evaluated %v, met %v, status %v", profile, th.threshold.Text, th.step, ok, th.met, f.Status)
			}
		}
		if took := run.Ended.Sub(run.Started); profile == "quick" && took > 20*time.Second {
			t.Errorf("quick took %v, want at most 20s", took)
		}
	}
}

// secondRound returns when the second or only round of a step began, in seconds of the run.
func secondRound(run *results.Run, step results.Step) float64 {
	rounds := step.Measurements[0].Rounds
	return rounds[min(1, len(rounds)-1)].Start.Sub(run.Started).Seconds()
}

// isInconclusive reports whether a verdict is inconclusive, or a pass with a warning that CPU
// contention made inconclusive.
func isInconclusive(s Score) bool {
	return s.Outcome == Inconclusive ||
		s.Outcome == MissedWarning && slices.ContainsFunc(s.Verdict.Findings, func(f results.Finding) bool { return f.Contended })
}

// Faults that once produced wrong verdicts. Periodic ones start both early and late in the run.
func TestKnownFaults(t *testing.T) {
	type (
		V = *sim.Volume
		M = *sim.Machine
	)
	every := func(period, duration float64) sim.Periods { return sim.Periods{Every: period, Duration: duration} }
	for _, test := range []struct {
		name, profile string
		fault         func(V, M)
		truth         results.Status
		inconclusive  bool // is accepted in addition to the truth
	}{
		{"3000 IOPS and 125 MB/s", "raft", func(v V, _ M) { v.Commit.Median, v.IOPS, v.Bandwidth = 2e-3, 3000, 125e6 }, results.Pass, false},
		{"slow periods that coincide with CPU contention", SyncAlways, func(v V, m M) {
			v.Slow, v.SlowExtra = every(2, 0.4), 0.012
			m.Busy, m.Burners = v.Slow, 8
		}, results.Fail, true},
		{"2.5s stalls", "quick", func(v V, _ M) { v.Stalls = every(20, 2.5) }, results.Fail, false},
		{"2.5s stalls without device statistics", "quick", func(v V, m M) { v.Stalls, m.Exposed.Device = every(20, 2.5), false }, results.Fail, false},
		{"0.4s stalls that a closed loop samples once each", "quick", func(v V, _ M) { v.Stalls = every(5, 0.4) }, results.Warn, false},
		{"0.3s stalls with sync always", SyncAlways, func(v V, _ M) { v.Stalls = every(10, 0.3) }, results.Fail, false},
		// The canary's stall is conclusive while less than half of the CPU time is lost (23% and 66%
		// here). Above that, the verdict depends on whether a stall happens to hit an fsync round.
		{"3s stalls under CPU contention", "raft", func(v V, m M) { v.Stalls, m.Burners = every(40, 3), 0.5 }, results.Fail, false},
		{"3s stalls under CPU starvation", "raft", func(v V, m M) { v.Stalls, m.Burners = every(40, 3), 1 }, results.Fail, true},
		{"5 MB/s behind a 100 MB cache", "raft", func(v V, _ M) { v.Bandwidth, v.Cache = 5e6, 100e6 }, results.Fail, false},
		{"20ms slower for a fifth of the time", "raft", func(v V, _ M) { v.Slow, v.SlowExtra = every(5, 1), 0.02 }, results.Warn, true},
		{"first-touch penalty", "quick", func(v V, _ M) { v.FirstTouchEnds, v.FirstTouchFactor = 3, 40 }, results.Pass, true},
		{"first-touch penalty with sync always", SyncAlways, func(v V, _ M) { v.FirstTouchEnds, v.FirstTouchFactor = 3, 40 }, results.Pass, false},
		{"severe first-touch penalty", "raft", func(v V, _ M) { v.FirstTouchEnds, v.FirstTouchFactor = 5, 200 }, results.Pass, false},
		{"slow above the device with undetected CPU contention", "quick", func(v V, m M) {
			v.Slow, v.SlowExtra, v.AboveDevice = every(4, 0.5), 0.02, true
			m.Busy, m.Burners, m.Exposed.JitterMonitor = every(16, 12), 2, false
		}, results.Warn, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			for seed, onset := range []float64{2.8, 8.4} {
				s := Healthy(test.profile)
				test.fault(s.Volume, s.Machine)
				if seed > 0 && s.Volume.Slow.Every == 0 && s.Volume.Stalls.Every == 0 {
					break
				}
				s.Seed, s.Volume.Seed, s.Machine.Seed = uint64(seed), uint64(seed), uint64(seed)
				for _, periods := range []*sim.Periods{&s.Volume.Slow, &s.Volume.Stalls, &s.Machine.Busy} {
					periods.First = onset - periods.Every
				}
				score := s.Score(s.Run(t))
				if score.Truth != test.truth || score.Margin == 1 {
					t.Fatalf("truth = %v with margin %v, want a clear %v", score.Truth, score.Margin, test.truth)
				}
				if score.Outcome != Correct && !(isInconclusive(score) && test.inconclusive) {
					t.Errorf("onset at %vs: %s\n%s", onset, score.Outcome, score.Explain())
				}
			}
		})
	}
}

// A single stall changes the verdict, whichever step it begins in.
func TestStallInAnyStep(t *testing.T) {
	for _, test := range []struct {
		profile  string
		duration float64
		device   bool // statistics are available
		except   string
		want     results.Status
	}{
		// The canary pauses during a storm: it would queue behind it on any volume.
		{"raft", 2.6, false, "election-storm", results.Fail},
		{"quick", 2.6, true, "", results.Fail},
		// A periodic sync has nothing in flight between syncs, and may itself take this long.
		{"quick", 0.7, true, "block-sync", results.Warn},
	} {
		t.Run(fmt.Sprintf("%s %vs", test.profile, test.duration), func(t *testing.T) {
			s := Healthy(test.profile)
			s.Machine.Exposed.Device = test.device
			healthy := s.Run(t)
			for _, step := range healthy.Steps {
				if step.Background || step.Name == test.except {
					continue
				}
				s.Volume.Stalls = sim.Periods{First: secondRound(healthy, step) + 0.01, Every: 1000, Duration: test.duration}
				if score := s.Score(s.Run(t)); score.Verdict.Status != test.want {
					t.Errorf("stall in %s: want %v\n%s", step.Title(), test.want, score.Explain())
				}
			}
		})
	}
}

// The canary gets rounds of its own after a slow write. One short stall then passes, and many warn.
func TestCanaryIsExtended(t *testing.T) {
	s := Healthy("quick")
	healthy := s.Run(t)
	if healthy.Step("canary").Extended {
		t.Error("the canary was extended on a healthy volume")
	}
	for every, want := range map[float64]results.Status{1000: results.Pass, 1.3: results.Warn} {
		// Only the canary writes during the setup of a periodic sync.
		s.Volume.Stalls = sim.Periods{First: secondRound(healthy, healthy.Step("block-sync")) - 0.16, Every: every, Duration: 0.06}
		run := s.Run(t)
		if got, extended := evaluate.Run(run).Status, run.Step("canary").Extended; got != want || !extended {
			t.Errorf("a stall every %vs: %v, canary extended: %v; want %v, true", every, got, extended, want)
		}
		if want == results.Pass && run.Step("fsync").Extended {
			t.Error("fsync met its thresholds but was extended")
		}
	}
}

// A step with an inconclusive threshold gets the time of the other steps' later rounds.
func TestInconclusiveStepIsExtended(t *testing.T) {
	threshold, err := profiles.ParseThreshold("fsync.fdatasync{step=fsync} p99.99 < 1s") // needs 36,888 samples
	if err != nil {
		t.Fatal(err)
	}
	s := Healthy("raft")
	s.Configure = func(req *engine.Request) {
		req.Profile.Thresholds = append(req.Profile.Thresholds, threshold)
		req.Only, req.Skip, req.MaxDuration = []string{"fsync", "dir-sync"}, []string{"fsync-*"}, 16*time.Second
	}
	run := s.Run(t)
	if decided, inconclusive := run.Step("dir-sync").RoundsMeasured(), run.Step("fsync").RoundsMeasured(); decided != 3 || inconclusive <= 5 || len(run.Incidents) > 0 {
		t.Errorf("%d rounds of dir-sync and %d of fsync, incidents %v; want 3, more than 5, none", decided, inconclusive, run.Incidents)
	}
}

// A volume that is always bad fails within 10 s in quick and 30 s in raft.
func TestFailsFast(t *testing.T) {
	fsync := func(seconds float64) func(*sim.Volume) {
		return func(v *sim.Volume) { v.Commit.Median = seconds }
	}
	bandwidth := func(v *sim.Volume) { v.Bandwidth = 2e6 }
	for _, test := range []struct {
		name, profile string
		fault         func(*sim.Volume)
		within        time.Duration
	}{
		{"2.2s fsync", "quick", fsync(2.2), 10 * time.Second},
		{"250ms fsync", "quick", fsync(.25), 10 * time.Second},
		{"100 IOPS", "quick", func(v *sim.Volume) { v.IOPS = 100 }, 10 * time.Second},
		{"2 MB/s", "quick", bandwidth, 10 * time.Second},
		{"2.2s fsync", "raft", fsync(2.2), 30 * time.Second},
		{"2 MB/s", "raft", bandwidth, 30 * time.Second},
		{"300ms fsync", SyncAlways, fsync(.3), 30 * time.Second},
		{"2.5s stalls", SyncAlways, func(v *sim.Volume) { v.Stalls = sim.Periods{Every: 20, First: -17, Duration: 2.5} }, 30 * time.Second},
	} {
		s := Healthy(test.profile)
		test.fault(s.Volume)
		run := s.Run(t)
		if took, got := run.Ended.Sub(run.Started), evaluate.Run(run).Status; got != results.Fail || took > test.within {
			t.Errorf("%s, %s: %v after %v, want fail within %v", test.name, test.profile, got, took, test.within)
		}
	}
}

// Twice the fsync latency is a regression against a baseline; the same volume is not.
func TestBaseline(t *testing.T) {
	run := func(seed uint64, commit float64, baseline *compare.Baseline) *results.Run {
		s := Healthy("quick")
		s.Seed, s.Volume.Commit.Median, s.Volume.Commit.Spread = seed, commit, 0.3
		s.Configure = func(req *engine.Request) { req.Baseline = baseline }
		return s.Run(t)
	}
	baseline := &compare.Baseline{Run: run(0, 1e-3, nil), Threshold: .2}
	for commit, want := range map[float64]bool{1e-3: false, 2e-3: true} {
		compared := run(1, commit, baseline)
		regressed := slices.ContainsFunc(compared.Incidents, func(in results.Incident) bool { return in.Kind == results.Regressed })
		if status := evaluate.Run(compared).Status; regressed != want || (status == results.Fail) != want {
			t.Errorf("commits of %vs: regression %v, verdict %v", commit, regressed, status)
		}
	}
}

// Random volumes that are at least a factor of 2 from another verdict. To investigate
// one, or to measure error rates, run "validate virtual".
func TestDrawnVolumes(t *testing.T) {
	for want, seeds := range map[results.Status][]uint64{
		results.Pass: {6, 8, 23, 28, 34, 46, 47, 58, 68, 83, 85, 103},
		results.Warn: {2, 4, 16, 17, 20, 22, 38, 44, 51, 54, 61, 64},
		results.Fail: {14, 24, 108, 121, 123, 148},
	} {
		for _, seed := range seeds {
			s := Draw("quick", seed)
			// Timers that expire together fire in random order, which under CPU contention can make a verdict inconclusive.
			score, contended := s.Score(s.Run(t)), s.Machine.Burners > 0 || s.Machine.Steal > 0
			if score.Truth != want || score.Outcome != Correct && !(contended && isInconclusive(score)) {
				t.Errorf("seed %d is %s, want a correct %v\n%s", seed, score.Outcome, want, score.Explain())
			}
		}
	}
}
