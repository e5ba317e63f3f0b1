package report

import (
	"fmt"

	"storebench/internal/report/page"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// serverLossPart lists what the busiest server of a cluster needs in each state, at the end of its growth. cluster may be nil.
func serverLossPart(cluster *capacity.ServerLoss, growth results.Growth) page.Part {
	if cluster == nil {
		return page.Part{}
	}
	p := page.Part{
		Title:        fmt.Sprintf("The busiest of %d servers", cluster.Servers),
		Columns:      []string{"state", "#streams", "#IOPS", "#MB/s", "#GiB", "#unavailable streams"},
		KeepTogether: true,
		Footnote: "Each column has the most that any server gets. A server that is down passes its gets to " +
			"the others. Its replicas move only if you remove it from the cluster, and its R1 streams then start empty.",
	}
	if growth.Months > 0 {
		p.Title += fmt.Sprintf(", in month %d", growth.Months)
	}
	add := func(name string, s capacity.ServerState, unavailable int) {
		p.Rows = append(p.Rows, []string{
			name, units.Comma(int64(s.Streams)),
			quantityUnits[volumetype.IOPS].number(s.IOPS), quantityUnits[volumetype.Throughput].number(s.Throughput),
			quantityUnits[volumetype.Size].number(s.Size), units.Comma(int64(unavailable)),
		})
	}
	add("all up", cluster.AllUp, 0)
	add("one down", cluster.OneDown, cluster.Unavailable)
	add("one removed", cluster.OneRemoved, 0)
	if cluster.GainsFromMoving() {
		add("spread evenly", *cluster.Rebalanced, 0)
	}
	return p
}

// serverLossPart returns the states of the cluster whose busiest server was checked, and what they mean.
func (r checkBuilder) serverLossPart() page.Part {
	p := serverLossPart(r.serverLoss, results.Growth{})
	var earlierModel string
	tested := r.Run.Workload.StreamCount()
	if r.serverLoss != nil && r.serverLoss.OneDown.Streams > tested {
		earlierModel = "This run tested only " + units.Plural(tested, "stream") + ", so repeat it for the server in this table"
	}
	p.Footnote = sentences(p.Footnote, describePlacement(r.serverLoss), earlierModel, describeServerLoss(r.serverLoss))
	return p
}

// describeServerLoss returns what happens while a server is down. cluster may be nil.
func describeServerLoss(cluster *capacity.ServerLoss) string {
	if cluster == nil {
		return ""
	}
	availability := "While one server is down, all streams stay available"
	if cluster.Unavailable > 0 {
		availability = "While one server is down, its streams with fewer than three replicas are unavailable (at most " +
			units.Comma(int64(cluster.Unavailable)) + ")"
	}
	var removal string
	if needsMoreAfterRemoval(cluster) {
		removal = "If you remove the server instead, the others need " + describeAmounts(cluster.OneRemoved.Amounts)
		if cluster.RemovalExceeds != "" {
			removal += ", which may exceed " + cluster.RemovalExceeds
		}
	}
	return sentences(availability, removal)
}

// needsMoreAfterRemoval reports whether the requirements fall short once a server is removed from the cluster.
func needsMoreAfterRemoval(cluster *capacity.ServerLoss) bool {
	removed, down := cluster.OneRemoved, cluster.OneDown
	return removed.IOPS > down.IOPS || removed.Throughput > down.Throughput || removed.Size > down.Size
}

// summarizeServerLoss is the short form of describeServerLoss, with only the bad news. cluster may be nil.
func summarizeServerLoss(cluster *capacity.ServerLoss) string {
	if cluster == nil {
		return ""
	}
	var unavailable, removal string
	if cluster.Unavailable > 0 {
		unavailable = "Losing a server stops up to " + units.Plural(cluster.Unavailable, "stream")
	}
	if cluster.RemovalExceeds != "" && needsMoreAfterRemoval(cluster) {
		removal = "Removing one may exceed " + cluster.RemovalExceeds
	}
	return sentences(unavailable, removal)
}

// describeAmounts returns a text such as "3,000 IOPS, 125 MB/s and 10 GiB".
func describeAmounts(a capacity.Amounts) string {
	amounts := []string{
		quantityUnits[volumetype.IOPS].amount(a.IOPS),
		quantityUnits[volumetype.Throughput].amount(a.Throughput),
	}
	if a.Size > 0 {
		amounts = append(amounts, quantityUnits[volumetype.Size].amount(a.Size))
	}
	if a.FsyncLatency > 0 {
		amounts = append(amounts, "a median fsync latency of at most "+quantityUnits[volumetype.FsyncLatency].amount(a.FsyncLatency))
	}
	return page.JoinNames(amounts)
}
