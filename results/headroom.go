package results

import (
	"storebench/results/measure"
)

// Resource is something that a workload consumes and a volume provides.
type Resource string

// The resources that headroom is computed for. Each has the ID of its metric as its name, except Space.
const (
	WriteIOPS  Resource = measure.WriteIOPS
	Throughput Resource = measure.WriteThroughput
	// SyncedMessages is the rate at which real servers store messages if each waits for an fsync.
	SyncedMessages Resource = measure.PublishRate
	// WriteLatency is a percentile of block writes, which queue for fsyncs with sync always.
	WriteLatency Resource = measure.BlockWrite
	// These are times that grow with the number of Raft groups, or with the stored bytes.
	ElectionTime Resource = measure.Election
	RestartTime  Resource = measure.Restart
	RecoveryTime Resource = measure.CrashRecovery
	Space        Resource = "space"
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

// Headroom is the factor by which a whole workload can grow before one resource misses a threshold.
type Headroom struct {
	// Ratio is Measured / Required, or the inverse for a time; a plan corrects it by its trials. Below 1
	// the verdict is WARN or FAIL.
	Ratio    float64  `json:"ratio"`
	Resource Resource `json:"resource"`
	// Required is the value that the volume needs to pass: a minimum, or for a time a maximum.
	Required float64      `json:"required"`
	Measured float64      `json:"measured"`
	Unit     measure.Unit `json:"unit"`
	// AtLeast reports that Measured is a lower bound: the CPUs limited a rate, or an operation timed out.
	AtLeast bool `json:"at_least,omitempty"`
	// Limit is the factor at which the verdict becomes FAIL; 0 if the resource can only warn.
	Limit  float64 `json:"limit_ratio,omitempty"`
	Status Status  `json:"status"` // the outcome of the resource's thresholds
}

// IsTime reports whether the resource is a time, of which less is better.
func (h Headroom) IsTime() bool { return h.Unit == measure.Seconds }
