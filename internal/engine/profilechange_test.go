package engine

import (
	"testing"
	"time"
)

// A profile is marked as changed if and only if a flag changes what it requires.
func TestChangesProfile(t *testing.T) {
	for _, tc := range []struct {
		name string
		flag func(t *testing.T, o *Options)
		want bool
	}{
		{"no flag", func(*testing.T, *Options) {}, false},
		{"--duration 5m", func(_ *testing.T, o *Options) { o.MaxDuration = 5 * time.Minute }, false},
		{"--duration 20s", func(_ *testing.T, o *Options) { o.MaxDuration = 20 * time.Second }, true},
		{"--set to the current value", func(_ *testing.T, o *Options) { o.Set = []Override{{"workload", "cipher", "none"}} }, false},
		{"--set", func(_ *testing.T, o *Options) { o.Set = []Override{{"failover", "groups", "500"}} }, true},
		{"--sync default", func(_ *testing.T, o *Options) { o.Set = []Override{{"", "sync", "default"}} }, false},
		{"--sync always", func(_ *testing.T, o *Options) {
			o.Set, o.Profile.Workload.Sync = []Override{{"", "sync", "always"}}, "always"
		}, true},
		{"--io-semaphore 4096", func(_ *testing.T, o *Options) { o.Semaphores = []string{"4096"} }, false},
		{"--io-semaphore 6", func(_ *testing.T, o *Options) { o.Semaphores = []string{"6"} }, true},
		{"--skip", func(_ *testing.T, o *Options) { o.Skip = []string{"failover"} }, true},
		{"--allow-live", func(_ *testing.T, o *Options) { o.AllowLive = true }, true},
		{"--threshold", func(t *testing.T, o *Options) {
			o.Profile.Thresholds = append(o.Profile.Thresholds, mustParseThreshold(t, "block_write.mean < 1ms"))
		}, true},
		{"threshold removed", func(_ *testing.T, o *Options) { o.Profile.Thresholds = o.Profile.Thresholds[1:] }, true},
		{"--rate", func(t *testing.T, o *Options) {
			if err := ApplyWorkload(&o.Profile.Workload, flagValues("rate=2000")); err != nil {
				t.Fatal(err)
			}
		}, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			req := Request{Options: Options{Profile: mustLoadProfile(t, "raft"), Original: mustLoadProfile(t, "raft"), CPUs: 2}}
			tc.flag(t, &req.Options)
			profile, err := canonicalProfile(req.Options)
			must(t, err)
			if profile.Changed != tc.want {
				t.Errorf("%s: Changed = %v, want %v", profile.ID(), profile.Changed, tc.want)
			}
		})
	}
}
