package k8s

import (
	"math"
	"testing"

	"storebench/internal/engine"
	"storebench/internal/engine/runner"
	"storebench/internal/k8s/manifest"
	"storebench/internal/profiles"
	"storebench/internal/profiles/workload"
	"storebench/internal/results/capacity"
	"storebench/internal/text/units"
)

// A claim of the size that plan --requirements prints is accepted, and one of 1 GiB less is not.
func TestCheckFitAgreesWithRequirements(t *testing.T) {
	group := func(name string, count int, rate float64, size, stored units.Size) workload.StreamGroup {
		return workload.StreamGroup{
			Name: name, Count: count, Rate: rate, Size: size, Stored: stored,
			Consumers: []workload.ConsumerGroup{{Count: 2 * count}},
		}
	}
	reserving := group("a", 4, 1000, 1<<10, 1e9)
	reserving.Config.MaxBytes = 100e9
	for name, groups := range map[string][]workload.StreamGroup{
		"small":          {group("a", 1, 10, 100, 0)},
		"busy":           {group("a", 20, 50_000, 2<<10, 0)},
		"many streams":   {group("a", 2000, 1000, 1<<10, 0)},
		"large messages": {group("a", 4, 5, workload.MaxMessageSize, 0)},
		"small store":    {group("a", 4, 1000, 1<<10, 3e9)},
		"large store":    {group("a", 4, 1000, 1<<10, 2e12)},
		"max_bytes":      {reserving},
		"several groups": {group("a", 1, 5000, 512, 100e9), group("b", 50, 100, 8<<10, 30e9), group("c", 9, 0, 100, 0)},
	} {
		for _, reserve := range []runner.Reserve{{Fraction: 0.05}, {Bytes: 10 << 30}} {
			p, err := profiles.Load(profiles.Default)
			if err != nil {
				t.Fatal(err)
			}
			p.Workload.Streams = groups
			p.Workload.Normalize()
			if _, err := engine.ResolveServer(&p.Workload.Server); err != nil {
				t.Fatal(err)
			}
			check, err := engine.Prepare(engine.Request{Profile: p, Runner: runner.Runner{Reserve: reserve}})
			if err != nil {
				t.Fatal(err)
			}
			scratch, err := check.MinVolumeSize()
			if err != nil {
				t.Fatal(err)
			}
			required := capacity.Require(check.Run.Workload, check.Run.Thresholds)
			store := max(required.Size.Required, required.MinSize.Required)
			size := int64(max(store, math.Ceil(scratch/(1<<30))*(1<<30)))
			if err := CheckFit(manifest.Job{ClaimBytes: size}, check, 0); err != nil {
				t.Errorf("%s, %+v: %v", name, reserve, err)
			}
			if CheckFit(manifest.Job{ClaimBytes: size - 1<<30}, check, 0) == nil {
				t.Errorf("%s, %+v: 1 GiB less than the required %d bytes is accepted", name, reserve, size)
			}
		}
	}
}

func TestClaimStandsInForLargerVolume(t *testing.T) {
	p, err := profiles.Load(profiles.Default)
	if err != nil {
		t.Fatal(err)
	}
	p.Workload.Streams[0].Stored = 1 << 40
	if _, err := engine.ResolveServer(&p.Workload.Server); err != nil {
		t.Fatal(err)
	}
	const claim = 10 << 30
	for size, fits := range map[int64]bool{0: false, claim: false, 2 << 40: true} {
		check, err := engine.Prepare(engine.Request{Profile: p, VolumeSize: size})
		if err != nil {
			t.Fatal(err)
		}
		if err := CheckFit(manifest.Job{ClaimBytes: claim}, check, 0); (err == nil) != fits {
			t.Errorf("--volume-size %d: %v, want it to fit: %v", size, err, fits)
		}
	}
}
