// Package metrics defines the name, the unit and the traits of everything that storebench measures.
package metrics

import (
	"slices"
	"strings"
	"unicode"

	"storebench/internal/text/units"
)

// Metric names something that is measured. The name is the same in thresholds, in JSON and in the
// reference. To add a metric, add a constant and a row to definitions.
type Metric string

// The filestore operations.
const (
	Fsync               Metric = "fsync"
	BlockWrite          Metric = "block_write"
	Get                 Metric = "get"
	LastChecksum        Metric = "last_checksum"
	WriteFullState      Metric = "write_full_state"
	WriteFullStateSync  Metric = "write_full_state_sync"
	WriteFullStateStall Metric = "write_full_state_stall"
	VoteWrite           Metric = "vote_write"
	PeriodicSync        Metric = "periodic_sync"
	LastChecksumDisk    Metric = "last_checksum_disk"
	LastChecksumBatch   Metric = "last_checksum_batch"
	StateSize           Metric = "state_size"
)

// The device, without nats-server's code.
const (
	WriteIOPS       Metric = "write_iops"
	WriteThroughput Metric = "write_throughput"
	ReadThroughput  Metric = "read_throughput"
	IOStall         Metric = "io_stall"
	Fdatasync       Metric = "fdatasync"
	FsyncCall       Metric = "fsync_call"
	DirSync         Metric = "dir_sync"
	DirectWrite     Metric = "direct_write"
	SequentialFsync Metric = "sequential_fsync"
)

// The workload, its demand and its failover.
const (
	Backlog               Metric = "backlog"
	FsyncUnderLoad        Metric = "fsync_under_load"
	FsyncSlowdown         Metric = "fsync_slowdown"
	Election              Metric = "election"
	StreamUtilization     Metric = "stream_utilization"
	DemandDeviceIOPS      Metric = "demand_device_iops"
	DemandProcessIOPS     Metric = "demand_process_iops"
	DemandWriteThroughput Metric = "demand_write_throughput"
	DemandReadThroughput  Metric = "demand_read_throughput"
	DemandFsyncs          Metric = "demand_fsyncs"
	IOPSUtilization       Metric = "iops_share"
	ThroughputUtilization Metric = "throughput_share"
	WritebackWait         Metric = "writeback_wait"
	BackendUtilization    Metric = "backend_utilization"
)

// Gets and KV puts, each of which loads a whole block.
const (
	DemandRandomReads Metric = "demand_random_reads"
	WarmupWait        Metric = "warmup_wait"
	BlockLoad         Metric = "block_load_throughput"
	BlockLoadCached   Metric = "block_load_throughput_cached"
)

// A server that starts with full streams. These are extrapolated from samples.
const (
	Startup             Metric = "startup"
	StartupCached       Metric = "startup_cached"
	CrashRecovery       Metric = "crash_recovery"
	CrashRecoveryCached Metric = "crash_recovery_cached"
	FullScan            Metric = "full_scan"
)

// Real servers: the test cluster, or a running one.
const (
	PublishAck      Metric = "publish_ack"
	PublishRate     Metric = "publish_rate"
	FailedPublishes Metric = "failed_publishes"
	LeadersLost     Metric = "leaders_lost"
	DeliveryRate    Metric = "delivery_rate"
	ReplicaLag      Metric = "replica_lag"
	PendingEntries  Metric = "pending_entries"
	ReadloopPause   Metric = "readloop_pause"
	MetaSnapshot    Metric = "meta_snapshot"
	ServerFullState Metric = "server_write_full_state"
	ClusterStartup  Metric = "cluster_startup"
	LeaderTransfer  Metric = "leader_transfer"
	ServerMemory    Metric = "server_memory"
	ClientDelay     Metric = "client_delay"
)

// The replacement of a server, which the workload's emulator runs.
const (
	ReplacementWait   Metric = "replacement_wait"
	ReplacementTime   Metric = "replacement_time"
	CatchupBlockLoad  Metric = "catchup_block_load"
	CatchupBlockWrite Metric = "catchup_block_write"
)

// A catch-up of real servers.
const (
	CatchupTime       Metric = "catchup_time"
	CatchupMemory     Metric = "catchup_memory"
	CatchupMissing    Metric = "catchup_missing"
	CatchupErrors     Metric = "catchup_errors"
	CatchupPublishAck Metric = "catchup_publish_ack"
	CatchupSpeed      Metric = "catchup_speed"
)

// A running cluster, as its clients see it.
const (
	Delivery        Metric = "delivery"
	Undelivered     Metric = "undelivered_percent"
	Disconnected    Metric = "disconnected"
	ServerSilence   Metric = "server_silence"
	RoundTrip       Metric = "round_trip"
	ReplicatedWrite Metric = "replicated_write"
	Erase           Metric = "erase"
	FsyncDelay      Metric = "fsync_delay"
	LeaderAck       Metric = "leader_ack"
	FollowerLag     Metric = "follower_lag"
)

