package render

import (
	"fmt"
	"slices"
	"strings"

	"storebench/internal/page"
	"storebench/results"
	"storebench/results/measure"
)

// clusterHeader is headerLines for a running cluster.
func clusterHeader(r Report) (lines page.Lines) {
	c := r.Run.Cluster
	lines.Add("Cluster", withDetail(r.Run.Volume.Path, page.JoinNonEmpty(c.Name, measure.Plural(len(c.Servers), "server")+" tested", "nats-server "+c.Version)))
	lines.Add("Workload", fmt.Sprintf("%s, %.0f s", describeWorkload(r.Run.Profile.Workload), c.Seconds))
	lines.Add("Footprint", "up to "+measure.Size(c.Footprint).Human()+" on each server")
	return lines
}

// clusterNotTested lists what the check of a running cluster did not cover.
func clusterNotTested(run *results.Run) string {
	items, w := []string{"failover", "burst credits"}, run.Profile.Workload
	if !w.SyncAlways() && run.Cluster.Seconds < w.SyncPeriod().Seconds() {
		items = append(items, "a periodic sync")
	}
	if lifetime := run.Cluster.BlockSeconds; lifetime > 0 {
		items = slices.Insert(items, 0, fmt.Sprintf("disk throughput (blocks were deleted after %.0f s, before writeback: raise --max-footprint)", lifetime))
	}
	items = append(items, "durability and filestore latencies (use storebench check DIR)")
	return strings.Join(append(items, w.NotCovered()...), ", ") + "."
}

// serverMetrics are the columns of the table of servers.
var serverMetrics = []string{measure.RoundTrip, measure.ReplicatedWrite, measure.FsyncDelay, measure.LeaderAck}

// serverLatencies returns the percentiles of serverMetrics by server and metric ID.
func serverLatencies(run *results.Run) map[string]map[string]results.Percentiles {
	all := map[string]map[string]results.Percentiles{}
	for _, name := range run.Cluster.Servers {
		all[name] = map[string]results.Percentiles{}
		for _, id := range serverMetrics {
			all[name][id] = results.PercentilesOf(run.ServerRounds(id, name))
		}
	}
	return all
}

// serversPart returns the latencies with each server as the leader. It is empty for a volume.
func serversPart(r Report) page.Part {
	if r.Run.Cluster == nil {
		return page.Part{}
	}
	p := page.Part{
		KeepTogether: true,
		Columns:      []string{"LEADER (p50/max, ms)", "#round trip", "#write", "#fsync delay", "#publish ack"},
		Rest:         "Fsync delay is what an fsync on the leader adds to a replicated write.",
	}
	latencies := serverLatencies(r.Run)
	for _, name := range r.Run.Cluster.Servers {
		worst := results.Finding{NoData: true}
		if own := slices.DeleteFunc(slices.Clone(r.Verdict.Findings), func(f results.Finding) bool { return f.Labels[results.ServerLabel] != name }); len(own) > 0 {
			worst = slices.MinFunc(own, results.BySeverity)
		}
		row := []string{statusSymbol(worst) + " " + name}
		for _, id := range serverMetrics {
			cells := percentileCells(latencies[name][id])
			row = append(row, strings.TrimPrefix(cells[0]+"/"+cells[3], missing+"/"))
		}
		p.Rows, p.RowStatus = append(p.Rows, row), append(p.RowStatus, worst.Status.String())
	}
	return p
}
