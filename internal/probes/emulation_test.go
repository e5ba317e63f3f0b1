package probes

import (
	"testing"

	"storebench/internal/results/measure"
	"storebench/internal/testutil/workloadtest"
)

func TestEmulationFit(t *testing.T) {
	ample := Limits{CPUs: 64, Memory: 1 << 40, Volume: 1 << 40}
	for _, tt := range []struct {
		rate      float64
		consumers int
		limits    Limits
		want      measure.Resource
	}{
		{1000, 43, Limits{CPUs: 0.5, Memory: 384 << 20, Volume: 1 << 30}, ""},
		{1000, 43, Limits{Memory: 256 << 20}, ""},
		{500_000, 43, Limits{CPUs: 2}, measure.ResourceCPUs},
		{50_000, 43, Limits{CPUs: 64, Volume: 1 << 30}, measure.ResourceSpace},
		{1000, 50_000, ample, measure.ResourceSetupTime},
	} {
		w := workloadtest.OneGroup(func(g *group, _ *server) { g.Rate, g.Consumers[0].Count = tt.rate, tt.consumers })
		p := Emulation{Workload: w}
		p.Fit(tt.limits)
		if p.LimitedBy != tt.want || (p.runningFraction() < 1) != (tt.want != "") || p.shortage(tt.limits) != "" {
			t.Errorf("%v msg/s, %d consumers within %+v: fraction %v, limited by %q; want %q",
				tt.rate, tt.consumers, tt.limits, p.runningFraction(), p.LimitedBy, tt.want)
		}
	}
}

// An emulation that is scaled down keeps every group, and the ratios of their rates.
func TestEmulationFitsGroups(t *testing.T) {
	p := Emulation{Workload: workloadtest.MixedGroups()}
	p.Workload.Streams[0].Rate = 500_000
	p.Fit(Limits{CPUs: 2})
	if p.runningFraction() == 1 || p.LimitedBy != measure.ResourceCPUs {
		t.Fatalf("fraction %v, limited by %q; want a part, limited by the CPUs", p.runningFraction(), p.LimitedBy)
	}
	for i, g := range p.config().ScaledWorkload().Streams {
		if want := p.Workload.Streams[i].Rate * p.Fraction; g.Rate != want || g.Count < 1 || g.ConsumerCount() < 1 {
			t.Errorf("%+v, want %v msg/s, a stream and a consumer", g, want)
		}
	}
}

// An emulation may use all the space, because the steps of a run take turns.
func TestEmulationIsNotScaledWhileItFits(t *testing.T) {
	emulation := Emulation{Workload: workloadtest.OneGroup(func(g *group, _ *server) { g.Size = 16 << 10 })}
	for _, p := range []interface {
		Probe
		Fitter
	}{&Workload{Emulation: emulation}, &Failover{emulation}} {
		needed := p.Info().Footprint.Bytes
		p.Fit(Limits{Volume: needed})
		if fraction := p.Info().Fraction; fraction != 0 {
			t.Errorf("%T runs %v of the workload, although all of it fits", p, fraction)
		}
		p.Fit(Limits{Volume: needed - 1})
		if info := p.Info(); info.LimitedBy != measure.ResourceSpace || info.Footprint.Bytes >= needed {
			t.Errorf("%T was not scaled down to its space: %+v", p, info)
		}
	}
}
