// Package host reads the storage-related state of a machine: pressure, dirty pages, cgroup limits,
// the kernel log, SMART health and nats-server processes. It changes nothing, and never returns a
// command line or an environment, which may contain secrets.
//
// A hung process or disk can block a read forever. Inspect abandons such goroutines when its
// context ends, so call it from a worker process.
package host

import (
	"fmt"
	"hash/crc32"
	"time"

	"storebench/results/system"
)

// Options select what Inspect reads in addition to the machine's counters.
type Options struct {
	Devices    []string     // of the volume, named as in /proc/diskstats
	ReadConfig ConfigReader // nil skips configuration files
}

// ConfigReader parses at most maxBytes of a server's configuration, with that server's environment.
// The path is untrusted. Calls are concurrent, and abandoned if they take too long.
type ConfigReader func(path string, maxBytes int64, lookupEnv func(string) (string, bool)) (Settings, error)

// Settings are a server's options from its flags or configuration. Zero values are not set.
type Settings struct {
	JetStream               bool
	Name, StoreDir, LogFile string
	MaxFileStore            int64
	MaxConcurrentIO         int
	ConfigRejected          bool
	Monitor                 string // [https://][host]:port
	Host, BasePath          string // the default host of Monitor, and http_base_path
}

// Facts describe a machine. What could not be read is empty and listed in ReadFailures.
type Facts struct {
	At           time.Time      `json:"at"`
	Pressure     *Pressure      `json:"pressure,omitempty"`
	Memory       *Memory        `json:"memory,omitempty"`
	Limits       *system.Limits `json:"limits,omitempty"`          // of this process
	Messages     []Message      `json:"kernel_messages,omitempty"` // oldest first
	Disks        []Disk         `json:"disks,omitempty"`
	Servers      []Server       `json:"nats_servers,omitempty"`
	ReadFailures []ReadFailure  `json:"read_failures,omitempty"`
}

// ItemProcesses is the ReadFailure.Item of a container that cannot see the host's processes.
const ItemProcesses = "nats-server processes"

// ReadFailure describes an item that could not be read, and how to fix that.
type ReadFailure struct {
	Item       string `json:"item"` // a short noun phrase without an article
	Reason     string `json:"reason"`
	Remedy     string `json:"remedy,omitempty"`
	PID        int    `json:"pid,omitempty"`        // of the server that it concerns, if any
	Hung       bool   `json:"hung,omitempty"`       // its volume did not respond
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

// The kinds of kernel message. DeviceError, VolumeError and DeviceNotice name one of Options.Devices.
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

// NameSum returns the checksum that stands in for a server_name, which may come from a command line
// or an environment. It is 0 for the empty name.
func NameSum(name string) uint32 { return crc32.ChecksumIEEE([]byte(name)) }

// Server is a nats-server process. Zero values are unknown or not set. Paths are as the process
// sees them (see Reach), and sizes are in bytes.
type Server struct {
	PID            int            `json:"pid"`
	NameSum        uint32         `json:"name_sum,omitempty"`
	Version        string         `json:"version,omitempty"`
	Started        time.Time      `json:"started"`
	User           *uint32        `json:"uid,omitempty"` // the file system UID
	StoreDir       string         `json:"store_dir,omitempty"`
	Mount          *Mount         `json:"store_mount,omitempty"`
	Monitor        string         `json:"monitor,omitempty"` // a URL on this machine
	Log            string         `json:"log_file,omitempty"`
	MaxFileStore   int64          `json:"max_file_store,omitempty"`
	IOSemaphore    int            `json:"max_concurrent_io,omitempty"` // the size of the I/O semaphore
	ConfigRejected bool           `json:"config_rejected,omitempty"`   // nats-server would refuse its file as it is now
	OpenFiles      int64          `json:"open_files,omitempty"`
	MaxFiles       int64          `json:"max_open_files,omitempty"`
	Resident       int64          `json:"resident,omitempty"`
	Frozen         bool           `json:"frozen,omitempty"` // blocked on a frozen file system
	MemLimit       string         `json:"gomemlimit,omitempty"`
	MaxProcs       string         `json:"gomaxprocs,omitempty"`
	GC             string         `json:"gogc,omitempty"`
	CPUs           float64        `json:"cpus,omitempty"` // allowed by affinity and quota
	Limits         *system.Limits `json:"limits,omitempty"`
	Store          *Store         `json:"store,omitempty"`
	Pod            *Pod           `json:"pod,omitempty"`
}

// HostPath translates a path of the server, whose root directory may differ, into one of this process.
func (s Server) HostPath(path string) string { return fmt.Sprintf("/proc/%d/root%s", s.PID, path) }

// Pod identifies a Kubernetes pod.
type Pod struct {
	Name      string `json:"name"`
	Namespace string `json:"namespace"`
}

// Mount is an entry of a process's mount table.
type Mount struct {
	MountPoint string `json:"mount_point"`
	FileSystem string `json:"file_system"`
	Number     string `json:"number"` // major:minor
}

// Store is the size of a server's store and the free space of its volume (see system.Free), in bytes.
type Store struct {
	Used             int64  `json:"used"`
	Empty            bool   `json:"empty,omitempty"` // the store is readable and has no files
	Available        int64  `json:"available"`
	VolumeSize       int64  `json:"volume_size"`
	Inodes           int64  `json:"inodes"`
	InodesKnown      bool   `json:"inodes_known"`
	Pool             string `json:"pool,omitempty"`
	TotalMaxBytes    int64  `json:"total_max_bytes"`   // the sum of the streams' max_bytes
	UnboundedStreams int    `json:"unbounded_streams"` // the number of streams without max_bytes
}
