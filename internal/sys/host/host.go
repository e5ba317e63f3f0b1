// Package host tells what is known of a machine that a JetStream server runs on: pressure,
// memory and write-back, the limits of cgroups, the clock, what the kernel said of a device,
// the health that a disk reports of itself, and the nats-server processes. It changes
// nothing, and tells of processes no more than stands in Server: no command line, no
// environment but for three settings of Go's runtime.
//
// Nothing here touches a volume, but a process that hangs on one may hold back who asks
// about it, and so may a dead disk. So Look ends with its context and leaves behind what
// gave no answer: call it from a process that may be left behind as well.
package host

import (
	"fmt"
	"hash/crc32"
	"time"

	"storebench/results/system"
)

// Question is what to look at besides the machine itself.
type Question struct {
	// Devices are block devices as /proc/diskstats names them, from the file system's own
	// down to the disks.
	Devices []string
	// Configured is nil where configuration files are to be left alone.
	Configured ReadSettings
}

// ReadSettings reads a nats-server's configuration file of at most so many bytes, with the
// variables of that server's environment. Whoever starts a process by the name nats-server says
// which file that is. It is called for several servers at the same time, and is left behind
// when it takes too long.
type ReadSettings func(file string, most int64, variable func(name string) (value string, set bool)) (Settings, error)

// Settings is what a configuration file says of a server's store; empty is not set.
type Settings struct {
	JetStream    bool
	StoreDir     string
	MaxFileStore int64
	Slots        int
	// Monitor is the address of the monitoring port, LogFile where the log goes.
	Monitor, LogFile string
	Name             string // server_name
	Host, BasePath   string // where it listens unless Monitor has a host; http_base_path
}

// Facts is what is known of a machine. What could not be read is empty, and named in Unread.
type Facts struct {
	At       time.Time `json:"at"`
	Pressure *Pressure `json:"pressure,omitempty"`
	Memory   *Memory   `json:"memory,omitempty"`
	// Limits are those of this process's own cgroups; a server's stand with it.
	Limits   *system.Limits `json:"limits,omitempty"`
	Clock    *system.Clock  `json:"clock,omitempty"`
	Messages []Message      `json:"kernel_messages,omitempty"` // the oldest first
	Disks    []Disk         `json:"disks,omitempty"`
	Servers  []Server       `json:"nats_servers,omitempty"`
	Unread   []Unread       `json:"unread,omitempty"`
}

// Processes is what Unread names where this container does not see those of the machine.
const Processes = "nats-server processes"

// Unread is something that could not be looked at.
type Unread struct {
	PID int `json:"pid,omitempty"`
	// Hangs says that its volume gave no answer.
	Hangs bool `json:"hangs,omitempty"`
	// Incomplete is set if reading it began but did not finish, so a problem may have been missed.
	Incomplete bool   `json:"incomplete,omitempty"`
	What       string `json:"what"`
	Why        string `json:"why"`
	// Remedy says how to let it be read, empty where nothing helps.
	Remedy string `json:"remedy,omitempty"`
}

// Pressure is PSI: the share of time in which tasks stood still for want of something.
type Pressure struct {
	CPU    system.Pressure `json:"cpu"`
	Memory system.Pressure `json:"memory"`
	IO     system.Pressure `json:"io"`
}

// Memory is the machine's, in bytes.
type Memory struct {
	Total     int64 `json:"total"`
	Available int64 `json:"available"`
	// Dirty waits in the page cache to be written, Writeback is being written.
	Dirty     int64 `json:"dirty"`
	Writeback int64 `json:"writeback"`
	// Background is how much may be dirty before the kernel begins to write, Throttle how
	// much before it holds writers back; 0 is unknown. Both follow free memory.
	Background int64 `json:"dirty_background_threshold,omitempty"`
	Throttle   int64 `json:"dirty_threshold,omitempty"`
}

// MessageKind is what a kernel message tells.
type MessageKind string

// The kinds of messages that are kept.
const (
	DeviceError    MessageKind = "device-error"  // a request failed, timed out, or the device was reset
	VolumeError    MessageKind = "volume-error"  // the file system reports damage, or went read-only
	DeviceNotice   MessageKind = "device-notice" // any other warning that names the device
	NetworkTimeout MessageKind = "network-timeout"
	HungTask       MessageKind = "hung-task"     // a task stood still for minutes
	OutOfMemory    MessageKind = "out-of-memory" // a process was killed for want of memory
)

