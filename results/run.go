// Package results defines the result file: the measurements of a run, the types of its
// verdict, and how it is read and written. The packages below it evaluate, compare and
// render results; they need only the file, so they work on any machine.
package results

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"storebench/profiles"
	"storebench/results/measure"
	"storebench/results/system"
)

// Schema is the version of the result file. Read rejects any other.
const Schema = 3

// Rules is the version of the evaluation rules. Increment it with any change that may alter a
// verdict or headroom. Profiles have their own versions.
const Rules = 17

// Run holds the measurements of a check, benchmark or plan, and everything needed to interpret
// them. evaluate.Run derives the verdict from it.
type Run struct {
	Schema int `json:"schema"`
	// Rules is the version of the evaluation rules behind the file's verdict; 0 if unknown.
	Rules       int               `json:"rules_version,omitempty"`
	Tool        Tool              `json:"tool"`
	ID          string            `json:"id"`
	Started     time.Time         `json:"started"`
	Ended       time.Time         `json:"ended"`
	Labels      map[string]string `json:"labels,omitempty"` // set by the user
	Host        Host              `json:"host"`
	Volume      system.Volume     `json:"volume"`
	Profile     profiles.Profile  `json:"profile"` // with all overrides applied
	MaxDuration float64           `json:"max_duration_seconds"`
	Steps       []Step            `json:"steps"`             // with their measurements
	Skipped     []string          `json:"skipped,omitempty"` // steps that the user left out
	// SkippedMetrics are the IDs of the metrics that those steps would have measured for the verdict.
	SkippedMetrics []string   `json:"skipped_metrics,omitempty"`
	Semaphore      Semaphore  `json:"io_semaphore"`
	Raft           *Raft      `json:"raft,omitempty"`    // set if a step runs a Raft group
	Bench          *Bench     `json:"bench,omitempty"`   // set if the run is a benchmark
	Plan           *Plan      `json:"plan,omitempty"`    // set if the run is a plan
	Cluster        *Cluster   `json:"cluster,omitempty"` // set if the run checks a running cluster
	Incidents      []Incident `json:"incidents,omitempty"`
	Notes          []string   `json:"notes,omitempty"` // caveats of the whole run
	Interrupted    bool       `json:"interrupted,omitempty"`
	// LiveData is set if a JetStream store was found on the volume, or a stream in the cluster's account.
	LiveData bool `json:"live_data,omitempty"`
	// Traffic is the device's cumulative I/O after each round of a soak; nil if the device is not
	// visible.
	Traffic []Traffic `json:"traffic,omitempty"`
}

// Traffic is a device's cumulative I/O since the start of the run, from all processes.
type Traffic struct {
	At         float64 `json:"at_seconds"` // since the start of the run
	Operations uint64  `json:"operations"` // completed reads and writes
	Bytes      uint64  `json:"bytes"`      // read and written
}

// Kind is the purpose of a run.
type Kind int

// The kinds of run.
const (
	Check        Kind = iota // evaluates a volume or a running cluster
	Benchmarking             // measures latency over a matrix of parameters
	Planning                 // finds the load that a volume sustains
)

// Kind returns the purpose of the run.
func (run *Run) Kind() Kind {
	switch {
	case run.Bench != nil:
		return Benchmarking
	case run.Plan != nil:
		return Planning
	}
	return Check
}

// Tool identifies the storebench build that produced a run.
type Tool struct {
	Name       string `json:"name"`
	Version    string `json:"version"`
	NATSServer string `json:"nats_server"`
	Go         string `json:"go"`
}

// Host is the machine on which a run executed.
type Host struct {
	OS     string `json:"os"`
	Arch   string `json:"arch"`
	Kernel string `json:"kernel,omitempty"`
	CPUs   int    `json:"cpus"`
	Memory int64  `json:"memory_bytes,omitempty"`
	// Limits are those of the run's own cgroups, as they were at its start.
	Limits *system.Limits `json:"limits,omitempty"`
	// Writeback holds the kernel's vm.dirty_* settings by name.
	Writeback map[string]int64 `json:"writeback,omitempty"`
}

// Semaphore holds the max_concurrent_io values at which the run is evaluated.
type Semaphore struct {
	Evaluated []int  `json:"evaluated"`
	Source    string `json:"source"` // where the values come from
	// Version is the nats-server version that the user specified; empty for the linked one.
	Version string `json:"nats_server,omitempty"`
	// Fixed is set if that version lacks max_concurrent_io.
	Fixed bool `json:"fixed,omitempty"`
}

// Raft describes the servers of a run's Raft groups and their volumes.
type Raft struct {
	Server string         `json:"nats_server"`      // its version
	Linked bool           `json:"linked,omitempty"` // the server is the one linked into storebench
	Peers  *system.Volume `json:"peers,omitempty"`  // used by the other servers; in memory if possible
	// Seconds is the total lifetime of the Raft groups, from server start to the end of each round.
	// Rounds that hung are not included.
	Seconds float64 `json:"seconds,omitempty"`
}

