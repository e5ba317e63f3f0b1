package engine

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/engine/runner"
	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/testutil/runtest"
	"storebench/internal/text/units"
)

// fourSteps has one step of each kind that a selection treats differently.
const fourSteps = "steps: [canary, fsync, write-full-state, workload]"

func TestStepSelection(t *testing.T) {
	for _, tt := range []struct {
		name, only, skip string
		live             bool
		steps, skipped   string
	}{
		{name: "all", steps: "canary fsync write-full-state workload"},
		{name: "only", only: "fsync", steps: "fsync", skipped: "canary write-full-state workload"},
		{name: "in any order", only: "workload canary", steps: "canary workload", skipped: "fsync write-full-state"},
		{name: "by function", only: "WriteFullState", steps: "write-full-state", skipped: "canary fsync workload"},
		{name: "by metric", skip: "write_full_state", steps: "canary fsync workload", skipped: "write-full-state"},
		{name: "no canary", skip: "canary", steps: "fsync write-full-state workload", skipped: "canary"},
		{
			name: "only and skip", only: "fsync workload", skip: "fsync",
			steps: "workload", skipped: "canary fsync write-full-state",
		},
		{name: "--allow-live", live: true, steps: "fsync workload", skipped: "canary write-full-state"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			req := newRequest(t, profiles.Default, fourSteps)
			req.Only, req.Skip, req.AllowLive = strings.Fields(tt.only), strings.Fields(tt.skip), tt.live
			c := mustPrepare(t, req)
			if diff := cmp.Diff(tt.steps, strings.Join(namesOf(c.Steps), " ")); diff != "" {
				t.Errorf("steps (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(tt.skipped, strings.Join(c.Run.SkippedSteps(), " ")); diff != "" {
				t.Errorf("skipped (-want +got):\n%s", diff)
			}
		})
	}
}

func TestSelectionErrors(t *testing.T) {
	for _, tt := range []struct {
		name, only, skip string
		live             bool
		want             string
	}{
		{name: "misspelled", only: "fsnc", want: `did you mean "fsync"?`},
		{name: "unknown", skip: "xyz", want: "expected one of canary, fsync, write-full-state, workload"},
		{name: "not in the profile", only: "catchup", want: `--probe "catchup": profile mine has no such step`},
		{name: "all skipped", skip: "canary fsync write-full-state workload", want: "no steps to run"},
		{name: "only the canary", only: "canary", want: "no steps to run"},
		{name: "no rate-limited step", only: "write-full-state", live: true, want: "no steps to run"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			req := newRequest(t, profiles.Default, fourSteps)
			req.Only, req.Skip, req.AllowLive = strings.Fields(tt.only), strings.Fields(tt.skip), tt.live
			_, err := Prepare(req)
			wantUsageError(t, err, tt.want)
		})
	}
	_, err := Prepare(newRequest(t, profiles.Default, "steps: [failovr]"))
	wantUsageError(t, err, `did you mean "failover"?`)
}

// A skipped step keeps its thresholds, so the run cannot pass.
func TestSkippedStepDoesNotPass(t *testing.T) {
	req := newRequest(t, profiles.Default)
	req.Skip = []string{"failover"}
	v := evaluate.Run(largeVolume().check(t, req))
	var skipped []metrics.Metric
	for _, f := range v.With(evaluate.Skipped) {
		skipped = append(skipped, f.Metric())
	}
	slices.Sort(skipped)
	if diff := cmp.Diff([]metrics.Metric{metrics.Election, metrics.ReplacementWait, metrics.WriteFullStateSync}, slices.Compact(skipped)); diff != "" {
		t.Errorf("skipped metrics (-want +got):\n%s", diff)
	}
	if v.Status <= results.Warn {
		t.Errorf("verdict %v", v.Status)
	}
}

// A canary has no planned rounds and takes no time from the other steps.
func TestCanaryTakesNoTime(t *testing.T) {
	req := newRequest(t, profiles.Default)
	req.Duration = 40 * time.Second
	with := mustPrepare(t, req).Steps
	req.Skip = []string{"canary"}
	want := stepNamed(t, mustPrepare(t, req).Steps, "workload").Duration
	got, rounds := stepNamed(t, with, "workload").Duration, stepNamed(t, with, "canary").Rounds
	if got != want || rounds > 0 {
		t.Errorf("the workload takes %v beside a canary of %d rounds, want %v and none", got, rounds, want)
	}
}

