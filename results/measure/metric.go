package measure

// Metric is something that a step measures.
type Metric struct {
	// ID is stable and in snake_case. Thresholds and --json refer to the metric by it.
	ID string `json:"id"`
	// Title is the label in reports. Only the details show a metric without one.
	Title string `json:"title,omitempty"`
	Unit  Unit   `json:"unit"`
	// Scalar is set if each round has a single value and not a distribution.
	Scalar bool `json:"scalar,omitempty"`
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

// IDs of the metrics that measure a volume's capacity at saturation.
const (
	WriteIOPS          = "write_iops"
	WriteThroughput    = "write_throughput"
	PublishRate        = "publish_rate"
	CrashRecoverySpeed = "crash_recovery_speed"
)

// IDs of other metrics that evaluation or reports refer to.
const (
	WorkloadBacklog = "backlog"
	WorkloadIOPS    = "workload_write_iops" // the demand
	PeriodicSync    = "periodic_sync"
	Election        = "election"
	Restart         = "restart"
	CrashRecovery   = "crash_recovery"
	IOStall         = "io_stall" // the canary's write latency
	CatchupMemory   = "catchup_memory"
)

// IDs of the metrics of a running cluster. From RoundTrip on, there is one measurement per server.
const (
	Delivery        = "delivery" // from the publish until a consumer has the message
	ConsumerBacklog = "consumer_backlog"
	Undelivered     = "undelivered_percent"
	ClientDelay     = "client_delay" // how late the timers of storebench itself ran
	Disconnected    = "disconnected" // how long it had no connection
	RoundTrip       = "round_trip"
	ReplicatedWrite = "replicated_write" // a publish to an otherwise idle stream
	Erase           = "erase"            // an erasing delete, which is replicated too, and fsyncs
	FsyncDelay      = "fsync_delay"      // how much longer an Erase took than the ReplicatedWrite before it
	LeaderAck       = "leader_ack"       // PublishAck of the streams that the server leads
	FollowerLag     = "follower_lag"     // the median time by which it was behind the leaders
	ServerSilence   = "server_silence"   // the longest time in which it answered no leader
)
