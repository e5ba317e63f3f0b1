package sim

import (
	"math"
	"reflect"
	"testing"
)

// volumeWith returns a volume with 1 ms commits and the given fault.
func volumeWith(fault func(*Volume)) *Volume {
	v := &Volume{Commit: LatencyModel{Kind: "bimodal", Median: 1e-3, SlowFactor: 1}, SlowFactor: 1, Bandwidth: 1e9, Read: 1e-3}
	fault(v)
	return v
}

func fsync(d *Disk, t float64) float64 { return d.Commit(t) }

func TestTruth(t *testing.T) {
	for _, test := range []struct {
		name             string
		fault            func(*Volume)
		threshold, share float64
		met              bool
		margin           float64
	}{
		{"healthy, p99", func(*Volume) {}, 0.01, 0.01, true, 2},
		{"healthy, max", func(*Volume) {}, 2, 0, true, 2},
		{"20 ms for a fifth of the time, p99", func(v *Volume) { v.Slow, v.SlowExtra = Periods{Every: 5, Duration: 1}, 0.02 }, 0.01, 0.01, false, 2},
		{"40 ms for a fifth of the time, p99", func(v *Volume) { v.Slow, v.SlowExtra = Periods{Every: 5, Duration: 1}, 0.04 }, 0.01, 0.01, false, 2},
		{"stalls of 2.5 s every 20 s, max", func(v *Volume) { v.Stalls = Periods{Every: 20, Duration: 2.5} }, 2, 0, false, 1.2},
		{"stalls of 1.9 s every 38 s, max", func(v *Volume) { v.Stalls = Periods{Every: 38, Duration: 1.9, First: -30} }, 2, 0, true, 1},
		{"stalls of 1.9 s every 38 s, p99", func(v *Volume) { v.Stalls = Periods{Every: 38, Duration: 1.9, First: -30} }, 0.01, 0.01, false, 2},
	} {
		t.Run(test.name, func(t *testing.T) {
			v := volumeWith(test.fault)
			if met, margin := v.Isolated(60, 0.002, fsync).MeetsLatency(test.threshold, test.share); met != test.met || margin != test.margin {
				t.Errorf("MeetsLatency() = %v, %v; want %v, %v; volume: %v", met, margin, test.met, test.margin, v)
			}
		})
	}
}

// Four writers share commits, and throughput falls to the bandwidth once the cache is full.
func TestRates(t *testing.T) {
	v := volumeWith(func(v *Volume) { v.Bandwidth, v.Cache = 5e6, 50e6 })
	if got := v.ClosedLoop(10, 4, fsync).Rate; math.Abs(got-2000) > 250 {
		t.Errorf("%v commits/s from four writers, want about 2,000", got)
	}
	write := func(d *Disk, t float64) float64 { return d.Write(t, 1e6) }
	if got := v.ClosedLoop(100, 1, write).Rate; math.Abs(got-5.5) > 0.2 {
		t.Errorf("%v MB/s, want 5.5", got)
	}
	if got := v.SyncedStores(10, 200, 4, false); len(got.Latencies) != 2000 || got.fractionAbove(0.003) > 0 {
		t.Errorf("%d messages, %v of them over 3 ms", len(got.Latencies), got.fractionAbove(0.003))
	}
}

func TestPeriods(t *testing.T) {
	for _, jittered := range []bool{false, true} {
		s := Periods{Every: 2, Duration: 0.5, First: -1, Jittered: jittered, Seed: 3}
		inside := 0.0
		for at := 0.0; at < 1000; at += 0.01 {
			begin, end := s.Next(at)
			if end <= at || math.Abs(end-begin-s.Duration) > 1e-9 || begin > at+2*s.Every {
				t.Fatalf("at %v: from %v to %v", at, begin, end)
			}
			if begin <= at {
				inside++
			}
		}
		if share := inside / 1e5; math.Abs(share-0.25) > 0.01 {
			t.Errorf("jittered %v: %v of the time is in a period, want a quarter", jittered, share)
		}
	}
}

// The seed determines the volume and the machine.
func TestDraw(t *testing.T) {
	for seed := range uint64(2000) {
		v, m := Draw(seed, 14)
		again, machine := Draw(seed, 14)
		if !reflect.DeepEqual(v, again) || !reflect.DeepEqual(m, machine) {
			t.Fatalf("Draw(%d) is not deterministic", seed)
		}
	}
}

// The mean delay matches the runs recorded with two burners.
func TestMachineDelay(t *testing.T) {
	m := &Machine{Burners: 1}
	late, n := 0.0, 0.0
	for at := 0.0; at < 1000; at += monitorInterval {
		late, n = late+m.Ready(at, 3)-at, n+1
	}
	if each := late / n; each < 0.2e-3 || each > 2e-3 {
		t.Errorf("mean delay %v s, want about 0.5 ms", each)
	}
	if got := (*Machine)(nil).Ready(7, 0); got != 7 {
		t.Errorf("Ready(7) on an idle machine = %v, want 7", got)
	}
}
