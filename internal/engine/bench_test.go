package engine

import (
	"strings"
	"testing"
	"time"

	"storebench/internal/cmderr"
)

// parseOverrides parses overrides such as "concurrency=1,4".
func parseOverrides(texts ...string) []Override {
	var all []Override
	for _, text := range texts {
		name, value, _ := strings.Cut(text, "=")
		all = append(all, Override{Parameter: name, Value: value})
	}
	return all
}

// planBench plans a benchmark over the test profile's workload, which is not encrypted.
func planBench(b Bench, timeLimit time.Duration, semaphores ...string) (*plan, error) {
	b.Rounds = 3
	o := Options{Profile: testProfile(), MaxDuration: timeLimit, CPUs: 6, Semaphores: semaphores}
	o.Profile.Workload.Cipher = "none"
	p, _, err := b.plan(&o)
	return p, err
}

// The values that a cell shows are the ones that run. In particular, lastChecksum is
// encrypted by default, and concurrency 1 is not raised.
func TestBenchParameters(t *testing.T) {
	given := func(names ...string) map[string]string {
		flags := map[string]string{}
		for _, name := range names {
			flags[name] = name
		}
		return flags
	}
	for _, test := range []struct {
		bench      Bench
		cell, want string
	}{
		{Bench{}, "fsync concurrency=64", "concurrency=64"},
		{Bench{}, "block-write concurrency=1 io-semaphore=4", "concurrency=1 streams=1 mode=closed cipher=none"},
		{Bench{}, "block-write concurrency=64 io-semaphore=6", "concurrency=64 streams=64"},
		{Bench{}, "last-checksum concurrency=1 io-semaphore=4", "concurrency=1 cipher=chacha"},
		{Bench{}, "full-state concurrency=8 io-semaphore=4", "concurrency=8 streams=8 mode=alone"},
		{Bench{Workload: given("cipher")}, "last-checksum concurrency=1 io-semaphore=4", "cipher=none"},
		{Bench{Workload: given("rate")}, "block-write concurrency=1 io-semaphore=4", "mode=open"},
		{Bench{Workload: given("message-size")}, "fsync concurrency=1", "size=2KiB"},
		{Bench{Workload: given("streams"), Vary: parseOverrides("concurrency=4,8")}, "block-write concurrency=8 io-semaphore=4", "streams=3"},
		{Bench{Workload: given("streams"), Vary: parseOverrides("concurrency=4,8")}, "full-state concurrency=8 io-semaphore=4", "streams=8"},
		{Bench{Vary: parseOverrides("cipher=none,aes")}, "last-checksum cipher=aes io-semaphore=4", "cipher=aes"},
		{Bench{Probes: []string{"workload"}, Workload: given("rate", "streams")}, "workload io-semaphore=6", "rate=500 streams=3"},
		{Bench{Probes: []string{"cluster"}, Vary: parseOverrides("rate=100,200")}, "cluster rate=200 io-semaphore=4", "rate=200 message-size=2KiB"},
	} {
		p, err := planBench(test.bench, 0, "4", "2.12.12")
		if err != nil {
			t.Fatalf("%s: %v", test.cell, err)
		}
		for _, want := range parseOverrides(strings.Fields(test.want)...) {
			if got := p.step(t, test.cell).Parameters[want.Parameter]; got != want.Value {
				t.Errorf("%s runs with %s=%s, want %s", test.cell, want.Parameter, got, want.Value)
			}
		}
	}
}

func TestBenchSchedule(t *testing.T) {
	for timeLimit, want := range map[time.Duration]time.Duration{0: 400 * time.Millisecond, 5 * time.Minute: 1630 * time.Millisecond} {
		p, err := planBench(Bench{}, timeLimit, "4", "16", "4096")
		must(t, err)
		if len(p.steps) != 39 || p.steps[0].Duration != want {
			t.Errorf("time limit %v: %d cells with rounds of %v, want 39 of %v", timeLimit, len(p.steps), p.steps[0].Duration, want)
		}
	}
}

func TestBenchErrors(t *testing.T) {
	fsync := []string{"fsync"}
	for want, b := range map[string]Bench{
		`did you mean "fsync"`:                    {Probes: []string{"fsnc"}},
		`unknown parameter "depth"`:               {Probes: fsync, Vary: parseOverrides("depth=1,2")},
		"no selected probe has":                   {Vary: parseOverrides("depth=1,2")},
		"--concurrency has no effect on workload": {Probes: []string{"workload"}, Vary: parseOverrides("concurrency=1,8")},
		"given twice":                             {Vary: parseOverrides("cipher=none,aes"), Set: parseOverrides("cipher=aes")},
		"use --vary":                              {Set: parseOverrides("cipher=none,aes")},
		"--rate has no effect on fsync":           {Probes: fsync, Workload: map[string]string{"rate": "rate"}},
		"concurrency 1 cannot drive 3 streams":    {Workload: map[string]string{"streams": "streams"}},
		"concurrency 256 needs one stream":        {Vary: parseOverrides("concurrency=256")},
		"replicas=5 would run as 3":               {Probes: []string{"cluster"}, Set: parseOverrides("replicas=5")},
		"needs a single --probe":                  {Metric: "append"},
		"more than 64 cells":                      {Probes: fsync, Vary: parseOverrides("concurrency=1,2,3,4,5,6,7,8,9", "size=1,2,3,4,5,6,7,8")},
		"--duration 1m0s is too short":            {Vary: parseOverrides("concurrency=1,2,3,4,5,6,7,8,9", "cipher=none,aes,chacha")},
	} {
		if _, err := planBench(b, time.Minute); !cmderr.IsUsage(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want a usage error with %q", err, want)
		}
	}
}
