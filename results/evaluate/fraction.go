package evaluate

import (
	"fmt"

	"storebench/results"
	"storebench/results/capacity"
)

// minSerialFsyncs is the fsync/s per stream from which its messages are taken to wait for the disk.
// Snapshots and periodic syncs need less than one.
const minSerialFsyncs = 10

// partialStream withholds a pass if not even one stream ran at its full rate, although its messages
// wait for fsync. A stream makes one fsync at a time, so the volume's capacity does not show whether
// it would keep up.
func partialStream(run *results.Run) []results.Finding {
	demand, streams := capacity.Demand(run), float64(run.Profile.Workload.Streams)
	if demand == nil || demand.LimitedBy == "" {
		return nil
	}
	share := demand.Fraction * streams
	if share > 0.99 || demand.Fsyncs/streams < minSerialFsyncs {
		return nil
	}
	return []results.Finding{{
		Name: "a stream ran at its full rate", Title: "No stream ran at its full rate", Status: results.Inconclusive, Code: results.PartialStream,
		Reasons: []string{fmt.Sprintf("one stream ran at %.2g%% of its rate, limited by %s, and its messages wait for fsync", 100*share, demand.LimitedBy)},
		Impact:  "the stream may not keep up, because it makes one fsync at a time",
		Fix:     "rerun with more " + demand.LimitedBy,
	}}
}
