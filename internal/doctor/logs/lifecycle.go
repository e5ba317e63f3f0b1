package logs

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
	"storebench/internal/report/page"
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

// lostState detects the latest start at which the node lacked data that it had before. The server
// does not warn of that.
func (n *node) lostState(cluster []*node) *diagnosis.Finding {
	var found *diagnosis.Finding
	hadMeta := false
	for i, r := range n.runs {
		var f diagnosis.Finding
		fresh := r.seen[serverlog.Bootstrapping]
		restored := r.seen[serverlog.StreamRestored]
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
			f.Urgent = diagnosis.LostMetaWarning
			f.Steps = emptyStoreSteps
		case fresh && slices.ContainsFunc(cluster, func(peer *node) bool { return peer != n && peer.wasEstablished(r.start) }):
			f = symptom("store-empty", "{node} joined with an empty store")
			f.Evidence = []string{fmt.Sprintf("%s found no JetStream state%s, while other servers had theirs. This is normal only for a new server.", n.name, formatAt(r.start))}
			f.Steps = emptyStoreSteps[:2]
		case hadStreams && !restored && readyStandalone:
			f = symptom("streams-gone", "{node} restarted without restoring a stream")
			f.Evidence = []string{fmt.Sprintf("The log of %s shows no restored stream%s, but does at the previous start. This is normal if all were deleted, or the log is filtered.", n.name, formatAt(r.start))}
			f.Steps = emptyStoreSteps[:1]
		}
		if f.ID != "" && (found == nil || f.Severity >= found.Severity) {
			f.Since = r.start
			f.Until = r.start
			found = &f
		}
		hadMeta = hadMeta || r.clustered()
	}
	return found
}

var emptyStoreSteps = []diagnosis.Action{
	{Text: "On {node}, check that the intended volume is mounted at the store directory.", Command: "findmnt -T {store}"},
	{Text: "Copy the stores of the other servers before restarting any of them.", Command: diagnosis.CopyStore.Command},
	{Text: "Put store_dir on a persistent volume, and restore streams without another replica from a backup."},
}

// wasEstablished reports whether the node had recovered existing cluster state by about that time.
func (n *node) wasEstablished(at time.Time) bool {
	first := slices.IndexFunc(n.runs, (*run).clustered)
	return first >= 0 && n.runs[first].seen[serverlog.Recovering] && !n.runs[first].start.After(at.Add(startupGrace))
}

// catchupKills detects a process that ran out of memory during a catch-up. Either side of a catch-up may log it.
func (n *node) catchupKills(observations []observation) *diagnosis.Finding {
	if !slices.ContainsFunc(n.runs, func(r *run) bool { return r.oom }) {
		return nil
	}
	var backlogs history
	for _, o := range observations {
		ownBacklog := o.node == n && slices.Contains([]signal{catchingUp, pending, overrun}, o.signal)
		if o.signal == catchupLong || o.signal == catchupFail || ownBacklog {
			backlogs.add(o)
		}
	}
	for _, r := range slices.Backward(n.runs) {
		catchup := backlogs.lastBeforeKill(r)
		if !r.oom || catchup == nil {
			continue
		}
		f := storageFinding("catchup-kills", diagnosis.Likely, diagnosis.CatchupMemory, "{node} ran out of memory, probably while catching up",
			fmt.Sprintf("%s logged: %s", catchup.node.name, catchup.example), "The process of "+n.name+" then ran out of memory.",
			"A replica holds new Raft entries in memory until it has caught up, so a slow disk increases its memory use.")
		f.Since, f.Until = catchup.first, r.end
		return &f
	}
	return nil
}

// history holds observations in order of their first line, so that a search does not read them all.
type history struct {
	observations []observation
	reach        []time.Time // the latest line of the observations up to each index
}

func (h *history) add(o observation) {
	reach := o.last
	if len(h.reach) > 0 {
		reach = latest(reach, h.reach[len(h.reach)-1])
	}
	h.observations = append(h.observations, o)
	h.reach = append(h.reach, reach)
}

// lastBeforeKill returns the last observation during which r was killed, or nil.
func (h *history) lastBeforeKill(r *run) *observation {
	if !r.killed() {
		return nil
	}
	from := latest(r.start, r.end.Add(-loopWindow))
	end := sort.Search(len(h.observations), func(i int) bool { return h.observations[i].first.After(r.end) })
	for i := end - 1; i >= 0 && !h.reach[i].Before(from); i-- {
		if r.killedDuring(h.observations[i].tally) {
			return &h.observations[i]
		}
	}
	return nil
}

// restarts reports the latest restart loop or, failing that, the latest kill.
func (n *node) restarts(observations []observation) *diagnosis.Finding {
	var chain, loop []*run
	var killed *run
	catchups := n.endedInCatchup(observations)
	for _, r := range n.runs {
		unexplainedStop := r.shortLived() && catchups[r] == nil
		if !r.failed() && !unexplainedStop {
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
		f = nonStorageFinding("restart-loop", "{node} restarted repeatedly", diagnosis.CheckExit)
		f.Since, f.Until = loop[0].end, loop[len(loop)-1].end
		f.Evidence = []string{fmt.Sprintf("%d processes of %s ended soon after their start or without a shutdown in the log. The last ended%s.", len(loop), n.name, cmp.Or(formatAt(f.Until), " at an unknown time"))}
		if slices.ContainsFunc(loop, (*run).interruptedRecovery) {
			f.Storage = diagnosis.Unknown
			f.Evidence = append(f.Evidence, `The log shows stream recovery but no "Server is ready".`)
			f.Steps = []diagnosis.Action{diagnosis.CheckExit, {Text: "Check the timeout of the startup probe of {node}, and its memory limit."}}
		}
	case killed != nil:
		f = nonStorageFinding("unclean-restart", "{node} restarted; the log shows no shutdown", diagnosis.CheckExit)
		f.Since, f.Until = killed.end, killed.end
		f.Evidence = []string{fmt.Sprintf("%s started%s. Its previous process was killed, unless the log is filtered.", n.name, formatAt(killed.end))}
		if killed.interruptedRecovery() {
			f.Storage = diagnosis.Unknown
			f.Summary = "{node} restarted, possibly during stream recovery"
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
	noWarnings := r.segment != nil && !r.segment.warned
	starting := noWarnings || r.interruptedRecovery()
	started := r.seen[serverlog.Ready] || r.seen[serverlog.MetaLeader]
	ended := r.stopped || r.failed()
	if !starting || started || ended {
		return nil
	}
	f := symptom("start-incomplete", "{node} may not have finished starting")
	f.Since, f.Until = r.start, n.last
	f.Evidence = []string{fmt.Sprintf(`The log of %s ends%s without "Server is ready", which a filter may have removed.`, n.name, formatAt(n.last))}
	return &f
}

// temporaryStore returns a finding if the node's store is in a temporary directory, or nil.
func (n *node) temporaryStore() *diagnosis.Finding {
	if !n.temporary {
		return nil
	}
	f := storageFinding("temporary-store", diagnosis.Yes, diagnosis.NotPersistent, "The store of {node} is in a temporary directory",
		fmt.Sprintf("%s stores its data in %s, which a reboot or a periodic cleanup can erase.", n.name, cmp.Or(n.storeDir, "a temporary directory")))
	f.Severity = diagnosis.Warning
	return &f
}
