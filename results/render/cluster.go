package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/metrics"
	"storebench/internal/page"
	"storebench/internal/units"
	"storebench/profiles/workload"
	"storebench/results"
)

// clusterHeader is Check.header for a running cluster.
func clusterHeader(run *results.Run) (lines page.Lines) {
	c := run.Cluster
	tested := units.Plural(len(c.Servers), "server") + " tested"
	lines.Add("Cluster", withDetail(run.Volume.Path, page.JoinNonEmpty(c.Name, tested, "nats-server "+c.Version)))
	lines = append(lines, workloadLines(run.Workload)...)
	lines.Add("Footprint", fmt.Sprintf("up to %s on each server, in %.0f s",
		units.Size(c.Footprint).Human(), c.Seconds))
	return lines
}

// clusterNotTested lists what the check of a running cluster did not cover.
func clusterNotTested(run *results.Run) []string {
	items, server := []string{"failover", "reads of old messages", "burst credits"}, run.Workload.Server
	if !server.SyncAlways() && run.Cluster.Seconds < server.SyncInterval.Period().Seconds() {
		items = append(items, "a periodic sync")
	}
	if run.Workload.Stored() > 0 {
		items = append(items, "space for the full streams")
	}
	if lifetime := run.Cluster.BlockSeconds; lifetime > 0 {
		const format = "disk throughput (blocks were deleted after %.0f s, before writeback: raise --max-footprint)"
		items = slices.Insert(items, 0, fmt.Sprintf(format, lifetime))
	}
	items = append(items, "durability and filestore latencies (use storebench check DIR)")
	return append(items, run.Workload.NotCovered()...)
}

// clusterNotes returns the caveat for a workload that reads random blocks, which a running cluster has cached.
func clusterNotes(w workload.Workload) []string {
	hasPuts := func(g workload.StreamGroup) bool { return g.Rate > 0 && g.Config.Kind() == workload.KindKV }
	if w.GetRate() == 0 && !slices.ContainsFunc(w.Streams, hasPuts) {
		return nil
	}
	return []string{"cold reads were not tested, because the test streams are small and cached; gets and KV puts " +
		"can be far slower in a large bucket or stream: test them with storebench check DIR --memory-limit SIZE"}
}

// serverMetrics are the columns of the table of servers.
var serverMetrics = []metrics.Metric{metrics.RoundTrip, metrics.ReplicatedWrite, metrics.FsyncDelay, metrics.LeaderAck}

// serversPart returns the latencies with each server as the leader. It is empty for a volume. Its rows have no
// mark, because most of its columns have no threshold.
func (r Check) serversPart() page.Part {
	if r.Run.Cluster == nil {
		return page.Part{}
	}
	p := page.Part{
		KeepTogether: true,
		Columns:      []string{"LEADER (p50/max, ms)", "#round trip", "#write", "#fsync delay", "#publish ack"},
		Rest:         "Fsync delay is what an fsync on the leader adds to a replicated write.",
	}
	for _, name := range r.Run.Cluster.Servers {
		row := []string{"  " + name}
		for _, m := range serverMetrics {
			cells := percentileCells(r.Run.Rounds.Readings(m).Of(name).Percentiles())
			row = append(row, strings.TrimPrefix(cells[0]+"/"+cells[3], missing+"/"))
		}
		p.Rows = append(p.Rows, row)
	}
	return p
}
