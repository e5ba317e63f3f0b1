package planreport

// This file has the parts of the requirements that look beyond one server today: its cluster, and its growth.

import (
	"fmt"
	"slices"

	"storebench/internal/profiles/workload"
	"storebench/internal/report/checkreport"
	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
)

// overviewPart lists the needs of a server today and later, and those of the whole cluster. Text leaves it to -v if the
// headline has all of them.
func (r Requirements) overviewPart() page.Part {
	p := page.Part{Title: "Needs", Columns: []string{"Needs", "#IOPS", "#MB/s", "#GiB"}, KeepTogether: true}
	add := func(name string, a capacity.Amounts) {
		size := prose.QuantityUnits[volumetype.Size].Number(a.Size)
		if a.Size == 0 {
			size = "unknown"
		}
		p.Rows = append(p.Rows, []string{
			name, prose.QuantityUnits[volumetype.IOPS].Number(a.IOPS), prose.QuantityUnits[volumetype.Throughput].Number(a.Throughput), size,
		})
	}
	when := r.inSizedMonth()
	if r.request.Growth.PerMonth > 0 {
		add("each server, today", r.Forecast.ByMonth[0].Amounts)
	}
	add("each server"+when, r.Amounts())
	if c := r.ServerLoss; c != nil {
		if checkreport.NeedsMoreAfterRemoval(c) {
			add("  with one server removed", c.OneRemoved.Amounts)
		}
		if c.Basis == workload.ByLayout && c.GainsFromMoving() {
			add("  with the streams spread evenly", c.Rebalanced.Amounts)
		}
		if c.Total != nil {
			add(fmt.Sprintf("all %d on one backend%s", c.Servers, when), *c.Total)
		}
	}
	if r.request.Volume.HasFixedRates() {
		add("this "+r.request.Volume.Type.Name+" volume has"+r.onInstance(), r.Volume)
	}
	if len(p.Rows) == 1 {
		p.Visibility = page.Verbose
	}
	p.Rows = append(p.Rows, []string{"memory for each server" + when, "", "", prose.FormatBytes(int64(r.memory().MemoryLimit))})
	p.Abridged = new(p) // the screen has no room for the footnote
	p.Footnote = r.explainTotal()
	return p
}

// explainTotal returns why a shared backend needs less than the requirements times the number of servers, or "" if it does not.
func (r Requirements) explainTotal() string {
	const rounding = 0.98
	if r.ServerLoss == nil || r.ServerLoss.Total == nil {
		return ""
	}
	total, servers := r.ServerLoss.Total, float64(r.ServerLoss.Servers)
	if total.IOPS >= rounding*servers*r.IOPS.Required && total.Throughput >= rounding*servers*r.Throughput.Required {
		return ""
	}
	return fmt.Sprintf("A shared backend needs less than %v times the rates of each server, because the others are less busy.", servers)
}

// describeLostRedundancy states that a second failure stops streams which survive the first, or returns "".
func (r Requirements) describeLostRedundancy() string {
	// A stream needs a majority of its replicas, so one with three or four survives exactly one failure.
	survivesOnlyOne := func(g workload.StreamGroup) bool { return g.Replicas == 3 || g.Replicas == 4 }
	streams := r.Workload.Whole().Streams
	i := slices.IndexFunc(streams, survivesOnlyOne)
	if r.ServerLoss == nil || i < 0 {
		return ""
	}
	return fmt.Sprintf("While a server is missing, its R%d streams have no redundancy", streams[i].Replicas)
}

// describeRemovedRedundancy states that too few servers remain to restore the replicas of a removed one, or returns "".
func (r Requirements) describeRemovedRedundancy() string {
	onEveryServer := func(g workload.StreamGroup) bool { return g.Replicas >= r.ServerLoss.Servers }
	if r.ServerLoss == nil || !slices.ContainsFunc(r.Workload.Whole().Streams, onEveryServer) {
		return ""
	}
	return fmt.Sprintf("With one server down or removed, the R%d streams have lost redundancy, because no server is left "+
		"to take a replica", r.ServerLoss.Servers)
}

// describeElections returns how to do without the latency that elections need behind a small I/O semaphore, or "".
func (r Requirements) describeElections() string {
	latency := r.FsyncLatency.Of(capacity.ForElection)
	if latency == 0 {
		return ""
	}
	server := r.Workload.Server
	groups := workload.Most(r.Workload, workload.Workload.RaftGroups)
	remedy := fmt.Sprintf("set max_concurrent_io to %d or more", groups)
	switch {
	case server.FixedSemaphore:
		remedy = "upgrade to " + prose.SemaphoreVersions
	case groups > workload.MaxSemaphore:
		remedy = fmt.Sprintf("set max_concurrent_io to %d, and use fewer consumers or more servers", workload.MaxSemaphore)
	}
	return fmt.Sprintf("With an I/O semaphore of %d, they need a median fsync of at most %s. To relax that, %s.",
		server.Semaphore, prose.QuantityUnits[volumetype.FsyncLatency].Amount(latency), remedy)
}
