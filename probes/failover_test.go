package probes

import (
	"testing"

	"storebench/results/measure"
)

// Space and crash recovery time grow with the stored bytes.
func TestFailoverScalesStore(t *testing.T) {
	t.Parallel()
	const stored = 100 << 30
	w := OneGroup(func(g *group, _ *server) {
		g.Count, g.Consumers[0].Count, g.Size, g.Rate, g.Stored = 1, 1, 64<<10, 10, stored
	})
	rounds := runBriefly(t, &Failover{Replay{Workload: w}})
	recovery := rounds.Readings(measure.CrashRecovery)
	if recovery.Median() == 0 || recovery.Median() < 1000*recovery.Elapsed() {
		t.Errorf("crash recovery of 100 GiB takes %v s, and that of 64 MiB took %v s",
			recovery.Median(), recovery.Elapsed())
	}
	if ratio := rounds.Readings(measure.DemandSpace).Median() / stored; ratio < 1 || ratio > 1.1 {
		t.Errorf("space per stored byte = %v, want 1 to 1.1", ratio)
	}
}

// A failover concerns the whole server: it covers the Raft groups and the stored bytes of all groups.
func TestFailoverCoversGroups(t *testing.T) {
	t.Parallel()
	p := &Failover{Replay{Workload: MixedGroups()}}
	if r := p.restart(); r.Streams != 6 || r.consumers != 5 || r.groups != 8 {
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
	if got := rounds.Readings(measure.DemandSpace).Median(); got < 6<<20 {
		t.Errorf("space = %v bytes, want at least the 6 MiB that the groups store", got)
	}
}
