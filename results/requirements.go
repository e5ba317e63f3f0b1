package results

import (
	"storebench/profiles"
)

// Requirements is the disk performance and space that the run's workload needs, in data sheet
// terms.
type Requirements struct {
	// Sustained is the steady load; nil if no step counted it.
	Sustained *IORate `json:"always,omitempty"`
	// Files is the number of inodes needed, without further message blocks; 0 if not counted. Bytes
	// is the stored data plus the server's overhead; 0 if the workload does not specify it.
	Files float64 `json:"files,omitempty"`
	Bytes int64   `json:"room_bytes,omitempty"`
	// Bursts are occasional peaks that must complete within a threshold at level fail.
	Bursts []Burst `json:"moments,omitempty"`
	// Fsyncs are the fsync latency thresholds.
	Fsyncs []FsyncRequirement `json:"flushes,omitempty"`
	// Volumes are volume types with published limits, each with its smallest sufficient size. It is
	// empty if Sustained is nil.
	Volumes []VolumeType `json:"volumes,omitempty"`
}

// IORate is device I/O per second.
type IORate struct {
	Reads   float64 `json:"reads"` // requests
	Writes  float64 `json:"writes"`
	Flushes float64 `json:"flushes"`
	Bytes   float64 `json:"bytes"` // read and written
}

// Burst is the I/O that a disk must do to meet a threshold.
type Burst struct {
	Title  string `json:"title"`
	IORate `json:"work"`
	// Threshold is the threshold and Took the measured time, in seconds. For a throughput threshold
	// both are 0, and Measured is the throughput in bytes per second.
	Threshold float64 `json:"within_seconds,omitempty"`
	Seconds   float64 `json:"took_seconds,omitempty"`
	Measured  float64 `json:"gave_bytes,omitempty"`
	// AtLeast reports that a round timed out, so that Took is a lower bound.
	AtLeast bool `json:"at_least,omitempty"`
}

// FsyncRequirement is an fsync latency threshold with the measured value, in seconds.
type FsyncRequirement struct {
	Stat     profiles.Stat  `json:"stat"`
	Level    profiles.Level `json:"level"`
	Bound    float64        `json:"bound_seconds"`
	Observed float64        `json:"took_seconds"`
}

// VolumeType is a vendor's volume type, with the smallest size in bytes whose published limits
// suffice (From), or the reason why none does (Short).
type VolumeType struct {
	Title     string `json:"title"`
	MinSize   int64  `json:"from_bytes,omitempty"`
	AnySize   bool   `json:"any_size,omitempty"` // the smallest size sold suffices
	Shortfall string `json:"short,omitempty"`
	Note      string `json:"note,omitempty"`
}