func TestRoundDurations(t *testing.T) {
	for _, tt := range []struct {
		name                    string
		total, duration, warmup time.Duration
	}{
		{"default", 0, 600 * ms, 50 * ms},
		{"planned time", 3900 * ms, 600 * ms, 50 * ms},
		{"close to it", 3950 * ms, 600 * ms, 50 * ms},
		{"shorter, with the same 1.95 s for setup", 2925 * ms, 300 * ms, 25 * ms},
		{"too short for the setup", 1950 * ms, 150 * ms, 13 * ms},
		{"longer, same warm-up", 21_450 * ms, 6 * time.Second, 50 * ms},
	} {
		t.Run(tt.name, func(t *testing.T) {
			req := newRequest(t, profiles.Default)
			req.Only, req.Duration = []string{"fsync"}, tt.total
			if s := mustPrepare(t, req).Steps[0]; s.Duration != tt.duration || s.Warmup != tt.warmup || s.Rounds != 3 {
				t.Errorf("%d rounds of %v after %v, want 3 of %v after %v",
					s.Rounds, s.Duration, s.Warmup, tt.duration, tt.warmup)
			}
		})
	}
}

// The time in which rates settle must not cost a short run its verdict.
func TestShortRunsKeepTheirVerdict(t *testing.T) {
	for name, duration := range map[string]time.Duration{profiles.Default: 25 * time.Second, "quick": 28 * time.Second} {
		req := newRequest(t, name)
		req.Duration = duration
		if load := stepNamed(t, mustPrepare(t, req).Steps, "workload").Duration; load < evaluate.MinLoad {
			t.Errorf("%s for %v runs the workload for only %v", name, duration, load)
		}
	}
}

// Saved credit must not earn a pass, however short the run.
func TestRatesSettleInEveryRunThatCanPass(t *testing.T) {
	for _, name := range []string{profiles.Default, "quick", "soak"} {
		for seconds := 1; seconds < 200; seconds += 3 {
			req := newRequest(t, name)
			req.Duration = time.Duration(seconds) * time.Second
			steps := mustPrepare(t, req).Steps
			canPass := stepNamed(t, steps, "workload").Duration.Round(time.Second) >= evaluate.MinLoad
			if settle := stepNamed(t, steps, "write-iops").Duration; canPass && settle < saturationTime {
				t.Errorf("%s for %d s: the IOPS get %v to settle, want at least %v", name, seconds, settle, saturationTime)
			}
		}
	}
}

func TestFailoverUsesTheWorkloadsEmulator(t *testing.T) {
	for name, tt := range map[string]struct {
		profile    string
		only, skip []string
		step       string // that measures the election and the catch-up
		skipped    bool
	}{
		"both":          {profile: profiles.Default, step: "workload"},
		"only failover": {profile: profiles.Default, only: []string{"failover"}, step: "failover"},
		"no failover":   {profile: profiles.Default, skip: []string{"failover"}, step: "failover", skipped: true},
		"soak":          {profile: "soak", step: "failover"},
	} {
		req := newRequest(t, tt.profile)
		req.Only = tt.only
		req.Skip = tt.skip
		run := mustPrepare(t, req).Run
		for _, metric := range []metrics.Metric{metrics.Election, metrics.CatchupBlockLoad, metrics.ReplacementWait} {
			if step := run.StepOf(metric); step.Name != tt.step || step.Skipped != tt.skipped {
				t.Errorf("%s: %s is measured by %+v, want the step %s", name, metric, step, tt.step)
			}
		}
	}
}

// Profiles of the first release list the saturations before the workload.
func TestSaturationsFollowTheWorkload(t *testing.T) {
	req := newRequest(t, profiles.Default)
	req.Profile.Thresholds = nil
	req.Profile.Steps = []string{"write-iops", "fsync", "throughput", "workload", "startup"}
	var got []string
	for _, s := range mustPrepare(t, req).Steps {
		got = append(got, s.Name)
	}
	if want := []string{"fsync", "workload", "write-iops", "throughput", "startup"}; !slices.Equal(got, want) {
		t.Errorf("the steps run in the order %q, want %q", got, want)
	}
}