// Trait is a set of properties of a metric.
type Trait int

// The traits of a metric.
const (
	// Histogram marks a latency distribution. Any other metric has one value per round.
	Histogram Trait = 1 << iota
	// Operation marks a row of the latency table.
	Operation
	// Isolated marks operations that run back to back with no other load, so that a change in their
	// latency is a change of the volume.
	Isolated
	// Batch marks operations that take long by design, or wait for each other. They are not stalls.
	Batch
	// PerServer marks a metric whose subjects are servers. Those of any other are stream groups.
	PerServer
	// Memory marks the servers' memory use, which does not depend on the volume.
	Memory
	// Utilization marks the workload's demand over the volume's capacity.
	Utilization
	// Derived marks a metric that no round has: evaluation computes it from the demand and the capacity.
	Derived
	// Demand marks a rate that the workload needs. Any other rate is one that the volume or a server reached.
	Demand
	// Typical marks a metric whose value in each round is already a median. That of a run is the median round.
	Typical
	// Elapsed marks the duration of a whole event, such as a start-up or a backlog. Reports show it in seconds,
	// and the latency of an operation in milliseconds.
	Elapsed
)

// Definition describes a metric.
type Definition struct {
	Metric Metric
	Title  string // the label in reports
	Unit   units.Unit
	Traits Trait
	Help   string // one line for the reference
}

