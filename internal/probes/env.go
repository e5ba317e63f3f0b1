package probes

import (
	"os"
	"time"

	"storebench/internal/probes/activity"
	"storebench/internal/results/measure"
	"storebench/internal/sys/sampling"
)

// Env is the environment of one round.
type Env struct {
	Dir      string        // an empty directory on the volume, private to the round
	Duration time.Duration // how long to measure; a saturation may take MaxSaturationFactor times as long
	Warmup   time.Duration // how long to run before measuring
	Device   string        // the name in /proc/diskstats of the volume's block device, if known
	// Canary controls the background writer that detects stalls during the round. It may be nil.
	Canary *CanaryHandle
	// Meter counts the operations that the progress line shows. It may be nil.
	Meter *activity.Meter
	// Peers keeps the round in step with the same round on other volumes. It is nil if there are none.
	Peers Peers
	// Index is the position of the volume among those of the run.
	Index int
	// Announce shows which part of a long round is running, and the time that the rest of the round should take.
	Announce func(part string, left time.Duration)
	// SaveRehearsal keeps what a rehearsal has observed so far, even if the round is then lost.
	SaveRehearsal func(*measure.Rehearsal)
	// Scratch is the name of the run's scratch directory. A cgroup of that name is removed with it.
	Scratch string
	// Probe describes the round to the canary.
	Probe Info
	// Raft configures real servers, the first of which stores in Dir.
	Raft RaftEnv
	// FreeMemory returns the bytes available to this process, given its cgroup limits, or 0 if
	// unknown. It may be nil.
	FreeMemory func() int64
	// Locks are the round's open, locked scratch directories. A child process that writes there must
	// inherit these files, so that the directories are not cleaned up while the child runs.
	Locks []*os.File
}

// window returns a copy of env whose warm-up and duration together have a length.
func (env *Env) window(length time.Duration) *Env {
	window := *env
	window.Warmup = min(env.Warmup, length/2)
	window.Duration = length - window.Warmup
	return &window
}

// StartSampler starts sampling system statistics, and pauses the canary until the sampler is stopped.
// The CPU time of the processes in ownPIDs counts as the round's own.
func (env *Env) StartSampler(ownPIDs ...int) *sampling.Sampler {
	if env.Canary == nil {
		return sampling.StartSampler(env.Device, ownPIDs...)
	}
	resume := env.Canary.Pause(env.Probe)
	sampler := sampling.StartSampler(env.Device, ownPIDs...)
	sampler.OnStop(resume)
	return sampler
}

// RaftEnv selects the servers of a cluster and their storage.
type RaftEnv struct {
	Program string // path of a nats-server binary; empty for the embedded server
	Version string // of Program; empty for the embedded server
	Memory  string // an empty tmpfs directory, private to the round, for the second and third server
}

// embedded reports whether the cluster runs the embedded nats-server rather than an external binary.
func (r RaftEnv) embedded() bool { return r.Program == "" }
