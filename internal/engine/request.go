package engine

import (
	"time"

	"storebench/internal/engine/runner"
	"storebench/profiles"
	"storebench/results"
	"storebench/results/compare"
)

// Request describes one run.
type Request struct {
	Options
	Mode    Mode // nil is Check
	Dir     string
	Reserve runner.Reserve
	// Precondition writes the space that the rounds need once beforehand, outside the time limit.
	Precondition bool
	// FailFast ends a check once it is certain to fail. A soak ignores it.
	FailFast bool
	// Baseline is an earlier run to compare a check with, or nil.
	Baseline *compare.Baseline
	// Observe receives progress events; it may be nil.
	Observe func(runner.Progress)

	// These fields are recorded in the result file.
	Labels          map[string]string
	Tool            results.Tool
	Host            results.Host
	Notes           []string // caveats known before the run
	SemaphoreSource string   // where Semaphores came from, such as "--io-semaphore"

	// ApplyCriteria keeps its input, from which a plan derives the thresholds of other workloads.
	unresolved *profiles.Profile
	criteria   Criteria
}

// Options are the part of a Request that determines the steps.
type Options struct {
	Profile *profiles.Profile
	// Set overrides probe parameters, in order.
	Set []Override
	// Semaphores are the values of max_concurrent_io to test; empty if they are unknown.
	Semaphores []string
	// ServerVersion is the nats-server version that the verdict is for; empty means the embedded one.
	ServerVersion string
	// Only and Skip select steps by globs on the step's or the probe's name.
	Only, Skip []string
	// MaxDuration is the time limit of the run, to which the rounds are scaled. With 0 they keep
	// their length, and the profile's max-duration is the deadline.
	MaxDuration time.Duration
	// AllowLive permits a volume with a live store, and selects only rate-limited steps.
	AllowLive bool
	// CPUs is the number of processors that nats-server would see here.
	CPUs int
	// MemoryDir is for the cluster's servers that have no volume; empty selects one in memory.
	MemoryDir string
	// Server is the nats-server that the cluster runs.
	Server Server
}

// Override sets a probe parameter. With an empty Probe it applies to every probe that has it.
type Override struct{ Probe, Parameter, Value string }