// definitions has every metric, in the order of a report.
var definitions = []Definition{
	{Fsync, "fsync", units.Seconds, Histogram | Operation | Isolated,
		"one synced write of a small message, on the idle volume"},
	{FsyncUnderLoad, "fsync under load", units.Seconds, Histogram | Operation | Batch,
		"ten small synced overwrites per second beside the workload, each from the time when it was due"},
	{BlockWrite, "block write", units.Seconds, Histogram | Operation,
		"storing a message in the Raft log and the stream"},
	{Get, "get", units.Seconds, Histogram | Operation,
		"reading a random key or message, under the workload"},
	{LastChecksum, "lastChecksum", units.Seconds, Histogram | Operation | Isolated,
		"reading and decrypting an uncached block"},
	{WriteFullState, "WriteFullState", units.Seconds, Histogram | Operation,
		"saving the state file of an idle stream"},
	{WriteFullStateSync, "WriteFullState during sync", units.Seconds, Histogram,
		"saving the state of the busiest stream while its periodic sync holds the locks, under the workload"},
	{PublishAck, "publish ack", units.Seconds, Histogram | Operation,
		"from a publish until real servers acknowledge it"},
	{Delivery, "delivery", units.Seconds, Histogram | Operation, "from a publish until a consumer has the message"},
	{VoteWrite, "vote write", units.Seconds, Histogram | Isolated, "durable write of a Raft term and vote"},

	{Backlog, "backlog", units.Seconds, Elapsed,
		"age of the oldest message or get that is not done, at its lowest in the last quarter of the round"},
	{StreamUtilization, "stream busy with fsyncs", units.Ratio, 0,
		"the fraction of the time that the busiest stream spends on one fsync after another"},
	{FsyncSlowdown, "fsync slowdown", units.Seconds, Derived,
		"how much longer than usual fsync_under_load takes in slow periods that the workload's own I/O does not explain"},
	{IOPSUtilization, "IOPS used", units.Ratio, Utilization | Derived, "the workload's write and read IOPS, divided by write_iops"},
	{ThroughputUtilization, "throughput used", units.Ratio, Utilization | Derived,
		"the fraction of write_throughput plus the fraction of read_throughput that the workload needs; " +
			"random reads can raise it"},
	{WritebackWait, "writeback wait", units.Seconds, Derived | Elapsed,
		"the modeled time that a stream waits behind the worst burst of writeback"},
	{BackendUtilization, "need of all servers", units.Ratio, Derived,
		"the I/O of all servers together, as a fraction of what would fail this volume on IOPS, throughput or writeback"},
	{WriteIOPS, "write IOPS", units.PerSecond, 0,
		"the sustained rate of 4 KiB direct writes at queue depth 32; where the page cache absorbs those, 32 writes and an fsync at a time"},
	{WriteThroughput, "write throughput", units.BytesPerSecond, 0,
		"the sustained rate of synced sequential writes"},
	{ReadThroughput, "read throughput", units.BytesPerSecond, 0,
		"the sustained rate of four sequential readers with a cold page cache, oldest data first"},
	{PublishRate, "max publish rate", units.PerSecond, 0, "msg/s of publishers that wait for each ack, with sync always"},
	{Election, "Raft election", units.Seconds, Histogram | Batch | Elapsed,
		"for each Raft group, from the start of the failover until its vote is durable"},
	{ReplacementWait, "wait during a replacement", units.Seconds, Derived | Elapsed,
		"the longest wait of a publish while a leader sends its streams to an empty server. It is a modeled range, whose " +
			"high end rises to any longer wait that was measured"},
	{ReplacementTime, "replacement of a server", units.Seconds, Derived | Elapsed,
		"the modeled time in which an empty server copies its streams; needs the size of the store"},
	{Startup, "start-up after a clean stop", units.Seconds, Elapsed,
		"opening full streams, their consumers and Raft groups with a cold page cache, and reading the duplicate window"},
	{CrashRecovery, "start-up after a crash", units.Seconds, Elapsed,
		"also reading every block; needs the size of the store"},
	{WarmupWait, "warm-up wait", units.Seconds, Derived | Elapsed,
		"the modeled wait of a get or KV put while the page cache fills after a reboot"},
	{FullScan, "full scan of a stream", units.Seconds, Elapsed,
		"reading all of the largest stream; needs the size of the store"},
	{IOStall, "I/O stall", units.Seconds, Histogram | Elapsed,
		"a small durable write, without the time in which the device completed other requests; weighted by duration"},
	{FailedPublishes, "failed publishes", units.Count, 0, "publishes that were rejected, timed out or could not be sent"},
	{LeadersLost, "leaders lost", units.Count, 0, "elections that storebench did not provoke"},
	{Undelivered, "undelivered at the end, %", units.Count, 0, "deliveries that were still missing 2 s after the load"},
	{ServerSilence, "time without contact", units.Seconds, PerServer | Elapsed,
		"longest time in which a server answered no leader"},
	{FsyncDelay, "fsync delay", units.Seconds, Histogram | PerServer, "erase minus the replicated_write before it"},

	{WriteFullStateStall, "WriteFullState behind a sync", units.Seconds, Histogram,
		"slowest of repeated calls during the sync of 1 MiB, for a stream of one block"},
	{MetaSnapshot, "meta snapshot", units.Seconds, Histogram, "a forced snapshot of the meta group; embedded server only"},
	{ReadloopPause, "readloop pause", units.Seconds, 0,
		"longest pause that the server on the volume logged: from 100 ms, or with --nats-server from 2 s"},
	{ReplicaLag, "replica lag in entries", units.Count, 0,
		"most entries that the server on the volume was behind in one Raft group, including waiting publishes"},
	{PendingEntries, "pending append entries", units.Count, 0,
		"most entries of one Raft group that the server on the volume had not committed or applied"},
	{ClusterStartup, "cluster startup", units.Seconds, Histogram | Elapsed,
		"until there is a meta leader and all servers are current"},
	{LeaderTransfer, "leader transfer", units.Seconds, Histogram | Elapsed,
		"moving all leaders into place; unfinished also if creating the streams or consumers times out"},
	{ServerFullState, "WriteFullState of a server", units.Seconds, Histogram, "a forced call; embedded server only"},
	{DeliveryRate, "delivery rate", units.PerSecond, 0, "messages that all consumers received"},
	{ServerMemory, "peak server memory", units.Bytes, Memory, "peak resident memory of the server on the volume"},

	{CatchupTime, "catch-up from an empty store", units.Seconds, Histogram | Elapsed,
		"from the restart until the server is current"},
	{CatchupMemory, "peak server memory during catch-up", units.Bytes, PerServer | Memory,
		"resident memory, with its breakdown"},
	{CatchupMissing, "messages missing after catch-up", units.Count, 0, "acknowledged messages, on the worst server"},
	{CatchupErrors, "stalled or failed catch-ups", units.Count, 0, "log lines about a stalled, aborted or failed catch-up"},
	{CatchupPublishAck, "publish ack during catch-up", units.Seconds, Histogram, "from the scheduled start"},
	{CatchupSpeed, "catch-up throughput", units.BytesPerSecond, 0, "stream bytes that the server received"},

	{DemandDeviceIOPS, "demand: IOPS on the device", units.PerSecond, Demand,
		"the device's write requests, up to demand_process_iops; absent if the device is not visible or has other users"},
	{DemandProcessIOPS, "demand: IOPS requested", units.PerSecond, Demand,
		"state writes, fsyncs with their journal commits, and writes of 256 KiB that the stores asked for"},
	{DemandWriteThroughput, "demand: write throughput", units.BytesPerSecond, Demand,
		"what the stores wrote and did not delete before its writeback, and their journal commits"},
	{DemandReadThroughput, "demand: read throughput", units.BytesPerSecond, Demand,
		"cold blocks that were read to delete old messages, for consumers, or for gets and KV puts"},
	{DemandRandomReads, "demand: random reads", units.BytesPerSecond, Demand, "the part of that for gets and KV puts"},
	{DemandFsyncs, "demand: fsyncs", units.PerSecond, Demand, "fsyncs and O_SYNC writes, from the operations that make them"},
	{BlockLoad, "block loads of one stream", units.BytesPerSecond, 0,
		"nats-server's store loading one cold block after another, as for gets and KV puts"},
	{BlockLoadCached, "block loads of one stream, cached", units.BytesPerSecond, 0,
		"the same from the page cache, where the CPUs are the bottleneck"},
	{StartupCached, "clean start-up, cached", units.Seconds, Elapsed, "startup with a warm page cache"},
	{CrashRecoveryCached, "start-up after a crash, cached", units.Seconds, Elapsed, "the same for crash_recovery"},

	{CatchupBlockLoad, "block load during a catch-up", units.Seconds, Histogram | Batch,
		"reading an old block, while the workload runs and all streams that a leader sends at once do the same"},
	{CatchupBlockWrite, "block write during a catch-up", units.Seconds, Histogram | Batch, "block_write during those reads"},
	{PeriodicSync, "periodic sync of a stream", units.Seconds, Histogram | Batch, "syncing the blocks of one stream"},
	{StateSize, "state file size", units.Bytes, 0, "of the largest index.db"},
	{LastChecksumDisk, "lastChecksum disk time", units.Seconds, Histogram | Isolated, "cold minus warm latency"},
	{LastChecksumBatch, "lastChecksum of all stores", units.Seconds, 0, "mean time until all concurrent cold reads finish"},
	{Fdatasync, "fdatasync", units.Seconds, Histogram | Isolated, "after an append to a plain file, as in fio; only in bench"},
	{FsyncCall, "fsync system call", units.Seconds, Typical,
		"median of a few calls without their writes, to detect a no-op fsync"},
	{DirSync, "directory fsync", units.Seconds, Histogram | Isolated, "a rename and the fsync of its directory"},
	{DirectWrite, "direct write", units.Seconds, Histogram | Isolated, "one write of write_iops, including queueing"},
	{SequentialFsync, "fsync of 4 MiB", units.Seconds, Histogram | Isolated,
		"writeback and fdatasync of write_throughput, per file"},

	{RoundTrip, "round trip", units.Seconds, Histogram | PerServer, "a publish that the leader rejects at once"},
	{ReplicatedWrite, "replicated write", units.Seconds, Histogram | PerServer, "a publish to an otherwise idle stream"},
	{Erase, "erase", units.Seconds, Histogram | PerServer, "an erasing delete, which is replicated too, and fsyncs"},
	{LeaderAck, "publish ack by leader", units.Seconds, Histogram | PerServer, "of the streams that the server leads"},
	{FollowerLag, "follower lag", units.Seconds, PerServer, "median time by which the server was behind the leaders"},
	{Disconnected, "time without a connection", units.Seconds, Elapsed, "of storebench's publishers"},
	{ClientDelay, "client delay", units.Seconds, Histogram | Batch, "how late the timers of storebench itself ran"},
}

