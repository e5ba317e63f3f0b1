package checkreport

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles"
	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/evaluate"
	"storebench/internal/results/measure"
)

// notTested lists the risks that the run did not cover.
func (r Builder) notTested() []string {
	run := r.Run
	items := append(QuietGroupsNotTested(run), run.Workload.NotCovered()...)
	if run.ChecksCluster() {
		return append(items, clusterNotTested(run)...)
	}
	ranWorkload := hasStep(run, metrics.Backlog) || hasStep(run, metrics.PublishAck)
	lacksGets := func(g workload.StreamGroup) bool { return g.Kind() == workload.KindKV && g.GetRate == 0 }
	add := func(applies bool, item string) {
		if applies {
			items = append(items, item)
		}
	}
	add(!ranWorkload, "the workload")
	add(!r.Verdict.NoopSyncTested && !run.Volume.InMemory(), "whether fsync reaches the disk")
	add(ranWorkload && !hasColdReaders(run.Workload), "lagging or replaying consumers")
	add(ranWorkload && slices.ContainsFunc(run.Workload.Streams, lacksGets), "KV gets (use --get-rate)")
	add(run.Workload.Replicated() && !testedReplacement(run), "the catch-up of a new server")
	items = append(items, startupNotTested(run)...)
	items = append(items, "power loss (see `storebench powercut --help`)")
	items = append(items, fmt.Sprintf("burst credits, caches or noisy neighbors that show only after %s "+
		"(use --volume-type, or a long --profile soak)", prose.FormatWholeSeconds(run.Since(run.Ended))))
	switch {
	case rehearsedAcrossHosts(run):
	case ranTestCluster(run), run.Rehearsal.Phase(measure.KillPhase) != nil && run.Together():
		items = append(items, "the network: the three test servers ran on this machine")
	default:
		items = append(items, "Raft replication: no test servers ran")
	}
	return items
}

// rehearsedAcrossHosts reports whether the servers of a rehearsal have replicated a load over a network.
func rehearsedAcrossHosts(run *results.Run) bool {
	r := run.Rehearsal
	return r.Phase(measure.SteadyPhase) != nil && slices.ContainsFunc(r.Links, func(l measure.Link) bool { return !l.Loopback })
}

// hasStep reports whether run has a step that measures m.
func hasStep(run *results.Run, m metrics.Metric) bool { return run.StepOf(m).Name != "" }

// testedReplacement reports whether run has measured how long clients wait while a server is replaced.
func testedReplacement(run *results.Run) bool {
	isJudged := slices.ContainsFunc(run.Thresholds, func(t profiles.Threshold) bool { return t.Metric == metrics.ReplacementWait })
	return isJudged && evaluate.ValueOf(run, metrics.ReplacementWait) != nil
}

// ranTestCluster reports whether the step of the test cluster ran. A failure can end a run before it.
func ranTestCluster(run *results.Run) bool {
	return run.TestCluster != nil && len(run.Rounds.OfStep(run.StepOf(metrics.PublishAck).Name)) > 0
}

// startupNotTested lists the start-up times that a run lacks.
func startupNotTested(run *results.Run) []string {
	const afterCrash = "start-up after a crash and full scans"
	unknown := groupsOfUnknownSize(run.Workload)
	switch {
	case !hasStep(run, metrics.Startup):
		return []string{"start-up"}
	case len(run.Workload.Streams) == 1 && unknown != nil:
		return []string{afterCrash + " (use --stored)"}
	case unknown != nil:
		return []string{afterCrash + " of " + strings.Join(unknown, " and ") + " (set stored)"}
	}
	return nil
}

// groupsOfUnknownSize returns the names of the groups of w whose size is unknown.
func groupsOfUnknownSize(w workload.Workload) (names []string) {
	for _, g := range w.Streams {
		if _, known := g.FullSize(); !known {
			names = append(names, g.Name)
		}
	}
	return names
}

// hasColdReaders reports whether any consumer of w reads cold blocks.
func hasColdReaders(w workload.Workload) bool {
	return slices.ContainsFunc(w.Streams, func(g workload.StreamGroup) bool {
		readsOld := func(c workload.ConsumerGroup) bool { return g.OldMessageRate(c) > 0 }
		return !g.StaysInPageCache() && slices.ContainsFunc(g.Consumers, readsOld)
	})
}

// QuietGroupsNotTested lists the operations that were not measured for a stream group, because its rate is so
// low that no message was due during the run.
func QuietGroupsNotTested(run *results.Run) (items []string) {
	for _, m := range []metrics.Metric{metrics.BlockWrite, metrics.PublishAck} {
		readings := run.Rounds.Readings(m)
		// A reading without a scope covers all groups. A cluster that did not start has only such a
		// reading.
		measuredByGroup := len(readings) > 0 && len(readings.Of("")) == 0
		if !measuredByGroup {
			continue
		}
		for _, g := range run.Workload.Streams {
			if g.Rate > 0 && len(readings.Of(g.Name)) == 0 {
				items = append(items, prose.WithDetail(m.Title()+" of "+g.Name, "no message was due"))
			}
		}
	}
	return items
}
