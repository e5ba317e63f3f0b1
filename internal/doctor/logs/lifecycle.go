package logs

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
	"storebench/internal/page"
)

// loopWindow is the longest time between two abnormal exits of a restart loop, and between a
// catch-up and a kill that is attributed to it.
const loopWindow = time.Hour

// minOrderlyLoop is the number of short runs that make a restart loop even if they end with a shutdown.
const minOrderlyLoop = 3

// lifecycleFindings returns the findings that follow from comparing a node's starts.
func lifecycleFindings(nodes []*node, observations []observation) (findings []diagnosis.Finding) {
	for _, n := range nodes {
		for _, f := range []*diagnosis.Finding{n.lostState(nodes), n.catchupKills(observations), n.restarts(observations), n.incompleteStart(), n.temporaryStore()} {
			if f == nil {
				continue
			}
			f.Nodes = []string{n.name}
			findings = append(findings, *f)
		}
	}
	return findings
}

// formatAt formats a time for a sentence, or returns "" if it is unknown.
func formatAt(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return " at " + page.Time(t)
}

// formatLast formats the time of the last of several events for a sentence, or returns "" if it is unknown.
func formatLast(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return ", last" + formatAt(t)
}

// lostState detects the latest start at which the node lacked data that it had before. The server
// does not warn of that.
func (n *node) lostState(cluster []*node) *diagnosis.Finding {
	var found *diagnosis.Finding
	hadMeta := false
	for i, r := range n.runs {
		var f diagnosis.Finding
		fresh, restored := r.seen[serverlog.Bootstrapping], r.seen[serverlog.StreamRestored]
		hadStreams := i > 0 && n.runs[i-1].seen[serverlog.StreamRestored]
		readyStandalone := !r.clustered() && r.seen[serverlog.StoreDirectory] && r.seen[serverlog.Ready]
		switch {
		case fresh && restored:
			f = storageFinding("meta-lost", diagnosis.Likely, diagnosis.Damaged, "{node} started with its streams but without cluster metadata",
				fmt.Sprintf("%s restored streams%s, but found no _meta_ state.", n.name, formatAt(r.start)),
				"The directory was lost, or the server previously ran standalone or with another system account.")
			f.Urgent = diagnosis.LostMetaWarning
			if hadMeta {
				f.Storage = diagnosis.Yes
			}
		case fresh && hadMeta:
			f = storageFinding("store-emptied", diagnosis.Yes, diagnosis.NotPersistent, "{node} restarted with an empty store",
				fmt.Sprintf("%s found no JetStream state%s, although it had some at an earlier start.", n.name, formatAt(r.start)))
			f.Urgent, f.Steps = diagnosis.LostMetaWarning, emptyStoreSteps
		case fresh && slices.ContainsFunc(cluster, func(peer *node) bool { return peer != n && peer.wasEstablished(r.start) }):
			f = storageFinding("store-empty", diagnosis.Likely, diagnosis.NotPersistent, "{node} joined with an empty store",
				fmt.Sprintf("%s found no JetStream state%s, while other servers had theirs. This is normal only for a new server.", n.name, formatAt(r.start)))
			f.Severity, f.Steps = diagnosis.Warning, emptyStoreSteps
		case hadStreams && !restored && readyStandalone:
			f = storageFinding("streams-gone", diagnosis.Likely, diagnosis.NotPersistent, "{node} restarted without its streams",
				fmt.Sprintf("%s restored no stream%s, although it did at the previous start. This is normal only if all were deleted.", n.name, formatAt(r.start)))
			f.Severity, f.Steps = diagnosis.Warning, emptyStoreSteps
		}
		if f.ID != "" && (found == nil || f.Severity >= found.Severity) {
			f.Since, f.Until, found = r.start, r.start, &f
		}
		hadMeta = hadMeta || r.clustered()
	}
	return found
}

var emptyStoreSteps = []diagnosis.Step{
	{Text: "On {node}, check that the intended volume is mounted at the store directory.", Command: "findmnt -T {store}"},
	{Text: "Copy the stores of the other servers before restarting any of them.", Command: diagnosis.CopyStore.Command},
}

// wasEstablished reports whether the node had recovered existing cluster state by about that time.
func (n *node) wasEstablished(at time.Time) bool {
	first := slices.IndexFunc(n.runs, (*run).clustered)
	return first >= 0 && n.runs[first].seen[serverlog.Recovering] && !n.runs[first].start.After(at.Add(startupGrace))
}

