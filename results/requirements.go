package results

import (
	"storebench/profiles"
)

// Requirements is what the run's workload asks of a disk, in the words of whoever sells or runs disks.
type Requirements struct {
	// Sustained is what it asks all of the time; nil where no step counted it.
	Sustained *IORate `json:"always,omitempty"`
	// Files are those and directories that it takes, each an inode, without those of further blocks; 0 where
	// they were not counted. Room is what it stores with what a server needs besides, in bytes; 0 where the
	// workload does not say how much it stores.
	Files float64 `json:"files,omitempty"`
	Bytes int64   `json:"room_bytes,omitempty"`
	// Bursts are what must be done at once now and then, in the time that a limit at level fail leaves.
	Bursts []Burst `json:"moments,omitempty"`
	// Fsyncs are the limits on how long one may take.
	Fsyncs []FsyncRequirement `json:"flushes,omitempty"`
	// Volumes are types of volume with published limits, and from which size on these are enough. There
	// are none without Always.
	Volumes []VolumeType `json:"volumes,omitempty"`
}

// IORate is what a device does in a second.
type IORate struct {
	Reads   float64 `json:"reads"` // requests
	Writes  float64 `json:"writes"`
	Flushes float64 `json:"flushes"`
	Bytes   float64 `json:"bytes"` // read and written
}

// Burst is a limit as what the disk has to do for it.
type Burst struct {
	Title  string `json:"title"`
	IORate `json:"work"`
	// Within is the time that the limit leaves, in seconds, and Took what this volume took; both are 0 for
	// a limit on bytes a second, of which this volume did Gave.
	Within   float64 `json:"within_seconds,omitempty"`
	Took     float64 `json:"took_seconds,omitempty"`
	Measured float64 `json:"gave_bytes,omitempty"`
	// AtLeast says that a round was given up, so that this volume takes longer than Took.
	AtLeast bool `json:"at_least,omitempty"`
}

// FsyncRequirement is a limit on a flush, with what this volume took, in seconds.
type FsyncRequirement struct {
	Stat  profiles.Stat  `json:"stat"`
	Level profiles.Level `json:"level"`
	Bound float64        `json:"bound_seconds"`
	Took  float64        `json:"took_seconds"`
}

// VolumeType is one that is sold, with the smallest size whose published limits are enough, in bytes; or why no size is.
type VolumeType struct {
	Title string `json:"title"`
	From  int64  `json:"from_bytes,omitempty"`
	Any   bool   `json:"any_size,omitempty"` // the smallest that is sold is enough
	Short string `json:"short,omitempty"`
	Note  string `json:"note,omitempty"`
}
