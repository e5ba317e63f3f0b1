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

// fakeProbe is a probe with a fixed Info that does no I/O.
type fakeProbe struct{ info probes.Info }

func (p *fakeProbe) Info() probes.Info { return p.info }

func (p *fakeProbe) Run(context.Context, *probes.Env) ([]measure.Measurement, error) { return nil, nil }

// raftStep returns a cluster step.
func raftStep() *runner.Step {
	return &runner.Step{Step: results.Step{Name: "raft", Probe: "fake", Raft: true}, Instance: &fakeProbe{}}
}
