package sim

import (
	"math"
	"reflect"
	"testing"
)

// steady takes a millisecond for each commit, but for its troubles.
func steady(trouble func(*Volume)) *Volume {
	v := &Volume{Commit: Law{Kind: "bimodal", Median: 1e-3, Times: 1}, Times: 1, Bandwidth: 1e9, Read: 1e-3}
	trouble(v)
	return v
}

func flush(d *Disk, t float64) float64 { return d.Commit(t) }

// TestTruth holds volumes whose truth anybody can tell against limits.
func TestTruth(t *testing.T) {
	for _, test := range []struct {
		name         string
		trouble      func(*Volume)
		bound, share float64
		holds        bool
		distance     float64
	}{
		{"healthy, p99", func(*Volume) {}, 0.01, 0.01, true, 2},
		{"healthy, longest", func(*Volume) {}, 2, 0, true, 2},
		{"20 ms for a fifth of the time, p99", func(v *Volume) { v.Slow, v.More = Spells{Every: 5, Lasts: 1}, 0.02 }, 0.01, 0.01, false, 2},
		{"40 ms for a fifth of the time, p99", func(v *Volume) { v.Slow, v.More = Spells{Every: 5, Lasts: 1}, 0.04 }, 0.01, 0.01, false, 2},
		{"stalls of 2.5 s every 20 s, longest", func(v *Volume) { v.Stalls = Spells{Every: 20, Lasts: 2.5} }, 2, 0, false, 1.2},
		{"stalls of 1.9 s every 38 s, longest", func(v *Volume) { v.Stalls = Spells{Every: 38, Lasts: 1.9, First: -30} }, 2, 0, true, 1},
		{"the same, p99", func(v *Volume) { v.Stalls = Spells{Every: 38, Lasts: 1.9, First: -30} }, 0.01, 0.01, false, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			v := steady(test.trouble)
			if holds, distance := v.Each(60, 0.002, flush).Within(test.bound, test.share); holds != test.holds || distance != test.distance {
				t.Errorf("holds %v, at a distance of %v; want %v and %v: %v", holds, distance, test.holds, test.distance, v)
			}
		})
	}
}

// TestRates: four writers share commits, and bytes come at the volume's pace once its cache is full.
func TestRates(t *testing.T) {
	v := steady(func(v *Volume) { v.Bandwidth, v.Cache = 5e6, 50e6 })
	if got := v.Fastest(10, 4, flush).Rate; math.Abs(got-2000) > 250 {
		t.Errorf("%v commits a second of four writers, want about 2,000: every other one is alone", got)
	}
	write := func(d *Disk, t float64) float64 { return d.Write(t, 1e6) }
	if got := v.Fastest(100, 1, write).Rate; math.Abs(got-5.5) > 0.2 {
		t.Errorf("%v MB/s, want 5.5", got)
	}
	if got := v.Stores(10, 200, 4, false); len(got.Latencies) != 2000 || got.beyond(0.003) > 0 {
		t.Errorf("%d messages, %v of them over 3 ms", len(got.Latencies), got.beyond(0.003))
	}
}

// TestSpells: the next spell is the one that a moment lies in, or the first after it.
func TestSpells(t *testing.T) {
	for _, scattered := range []bool{false, true} {
		s := Spells{Every: 2, Lasts: 0.5, First: -1, Scattered: scattered, Seed: 3}
		inside := 0.0
		for at := 0.0; at < 1000; at += 0.01 {
			begin, end := s.Next(at)
			if end <= at || math.Abs(end-begin-s.Lasts) > 1e-9 || begin > at+2*s.Every {
				t.Fatalf("at %v: from %v to %v", at, begin, end)
			}
			if begin <= at {
				inside++
			}
		}
		if share := inside / 1e5; math.Abs(share-0.25) > 0.01 {
			t.Errorf("scattered %v: %v of the time lies in spells, want a quarter", scattered, share)
		}
	}
}

// TestDraw: a seed says all, and what it says can be read.
func TestDraw(t *testing.T) {
	for seed := range uint64(2000) {
		v, m := Draw(seed, 14)
		again, machine := Draw(seed, 14)
		if !reflect.DeepEqual(v, again) || !reflect.DeepEqual(m, machine) {
			t.Fatalf("seed %d drew two volumes or machines", seed)
		}
		if seed < 20 {
			t.Logf("%v\n\t%v", v, m)
		}
	}
}

// TestMachineIsLate: threads wait about as long as on the recorded runs with two burners.
func TestMachineIsLate(t *testing.T) {
	m := &Machine{Burners: 1}
	late, n := 0.0, 0.0
	for at := 0.0; at < 1000; at += nap {
		late, n = late+m.Ready(at, 3)-at, n+1
	}
	if each := late / n; each < 0.2e-3 || each > 2e-3 {
		t.Errorf("late by %v s on average, want about 0.5 ms", each)
	}
	if got := (*Machine)(nil).Ready(7, 0); got != 7 {
		t.Errorf("an idle machine is late: %v", got)
	}
}