// Step is a probe with its effective parameters and its measurements.
type Step struct {
	Name        string            `json:"name"`
	Probe       string            `json:"probe"`
	Variant     string            `json:"variant,omitempty"` // what distinguishes it from other variants
	Labels      map[string]string `json:"labels,omitempty"`  // the parameters that the profile or the user set
	Parameters  map[string]string `json:"parameters"`
	Topic       string            `json:"topic,omitempty"` // the server feature that it concerns, such as elections
	Load        string            `json:"load,omitempty"`  // description of the relevant parameters
	Raft        bool              `json:"raft,omitempty"`  // it runs a Raft group
	Loop        measure.Loop      `json:"loop,omitempty"`
	Semaphore   int               `json:"io_semaphore,omitempty"` // max_concurrent_io; 0 if it has no such parameter
	Writers     int               `json:"writers,omitempty"`      // concurrency; 0 if it has no such parameter
	Informative bool              `json:"informative,omitempty"`  // it does not affect the verdict
	Background  bool              `json:"background,omitempty"`   // it ran concurrently with all other steps
	Note        string            `json:"note,omitempty"`         // which servers have this semaphore size
	Fraction    float64           `json:"fraction,omitempty"`     // the share of the workload that ran; 0 if all of it did
	LimitedBy   string            `json:"limited_by,omitempty"`   // the resource that was too small for more
	Rounds      int               `json:"rounds"`                 // as planned
	Duration    time.Duration     `json:"duration_ns"`
	Warmup      time.Duration     `json:"warmup_ns,omitempty"`
	// PeakMemory is the peak RSS of this step's workers, in bytes.
	PeakMemory int64 `json:"peak_memory_bytes,omitempty"`
	// Metrics are what the step is expected to measure.
	Metrics []measure.Metric `json:"metrics,omitempty"`
	// Measurements are in the order in which the probe first reported them.
	Measurements []measure.Measurement `json:"measurements,omitempty"`
}

// Title returns the step's name with its variant, which is unique in a run.
func (s Step) Title() string {
	if s.Variant == "" {
		return s.Name
	}
	return s.Name + " " + s.Variant
}

// LabelsOf returns the labels of the step and of one of its measurements. They match measurements
// between runs.
func (s Step) LabelsOf(m measure.Measurement) map[string]string {
	labels := map[string]string{}
	maps.Copy(labels, s.Labels)
	maps.Copy(labels, m.Labels)
	return labels
}

// RoundsMeasured returns the number of rounds that the step measured. A metric may be missing from
// some, such as the drain time of an aborted storm.
func (s Step) RoundsMeasured() (n int) {
	for _, m := range s.Measurements {
		n = max(n, len(m.Rounds))
	}
	return n
}

// Measurements yields every measurement with its step, in profile order.
func (run *Run) Measurements() iter.Seq2[Step, measure.Measurement] {
	return func(yield func(Step, measure.Measurement) bool) {
		for _, s := range run.Steps {
			for _, m := range s.Measurements {
				if !yield(s, m) {
					return
				}
			}
		}
	}
}

// CanarySeconds returns the total seconds that background steps measured.
func (run *Run) CanarySeconds() (seconds float64) {
	for step, m := range run.Measurements() {
		if step.Background {
			seconds += measure.Elapsed(m.Rounds)
		}
	}
	return seconds
}

// Measured returns the steps that have measurements.
func (run *Run) Measured() []Step {
	return slices.DeleteFunc(slices.Clone(run.Steps), func(s Step) bool { return len(s.Measurements) == 0 })
}

// Step returns the step with the given title, or the zero value.
func (run *Run) Step(title string) Step {
	for _, s := range run.Steps {
		if s.Title() == title {
			return s
		}
	}
	return Step{}
}

// Rounds returns the rounds of all measurements.
func (run *Run) Rounds() (all []measure.Round) {
	for _, m := range run.Measurements() {
		all = append(all, m.Rounds...)
	}
	return all
}

// IncidentKind is what went wrong in a run.
type IncidentKind string

// The kinds of incidents.
const (
	Stalled              IncidentKind = "stalled"               // the volume hung: it completed no I/O for the stall timeout
	VolumeError          IncidentKind = "error"                 // the volume returned an I/O error, or crashed a server
	ToolError            IncidentKind = "tool-error"            // another error, not caused by the volume
	Full                 IncidentKind = "full"                  // free space fell to the reserve, or ran out
	LiveImpact           IncidentKind = "live-impact"           // the canary's fsyncs slowed on a volume with live data
	Unresponsive         IncidentKind = "unresponsive"          // a running cluster did not create its streams or consumers in time
	Rejected             IncidentKind = "rejected"              // a running cluster rejected a publish or a pull request
	StoreFull            IncidentKind = "store-full"            // a running cluster ran out of storage
	Interrupted          IncidentKind = "interrupted"           // the user ended the run
	OutOfTime            IncidentKind = "out-of-time"           // the max duration ended before all rounds had run
	Aborted              IncidentKind = "aborted"               // a round was aborted with writes in flight
	SlowOperation        IncidentKind = "slow-operation"        // an unmeasured operation took seconds
	Regressed            IncidentKind = "regression"            // the run is slower than its baseline
	BaselineInconclusive IncidentKind = "baseline-inconclusive" // the comparison with the baseline is inconclusive
)

