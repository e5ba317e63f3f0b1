// Package engine runs a profile against a volume: one worker process a round,
// deadlines, progress, cleanup.
//
// A hung disk leaves a thread that no signal ends, so after its start the
// engine makes no system call on the volume and holds no descriptor on it.
// Everything that touches the volume is a worker: this program itself, started
// with a hidden command, its task on stdin and its events on a pipe.
package engine

import (
	"io/fs"
	"time"

	"storebench/internal/sys/host"
	"storebench/internal/sys/volume"
	"storebench/results/measure"
	"storebench/results/system"
)

// task is what a worker is asked to do; the field that is set says which.
type task struct {
	Inspect *inspectTask `json:"inspect,omitempty"`
	Keep    *keepTask    `json:"keep,omitempty"`
	Round   *roundTask   `json:"round,omitempty"`
	Clear   *clearTask   `json:"clear,omitempty"`
	Save    *saveTask    `json:"save,omitempty"`

	Leftovers *leftoversTask `json:"leftovers,omitempty"`
	Touch     *touchTask     `json:"touch,omitempty"`
	Output    *outputTask    `json:"output,omitempty"`
	Settle    string         `json:"settle,omitempty"` // a directory, for probes.Settle

	Facts  *factsTask  `json:"facts,omitempty"`
	Host   *hostTask   `json:"host,omitempty"`
	Store  *storeTask  `json:"store,omitempty"`
	Watch  *watchTask  `json:"watch,omitempty"`
	Follow *followTask `json:"follow,omitempty"`
}

// factsTask looks at the volume of a directory, and writes nothing.
type factsTask struct {
	Dir string `json:"dir"`
}

// hostTask looks at the machine, and at what it says of these devices.
type hostTask struct {
	Devices []string `json:"devices,omitempty"`
}

// storeTask adds up a JetStream store.
type storeTask struct {
	Root string `json:"root"` // of the server, as this process reaches it
	Dir  string `json:"dir"`  // as the server names it
}

// inspectTask looks at a directory before anything is written there.
type inspectTask struct {
	Dir string `json:"dir"`
	// Memory says that Dir is for servers without a volume. One in memory is looked
	// for when it is empty.
	Memory bool `json:"memory,omitempty"`
}

// inspection is what inspectTask found.
type inspection struct {
	Facts     system.Volume     `json:"facts"`
	ID        volume.Identity   `json:"id"`
	Servers   measure.Servers   `json:"servers"`
	Leftovers []volume.Leftover `json:"leftovers,omitempty"`
	Guard     volume.Guard      `json:"guard"`
	// Waited is how long it took to create the first file there.
	Waited time.Duration `json:"waited"`
	// FreeMemory is how much memory is available to this run, in bytes; 0 when
	// nobody can tell.
	FreeMemory int64 `json:"free_memory_bytes,omitempty"`
}

// keepTask creates the scratch directory, reports the free space (and, beside live
// data, the latency of a canary's fsync) until stdin ends, and removes it then.
type keepTask struct {
	Dir    volume.Place  `json:"dir"`
	Marker volume.Marker `json:"marker"`
	// Interval is how often the free space is read.
	Interval time.Duration `json:"interval"`
	Canary   bool          `json:"canary,omitempty"`
	// Reserve is the room that stays free, in bytes: the nearer it comes, the more often
	// the free space is read.
	Reserve int64 `json:"reserve"`
	// Shared says that other runs may be alive in Dir.
	Shared bool `json:"shared,omitempty"`
}

// kept is the keeper's first word: the lock is held.
type kept struct {
	Scratch  volume.Place `json:"scratch"`
	Lockless bool         `json:"lockless,omitempty"`
	// Others are the runs that write to the same file system, in other directories.
	Others []volume.Marker `json:"others,omitempty"`
}

