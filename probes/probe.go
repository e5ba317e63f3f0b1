// Package probes generates load on a volume and measures it. Most probes run nats-server's own
// storage code, through natsfs or a real cluster. Probes know nothing of profiles, thresholds or
// verdicts.
package probes

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"storebench/results/measure"
)

// Probe is one kind of load. Its exported fields with `param:"name"` and `help:"..."` tags are its
// parameters, and the registered value holds their defaults.
type Probe interface {
	Info() Info
	// Run runs one round under env.Dir and returns measurements with one Round each. It may return
	// partial measurements with an error. When ctx is done, it stops as soon as its operations
	// allow.
	Run(ctx context.Context, env *Env) ([]measure.Measurement, error)
}

// Info describes a probe with its current parameters.
type Info struct {
	Name string // kebab-case
	// Operation is the metric ID of the filestore operation that a benchmark of the probe times, if any.
	Operation string
	Topic     string // reports group probes by topic
	Summary   string // one line: what it does
	Why       string // what breaks in NATS when this is slow
	Metrics   []Metric
	Footprint Footprint // on the volume
	// Memory is the most memory that a round needs, in bytes, beyond the 200 MB allowed to every
	// round.
	Memory int64
	Raft   bool // a round runs a real cluster of three servers
	// PeerFootprint is the footprint of each server that does not store on the volume.
	PeerFootprint Footprint
	// InvalidReason is set if no round can run with these parameters.
	InvalidReason string
	// ParallelIO is the number of concurrent file operations, if it can be large. Each needs a
	// thread and descriptors.
	ParallelIO int
	// LogMetrics lists the metrics, in seconds, that come from server logs. An external nats-server
	// logs only values of at least MinLoggedPause.
	LogMetrics []string
	// RaftzMetrics lists the metrics that need the servers' /raftz endpoint.
	RaftzMetrics []string
	// Overhead is the time that a round may need on a responsive volume beyond its warm-up and
	// duration, for setup and timeouts.
	Overhead time.Duration
	// NeedsCanary makes the canary write during the round if there are no device statistics. A
	// probe sets it if its own thresholds may miss a stall, it has too little I/O in flight to
	// delay the canary for long, and it calls CanaryHandle.NoteProgress for any fsync that a threshold
	// applies to.
	NeedsCanary bool
	// MeasuresDemand is set if the round counts the device's requests. The canary then adds at most
	// one write per second.
	MeasuresDemand bool
	// SmallSyncs is set if each fsync covers at most 5 MB, or 0.2 s at 25 MB/s. A device that
	// completes nothing for that long is then stalled.
	SmallSyncs bool
	// RateLimited is set if the load is light enough to run on a volume with live data.
	// See LimitRate.
	RateLimited bool
}

// Traits describe the load of a probe with its current parameters.
type Traits struct {
	// Loop is how it schedules operations: back to back (measure.ClosedLoop), once per round
	// (measure.Once), or at a rate or all at once (measure.OpenLoop).
	Loop      measure.Loop
	Semaphore int // I/O semaphore size; 0 if it runs no nats-server code
	Writers   int // concurrent writers; 0 if their number is not a parameter
	// ServerMemory is the peak memory of its cluster's servers together, in bytes; 0 if it is small.
	ServerMemory int64
	// Fraction is the share of the workload that runs, and LimitedBy the resource that is too small
	// for more. Both are zero if all of it runs.
	Fraction  float64
	LimitedBy string
}

// TraitsOf returns the traits of p.
func TraitsOf(p Probe) Traits {
	if t, ok := p.(interface{ traits() Traits }); ok {
		return t.traits()
	}
	return Traits{Loop: measure.Once}
}

// LimitRate makes the load of p light enough for a volume with live data, if p has such a variant.
func LimitRate(p Probe) {
	if l, ok := p.(interface{ limitRate() }); ok {
		l.limitRate()
	}
}

// Watcher is a probe that can run in the background of the rounds of others. See Canary.
type Watcher interface {
	TimeSetup(prepare func() error, device string, report func(measure.Round)) error
	Watch(file string, device string, report func(measure.Round)) *CanaryHandle
}

// ErrAborted is returned with the measurements of a round that ended with writes in flight. The
// worker must exit without removing its directory.
var ErrAborted = errors.New("aborted with writes in flight")

