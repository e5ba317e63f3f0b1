package logs

// Kubernetes and systemd end a server that takes too long to stop or to become healthy. The server logs no warning of
// that, so the rules in this file look at what it was doing when it ended.

import (
	"fmt"
	"slices"
	"time"

	"storebench/internal/doctor/diagnosis"
	"storebench/internal/nats/serverlog"
	"storebench/internal/report/page"
)

// interruptions returns the findings for shutdowns and catch-ups that were cut short.
func interruptions(nodes []*node, observations []observation) (findings []diagnosis.Finding) {
	for _, n := range nodes {
		for _, f := range []*diagnosis.Finding{n.interruptedCatchups(observations), n.unfinishedShutdown(), n.lameDuckKill()} {
			if f != nil {
				f.Nodes = []string{n.name}
				findings = append(findings, *f)
			}
		}
	}
	return findings
}

// endedInLameDuck reports whether the log of the process ends before it began to close its stores.
func (r *run) endedInLameDuck() bool {
	return r.shutdownUnfinished() && r.seen[serverlog.LameDuck] && !r.seen[serverlog.ShuttingDown]
}

// gone reports whether the log shows that the process no longer runs, which its own last line cannot.
func (r *run) gone() bool { return r.replaced || r.seen[serverlog.UnitFailed] }

// lameDuckKill reports the latest process that was killed in lame duck mode. That mode mostly waits for timers, so the
// kill is no sign of a slow disk.
func (n *node) lameDuckKill() *diagnosis.Finding {
	for i, r := range slices.Backward(n.runs) {
		if !r.endedInLameDuck() || !r.gone() {
			continue
		}
		f := nonStorageFinding("lame-duck-kill", "{node} was killed in lame duck mode", diagnosis.Action{
			Text: "Give {node} more time to stop than its lame_duck_duration: raise terminationGracePeriodSeconds in Kubernetes, or TimeoutStopSec in systemd.",
		}, diagnosis.CheckExit)
		f.Severity = diagnosis.Warning
		f.Since = r.end
		f.Until = r.end
		f.Evidence = []string{
			fmt.Sprintf("%s entered lame duck mode%s, and never began to close its stores, unless the log is filtered.", n.name, formatAt(r.end)),
		}
		f.Evidence = append(f.Evidence, n.describeNextStart(i)...)
		return &f
	}
	return nil
}

// unfinishedShutdown reports the latest process that did not finish closing its stores.
func (n *node) unfinishedShutdown() *diagnosis.Finding {
	for i, r := range slices.Backward(n.runs) {
		if !r.shutdownUnfinished() || r.endedInLameDuck() {
			continue
		}
		f := symptom("shutdown-unfinished", "{node} may not have finished its shutdown")
		if r.gone() {
			f.Summary = "{node} was killed during its shutdown"
		}
		f.Since = r.lastStep
		f.Until = r.lastStep
		f.Evidence = slices.Concat(
			[]string{fmt.Sprintf(`%s began to shut down%s, and never logged "Server Exiting", unless the log is filtered.`, n.name, formatAt(r.lastStep))},
			n.describeNextStart(i),
			[]string{"A shutdown writes the state of every stream and consumer, so a slow disk can make it hang."},
		)
		f.Steps = []diagnosis.Action{
			diagnosis.ProbeDisk,
			{Text: "Give {node} more time to stop: raise terminationGracePeriodSeconds in Kubernetes, or TimeoutStopSec in systemd."},
			diagnosis.CheckExit,
		}
		return &f
	}
	return nil
}

// describeNextStart returns a sentence on the start that followed the shutdown of run i, if the log has its time.
func (n *node) describeNextStart(i int) []string {
	if i+1 == len(n.runs) || n.runs[i].lastStep.IsZero() {
		return nil
	}
	next := n.runs[i+1]
	text := fmt.Sprintf("It started again %s later", page.Duration(next.start.Sub(n.runs[i].lastStep)))
	if !next.ready.IsZero() {
		text += fmt.Sprintf(", and took %s to become ready", page.Duration(next.ready.Sub(next.start)))
	}
	return []string{text + "."}
}

// probeDelay is the longest time from the last failed check of a probe to the signal that stops the server.
const probeDelay = 15 * time.Second

// endedInCatchup returns the processes that were stopped or killed while a catch-up made their health checks fail, each
// with the last of those checks. It leaves out those that crashed or ran out of memory, which no probe causes.
func (n *node) endedInCatchup(observations []observation) map[*run]*tally {
	checks := map[*run]*tally{}
	for _, o := range observations {
		if o.node != n || o.signal != probeBehind || o.first.IsZero() {
			continue
		}
		r := n.runs[n.runIndex(o.first, nil)]
		silence := r.end.Sub(o.last)
		stopped := r.stopped && silence <= probeDelay
		killed := r.killed() && silence <= startupGrace // the time of a kill is only known from the next start
		if (stopped || killed) && !r.oom && !r.crashed() {
			checks[r] = o.tally
		}
	}
	return checks
}

// interruptedCatchups reports the processes that ended during a catch-up. Two in a row are a restart loop, however long
// each of them ran.
func (n *node) interruptedCatchups(observations []observation) *diagnosis.Finding {
	checks := n.endedInCatchup(observations)
	var worst, streak []*run
	for _, r := range n.runs {
		if checks[r] == nil {
			streak = nil
			continue
		}
		streak = append(streak, r)
		if len(streak) > 1 || len(worst) <= 1 {
			worst = streak
		}
	}
	if worst == nil {
		return nil
	}
	last := worst[len(worst)-1]
	f := symptom("catchup-interrupted", "{node} was stopped while catching up")
	if len(worst) > 1 {
		f.Severity = diagnosis.Failing
		f.Summary = "{node} restarted repeatedly while catching up"
	}
	f.Since = worst[0].end
	f.Until = last.end
	f.Evidence = []string{
		fmt.Sprintf("%s was stopped %s during a catch-up. /healthz fails until a catch-up is complete, so a startup or liveness probe can restart a server that is making progress.",
			n.name, formatTimes(int64(len(worst)))),
		fmt.Sprintf("%s logged: %s", n.name, checks[last].example),
	}
	if !last.start.IsZero() {
		f.Evidence = append(f.Evidence, fmt.Sprintf("The process that ended%s had run for %s.", formatAt(last.end), page.Duration(last.end.Sub(last.start))))
	}
	f.Steps = []diagnosis.Action{
		{Text: "Raise the failureThreshold of the startup probe of {node} until it covers the catch-up. Let the liveness probe use /healthz?js-enabled-only=true."},
		diagnosis.CheckExit,
	}
	return &f
}