// roundTask is one turn of a step.
type roundTask struct {
	Scratch  volume.Place      `json:"scratch"`            // on the volume
	Name     string            `json:"name"`               // of the round's directory inside each scratch directory
	Left     string            `json:"left,omitempty"`     // such a directory of a round that was cut, to be removed first
	Slice    time.Duration     `json:"slice_ns,omitempty"` // keep no shorter slices, and coarser histograms; 0 keeps all
	Probe    string            `json:"probe"`
	Set      map[string]string `json:"set"`
	Duration time.Duration     `json:"duration"`
	Warmup   time.Duration     `json:"warmup"`
	Devices  []string          `json:"devices,omitempty"`
	Seed     uint64            `json:"seed"`
	Servers  measure.Servers   `json:"servers"`        // of the volumes that it writes to
	Raft     *raftTask         `json:"raft,omitempty"` // of a step with a Raft group
	// Canary are the parameters of the one that watches the volume beside the round; nil for none.
	Canary map[string]string `json:"canary,omitempty"`
}

// raftTask is what the Raft group of a round stands on besides the volume. Memory
// and Targets are scratch directories.
type raftTask struct {
	Program string         `json:"program,omitempty"` // a nats-server's file; empty is the one linked in
	Version string         `json:"version,omitempty"` // of Program
	Memory  *volume.Place  `json:"memory,omitempty"`
	Targets []volume.Place `json:"targets,omitempty"`
}

// touchTask writes so many bytes into the scratch directory and removes them. Each
// event, though it says nothing, means that it goes on.
type touchTask struct {
	Scratch volume.Place `json:"scratch"`
	Bytes   int64        `json:"bytes"`
	Reserve int64        `json:"reserve"` // stays free, in bytes
	Seed    uint64       `json:"seed"`
}

// clearTask removes a scratch directory that no process holds any more.
type clearTask struct {
	Scratch string        `json:"scratch"`
	Asked   volume.Asked  `json:"asked"`
	Wait    time.Duration `json:"wait"` // for the last process to let go of the lock
}

// leftoversTask lists what dead runs left behind in a directory.
type leftoversTask struct {
	Dir string `json:"dir"`
}

// leftovers is what leftoversTask found.
type leftovers struct {
	Found []volume.Leftover `json:"found"`
	Named bool              `json:"named,omitempty"` // the directory is itself the one that was found
}

// saveTask writes a file whole or not at all. Each event, though it says nothing, means
// that it goes on.
type saveTask struct {
	Path string      `json:"path"`
	Data []byte      `json:"data"`
	Mode fs.FileMode `json:"mode"` // of a new file, less the umask
}

// outputTask looks at where a report is to go.
type outputTask struct {
	File string `json:"file"` // as the user named it
}

// event is what a worker found. The keeper goes on after its Kept, and so does what
// watches.
type event struct {
	Inspection   *inspection           `json:"inspection,omitempty"`
	Leftovers    *leftovers            `json:"leftovers,omitempty"`
	Output       *Output               `json:"output,omitempty"`
	Facts        *system.Volume        `json:"facts,omitempty"`
	Host         *host.Facts           `json:"host,omitempty"`
	Store        *host.Store           `json:"store,omitempty"`
	Kept         *kept                 `json:"kept,omitempty"`
	Space        *system.Free          `json:"space,omitempty"`
	Canary       float64               `json:"canary_seconds,omitempty"`
	Beat         *Beat                 `json:"beat,omitempty"`
	Lines        map[string]int64      `json:"lines,omitempty"`
	Measurements []measure.Measurement `json:"measurements,omitempty"`
	// Beside is what the canary beside a round measured.
	Beside []measure.Measurement `json:"beside,omitempty"`
	// Cut says that the round was ended with writes in flight; no further round
	// of its step runs.
	Cut bool `json:"cut,omitempty"`
	// Peak is the worker's largest resident memory so far, in bytes.
	Peak int64 `json:"peak_memory_bytes,omitempty"`
}

// Who is to blame for a worker's error.
const (
	kindUsage  errorKind = "usage"  // the target cannot be used as asked
	kindVolume errorKind = "volume" // the volume gave an I/O error, or crashed a server
	kindSpace  errorKind = "space"  // the volume is full
	kindTool   errorKind = ""       // anything else
)
