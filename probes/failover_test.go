package probes

import (
	"testing"

	"storebench/results/measure"
)

// A failover concerns the whole server: it covers the Raft groups of all groups.
func TestFailoverCoversGroups(t *testing.T) {
	t.Parallel()
	p := &Failover{Replay{Workload: MixedGroups()}}
	if r := newRestartSpec(p.Workload); r.Streams != 6 || r.consumers != 5 || r.groups != 8 {
		t.Errorf("restart of %+v, want 6 streams, 5 consumers and 8 Raft groups", r)
	}
	rounds := runBriefly(t, p)
	for _, metric := range p.Info().Metrics {
		if got := rounds.Readings(metric); len(got) != 1 || got[0].Subject != "" {
			t.Errorf("%s: %+v, want one measurement without a subject", metric, got)
		}
	}
	if got := rounds.Readings(measure.Election).Merged().Count(); got != 9 {
		t.Errorf("%d Raft groups voted, want 8 and the meta group", got)
	}
}
