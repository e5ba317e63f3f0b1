// Package simrun runs checks on simulated volumes (internal/sim) in virtual time, and
// compares their verdicts with the ground truth. The scheduler, the load generator, the
// recorders and the evaluation are the real ones; each I/O operation is a sleep.
package simrun

import (
	"runtime"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"

	"storebench/internal/engine"
	"storebench/internal/sim"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/system"
)

// SyncAlways names the profile raft with --sync always --rate 200.
const SyncAlways = "raft-sync-always"

// Profiles are the profiles that can be simulated.
var Profiles = []string{"quick", "raft", SyncAlways}

// Horizon is the time, in seconds, within which most drawn faults begin.
const Horizon = 14

// Scenario is a check of one simulated volume.
type Scenario struct {
	Profile string // one of Profiles
	Seed    uint64 // of the order of the rounds
	Volume  *sim.Volume
	Machine *sim.Machine
	// Configure, if set, changes the request before the run.
	Configure func(*engine.Request)
}

// Healthy returns a scenario without faults, on a machine that exposes all statistics.
func Healthy(profile string) Scenario {
	return Scenario{
		Profile: profile, Seed: 1,
		Volume:  &sim.Volume{Commit: sim.LatencyModel{Kind: "lognormal", Median: 1e-3, Spread: 0.1}, SlowFactor: 1, Bandwidth: 5e8, Read: 1e-3},
		Machine: &sim.Machine{Exposed: sim.Exposed{Pressure: true, JitterMonitor: true, Device: true}},
	}
}

// Draw returns the random scenario of a seed.
func Draw(profile string, seed uint64) Scenario {
	v, m := sim.Draw(seed, Horizon)
	return Scenario{Profile: profile, Seed: seed, Volume: v, Machine: m}
}

// request returns the engine request for the scenario's profile, without the steps that have no
// model.
func (s Scenario) request() (engine.Request, error) {
	req := engine.Request{Options: engine.Options{CPUs: 2}, FailFast: true, Seed: s.Seed}
	name := s.Profile
	if name == SyncAlways {
		name = "raft"
	}
	profile, err := profiles.Load(name)
	if err != nil {
		return req, err
	}
	req.Profile = profile
	if name == "raft" {
		req.Skip = []string{"raft-*"}
	}
	if s.Profile != SyncAlways {
		profile.Resolve(false)
		return req, nil
	}
	// With sync always a periodic sync has nothing to do.
	req.Skip = append(req.Skip, "block-sync", "full-state")
	profile.Workload.Sync, profile.Workload.Rate = "always", 200
	profile.Resolve(false)
	return req, nil
}

// Run performs the check in a synctest bubble. Runs of one scenario differ slightly, because
// simultaneous timers fire in random order. It sets GOMAXPROCS to 1; do not call it in parallel.
func (s Scenario) Run(t *testing.T) (run *results.Run) {
	t.Helper()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(800)) // a run has a small heap and much garbage
	req, err := s.request()
	if err != nil {
		t.Fatal(err)
	}
	if s.Configure != nil {
		s.Configure(&req)
	}
	synctest.Test(t, func(t *testing.T) {
		x := &simulation{disk: &sim.Disk{Volume: s.Volume, Machine: s.Machine}, began: time.Now()}
		volume := system.Volume{FileSystem: "ext4", Device: system.Device{Name: "virtual"}}
		if run, err = engine.Simulate(t.Context(), req, volume, x.perform); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // lets abandoned operations finish
	})
	return run
}