// HasIncident reports whether the run has an incident of one of the kinds.
func (run *Run) HasIncident(kinds ...IncidentKind) bool {
	return slices.ContainsFunc(run.Incidents, func(in Incident) bool { return slices.Contains(kinds, in.Kind) })
}

// Incident is something that went wrong during a run.
type Incident struct {
	Kind   IncidentKind `json:"kind"`
	Step   string       `json:"step,omitempty"`  // its title
	Round  int          `json:"round,omitempty"` // from 1
	At     time.Time    `json:"at"`
	Detail string       `json:"detail"`
	Frozen bool         `json:"frozen,omitempty"` // the kernel reported a frozen file system
}

// SkippedSteps returns the names of the steps that count toward the verdict and did not run.
func (run *Run) SkippedSteps() []string {
	return slices.DeleteFunc(slices.Clone(run.Skipped), func(name string) bool {
		return slices.ContainsFunc(run.Profile.Steps, func(s profiles.Step) bool { return s.Name == name && s.Informative })
	})
}

// Expects reports whether the step is expected to measure the metric with the given ID for the verdict.
// An informative step never is.
func (s Step) Expects(id string) bool {
	return !s.Informative && slices.ContainsFunc(s.Metrics, func(m measure.Metric) bool { return m.ID == id })
}

// ByID returns the step's measurement of the metric with the given ID, which has no rounds if there is none.
func (s Step) ByID(id string) measure.Measurement {
	for _, m := range s.Measurements {
		if m.ID == id {
			return m
		}
	}
	return measure.Measurement{}
}

// RaftInfo returns run.Raft, or the zero value if it is nil.
func (run *Run) RaftInfo() Raft {
	if run.Raft == nil {
		return Raft{}
	}
	return *run.Raft
}

// Metric returns a step's measurement of a metric, or nil.
func (s Step) Metric(name string) *measure.Measurement {
	i := slices.IndexFunc(s.Measurements, func(m measure.Measurement) bool { return m.Metric == name })
	if i < 0 || name == "" {
		return nil
	}
	return &s.Measurements[i]
}

// RoundsOf returns the rounds in which the step measured a metric.
func (s Step) RoundsOf(metric string) []measure.Round {
	if m := s.Metric(metric); m != nil {
		return m.Rounds
	}
	return nil
}

// Same reports whether two steps measured the same thing.
func (s Step) Same(other Step) bool {
	return s.Title() == other.Title() && s.Probe == other.Probe && maps.Equal(s.Labels, other.Labels)
}

// Window returns a copy of the run with only the rounds that started in [from, to), in seconds
// since its start.
func (run *Run) Window(from, to float64) *Run {
	part := *run
	part.Steps = nil
	for _, s := range run.Steps {
		all := s.Measurements
		s.Measurements = nil
		for _, m := range all {
			rounds := m.Rounds
			m.Rounds = nil
			for _, r := range rounds {
				if at := r.Start.Sub(run.Started).Seconds(); from <= at && at < to {
					m.Rounds = append(m.Rounds, r)
				}
			}
			if len(m.Rounds) > 0 {
				s.Measurements = append(s.Measurements, m)
			}
		}
		part.Steps = append(part.Steps, s)
	}
	return &part
}

// HasPressure reports whether PSI was available in every round with latencies.
func (run *Run) HasPressure() bool {
	return !slices.ContainsFunc(run.Rounds(), func(r measure.Round) bool { return r.Distribution != nil && r.Context.Pressure == nil })
}

// LabelPairs returns labels as name=value, sorted by name.
func LabelPairs(labels map[string]string) (all []string) {
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, name+"="+labels[name])
	}
	return all
}

// FormatIOLimit formats a cgroup's I/O limit for display, such as "50 write IOPS, 1.0 MiB/s write".
func FormatIOLimit(l system.IOLimit) string {
	var parts []string
	for _, limit := range []struct {
		n    int64
		text string
	}{
		{l.Reads, measure.Comma(l.Reads) + " read IOPS"}, {l.Writes, measure.Comma(l.Writes) + " write IOPS"},
		{l.ReadBytes, measure.Size(l.ReadBytes).Human() + "/s read"}, {l.WriteBytes, measure.Size(l.WriteBytes).Human() + "/s write"},
	} {
		if limit.n > 0 {
			parts = append(parts, limit.text)
		}
	}
	return strings.Join(parts, ", ")
}

// Hung reports whether a volume stopped responding during the run.
func (run *Run) Hung() bool { return run.HasIncident(Stalled) }