// Metric declares one thing that a probe measures.
type Metric struct {
	Name string // snake_case
	// ID is the stable name that thresholds and reports use; the default is probe_metric, such as
	// dir_sync_rename. It may depend on the parameters, and several probes may share one.
	ID string
	// Title is the label in reports. Only the details show a metric without one.
	Title string
	Unit  measure.Unit // the base unit, such as measure.Seconds
	Help  string       // one line for "storebench probes show"
	// Kind classifies the values. The zero value is a latency or a plain value.
	Kind measure.Kind
	// Parent is the metric that this one breaks down, if Kind is measure.Part.
	Parent string
	// TimeoutParam names the parameter that holds the timeout of the operations, if there is one.
	TimeoutParam string
	// Scalar is set for a time that is a single value per round. Other units always are.
	Scalar bool
	// Absent is set if the metric is not measured with the current parameters.
	Absent bool
}

// MetricID returns the stable ID of one of the probe's metrics.
func (i Info) MetricID(m Metric) string {
	return cmp.Or(m.ID, strings.ReplaceAll(i.Name, "-", "_")+"_"+m.Name)
}

// Expected returns the metrics that a round measures with the current parameters.
func (i Info) Expected() (all []measure.Metric) {
	for _, m := range i.Metrics {
		if !m.Absent {
			all = append(all, measure.Metric{ID: i.MetricID(m), Title: m.Title, Unit: m.Unit, Scalar: m.Scalar || m.Unit != measure.Seconds})
		}
	}
	return all
}

// Annotate copies the declarations of the probe's metrics into measured.
func (i Info) Annotate(measured []measure.Measurement) {
	for n := range measured {
		m := &measured[n]
		declared := Metric{Name: m.Metric}
		if at := slices.IndexFunc(i.Metrics, func(d Metric) bool { return d.Name == m.Metric }); at >= 0 {
			declared = i.Metrics[at]
			m.Kind, m.TimeoutParam, m.PartOf = declared.Kind, declared.TimeoutParam, declared.Parent
		}
		m.ID, m.Title = i.MetricID(declared), declared.Title
	}
}

// Footprint is an upper bound on the space that a round uses. A run is refused if it is not free.
type Footprint struct {
	Bytes int64
	Files int64 // inodes: files and directories
}

// Env is the environment of one round.
type Env struct {
	Dir      string        // an empty directory on the volume, private to the round
	Duration time.Duration // how long to measure
	Warmup   time.Duration // how long to run before measuring
	Device   string        // the name in /proc/diskstats of the volume's block device, if known
	// Canary is the canary that runs alongside the round, or nil.
	Canary *CanaryHandle
	// Probe describes the round to the canary.
	Probe Info
	// Raft configures the cluster, whose first server stores in Dir.
	Raft RaftEnv
	// FreeMemory returns the bytes available to this process, given its cgroup limits, or 0 if
	// unknown. It may be nil.
	FreeMemory func() int64
	// Locks are the round's open, locked scratch directories. A child process that writes to them
	// must inherit them, so that they are not cleaned while it runs.
	Locks []*os.File
}

// StartSampler starts sampling system statistics, and pauses the canary until the sampler is stopped.
// The CPU time of the processes in ours counts as the round's own.
func (env *Env) StartSampler(ours ...int) *measure.ContextSampler {
	if env.Canary == nil {
		return measure.StartContext(env.Device, ours...)
	}
	resume := env.Canary.Pause(env.Probe)
	sampler := measure.StartContext(env.Device, ours...)
	sampler.OnStop(resume)
	return sampler
}

// RaftEnv selects the servers of a cluster and their storage. Its directory is empty and private
// to the round.
type RaftEnv struct {
	Program string // path of a nats-server binary; empty for the embedded server
	Version string // of Program
	Memory  string // a tmpfs directory for the second and third server
}

// Limits are the resources available to one round.
type Limits struct {
	Volume          int64         // bytes on the volume
	Memory          int64         // bytes of available memory; 0 if unknown
	CPUs            float64       // available to the run, quota included; 0 if unknown
	ServersInMemory int           // number of servers that store in memory
	Time            time.Duration // time limit
	Thin            bool          // the volume is on a thin pool, so blocks should be reused
}

// fitter is a probe that can scale itself down.
type fitter interface{ fit(Limits) string }

// Fit adapts p to limits if it can, and returns a description of the change, or ""
// if there was none.
func Fit(p Probe, limits Limits) string {
	if f, ok := p.(fitter); ok {
		return f.fit(limits)
	}
	return ""
}
