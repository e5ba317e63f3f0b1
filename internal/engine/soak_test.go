package engine

import (
	"testing"
	"time"

	"storebench/profiles"
)

// soakProfile returns a soak profile with one round per minute.
func soakProfile() *profiles.Profile {
	p := testProfile()
	p.Soak, p.MaxDuration, p.Rounds = true, profiles.Duration(time.Hour), 60
	p.Steps = []profiles.Step{{Name: "floor", Probe: "fsync", Duration: profiles.Duration(50 * time.Second)}}
	return p
}

// A longer time limit adds rounds of the same length. Only extreme limits change the length.
func TestSoakRounds(t *testing.T) {
	for _, test := range []struct {
		timeLimit time.Duration
		rounds    int
		each      time.Duration
	}{
		{0, 60, 50 * time.Second},
		{time.Hour, 60, 50 * time.Second},
		{30 * time.Minute, 30, 50 * time.Second},
		{6 * time.Hour, 360, 50 * time.Second},
		{12 * time.Hour, 360, 100 * time.Second},
		{6 * time.Minute, 30, 10 * time.Second},
	} {
		s := mustPlan(t, Options{Profile: soakProfile(), MaxDuration: test.timeLimit}).steps[0]
		if s.Rounds != test.rounds || s.Duration != test.each {
			t.Errorf("time limit %v: %d rounds of %v, want %d of %v", test.timeLimit, s.Rounds, s.Duration, test.rounds, test.each)
		}
	}
}

// A benchmark takes the workload of a soak profile, but is not a soak.
func TestBenchOfSoakProfile(t *testing.T) {
	o := Options{Profile: soakProfile(), MaxDuration: time.Minute, CPUs: 6}
	b := &Bench{Probes: []string{"fsync"}, Vary: parseOverrides("concurrency=1,4"), Rounds: 3}
	if _, _, err := b.plan(&o); err != nil {
		t.Fatal(err)
	}
	if o.Profile.Soak {
		t.Error("Profile.Soak = true, want false")
	}
}
