package profiles

import (
	"fmt"
	"slices"
	"strings"
)

// Metric is a measurement with a stable name. Reports, the JSON summary and
// --threshold refer to measurements by these names.
type Metric struct {
	ID    string // snake_case, such as block_write
	Title string // row label in a report; {name} expands to that parameter of the step
	of    Limit  // the probe, probe metric and labels that it selects
}

// IDs of the metrics in a report's latency table. The first four are the filestore
// operations that every built-in profile measures.
const (
	Fsync              = "fsync"
	BlockWrite         = "block_write"
	LastChecksum       = "last_checksum"
	WriteFullState     = "write_full_state"
	WriteFullStateSync = "write_full_state_sync"
	PublishAck         = "publish_ack"
)

// metrics is in report order. A measurement takes the first entry that selects it.
var metrics = []Metric{
	metric(Fsync, "fsync", "fsync.fdatasync{step=fsync}"),
	metric(BlockWrite, "block write", "block-write.store{step=block-write}"),
	metric(LastChecksum, "lastChecksum", "last-checksum.cold{step=last-checksum}"),
	metric(WriteFullState, "WriteFullState", "full-state.alone{step=full-state-alone}"),
	metric(WriteFullStateSync, "WriteFullState in sync", "full-state.during{step=full-state}"),
	metric(PublishAck, "publish ack", "raft-propose.ack{step=raft-propose}"),

	metric("election", "election, {groups} Raft groups", "term-vote.election"),
	metric("restart", "server restart", "recovery.restart"),
	metric("leader_transfer", "leader transfer", "raft-propose.leaders_moved"),
	metric("leaders_lost", "leaders lost under load", "raft-propose.leaders_lost"),
	metric("write_throughput", "write throughput", "fsync.throughput"),
	metric("consumer_state", "consumer state write", "consumer-state.write"),
	metric("io_stall", "I/O stall", "canary.write"),

	metric("fsync_parallel", "fsync at concurrency {concurrency}", "fsync.fdatasync"),
	metric("store_rate_unbatched", "store rate, one fsync per message", "block-write.store{step=block-write-alone}"),
	metric("store_rate", "store rate", "block-write.store{mode=closed}"),
	metric("sync_stall", "write stall during periodic sync", "block-sync.stall"),
	metric("write_between_syncs", "block write between syncs", "block-sync.store_outside_sync"),
	metric("write_with_consumers", "block write with {consumers} consumers", "consumer-state.store"),
	metric("write_mixed", "block write under mixed load", "mixed.store"),
	metric("write_full_state_mixed", "WriteFullState under mixed load", "mixed.state"),
	metric("write_full_state_sync_small", "WriteFullState in sync, one block", "full-state.during{step=full-state-outage}"),
	metric("last_checksum_disk", "lastChecksum disk time, {block-size}", "last-checksum.disk"),
	metric("restart_lost_messages", "messages lost in a restart", "recovery.lost_messages"),
	metric("cluster_startup", "cluster startup", "raft-propose.cluster_formed"),
	metric("publish_rate", "publish rate", "raft-propose.ack{mode=closed}"),
	metric("publish_pause", "publish pause during syncs and snapshots", "raft-stall.pause"),
	metric("readloop_pause", "readloop pause", "raft-stall.readloop"),
	metric("leaders_lost_sync", "leaders lost during syncs and snapshots", "raft-stall.leaders_lost"),
	metric("leaders_lost_election", "leaders lost during other elections", "raft-election.leaders_lost"),
	metric("failover", "failover after a leader is killed", "raft-election.killed"),
	metric("stepdown", "failover after a leader steps down", "raft-election.stepped_down"),
	metric("replica_lag", "replica lag in entries", "raft-lag.lag"),
	metric("meta_snapshot", "meta snapshot", "meta-snapshot.whole"),
	metric("catchup_time", "catch-up from an empty store", "catchup.current"),
	metric("catchup_memory", "peak server memory during catch-up", "catchup.peak"),
	metric("catchup_missing", "messages missing after catch-up", "catchup.missing"),
	metric("catchup_errors", "stalled or failed catch-ups", "catchup.errors"),
	metric("catchup_publish_ack", "publish ack during catch-up", "catchup.ack"),
}

// metric builds an entry of metrics. A selection that does not parse selects nothing,
// which TestMetrics reports.
func metric(id, title, selection string) Metric {
	f, _ := ParseFigure(selection + " max")
	return Metric{ID: id, Title: title, of: f.Of}
}

// Metrics returns the named metrics in report order.
func Metrics() []Metric { return slices.Clone(metrics) }

// MetricOf returns the metric that s is a measurement of. A measurement without an entry
// in Metrics is named after its probe and probe metric, as in dir_sync_fsync.
func MetricOf(s Subject) Metric {
	for _, m := range metrics {
		if m.of.Matches(s) {
			return m
		}
	}
	name := s.Probe + " " + s.Metric
	return Metric{ID: strings.NewReplacer("-", "_", " ", "_").Replace(name), Title: name, of: Limit{Probe: s.Probe, Metric: s.Metric}}
}

// ThresholdID returns the stable ID of a threshold on a statistic of m: fsync.p99, or
// write_throughput for a metric that is a single value.
func (m Metric) ThresholdID(stat Stat) string {
	if stat.Name == StatValue {
		return m.ID
	}
	return fmt.Sprintf("%s.%s", m.ID, stat)
}