// Message is lines of the kernel's log that differ in numbers alone.
type Message struct {
	Kind  MessageKind `json:"kind"`
	First time.Time   `json:"first"`
	Last  time.Time   `json:"last"`
	Count int         `json:"count"`
	Text  string      `json:"text"` // of the last one
	// Earlier says that it is of the time before the volume was mounted, or its device appeared: another one may have had
	// that name.
	Earlier bool `json:"earlier,omitempty"`
}

// Disk is the health that a disk reports of itself, by smartctl.
type Disk struct {
	Name  string `json:"name"`
	Model string `json:"model,omitempty"`
	// Healthy is the disk's own word; nil where it has none.
	Healthy *bool `json:"healthy,omitempty"`
	// Worn is the share of its rated life that is used up, 0 where it does not tell.
	Worn float64 `json:"worn,omitempty"`
	// Errors are sectors that it replaced or cannot read, or errors of its medium.
	Errors  int64 `json:"media_errors,omitempty"`
	Celsius int64 `json:"celsius,omitempty"`
}

// NameSum stands for a server_name, which is not kept: it may come from a command line or an environment. That of no name is 0.
func NameSum(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// Server is a nats-server process.
type Server struct {
	PID     int       `json:"pid"`
	NameSum uint32    `json:"name_sum,omitempty"` // of its server_name; 0 where it has none, or that is not known
	Version string    `json:"version,omitempty"`
	Started time.Time `json:"started"`
	User    *uint32   `json:"uid,omitempty"` // as whom it opens files; nil when unknown
	// StoreDir is where its JetStream data lies, as the process sees it; empty when unknown.
	StoreDir string `json:"store_dir,omitempty"`
	Mount    *Mount `json:"store_mount,omitempty"`
	// Monitor is the monitoring port as this process reaches it, and Log the file of the log
	// as the server sees it; empty where there is none, or it is not known.
	Monitor string `json:"monitor,omitempty"`
	Log     string `json:"log_file,omitempty"`
	// MaxFileStore is max_file_store in bytes; 0 where it is not set or not known. Then the
	// server took 75 % of what was free at its start.
	MaxFileStore int64 `json:"max_file_store,omitempty"`
	// Slots are its I/O slots (max_concurrent_io), 0 when unknown.
	Slots     int   `json:"max_concurrent_io,omitempty"`
	OpenFiles int64 `json:"open_files,omitempty"`
	MaxFiles  int64 `json:"max_open_files,omitempty"`
	Resident  int64 `json:"resident,omitempty"`
	Frozen    bool  `json:"frozen,omitempty"` // it waits for a frozen file system
	// MemLimit, MaxProcs and GC are GOMEMLIMIT, GOMAXPROCS and GOGC as they are set for the
	// process; empty where they are not.
	MemLimit string `json:"gomemlimit,omitempty"`
	MaxProcs string `json:"gomaxprocs,omitempty"`
	GC       string `json:"gogc,omitempty"`
	// CPUs is how many processors it may use, by affinity and quota.
	CPUs   float64        `json:"cpus,omitempty"`
	Limits *system.Limits `json:"limits,omitempty"`
	Store  *Store         `json:"store,omitempty"`
	Pod    *Pod           `json:"pod,omitempty"` // nil where Kubernetes does not run it, or that is hidden
}

// Pod is a pod of Kubernetes as kubectl knows it.
type Pod struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
}

// Reach is the path by which this process reaches one of a server's, whose root directory
// may be another.
func (s Server) Reach(path string) string { return fmt.Sprintf("/proc/%d/root%s", s.PID, path) }

// Mount is a mount as a process sees it.
type Mount struct {
	Point      string `json:"point"`
	FileSystem string `json:"file_system"`
	Number     string `json:"number"` // major:minor of the file system
}

// Store is what lies in a server's store directory, and what room it has, in bytes.
type Store struct {
	Used       int64 `json:"used"`
	Gone       bool  `json:"gone,omitempty"` // it has no file, and nothing that was not read
	Available  int64 `json:"available"`
	VolumeSize int64 `json:"volume_size"`
	// Inodes is how many more files fit, where the file system has a number of them.
	Inodes      int64  `json:"inodes"`
	InodesKnown bool   `json:"inodes_known"`
	Pool        string `json:"pool,omitempty"` // below the volume, where the bytes are of that
	// Promised is the sum of max_bytes of its streams; Unbounded are the streams without.
	Promised  int64 `json:"promised"`
	Unbounded int   `json:"unbounded_streams"`
}
