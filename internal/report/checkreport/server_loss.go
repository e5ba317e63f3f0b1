package checkreport

import (
	"fmt"

	"storebench/internal/report/page"
	"storebench/internal/report/prose"
	"storebench/internal/results"
	"storebench/internal/results/capacity"
	"storebench/internal/results/volumetype"
	"storebench/internal/text/units"
)

// ServerLossPart lists what the busiest server of a cluster needs in each state, at the end of its growth. cluster may be nil.
func ServerLossPart(cluster *capacity.ServerLoss, growth results.Growth) page.Part {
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
			prose.QuantityUnits[volumetype.IOPS].Number(s.IOPS), prose.QuantityUnits[volumetype.Throughput].Number(s.Throughput),
			prose.QuantityUnits[volumetype.Size].Number(s.Size), units.Comma(int64(unavailable)),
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

// ServerLossPart returns the states of the cluster whose busiest server was checked, and what they mean.
func (r Builder) serverLossPart() page.Part {
	p := ServerLossPart(r.ServerLoss(), results.Growth{})
	var earlierModel string
	tested := r.Run.Workload.StreamCount()
	if r.ServerLoss() != nil && r.ServerLoss().OneDown.Streams > tested {
		earlierModel = "This run tested only " + units.Plural(tested, "stream") + ", so repeat it for the server in this table"
	}
	p.Footnote = prose.Sentences(p.Footnote, DescribePlacement(r.ServerLoss()), earlierModel, DescribeServerLoss(r.ServerLoss()))
	return p
}

// DescribeServerLoss returns what happens while a server is down. cluster may be nil.
func DescribeServerLoss(cluster *capacity.ServerLoss) string {
	if cluster == nil {
		return ""
	}
	availability := "While one server is down, all streams stay available"
	if cluster.Unavailable > 0 {
		availability = "While one server is down, its streams with fewer than three replicas are unavailable (at most " +
			units.Comma(int64(cluster.Unavailable)) + ")"
	}
	var removal string
	if NeedsMoreAfterRemoval(cluster) {
		removal = "If you remove the server instead, the others need " + prose.DescribeAmounts(cluster.OneRemoved.Amounts)
		if cluster.RemovalExceeds != "" {
			removal += ", which may exceed " + cluster.RemovalExceeds
		}
	}
	return prose.Sentences(availability, removal)
}

// NeedsMoreAfterRemoval reports whether the requirements fall short once a server is removed from the cluster.
func NeedsMoreAfterRemoval(cluster *capacity.ServerLoss) bool {
	removed, down := cluster.OneRemoved, cluster.OneDown
	return removed.IOPS > down.IOPS || removed.Throughput > down.Throughput || removed.Size > down.Size
}

// SummarizeServerLoss is the short form of DescribeServerLoss, with only the bad news. cluster may be nil.
func SummarizeServerLoss(cluster *capacity.ServerLoss) string {
	if cluster == nil {
		return ""
	}
	var unavailable, removal string
	if cluster.Unavailable > 0 {
		unavailable = "Losing a server stops up to " + units.Plural(cluster.Unavailable, "stream")
	}
	if cluster.RemovalExceeds != "" && NeedsMoreAfterRemoval(cluster) {
		removal = "Removing one may exceed " + cluster.RemovalExceeds
	}
	return prose.Sentences(unavailable, removal)
}
