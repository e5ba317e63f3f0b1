// Package probes exercises a volume. It has the interface of a probe, the registry,
// and a file for each probe. A probe runs nats-server's own disk code (through
// natsfs) and returns what it measured; it knows nothing of profiles, limits or
// verdicts.
package probes

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"time"

	"storebench/results/measure"
)

// Probe is one way to exercise a volume. Its exported fields are its
// parameters: they carry a `param:"name"` and a `help:"..."` tag, and the
// registered value holds their defaults.
type Probe interface {
	Info() Info
	// Run exercises the volume below env.Dir for env.Duration and returns one
	// Round a measurement. It returns what it has measured so far beside an
	// error. When ctx ends it stops as soon as its operations let it.
	Run(ctx context.Context, env *Env) ([]measure.Measurement, error)
}

// Info describes a probe with the parameters it holds at the time of the call.
type Info struct {
	Name      string    // kebab-case
	Topic     string    // what of a server it is about; reports group by it
	Summary   string    // one line: what it does
	Why       string    // what breaks in NATS when this is slow
	Metrics   []Metric  // the first is the one that a limit without a metric means
	Footprint Footprint // what a round with these parameters takes at most
	// Memory is how many bytes the process of a round takes at most besides the 200 MB
	// that any may take; 0 where that is all.
	Memory int64
	Raft   bool // a round runs a real Raft group of three servers
	// Peers is what each server of that group that does not stand on the volume takes at
	// most; zero where there is none.
	Peers Footprint
	// Linked says that the probe makes calls that only the linked-in nats-server
	// takes.
	Linked bool
	// InvalidReason says why no round can run with these parameters; empty where one can.
	InvalidReason string
	// NotApplicable says that a workload with these parameters does next to nothing of what the probe measures, so that
	// a verdict lacks nothing without it.
	NotApplicable bool
	// ActiveConsumers is how many consumers write their states in a round.
	ActiveConsumers int
	// Capped says that a larger workload makes its load no larger from some point on, so that a plan
	// cannot find by it how much a volume carries.
	Capped bool
	// Logged are the metrics, in seconds, that come from the logs of a Raft group's servers.
	// An installed nats-server logs only values of LogsFrom and more.
	Logged []string
	// Raftz are the metrics that need the endpoint /raftz of a Raft group's servers.
	Raftz []string
	// ProjectedBytes is the size, in bytes, of a store that the round makes an estimate for
	// without creating it; it cannot be larger than the volume.
	ProjectedBytes int64
	// Extra is what a round may take on a volume that answers, besides its
	// warm-up and duration: preparation, and what is waited for until it is cut.
	Extra time.Duration
	// NeedsCanary says that a canary is to write beside a round where no device is seen: its limits need not notice a stall,
	// no limit is held against its single flushes unless it tells of each (Watching.Answered), and it has too little under way to hold the canary up for long.
	NeedsCanary bool
	// Small says that it flushes little at a time, at most what a volume of 25 MB/s takes within a fifth of a second: a device
	// that answers none of that for so long stands still.
	Small bool
	// RateLimited says that the load is capped by a rate, so that it may run beside
	// live data; Gently are the parameters that make it so.
	RateLimited     bool
	RateLimitParams map[string]string
}

// ErrAborted is returned beside the measurements of a round that was ended with
// writes in flight: the worker must exit and leave its directory.
var ErrAborted = errors.New("cut with writes in flight")

// Metric is one thing a probe measures. The first of a probe's metrics is its
// primary one: a limit that names no metric is on it.
type Metric struct {
	Name string       // snake_case
	Unit measure.Unit // the base unit of its figures, such as measure.Seconds
	Help string       // one line for storebench probes show: what is timed or counted
	// Kind is what its figures are; the zero value is the latency of operations, or a
	// plain figure.
	Kind measure.Kind
	// Of is the metric that the figures are parts of (measure.Part).
	Of string
	// Until is the parameter after which operations are given up; empty where no
	// parameter says when.
	Until string
	// Absent says that it is not measured with these parameters.
	Absent bool
}

// Describe puts what the probe declares of its metrics into what it measured.
func (i Info) Describe(measured []measure.Measurement) {
	for at := range measured {
		for _, m := range i.Metrics {
			if m.Name == measured[at].Metric {
				measured[at].Kind, measured[at].Until, measured[at].Of = m.Kind, m.Until, m.Of
			}
		}
	}
}

// Footprint is the room that a round takes on a volume at its largest. The run is
// refused where that is not free, so it may be too much and never too little.
type Footprint struct {
	Bytes int64 // of contents, such as 2 << 30
	Files int64 // files and directories, each an inode
}

// Env is what a round gets from whoever runs it.
type Env struct {
	Dir      string        // an empty directory on the volume, for this round alone
	Duration time.Duration // how long to measure
	Warmup   time.Duration // how long to run before measuring
	Devices  []string      // the block devices of the volumes as /proc/diskstats names them, as far as they are known
	Rand     *rand.Rand    // seeded
	// Canary watches the volume beside the round; nil where nothing does.
	Canary *CanaryHandle
	// Probe is what the canary knows of the round.
	Probe Info
	// Raft is what a Raft group stands on besides Dir, which is the first server's.
	Raft RaftEnv
	// FreeMemory is how much memory the machine, or a limit on this process's control
	// groups, leaves now, in bytes; 0 where nobody can tell. It may be nil.
	FreeMemory func() int64
	// Locks are the open scratch directories of the round with their locks. A process
	// that the round starts and that writes below them inherits them, so that nobody
	// clears a directory that it may still write to.
	Locks []*os.File
}

// Measure begins to note what else happens while the round measures, and keeps the canary from
// the volume for as long. The processes ours count as our own.
func (env *Env) Measure(ours ...int) *measure.ContextSampler {
	if env.Canary == nil {
		return measure.StartContext(env.Devices, ours...)
	}
	resume := env.Canary.Pause(env.Probe)
	sampler := measure.StartContext(env.Devices, ours...)
	sampler.Until(resume)
	return sampler
}

// RaftEnv says what servers a Raft group is made of and where they store. Its
// directories are empty and for this round alone.
type RaftEnv struct {
	Program string   // a nats-server's file; empty is the one linked into this program
	Version string   // of Program; empty for the one linked in
	Memory  string   // a directory in memory, for the servers without a volume; empty when no server needs one
	Targets []string // directories on further volumes, for the second and the third server
}

// Limits is what there is for one round of a probe.
type Limits struct {
	Volume int64         // bytes on the volume
	Memory int64         // bytes that this machine, or a limit on this container, leaves; 0 where nobody can tell
	Beside int           // servers of a Raft group that store in memory
	Time   time.Duration // what the budget leaves each round
}

// fitter is a probe that can ask for less than it was told.
type fitter interface{ fit(Limits) string }

// Fit makes a probe that was told to fit smaller where there is no room for all that it
// asks, and says what it did; it is empty where nothing had to be done.
func Fit(p Probe, r Limits) string {
	if f, can := p.(fitter); can {
		return f.fit(r)
	}
	return ""
}