// A longer soak has more rounds of the same length. Only extreme durations change the length.
func TestSoakRounds(t *testing.T) {
	for _, tt := range []struct {
		duration time.Duration
		rounds   int
		each     time.Duration
	}{
		{0, 60, 45 * time.Second},
		{time.Hour, 60, 45 * time.Second},
		{30 * time.Minute, 30, 45 * time.Second},
		{6 * time.Hour, 360, 45 * time.Second},
		{12 * time.Hour, 360, 90 * time.Second},
		{6 * time.Minute, 30, 9 * time.Second},
		{time.Minute, 5, 9 * time.Second},
	} {
		req := newRequest(t, "soak")
		req.Duration = tt.duration
		c := mustPrepare(t, req)
		if s := stepNamed(t, c.Steps, "workload"); s.Rounds != tt.rounds || s.Duration != tt.each {
			t.Errorf("%v: %d rounds of %v, want %d of %v", tt.duration, s.Rounds, s.Duration, tt.rounds, tt.each)
		}
		if s := stepNamed(t, c.Steps, "write-iops"); !s.Final || s.Rounds != 1 {
			t.Errorf("%v: %+v, want one final round", tt.duration, s)
		}
		if !c.Runner.Soak || c.Runner.TimeLimit-c.Runner.FinalTime != time.Duration(c.Run.Profile.Duration) {
			t.Errorf("%v: soak %v, time limit %v", tt.duration, c.Runner.Soak, c.Runner.TimeLimit)
		}
	}
}

func TestBuiltinProfilesFillTheirDuration(t *testing.T) {
	for _, name := range profiles.Names() {
		for _, factor := range []float64{0, 0.75, 5} {
			req := newRequest(t, name)
			req.Duration = scaled(time.Duration(req.Profile.Duration), factor)
			c := mustPrepare(t, req)
			want := time.Duration(c.Run.Profile.Duration)
			allowed := want / 10
			if factor > 0 && factor < 1 { // the three rates keep their time
				allowed = max(allowed, 3*saturationTime)
			}
			if got, _ := runner.PlannedTime(c.Steps); (got-want).Abs() > allowed || got > c.Runner.TimeLimit {
				t.Errorf("%s is planned for %v, want %v and at most %v", name, got, want, c.Runner.TimeLimit)
			}
		}
		c := mustPrepare(t, newRequest(t, name, syncAlways))
		if got, _ := runner.PlannedTime(c.Steps); got > c.Runner.TimeLimit {
			t.Errorf("%s with sync always is planned for %v, want at most %v", name, got, c.Runner.TimeLimit)
		}
	}
}

func TestBuiltinProfilesFit(t *testing.T) {
	for name, limit := range map[string]int64{profiles.Default: 2 << 30, "quick": 700 << 20} {
		steps := mustPrepare(t, newRequest(t, name)).Steps
		for i := range steps {
			steps[i].Shrink = false
		}
		if need := runner.MinimumFootprint(steps).Bytes; need > limit {
			t.Errorf("%s needs %d bytes, want at most %d", name, need, limit)
		}
	}
}

// The stream of a catch-up shrinks to fit a volume.
func TestMinVolumeSize(t *testing.T) {
	c := mustPrepare(t, newRequest(t, "incident-catchup"))
	full := stepNamed(t, c.Steps, "catchup").Probe.Info().Footprint.Bytes
	size, err := c.MinVolumeSize()
	if err != nil || full < int64(workload.OutageStored) || size <= 0 || size > 2<<30 {
		t.Errorf("the volume needs %.0f bytes, and the whole stream %d; error %v", size, full, err)
	}
}

// thresholdsOn returns the text of the run's thresholds on a metric.
func thresholdsOn(run *results.Run, metric metrics.Metric) (all []string) {
	for _, t := range run.Thresholds {
		if t.Metric == metric {
			all = append(all, t.String())
		}
	}
	return all
}

// Every built-in profile bounds the operations and stalls of an encrypted filestore, and passes on a fast volume.
func TestBuiltinThresholds(t *testing.T) {
	bounded := []metrics.Metric{
		metrics.Fsync, metrics.BlockWrite, metrics.LastChecksum, metrics.WriteFullState, metrics.IOStall,
	}
	v := largeVolume()
	v.change = func(_ runner.ProbeStep, values map[metrics.Metric]float64) {
		values[metrics.CatchupMissing], values[metrics.CatchupErrors] = 0, 0
	}
	for _, name := range profiles.Names() {
		req := newRequest(t, name)
		req.Profile.Workload.Server.Cipher = workload.CipherChaCha
		run := v.check(t, req)
		for _, m := range bounded {
			if len(thresholdsOn(run, m)) == 0 {
				t.Errorf("%s has no threshold on %s", name, m)
			}
		}
		if verdict := evaluate.Run(run); verdict.Status != results.Pass {
			t.Errorf("%s: %v, problems %+v", name, verdict.Status, verdict.Problems())
		}
	}
}

