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
	return lines
}

// clusterNotTested lists what the check of a running cluster did not cover.
func clusterNotTested(run *results.Run) string {
	items, w := []string{"failover", "burst credits"}, run.Profile.Workload
	if !w.SyncAlways() && run.Cluster.Seconds < w.SyncPeriod().Seconds() {
		items = append(items, "a periodic sync")
	}
	return "fsync, block write, lastChecksum, WriteFullState and durability (they need storebench check DIR); " + strings.Join(append(items, w.NotCovered()...), ", ") + "."
}

// serverMetrics are the columns of the table of servers.
var serverMetrics = []string{measure.RoundTrip, measure.MemoryWrite, measure.FileWrite, measure.LeaderAck}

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
		Columns:      []string{"LEADER (p50/max, ms)", "#round trip", "#memory write", "#file write", "#publish ack"},
		Rest:         "A write is a publish and an erasing delete, which fsyncs in a file stream.",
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
