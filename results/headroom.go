package results

import (
	"storebench/results/measure"
)

// Resource is something that a workload consumes and a volume provides.
type Resource string

// The resources that headroom is computed for.
const (
	WriteIOPS  Resource = "write_iops"
	Throughput Resource = "write_throughput"
	// SyncedMessages is the rate at which messages can be stored if each waits for an fsync.
	SyncedMessages Resource = "fsync"
	Space          Resource = "space"
)

// Demand is the I/O that a workload needs on a volume, as a run of it measured. Rates are per second
// and sizes in bytes.
type Demand struct {
	WriteIOPS float64 `json:"write_iops"`
	// MeanThroughput is the mean rate of all writes. Throughput is the rate that the volume must
	// deliver, which is higher because the kernel writes buffered data back in bursts.
	MeanThroughput float64 `json:"mean_throughput"`
	Throughput     float64 `json:"throughput"`
	Fsyncs         float64 `json:"fsyncs"`
	// Source is who counted WriteIOPS: measure.SourceDevice or measure.SourceProcess.
	Source string `json:"source"`
	// Fraction is the share of the workload that ran, from which the rates were scaled up. If it is
	// below 1, LimitedBy names the resource of the machine that was too small.
	Fraction  float64 `json:"fraction"`
	LimitedBy string  `json:"limited_by,omitempty"`
}

// Headroom is a volume's measured capacity for one resource over the workload's demand.
type Headroom struct {
	Ratio    float64      `json:"ratio"` // Measured / Required
	Resource Resource     `json:"resource"`
	Required float64      `json:"required"`
	Measured float64      `json:"measured"`
	Unit     measure.Unit `json:"unit"`
	// AtLeast reports that Measured and Ratio are lower bounds, because the CPUs limited the load.
	AtLeast bool `json:"at_least,omitempty"`
	// FailBelow and WarnBelow are the thresholds as ratios; 0 if the profile has none.
	FailBelow float64 `json:"fail_below,omitempty"`
	WarnBelow float64 `json:"warn_below,omitempty"`
	Status    Status  `json:"status"` // the outcome of those thresholds
}

// Plan marks a run as a capacity plan.
type Plan struct {
	// Reserve is the free space to leave on the volume, in bytes.
	Reserve int64 `json:"reserve_bytes,omitempty"`
}

// Capacity is how far a workload can grow on a volume. A limit is 0 if
// the run lacks the measurement for it.
type Capacity struct {
	// Rate is the msg/s above which check warns of a shortage of Bottleneck, if the whole workload grows.
	// RecommendedRate leaves a reserve of 30%.
	Rate            float64  `json:"sustainable_rate"`
	RecommendedRate float64  `json:"recommended_rate"`
	Bottleneck      Resource `json:"bottleneck"`
	// Consumers is the number of consumers for which the IOPS suffice, each as active as measured.
	Consumers float64 `json:"max_active_consumers"`
	// RaftGroups is the number of groups that can vote within an election timeout, extrapolated.
	RaftGroups float64 `json:"max_raft_groups"`
	// Stored is in bytes. StoredBySpace reports that the volume's size limits it, not crash recovery.
	Stored        float64 `json:"max_stored"`
	StoredBySpace bool    `json:"max_stored_by_space"`
	// The times are in seconds, and extrapolated to StoredBasis bytes: those of the workload, or
	// else 100 GiB. Catchup is a lower bound, since it counts only the volume's spare throughput.
	StoredBasis   float64 `json:"stored"`
	CrashRecovery float64 `json:"crash_recovery_seconds"`
	Catchup       float64 `json:"catchup_seconds"`
}