// Definitions returns the definitions of all metrics, in the order of a report.
func Definitions() []Definition { return slices.Clone(definitions) }

// Order returns the position of m in a report, or -1 if m is not a metric.
func (m Metric) Order() int {
	if i, ok := positions[m]; ok {
		return i
	}
	return -1
}

// positions has the index of each metric in definitions.
var positions = func() map[Metric]int {
	byMetric := map[Metric]int{}
	for i, d := range definitions {
		byMetric[d.Metric] = i
	}
	return byMetric
}()

// definition returns the row of m. An unknown metric is a count with its name as the title.
func (m Metric) definition() Definition {
	if i := m.Order(); i >= 0 {
		return definitions[i]
	}
	return Definition{Metric: m, Title: string(m), Unit: units.Count}
}

// Title returns the label of m in reports.
func (m Metric) Title() string { return m.definition().Title }

// Unit returns the base unit of m.
func (m Metric) Unit() units.Unit { return m.definition().Unit }

// Is reports whether m has a trait.
func (m Metric) Is(t Trait) bool { return m.definition().Traits&t != 0 }

// Help returns one line that explains m.
func (m Metric) Help() string { return m.definition().Help }

// Named returns the metric with a name or a title, in any letter case and with any separators. For an unknown name,
// it returns that name.
func Named(name string) Metric {
	if Metric(name).Order() >= 0 {
		return Metric(name)
	}
	wanted := letters(name)
	for _, d := range definitions {
		if wanted == letters(string(d.Metric)) || wanted == letters(d.Title) {
			return d.Metric
		}
	}
	return Metric(name)
}

// letters returns the letters and digits of a name, in lower case.
func letters(name string) string {
	isSeparator := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(strings.ToLower(name), isSeparator), "")
}
