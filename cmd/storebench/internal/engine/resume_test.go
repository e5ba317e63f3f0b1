package engine

import (
	"slices"
	"strings"
	"testing"
	"time"

	"storebench/internal/measure"
	"storebench/internal/volume"
	"storebench/profiles"
	"storebench/results"
)

// halfDone is a plan of messages a second that was interrupted at 4,000: what it measured of
// 1,000 and 2,000 is whole.
func halfDone(t *testing.T) *results.Run {
	t.Helper()
	p := searchOf(t, loaded(t, "quick"), nil)
	d, first := &p.search.Dimensions[0], p.step(t, "block-write")
	run := &results.Run{ID: "earlier", Plan: p.search, Volume: volume.Facts{Path: "/mnt/a", FileSystem: "ext4", SizeBytes: 1 << 30}}
	for _, rate := range []float64{1000, 2000, 4000} {
		s := first
		if rate > 1000 {
			var err error
			if s, err = first.at(*d, rate); err != nil {
				t.Fatal(err)
			}
			d.Points = append(d.Points, results.Point{Value: rate, Of: first.Title(), Step: s.Title()})
		}
		s.Measurements = []measure.Measurement{{Metric: "store", Rounds: make([]measure.Round, 3)}}
		run.Steps = append(run.Steps, s.Step)
	}
	run.Steps = append(run.Steps, p.step(t, "block-sync").Step) // which had no round yet
	run.Incidents = []results.Incident{{Kind: results.Interrupted, Step: "block-write rate=4000"}, {Kind: results.Cut, Step: "block-write rate=2000"}}
	return run
}

func searchOf(t *testing.T, profile *profiles.Profile, before *results.Run) *plan {
	t.Helper()
	o := Options{Profile: profile, Plan: true, Budget: time.Minute, Search: []string{"rate"}, Skip: []string{"fsync"}, Resume: before}
	p, err := planSearch(&o, profile.Limits)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestResume: a plan goes on from the steps that an earlier one measured whole.
func TestResume(t *testing.T) {
	p := searchOf(t, loaded(t, "quick"), halfDone(t))
	for title, rounds := range map[string]int{"block-write": 3, "block-write rate=2000": 3, "block-sync": 0} {
		if s := p.step(t, title); s.done != rounds || s.probe == nil {
			t.Errorf("%s has %d rounds, want %d", title, s.done, rounds)
		}
	}
	d := p.search.Dimensions[0]
	if interrupted := func(p results.Point) bool { return p.Value == 4000 }; len(d.Points) != 3 || slices.ContainsFunc(d.Points, interrupted) || len(p.steps) != 3 {
		t.Errorf("points %+v, steps %q", d.Points, titles(p))
	}
	if len(p.incidents) != 1 || p.incidents[0].Kind != results.Cut {
		t.Errorf("incidents %+v: that of 2,000 belongs to the volume", p.incidents)
	}
}

func TestResumeRefuses(t *testing.T) {
	other, check, moved := loaded(t, "quick"), halfDone(t), halfDone(t)
	other.Workload.MessageSize *= 2
	check.Plan = nil
	for _, test := range []struct {
		profile *profiles.Profile
		before  *results.Run
		want    string
	}{
		{other, halfDone(t), "step block-write of run earlier is not the same now"},
		{loaded(t, "quick"), check, "run earlier is no search"},
	} {
		o := Options{Profile: test.profile, Plan: true, Budget: time.Minute, Search: []string{"rate"}, Skip: []string{"fsync"}, Resume: test.before}
		if _, err := planSearch(&o, test.profile.Limits); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%v, want %s", err, test.want)
		}
	}
	if err := sameVolume(moved, moved.Volume); err != nil {
		t.Error(err)
	}
	if err := sameVolume(moved, volume.Facts{Path: "/mnt/b", FileSystem: "ext4", SizeBytes: 1 << 30}); err == nil || !strings.Contains(err.Error(), "made on /mnt/a (ext4, 1.0 GiB), and this is /mnt/b") {
		t.Error(err)
	}
}
