//go:build linux

package main

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"storebench/internal/faultfs"
	"storebench/internal/profiles"
	"storebench/internal/results"
	"storebench/internal/results/measure"
	"storebench/internal/testutil/runtest"
)

// Whatever the seed, the setups are valid, check gets the workload of the real cluster, and the shapes vary.
func TestGenerateSetups(t *testing.T) {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	for seed := range uint64(6) {
		var names string
		for i := range recipes {
			c := generateSetup(p, seed, i, 0)
			names += c.String() + "\n"
			checkSetup(t, c)
			if c.String() == generateSetup(p, seed, i, 1).String() {
				t.Errorf("%s would replace itself", c)
			}
		}
		for _, kind := range []string{
			"ext4", "xfs", "btrfs", ": 1 ×", "200 ×", "300 consumers", "128B", "512KiB", "R1", "workqueue", "kv", "encrypted", "sync always",
			"no writeback throttling",
		} {
			if !strings.Contains(names, kind) {
				t.Errorf("seed %d: no setup has %q", seed, kind)
			}
		}
	}
}

func checkSetup(t *testing.T, c setup) {
	t.Helper()
	if _, err := faultfs.ParseFaults(c.volume.faults...); err != nil {
		t.Errorf("%s: %v", c, err)
	}
	if c.shape.rate >= maxRate {
		t.Errorf("%s does not reach its aim", c)
	}
	text, err := workloadYAML(c.shape.workload())
	if err != nil {
		t.Fatal(err)
	}
	flags, err := trial{dir: t.TempDir()}.profileFlags(text)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := profiles.Load(flags[1])
	if err != nil {
		t.Fatalf("%s: %v", c, err)
	}
	want := c.shape.workload()
	want.Normalize()
	if diff := cmp.Diff(want, loaded.Workload); diff != "" {
		t.Errorf("%s (-real +check):\n%s", c, diff)
	}
}

var (
	fastRun     = rehearsed{Outcome: keptPass, MaxAck: 0.001, CPUBusy: 0.5}
	slowRun     = rehearsed{Outcome: keptWarn, MaxAck: 2, CPUBusy: 0.5}
	lateRun     = rehearsed{Outcome: keptNone, MaxAck: 0.001, CPUBusy: 0.5}
	timedOutRun = rehearsed{Outcome: lostPublishes, MaxAck: 5, CPUBusy: 0.5}
)

func TestOutcome(t *testing.T) {
	waitsFor := func(d time.Duration) *measure.Distribution { return runtest.Distribution(runtest.Ops(100, d)) }
	for name, tt := range map[string]struct {
		change func(r *measure.Rehearsal, steady, kill *measure.Phase)
		want   outcome
	}{
		"healthy":                {func(*measure.Rehearsal, *measure.Phase, *measure.Phase) {}, keptPass},
		"slow ack":               {func(_ *measure.Rehearsal, steady, _ *measure.Phase) { steady.Acks = waitsFor(3 * time.Second) }, keptWarn},
		"slow stream failover":   {func(_ *measure.Rehearsal, _, kill *measure.Phase) { kill.Took = 16 }, keptWarn},
		"slow consumer failover": {func(_ *measure.Rehearsal, _, kill *measure.Phase) { kill.ConsumersTook = 26 }, keptWarn},
		"late failover":          {func(_ *measure.Rehearsal, _, kill *measure.Phase) { kill.Took = 31 }, keptNone},
		"no rejoin":              {func(r *measure.Rehearsal, _, _ *measure.Phase) { r.Phases[2].TimedOut = true }, keptNone},
		"consumers behind":       {func(r *measure.Rehearsal, _, _ *measure.Phase) { r.Verification.Undelivered = 10 }, keptNone},
		"no data":                {func(r *measure.Rehearsal, _, _ *measure.Phase) { r.Verification.Acked = 0 }, keptNone},
		"rejected publish":       {func(_ *measure.Rehearsal, steady, _ *measure.Phase) { steady.Acks.Failed = 1 }, lostPublishes},
		"lost leader":            {func(_ *measure.Rehearsal, steady, _ *measure.Phase) { steady.LeadersLost = 1 }, lostPublishes},
	} {
		run := runtest.ReadFile(t, "../../docs/samples/rehearsal.json.zst").Check.Volumes[0]
		r := run.Rehearsal
		r.Phase(measure.ReplacePhase).Acks = waitsFor(time.Second)
		tt.change(r, r.Phase(measure.SteadyPhase), r.Phase(measure.KillPhase))
		if got, err := observeRehearsal(run); got.Outcome != tt.want || err != nil {
			t.Errorf("%s: %v and the error %v, want %v", name, got, err, tt.want)
		}
	}
}

func TestRepeatsAndDiscardedSetups(t *testing.T) {
	busy := slowRun
	busy.CPUBusy = 0.95
	for name, tt := range map[string]struct {
		runs                clusterRuns
		control             *rehearsed
		needsRun, discarded bool
	}{
		"one run":                  {[]rehearsed{fastRun}, nil, true, false},
		"two disagree":             {[]rehearsed{fastRun, slowRun}, nil, true, false},
		"three disagree":           {[]rehearsed{fastRun, slowRun, timedOutRun}, &fastRun, false, false},
		"control stalls":           {[]rehearsed{slowRun, slowRun}, &rehearsed{MaxAck: 1}, false, true},
		"saturated CPUs":           {[]rehearsed{busy, busy}, &fastRun, false, true},
		"timeouts with spare CPUs": {[]rehearsed{busy, timedOutRun, busy}, &fastRun, false, false},
	} {
		r := setupResult{runs: tt.runs, control: tt.control}
		if r.runs.needsRun() != tt.needsRun || r.isDiscarded() != tt.discarded {
			t.Errorf("%s: needs a run %v, discarded %v", name, r.runs.needsRun(), r.isDiscarded())
		}
	}
}

// Every verdict can be refuted, including that of a tool that always warns.
func TestScores(t *testing.T) {
	var out strings.Builder
	printScores(&out, []setupResult{
		{verdict: results.Pass, runs: []rehearsed{fastRun, slowRun, fastRun}},
		{verdict: results.Pass, runs: []rehearsed{slowRun, slowRun}},
		{verdict: results.Warn, runs: []rehearsed{slowRun, timedOutRun, slowRun}},
		{verdict: results.Fail, runs: []rehearsed{fastRun, fastRun}, fioP99: 0.02},
	})
	const want = `
| check | PASS | 1 | 1 | 0 | 0 | 1 |
| check | WARN | 0 | 0 | 0 | 1 | 1 |
| check | FAIL | 1 | 0 | 0 | 0 | 1 |
| always WARN | WARN | 2 | 1 | 0 | 1 | 1 |
| fio, p99 < 10 ms | PASS | 1 | 1 | 0 | 1 | 2 |
| fio, p99 < 10 ms | FAIL | 1 | 0 | 0 | 0 | 1 |
`
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("got%s\nwant it to end with%s", &out, want)
	}
}
