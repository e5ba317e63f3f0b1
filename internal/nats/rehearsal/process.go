package rehearsal

import (
	"time"
)

// Command is the hidden command of this program that is the first process of a view. With the
// name of a configuration file it is the nats-server linked into this program.
const Command = "rehearsal"

// task is the first line that the first process of a view reads.
type task struct {
	Path   string `json:"path"` // of the store
	Memory int64  `json:"memory"`
	// User and Group are whom the servers run as: the owner of the store, as they do for real.
	User   uint32 `json:"user"`
	Group  uint32 `json:"group"`
	Mapped bool   `json:"mapped,omitempty"` // the process is not really root
	// Meta is the directory of the meta group, if there is one. Without the server's own name, Named, it is empty in the view:
	// a server of another name is not among those that hold the streams, and nats-server 2.10 deletes them then.
	Meta  string `json:"meta,omitempty"`
	Named bool   `json:"named,omitempty"`
	// Shown are the streams that are to be in the view; nil for all.
	Shown []string `json:"shown,omitempty"`
	Steps []step   `json:"steps"`
}

// event is a line that it writes.
type event struct {
	Progress string `json:"progress,omitempty"`
	Start    *Start `json:"start,omitempty"`
	Error    string `json:"error,omitempty"`
	// Needs says that the error is ErrNeeds.
	Needs bool `json:"needs,omitempty"`
}

// lookEvery is how often a server is looked at while it starts.
const lookEvery = 100 * time.Millisecond