// catchupKills detects an OOM kill, or repeated kills, after a long catch-up. A replica buffers new
// Raft entries in memory while it catches up. Either side of a catch-up may log it.
func (n *node) catchupKills(observations []observation) *diagnosis.Finding {
	var kills []*run
	var catchup *observation
	for _, r := range n.runs {
		certainKill := r.segment != nil || r.replaced || r.oom
		if !r.killed() || catchup == nil && !certainKill {
			continue
		}
		singleKill := len(kills) == 1 && !kills[0].oom
		if singleKill && r.end.Sub(kills[0].end) > loopWindow {
			kills, catchup = nil, nil
		}
		for i := 0; catchup == nil && i < len(observations); i++ {
			o := &observations[i]
			ownBacklog := o.node == n && (o.signal == pending || o.signal == overrun)
			backlog := o.signal == catchupLong || o.signal == catchupFail || ownBacklog
			duringRun := !o.first.After(r.end) && !o.last.Before(r.start)
			if backlog && duringRun && r.end.Sub(o.last) <= loopWindow {
				catchup = o
			}
		}
		kills = append(kills, r)
	}
	oom := slices.ContainsFunc(kills, func(r *run) bool { return r.oom })
	if catchup == nil || len(kills) < 2 && !oom {
		return nil
	}
	last := kills[len(kills)-1].end
	var killer string
	if oom {
		killer = " by the OOM killer"
	}
	f := storageFinding("catchup-kills", diagnosis.Likely, diagnosis.CatchupMemory, "{node} probably runs out of memory while catching up",
		fmt.Sprintf("%s was killed %s%s%s.", n.name, formatTimes(int64(len(kills))), killer, formatLast(last)),
		fmt.Sprintf("Before that, %s logged: %s", catchup.node.name, catchup.example),
		"A replica holds new Raft entries in memory until it has caught up, so a slow disk increases its memory use.")
	f.Since, f.Until = catchup.first, last
	return &f
}

// restarts reports the latest restart loop or, failing that, the latest kill.
func (n *node) restarts(observations []observation) *diagnosis.Finding {
	var chain, loop []*run
	var killed *run
	for _, r := range n.runs {
		if !r.failed() && !r.shortLived() {
			continue
		}
		if len(chain) > 0 && r.end.Sub(chain[len(chain)-1].end) > loopWindow {
			chain = nil
		}
		chain = append(chain, r)
		failedTwice := len(chain) > 1 && r.failed() && chain[len(chain)-2].failed()
		if len(chain) >= minOrderlyLoop || failedTwice {
			loop = chain
		}
		if r.killed() && !r.oom && !r.seen[serverlog.UnitFailed] {
			killed = r
		}
	}
	var f diagnosis.Finding
	switch {
	case loop != nil:
		f = nonStorageFinding("restart-loop", "{node} is in a restart loop", checkExitReason)
		f.Since, f.Until = loop[0].end, loop[len(loop)-1].end
		f.Evidence = []string{fmt.Sprintf("%s crashed, was killed or was stopped soon after its start %s%s.", n.name, formatTimes(int64(len(loop))), formatLast(f.Until))}
		if slices.ContainsFunc(loop, (*run).interruptedRecovery) {
			f.Storage = diagnosis.Unknown
			f.Evidence = append(f.Evidence, "It was stopped before it had recovered its streams, as happens when a slow volume exceeds a startup probe.")
			f.Steps = []diagnosis.Step{checkExitReason, {Text: "Give the startup probe of {node} more time, and check its memory limit."}}
		}
	case killed != nil:
		f = nonStorageFinding("unclean-restart", "{node} restarted without a shutdown", checkExitReason)
		f.Since, f.Until = killed.end, killed.end
		f.Evidence = []string{fmt.Sprintf("%s started%s, and its previous process had not logged a shutdown.", n.name, formatAt(killed.end))}
		if killed.interruptedRecovery() {
			f.Storage, f.Summary = diagnosis.Unknown, "{node} was killed while recovering its streams"
		} else if !slices.ContainsFunc(observations, func(o observation) bool {
			return o.signal.handledByRules() && o.first.Sub(killed.end).Abs() <= startupGrace
		}) {
			f.Severity = diagnosis.Warning
		}
	default:
		return nil
	}
	return &f
}

// interruptedRecovery reports whether the process began to recover its streams, and neither became ready
// nor crashed.
func (r *run) interruptedRecovery() bool {
	recovering := r.seen[serverlog.RestoreStarting] || r.seen[serverlog.StreamRestored] || r.seen[serverlog.Recovering]
	return recovering && !r.seen[serverlog.Ready] && !r.crashed()
}

// incompleteStart reports a log that ends during startup.
func (n *node) incompleteStart() *diagnosis.Finding {
	r := n.runs[len(n.runs)-1]
	starting := r.segment != nil && !r.segment.warned || r.interruptedRecovery()
	started := r.seen[serverlog.Ready] || r.seen[serverlog.MetaLeader]
	ended := r.stopped() || r.failed()
	if !starting || started || ended {
		return nil
	}
	f := symptom("start-incomplete", "{node} has not finished starting")
	f.Since, f.Until = r.start, n.last
	f.Evidence = []string{fmt.Sprintf(`The log of %s ends%s without "Server is ready".`, n.name, formatAt(n.last))}
	return &f
}

// temporaryStore returns a finding if the node's store is in a temporary directory, or nil.
func (n *node) temporaryStore() *diagnosis.Finding {
	if !n.temporary {
		return nil
	}
	f := storageFinding("temporary-store", diagnosis.Yes, diagnosis.NotPersistent, "The store of {node} is in a temporary directory",
		fmt.Sprintf("%s stores its data in %s, which a reboot or a periodic cleanup erases.", n.name, cmp.Or(n.storeDir, "the default directory under /tmp")))
	f.Severity = diagnosis.Warning
	return &f
}
