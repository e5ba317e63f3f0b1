package engine

import (
	"context"
	"testing"

	"storebench/internal/engine/runner"
	"storebench/probes"
	"storebench/results"
	"storebench/results/measure"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fakeProbe only describes itself.
type fakeProbe struct{ info probes.Info }

func (p *fakeProbe) Info() probes.Info { return p.info }

func (p *fakeProbe) Run(context.Context, *probes.Env) ([]measure.Measurement, error) { return nil, nil }

// raftStep returns a cluster step. With place "all" it has no servers outside the volume.
func raftStep(name, place string) *runner.Step {
	probe := &fakeProbe{}
	if place != "all" {
		probe.info.PeerFootprint = probes.Footprint{Bytes: 1 << 20, Files: 10}
	}
	return &runner.Step{Step: results.Step{Name: name, Probe: "fake", Raft: true, Parameters: map[string]string{"placement": place}}, Instance: probe}
}