func TestThresholds(t *testing.T) {
	const (
		fsyncOnly = "steps: [fsync]"
		stored    = "workload: {streams: [{rate: 10, size: 1KiB, stored: 1GiB}]}"
		single    = "workload: {streams: [{rate: 10, size: 1KiB, replicas: 1}]}"
		own       = "\nthresholds: [{fail: block_write.max < 2s, why: slow}]"
	)
	for _, tt := range []struct {
		name, extends, lines, flag string
		metric                     metrics.Metric
		want                       []string
		err                        string
	}{
		{
			name: "inherited and measured", extends: "raft", lines: fsyncOnly,
			metric: metrics.Fsync, want: []string{"fsync.p50 < 150ms", "fsync.p99 < 10ms"},
		},
		{name: "inherited and not measured", extends: "raft", lines: fsyncOnly, metric: metrics.Election},
		{name: "absent for the workload", extends: "raft", metric: metrics.CrashRecovery},
		{
			name: "present for the workload", extends: "raft", lines: stored,
			metric: metrics.CrashRecovery, want: []string{"crash_recovery < 15m"},
		},
		{
			name: "condition", extends: "raft", lines: syncAlways,
			metric: metrics.PublishRate, want: []string{"publish_rate > 1x", "publish_rate > 2x"},
		},
		{name: "no election without replicas", extends: "raft", lines: single, metric: metrics.Election},
		{name: "no leaders without replicas", extends: "raft", lines: single, metric: metrics.LeadersLost},
		{
			name: "no leader transfer without replicas", extends: "raft", lines: single,
			metric: metrics.Fsync, want: []string{"fsync.p99 < 10ms"},
		},
		{
			name: "no follower without replicas", extends: "raft",
			lines:  "workload: {server: {sync_interval: always}, streams: [{rate: 10, size: 1KiB, replicas: 1}]}",
			metric: metrics.PublishRate, want: []string{"publish_rate > 1x"},
		},
		{name: "conditional step", extends: "quick", metric: metrics.PublishAck},
		{
			name: "conditional step that runs", extends: "quick", lines: syncAlways,
			metric: metrics.PublishAck, want: []string{"publish_ack.max < 2s"},
		},
		{
			name: "own", extends: "raft", lines: own,
			metric: metrics.BlockWrite, want: []string{"block_write.max < 2s", "block_write.max < 1s"},
		},
		{name: "own and not measured", extends: "raft", lines: fsyncOnly + own, err: "no step measures block_write"},
		{
			name: "flag", extends: "raft", flag: "replica_lag<5",
			metric: metrics.ReplicaLag, want: []string{"replica_lag < 5"},
		},
		{
			name: "flag replaces both levels", extends: "raft", flag: "block_write.max<20s",
			metric: metrics.BlockWrite, want: []string{"block_write.max < 20s"},
		},
		{name: "flag and not measured", extends: "raft", flag: "crash_recovery<1m", err: "needs the size of the streams"},
		{
			name: "memory limit", extends: "incident-catchup", flag: "catchup_memory<1GiB",
			metric: metrics.CatchupMemory, want: []string{"catchup_memory < 1GiB"},
		},
		{name: "no catch-up", extends: "raft", flag: "catchup_memory<1GiB", err: "measures catchup_memory"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			req := newRequest(t, tt.extends, tt.lines)
			if tt.flag != "" {
				req.Thresholds = []profiles.Threshold{runtest.Threshold(t, tt.flag, profiles.LevelFail)}
			}
			if tt.err != "" {
				_, err := Prepare(req)
				wantUsageError(t, err, tt.err)
			} else if diff := cmp.Diff(tt.want, thresholdsOn(&mustPrepare(t, req).Run, tt.metric)); diff != "" {
				t.Errorf("thresholds (-want +got):\n%s", diff)
			}
		})
	}
}

