//go:build linux

package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results"
)

func TestGenerateReadCases(t *testing.T) {
	for seed := range uint64(100) {
		cases := generateReadCases(seed)
		if !slices.Equal(cases, generateReadCases(seed)) {
			t.Fatalf("seed %d: two calls differ", seed)
		}
		replicated := cases[replicatedVariant].Replicas == 3
		small := cases[smallValuesVariant].Size < 1024
		encrypted := cases[encryptedVariant].Cipher != ""
		if !replicated || !small || !encrypted {
			t.Errorf("seed %d: a variant is missing from %v", seed, cases)
		}
		var multiples []float64
		for _, c := range cases {
			if c.liveSize() <= c.Memory {
				t.Errorf("%v: the store fits in memory", c)
			}
			accesses := float64(c.GetRate) / float64(max(1, c.Replicas-1))
			if c.Kind == workload.KindKV {
				accesses += float64(c.Rate)
			}
			multiples = append(multiples, accesses/c.saturationRate())
		}
		if slices.Min(multiples) > 0.8 || slices.Max(multiples) < 1.5 {
			t.Errorf("seed %d: loads of %.2f times saturation, want some on each side", seed, multiples)
		}
	}
}

// The profile that check gets describes the store and the load of the real servers.
func TestReadCaseWorkload(t *testing.T) {
	for _, c := range slices.Concat(fixedReadCases(), generateReadCases(1), generateReadCases(2)) {
		flags, err := trial{dir: t.TempDir()}.profileFlags(c.workload())
		if err != nil {
			t.Fatal(err)
		}
		p, err := profiles.Load(flags[1])
		if err != nil {
			t.Fatalf("%v: %v", c, err)
		}
		g := p.Workload.Streams[0]
		got := c
		got.Kind = g.Config.Kind()
		got.Size = g.Size
		got.Replicas = g.Replicas
		got.Rate = int(g.Rate)
		got.GetRate = int(g.GetRate)
		got.Memory = p.Workload.Server.Memory
		got.Cipher = p.Workload.Server.Cipher
		if got != c {
			t.Errorf("the profile describes %v, want %v", got, c)
		}
		size, _ := g.FullSize()
		ratio := float64(size) / float64(c.liveSize())
		if ratio < 0.95 || ratio > 1.05 {
			t.Errorf("%v: the profile stores %v, want about %v", c, size, c.liveSize())
		}
	}
}

func TestGradeReads(t *testing.T) {
	outcomes := map[string]readOutcome{
		"sustained": {},
		"slow":      {MaxGet: 2},
		"timeouts":  {Timeouts: 1},
		"cold":      {Timeouts: 1, Case: readCase{Cold: true}},
	}
	for _, tt := range []struct {
		outcome       string
		status        results.Status
		warnsOfWarmup bool
		want          grade
	}{
		{"sustained", results.Pass, false, correct},
		{"sustained", results.Warn, false, correct},
		{"sustained", results.Inconclusive, false, undecided},
		{"sustained", results.Fail, false, falseFail},
		{"slow", results.Pass, false, wrong},
		{"slow", results.Warn, false, correct},
		{"slow", results.Fail, false, correct},
		{"timeouts", results.Fail, false, correct},
		{"timeouts", results.Warn, true, wrong},
		{"timeouts", results.Inconclusive, false, undecided},
		{"cold", results.Warn, true, correct},
		{"cold", results.Warn, false, wrong},
		{"cold", results.Fail, true, wrong},
	} {
		got := outcomes[tt.outcome].grade(tt.status, tt.warnsOfWarmup)
		if got != tt.want {
			t.Errorf("%+v: got grade %v", tt, got)
		}
	}
}

// A server that hangs for 7.5 s delays every request that is due meanwhile.
func TestOpenLoopCountsTimeouts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang, cancel := context.WithTimeout(t.Context(), 7500*time.Millisecond)
		defer cancel()
		got, err := summarizeRequests(timeRequests(t.Context(), 1, 10*time.Second, func(int) error {
			<-hang.Done()
			return nil
		}))
		if err != nil || got.Requests != 10 || got.Timeouts != 3 || got.SlowUntil != 7.5 {
			t.Errorf("got %+v, %v; want 3 timeouts of 10 requests, slow for 7.5 s", got, err)
		}
	})
}

func TestRejectedRequestIsNoTimeout(t *testing.T) {
	rejected := errors.New("no responders")
	_, err := summarizeRequests([]timedRequest{{err: rejected}})
	if !errors.Is(err, rejected) {
		t.Errorf("got %v, want %v", err, rejected)
	}
}

func TestSavedReadsAreReused(t *testing.T) {
	e := readExperiment{saveDir: t.TempDir()}
	if err := os.WriteFile(filepath.Join(e.saveDir, "kv-1.real.json"), []byte(`{"timeouts": 7}`), 0o644); err != nil {
		t.Fatal(err)
	}
	got, err := e.loadOrMeasure(t.Context(), trial{name: "kv-1"}, readCase{})
	if err != nil || got.Timeouts != 7 {
		t.Errorf("got %+v, %v; want the saved result", got, err)
	}
}
