package checkreport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"storebench/internal/profiles/metrics"
	"storebench/internal/profiles/workload"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/cause"
	"storebench/internal/results/evaluate"
	"storebench/internal/text/units"
)

// clusterHeader returns the lines that the report on a running cluster begins with.
func clusterHeader(run *results.Run) (lines page.Lines) {
	c := run.Cluster
	tested := units.Plural(len(c.Servers), "server") + " tested"
	lines.Add("Cluster", prose.WithDetail(run.Volume.Path, page.JoinNonEmpty(c.Name, tested, "nats-server "+c.Version)))
	lines = append(lines, prose.WorkloadSummary(run.Workload)...)
	lines.Add("Footprint", fmt.Sprintf("up to %s on each server, in %.0f s",
		units.Size(c.Footprint).Human(), c.Seconds))
	return lines
}

// clusterNotTested lists what the check of a running cluster did not cover.
func clusterNotTested(run *results.Run) []string {
	items := []string{"failover", "reads of old messages", "burst credits"}
	server := run.Workload.Server
	endedBeforeSync := !server.SyncAlways() && run.Cluster.Seconds < server.SyncInterval.Period().Seconds()
	if endedBeforeSync {
		items = append(items, "a periodic sync")
	}
	if run.Workload.Stored() > 0 {
		items = append(items, "space for the full streams")
	}
	deletedBeforeWriteback := run.Cluster.BlockSeconds > 0
	if deletedBeforeWriteback {
		const format = "disk throughput (blocks were deleted after %.0f s, before writeback: raise --max-footprint)"
		items = slices.Insert(items, 0, fmt.Sprintf(format, run.Cluster.BlockSeconds))
	}
	return append(items, "durability and filestore latencies (use storebench check DIR)")
}

// clusterNotes returns a caveat if the workload has gets or KV puts. These read random blocks, which in the
// small test streams of a running cluster are always cached.
func clusterNotes(w workload.Workload) []string {
	hasPuts := func(g workload.StreamGroup) bool { return g.Rate > 0 && g.Kind() == workload.KindKV }
	if w.GetRate() == 0 && !slices.ContainsFunc(w.Streams, hasPuts) {
		return nil
	}
	return []string{"cold reads were not tested, because the test streams are small and cached; gets and KV puts " +
		"can be far slower in a large bucket or stream: test them with storebench check DIR --memory-limit SIZE"}
}

// serverMetrics are the columns of the table of servers.
var serverMetrics = []metrics.Metric{metrics.RoundTrip, metrics.ReplicatedWrite, metrics.FsyncDelay, metrics.LeaderAck}

// serversPart returns the latencies with each server as the leader. It is empty for a volume. Its rows have
// no mark, because most of its columns have no threshold.
func (r Builder) serversPart() page.Part {
	if !r.Run.ChecksCluster() {
		return page.Part{}
	}
	p := page.Part{
		Title:        "Latency by leader (p50/max, ms)",
		KeepTogether: true,
		Columns:      []string{"server", "#round trip", "#write", "#fsync delay", "#publish ack"},
		Footnote:     "Fsync delay is what an fsync on the leader adds to a replicated write.",
	}
	for _, name := range r.Run.Cluster.Servers {
		row := []string{name}
		for _, m := range serverMetrics {
			latency := prose.FormatPercentiles(r.Run.Rounds.Readings(m).Of(name).Percentiles())
			cell := latency.Max
			if latency.P50 != prose.Missing {
				cell = latency.P50 + "/" + latency.Max
			}
			row = append(row, cell)
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}

// describeClusterCause returns the cause of a finding in a running cluster, and its fix. A rule or an incident keeps
// the fix of its check.
func describeClusterCause(f evaluate.Finding, evidence []string) explanation {
	if !f.IsThreshold() {
		return explanation{}
	}
	checkStorage := "`storebench check DIR` on an empty volume of the same kind"
	if len(f.Cause.Servers) != 1 { // their volumes may share a limit
		checkStorage = "`storebench check HOST1:/DIR HOST2:/DIR ...` on empty volumes of all servers together"
	}
	servers := cmp.Or(strings.Join(f.Cause.Servers, ", "), "the servers")
	e := explanation{
		"The evidence does not separate storage, network and CPU",
		"check the log and the CPU usage of " + servers + ", and run " + checkStorage,
	}
	switch f.Cause.Name {
	case cause.Unavailable:
		e = explanation{"A server was unavailable", "check the log, the restarts, the free space and the network of " + servers}
	case cause.ServerError:
		e = explanation{"A server returned an error", "check the servers' logs, and change any limit that the error names"}
	case cause.CPU:
		e = explanation{"This client was too slow", "give storebench more CPU, or run it on another machine than the servers"}
	case cause.Device:
		e = explanation{"The storage of " + servers + " is slow", "use faster storage there; " + checkStorage + " shows what it lacks"}
	case cause.NetworkOrCPU:
		e = explanation{
			"The network or the CPU of " + servers + " is slow",
			"check their CPU usage and network. If all servers are slow, also check the network of this client",
		}
	}
	if f.Cause.Sign == cause.SlowLayers {
		e = explanation{
			"Saturated storage explains these delays as well as a slow network or CPU does",
			"run " + checkStorage + ". If that passes, check the CPU usage and the network of " + servers,
		}
	}
	e.text += prose.WithPrefix(": ", strings.Join(evidence[:min(len(evidence), 2)], "; "))
	return e
}

// clusterEvidence describes the observation that points to the cause of a finding in a running cluster.
func clusterEvidence(run *results.Run, f evaluate.Finding) (evidence []string) {
	c := f.Cause
	seconds := func(x float64) string { return prose.FormatValue(x, units.Seconds) }
	switch c.Sign {
	case cause.SlowProbes, cause.SlowLayers:
		text := fmt.Sprintf("on average, a round trip took %s and a replicated write %s",
			seconds(c.Delay.RoundTrip), seconds(c.Delay.Write))
		if c.Delay.Fsync > 0 {
			text += ", to which an fsync added " + seconds(c.Delay.Fsync)
		}
		if len(c.Servers) != 1 {
			text = prose.WithDetail(text, c.Delay.Server)
		}
		return []string{text}
	case cause.NoProbe:
		return []string{"no probe could be placed on " + cmp.Or(f.Scope, "the servers") + " as the leader"}
	case cause.LostElections:
		return []string{"it kept up as a follower, but lost every election, in which a candidate must fsync its vote"}
	case cause.Silence:
		return []string{fmt.Sprintf("%s did not answer its peers for %s; it was down, cut off, hung or out of space",
			c.Servers[0], prose.FormatSeconds(c.Value))}
	case cause.NoConnection:
		return []string{"this client could not connect to any server for " + prose.FormatSeconds(c.Value)}
	case cause.LateTimers:
		return []string{"its timers ran " + seconds(c.Value) + " late on average"}
	case cause.AckLimit:
		return []string{fmt.Sprintf("the servers limit max_ack_pending to %.0f", c.Value)}
	case cause.FailedPublishes:
		for _, r := range run.Rounds.Readings(metrics.PublishAck) {
			evidence = append(evidence, r.Warnings...)
		}
	case cause.FailedGets:
		for _, r := range run.Rounds.Readings(metrics.Get) {
			evidence = append(evidence, r.Warnings...)
		}
	case cause.Rejection:
		for _, in := range run.Incidents {
			if in.Kind == results.Rejected || in.Kind == results.StoreFull {
				evidence = append(evidence, in.Detail)
			}
		}
	}
	return prose.Unique(evidence)
}