// The concurrency changes the load of a step, but not what it measures.
func TestConcurrencyKeepsMetricsAndThresholds(t *testing.T) {
	for _, name := range profiles.Names() {
		req := newRequest(t, name)
		one := mustPrepare(t, req).Run
		req.Concurrency = 8
		eight := mustPrepare(t, req).Run
		if one.Concurrency != 1 || eight.Concurrency != 8 {
			t.Errorf("%s records the concurrencies %d and %d", name, one.Concurrency, eight.Concurrency)
		}
		if diff := cmp.Diff(one.Steps, eight.Steps) + cmp.Diff(one.Thresholds, eight.Thresholds); diff != "" {
			t.Errorf("%s (-1 +8):\n%s", name, diff)
		}
	}
	req := newRequest(t, "quick")
	req.Concurrency = 8
	if v := evaluate.Run(largeVolume().check(t, req)); v.Status != results.Pass {
		t.Errorf("%v, problems %+v", v.Status, v.Problems())
	}
}

func TestFailFast(t *testing.T) {
	for _, tt := range []struct {
		profile         string
		fsync           float64
		failFast, early bool
	}{
		{profiles.Default, 0.2, true, true},
		{profiles.Default, 0.2, false, false},
		{profiles.Default, 0.02, true, false}, // only a warning
		{"soak", 0.2, true, false},
	} {
		v, req := largeVolume(), newRequest(t, tt.profile)
		v.fsync, req.FailFast = tt.fsync, tt.failFast
		run := v.check(t, req)
		if ranAll := len(run.Rounds.OfStep("startup")) > 0; run.StoppedEarly != tt.early || ranAll == tt.early {
			t.Errorf("%+v: stopped early: %v, ran all steps: %v", tt, run.StoppedEarly, ranAll)
		}
	}
}

// A skipped step makes the verdict INCOMPLETE, so every kind of workload must be able to run them all. The large
// ones are those of nats-server issues 3533, 3116 and 8612.
func TestNoStepIsSkipped(t *testing.T) {
	type group = workload.StreamGroup
	sized := func(g *group, streams, consumers int, rate float64, stored units.Size) {
		g.Count, g.FirstConsumers().Count, g.Rate, g.Stored = streams, consumers, rate, stored
	}
	kinds := map[string]func(*workload.Server, *group){
		"stream":    func(*workload.Server, *group) {},
		"workqueue": func(_ *workload.Server, g *group) { g.SetKind(workload.KindWorkQueue) },
		"interest":  func(_ *workload.Server, g *group) { g.SetKind(workload.KindInterest) },
		"kv":        func(_ *workload.Server, g *group) { g.SetKind(workload.KindKV) },
		"kv with watchers": func(_ *workload.Server, g *group) {
			sized(g, 1, 587, 10, 0)
			g.SetKind(workload.KindKV)
			g.FirstConsumers().Fanout = 587
		},
		"async R1": func(s *workload.Server, g *group) {
			s.SyncInterval, g.Config.PersistMode, g.Replicas = workload.SyncAlways, workload.PersistAsync, 1
		},
		"erase":          func(_ *workload.Server, g *group) { g.EraseRate = 10 },
		"atomic batch":   func(_ *workload.Server, g *group) { g.AtomicBatch = 10 },
		"R1":             func(_ *workload.Server, g *group) { g.Replicas = 1 },
		"no consumers":   func(_ *workload.Server, g *group) { g.Consumers = nil },
		"sync always":    func(s *workload.Server, _ *group) { s.SyncInterval = workload.SyncAlways },
		"cipher":         func(s *workload.Server, _ *group) { s.Cipher = workload.CipherAES },
		"compression":    func(_ *workload.Server, g *group) { g.Config.Compression = workload.CompressionS2 },
		"large messages": func(_ *workload.Server, g *group) { g.Count, g.Size = 35_000, workload.MaxMessageSize },
		"many streams":   func(_ *workload.Server, g *group) { sized(g, 33931, 35443, 1000, 24<<30) },
		"many consumers": func(_ *workload.Server, g *group) { sized(g, 3, 4150, 200, 0) },
		"busy queue": func(_ *workload.Server, g *group) {
			sized(g, 2, 43, 77_000, 61<<30)
			g.SetKind(workload.KindWorkQueue)
		},
	}
	for _, profile := range profiles.Names() {
		for name, change := range kinds {
			t.Run(profile+"/"+name, func(t *testing.T) {
				req := newRequest(t, profile)
				w := &req.Profile.Workload
				change(&w.Server, &w.Streams[0])
				if invalid := w.Validate(); len(invalid) > 0 {
					t.Fatal(invalid)
				}
				if skipped := mustPrepare(t, req).Run.SkippedSteps(); len(skipped) > 0 {
					t.Errorf("skipped %q", skipped)
				}
			})
		}
	}
}
