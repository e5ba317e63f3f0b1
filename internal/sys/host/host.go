// Package host reads the storage-related state of a machine: pressure, dirty pages, cgroup limits,
// the kernel log and SMART health. It changes nothing.
//
// A hung disk can block a read forever. Inspect abandons such goroutines when its
// context ends, so call it from a worker process.
package host

import (
	"time"

	"storebench/results/system"
)

// Facts describe a machine. What could not be read is empty and listed in ReadFailures.
type Facts struct {
	At           time.Time      `json:"at"`
	Pressure     *Pressure      `json:"pressure,omitempty"`
	Memory       *Memory        `json:"memory,omitempty"`
	Limits       *system.Limits `json:"limits,omitempty"`          // of this process
	Messages     []Message      `json:"kernel_messages,omitempty"` // oldest first
	Disks        []Disk         `json:"disks,omitempty"`
	ReadFailures []ReadFailure  `json:"read_failures,omitempty"`
}

// ReadFailure describes an item that could not be read, and how to fix that.
type ReadFailure struct {
	Item       string `json:"item"` // a short noun phrase without an article
	Reason     string `json:"reason"`
	Remedy     string `json:"remedy,omitempty"`
	Incomplete bool   `json:"incomplete,omitempty"` // reading timed out, so a problem may have been missed
}

// Pressure is the machine's pressure stall information (PSI).
type Pressure struct {
	CPU    system.Pressure `json:"cpu"`
	Memory system.Pressure `json:"memory"`
	IO     system.Pressure `json:"io"`
}

// Memory holds sizes in bytes. Background is the amount of dirty pages at which the kernel starts
// writeback, and Throttle the amount at which it blocks writers; 0 if unknown.
type Memory struct {
	Total      int64 `json:"total"`
	Dirty      int64 `json:"dirty"`
	Writeback  int64 `json:"writeback"`
	Background int64 `json:"dirty_background_threshold,omitempty"`
	Throttle   int64 `json:"dirty_threshold,omitempty"`
}

// MessageKind classifies a kernel message.
type MessageKind string

// The kinds of kernel message. DeviceError, VolumeError and DeviceNotice name one of the volume's devices.
const (
	DeviceError    MessageKind = "device-error"    // a failed request, a timeout or a reset
	VolumeError    MessageKind = "volume-error"    // file system corruption or a read-only remount
	DeviceNotice   MessageKind = "device-notice"   // any other warning
	NetworkTimeout MessageKind = "network-timeout" // of any network file system
	HungTask       MessageKind = "hung-task"
	OutOfMemory    MessageKind = "out-of-memory"
)

// Message is a group of kernel log lines that differ only in numbers.
type Message struct {
	Kind  MessageKind `json:"kind"`
	First time.Time   `json:"first"`
	Last  time.Time   `json:"last"`
	Count int         `json:"count"`
	Text  string      `json:"text"` // of the last line
	// BeforeMount is set if the device was attached or mounted later, so the name may have referred to another device.
	BeforeMount bool `json:"before_mount,omitempty"`
}

// Disk is the SMART health of a disk.
type Disk struct {
	Name          string  `json:"name"`
	Model         string  `json:"model,omitempty"`
	Healthy       *bool   `json:"healthy,omitempty"`        // the self-assessment; nil if there is none
	EnduranceUsed float64 `json:"endurance_used,omitempty"` // as a fraction of the rated endurance
	Errors        int64   `json:"media_errors,omitempty"`   // includes reallocated and pending sectors
}
